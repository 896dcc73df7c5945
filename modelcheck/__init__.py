"""The reference semantics, the model checker and the prover, with their verdicts and traces."""
