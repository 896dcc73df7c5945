"""The recovery prover that callers pass to the model checker. Importing this module does not load the prover."""

from functools import partial

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property, Protocol


@immutable
class ScheduleProver:
    """A `RecoveryProver`. It is a dataclass because the options of a check are hashed for checkpoints.

    Attributes:
        assumes_bounds: Whether a proof may assume the bounds of the check. That allows a recovery whose length depends
            on the gap between two terms. It is unsound with rebased numbers, where a bound limits only such gaps.
        lemmas: The checked protocol with further invariants. If the proof fails without them, it uses those that a
            search confirms within the bounds.
    """

    assumes_bounds: bool = False
    lemmas: Protocol | None = None

    def __call__(
        self, model: Model, claim: Property, run: RunContext = DEFAULT_RUN, inputs: frozenset[str] = frozenset()
    ) -> bool:
        from oneleader.modelcheck.proof.search.recovery.bounded import add_verified_lemmas, prove_recovers

        prove = partial(prove_recovers, claim=claim, assumes_bounds=self.assumes_bounds, inputs=inputs, run=run)
        if prove(model):
            return True
        extended = None if self.lemmas is None else add_verified_lemmas(model, self.lemmas, run)
        return extended is not None and prove(extended)
