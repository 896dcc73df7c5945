"""Generate the candidate lemmas that frames cannot express.

They state which ballots a process owns, where a value originates, that a quorum supports something, and that a
superseded value can no longer get a quorum.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import permutations, product

from oneleader.modelcheck.proof.invariants.common.atom import (
    conjoin_expressions,
    disjoin_expressions,
    equality,
    is_narrow,
)
from oneleader.modelcheck.proof.invariants.relational.data_flow import is_set_predicate
from oneleader.modelcheck.proof.invariants.relational.fact import (
    NONE,
    WIDE,
    Fact,
    Form,
    Tables,
    comparison_sort,
    everyone,
    is_process,
    list_fact_types,
)
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    list_free_locals,
    substitute_locals,
    substitute_self,
    walk_nodes,
)
from oneleader.spec.types import (
    BOOL,
    NAT,
    BoolType,
    EnumType,
    IntType,
    OptionType,
    ProcessType,
    SetType,
    is_number,
    kind_of,
)

ZERO = ir.Constant(0, NAT)


@dataclass(frozen=True, eq=False)
class Lemma:
    """A candidate lemma, with a `name` and a description (`role`) for the reader.

    `has_origin` marks an existential lemma, for which the solver must find a witness. A lemma that `is_deep` may depend
    on frame clauses, but they may not depend on it.
    """

    expression: ir.Expression
    name: str
    role: str
    has_origin: bool = False
    is_deep: bool = False
    is_last_resort: bool = False
    """Whether frame clauses should depend on this lemma only if simpler hypotheses do not suffice."""
    is_assumed: bool = False
    """Whether it follows from a part of the spec that the search leaves out, so that only the solver can prove it."""
    printed: ir.Expression | None = None
    """The expression to print and prove, if the search works on a simplified protocol."""


@immutable
class ColumnPair:
    """A number and a value of one fact type, given by the index of the type and of the two columns."""

    fact: int
    number: int
    value: int


@immutable
class _QuorumSet:
    """A set in which processes collect the senders of `messages`, and the definition that tests it for a quorum."""

    kind: str
    variable: str
    set_type: SetType
    definition: str
    messages: tuple[str, ...]


def _get_column_name(column: ir.Expression) -> str:
    assert isinstance(column, ir.Read | ir.Local)
    return column.variable if isinstance(column, ir.Read) else column.name


def _describe_column(fact: Fact, column: ir.Expression) -> str:
    return (
        _get_column_name(column)
        if isinstance(column, ir.Read)
        else f"{_get_column_name(column)} of {fact.declared_name or 'who has led'}"
    )


def _make_inequality(left: ir.Expression, other: ir.Expression) -> ir.Expression:
    return ir.Compare(ir.Comparison.DIFFERENT, left, other)


def make_universal_implication(
    facts: Sequence[Fact], supposed: list[ir.Expression], follows: ir.Expression
) -> ir.Expression:
    body = ir.Logical(ir.Connective.IMPLIES, conjoin_expressions(supposed), follows) if supposed else follows
    return reduce(lambda inner, fact: fact.quantified(ir.Quantifier.FORALL, inner), reversed(facts), body)


def _differs_from_initial(protocol: Protocol, column: ir.Expression) -> list[ir.Expression]:
    """Return the premise that a variable differs from its initial value. Message arguments need no premise."""
    if not isinstance(column, ir.Read) or not isinstance(column.process, ir.Local):
        return []
    first = protocol.kind(kind_of(column.process.type)).variable(column.variable).initial
    if isinstance(column.type, BoolType):
        return [ir.Not(column) if first else column]
    return [_make_inequality(column, ir.Constant(first, column.type))]


# Ballot ownership ----------------------------------------------------------------------------------------------------


def iter_ownership_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a number is 0 or one that a process computes from an input and its identity."""
    for kind, ballots in _find_computed_ballots(protocol):
        for fact in list_fact_types(protocol):
            processes = [
                expression
                for expression in fact.bound
                if expression.type == ProcessType(kind) and fact.form is not Form.MEMBER
            ]
            for who, column in product(
                processes, (expression for expression in fact.columns if comparison_sort(expression.type) == WIDE)
            ):
                is_own = disjoin_expressions(
                    [equality(column, substitute_self(expression, who)) for expression in (ZERO, *ballots)]
                )
                called = _describe_column(fact, column)
                yield Lemma(
                    make_universal_implication([fact], [], is_own),
                    f"own {called}",
                    f"the {called} is one of a {kind}'s own",
                )


