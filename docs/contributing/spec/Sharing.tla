------------------------------- MODULE Sharing -------------------------------
(* Shared locks and permits on one Redis. Waiting, handing over and lost messages are those of HandOver. This model adds several
   holders at a time: how they share the string of the lock, and who may enter.

   The string has the holder whose lease ends last. So it exists for as long as there are holders, and a program that only knows
   SET NX PX is excluded. The other holders are in a sorted set, by the end of their leases.

   Time is a number. Redis starts a lease when it processes a command; a contender counts its lease from the sending. Commands are
   processed late, in any order or never, and answers may be lost. An answer that comes late gives a contender no more
   than one that comes at once, so late answers are covered.

   Planted mistakes, which the constant Flaw selects:
     ForgetOthers             the holder in the string deletes the string, although there are other holders
     LeaveFirstInString       the string ends with the lease of the first holder
     IgnoreQueue              a reader joins the others, although a writer waits
     KeepOldHolders           the first holder of a free lock keeps the set of earlier holders, whose string another program has deleted *)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  Readers,      \* they accept other holders
  Writers,      \* they accept none
  Nobody,
  Places,       \* how many readers may hold the lock at a time
  Times,        \* times to live that contenders ask for
  MaxTime,
  MaxDeletions, \* how often another program deletes the string
  Flaw          \* "none", or what to do wrong

VARIABLES
  now,
  (* Redis *)
  lock, end,    \* the string: its owner, and when it expires
  others,       \* the sorted set: when the lease of each other holder ends, 0 if it has none
  queue,        \* the waiters in their order; the one whose turn it is stays the first until it has asked
  turn,         \* whether the string is only kept for the first waiter
  (* Contenders *)
  state,        \* "waiting", "inside", "gone"
  until,        \* until when the contender relies on the lock
  commands,     \* the latest command of each, until it is processed. Earlier ones get lost
  (* History *)
  deletions,
  robbed,       \* readers that had the lock when a writer got it
  inOrder,      \* whether no reader has entered before a writer that waited longer
  honest        \* whether no robbed reader was told that it still has the lock

redis   == <<lock, end, others, queue, turn>>
clients == <<state, until, commands>>
history == <<deletions, robbed, inOrder, honest>>
vars    == <<now, redis, clients, history>>

Contenders == Readers \cup Writers
None       == [c \in Contenders |-> 0]
Max(a, b)  == IF a > b THEN a ELSE b

Init == /\ now = 1 /\ lock = Nobody /\ end = 0 /\ others = None /\ queue = <<>> /\ turn = FALSE
        /\ state = [c \in Contenders |-> "waiting"] /\ until = None /\ commands = {}
        /\ deletions = 0 /\ robbed = {} /\ inOrder = TRUE /\ honest = TRUE

(* What the contenders believe *)
Relies(c) == until[c] > 0

----------------------------------------------------------------------------
(* Redis *)

Rest      == {c \in Readers : others[c] > 0}                   \* the holders in the sorted set
Holds(c)  == ~turn /\ (lock = c \/ (lock \in Readers /\ c \in Rest))
HasRoom   == Cardinality(Rest) + 1 < Places
IsIn(c)   == \E i \in 1..Len(queue) : queue[i] = c
Without(c) == SelectSeq(queue, LAMBDA other : other /= c)
Waiters   == IF turn /\ lock = Nobody THEN Tail(queue) ELSE queue   \* one that has missed its turn is not waited for
WriterIsBefore(c) == \E i \in 1..Len(Waiters) : Waiters[i] \in Writers /\ \A j \in 1..i : Waiters[j] /= c

(* The lease of a holder, old or new, ends at this time or later. The last to end is in the string. *)
Hold(c, time) ==
  CASE lock = c ->
         lock' = c /\ end' = Max(end, time) /\ UNCHANGED others
    [] lock /= c /\ time >= end /\ Flaw /= "LeaveFirstInString" ->
         lock' = c /\ end' = time /\ others' = [others EXCEPT ![c] = 0, ![lock] = end]
    [] OTHER ->
         others' = [others EXCEPT ![c] = Max(@, time)] /\ UNCHANGED <<lock, end>>

(* The first holder of a free lock. Leases in the sorted set are from before the string was deleted. *)
Open(c, time) == /\ lock' = c /\ end' = time
                 /\ others' = IF Flaw = "KeepOldHolders" THEN others ELSE None

(* The lock is free, or kept for the first waiter for a moment. *)
Serve(q) == IF q = <<>> THEN lock' = Nobody /\ end' = 0 /\ queue' = q /\ turn' = FALSE
                        ELSE lock' = Head(q) /\ end' = now + 1 /\ queue' = q /\ turn' = TRUE

Answers(m)  == state[m.of] = "waiting" /\ m.sent + m.ttl > now
Granted(m)  == /\ \/ Answers(m) /\ state' = [state EXCEPT ![m.of] = "inside"]
                                /\ until' = [until EXCEPT ![m.of] = m.sent + m.ttl]
                  \/ UNCHANGED <<state, until>>                \* the answer is lost or too late, or it is one to a repeated command
               /\ robbed' = IF m.of \in Writers THEN robbed \cup {r \in Readers : Relies(r)} ELSE robbed
               /\ inOrder' = (inOrder /\ (m.of \in Readers /\ ~Holds(m.of) => ~WriterIsBefore(m.of)))
               /\ UNCHANGED honest
Refused     == UNCHANGED <<state, until, robbed, inOrder, honest>>

Wait(c) == /\ queue' = IF IsIn(c) THEN queue ELSE Append(queue, c)
           /\ UNCHANGED <<lock, end, others, turn>> /\ Refused

