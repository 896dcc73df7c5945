"""Everything in the prover that must be correct for a verified certificate to be true.

- `rewrites` restates majority tests and vote counters, and checks the result against the text of the spec.
- `encode` turns a spec and an invariant into proof obligations.
- `runtime_models` and `recovery` build the obligations of the runtime's guarantees and of recovery proofs.
- `solving` passes obligations to the `solvers`, and records their answers.
- `certificate` defines and verifies certificates.

The modules beside this file define what a proof is about, such as its `scope`, its `statements` and its `result`. A
heuristic that finds something to be checked belongs in `search`. A change here needs negative controls.
"""
