"""Write a lemma as formulas of the spec language.

A lemma says that no pivots and no distinct processes satisfy some literals. The language cannot quantify over numbers,
so each pivot is eliminated, without loss. If only bounds restrict it, they are compared with each other. Otherwise its
least value is one of a few numbers in the state, and there is a formula for each of them.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial, reduce
from itertools import combinations, count, product, zip_longest
from typing import NamedTuple, assert_never

from oneleader.modelcheck.proof.invariants.ic3 import atoms
from oneleader.modelcheck.proof.invariants.ic3.atoms import Lemma, Predicate, Relation, RowAtom
from oneleader.modelcheck.proof.invariants.ic3.domains import FIRST_FIELD, Domains, list_column_types
from oneleader.modelcheck.proof.invariants.ic3.expressions import Binder
from oneleader.modelcheck.proof.invariants.ic3.intervals import Interval
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.protocol import Comparison

ALWAYS = ir.Constant(True, types.BOOL)


class _Bound(NamedTuple):
    """A number that a pivot is above if `is_lower`, and otherwise below, by at least `gap`."""

    pivot: str
    number: ir.Expression
    is_lower: bool
    gap: int

    def apply(self, point: _Bound) -> ir.Expression:
        """Return the condition that the least value that the lower bound `point` allows satisfies this bound."""
        if self.is_lower:
            return _compare(self.number, self.gap - point.gap, point.number)
        return _compare(point.number, point.gap + self.gap, self.number)


@dataclass
class _Pattern:
    """A conjunction of conditions and bounds, for some values of the variables that the binders declare."""

    binders: list[Binder] = field(default_factory=list)
    conditions: list[ir.Expression] = field(default_factory=list)
    bounds: list[_Bound] = field(default_factory=list)

    def tighten(self, bound: _Bound) -> None:
        """Add a bound. Of two that differ only in their gap, keep the stronger."""
        alike = [old for old in self.bounds if old._replace(gap=bound.gap) == bound]
        if all(old.gap <= bound.gap for old in alike):
            self.bounds = [*(old for old in self.bounds if old not in alike), bound]

    def forbid(self, points: Mapping[str, _Bound]) -> ir.Expression:
        """Return the formula that the pattern does not occur, with some pivots at the given points."""
        tests = [bound.apply(points[bound.pivot]) for bound in self.bounds if bound.pivot in points]
        parts = [part for part in dict.fromkeys((*self.conditions, *tests)) if part != ALWAYS]
        formula: ir.Expression = ir.Not(reduce(partial(ir.Logical, ir.Connective.AND), parts or [ALWAYS]))
        for binder in reversed(self.binders):
            formula = replace(binder, body=formula)
        return formula


def write_lemma(lemma: Lemma, domains: Domains) -> list[ir.Expression]:
    """Return formulas whose conjunction is equivalent to a lemma."""
    return list(_Writer(lemma, domains).iter_formulas())


def name_processes(lemma: Lemma, domains: Domains) -> dict[Name, str]:
    """Return the variable that stands for each process in the formulas of a lemma."""
    return {process: local.name for process, local in _Writer(lemma, domains).processes.items()}


def find_unused_prefix(protocol: ir.Protocol, stem: str) -> str:
    """Return a prefix with which no name in a spec starts."""
    return next(prefix for length in count(1) if (prefix := stem + "_" * length) not in protocol.source.text)


class _Writer:
    def __init__(self, lemma: Lemma, domains: Domains) -> None:
        self._protocol, self._lowest = domains.protocol, ir.Constant(domains.lowest_pivot, types.NUMBER)
        self._prefix, self._indices = find_unused_prefix(self._protocol, "v"), count()
        names = atoms.list_processes(lemma)
        self.processes = {name: self._create_local(types.ProcessType(name.kind)) for name in names}
        self._unbound = dict(self.processes)
        self._absent: list[RowAtom] = []
        pairs = (pair for pair in combinations(self.processes.values(), 2) if pair[0].type == pair[1].type)
        self._main = _Pattern(conditions=[ir.Compare(Comparison.DIFFERENT, *pair) for pair in pairs])
        for atom, truth in lemma:
            self._add_literal(atom, truth)
        while self._unbound:
            name, local = self._unbound.popitem()
            everyone = ir.Everyone(types.SetType(types.ProcessType(name.kind)))
            self._main.binders.append(ir.Quantification(ir.Quantifier.FORALL, local, everyone, ALWAYS))

    def iter_formulas(self) -> Iterator[ir.Expression]:
        main, absent = self._main, [self._add_row(_Pattern(), atom) for atom in self._absent]
        entangled = [bound.pivot for pattern in absent for bound in pattern.bounds]
        options: list[Sequence[tuple[_Bound, _Pattern]]] = []
        for pivot in dict.fromkeys((*(bound.pivot for bound in main.bounds), *entangled)):
            bounds = [bound for bound in main.bounds if bound.pivot == pivot]
            lower = [bound for bound in bounds if bound.is_lower] or [_Bound(pivot, self._lowest, True, 0)]
            if exact := [bound for bound in lower if bound._replace(is_lower=False, gap=-bound.gap) in bounds]:
                options.append([(exact[0], _Pattern())])
            elif pivot in entangled:
                options.append([*((bound, _Pattern()) for bound in lower), *self._iter_escapes(pivot)])
            else:
                main.conditions += [upper.apply(bound) for bound in lower for upper in bounds if not upper.is_lower]
        for choice in product(*options):
            points = {point.pivot: point for point, _ in choice}
            patterns = [main, *(pattern for _, pattern in choice)]
            conditions = [item for pattern in patterns for item in pattern.conditions]
            conditions += [pattern.forbid(points) for pattern in absent]
            binders = [binder for pattern in patterns for binder in pattern.binders]
            yield _Pattern(binders, conditions, main.bounds).forbid(points)

    def _iter_escapes(self, pivot: str) -> Iterator[tuple[_Bound, _Pattern]]:
        """Yield the values from which on a pivot is too high for an existing row to be one that must be absent."""
        for atom in self._absent:
            pattern = self._add_row(_Pattern(), atom)
            for bound in pattern.bounds:
                if bound.pivot == pivot and not bound.is_lower:
                    yield _Bound(pivot, bound.number, True, 1 - bound.gap), pattern

    def _add_literal(self, atom: atoms.Atom, truth: bool) -> None:
        match atom:
            case atoms.SlotAtom():
                self._add_test(self._main, self._read(atom.slot), atom.predicate, truth)
            case RowAtom() if truth:
                self._add_row(self._main, atom)
            case RowAtom():
                self._absent.append(atom)
            case atoms.PivotAtom():
                number = ir.Constant(atom.at_least - (not truth), types.NUMBER)
                self._main.bounds.append(_Bound(atom.pivot, number, truth, 0))
            case atoms.OrderAtom():
                pair = self.processes[atom.first], self.processes[atom.second]
                self._main.conditions.append(ir.Compare(Comparison.LESS if truth else Comparison.GREATER, *pair))
            case _:
                assert_never(atom)

    def _read(self, slot: atoms.Slot) -> ir.Expression:
        process = self.processes[slot.process]
        if slot.variable == atoms.UP:
            return ir.IsUp(process)
        if slot.variable.startswith(atoms.ARMED_PREFIX):
            return ir.IsArmed(process, slot.variable.removeprefix(atoms.ARMED_PREFIX))
        read = ir.Read(process, slot.variable, self._protocol.kind(slot.process.kind).variable(slot.variable).type)
        if slot.key is not None and isinstance(read.type, types.MapType):
            return ir.Entry(read, self.processes[slot.key], read.type.value)
        return read

    def _add_test(self, pattern: _Pattern, value: ir.Expression, predicate: Predicate, truth: bool) -> None:
        relation, operand = predicate
        constant = ir.Constant(int(operand.low) if isinstance(operand, Interval) else operand, value.type)
        other = self.processes.get(operand, constant)
        test: ir.Expression
        match relation:
            case Relation.IS:
                test = ALWAYS if value == other else ir.Compare(Comparison.EQUAL, value, other)
            case Relation.HAS:
                test = ir.Member(other, value)
            case Relation.AT_LEAST:
                test = ir.Compare(Comparison.GREATER_EQUAL, value, other)
            case Relation.AT_LEAST_PIVOT:
                pivot, distance = operand
                pattern.tighten(_Bound(pivot, value, not truth, distance if truth else 1 - distance))
                return
            case _:
                assert_never(relation)
        pattern.conditions.append(test if truth else ir.Not(test))

    def _add_row(self, pattern: _Pattern, atom: RowAtom) -> _Pattern:
        """Add a quantifier over a table. It also binds those of the lemma's processes that nothing has bound yet."""
        named = {item.column: item.predicate.operand for item in atom.filters}
        first, second = (
            self._unbound.pop(named[column]) if named.get(column) in self._unbound else self._create_local(type_)
            for column, type_ in enumerate(list_column_types(self._protocol, atom.table)[:FIRST_FIELD])
        )
        copies: list[tuple[ir.Local, ...]] = [()]
        if atom.table == atoms.LED:
            pattern.binders.append(ir.LeaderQuantification(ir.Quantifier.FORALL, first, second, ALWAYS))
        else:
            copies = [tuple(self._iter_fields(atom.table)) for _ in range(1 + atom.is_double)]
            binder = ir.MessageQuantification(ir.Quantifier.FORALL, atom.table, copies[0], first, second, ALWAYS)
            pattern.binders.append(
                replace(binder, later=(atom.table, copies[1]), is_beside=True) if copies[1:] else binder
            )
        for fields, (column, predicate, truth) in product(copies, atom.filters):
            self._add_test(pattern, (first, second, *fields)[column], predicate, truth)
        return pattern

    def _iter_fields(self, name: str) -> Iterator[ir.Local]:
        """Yield a variable for each field of a message. The parts of a record or a list are named after it."""
        message, wholes = self._protocol.message(name), dict[str, str]()
        for (parameter, type_), part in zip_longest(message.parameters, message.parts):
            local = self._create_local(type_)
            if part is not None:
                whole = wholes.setdefault(part.of, local.name)
                local = replace(local, name=whole + parameter.removeprefix(part.of), part_of=whole)
            yield local

    def _create_local(self, type_: types.Type) -> ir.Local:
        index = next(self._indices)
        return make_variable(Purpose.PRINTED_VARIABLE, f"{self._prefix}{index}", type_, index)


def _compare(lower: ir.Expression, gap: int, higher: ir.Expression) -> ir.Expression:
    """Return the condition `lower + gap <= higher`."""
    if lower == higher:
        return ir.Constant(gap <= 0, types.BOOL)
    amount = ir.Constant(max(gap - 1, -gap), types.NAT)
    increment = partial(ir.Arithmetic, ir.Operator.PLUS, right=amount, type=types.NUMBER)
    left, right = increment(lower) if gap > 1 else lower, increment(higher) if gap < 0 else higher
    return ir.Compare(Comparison.LESS if gap > 0 else Comparison.LESS_EQUAL, left, right)