def _find_computed_ballots(protocol: Protocol) -> list[tuple[str, tuple[ir.Expression, ...]]]:
    computed = []
    for handler in protocol.handlers:
        given = handler.event.parameters if isinstance(handler.event, ir.OnInput) else ()
        ranges = {item: item.type for item in given if isinstance(item.type, IntType) and is_narrow(item.type)}
        named: dict[ir.Local, ir.Expression] = {}
        for let in find_nodes(handler.body, ir.Let):
            named[let.local] = substitute_locals(let.value, named)
        for value in (substitute_locals(item.value, named) for item in find_nodes(handler.body, ir.Assign)):
            inputs = list_free_locals(value)
            if not inputs or not ranges.keys() >= set(inputs):
                continue
            if comparison_sort(value.type) != WIDE or contains_node(value, ir.Read):
                continue
            ways = product(*(range(ranges[local].low, ranges[local].high + 1) for local in inputs))
            filled = (
                {item: ir.Constant(constant, NAT) for item, constant in zip(inputs, way, strict=True)} for way in ways
            )
            computed.append((handler.kind, tuple(substitute_locals(value, dict(item)) for item in filled)))
    return list(dict.fromkeys(computed))


# Value origins -------------------------------------------------------------------------------------------------------


def _iter_column_pairs(protocol: Protocol) -> Iterator[ColumnPair]:
    """Yield the pairs of columns of a process or message that may belong together, such as a ballot and a value."""
    for at, fact in enumerate(list_fact_types(protocol)):
        if fact.form in (Form.PROCESS, Form.MESSAGE):
            indexed_columns = list(enumerate(fact.columns))[1 if fact.form is Form.PROCESS else 2 :]
            numbers = [place for place, column in indexed_columns if comparison_sort(column.type) == WIDE]
            values = [
                place
                for place, column in indexed_columns
                if comparison_sort(column.type) not in (WIDE, comparison_sort(BOOL))
            ]
            yield from (ColumnPair(at, number, value) for number, value in product(numbers, values))


def iter_origin_lemmas(protocol: Protocol, tables: Tables) -> Iterator[tuple[ColumnPair, Lemma]]:
    """Yield lemmas stating that a number and a value are copied from another fact, each with that origin.

    A lemma is yielded only if it holds in `tables`. Its premise is that the number is not 0, or else that the value is
    set.
    """
    first, second = list_fact_types(protocol, 0), list_fact_types(protocol, 1)
    seen = {
        pair: set(map(tuple, tables[first[pair.fact].name][:, (0, 1 + pair.number, 1 + pair.value)].tolist()))
        for pair in _iter_column_pairs(protocol)
    }
    for copy, origin in permutations(seen, 2):
        fact, other = first[copy.fact], second[origin.fact]
        number, value = fact.columns[copy.number], fact.columns[copy.value]
        source = other.columns[origin.value]
        if comparison_sort(value.type) != comparison_sort(source.type) or _is_copied_from_message(protocol, source):
            continue
        without = seen[copy] - seen[origin]
        if not any(entry for _, entry, _ in without):
            supposed = _make_inequality(number, ZERO)
        elif is_number(value.type) and not any(entry for _, _, entry in without):
            supposed = _make_inequality(value, ZERO)
        elif isinstance(value.type, OptionType) and all(entry == NONE for _, _, entry in without):
            supposed = _make_inequality(value, ir.Constant(None, value.type))
        else:
            continue
        same = conjoin_expressions([equality(other.columns[origin.number], number), equality(source, value)])
        exists = _require_second_process(protocol, fact, other, other.quantified(ir.Quantifier.EXISTS, same))
        name = f"{_describe_column(fact, value)} is from {_describe_column(other, source)}"
        role = f"{name}, with its {_get_column_name(other.columns[origin.number])}"
        yield (
            origin,
            Lemma(make_universal_implication([fact], [supposed], exists), name, role, has_origin=True, is_deep=True),
        )


