------------------------------ MODULE HandOver ------------------------------
(* Locks on one Redis: acquire and ask again, hand over, cancel, renew, pass on among threads, expire.
   The server side is acquire.lua, renew.lua, release.lua and hand-over.lua; the client side is Contender, Contenders,
   LocalQueues, HeldLease, LeaseWatch and BackgroundReleases. There is one lock; a contender is one owner token.

   Time. The model does not say how fast time passes. Each command of a contender begins a new *generation*. passed[c] = g
   means: if a lease counts from the sending of command g, c must now assume that the lease is over. Redis starts a lease when
   it processes a command, which is after the sending, so Redis keeps the lease at least until then. That is the only
   assumption on time, in Expire. (Clients count their leases a bit shorter than Redis does, so it allows for some clock drift.)

   Messages. "It may be your turn" is only a reason to ask, and a contender may ask at any time. So the model needs no messages,
   and covers lost, late, doubled and forged ones.

   Network. If Orderly is FALSE, every command may be processed late, in any order or never, and many times if Repeats is TRUE;
   every reply may arrive late, in any order, many times or never. This is for safety. If a contender crashes, hangs or is cut
   off, its commands are never processed.
   If Orderly is TRUE, commands and replies of a contender keep their order, at most MaxFaults of them get lost, contenders may
   crash, and all other steps happen in the end. This is for liveness.

   Planted mistakes, which the constant Flaw selects:
     BelieveMessages          a waiter enters because a message says so
     CountGrantFromAnswer     the lease of a grant is counted from the arrival of the reply
     CountRenewalFromAnswer   a renewal is counted from the arrival of its reply
     StartAnewEvenIfShorter   a late request restarts the time to live, although the lease was extended to a longer time
     PlainDelete              a release does not check the owner of the lock
     OneToken                 a grant has one fencing token, but several threads use it
     AskOnce                  a waiter asks once, and then only waits for messages
     WaitForTheDead           a waiter that does not ask gets its turn again and again
     ForgetPlace              a waiter that gives up trusts the last reply on whether it is in the queue
     ReleaseOnce              a lost release is not repeated *)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  Contenders, Nobody,
  Other,        \* another program, which has the lock at first; also stands for no owner while all waiters are told to ask again
  MaxGen,       \* the number of generations of a contender; if Orderly, the last one also stands for all later ones
  Block,        \* the number of fencing tokens in a grant
  MaxGrants,    \* bounds the search
  Orderly, Repeats, MaxFaults,
  Flaw          \* "none", or the planted mistake

VARIABLES
  (* Redis *)
  lock,         \* the owner, or Nobody
  leaseGen,     \* the generation from which the lease of the owner counts; 0 if its turn has come but it has not asked yet
  queue,        \* the waiters, and the owner whose turn it is until it has asked
  told,         \* whether the first waiter in the queue has been told of its turn
  fence,        \* the last fencing token that was granted
  (* Contenders *)
  state,        \* "new", "waiting", "inside", "leaving", "gone", "dead"
  sent,         \* the last generation begun
  passed,       \* the last generation that is over
  known,        \* whether Redis may have it in the queue: an answer said so, or an answer is missing
  belief,       \* the generation from which the contender counts its lease
  token,        \* its fencing token
  (* Network *)
  commands, replies, faults,
  (* History *)
  highest,      \* the highest fencing token with which a contender has entered
  inOrder       \* whether each contender entered with a higher token than all before it

redis      == <<lock, leaseGen, queue, told, fence>>
contenders == <<state, sent, passed, known, belief, token>>
network    == <<commands, replies, faults>>
history    == <<highest, inOrder>>
vars       == <<redis, contenders, network, history>>

Each(value) == [c \in Contenders |-> value]

Init == /\ lock = Other /\ leaseGen = 0 /\ queue = <<>> /\ told = FALSE /\ fence = 0
        /\ state = Each("new") /\ sent = Each(0) /\ passed = Each(0) /\ known = Each(FALSE) /\ belief = Each(0)
        /\ token = Each(0)
        /\ commands = {} /\ replies = {} /\ faults = 0
        /\ highest = 0 /\ inOrder = TRUE

