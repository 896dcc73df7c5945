"""Build formulas that evaluate at once on Python values, and become SMT-LIB text on symbols.

A model that is written with these functions can be both proved and executed.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field
from itertools import product
from typing import Any, Protocol

from oneleader.spec.immutable import immutable

Value = Any
"""A `Formula`, or a Python value such as a truth value, a number or the name of a node."""
Function = Callable[..., Value]
BOOL, INT, REAL = "Bool", "Int", "Real"


@immutable
class Formula:
    """An SMT-LIB term of any sort. Compare two values with `same`, not with `==`."""

    text: str

    def __bool__(self) -> bool:
        raise TypeError(f"the formula {self.text} has no truth value")

    def __add__(self, other: Value) -> Formula:
        return call("+", self, other)

    def __sub__(self, other: Value) -> Formula:
        return call("-", self, other)

    def __mul__(self, other: Value) -> Formula:
        return call("*", self, other)

    def __lt__(self, other: Value) -> Formula:
        return call("<", self, other)

    def __le__(self, other: Value) -> Formula:
        return call("<=", self, other)

    def __gt__(self, other: Value) -> Formula:
        return call(">", self, other)

    def __ge__(self, other: Value) -> Formula:
        return call(">=", self, other)


@immutable
class Universal(Formula):
    """A formula that is quantified over `sorts`. Calling `body` gives an instance of it."""

    sorts: tuple[str, ...] = field(compare=False)
    body: Function = field(compare=False)


def render(value: Value) -> str:
    """Return the SMT-LIB text of a formula, a truth value or a natural number."""
    return value.text if isinstance(value, Formula) else str(value).lower()


def call(function: str, *arguments: Value) -> Formula:
    return Formula(f"({function} {' '.join(map(render, arguments))})" if arguments else function)


def same(left: Value, right: Value) -> Value:
    if left == right:
        return True
    return call("=", left, right) if isinstance(left, Formula) or isinstance(right, Formula) else False


def negate(value: Value) -> Value:
    return call("not", value) if isinstance(value, Formula) else not value


def all_of(*parts: Value) -> Value:
    return _join("and", parts, neutral=True)


def any_of(*parts: Value) -> Value:
    return _join("or", parts, neutral=False)


def _join(operator: str, parts: Iterable[Value], *, neutral: bool) -> Value:
    symbolic = []
    for part in parts:
        if isinstance(part, Formula):
            symbolic.append(part)
        elif bool(part) != neutral:
            return not neutral
    if len(symbolic) > 1:
        return call(operator, *symbolic)
    return symbolic[0] if symbolic else neutral


def implies(condition: Value, *consequences: Value) -> Value:
    consequence = all_of(*consequences)
    if isinstance(condition, Formula) and isinstance(consequence, Formula):
        return call("=>", condition, consequence)
    return any_of(negate(condition), consequence)


def choose(condition: Value, yes: Value, no: Value) -> Value:
    if isinstance(condition, Formula):
        return call("ite", condition, yes, no)
    return yes if condition else no


def larger(left: Value, right: Value) -> Value:
    return choose(left >= right, left, right)


def precedes(left: Sequence[Value], right: Sequence[Value]) -> Value:
    """Return whether one tuple of numbers comes before another in lexicographic order."""
    if not left:
        return False
    return any_of(left[0] < right[0], all_of(same(left[0], right[0]), precedes(left[1:], right[1:])))


class Universe(Protocol):
    """The elements of each sort, over which formulas quantify."""

    def every(self, sorts: Sequence[str], body: Function) -> Value:
        """Return whether `body` holds for all elements of the sorts."""


class SymbolicUniverse:
    """Sorts with any number of elements."""

    def __init__(self) -> None:
        self._depth = 0

    def every(self, sorts: Sequence[str], body: Function) -> Value:
        names = [f"?{sort.lower()}{self._depth + index}" for index, sort in enumerate(sorts, 1)]
        self._depth += len(sorts)
        formula = body(*map(Formula, names))
        self._depth -= len(sorts)
        if not isinstance(formula, Formula):
            return formula
        binders = " ".join(f"({name} {sort})" for name, sort in zip(names, sorts, strict=True))
        return Universal(f"(forall ({binders}) {formula.text})", tuple(sorts), body)


@immutable
class FiniteUniverse:
    """Sorts with the listed elements."""

    elements: Mapping[str, Iterable[Value]]

    def every(self, sorts: Sequence[str], body: Function) -> Value:
        return _join("and", (body(*row) for row in product(*(self.elements[sort] for sort in sorts))), neutral=True)
