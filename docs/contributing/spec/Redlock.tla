------------------------------ MODULE Redlock ------------------------------
(* Locks on a quorum of independent nodes: acquire, give back, renew, restore, release, expire; nodes that restart without
   their data. The server side consists of the scripts in the directory redlock; the client side is QuorumOwner,
   FencingTokens, Node and Quarantine. There is one lock; a client is one owner token.

   Waiters and the messages about their turns are left out: a node only withholds votes for waiters.

   Time. As in HandOver.tla, each round of questions begins a new generation of its client. A node that has voted in
   generation g keeps its vote at least until passed[c] >= g. Then the client no longer relies on that round.
   Fencing tokens begin with the time by the clocks of the nodes, which is a number here.

   Network. Every command may reach a node late, in any order, many times or never, and so may every answer. This
   also covers a client that crashes at any time: it leaves, and its release arrives nowhere.

   Planted mistakes, which the constant Flaw selects:
     CountFromArrival         the lease is counted from the last vote
     CountFromALaterQuestion  a caller that asks while the nodes are being asked counts the lease from its own request
     CountOldVotes            a vote for an earlier attempt of the same owner counts
     RenewOldVotes            a renewal counts such a vote, and leaves it as it is
     RestoreInAnyCase         a lock is restored on a node that has meanwhile voted for another client
     WithdrawAnyVote          a late withdrawal removes the vote for a later attempt
     NoQuarantine             a node that has lost its data votes at once
     HalfIsEnough             a quorum is not a majority
     PlainDelete              a release does not check the owner of the vote
     AnyToken                 nodes vote for any fencing token
     ForgetFenceAhead         a fence expires before the time has passed it, for example after the clock of one instance was an hour ahead
     ForgetFenceEarly         a fence expires while a round with lower tokens still counts
     ProposeBehindTime        a client proposes tokens by a clock that has stood still, for example because its machine was suspended
     AskAfterRelease          the request is sent again to a node that has forgotten the script, although the release came before
     ForgetExtension          a release is repeated only for the first time to live, although the lock was extended *)
EXTENDS Naturals, FiniteSets, TLC

CONSTANTS
  Clients, Nodes, Nobody,
  Patient,      \* the clients that may begin MaxGen generations; other clients begin one
  MaxGen,
  MaxToken,     \* the highest fencing token a client can propose
  MaxTime,      \* the last moment of the model; fences expire only as time passes
  MaxRestarts,  \* how often nodes lose their data, in total
  Late,         \* whether commands may also arrive after their client has left
  Flaw          \* "none", or the planted mistake

VARIABLES
  (* Nodes *)
  owner,        \* the client for which the node has voted, or Nobody
  leaseGen,     \* the generation from which that vote counts
  fence,        \* the last fencing token for which the node has voted
  barrier,      \* for each client, the generation that must be over before the node votes (again)
  (* Clients *)
  state,        \* "idle", "asking", "inside", "gone", and "forgotten" when the release is no longer repeated
  sent,         \* the last generation begun
  passed,       \* the last generation that is over
  proposed,     \* the fencing token of the last attempt
  votes,        \* the nodes that have voted for the client in the last generation
  belief,       \* the generation from which the client counts its lease
  ended,        \* for a client that has left, the last generation whose votes have ended on all nodes
  (* Network *)
  commands,
  (* History *)
  time,         \* by the clocks of the nodes, in fencing tokens
  restarts,
  highest,      \* the highest fencing token with which a client entered
  inOrder       \* whether each client entered with a higher token than all before it

nodes   == <<owner, leaseGen, fence, barrier>>
clients == <<state, sent, passed, proposed, votes, belief, ended>>
history == <<time, restarts, highest, inOrder>>
vars    == <<nodes, clients, commands, history>>

Each(value)     == [c \in Clients |-> value]
EachNode(value) == [n \in Nodes |-> value]

Init == /\ owner = EachNode(Nobody) /\ leaseGen = EachNode(0) /\ fence = EachNode(0)
        /\ barrier = EachNode(Each(0))
        /\ state = Each("idle") /\ sent = Each(0) /\ passed = Each(0) /\ proposed = Each(0) /\ votes = Each({})
        /\ belief = Each(0) /\ ended = Each(0)
        /\ time = 0
        /\ commands = {} /\ restarts = 0 /\ highest = 0 /\ inOrder = TRUE

