"""Represent states as relations, with one table for each type of fact.

A fact is a process, an in-flight message, a member of a process's set, or a past leader, together with all its values.
The keys of a map count as members, and have their entry as a further value. A set whose complement must be a
quorum is treated as a map to flags. If a process has a timer for each peer, a *session* is one fact with all that it
records about a peer.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from functools import cached_property, lru_cache
from typing import assert_never

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.proof.invariants.common.atom import Sample, conjoin_expressions, equality, is_narrow
from oneleader.modelcheck.proof.invariants.relational.data_flow import (
    list_complemented_sets,
    list_state_conditions,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType, list_compared_clocks
from oneleader.modelcheck.proof.invariants.relational.lease_transfer import list_superseded_conditions
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.lowering.clocks import hidden_variables, list_unwritten_variables
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import substitute_locals, substitute_self, walk_nodes
from oneleader.spec.typechecking.order import process_in
from oneleader.spec.types import (
    NAT,
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
    is_number,
    kind_of,
)

WIDE, NARROW = "wide", "narrow"
"""The sorts of numbers: terms and ballots, which are ordered, and values, which are only compared for equality."""
CLOCK = "clock"
"""The sort of the ticks that a timer has run."""
TABLE_NUMBER_LIMIT = 1 << 30
"""An exclusive upper bound on the numbers in a table."""
NONE = -1
"""The encoding of `none` in a table."""

Table = NDArray[np.int32]
"""One row per fact: the index of its state, followed by its columns."""
type Tables = dict[str, Table]
"""Tables by the name of their fact type. `Fact.select_rows` adds the selections and joins that it computes."""
Keys = NDArray[np.int64]
HASH_MULTIPLIER = 1_000_003
MAX_UNSORTED_PAIRS = 4096
"""The number of pairs of keys up to which it is faster to compare them all than to sort them."""


class Form(Enum):
    PROCESS = "process"
    MESSAGE = "message"
    MEMBER = "member"
    LED = "led"


@immutable
class Fact:
    """A type of fact.

    Attributes:
        form: Whether it is a process, a message, a set member or a past leader.
        declared_name: The name of the process kind, the message or the set variable.
        bound: Its variables. The first is its subject: the process, sender, member or past leader. The second is the
            receiver of a message or the owner of a set.
        columns: The values that clauses may compare, starting with the bound processes.
        flags: The columns that have a fixed value, by index. They restrict the type to some of the messages.
        request: For a reply, the request that it is joined with, or the process that waits for it. `columns` then ends
            with the other columns of that fact.
        ties: The pairs of a reply's column and a request's column, by index, that the join requires to be equal.
        is_session: Whether it is a member with the entries of all maps and sets. `declared_name` is then a timer.
    """

    form: Form
    declared_name: str
    bound: tuple[ir.Local, ...]
    columns: tuple[ir.Expression, ...]
    flags: tuple[tuple[int, ir.Constant], ...] = ()
    request: Fact | None = None
    ties: tuple[tuple[int, int], ...] = ()
    is_session: bool = False

    @cached_property
    def name(self) -> str:
        whose = f"{kind_of(self.bound[1].type)}." if self.form is Form.MEMBER else ""
        return f"{self.form.value}/{whose}{self.declared_name}"

    @property
    def is_map(self) -> bool:
        return self.form is Form.MEMBER and isinstance(self.columns[-1], ir.Entry | ir.Member)

    @property
    def is_current_grant(self) -> bool:
        return self.request is not None and self.request.form is Form.PROCESS

    @cached_property
    def _selection_name(self) -> str:
        """A name that is the same for all fact types that have the same rows."""
        flags = [(at, constant.value) for at, constant in self.flags]
        request = self.request and self.request._selection_name
        return str((self.name, len(self.columns), flags, self.ties, request))

    def select_rows(self, tables: Tables) -> Table:
        """Return the facts of this type, given the tables of the types that `list_fact_types` returns."""
        if self._selection_name not in tables:
            tables[self._selection_name] = self._compute_rows(tables)
        return tables[self._selection_name]

    def _compute_rows(self, tables: Tables) -> Table:
        rows = tables[self.name]
        if self.request is not None:
            requests = self.request.select_rows(tables)
            own, other = ([0, *(1 + tie[side] for tie in self.ties)] for side in (0, 1))
            left, right = match_keys(hash_rows(rows[:, own]), hash_rows(requests[:, other]))
            added = np.delete(requests[right], other, axis=1)
            rows = np.concatenate((rows[left, : 1 + len(self.columns) - added.shape[1]], added), axis=1)
        for at, constant in self.flags:
            rows = rows[rows[:, 1 + at] == encode_table_value(constant.value, constant.type)]
        return rows

    def quantified(self, quantifier: ir.Quantifier, body: ir.Expression) -> ir.Expression:
        """Quantify `body` over all facts of this type."""
        conditions = [has_value(self.columns[at], constant) for at, constant in self.flags]
        if self.request is None:
            return self._bind(quantifier, _restrict(quantifier, conditions, body))
        ties = [equality(self.request.columns[other], self.columns[own]) for own, other in self.ties]
        if self.is_current_grant:  # The first tie states that it is the receiver.
            joined = _restrict(quantifier, [*conditions, *ties[1:]], body)
            return self._bind(quantifier, substitute_locals(joined, {self.request.bound[0]: self.bound[1]}))
        if (
            quantifier is ir.Quantifier.EXISTS
        ):  # Test the reply first, so that most replies need no search for a request.
            parts = list(conjuncts(body))
            early = [part for part in parts if set(self.request.bound).isdisjoint(walk_nodes(part))]
            conditions += early
            body = conjoin_expressions([*ties, *(part for part in parts if part not in early)])
        else:
            body = _restrict(quantifier, ties, body)
        return self._bind(quantifier, _restrict(quantifier, conditions, self.request.quantified(quantifier, body)))

    def _bind(self, quantifier: ir.Quantifier, body: ir.Expression) -> ir.Expression:
        first, *others = self.bound
        match self.form:
            case Form.PROCESS:
                return ir.Quantification(quantifier, first, everyone(first), body)
            case Form.MESSAGE:
                return ir.MessageQuantification(
                    quantifier, self.declared_name, tuple(others[1:]), first, others[0], body
                )
            case Form.MEMBER:
                domain = (
                    everyone(first) if self.is_map else ir.Read(others[0], self.declared_name, everyone(first).type)
                )
                return ir.Quantification(
                    quantifier, others[0], everyone(others[0]), ir.Quantification(quantifier, first, domain, body)
                )
            case Form.LED:
                return ir.LeaderQuantification(quantifier, first, others[0], body)
            case _:
                assert_never(self.form)


def _restrict(quantifier: ir.Quantifier, conditions: list[ir.Expression], body: ir.Expression) -> ir.Expression:
    """Restrict the body of a quantifier to the values that satisfy `conditions`."""
    if not conditions:
        return body
    if quantifier is ir.Quantifier.EXISTS:
        return conjoin_expressions([*conditions, *conjuncts(body)])
    if isinstance(body, ir.Logical) and body.connective is ir.Connective.IMPLIES:
        return replace(body, left=conjoin_expressions([*conditions, *conjuncts(body.left)]))
    return ir.Logical(ir.Connective.IMPLIES, conjoin_expressions(conditions), body)


def has_value(column: ir.Expression, constant: ir.Constant) -> ir.Expression:
    """Build the condition that a column has a value, without comparing a boolean to a constant."""
    if isinstance(column.type, BoolType):
        return column if constant.value else ir.Not(column)
    return equality(column, constant)


def list_mode_values(column: ir.Expression) -> list[ir.Constant]:
    """Return the values of a flag or an enumeration, which may be optional. The result is empty for any other type."""
    type_ = column.type.of if isinstance(column.type, OptionType) else column.type
    values = (True, False) if isinstance(type_, BoolType) else type_.values if isinstance(type_, EnumType) else ()
    unset = [ir.Constant(None, column.type)] if values and type_ != column.type else []
    return [*(ir.Constant(value, type_) for value in values), *unset]


def hash_rows(rows: Table) -> Keys:
    """Return a key for each row. A collision could mislead the search, but never the proof."""
    keys: Keys = rows @ _list_hash_factors(rows.shape[1])
    return keys


@lru_cache
def _list_hash_factors(width: int) -> Keys:
    return np.int64(HASH_MULTIPLIER) ** np.arange(width, dtype=np.int64)[::-1]


def match_keys(first: Keys, second: Keys) -> tuple[Keys, Keys]:
    """Return the indices into `first` and into `second` of all pairs of equal keys."""
    if len(first) * len(second) <= MAX_UNSORTED_PAIRS:
        left, right = (first[:, None] == second).nonzero()
        return left, right
    order = np.argsort(second)
    begins, ends = np.searchsorted(second[order], first), np.searchsorted(second[order], first, side="right")
    counts = ends - begins
    left = np.repeat(np.arange(len(first)), counts)
    return left, order[np.arange(len(left)) - np.repeat(np.cumsum(counts) - ends, counts)]


def everyone(process: ir.Local) -> ir.Everyone:
    assert isinstance(process.type, ProcessType)
    return ir.Everyone(SetType(process.type))


def is_process(column: ir.Expression) -> bool:
    return process_in(column.type) is not None


def comparison_sort(type_: Type) -> str | None:
    """Return the sort within which values of a type are compared, or None if clauses ignore the type."""
    match type_:
        case ClockType():
            return CLOCK
        case BoolType() | EnumType():
            return str(type_)
        case OptionType(EnumType() | BoolType() as inner):
            return str(inner)
        case ProcessType(kind) | OptionType(ProcessType(kind)):
            return f"process/{kind}"
        case NatType() | IntType() | NumberType():
            return NARROW if is_narrow(type_) else WIDE
        case OptionType() | SetType() | MapType():
            return None
        case _:
            assert_never(type_)


@lru_cache(maxsize=16)
def _list_column_variables(protocol: Protocol, kind: str) -> tuple[tuple[int, str, Type], ...]:
    """Return the index, name and type of each variable of a process that clauses may mention."""
    variables = _list_visible_variables(protocol, kind)
    return tuple(
        (at, name, type_) for at, name, type_ in variables if comparison_sort(type_) or _is_optional_number(type_)
    )


def _list_visible_variables(protocol: Protocol, kind: str) -> Iterator[tuple[int, str, Type]]:
    """Yield the index, name and type of each variable, except for pauses and the clocks that are not compared."""
    declared = protocol.kind(kind)
    hidden = hidden_variables(declared) if protocol.clocks is not None else ()
    clocks = {clock.variable: ClockType(NOT_ARMED, clock.top, clock) for clock in list_compared_clocks(protocol, kind)}
    for at, variable in enumerate(declared.variables):
        if (clock := clocks.get(variable.name)) is not None:
            yield (
                at,
                variable.name,
                replace(variable.type, value=clock) if isinstance(variable.type, MapType) else clock,
            )
        elif variable.name not in hidden:
            yield at, variable.name, variable.type


def _is_optional_number(type_: Type) -> bool:
    """Return whether a type is that of an optional number. These have no order, so a column only tells if it is set."""
    return isinstance(type_, OptionType) and is_number(type_.of)


@lru_cache(maxsize=16)
def list_fact_types(protocol: Protocol, place: int = 0) -> tuple[Fact, ...]:
    """Return the fact types of a protocol. Each value of `place` gives separate variables."""

    def bound(*named: tuple[str, Type]) -> tuple[ir.Local, ...]:
        return tuple(
            make_variable(Purpose.FACT_VARIABLE, name, of, at, group=place) for at, (name, of) in enumerate(named)
        )

    def iter_reads(process: ir.Local) -> Iterator[ir.Expression]:
        for _, name, type_ in _list_column_variables(protocol, kind_of(process.type)):
            read = ir.Read(process, name, type_)
            yield (
                ir.Compare(ir.Comparison.DIFFERENT, read, ir.Constant(None, type_))
                if _is_optional_number(type_)
                else read
            )

    facts = []
    for kind in protocol.kinds:
        (process,) = bound(("p", ProcessType(kind.name)))
        conditions = (substitute_self(expression, process) for expression in list_state_conditions(protocol, kind.name))
        columns = (process, *iter_reads(process), *conditions, *list_superseded_conditions(protocol, process))
        facts.append(Fact(Form.PROCESS, kind.name, (process,), columns))
    for message in protocol.messages:
        given = bound(("p", ProcessType(message.sender)), ("q", ProcessType(message.receiver)), *message.parameters)
        facts.append(
            Fact(
                Form.MESSAGE,
                message.name,
                given,
                tuple(expression for expression in given if comparison_sort(expression.type)),
            )
        )
    for kind in protocol.kinds:
        timed = list_unwritten_variables(protocol, kind)
        for variable in (variable for variable in kind.variables if variable.name not in timed):
            if isinstance(variable.type, SetType):
                both = bound(("p", variable.type.of), ("q", ProcessType(kind.name)))
                is_listed = ir.Member(both[0], ir.Read(both[1], variable.name, variable.type))
                flag = [is_listed] if variable.name in list_complemented_sets(protocol) else []
                facts.append(Fact(Form.MEMBER, variable.name, both, (*both, *iter_reads(both[1]), *flag)))
            elif isinstance(variable.type, MapType) and comparison_sort(variable.type.value):
                both = bound(("p", variable.type.key), ("q", ProcessType(kind.name)))
                entry = ir.Entry(ir.Read(both[1], variable.name, variable.type), both[0], variable.type.value)
                facts.append(Fact(Form.MEMBER, variable.name, both, (*both, *iter_reads(both[1]), entry)))
        for peer, name in {timer.index: timer.name for timer in kind.timers if timer.index is not None}.items():
            both = bound(("p", ProcessType(peer)), ("q", ProcessType(kind.name)))
            columns = (*both, *iter_reads(both[1]), *_iter_entries(protocol, *both))
            facts.append(Fact(Form.MEMBER, name, both, columns, is_session=True))
    if protocol.leader is not None:
        both = bound(("p", ProcessType(protocol.leader.kind)), ("token", NAT))
        facts.append(Fact(Form.LED, "", both, both))
    return tuple(facts)


def _iter_entries(protocol: Protocol, peer: ir.Local, owner: ir.Local) -> Iterator[ir.Entry | ir.Member]:
    """Yield what the sets and maps of a process say about a peer."""
    for _, name, type_ in _list_visible_variables(protocol, kind_of(owner.type)):
        if isinstance(type_, SetType) and type_.of == peer.type:
            yield ir.Member(peer, ir.Read(owner, name, type_))
        elif isinstance(type_, MapType) and type_.key == peer.type and comparison_sort(type_.value):
            yield ir.Entry(ir.Read(owner, name, type_), peer, type_.value)


def encode_table_value(value: Value, type_: Type) -> int:
    """Encode a value as a table entry."""
    inner = type_.of if isinstance(type_, OptionType) else type_
    return NONE if value is None else inner.values.index(value) if isinstance(inner, EnumType) else int(value)


def build_tables(protocol: Protocol, samples: Sequence[Sample]) -> Tables:
    indices = {
        kind.name: {at: _is_optional_number(type_) for at, _, type_ in _list_column_variables(protocol, kind.name)}
        for kind in protocol.kinds
    }
    tables = {}
    for fact in list_fact_types(protocol):
        types = [column.type for column in fact.columns]
        rows = [
            (at, *map(encode_table_value, values, types))
            for at, sample in enumerate(samples)
            for values in _iter_rows(protocol, indices, fact, sample)
        ]
        tables[fact.name] = np.array(rows, dtype=np.int32).reshape(-1, 1 + len(types))
    return tables


def _iter_rows(
    protocol: Protocol, indices: Mapping[str, Mapping[int, bool]], fact: Fact, sample: Sample
) -> Iterator[Sequence[Value]]:
    def select_columns(kind: str, values: Sequence[Value]) -> list[Value]:
        return [values[at] is not None if is_optional else values[at] for at, is_optional in indices[kind].items()]

    match fact.form:
        case Form.PROCESS:
            for number, values in enumerate(sample.values[fact.declared_name]):
                stored = [number, *select_columns(fact.declared_name, values)]
                scope = replace(sample.scope, locals={fact.bound[0].identity: number})
                yield *stored, *(evaluate(condition, scope) for condition in fact.columns[len(stored) :])
        case Form.MESSAGE:
            for packet in sample.sent[fact.declared_name]:
                yield [
                    value for variable, value in zip(fact.bound, packet, strict=True) if comparison_sort(variable.type)
                ]
        case Form.MEMBER if fact.is_session:
            peer, owner = fact.bound
            for number, values in enumerate(sample.values[kind_of(owner.type)]):
                stored = select_columns(kind_of(owner.type), values)
                for key in range(len(sample.values[kind_of(peer.type)])):
                    scope = replace(sample.scope, locals={peer.identity: key, owner.identity: number})
                    yield key, number, *stored, *(evaluate(entry, scope) for entry in fact.columns[2 + len(stored) :])
        case Form.MEMBER:
            kind = kind_of(fact.bound[1].type)
            at = [variable.name for variable in protocol.kind(kind).variables].index(fact.declared_name)
            for number, values in enumerate(sample.values[kind]):
                stored = values[at]
                if isinstance(fact.columns[-1], ir.Member):
                    stored = [key in stored for key in range(len(sample.values[kind_of(fact.bound[0].type)]))]
                for member, *entry in enumerate(stored) if fact.is_map else zip(stored):
                    yield member, number, *select_columns(kind, values), *entry
        case Form.LED:
            yield from sample.led
        case _:
            assert_never(fact.form)
