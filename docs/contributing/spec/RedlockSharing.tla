--------------------------- MODULE RedlockSharing ---------------------------
(* Shared locks on a quorum: which votes a node gives to readers, and how their fencing tokens follow those of writers. The server
   side is redlock/share.lua with readers.lua. Time, generations, commands and the network are those of Redlock.tla, but no node
   loses its data, and commands of a client that has left do not arrive any more, except its last one.

   Planted mistakes, which the constant Flaw selects:
     KeepForgetsFloor         a node forgets the tokens of earlier writers when its only reader leaves before its shortest hold is over
     RenewOldVotes            the renewal of a reader counts a vote for earlier tokens, and leaves it as it is *)
EXTENDS Naturals, FiniteSets, TLC

CONSTANTS
  Readers, Writers, Nodes,
  Patient,      \* the clients that may begin MaxGen generations; other clients begin one
  MaxGen,
  MaxToken,     \* the highest fencing token a client can propose
  Flaw          \* "none", or the planted mistake

VARIABLES
  (* Nodes *)
  vote,         \* for each client, the generation from which its vote counts, or 0 if it has none
  voted,        \* for each reader, the fencing token for which it has the vote
  fence,        \* the highest fencing token for which the node has voted
  floor,        \* the fence from before the first of the present readers
  (* Clients *)
  state, sent, passed, proposed, votes, belief,
  commands,
  (* History *)
  highest,      \* the highest fencing token with which a client entered
  written,      \* the same for writers only
  inOrder

nodes   == <<vote, voted, fence, floor>>
clients == <<state, sent, passed, proposed, votes, belief>>
history == <<highest, written, inOrder>>
vars    == <<nodes, clients, commands, history>>

Clients     == Readers \cup Writers
Each(value) == [c \in Clients |-> value]
AtAll(value) == [n \in Nodes |-> value]
Max(a, b)   == IF a > b THEN a ELSE b
Majority(s) == 2 * Cardinality(s) > Cardinality(Nodes)
Holds(c)    == state[c] = "inside" /\ belief[c] > passed[c]

Init == /\ vote = AtAll(Each(0)) /\ voted = AtAll(Each(0)) /\ fence = AtAll(0) /\ floor = AtAll(0)
        /\ state = Each("idle") /\ sent = Each(0) /\ passed = Each(0) /\ proposed = Each(0) /\ votes = Each({})
        /\ belief = Each(0) /\ commands = {}
        /\ highest = 0 /\ written = 0 /\ inOrder = TRUE

Command(kind, c, gen, token) == [kind |-> kind, of |-> c, gen |-> gen, token |-> token]
Send(kind, c, gen, token)    == commands' = commands \cup {Command(kind, c, gen, token)}
MayBegin(c)                  == sent[c] < IF c \in Patient THEN MaxGen ELSE 1

----------------------------------------------------------------------------
(* A client *)

Attempt(c) ==
  /\ state[c] = "idle" /\ MayBegin(c)
  /\ \E token \in (proposed[c] + 1)..MaxToken :
       proposed' = [proposed EXCEPT ![c] = token] /\ Send("acquire", c, sent[c] + 1, token)
  /\ state' = [state EXCEPT ![c] = "asking"] /\ sent' = [sent EXCEPT ![c] = @ + 1] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ UNCHANGED <<nodes, passed, belief, history>>

GiveBack(c) ==
  /\ state[c] = "asking" /\ state' = [state EXCEPT ![c] = "idle"] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("withdraw", c, sent[c], proposed[c]) /\ passed' = [passed EXCEPT ![c] = sent[c]]
  /\ UNCHANGED <<nodes, sent, proposed, belief, history>>

Enter(c) ==
  /\ state[c] = "asking" /\ Majority(votes[c]) /\ sent[c] > passed[c]
  /\ state' = [state EXCEPT ![c] = "inside"] /\ belief' = [belief EXCEPT ![c] = sent[c]] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ highest' = Max(highest, proposed[c])
  /\ written' = IF c \in Writers THEN Max(written, proposed[c]) ELSE written
  /\ inOrder' = (inOrder /\ proposed[c] > IF c \in Writers THEN highest ELSE written)
  /\ UNCHANGED <<nodes, sent, passed, proposed, commands>>

Renew(c) ==
  /\ Holds(c) /\ MayBegin(c) /\ sent' = [sent EXCEPT ![c] = @ + 1] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("renew", c, sent[c] + 1, proposed[c])
  /\ UNCHANGED <<nodes, state, passed, proposed, belief, history>>

Renewed(c) ==
  /\ Holds(c) /\ Majority(votes[c]) /\ belief[c] < sent[c]
  /\ belief' = [belief EXCEPT ![c] = sent[c]] /\ votes' = [votes EXCEPT ![c] = {}]
  /\ Send("restore", c, sent[c], proposed[c])
  /\ UNCHANGED <<nodes, state, sent, passed, proposed, history>>

