"""Prove that a group of surviving nodes can reach a goal from every reachable state, with no bound on terms.

The witness is a set of *schedules*. One survivor is the *coordinator*, and a schedule is a short list of rounds. A
round fires a timer, takes an action or delivers a message, either at the coordinator or at all other survivors. Only
messages that were sent during the schedule are delivered. A round may call an input only if the goal names it.

The schedules come from counterexample-guided inductive synthesis (CEGIS). The solver looks for a state that satisfies
the invariant and from which no known schedule reaches the goal. A search in the reference semantics finds
a schedule for that state. This repeats until the solver proves that no such state exists.

The method is sound because the invariant holds in every reachable state, and because every schedule is a real run: a
network that reorders messages can delay the older ones, and the other nodes take no steps. The claim is that the goal
*can* be reached, not that it will be, or how soon. The method is incomplete, so a failure never means a violation.

This package builds the obligation of a given set of schedules. The synthesis is in `modelcheck.proof.search.recovery`.
"""