Max(a, b) == IF a > b THEN a ELSE b

(* c is in its section and may rely on the lock. *)
Holds(c) == state[c] = "inside" /\ belief[c] > passed[c]

----------------------------------------------------------------------------
(* The network *)

Command(kind, c, gen)    == [kind |-> kind, of |-> c, gen |-> gen]
Reply(kind, c, gen, tok) == [kind |-> kind, to |-> c, gen |-> gen, token |-> tok]

Send(kind, c, gen) == commands' = commands \cup {Command(kind, c, gen)}
Arrived(m)         == /\ Orderly => \A o \in commands : o.of = m.of => o.gen >= m.gen
                      /\ commands' = IF Repeats THEN commands ELSE commands \ {m}

Answer(kind, c, gen, tok) == replies' = IF state[c] \in {"gone", "dead"} THEN replies
                                                                         ELSE replies \cup {Reply(kind, c, gen, tok)}
Received(m)               == replies' = IF Orderly THEN replies \ {m} ELSE replies

(* Replies that a contender has not used no longer matter. *)
ForgetReplies(c) == replies' = {m \in replies : m.to /= c}

IsQuiet(c) == (\A m \in commands : m.of /= c) /\ (\A m \in replies : m.to /= c)

(* A command or reply is lost. Its contender is told that the connection broke. *)
Lose == /\ Orderly /\ faults < MaxFaults /\ faults' = faults + 1
        /\ \/ \E m \in commands : /\ commands' = commands \ {m} /\ known' = [known EXCEPT ![m.of] = TRUE]
                                  /\ UNCHANGED replies
           \/ \E m \in replies : /\ replies' = replies \ {m} /\ known' = [known EXCEPT ![m.to] = TRUE]
                                 /\ UNCHANGED commands
        /\ UNCHANGED <<redis, state, sent, passed, belief, token, history>>

----------------------------------------------------------------------------
(* A contender *)

(* Ask for the first time, or again: because of a message, because the holder's lease should be over, or because a second has
   passed. *)
Ask(c) ==
  LET gen == IF Orderly /\ sent[c] = MaxGen THEN sent[c] ELSE sent[c] + 1 IN
  /\ state[c] \in {"new", "waiting"} /\ gen <= MaxGen
  /\ Orderly => IsQuiet(c)
  /\ Flaw = "AskOnce" => state[c] = "new"
  /\ state' = [state EXCEPT ![c] = "waiting"] /\ sent' = [sent EXCEPT ![c] = gen]
  /\ Send("acquire", c, gen)
  /\ UNCHANGED <<redis, passed, known, belief, token, replies, faults, history>>

EntersWith(tok) == highest' = Max(highest, tok) /\ inOrder' = (inOrder /\ tok > highest)

Enter(c, gen, tok) ==
  /\ state' = [state EXCEPT ![c] = "inside"] /\ belief' = [belief EXCEPT ![c] = gen]
  /\ token' = [token EXCEPT ![c] = tok] /\ EntersWith(tok)
  /\ ForgetReplies(c)

(* An answer arrives. The lease that it confirms counts from the sending of its command. *)
Receive(m) ==
  LET c == m.to IN
  /\ Orderly => \A o \in replies : o.to = c => o.gen >= m.gen
  /\ CASE m.kind = "granted" /\ state[c] = "waiting" /\ (m.gen > passed[c] \/ Flaw = "CountGrantFromAnswer") ->
            Enter(c, IF Flaw = "CountGrantFromAnswer" THEN MaxGen + 1 ELSE m.gen, m.token) /\ UNCHANGED known
       [] m.kind = "granted" /\ state[c] = "waiting" /\ m.gen <= passed[c] /\ Flaw /= "CountGrantFromAnswer" ->   \* too late
            /\ known' = [known EXCEPT ![c] = Orderly] /\ Received(m)
            /\ UNCHANGED <<state, belief, token, history>>
       [] m.kind \in {"busy", "queued"} /\ state[c] = "waiting" ->
            /\ known' = [known EXCEPT ![c] = m.kind = "queued" \/ (@ /\ Flaw /= "ForgetPlace")]
            /\ replies' = replies \ {m}
            /\ UNCHANGED <<state, belief, token, history>>
       [] m.kind = "renewed" /\ Holds(c) /\ m.gen > belief[c] ->
            /\ belief' = [belief EXCEPT ![c] = IF Flaw = "CountRenewalFromAnswer" THEN MaxGen + 1 ELSE m.gen]
            /\ Received(m) /\ UNCHANGED <<state, known, token, history>>
       [] m.kind = "left" /\ state[c] = "leaving" ->
            /\ state' = [state EXCEPT ![c] = "gone"] /\ Received(m)
            /\ UNCHANGED <<known, belief, token, history>>
       [] OTHER ->
            /\ Orderly /\ Received(m)
            /\ UNCHANGED <<state, known, belief, token, history>>
  /\ UNCHANGED <<redis, sent, passed, commands, faults>>

