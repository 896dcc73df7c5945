"""Compute with symbolic values. Whatever the abstraction cannot decide depends on a free variable of the circuit."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any, assert_never

from oneleader.modelcheck.proof.invariants.ic3 import intervals
from oneleader.modelcheck.proof.invariants.ic3.atoms import Predicate, Relation
from oneleader.modelcheck.proof.invariants.ic3.domains import Domain, find_range
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE, TRUE, Gates
from oneleader.modelcheck.proof.invariants.ic3.intervals import Interval
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec import types
from oneleader.spec.protocol import Operator


@dataclass(frozen=True, eq=False)
class Symbolic:
    """A value that depends on the circuit. One object always stands for one concrete value.

    Attributes:
        cases: The condition for each possible value, or for each member of a set. A number is an `Interval`.
        entries: The entries of a map.
        origin: Another value, and a condition under which this one equals it.
    """

    cases: Mapping[Any, int]
    entries: Mapping[Name, Symbolic] = field(default_factory=dict)
    origin: tuple[Symbolic, int] | None = None

    def get(self, case: object) -> int:
        return self.cases.get(case, FALSE)


def make_known(cell: object) -> Symbolic:
    return Symbolic(dict.fromkeys(sorted(cell), TRUE) if isinstance(cell, frozenset) else {cell: TRUE})


def make_boolean(literal: int) -> Symbolic:
    return Symbolic({True: literal, False: -literal})


class Algebra:
    """The operations on the symbolic values of one circuit. Equal operands give the same result, even if it is free."""

    def __init__(self, gates: Gates, radius: int) -> None:
        self.gates, self._radius = gates, radius
        self.pivots: dict[str, Symbolic] = {}
        self.precedes: dict[tuple[Name, Name], int] = {}
        self._results: dict[object, Symbolic] = {}

    def make_constant(self, value: types.Value) -> Symbolic:
        if type(value) is not int:
            return make_known(value)
        return self._results.setdefault(value, make_known(intervals.make_exact(value)))

    def choose(self, cells: Sequence[object]) -> Symbolic:
        """Return a value that may be any of the `cells`."""
        if isinstance(everyone := cells[-1], frozenset):
            return Symbolic({name: self.gates.create_variable() for name in sorted(everyone)})
        return Symbolic(dict(zip(cells, self.gates.create_choice(len(cells)), strict=True)))

    def gather(self, cases: Iterable[tuple[object, int]]) -> Symbolic:
        conditions = defaultdict(list)
        for case, condition in cases:
            if condition != FALSE:
                conditions[case].append(condition)
        return Symbolic({case: self.gates.disjoin(*literals) for case, literals in conditions.items()})

    def merge(self, options: Iterable[tuple[int, Symbolic]]) -> Symbolic:
        """Return the value whose condition holds. At most one does."""
        options = [(condition, value) for condition, value in options if condition != FALSE]
        if len(options) == 1:
            return options[0][1]
        if keys := [*dict.fromkeys(key for _, value in options for key in value.entries)]:
            return Symbolic({}, {key: self.merge((c, value.entries[key]) for c, value in options) for key in keys})
        conjoin = self.gates.conjoin
        return self.gather((case, conjoin(c, holds)) for c, value in options for case, holds in value.cases.items())

    def select(self, condition: int, yes: Symbolic, no: Symbolic) -> Symbolic:
        return yes if yes is no else self.merge(((condition, yes), (-condition, no)))

    def look_up(self, process: Symbolic, read: Callable[[Name], Symbolic]) -> Symbolic:
        return self.merge((holds, read(name)) for name, holds in process.cases.items() if name is not None)

    def test(self, value: Symbolic, predicate: Predicate) -> int:
        if predicate.relation is Relation.HAS:
            return value.get(predicate.operand)
        return self.gates.disjoin(*(holds for cell, holds in value.cases.items() if predicate.accepts(cell)))

    def match(self, value: Symbolic, cell: object) -> int:
        """Return the condition that a value lies in a cell of its domain."""
        return self.equate_sets(value, make_known(cell)) if isinstance(cell, frozenset) else value.get(cell)

    def overlap(self, first: Symbolic, second: Symbolic) -> int:
        """Return the condition that two exact values are equal, or that a process belongs to a set."""
        return self.gates.disjoin(*(self.gates.conjoin(holds, second.get(case)) for case, holds in first.cases.items()))

    def equate_sets(self, first: Symbolic, second: Symbolic) -> int:
        names = {**first.cases, **second.cases}
        return self.gates.conjoin(*(self.gates.equate(first.get(name), second.get(name)) for name in names))

    def equate(self, first: Symbolic, second: Symbolic, type_: types.Type) -> int:
        if isinstance(type_, types.MapType):
            pairs = zip(first.entries.values(), second.entries.values(), strict=True)
            return self.gates.conjoin(*(self.equate(one, other, type_.value) for one, other in pairs))
        if isinstance(type_, types.SetType):
            return self.equate_sets(first, second)
        return self.compare(first, second).get(0) if types.find_numeric_type(type_) else self.overlap(first, second)

    def count(self, literals: Iterable[int]) -> Symbolic:
        """Return the number of true literals."""
        gates, at_least = self.gates, [TRUE, FALSE]
        for literal in literals:
            raised = [gates.conjoin(literal, fewer) for fewer in at_least]
            at_least = [TRUE, *map(gates.disjoin, at_least[1:], raised), FALSE]
        exact = (gates.conjoin(at_least[at], -more) for at, more in enumerate(at_least[1:]))
        return self.gather((intervals.make_exact(at), holds) for at, holds in enumerate(exact))

    def compare(self, first: Symbolic, second: Symbolic) -> Symbolic:
        """Return the sign of the difference of two numbers or ordered processes."""
        if (second, first) in self._results:
            return Symbolic({-sign: holds for sign, holds in self._results[second, first].cases.items()})
        if (first, second) not in self._results:
            sign = self._resolve(self.iter_signs(first, second))
            for one, other in ((first, second), (second, first)):
                if one.origin is not None and one.origin[0] is other:
                    sign = self.select(one.origin[1], make_known(0), sign)
            self._results[first, second] = sign
        return self._results[first, second]

    def iter_signs(self, first: Symbolic, second: Symbolic) -> Iterator[tuple[Sequence[int], int]]:
        """Yield the possible signs of a difference, under each of some exclusive conditions."""
        if first is second:
            yield [0], TRUE
            return
        conjoin = self.gates.conjoin
        for (one, is_one), (other, is_other) in product(first.cases.items(), second.cases.items()):
            both = conjoin(is_one, is_other)
            if one is None or other is None:
                yield [(other is None) - (one is None)], both
            elif isinstance(one, Name) and one == other:
                yield [0], both
            elif isinstance(one, Name):
                yield from (([sign], conjoin(both, sign * self.precedes[other, one])) for sign in (-1, 1))
            elif len(signs := intervals.list_signs(one, other)) == 1 or one.pivot == other.pivot:
                yield signs or [0], both
            else:
                pivot = one.pivot or other.pivot
                for bounds, holds in self.pivots[pivot].cases.items():
                    related = intervals.relate(one, pivot, bounds), intervals.relate(other, pivot, bounds)
                    yield intervals.list_signs(*related) or [0], conjoin(both, holds)

    def calculate(self, operator: Operator, first: Symbolic, second: Symbolic) -> Symbolic:
        match operator:
            case Operator.MINIMUM:
                return self.select(self.compare(first, second).get(-1), first, second)
            case Operator.MAXIMUM:
                return self.select(self.compare(first, second).get(-1), second, first)
            case Operator.PLUS:
                apply = intervals.add
            case Operator.MINUS:
                apply = intervals.subtract
            case Operator.TIMES:
                apply = intervals.multiply
            case _:
                assert_never(operator)
        if (key := (operator, first, second)) not in self._results:
            self._results[key] = self._resolve(
                (intervals.split_by_distance(apply(one, other), self._radius), self.gates.conjoin(is_one, is_other))
                for (one, is_one), (other, is_other) in product(first.cases.items(), second.cases.items())
                if one is not None and other is not None
            )
        return self._results[key]

    def exceed(self, value: Symbolic, type_: types.Type) -> int:
        """Return the condition that a number is outside the range of a type."""
        low, high = find_range(type_)
        numbers = [case for case in value.cases if isinstance(case, Interval)]
        sides = (-1, low, any(case.low < low for case in numbers)), (1, high, any(case.high > high for case in numbers))
        beyond = (self.compare(value, self.make_constant(int(end))).get(sign) for sign, end, may in sides if may)
        return self.gates.conjoin(-value.get(None), self.gates.disjoin(*beyond))

    def fit(self, value: Symbolic, domain: Domain) -> Symbolic:
        """Return a value as a cell of a domain. A number outside its range gets the nearest one."""
        if types.find_numeric_type(domain.type) is None or set(value.cases) <= set(domain.cells):
            return value
        if (value, domain) not in self._results:
            self._results[value, domain] = self._resolve(
                (cells, self.gates.conjoin(holds, condition))
                for case, holds in value.cases.items()
                for cells, condition in self._iter_cells(case, domain)
            )
        return self._results[value, domain]

    def _iter_cells(self, number: Interval | None, domain: Domain) -> Iterator[tuple[Sequence[object], int]]:
        if number is None:
            yield [None], TRUE
            return
        parts = {cell: intervals.intersect(number, cell) for cell in domain.cells if cell is not None}
        nearest = [[*parts][-1 if number.low > find_range(domain.type)[1] else 0]]
        cells = [cell for cell, part in parts.items() if not part.is_empty]
        if len(cells) <= 1 or not domain.pivot:
            yield cells or nearest, TRUE
            return
        for bounds, holds in self.pivots[domain.pivot].cases.items():
            possible = [cell for cell in cells if not intervals.relate(parts[cell], domain.pivot, bounds).is_empty]
            yield possible or nearest, holds

    def _resolve(self, options: Iterable[tuple[Sequence[object], int]]) -> Symbolic:
        """Return a value that is any of the candidates whose condition holds."""
        choices: dict[int, list[int]] = {0: []}
        cases: list[tuple[object, int]] = []
        for candidates, condition in options:
            if len(candidates) not in choices:
                choices[len(candidates)] = self.gates.create_choice(len(candidates))
            pairs = zip(candidates, choices[len(candidates)], strict=True)
            cases += ((candidate, self.gates.conjoin(condition, chosen)) for candidate, chosen in pairs)
        return self.gather(cases)
