"""Check that the formulas which the solver receives mean what the reference semantics says.

Two solvers that read the same wrong formula agree on a false proof. This package therefore evaluates the printed
SMT-LIB of the user's own spec in concrete states. If a value differs from the reference, there is no verdict.

- `formulas` reads SMT-LIB, and `evaluation` evaluates it. Neither shares code with the encoder.
- `interpretation` gives each symbol its value in a state, and reads a state back.
- `steps` compares the initial state and the transitions, and `claims` the properties, the quorums and the axioms.
- `counting` compares the queries that prove the axioms about quorums for any number of processes.
- `guided_states` takes states from the source check's search, and `random_states` adds faults, time and history.
- `compare` chooses what to compare in which states, and `check` caches its result.

This is a test and not a proof. It can miss a fault that shows only in a rare state or in a large cluster.
"""