(* A contender must not do this: it believes a message that says that it has the lock. *)
BelieveMessage(c) ==
  /\ Flaw = "BelieveMessages" /\ state[c] = "waiting" /\ sent[c] > passed[c]
  /\ Enter(c, sent[c], fence + 1)
  /\ UNCHANGED <<redis, sent, passed, known, commands, faults>>

(* The next thread of this JVM continues under the same lease, with the next token of the grant. *)
PassOn(c) ==
  /\ Holds(c) /\ token[c] % Block /= 0
  /\ token' = [token EXCEPT ![c] = @ + 1] /\ EntersWith(token[c] + 1)
  /\ UNCHANGED <<redis, state, sent, passed, known, belief, network>>

(* The new lease may be longer than the time to live, as with LockLease.extend. *)
Renew(c) ==
  /\ Holds(c) /\ sent[c] < MaxGen
  /\ sent' = [sent EXCEPT ![c] = @ + 1] /\ Send("renew", c, sent[c] + 1)
  /\ UNCHANGED <<redis, state, passed, known, belief, token, replies, faults, history>>

(* A contender that has gone does not rely on its lease. Redis may end the lease at once, or keep it. *)
End(c, end) ==
  /\ state' = [state EXCEPT ![c] = end]
  /\ passed' = [passed EXCEPT ![c] = sent[c]]
  /\ known' = [known EXCEPT ![c] = FALSE] /\ belief' = [belief EXCEPT ![c] = 0] /\ token' = [token EXCEPT ![c] = 0]
  /\ ForgetReplies(c)
  /\ UNCHANGED <<redis, sent, faults, history>>

MayBeKnown(c) == ~Orderly \/ state[c] = "inside" \/ known[c] \/ ~IsQuiet(c)

(* Release the lock, or cancel because the wait time is over or the thread was interrupted. Both are the same command. *)
Leave(c) ==
  /\ state[c] \in {"waiting", "inside"}
  /\ IF MayBeKnown(c) THEN Send("leave", c, MaxGen + 1) ELSE UNCHANGED commands
  /\ End(c, IF Orderly /\ MayBeKnown(c) THEN "leaving" ELSE "gone")

(* A release that is not confirmed is repeated in the background. *)
LeaveAgain(c) ==
  /\ state[c] = "leaving" /\ IsQuiet(c) /\ Flaw /= "ReleaseOnce"
  /\ Send("leave", c, MaxGen + 1)
  /\ UNCHANGED <<redis, contenders, replies, faults, history>>

Crash(c) == Orderly /\ state[c] \in {"waiting", "inside", "leaving"} /\ End(c, "dead") /\ UNCHANGED commands

(* Time passes. In the orderly network, the last generation does not end while its contender needs it. *)
Pass(c) ==
  /\ passed[c] < sent[c] /\ (Orderly => passed[c] + 1 < MaxGen)
  /\ passed' = [passed EXCEPT ![c] = @ + 1]
  /\ UNCHANGED <<redis, state, sent, known, belief, token, network, history>>

----------------------------------------------------------------------------
(* Redis: each command is one script *)

IsIn(q, c)    == \E i \in 1..Len(q) : q[i] = c
Without(q, c) == SelectSeq(q, LAMBDA other : other /= c)
After(q, i)   == SubSeq(q, i + 1, Len(q))
Tokens        == IF Flaw = "OneToken" THEN 1 ELSE Block
NextFence     == IF Orderly THEN fence ELSE fence + Tokens     \* tokens do not matter for liveness