Gens(c)     == IF c \in Patient THEN MaxGen ELSE 1
Max(a, b)   == IF a > b THEN a ELSE b
Quorum      == IF Flaw = "HalfIsEnough" THEN Cardinality(Nodes) \div 2 ELSE Cardinality(Nodes) \div 2 + 1
Holds(c)    == state[c] = "inside" /\ belief[c] > passed[c]      \* c is in its section and may rely on the lock
MayVote(n)  == \A c \in Clients : passed[c] >= barrier[n][c]

Command(kind, c, gen, token) == [kind |-> kind, of |-> c, gen |-> gen, token |-> token]
Send(kind, c, gen, token)    == commands' = commands \cup {Command(kind, c, gen, token)}

----------------------------------------------------------------------------
(* A client *)

(* When the client no longer relies on any round, the nodes may forget it at once. *)
NoMoreReliedOn(c) == passed' = [passed EXCEPT ![c] = sent[c]]

(* Ask all nodes, with a fencing token that may be ahead of the time by any amount, but not behind it. *)
Attempt(c) ==
  /\ state[c] = "idle" /\ sent[c] < Gens(c)
  /\ \E token \in Max(proposed[c] + 1, IF Flaw = "ProposeBehindTime" THEN 0 ELSE time)..MaxToken :
       /\ proposed' = [proposed EXCEPT ![c] = token]
       /\ Send("acquire", c, sent[c] + 1, token)
  /\ state' = [state EXCEPT ![c] = "asking"] /\ sent' = [sent EXCEPT ![c] = @ + 1] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ UNCHANGED <<nodes, passed, belief, ended, history>>

(* The attempt has failed: there were too few votes, or they came too late. All votes are given back, even those that have not
   arrived. *)
GiveBack(c) ==
  /\ state[c] = "asking"
  /\ state' = [state EXCEPT ![c] = "idle"] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("withdraw", c, sent[c], proposed[c])
  /\ NoMoreReliedOn(c)
  /\ UNCHANGED <<nodes, sent, proposed, belief, ended, history>>

(* Wrong: a client that asks while the nodes are being asked counts the lease from its own question. *)
AskMeanwhile(c) ==
  /\ Flaw = "CountFromALaterQuestion" /\ state[c] = "asking" /\ sent[c] < Gens(c)
  /\ sent' = [sent EXCEPT ![c] = @ + 1]
  /\ UNCHANGED <<nodes, state, passed, proposed, votes, belief, ended, commands, history>>

HasQuorum(c) == Cardinality(votes[c]) >= Quorum

Enter(c) ==
  /\ state[c] = "asking" /\ HasQuorum(c) /\ sent[c] > passed[c]
  /\ state' = [state EXCEPT ![c] = "inside"]
  /\ belief' = [belief EXCEPT ![c] = IF Flaw = "CountFromArrival" THEN MaxGen + 1 ELSE sent[c]]
  /\ highest' = Max(highest, proposed[c]) /\ inOrder' = (inOrder /\ proposed[c] > highest)
  /\ votes' = [votes EXCEPT ![c] = {}]
  /\ UNCHANGED <<nodes, sent, passed, proposed, ended, commands, time, restarts>>

Renew(c) ==
  /\ Holds(c) /\ sent[c] < Gens(c)
  /\ sent' = [sent EXCEPT ![c] = @ + 1] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("renew", c, sent[c] + 1, proposed[c])
  /\ UNCHANGED <<nodes, state, passed, proposed, belief, ended, history>>

(* When a majority has renewed the lease, the lock is restored on nodes that lack it. *)
Renewed(c) ==
  /\ Holds(c) /\ HasQuorum(c) /\ belief[c] < sent[c]
  /\ belief' = [belief EXCEPT ![c] = sent[c]] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("restore", c, sent[c], proposed[c])
  /\ UNCHANGED <<nodes, state, sent, passed, proposed, ended, history>>

