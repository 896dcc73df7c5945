"""Pass on the intermediate results of a proof, which may be interrupted or go on for minutes."""

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.proof.invariants.common.inferred_clauses import FoundClauses
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.immutable import immutable


def _discard(_value: object) -> None:
    pass


@immutable
class Observer:
    """The receivers of intermediate results. By default, they are discarded.

    Attributes:
        on_proof: Receives a proof whenever a size has been solved. It may lack sizes and groups of properties.
        on_search: Receives, when a search starts, a function that returns the clauses that it has found by then.
    """

    on_proof: Callable[[Proof], None] = _discard
    on_search: Callable[[Callable[[], FoundClauses]], None] = _discard

    def convert(self, to_outer: Callable[[Proof], Proof | None]) -> Observer:
        """Return the observer for a part of the work. `to_outer` returns what its proof shows about the whole."""

        def on_proof(inner: Proof) -> None:
            if (outer := to_outer(inner)) is not None:
                self.on_proof(outer)

        return replace(self, on_proof=on_proof)

    def without_clauses(self) -> Observer:
        """Return the observer for a rewritten spec, whose clauses do not fit the original."""
        return Observer(self.on_proof)
