"""List the values that atoms may compare, and find out from the spec how it compares each family of numbers."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby, product, zip_longest

from oneleader.modelcheck.proof.invariants.data.lists import ListValue
from oneleader.modelcheck.proof.invariants.data.messages import DataFlow, Family
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form
from oneleader.modelcheck.proof.invariants.relational.number_families import make_locator
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes, inline_definitions
from oneleader.spec.types import MapType, find_numeric_type, is_number, kind_of

EQUATIONS = (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT)


@dataclass(frozen=True, eq=False)
class Column:
    """A variable of a process or a field of a message. Only a number has a `family`, and only a part a `record`."""

    expression: ir.Expression
    family: Family | None
    record: str | None = None
    is_durable: bool = False
    is_in_list: bool = False


@dataclass(frozen=True, eq=False)
class Entity:
    """The fields of one fact, or the variables of one process. `owners` are the processes that it belongs to."""

    name: str
    owners: tuple[ir.Local, ...]
    columns: tuple[Column, ...]
    lists: tuple[ListValue, ...] = ()


type Key = tuple[Column, ...]
"""Columns that are compared lexicographically."""


def describe_fact(flow: DataFlow, fact: Fact) -> Entity:
    """Return the values of a process, a message or a past leader."""
    if fact.form is Form.PROCESS:
        return describe_process(flow, fact.bound[0])
    if fact.form is Form.LED:
        return Entity("", fact.bound[:1], (Column(fact.bound[1], flow.terms),))
    name, parts = fact.declared_name, flow.protocol.message(fact.declared_name).parts
    columns = (
        Column(
            field,
            flow.find_family((name, at)) if find_numeric_type(field.type) else None,
            part.of if part else None,
            is_in_list=part is not None and part.is_list,
        )
        for at, (field, part) in enumerate(zip_longest(fact.bound[2:], parts))
    )
    return _make_entity(name, fact.bound[:2], list(columns))


def describe_process(flow: DataFlow, process: ir.Local, key: ir.Local | None = None) -> Entity:
    """Return the variables of a process other than maps, or else the entries of its maps for a `key`."""
    kind, columns = kind_of(process.type), []
    for variable in flow.protocol.kind(kind).variables:
        value: ir.Expression = ir.Read(process, variable.name, variable.type)
        if isinstance(variable.type, MapType) and key is not None and variable.type.key == key.type:
            value = ir.Entry(value, key, variable.type.value)
        elif isinstance(variable.type, MapType) or key is not None or not flow.is_live(kind, variable):
            continue
        family = flow.find_family((kind, variable.name)) if find_numeric_type(value.type) else None
        is_in_list = variable.part is not None and variable.part.is_list
        columns.append(Column(value, family, variable.whole, variable.durable and variable.given is None, is_in_list))
    return _make_entity(kind, (process,), columns)


def _make_entity(name: str, owners: tuple[ir.Local, ...], parts: Sequence[Column]) -> Entity:
    """Return an entity in which the columns of each list are its last entry and its size, which order Raft's logs."""
    columns, lists = [part for part in parts if not part.is_in_list], []
    for _, (size, *entries) in groupby((part for part in parts if part.is_in_list), lambda part: part.record):
        if entries:
            lists.append(value := ListValue(size.expression, tuple(entry.expression for entry in entries)))
            columns += [replace(entries[0], expression=value.read_last()), size]
    return Entity(name, owners, tuple(columns), tuple(lists))


