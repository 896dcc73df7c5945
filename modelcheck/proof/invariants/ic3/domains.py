"""Divide the values of each variable and message field into finitely many cells.

Numbers that the spec copies or compares form a family. If it compares members of a family with each other, as it does
with terms, the family gets a pivot. If it compares them only with constants, they are exact up to those constants.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum, auto
from itertools import combinations
from math import inf
from typing import Any, assert_never

from oneleader.modelcheck.proof.invariants.ic3.atoms import LED, Predicate, Relation
from oneleader.modelcheck.proof.invariants.ic3.intervals import Interval, relate, split_by_distance
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import find_nodes, inline_definitions, iter_subexpressions, walk_nodes

MAX_EXACT_VALUES = 8
"""A range with more values is treated like an unbounded number."""
MAX_COUNTED_VALUE = 16
"""The largest constant up to which a counter is exact."""
FIRST_FIELD = 2
"""The column of a message's first argument, after its sender and its receiver."""

type Place = tuple[str, str | int]
"""A process type and a variable, a table and a column, or "" and the identity of a local."""
TOKEN: Place = (LED, 1)


class Precision(IntEnum):
    """What is kept of a number that has a pivot. Each level includes the earlier ones, and makes the search slower."""

    ORDER = auto()
    """Whether it is below, equal to or above the pivot."""
    CONSTANTS = auto()
    """Its relation to the constants that it is compared with."""
    NEIGHBOURS = auto()
    """Whether it is just before or just after the pivot. A message for one term may have an effect on the next."""


@immutable
class Domain:
    """The cells of a type, and the predicates that tell them apart."""

    type: types.Type
    cells: tuple[Any, ...]
    predicates: tuple[Predicate, ...]
    pivot: str = ""


@dataclass
class _Family:
    places: set[Place]
    assigned: set[int] = field(default_factory=set)
    compared: set[int] = field(default_factory=set)
    has_pivot: bool = False

    @property
    def pivot(self) -> str:
        return max(f"{owner}.{name}" for owner, name in self.places) if self.has_pivot else ""