(* PUBLISH may find no receiver, because the instance has died or its subscription is broken for a moment. But a dead instance
   may also count as listening: a monitoring tool listens to all channels, and a hung instance keeps its connection. *)
MayBeDeaf(c)     == state[c] = "dead" \/ ~Orderly
NobodyListens(q) == \A i \in 1..Len(q) : MayBeDeaf(q[i])

Free    == lock' = Nobody /\ leaseGen' = 0 /\ queue' = <<>> /\ told' = FALSE /\ UNCHANGED fence

(* The i-th waiter is told of its turn, as the instances of all waiters before it do not listen. The lock is kept for it for a
   moment. *)
Tell(q, i) ==
  /\ \A j \in 1..(i - 1) : MayBeDeaf(q[j])
  /\ lock' = q[i] /\ leaseGen' = 0 /\ queue' = After(q, i - 1) /\ told' = TRUE /\ fence' = NextFence

(* The waiter that was told has not asked. All waiters are told to ask again, and the lock is kept meanwhile. *)
CallRoll == lock' = Other /\ leaseGen' = 0 /\ queue' = <<>> /\ told' = FALSE /\ UNCHANGED fence

(* Serve the waiters in q, which is not empty. The first of them may have been told already. *)
Serve(q, wasTold) == IF wasTold /\ Flaw /= "WaitForTheDead" THEN CallRoll ELSE \E i \in 1..Len(q) : Tell(q, i)

(* Another contender has the lock, or gets it now. c gets a place in the queue, unless it does not wait. *)
Busy(c, gen) ==
  \/ /\ queue' = IF IsIn(queue, c) THEN queue ELSE Append(queue, c)
     /\ Answer(IF Orderly THEN "queued" ELSE "busy", c, gen, 0)
  \/ /\ queue' = queue
     /\ Answer("busy", c, gen, 0)

Take(c, gen) == /\ lock' = c /\ leaseGen' = gen /\ fence' = NextFence
                /\ Answer("granted", c, gen, fence + 1)

Acquire(c, gen) ==
  CASE lock = Nobody /\ (queue = <<>> \/ Head(queue) = c) ->
         Take(c, gen) /\ queue' = Without(queue, c) /\ told' = FALSE
    [] lock = Nobody /\ queue /= <<>> /\ Head(queue) /= c ->     \* waiters come first
         \/ NobodyListens(queue) /\ Take(c, gen) /\ queue' = <<>> /\ told' = FALSE
         \/ Serve(queue, told) /\ Answer("busy", c, gen, 0)       \* c gets its place with its next question
    [] lock = c ->                         \* its turn, or a repeated question: same tokens, and never a shorter lease
         /\ leaseGen' = IF Flaw = "StartAnewEvenIfShorter" THEN gen ELSE Max(leaseGen, gen)
         /\ queue' = Without(queue, c) /\ told' = FALSE
         /\ Answer("granted", c, gen, fence - Tokens + 1)
         /\ UNCHANGED <<lock, fence>>
    [] lock \notin {Nobody, c} ->
         Busy(c, gen) /\ UNCHANGED <<lock, leaseGen, told, fence>>

Prolong(c, gen) ==
  /\ IF lock = c THEN leaseGen' = Max(leaseGen, gen) /\ Answer("renewed", c, gen, 0) ELSE UNCHANGED <<leaseGen, replies>>
  /\ UNCHANGED <<lock, queue, told, fence>>

Release(c, gen) ==
  LET rest    == Without(queue, c)
      wasTold == told /\ Head(queue) /= c IN
  /\ IF lock = c \/ lock = Nobody \/ (Flaw = "PlainDelete" /\ lock /= Other)
     THEN \/ NobodyListens(rest) /\ Free
          \/ rest /= <<>> /\ Serve(rest, wasTold)
     ELSE queue' = rest /\ told' = wasTold /\ UNCHANGED <<lock, leaseGen, fence>>
  /\ Answer("left", c, gen, 0)