class NumberUses:
    """How a spec uses each family of numbers.

    Attributes:
        ordered: The families whose order matters.
        constants: The literals with which each family is compared, or that are assigned to it.
        offsets: The literals that conditions add to its numbers.
        pairs: The pairs of families that are compared lexicographically, such as a term and a version.
        floors: The variables of each family that a property keeps below a value of another process, as with a commit.
    """

    def __init__(self, flow: DataFlow) -> None:
        self._flow, self._locate = flow, make_locator(flow.protocol)
        self.ordered = {flow.terms}
        self.constants: defaultdict[Family | None, set[int]] = defaultdict(set)
        self.offsets: defaultdict[Family | None, set[int]] = defaultdict(set)
        self.pairs: dict[tuple[Family, Family], None] = {}
        self.floors: defaultdict[Family | None, dict[tuple[str, str], None]] = defaultdict(dict)
        stores = [(item.handler.kind, item.statement) for item in flow.effects if isinstance(item.statement, ir.Assign)]
        values = tuple(inline_definitions(store.value, flow.protocol) for _, store in stores)
        for (kind, store), value in zip(stores, values, strict=True):
            if isinstance(value, ir.Constant) and is_number(value.type):
                self.constants[flow.find_family((kind, store.variable))].add(value.value)
        for node in find_nodes((flow.conditions, values), ir.Arithmetic):
            self.ordered.update(filter(None, [self._find_family(node)]))
        for test in find_nodes((flow.conditions, values), ir.Compare):
            self._record_comparison(test)
        for choice in find_nodes((flow.conditions, values), ir.Logical):
            self._record_pair(choice)
        for claim in flow.claims:
            expression = inline_definitions(claim.expression, flow.protocol)
            self._record_offsets(expression)
            for test in find_nodes(expression, ir.Compare):
                self._record_floor(test)
        for effect in flow.effects:
            if effect.trigger is None or effect.trigger.message in flow.kept:
                self._record_offsets(effect.tests)

    def is_elective(self, column: Column) -> bool:
        """Return whether the `leader` declaration reads a column."""
        read = column.expression
        return isinstance(read, ir.Read) and (kind_of(read.process.type), read.variable) in self._flow.election

    def is_ordered(self, column: Column) -> bool:
        return is_number(column.expression.type) and column.family in self.ordered

    def list_pairs(self, columns: Sequence[Column]) -> Iterator[Key]:
        """Yield the pairs of columns that the spec may order lexicographically."""
        numbers = [column for column in columns if is_number(column.expression.type)]
        for (major, minor), second in product(self.pairs, numbers):
            if second.family == minor:
                firsts = [column for column in numbers if column.family == major]
                beside = [column for column in firsts if second.record and column.record == second.record]
                yield from ((first, second) for first in beside[-1:] or [item for item in firsts if not item.record])

    def _find_family(self, expression: ir.Expression) -> Family | None:
        places = self._locate(expression) if is_number(expression.type) else ()
        return next((self._flow.find_family(place) for place in sorted(places, key=str)), None)

    def _record_comparison(self, test: ir.Compare) -> None:
        for side, other in ((test.left, test.right), (test.right, test.left)):
            if (family := self._find_family(side)) is not None:
                if isinstance(other, ir.Constant) and other.value is not None:
                    self.constants[family].add(other.value)
                if test.comparison not in EQUATIONS:
                    self.ordered.add(family)

    def _record_floor(self, test: ir.Compare) -> None:
        sides = {
            ir.Comparison.LESS_EQUAL: (test.left, test.right),
            ir.Comparison.GREATER_EQUAL: (test.right, test.left),
        }
        match sides.get(test.comparison):
            case ir.Read() as low, ir.Read() as high if low.process != high.process and is_number(low.type):
                location = kind_of(low.process.type), low.variable
                if (family := self._flow.find_family(location)) != self._flow.terms:
                    self.floors[family][location] = None

    def _record_offsets(self, root: object) -> None:
        for node in find_nodes(root, ir.Arithmetic):
            if node.operator in (ir.Operator.PLUS, ir.Operator.MINUS) and isinstance(node.right, ir.Constant):
                self.offsets[self._find_family(node)].add(node.right.value)

    def _record_pair(self, choice: ir.Logical) -> None:
        """Note the families of a lexicographic comparison, which has the form `a > b or a == b and c >= d`."""
        first, rest = choice.left, choice.right
        if choice.connective is not ir.Connective.OR or not isinstance(first, ir.Compare):
            return
        if not isinstance(rest, ir.Logical) or rest.connective is not ir.Connective.AND:
            return
        if not isinstance(tie := rest.left, ir.Compare) or tie.comparison is not ir.Comparison.EQUAL:
            return
        second = next(find_nodes(rest.right, ir.Compare), None)
        if second is None or first.comparison in EQUATIONS or second.comparison in EQUATIONS:
            return
        if {first.left, first.right} == {tie.left, tie.right}:
            major = self._find_family(first.left) or self._find_family(first.right)
            minor = self._find_family(second.left) or self._find_family(second.right)
            if major and minor and minor not in (major, self._flow.terms):
                self.pairs[major, minor] = None