(* Release on all nodes, or crash. After that, the question is not sent again to nodes that have forgotten its script. *)
Leave(c) ==
  /\ state[c] = "inside"
  /\ state' = [state EXCEPT ![c] = "gone"] /\ votes' = [votes EXCEPT ![c] = {}] /\ belief' = [belief EXCEPT ![c] = 0]
  /\ proposed' = [proposed EXCEPT ![c] = 0]
  /\ commands' = {m \in commands : m.of /= c \/ Late \/ (Flaw = "AskAfterRelease" /\ m.kind = "acquire")}
                   \cup {Command("release", c, 0, 0)}
  /\ NoMoreReliedOn(c)
  /\ UNCHANGED <<nodes, sent, ended, history>>

(* The time to live of one more generation is over on all nodes, however late the client asked for it. *)
End(c) ==
  /\ state[c] = "gone" /\ ended[c] < sent[c]
  /\ ended' = [ended EXCEPT ![c] = @ + 1]
  /\ LET over == {n \in Nodes : owner[n] = c /\ leaseGen[n] <= ended'[c]} IN
       /\ owner' = [n \in Nodes |-> IF n \in over THEN Nobody ELSE owner[n]]
       /\ leaseGen' = [n \in Nodes |-> IF n \in over THEN 0 ELSE leaseGen[n]]
  /\ UNCHANGED <<fence, barrier, state, sent, passed, proposed, votes, belief, commands, history>>

(* The release is repeated until all leases have ended for which the client has asked, also by renewals. *)
GiveUp(c) ==
  /\ state[c] = "gone" /\ ended[c] >= IF Flaw = "ForgetExtension" THEN 1 ELSE sent[c]
  /\ state' = [state EXCEPT ![c] = "forgotten"]
  /\ commands' = {m \in commands : m.of /= c \/ m.kind /= "release"}
  /\ UNCHANGED <<nodes, sent, passed, proposed, votes, belief, ended, history>>

Pass(c) ==
  /\ passed[c] < sent[c] /\ passed' = [passed EXCEPT ![c] = @ + 1]
  /\ UNCHANGED <<nodes, state, sent, proposed, votes, belief, ended, commands, history>>

----------------------------------------------------------------------------
(* A node *)

Counts(c, gen, n) == votes' = IF gen = sent[c] \/ Flaw = "CountFromALaterQuestion" THEN [votes EXCEPT ![c] = @ \cup {n}]
                                                                                  ELSE votes

(* The fence of a node shows for which tokens its owner has the vote. While the node has an owner, no other client can raise the
   fence. *)
Raise(n, token) == fence' = [fence EXCEPT ![n] = Max(@, token)]

Vote(n, m) ==
  /\ MayVote(n)
  /\ \/ /\ owner[n] = Nobody /\ (m.token > fence[n] \/ Flaw = "AnyToken")
        /\ owner' = [owner EXCEPT ![n] = m.of] /\ leaseGen' = [leaseGen EXCEPT ![n] = m.gen]
     \/ /\ owner[n] = m.of
        /\ leaseGen' = [leaseGen EXCEPT ![n] = Max(@, m.gen)]
        /\ UNCHANGED owner
  /\ IF Flaw = "CountOldVotes" /\ owner[n] = m.of THEN UNCHANGED fence ELSE Raise(n, m.token)
  (* A vote for tokens other than the proposed ones may be withdrawn at any time, and does not count. *)
  /\ IF state[m.of] = "asking" /\ (fence'[n] = m.token \/ Flaw \in {"CountOldVotes", "AnyToken"})
     THEN Counts(m.of, m.gen, n) ELSE UNCHANGED votes
  /\ UNCHANGED barrier

(* The vote may have been given for other tokens. From now on, it is a vote for the tokens of the lease. *)
Prolong(n, m) ==
  /\ owner[n] = m.of
  /\ leaseGen' = [leaseGen EXCEPT ![n] = Max(@, m.gen)]
  /\ IF Flaw = "RenewOldVotes" THEN UNCHANGED fence ELSE Raise(n, m.token)
  /\ IF state[m.of] = "inside" THEN Counts(m.of, m.gen, n) ELSE UNCHANGED votes
  /\ UNCHANGED <<owner, barrier>>

Restore(n, m) ==
  /\ MayVote(n) /\ (owner[n] = Nobody \/ Flaw = "RestoreInAnyCase")
  /\ owner' = [owner EXCEPT ![n] = m.of] /\ leaseGen' = [leaseGen EXCEPT ![n] = m.gen]
  /\ Raise(n, m.token)
  /\ UNCHANGED <<barrier, votes>>

Free(n) == owner' = [owner EXCEPT ![n] = Nobody] /\ leaseGen' = [leaseGen EXCEPT ![n] = 0]

Withdraw(n, m) == /\ owner[n] = m.of /\ (fence[n] = m.token \/ Flaw = "WithdrawAnyVote")
                  /\ Free(n) /\ UNCHANGED <<fence, barrier, votes>>

Release(n, m) == /\ owner[n] = m.of \/ (Flaw = "PlainDelete" /\ owner[n] /= Nobody)
                 /\ Free(n) /\ UNCHANGED <<fence, barrier, votes>>

Process(n) ==
  /\ \E m \in commands : CASE m.kind = "acquire"  -> Vote(n, m)
                           [] m.kind = "renew"    -> Prolong(n, m)
                           [] m.kind = "restore"  -> Restore(n, m)
                           [] m.kind = "withdraw" -> Withdraw(n, m)
                           [] m.kind = "release"  -> Release(n, m)
  /\ UNCHANGED <<state, sent, passed, proposed, belief, ended, commands, history>>

Expire(n) ==
  /\ owner[n] /= Nobody /\ (passed[owner[n]] >= leaseGen[n] \/ Flaw = "ClockJumps")
  /\ Free(n) /\ UNCHANGED <<fence, barrier, clients, commands, history>>

(* A fence expires when the time has passed it, and all rounds that proposed lower tokens have ended. If a fence is ahead of the
   time, nodes keep it longer by that amount. *)
ForgetFence(n) ==
  /\ fence[n] > 0 /\ owner[n] = Nobody
  /\ time > fence[n] \/ Flaw = "ForgetFenceAhead"
  /\ \/ Flaw = "ForgetFenceEarly"
     \/ \A c \in Clients : state[c] = "asking" /\ proposed[c] <= fence[n] => passed[c] >= sent[c]
  /\ fence' = [fence EXCEPT ![n] = 0]
  /\ UNCHANGED <<owner, leaseGen, barrier, clients, commands, history>>

Tick == time < MaxTime /\ time' = time + 1 /\ UNCHANGED <<nodes, clients, commands, restarts, highest, inOrder>>

(* A node restarts without its data. It does not vote until the longest lease is over for which it may have voted before. By
   then, every generation that had begun is over. The node has lost its fence, too. But clients make tokens from the time, and
   their times differ by less than the node stays silent, so later tokens are above the lost fence. *)
Restart(n) ==
  /\ restarts < MaxRestarts /\ restarts' = restarts + 1
  /\ Free(n)
  /\ fence' = [fence EXCEPT ![n] = IF Flaw = "ClocksDifferTooMuch" THEN 0 ELSE @]
  /\ barrier' = [barrier EXCEPT ![n] = IF Flaw = "NoQuarantine" THEN Each(0) ELSE sent]
  /\ UNCHANGED <<clients, commands, time, highest, inOrder>>

----------------------------------------------------------------------------
Next == \/ \E c \in Clients : Attempt(c) \/ GiveBack(c) \/ AskMeanwhile(c) \/ Enter(c) \/ Renew(c) \/ Renewed(c) \/ Leave(c)
                              \/ Pass(c) \/ End(c) \/ GiveUp(c)
        \/ \E n \in Nodes : Process(n) \/ Expire(n) \/ ForgetFence(n) \/ Restart(n)
        \/ Tick

Spec == Init /\ [][Next]_vars

Symmetry == Permutations(Patient) \cup Permutations(Clients \ Patient) \cup Permutations(Nodes)

----------------------------------------------------------------------------
MutualExclusion == \A c, d \in Clients : Holds(c) /\ Holds(d) => c = d

(* The reason for mutual exclusion: a majority of the nodes is kept for the holder, or silent. *)
HolderHasQuorum == \A c \in Clients : Holds(c) => Cardinality({n \in Nodes : owner[n] = c \/ ~MayVote(n)}) >= Quorum

FencingRises    == inOrder

(* Nothing is left of a client when its release is no longer repeated. *)
NothingIsLeft   == \A c \in Clients : state[c] = "forgotten" => \A n \in Nodes : owner[n] /= c
=============================================================================