MayJoin(c) == /\ c \in Readers /\ lock \in Readers /\ ~turn
              /\ \/ c \in Rest                                  \* a place is kept for it, or an answer was lost
                 \/ (queue = <<>> \/ Flaw = "IgnoreQueue") /\ HasRoom

Acquire(m) ==
  LET c == m.of IN
  CASE lock = Nobody /\ (Waiters = <<>> \/ Head(Waiters) = c) ->
         /\ Open(c, now + m.ttl) /\ queue' = SelectSeq(Waiters, LAMBDA other : other /= c) /\ turn' = FALSE /\ Granted(m)
    [] lock = Nobody /\ Waiters /= <<>> /\ Head(Waiters) /= c ->
         Serve(Waiters) /\ UNCHANGED others /\ Refused
    [] lock = c /\ turn ->
         /\ Open(c, now + m.ttl) /\ queue' = Without(c) /\ turn' = FALSE /\ Granted(m)
    [] (lock = c /\ ~turn) \/ (lock \notin {c, Nobody} /\ MayJoin(c)) ->
         Hold(c, now + m.ttl) /\ queue' = Without(c) /\ UNCHANGED turn /\ Granted(m)
    [] OTHER -> Wait(c)

(* Waiting neighbours of a reader enter with it. Each has a place for a moment, until it has asked. In the scripts this follows at
   once. *)
Admit ==
  /\ lock \in Readers /\ ~turn /\ queue /= <<>> /\ Head(queue) \in Readers /\ HasRoom
  /\ Hold(Head(queue), now + 1) /\ queue' = Tail(queue)
  /\ UNCHANGED <<now, turn, clients, history>>

Renew(m) ==
  LET c == m.of IN
  /\ IF Holds(c)
     THEN /\ Hold(c, now + m.ttl)
          /\ until' = [until EXCEPT ![c] = IF Relies(c) THEN Max(@, m.sent + m.ttl) ELSE @]
          /\ honest' = (honest /\ ~(Relies(c) /\ c \in robbed))
     ELSE /\ until' = [until EXCEPT ![c] = 0] /\ UNCHANGED <<lock, end, others, honest>>
  /\ UNCHANGED <<queue, turn, state, robbed, inOrder>>

(* Who follows the holder in the string: the last to end of the others. *)
Last == CHOOSE c \in Rest : \A d \in Rest : others[c] >= others[d]

Release(m) ==
  LET c == m.of IN
  /\ IF lock /= c
     THEN /\ others' = [others EXCEPT ![c] = 0] /\ queue' = Without(c)
          /\ turn' = (turn /\ Head(queue) /= c) /\ UNCHANGED <<lock, end>>
     ELSE IF c \in Readers /\ ~turn /\ Rest /= {} /\ Flaw /= "ForgetOthers"
     THEN /\ lock' = Last /\ end' = others[Last] /\ others' = [others EXCEPT ![Last] = 0]
          /\ queue' = Without(c) /\ UNCHANGED turn
     ELSE Serve(Without(c)) /\ UNCHANGED others
  /\ Refused

Process(m) ==
  /\ CASE m.kind = "acquire" -> Acquire(m)
       [] m.kind = "renew"   -> Renew(m)
       [] m.kind = "release" -> Release(m)
  /\ commands' = commands \ {m} /\ UNCHANGED <<now, deletions>>

Delete ==
  /\ deletions < MaxDeletions /\ deletions' = deletions + 1
  /\ lock' = Nobody /\ end' = 0
  /\ UNCHANGED <<now, others, queue, turn, clients, robbed, inOrder, honest>>

----------------------------------------------------------------------------
(* Contenders *)

Send(kind, c, ttl) == commands' = {m \in commands : m.of /= c} \cup {[kind |-> kind, of |-> c, sent |-> now, ttl |-> ttl]}

Ask(c, ttl) ==
  /\ \/ state[c] = "waiting" /\ Send("acquire", c, ttl)
     \/ Relies(c) /\ Send("renew", c, ttl)
  /\ UNCHANGED <<now, redis, state, until, history>>

Leave(c) ==
  /\ state[c] /= "gone" /\ state' = [state EXCEPT ![c] = "gone"] /\ until' = [until EXCEPT ![c] = 0]
  /\ Send("release", c, 0)
  /\ UNCHANGED <<now, redis, history>>

Left(time) == IF time > now + 1 THEN time ELSE 0

(* Time goes on. What is over is forgotten. *)
Tick == /\ now < MaxTime /\ now' = now + 1
        /\ end' = Left(end) /\ lock' = IF end' = 0 THEN Nobody ELSE lock
        /\ others' = [c \in Contenders |-> Left(others[c])] /\ until' = [c \in Contenders |-> Left(until[c])]
        /\ UNCHANGED <<queue, turn, state, commands, history>>

Next == \/ Tick \/ Admit \/ Delete
        \/ \E m \in commands : Process(m)
        \/ \E c \in Contenders : Leave(c) \/ \E ttl \in Times : Ask(c, ttl)

Spec     == Init /\ [][Next]_vars
Symmetry == Permutations(Readers) \cup Permutations(Writers)

----------------------------------------------------------------------------
MutualExclusion   == \A w \in Writers, c \in Contenders : Relies(w) /\ Relies(c) => c = w
NeverTooMany      == Cardinality({r \in Readers : Relies(r)}) <= Places
OthersAreExcluded == \A c \in Contenders : Relies(c) => lock /= Nobody
HolderOwnsLock    == \A c \in Contenders : Relies(c) => Holds(c)
WritersGetTheirTurn == inOrder
LossIsNoticed     == honest
=============================================================================