Process(m) ==
  /\ Arrived(m)
  /\ CASE m.kind = "acquire" -> Acquire(m.of, m.gen)
       [] m.kind = "renew"   -> Prolong(m.of, m.gen)
       [] m.kind = "leave"   -> Release(m.of, m.gen)
  /\ UNCHANGED <<contenders, faults, history>>

(* A lease is over, or the moment for which the lock is kept for a waiter. A living waiter asks in time, but safety does not
   depend on that. *)
IsOver == CASE lock = Other \/ Flaw = "ClockJumps" -> TRUE
            [] lock /= Other /\ leaseGen = 0       -> ~Orderly \/ state[lock] /= "waiting"
            [] lock /= Other /\ leaseGen > 0       -> passed[lock] >= leaseGen

Expire ==
  /\ lock /= Nobody /\ IsOver
  /\ lock' = Nobody /\ leaseGen' = 0
  /\ UNCHANGED <<queue, told, fence, contenders, network, history>>

(* The queue expires, because no waiter in it has asked for a while. *)
QueueExpires ==
  /\ ~Orderly /\ queue /= <<>> /\ queue' = <<>> /\ told' = FALSE
  /\ UNCHANGED <<lock, leaseGen, fence, contenders, network, history>>

(* An operator releases the lock by force, or a server takes over that does not know the lock. Fencing tokens are made from the
   time, which has passed meanwhile. A counter would start again. *)
FailOver ==
  /\ Flaw \in {"ForcedRelease", "FailOver", "FailOverOfACounter"} /\ faults = 0 /\ faults' = 1
  /\ lock' = Nobody /\ leaseGen' = 0
  /\ IF Flaw = "ForcedRelease" THEN UNCHANGED <<queue, told>> ELSE queue' = <<>> /\ told' = FALSE
  /\ fence' = IF Flaw = "FailOverOfACounter" THEN 0 ELSE fence
  /\ UNCHANGED <<contenders, commands, replies, history>>

----------------------------------------------------------------------------
Next == \/ \E c \in Contenders : \/ Ask(c) \/ BelieveMessage(c) \/ PassOn(c) \/ Renew(c) \/ Leave(c) \/ LeaveAgain(c) \/ Crash(c) \/ Pass(c)
        \/ \E m \in commands : Process(m)
        \/ \E m \in replies : Receive(m)
        \/ Expire \/ QueueExpires \/ FailOver \/ Lose

Spec == Init /\ [][Next]_vars

(* These steps happen in the end. Contenders need not give up or crash, and no data needs to get lost. *)
GoOn(c)    == \/ state[c] = "waiting" /\ Ask(c)
              \/ state[c] = "inside" /\ Leave(c)
              \/ LeaveAgain(c)
Deliver(c) == \/ \E m \in commands : m.of = c /\ Process(m)
              \/ \E m \in replies : m.to = c /\ Receive(m)
Fairness   == (\A c \in Contenders : WF_vars(GoOn(c)) /\ WF_vars(Deliver(c))) /\ WF_vars(Expire)

FairSpec == Spec /\ Fairness

Small    == fence <= MaxGrants * Block
Symmetry == Permutations(Contenders)

----------------------------------------------------------------------------
(* Safety *)
MutualExclusion == \A c, d \in Contenders : Holds(c) /\ Holds(d) => c = d
HolderOwnsLock  == \A c \in Contenders : Holds(c) => lock = c
FencingRises    == inOrder
OwnerIsAbove    == \A c, d \in Contenders : Holds(c) /\ Holds(d) /\ lock = c /\ d /= c => token[c] > token[d]
QueuedOnce      == \A i, j \in 1..Len(queue) : queue[i] = queue[j] => i = j
NothingIsLeft   == \A c \in Contenders : Orderly /\ state[c] = "gone" => lock /= c /\ ~IsIn(queue, c)

(* Liveness. All contenders are alike, so it is enough to check one. *)
One             == CHOOSE c \in Contenders : TRUE
NoLostWakeUp    == state[One] = "waiting" ~> state[One] /= "waiting"
ReleaseArrives  == state[One] = "leaving" ~> state[One] /= "leaving"
NoStuckLock     == lock = One /\ state[One] \in {"gone", "dead"} ~> lock /= One
=============================================================================
