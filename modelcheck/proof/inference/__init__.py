"""Infer an inductive invariant. Nothing here is trusted: the result is printed, parsed again and proved by the solver.

1. Random walks with one to five processes sample reachable states.
2. The candidates are short disjunctions of atoms that no sample refutes, the spec's own clauses, and clauses about the
   quorum behind a leader. If there are too many atoms, those closest to the properties are used.
3. Houdini finds the largest inductive subset with a SAT solver, for one and three processes. With thousands of
   candidates, it starts from the shortest, and a backward search from the properties adds the others on demand.
4. Unsat cores select the clauses that the properties depend on.
5. Clauses that fail for two, four or five processes are removed, and the search continues at step 3.
6. If there is no invariant for an ordered network, the search is repeated for one that reorders messages, and then for
   one that also loses and duplicates them. This is skipped if the spec is timed or a property mentions messages.
7. As a last resort, clauses about two messages are tried for up to two minutes.

For elections that count votes, and for protocols with Paxos-like acceptors, the search in `relational` runs first, for
at most half of the time. It needs `network: loss, duplication, reordering`. On another network it runs in step 6.
"""
