"""Declare the literals of the total order that stands for the numbers if there are any number of processes.

A small literal is the successor of the previous one. A large one is a constant, of which only its order among the
others is known, and a least distance. The size of a script therefore does not depend on the size of a number. All of
these facts are true of the natural numbers, so leaving out the exact distance can only lose a proof.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.logic import INTEGER, Term
from oneleader.modelcheck.proof.trusted.encode.numbers import MAX_OFFSET

MAX_SMALL = 20


class Literals(NamedTuple):
    """The literals of some formulas, and those among them that are added to or subtracted from a number."""

    values: frozenset[int] = frozenset()
    offsets: frozenset[int] = frozenset()


NO_LITERALS = Literals()


def collect_literals(terms: Iterable[Term]) -> Literals:
    """Return the literals among `terms`, ignoring their subterms and the sort `INTEGER`."""
    own = [term for term in terms if term.sort != INTEGER]
    added = (term.arguments[-1] for term in own if term.operator in ("+", "-"))
    return Literals(*(frozenset(t.value for t in group if t.operator == "number") for group in (own, added)))


def merge_literals(parts: Iterable[Literals]) -> Literals:
    return Literals(*(frozenset[int]().union(*sets) for sets in zip(*parts, strict=True)))


def declare_literals(sort: str, literals: Literals) -> Iterator[str]:
    """Yield the commands that introduce the positive literals of a sort."""
    # A step and a clause can each add their offsets to a number, so distances up to this one can matter.
    reach = min(2 * sum(map(abs, literals.offsets)) + 2, MAX_OFFSET)
    small = max((value for value in literals.values if 0 <= value <= MAX_SMALL), default=0)
    for previous, value in pairwise((*range(small + 1), *sorted(v for v in literals.values if v > MAX_SMALL))):
        exact = range(previous + 1, min(value, previous + reach) + 1)
        yield from (f"(define-fun {sort}/{n} () {sort} ({sort}/successor {sort}/{n - 1}))" for n in exact)
        if value not in exact:
            yield f"(declare-fun {sort}/{value} () {sort})"
            yield f"(assert (not ({sort}/at-most {sort}/{value} {sort}/{exact[-1]})))"
