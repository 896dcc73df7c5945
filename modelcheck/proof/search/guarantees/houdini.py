"""Search for a basis under which a spec's obligations hold, and for the sizes at which they do.

Invariants are found with the Houdini algorithm, which drops the clauses that a step does not preserve until the rest
are inductive. All time limits are in CPU seconds, so the load of the machine does not affect the result.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN, Basis
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import SECONDS, iter_gaps
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Gap, Query, UnmetError, describe_unsupported
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import MAX_FIXED_SIZE
from oneleader.modelcheck.proof.trusted.solvers import Z3Pool
from oneleader.spec.immutable import immutable

SAMPLE_SIZE = 3
"""The size at which to try guesses. For any number of nodes, a false obligation only times out."""
QUICK_SECONDS, ANY_SIZE_SECONDS = 0.5, 5.0
"""The time limits of a first attempt, and of one for any number of nodes. A query that holds takes milliseconds."""

type Build = Callable[[Basis, Sequence[int | None]], Iterable[Query]]
"""Builds the obligations for some sizes, where None is any number. It may raise UnmetError or UnprovableError."""


@immutable
class Attempt:
    """A basis, the gaps that remain under it, and the largest size that it was tried for, or None for any number."""

    basis: Basis
    gaps: tuple[Gap, ...] = ()
    largest: int | None = None
    loss: Gap | None = None
    """The gap because of which the basis has `restored` variables."""


def _count_lines(attempt: Attempt) -> int:
    return len({gap.line for gap in attempt.gaps})


@immutable
class Search:
    """The search for a proof of the obligations that `build` returns."""

    pool: Z3Pool
    build: Build
    sizes: tuple[int, ...]
    """The fixed sizes that a cluster can have."""

    @property
    def _samples(self) -> Sequence[int]:
        return [size for size in self.sizes if size >= SAMPLE_SIZE][:1] or self.sizes[-1:]

    def prove(self, guesses: Sequence[Basis]) -> Attempt:
        """Prove the first guess that holds. Most specs need no basis at all, for any number of nodes."""
        if guesses[0] == PLAIN and self.holds_for_any_size(PLAIN):
            return Attempt(PLAIN)
        attempt = self.choose(guesses)
        return attempt if attempt.gaps else self.generalize(attempt.basis)

    def holds_for_any_size(self, basis: Basis, seconds: float = QUICK_SECONDS) -> bool:
        return next(self._iter_gaps(basis, (None,), seconds), None) is None

    def refute(self, basis: Basis) -> Attempt | None:
        """Return a failed attempt if a gap remains with all clauses of a basis, so that no part of them can help."""
        gaps = tuple(gap for gap in self._iter_gaps(basis, self._samples, SECONDS) if not gap.clause)
        return Attempt(basis, gaps) if gaps else None

    def choose(self, guesses: Iterable[Basis]) -> Attempt:
        """Return the first guess that holds at the sample size, or else the attempt that came closest."""
        attempts: list[tuple[Basis, Attempt]] = []
        for guess in guesses:
            attempt = self.prune(guess, self._samples)
            if not attempt.gaps:
                return attempt
            attempts.append((guess, attempt))
        attempts.sort(key=lambda pair: _count_lines(pair[1]))
        repairs = (
            self._try_repair(attempt.basis, clause)
            for guess, attempt in attempts
            for clause in guess.invariant
            if clause not in attempt.basis.invariant
        )
        return next(filter(None, repairs), attempts[0][1])

    def _try_repair(self, basis: Basis, clause: str) -> Attempt | None:
        """Return the attempt with one more clause, if all that is missing is that a single line preserves it.

        That line is the mistake. Without the clause, the obligations fail in other handlers, which are correct.
        """
        basis, gaps = replace(basis, invariant=(*basis.invariant, clause)), list[Gap]()
        for gap in self._iter_gaps(basis, self._samples, SECONDS):
            gaps.append(gap)
            if gap.clause != clause or gap.line != gaps[0].line:
                return None
        return Attempt(basis, tuple(gaps)) if gaps else None

    def generalize(self, basis: Basis) -> Attempt:
        """Prove a basis for any number of nodes, or else for the fixed sizes."""
        if self.holds_for_any_size(basis):
            return Attempt(basis)
        attempt = self.prune(basis, self.sizes)
        if attempt.gaps or self.holds_for_any_size(attempt.basis, ANY_SIZE_SECONDS):
            return attempt
        return replace(attempt, largest=MAX_FIXED_SIZE)

    def prune(self, basis: Basis, sizes: Sequence[int]) -> Attempt:
        """Drop the clauses that are not inductive at these sizes, and return the gaps that remain."""
        while True:
            gaps = tuple(self._iter_gaps(basis, sizes, SECONDS))
            dropped = {gap.clause for gap in gaps if gap.clause}
            if not dropped:
                return Attempt(basis, gaps)
            invariant, lemmas = (
                tuple(clause for clause in clauses if clause not in dropped)
                for clauses in (basis.invariant, basis.lemmas)
            )
            basis = replace(basis, invariant=invariant, lemmas=lemmas)

    def _iter_gaps(self, basis: Basis, sizes: Sequence[int | None], seconds: float) -> Iterator[Gap]:
        try:
            return iter_gaps(self.pool, [query for query in self.build(basis, sizes) if query.gaps], seconds)
        except UnmetError as problem:
            return iter((problem.gap,))
        except UnprovableError as problem:
            return iter((describe_unsupported(problem),))
