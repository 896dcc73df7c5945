"""Define frames, the clause templates of the relational search. They are unrelated to the frames of IC3.

A frame is one fact type or a pair of them, with the comparisons that may be made between their values. A clause states
that, for all such facts, at least one of a few comparisons holds.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial, reduce
from itertools import combinations, combinations_with_replacement, count, product, starmap

import numpy as np

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational.data_flow import is_ghost
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    is_release,
    list_all_fact_types,
    list_request_joins,
)
from oneleader.modelcheck.proof.invariants.relational.fact import (
    CLOCK,
    NARROW,
    WIDE,
    Fact,
    Form,
    Table,
    Tables,
    comparison_sort,
    encode_table_value,
    hash_rows,
    is_process,
    list_mode_values,
    match_keys,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType, TimerPair, list_timer_pairs
from oneleader.modelcheck.proof.invariants.relational.number_families import list_families
from oneleader.modelcheck.proof.invariants.templates.invariant_atoms import find_compared_constants
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import substitute_locals
from oneleader.spec.typechecking.order import compare_processes, process_in
from oneleader.spec.types import BOOL, NAT, BoolType, NumberType, OptionType, ProcessType, Type, is_number

LESS, EQUAL, GREATER = 1, 2, 4
ANY_ORDERING = LESS | EQUAL | GREATER
COMPARISONS = {
    EQUAL: ir.Comparison.EQUAL,
    LESS | GREATER: ir.Comparison.DIFFERENT,
    LESS: ir.Comparison.LESS,
    LESS | EQUAL: ir.Comparison.LESS_EQUAL,
    GREATER: ir.Comparison.GREATER,
    GREATER | EQUAL: ir.Comparison.GREATER_EQUAL,
}
"""Comparisons by the bit mask of the orderings that they allow."""
EQUALITY_MASKS = (EQUAL, LESS | GREATER)
MAX_FACT_TYPES, MAX_CLAUSES = 64, 200_000_000
"""The limits of the search. Each pair of fact types has frames, and each possible clause takes a byte of memory."""

DEDUPLICATION_MIN_ROWS = 256
"""The number of rows above which removing duplicates pays off."""


@immutable
class Literal:
    """A comparison of two values of a frame, given by index, that allows the orderings in the bit mask `orderings`.

    A `plain` literal compares a value with a constant, or two processes with each other. The `offset` is added to the
    right of two clocks.
    """

    left: int
    right: int
    orderings: int
    plain: bool
    offset: int = 0


@dataclass(frozen=True, eq=False)
class Frame:
    """A clause template over one or two fact types.

    If `joined` is set, the subject of the second fact is the process at that index of the first. `values` holds the
    columns of the facts, followed by `constants`.
    """

    facts: tuple[Fact, ...]
    joined: int | None
    constants: tuple[ir.Constant, ...]
    literals: tuple[Literal, ...]

    @cached_property
    def values(self) -> tuple[ir.Expression, ...]:
        return (*(column for fact in self.facts for column in fact.columns), *self.constants)

    @cached_property
    def _arrays(self) -> tuple[Table, Table, Table, Table, Table]:
        def array(numbers: Iterator[int]) -> Table:
            return np.fromiter(numbers, dtype=np.int32)

        return (
            array(encode_table_value(constant.value, constant.type) for constant in self.constants),
            array(literal.left for literal in self.literals),
            array(literal.right for literal in self.literals),
            array(literal.orderings for literal in self.literals),
            array(literal.offset for literal in self.literals),
        )

    def false_in(self, tables: Tables) -> Truths:
        """Return which literals are false, with one row for each choice of facts from the same state."""
        constants, left, right, ways, offsets = self._arrays
        first, *others = (fact.select_rows(tables) for fact in self.facts)
        if not all(map(len, (first, *others))):
            return np.empty((0, len(self.literals)), dtype=np.bool_)
        rows = _join_tables(first, others[0], self.joined) if others else first[:, 1:]
        if len(rows) > DEDUPLICATION_MIN_ROWS:
            rows = rows[np.unique(hash_rows(rows), return_index=True)[1]]
        values = np.empty((len(rows), len(self.values)), dtype=np.int32)
        values[:, : rows.shape[1]], values[:, rows.shape[1] :] = rows, constants
        ordering = 1 << (np.sign(values[:, left] - values[:, right] - offsets) + 1)
        is_false: Truths = (ordering & ways) == 0
        return is_false

    def literal_expression(self, at: int, holds: bool = True) -> ir.Expression:
        """Return a literal as an expression, negated unless `holds` is true."""
        literal = self.literals[at]
        left, right = self.values[literal.left], self.values[literal.right]
        ways = literal.orderings if holds else ANY_ORDERING - literal.orderings
        if right == ir.Constant(True, BOOL) and left.type == BOOL:
            return left if ways == EQUAL else ir.Not(left)
        if isinstance(left, ir.Read) and isinstance(left.type, ClockType) and isinstance(right, ir.Constant):
            is_armed = ir.IsArmed(left.process, left.type.clock.timer)
            return ir.Not(is_armed) if ways == EQUAL else is_armed
        if literal.offset < 0:
            left = ir.Arithmetic(ir.Operator.PLUS, left, ir.Constant(-literal.offset, NAT), NumberType())
        elif literal.offset:
            right = ir.Arithmetic(ir.Operator.PLUS, right, ir.Constant(literal.offset, NAT), NumberType())
        if is_process(left):
            indices = count()
            return compare_processes(
                COMPARISONS[ways],
                left,
                right,
                NOWHERE,
                lambda word, of: make_variable(Purpose.COMPARED_PROCESS, word.text, of, next(indices), group=at),
            )
        return ir.Compare(COMPARISONS[ways], left, right)


def _join_tables(first: Table, second: Table, joined: int | None) -> Table:
    """Join two tables on the state and, if `joined` is set, on that process."""
    own, other = (first[:, :1], second[:, :1]) if joined is None else (first[:, (0, 1 + joined)], second[:, :2])
    left, right = match_keys(hash_rows(own), hash_rows(other))
    return np.concatenate((first[left, 1:], second[right, 1:]), axis=1)


@immutable
class Clause:
    """A clause, given by the sorted indices of its literals in a frame."""

    frame: Frame
    literals: tuple[int, ...]
    is_generalized: bool = False
    """Whether it is a longer clause that was generalized from a CTI. Its proof may then use any hypothesis."""

    @cached_property
    def spoken(self) -> frozenset[int]:
        """The indices of the values that the clause compares."""
        literals = [self.frame.literals[at] for at in self.literals]
        return frozenset(side for literal in literals for side in (literal.left, literal.right))

    @cached_property
    def expression(self) -> ir.Expression:
        frame = self.frame
        *supposed, concluded = sorted(self.literals, key=lambda at: _rank_conclusion(frame.literals[at]))
        conditions = [frame.literal_expression(at, holds=False) for at in supposed]
        first, *others = frame.facts
        alike: dict[ir.Local, ir.Local] = {}
        if frame.joined is not None and others[0].form is Form.PROCESS:
            alike = {others.pop().bound[0]: first.bound[frame.joined]}
        elif frame.joined is not None:
            conditions.insert(0, ir.Compare(ir.Comparison.EQUAL, others[0].bound[0], first.bound[frame.joined]))
        body = frame.literal_expression(concluded)
        if conditions:
            body = ir.Logical(ir.Connective.IMPLIES, conjoin_expressions(conditions), body)
        renamed_body: ir.Expression = substitute_locals(body, alike)
        return reduce(lambda inner, fact: fact.quantified(ir.Quantifier.FORALL, inner), (*others, first), renamed_body)


def _rank_conclusion(literal: Literal) -> tuple[bool, bool]:
    """Rank a literal as the conclusion. Plain literals and those that negate to an equation read best as premises."""
    return literal.orderings != LESS | GREATER and not literal.plain, not literal.plain


def build_frames(protocol: Protocol, *, has_rounds: bool = False) -> tuple[Frame, ...]:
    """Return the frames of a protocol.

    There are frames for single facts and for pairs joined on a process. Unjoined pairs consist of a fact and a process,
    or of two facts of the same type. If the protocol `has_rounds` or request identifiers, only numbers of the same
    family are compared.

    Raises:
        UnprovableError: The protocol has too many fact types or possible clauses.
    """
    first, second = list_all_fact_types(protocol, 0), list_all_fact_types(protocol, 1)
    if len(first) > MAX_FACT_TYPES:
        raise UnprovableError("this many types of messages")
    numbers = sorted({0, *find_compared_constants(protocol)})
    ordered = {ProcessType(kind.name) for kind in protocol.kinds if kind.ordered}
    make_frame = partial(_make_frame, numbers=numbers, ordered=ordered, timers=list_timer_pairs(protocol))
    frames = [make_frame((fact,), None) for fact in first if fact.form is not Form.MEMBER or fact.is_map]
    for later, earlier in combinations_with_replacement(range(len(first)), 2):
        first_fact, second_fact = first[earlier], second[later]
        if is_ghost(first_fact.declared_name) and is_ghost(second_fact.declared_name):
            continue  # Such a clause could not be stated without the ghost variables.
        joins: list[int | None] = []
        if first_fact.form is not Form.PROCESS and first_fact.bound[0].type == second_fact.bound[0].type:
            joins.append(0)
        if (
            first_fact.form is Form.MESSAGE
            and (second_fact.form is Form.PROCESS or _may_release(protocol, first_fact, second_fact))
            and first_fact.bound[1].type == second_fact.bound[0].type
        ):
            joins.append(1)
        is_rival = protocol.timed and not joins and _may_be_rivals(first_fact, second_fact)
        if first_fact.form is not Form.MEMBER and (second_fact.form is Form.PROCESS or earlier == later or is_rival):
            joins.append(None)
        frames += [make_frame((first_fact, second_fact), joined) for joined in joins]
    frames += starmap(make_frame, _iter_session_pairs(first, second))
    if has_rounds or list_request_joins(protocol):
        frames = [_drop_unrelated_numbers(protocol, frame) for frame in frames]
    if sum(literal.plain * len(frame.literals) ** 2 for frame in frames for literal in frame.literals) > MAX_CLAUSES:
        raise UnprovableError("this many variables and message fields")
    return tuple(frame for frame in frames if frame.literals)


def _iter_session_pairs(
    first: Sequence[Fact], second: Sequence[Fact]
) -> Iterator[tuple[tuple[Fact, Fact], int | None]]:
    """Yield the further frames of a session: with a reply to its own holder, and with the facts about other holders."""
    for fact, session in product(first, (fact for fact in second if fact.is_session)):
        holder = session.bound[0].type
        is_reply = fact.form is Form.MESSAGE and fact.bound[1].type == holder
        is_holder = fact.form in (Form.PROCESS, Form.LED) and fact.bound[0].type == holder
        if is_reply:
            yield (fact, session), 1
        if is_reply or is_holder or fact.name == session.name:
            yield (fact, session), None


def _may_release(protocol: Protocol, message: Fact, members: Fact) -> bool:
    """Return whether a message may end the promise of one of the backers of a lease."""
    return message.is_current_grant and is_ghost(members.declared_name) and is_release(protocol, message.declared_name)


def _may_be_rivals(first: Fact, second: Fact) -> bool:
    """Return whether a lease or a token of a client may exclude a message that has a different type of sender."""
    is_held = any(fact.is_current_grant or fact.form is Form.LED for fact in (first, second))
    return is_held and {first.form, second.form} <= {Form.MESSAGE, Form.LED}


def _drop_unrelated_numbers(protocol: Protocol, frame: Frame) -> Frame:
    columns = [(fact, column) for fact in frame.facts for column in fact.columns]

    numbers = [at for at, (_, column) in enumerate(columns) if comparison_sort(column.type) in (WIDE, NARROW)]
    families = dict(zip(numbers, list_families(protocol, (columns[at] for at in numbers)), strict=True))
    kept = (item for item in frame.literals if item.plain or families.get(item.left) == families.get(item.right))
    return replace(frame, literals=tuple(kept))


def _make_frame(
    facts: tuple[Fact, ...],
    joined: int | None,
    numbers: Sequence[int],
    ordered: Collection[Type],
    timers: Sequence[TimerPair],
) -> Frame:
    columns = [column for fact in facts for column in fact.columns]
    width = len(facts[0].columns)
    fixed = {place * width + at for place, fact in enumerate(facts) for at, _ in fact.flags}
    if any(fact.is_current_grant for fact in facts):
        ordered = ()
        fixed |= {place * width + at for place, fact in enumerate(facts) for at in _list_irrelevant_columns(fact)}
    pairs = list(combinations(range(width), 2))
    if len(facts) > 1:
        pairs = list(product(range(width), range(width, len(columns))))
        for start, fact in zip((0, width), facts, strict=True):
            pairs += [(start + field, start + held) for field, held in _list_receiver_pairs(fact)]
    constants: dict[ir.Constant, int] = {}
    literals = []
    for at, column in enumerate(columns):
        has_flag = facts[at >= width].form is not Form.MEMBER or isinstance(column, ir.Entry)
        is_implied = comparison_sort(column.type) == CLOCK and has_flag  # by `armed`
        for constant in _list_constants(column, numbers) if at not in fixed and not is_implied else ():
            place = len(columns) + constants.setdefault(constant, len(constants))
            literals += [Literal(at, place, ways, True) for ways in EQUALITY_MASKS]
    for left, right in pairs:
        item, other = columns[left].type, columns[right].type
        are_stored = all(
            isinstance(columns[at], ir.Local | ir.Read | ir.Entry) and at not in fixed for at in (left, right)
        )
        if CLOCK in (comparison_sort(item), comparison_sort(other)):
            if isinstance(columns[left], ir.Entry) or isinstance(columns[right], ir.Entry):  # Its key is the holder.
                promise, lease = (left, right) if isinstance(columns[left], ir.Entry) else (right, left)
                literals += _compare_clocks(columns, promise, lease, timers) if joined is not None else []
            elif facts[-1].form is Form.PROCESS:  # It is the grantor.
                literals += _compare_clocks(columns, right, left, timers)
                literals += _compare_clocks(columns, left, right, timers) if facts[0].form is Form.PROCESS else []
        elif are_stored and comparison_sort(item) == comparison_sort(other) and (left, right) != (joined, width):
            is_plain = isinstance(item, ProcessType) and isinstance(other, ProcessType)
            every = COMPARISONS if comparison_sort(item) == WIDE or process_in(item) in ordered else EQUALITY_MASKS
            literals += [Literal(left, right, ways, is_plain) for ways in every]
    return Frame(facts, joined, tuple(constants), tuple(literals))


def _list_receiver_pairs(fact: Fact) -> list[tuple[int, int]]:
    """Return the pairs of a number in a current grant or release and one of its receiver, which may be out of date."""
    numbers = [at for at, column in enumerate(fact.columns) if comparison_sort(column.type) == WIDE]
    tied = [at for at, _ in fact.ties]
    fields = [at for at in numbers if fact.is_current_grant and fact.columns[at] in fact.bound and at not in tied]
    return list(product(fields, (at for at in numbers if fact.columns[at] not in fact.bound)))


def _list_irrelevant_columns(fact: Fact) -> list[int]:
    """Return the columns of a current grant that describe whom its receiver supports. They only add false clauses."""
    stored = (at for at, column in enumerate(fact.columns) if isinstance(column, ir.Read) and is_process(column))
    return list(stored) if fact.is_current_grant else []


def _compare_clocks(
    columns: Sequence[ir.Expression], promise: int, lease: int, timers: Sequence[TimerPair]
) -> list[Literal]:
    """Return the literals that the clock in the column `promise` is not too far ahead of that in `lease`."""
    clocks = [type_.clock for type_ in (columns[promise].type, columns[lease].type) if isinstance(type_, ClockType)]
    offsets = (offset for pair in timers if [pair.promise, pair.lease] == clocks for offset in pair.offsets)
    return [Literal(promise, lease, LESS | EQUAL, False, offset) for offset in dict.fromkeys(offsets)]


def _list_constants(column: ir.Expression, numbers: Sequence[int]) -> list[ir.Constant]:
    type_ = column.type
    if isinstance(type_, ClockType):
        return [ir.Constant(NOT_ARMED, type_)]
    if isinstance(type_, BoolType):
        return [ir.Constant(True, type_)]
    if values := list_mode_values(column):
        return values
    if isinstance(type_, OptionType):
        return [ir.Constant(None, type_)]
    return [ir.Constant(value, NAT) for value in numbers] if is_number(type_) else []