def _is_copied_from_message(protocol: Protocol, column: ir.Expression) -> bool:
    """Return whether a variable is assigned a message argument, in which case it is not the origin of its value."""
    return isinstance(column, ir.Read) and any(
        isinstance(node, ir.Assign) and node.variable == column.variable and node.value in handler.event.parameters
        for handler in protocol.handlers
        if isinstance(handler.event, ir.OnMessage)
        for node in walk_nodes(handler.body)
    )


def _require_second_process(protocol: Protocol, fact: Fact, other: Fact, exists: ir.Expression) -> ir.Expression:
    """Make an existence claim about a broadcast conditional on a second process, since a lone process sends nothing."""
    who = fact.bound[0]
    if fact.form is not Form.PROCESS or other.form is not Form.MESSAGE or other.bound[1].type != who.type:
        return exists
    sent = walk_nodes(protocol.routines)
    if not any(isinstance(node, ir.Broadcast) and node.message == other.declared_name for node in sent):
        return exists
    another = make_variable(Purpose.BROADCAST_RECEIVER, "o", who.type)
    body = ir.Logical(ir.Connective.IMPLIES, _make_inequality(another, who), exists)
    return ir.Quantification(ir.Quantifier.FORALL, another, everyone(who), body)


def has_paxos_acceptors(protocol: Protocol) -> bool:
    """Return whether a handler stores a message's number and value and sends a reply that counts to a quorum."""
    gathered = {message for count in find_quorum_sets(protocol) for message in count.messages}
    for handler in protocol.handlers:
        if isinstance(handler.event, ir.OnMessage):
            parts = list(walk_nodes(handler.body))
            stored = (
                node.value for node in parts if isinstance(node, ir.Assign) and node.value in handler.event.parameters
            )
            # A process that is stored with a number is part of a ballot, not a value.
            sorts = {comparison_sort(node.type) for node in stored if not is_process(node)} - {None}
            if {WIDE} < sorts and any(
                isinstance(node, ir.Send | ir.Broadcast) and node.message in gathered for node in parts
            ):
                return True
    return False


# Quorums -------------------------------------------------------------------------------------------------------------


def find_quorum_sets(protocol: Protocol) -> list[_QuorumSet]:
    systems = {node.name for node in protocol.definitions if is_set_predicate(node)}
    counts = []
    for call in walk_nodes(protocol.routines):
        if not isinstance(call, ir.Apply) or call.definition not in systems:
            continue
        for read in walk_nodes(call.arguments):
            if isinstance(read, ir.Read) and isinstance(read.type, SetType) and isinstance(read.process, ir.Self):
                gathered = (
                    handler.event.message
                    for handler in protocol.handlers
                    if isinstance(handler.event, ir.OnMessage)
                    for node in walk_nodes(handler.body)
                    if isinstance(node, ir.Assign) and node.variable == read.variable
                    if handler.event.sender in walk_nodes(node.value)
                )
                kind = read.process.type.kind
                messages = tuple(dict.fromkeys(gathered))
                counts.append(_QuorumSet(kind, read.variable, read.type, call.definition, messages))
    return list(dict.fromkeys(counts))


