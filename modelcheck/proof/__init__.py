"""Prove that properties hold in every reachable state, with no bound on numbers, steps or messages.

- `trusted` turns a spec and an invariant into obligations, has them solved, and checks certificates. A bug there can
  make a false claim look proved. It imports nothing else from this package, which `make lint` enforces.
- `search` finds invariants, schedules and refutations. Each is checked afterwards, so a wrong one only loses a proof.
- `explain` finds counterexamples and advice, and writes certificates.
- `bmc` is the bounded model checker, which is a command of its own and also finds counterexamples for `explain`.

The modules beside this file have the steps that `decide` orders; start with `prove`. They, and the strategies in
`search` that they call, pair each result with a spec and its assumptions. `recheck` does not rely on that pairing,
because it derives the obligations again from the claims of a certificate.

A prover that proves everything passes every positive test. A change to a trusted part therefore needs *negative
controls* that must not be proved: a broken spec, an invariant with a missing clause, an extra step or fault, a wrong
refutation, or a changed byte in a certificate. Many invariants are inductive for three processes but not for five, so
run the controls at several sizes and for any number of nodes. See `tests/modelcheck/proof/negative_controls`.
"""