(* Release the lock, or let the nodes keep it for the rest of its shortest hold. *)
Leave(c) ==
  /\ state[c] = "inside" /\ state' = [state EXCEPT ![c] = "gone"] /\ belief' = [belief EXCEPT ![c] = 0]
  /\ votes' = [votes EXCEPT ![c] = {}]
  /\ \E last \in {"release", "keep"} : commands' = {m \in commands : m.of /= c} \cup {Command(last, c, 0, 0)}
  /\ UNCHANGED <<nodes, sent, passed, proposed, history>>

Pass(c) ==
  /\ passed[c] < sent[c] /\ passed' = [passed EXCEPT ![c] = @ + 1]
  /\ UNCHANGED <<nodes, state, sent, proposed, votes, belief, commands, history>>

----------------------------------------------------------------------------
(* A node *)

Has(n, c)     == vote[n][c] > 0
Others(n, c)  == {d \in Clients \ {c} : Has(n, d)}
IsOpen(n, c)  == Others(n, c) = {} \/ (c \in Readers /\ Others(n, c) \subseteq Readers)
Before(n, c)  == IF Others(n, c) = {} THEN fence[n] ELSE floor[n]      \* the tokens of all writers before are not higher
Token(n, c)   == IF c \in Readers THEN voted[n][c] ELSE fence[n]

Give(n, m) ==
  /\ vote' = [vote EXCEPT ![n][m.of] = Max(@, m.gen)]
  /\ voted' = IF m.of \in Readers /\ ~(Flaw = "RenewOldVotes" /\ m.kind = "renew")
              THEN [voted EXCEPT ![n][m.of] = Max(@, m.token)] ELSE voted
  /\ fence' = [fence EXCEPT ![n] = Max(@, m.token)]
  /\ floor' = IF Has(n, m.of) \/ Others(n, m.of) /= {} THEN floor ELSE [floor EXCEPT ![n] = fence[n]]

Counts(n, m, during) ==
  votes' = IF state[m.of] = during /\ m.gen = sent[m.of] THEN [votes EXCEPT ![m.of] = @ \cup {n}] ELSE votes

Acquire(n, m) ==
  /\ Has(n, m.of) \/ (IsOpen(n, m.of) /\ m.token > Before(n, m.of))
  /\ Give(n, m)
  /\ IF Token(n, m.of)' = m.token THEN Counts(n, m, "asking") ELSE UNCHANGED votes

Take(n, c) == vote' = [vote EXCEPT ![n][c] = 0] /\ voted' = [voted EXCEPT ![n][c] = 0] /\ UNCHANGED <<fence, floor>>

Process(n) ==
  /\ \E m \in commands :
       CASE m.kind = "acquire"  -> Acquire(n, m)
         [] m.kind = "renew"    -> Has(n, m.of) /\ Give(n, m) /\ Counts(n, m, "inside")
         [] m.kind = "restore"  -> ~Has(n, m.of) /\ IsOpen(n, m.of) /\ Give(n, m) /\ UNCHANGED votes
         [] m.kind = "withdraw" -> Has(n, m.of) /\ Token(n, m.of) = m.token /\ Take(n, m.of) /\ UNCHANGED votes
         [] m.kind = "release"  -> Has(n, m.of) /\ Take(n, m.of) /\ UNCHANGED votes
         [] m.kind = "keep"     -> /\ Flaw = "KeepForgetsFloor" /\ Has(n, m.of) /\ floor' = [floor EXCEPT ![n] = 0]
                                   /\ UNCHANGED <<vote, voted, fence, votes>>
  /\ UNCHANGED <<state, sent, passed, proposed, belief, commands, history>>

Expire(n) == /\ \E c \in Clients : Has(n, c) /\ passed[c] >= vote[n][c] /\ Take(n, c)
             /\ UNCHANGED <<clients, commands, history>>

Next == \/ \E c \in Clients : Attempt(c) \/ GiveBack(c) \/ Enter(c) \/ Renew(c) \/ Renewed(c) \/ Leave(c) \/ Pass(c)
        \/ \E n \in Nodes : Process(n) \/ Expire(n)

Spec     == Init /\ [][Next]_vars
Symmetry == Permutations(Nodes) \cup Permutations(Readers \ Patient)

----------------------------------------------------------------------------
MutualExclusion == \A w \in Writers, c \in Clients : Holds(w) /\ Holds(c) => c = w
HolderHasQuorum == \A c \in Clients : Holds(c) => Majority({n \in Nodes : Has(n, c)})
FencingRises    == inOrder
=============================================================================