def iter_quorum_reached_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a collected set is a quorum once its process has set some variable."""
    for count, fact in product(find_quorum_sets(protocol), list_fact_types(protocol)):
        if fact.form is not Form.PROCESS or fact.declared_name != count.kind:
            continue
        enough = ir.Apply(count.definition, None, (ir.Read(fact.bound[0], count.variable, count.set_type),), BOOL)
        for column in (expression for expression in fact.columns if isinstance(expression, ir.Read)):
            values = column.type.values if isinstance(column.type, EnumType) else ()
            for done in [
                equality(column, ir.Constant(value, column.type)) for value in values
            ] or _differs_from_initial(protocol, column):
                name = f"{_get_column_name(column)} so enough {count.variable}"
                yield Lemma(
                    make_universal_implication([fact], [done], enough), name, f"{count.variable} has reached a quorum"
                )


def iter_superseded_lemmas(protocol: Protocol, origin: ColumnPair) -> Iterator[Lemma]:
    """Yield lemmas stating that, of two origins with different values, the older can never get a quorum.

    Too many processes have moved to a higher number without answering it (Lamport, "Paxos Made Simple", P2c).
    """
    older, newer = (list_fact_types(protocol, place)[origin.fact] for place in (0, 1))
    number, value = older.columns[origin.number], older.columns[origin.value]
    supposed = [
        *(
            premise
            for fact in (older, newer)
            for premise in _differs_from_initial(protocol, fact.columns[origin.value])
        ),
        ir.Compare(ir.Comparison.LESS, number, newer.columns[origin.number]),
        _make_inequality(value, newer.columns[origin.value]),
    ]
    for count in find_quorum_sets(protocol):
        member = make_variable(Purpose.LEMMA_MEMBER, "m", count.set_type.of)
        for answered, held in product(
            _iter_answer_conditions(protocol, count, member, older, number), _find_guard_variables(protocol, count)
        ):
            may = ir.Compare(ir.Comparison.LESS_EQUAL, substitute_self(held, member), number)
            left = ir.Not(_make_quorum_condition(count, member, disjoin_expressions([may, *answered])))
            role = f"a superseded {_describe_column(older, value)} can no longer get a {count.definition}"
            yield Lemma(
                make_universal_implication([older, newer], supposed, left),
                f"{_describe_column(older, value)} passed over",
                role,
                is_deep=True,
            )


def _iter_compared_arguments(handler: ir.Handler) -> Iterator[tuple[int, ir.Read]]:
    """Yield the index of each numeric message argument with a variable that the handler compares it with."""
    given = handler.event.parameters if isinstance(handler.event, ir.OnMessage) else ()
    for part in walk_nodes((handler.guard, handler.body)):
        if isinstance(part, ir.Compare) and comparison_sort(part.left.type) == WIDE:
            for side, other in ((part.left, part.right), (part.right, part.left)):
                if side in given and isinstance(other, ir.Read):
                    yield given.index(side), other


def _find_guard_variables(protocol: Protocol, count: _QuorumSet) -> list[ir.Read]:
    """Return the variables that a process compares with a request's number before it replies."""
    answering = (
        handler
        for handler in protocol.handlers
        if any(
            isinstance(node, ir.Send | ir.Broadcast) and node.message in count.messages
            for node in walk_nodes(handler.body)
        )
    )
    return list(dict.fromkeys(held for handler in answering for _, held in _iter_compared_arguments(handler)))


def iter_chosen_value_lemmas(protocol: Protocol, origin: ColumnPair) -> Iterator[Lemma]:
    """Yield lemmas stating that a process's value comes from a message that a quorum has answered."""
    source = list_fact_types(protocol, 1)[origin.fact]
    number, value = source.columns[origin.number], source.columns[origin.value]
    for count, fact in product(find_quorum_sets(protocol), list_fact_types(protocol)):
        if source.form is not Form.MESSAGE or fact.form is not Form.PROCESS:
            continue
        member = make_variable(Purpose.LEMMA_MEMBER, "m", count.set_type.of)
        for answered, column in product(
            _iter_answer_conditions(protocol, count, member, source, number), fact.columns[1:]
        ):
            if comparison_sort(column.type) == comparison_sort(value.type):
                both = conjoin_expressions(
                    [equality(value, column), _make_quorum_condition(count, member, disjoin_expressions(answered))]
                )
                exists = _require_second_process(protocol, fact, source, source.quantified(ir.Quantifier.EXISTS, both))
                column_name = _get_column_name(column)
                role = f"{column_name} comes from a {source.declared_name} that a {count.definition} has answered"
                yield Lemma(
                    make_universal_implication([fact], _differs_from_initial(protocol, column), exists),
                    f"{_get_column_name(column)} was chosen",
                    role,
                    has_origin=True,
                    is_deep=True,
                )


