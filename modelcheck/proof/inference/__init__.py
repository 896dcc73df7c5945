"""Infer an inductive invariant. Nothing here is trusted: the result is printed, parsed again and proved by the solver.

There are two searches, and `modelcheck.proof.searches` decides which runs when. `relational` handles untimed specs on a
monotonic message set. The Houdini search in `search` handles every network:

1. Random walks with one to five processes sample reachable states.
2. The candidates are short disjunctions of atoms that no sample refutes, the spec's own clauses, and clauses about the
   quorum behind a leader.
3. Houdini finds the largest inductive subset with a SAT solver, for one and three processes. With thousands of
   candidates, it starts from the shortest, and a backward search from the properties adds the others on demand.
4. Unsat cores select the clauses that the properties depend on.
5. Clauses that fail for two, four or five processes are removed, and the search continues at step 3.
"""
