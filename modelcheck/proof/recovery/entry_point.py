"""The recovery prover that callers pass to the model checker. Importing this module does not load the prover."""

from __future__ import annotations

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property


@immutable
class ScheduleProver:
    """A `RecoveryProver`. It is a dataclass because the options of a check are hashed for checkpoints.

    Attributes:
        assumes_bounds: Whether a proof may assume the bounds of the check. That allows a recovery whose length depends
            on the gap between two terms. It is unsound with rebased numbers, where a bound limits only such gaps.
    """

    assumes_bounds: bool = False

    def __call__(self, model: Model, claim: Property, run: RunContext = DEFAULT_RUN) -> bool:
        from oneleader.modelcheck.proof.recovery.bounded import prove_recovers

        return prove_recovers(model, claim, assumes_bounds=self.assumes_bounds, run=run)