def iter_support_lemmas(protocol: Protocol, origin: ColumnPair) -> Iterator[Lemma]:
    """Yield quorum lemmas for an origin that is a message, whose sender may forget the replies that it collected.

    They state that a quorum has reached the message's number, and that every collected process has answered.
    """
    source = list_fact_types(protocol)[origin.fact]
    for count in find_quorum_sets(protocol) if source.form is Form.MESSAGE else ():
        member = make_variable(Purpose.LEMMA_MEMBER, "m", count.set_type.of)
        number = source.columns[origin.number]
        for held in _find_guard_variables(protocol, count):
            enough = _make_quorum_condition(
                count, member, ir.Compare(ir.Comparison.GREATER_EQUAL, substitute_self(held, member), number)
            )
            role = f"a {count.definition} has reached the {_describe_column(source, number)}"
            yield Lemma(make_universal_implication([source], [], enough), f"{source.declared_name} is backed", role)
        fact = next(
            candidate
            for candidate in list_fact_types(protocol)
            if candidate.form is Form.PROCESS and candidate.declared_name == count.kind
        )
        gathered = ir.Read(fact.bound[0], count.variable, count.set_type)
        for column in fact.columns:
            for _, answered in _iter_answer_conditions(protocol, count, member, fact, column):
                itself = [_make_inequality(member, fact.bound[0])] if _counts_itself(protocol, count) else []
                each = ir.Quantification(
                    ir.Quantifier.FORALL, member, gathered, make_universal_implication([], itself, answered)
                )
                role = f"every member of {count.variable} has answered this {_get_column_name(column)}"
                yield Lemma(
                    make_universal_implication([fact], [], each),
                    f"{count.variable} answered",
                    role,
                    has_origin=True,
                    is_deep=True,
                )


def _make_quorum_condition(count: _QuorumSet, member: ir.Local, condition: ir.Expression) -> ir.Expression:
    return ir.Apply(
        count.definition, None, (ir.Comprehension(member, everyone(member), condition, count.set_type),), BOOL
    )


def _counts_itself(protocol: Protocol, count: _QuorumSet) -> bool:
    assigned = find_nodes(protocol.routines, ir.Assign)
    given = (part for node in assigned if node.variable == count.variable for part in walk_nodes(node.value))
    return any(isinstance(part, ir.SetOf) and ir.Self(count.set_type.of) in part.elements for part in given)


def _iter_answer_conditions(
    protocol: Protocol, count: _QuorumSet, member: ir.Local, origin: Fact, number: ir.Expression
) -> Iterator[list[ir.Expression]]:
    """Yield ways to state that `member` has answered an origin, each as a list of disjuncts."""
    whose = origin.bound[0]
    if kind_of(whose.type) != count.kind:
        return
    if origin.form is Form.PROCESS:
        own: list[ir.Expression] = [ir.Member(member, ir.Read(whose, count.variable, count.set_type))]
    else:
        own = [equality(member, whose)] if _counts_itself(protocol, count) else []
    answers = {fact.declared_name: fact for fact in list_fact_types(protocol, 2) if fact.form is Form.MESSAGE}
    for handler in protocol.handlers:
        if isinstance(handler.event, ir.OnMessage) and handler.event.message in count.messages:
            answer = answers[handler.event.message]
            for at, held in dict.fromkeys(_iter_compared_arguments(handler)):
                if origin.form is Form.MESSAGE or substitute_self(held, whose) == number:
                    same = conjoin_expressions(
                        [equality(answer.bound[0], member), equality(answer.bound[2 + at], number)]
                    )
                    yield [*own, answer.quantified(ir.Quantifier.EXISTS, same)]