class Domains:
    """The domains of a spec for one cluster size. Distances from a pivot are exact up to `radius`."""

    def __init__(self, protocol: ir.Protocol, sizes: Mapping[str, int], precision: Precision) -> None:
        self.protocol = protocol
        self.processes = {kind: tuple(Name(kind, at) for at in range(size)) for kind, size in sizes.items()}
        self._precision, self.radius = precision, int(precision >= Precision.NEIGHBOURS)
        self._families: dict[Place, _Family] = {}
        self._link_spec()
        ranges = (item.low for item in find_nodes(protocol, types.IntType) if _is_wide(item))
        self.lowest_pivot = min([0, *ranges])
        self.pivots = {
            family.pivot: _divide(types.NUMBER, self.lowest_pivot, inf, {0} | family.assigned | family.compared)
            for family in self._families.values()
            if family.has_pivot
        }
        """The domain of each pivot itself."""

    @property
    def next_precision(self) -> Precision | None:
        """The lowest precision that would keep more of this spec, if there is one."""
        families = [family for family in self._families.values() if family.has_pivot]
        if self._precision < Precision.CONSTANTS and any(family.compared for family in families):
            return Precision.CONSTANTS
        return Precision.NEIGHBOURS if families and self._precision < Precision.NEIGHBOURS else None

    def choose(self, place: Place, type_: types.Type) -> Domain:
        """Return the domain of a place. Raises UnprovableError."""
        match type_:
            case types.BoolType():
                return Domain(type_, (False, True), (Predicate(Relation.IS, True),))
            case types.EnumType(values):
                return _enumerate(type_, values)
            case types.ProcessType(kind):
                return _enumerate(type_, self.processes[kind])
            case types.OptionType(inner):
                if _is_wide(inner):  # No clause could compare an optional number with a pivot.
                    return Domain(type_, (None, Interval(*find_range(inner))), (Predicate(Relation.IS, None),))
                return _enumerate(type_, (None, *self.choose(place, inner).cells))
            case types.SetType(member):
                names = self.processes[member.kind]
                subsets = (frozenset(subset) for size in range(len(names) + 1) for subset in combinations(names, size))
                return Domain(type_, tuple(subsets), tuple(Predicate(Relation.HAS, name) for name in names))
            case types.NatType() | types.IntType() | types.NumberType():
                return self._choose_for_number(place, type_)
            case types.MapType():
                raise UnprovableError("a map in a message")
            case _:
                assert_never(type_)

    def find_pivot(self, place: Place) -> str:
        """Return the name of a place's pivot, or "" if it has none."""
        return self._families[place].pivot if place in self._families else ""

    def _choose_for_number(self, place: Place, type_: types.Type) -> Domain:
        low, high = find_range(type_)
        if not _is_wide(type_):
            return _divide(type_, low, high, range(int(low), int(high)))
        family = self._families.get(place, _Family({place}))
        if not (pivot := family.pivot):
            marks = family.compared and family.compared | family.assigned
            counted = range(max((mark for mark in marks if mark <= MAX_COUNTED_VALUE), default=0))
            return _divide(type_, low, high, {*counted, *marks})
        plain = _divide(type_, low, high, family.compared if self._precision >= Precision.CONSTANTS else ())
        cells = (part for cell in plain.cells for part in split_by_distance(cell._replace(pivot=pivot), self.radius))
        possible = tuple(cell for cell in cells if not relate(cell, pivot, Interval(self.lowest_pivot, inf)).is_empty)
        ranks = (Predicate(Relation.AT_LEAST_PIVOT, (pivot, at)) for at in range(-self.radius, self.radius + 2))
        return Domain(type_, possible, (*plain.predicates, *ranks), pivot)

    def _link_spec(self) -> None:
        protocol = self.protocol
        if protocol.leader is not None:
            self._link_copy(TOKEN, types.NAT, inline_definitions(protocol.leader.token, protocol))
            self._families[TOKEN].has_pivot = True
        for kind in protocol.kinds:
            for variable in (item for item in kind.variables if item.given is None):
                self._link_copy((kind.name, variable.name), variable.type, ir.Constant(variable.initial, variable.type))
        claims = [item for item in protocol.properties if item.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP)]
        roots: list[Any] = [*protocol.routines, *claims, *protocol.assumptions, *filter(None, [protocol.leader])]
        for root in roots:
            for node in walk_nodes(inline_definitions(root, protocol)):
                for place, type_, value in self._iter_copies(root, node):
                    self._link_copy(place, type_, value)
                if isinstance(node, ir.Compare) or (
                    isinstance(node, ir.Arithmetic) and node.operator.notation is ir.Notation.CALL
                ):
                    self._link_comparison((node.left, node.right))
                elif isinstance(node, ir.OneOf):
                    self._link_comparison((node.value, *node.alternatives))

    def _iter_copies(self, root: Any, node: object) -> Iterator[tuple[Place, types.Type, ir.Expression]]:
        if isinstance(node, ir.Assign):
            yield (root.kind, node.variable), self.protocol.kind(root.kind).variable(node.variable).type, node.value
        elif isinstance(node, ir.Let):
            yield ("", node.local.identity), node.local.type, node.value
        elif isinstance(node, ir.Call):
            pairs = zip(self.protocol.procedure(node.procedure).parameters, node.arguments, strict=True)
            yield from ((("", local.identity), local.type, value) for local, value in pairs)
        elif isinstance(node, ir.LeaderQuantification):
            yield TOKEN, types.NAT, node.token
        elif isinstance(node, ir.Send | ir.Broadcast | ir.OnMessage | ir.MessageQuantification):
            values = node.arguments if isinstance(node, ir.Send | ir.Broadcast) else node.parameters
            for at, (_, type_) in enumerate(self.protocol.message(node.message).parameters):
                yield (node.message, FIRST_FIELD + at), type_, values[at]

    def _link_copy(self, place: Place, type_: types.Type, value: ir.Expression) -> None:
        if _is_wide(type_):
            self._merge([place, *iter_places(value)]).assigned.update(self._iter_constants(value))

    def _link_comparison(self, sides: Sequence[ir.Expression]) -> None:
        if places := [place for side in sides for place in iter_places(side)]:
            family = self._merge(places)
            family.has_pivot |= len(places) > 1
            family.compared.update(constant for side in sides for constant in self._iter_constants(side))

    def _merge(self, places: Iterable[Place]) -> _Family:
        merged = _Family(set(places))
        for family in [self._families[place] for place in merged.places if place in self._families]:
            merged.places |= family.places
            merged.assigned |= family.assigned
            merged.compared |= family.compared
            merged.has_pivot |= family.has_pivot
        self._families |= dict.fromkeys(sorted(merged.places, key=str), merged)
        return merged

    def _iter_constants(self, value: ir.Expression) -> Iterator[int]:
        """Yield the exact numbers that an expression is likely to have. The 1 in `term + 1` is not among them."""
        number = types.find_numeric_type(value.type)
        if number is None or (isinstance(value, ir.Arithmetic) and any(iter_places(value))):
            return
        if isinstance(value, ir.Constant):
            yield from [] if value.value is None else [value.value]
        elif isinstance(value, ir.Size):
            yield from range(len(self.processes[types.kind_of(value.set.type)]) + 1)
        elif isinstance(number, types.IntType) and not _is_wide(number):
            yield from range(number.low, number.high + 1)
        else:
            yield from (constant for part in iter_subexpressions(value) for constant in self._iter_constants(part))


def iter_places(value: ir.Expression) -> Iterator[Place]:
    """Yield the places with many values from which an expression without calls computes its number."""
    if not _is_wide(value.type):
        return
    if isinstance(value, ir.Read):
        yield types.kind_of(value.process.type), value.variable
    elif isinstance(value, ir.Local):
        yield "", value.identity
    else:
        yield from (place for part in iter_subexpressions(value) for place in iter_places(part))


def find_range(type_: types.Type) -> tuple[float, float]:
    """Return the bounds of the numbers in a type."""
    number = types.find_numeric_type(type_)
    if isinstance(number, types.IntType):
        return number.low, number.high
    return 0 if number == types.NAT else -inf, inf


def list_column_types(protocol: ir.Protocol, table: str) -> list[types.Type]:
    if table == LED:
        assert protocol.leader is not None
        return [types.ProcessType(protocol.leader.kind), types.NAT]
    message = protocol.message(table)
    ends = types.ProcessType(message.sender), types.ProcessType(message.receiver)
    return [*ends, *(type_ for _, type_ in message.parameters)]


def _is_wide(type_: types.Type) -> bool:
    low, high = find_range(type_)
    return types.find_numeric_type(type_) is not None and high - low >= MAX_EXACT_VALUES


def _enumerate(type_: types.Type, values: tuple[Hashable, ...]) -> Domain:
    return Domain(type_, values, tuple(Predicate(Relation.IS, value) for value in values))


def _divide(type_: types.Type, low: float, high: float, exact: Iterable[int]) -> Domain:
    """Return the domain of a range in which each of the `exact` numbers has a cell of its own."""
    starts = sorted({start for number in exact for start in (number, number + 1) if low < start <= high})
    cells = tuple(map(Interval, [low, *starts], [*(start - 1 for start in starts), high]))
    return Domain(type_, cells, tuple(Predicate(Relation.AT_LEAST, start) for start in starts))
