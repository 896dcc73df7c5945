"""Create the variables and the values of facts, and the conditions that refer to the latest term."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import pairwise, product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.data.clause import Subject
from oneleader.modelcheck.proof.invariants.data.columns import (
    Column,
    Entity,
    NumberUses,
    describe_fact,
    describe_process,
)
from oneleader.modelcheck.proof.invariants.data.comparisons import at_most
from oneleader.modelcheck.proof.invariants.data.lists import ListValue
from oneleader.modelcheck.proof.invariants.data.messages import DataFlow
from oneleader.modelcheck.proof.invariants.data.world.sorting import Sorting
from oneleader.modelcheck.proof.invariants.data.world.step import list_broadcasts
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import substitute_self
from oneleader.spec.types import NAT, ProcessType, Type, kind_of

PAST_LEADER = Subject(Form.LED)
WITNESS_PLACE = 3
CLOCK_PLACE = 4
"""The places of the variables that atoms bind. The facts of a frame have the places before them."""


class Facts:
    """The facts of a spec. Each subject has separate variables for each place in a clause."""

    def __init__(self, protocol: ir.Protocol, sorting: Sorting) -> None:
        self.protocol = protocol
        self.sorting = sorting
        self.flow = DataFlow(protocol, sorting.kept, sorting.noticed)
        self.uses = NumberUses(self.flow)
        self.broadcasts = list_broadcasts(protocol)
        self.processes = [Subject(Form.PROCESS, kind.name) for kind in protocol.kinds]
        self.messages = [Subject(Form.MESSAGE, name) for name in sorting.kept]
        self.get = cache(self._create)
        self.describe = cache(self._describe)
        self.test_latest = cache(self._test_latest)

    def get_process(self, kind: str, place: int) -> ir.Local:
        return self.get(Subject(Form.PROCESS, kind), place).bound[0]

    def find_stamp(self, fact: Fact) -> ir.Local | None:
        """Return the stamp of a closed message, which is always the latest term."""
        index = self.sorting.find_implied_field(fact.declared_name) if fact.form is Form.MESSAGE else None
        return None if index is None else fact.bound[2 + index]

    def read_sender_clock(self, message: Fact, sender: ir.Local) -> ir.Expression:
        return ir.Read(
            sender, self.sorting.get_sender_clock(self.protocol.message(message.declared_name)).variable, NAT
        )

    def test_current(self, process: ir.Local) -> ir.Expression:
        """Build the condition that a process is in the latest term."""
        return self.test_latest(ir.Read(process, self.sorting.get_main_clock(kind_of(process.type)).variable, NAT))

    def test_led(self, process: ir.Local | None) -> ir.Expression:
        """Build the condition that a process, or any process, has led in the latest term."""
        fact = self.get(PAST_LEADER, WITNESS_PLACE)
        leader, token = fact.bound
        tests = [] if process is None else [equality(leader, process)]
        tests += [equality(token, substitute_self(self.flow.leader.token, leader)), self.test_current(leader)]
        return fact.quantified(ir.Quantifier.EXISTS, conjoin_expressions(tests))

    def test_link(self, message: Fact, sender: ir.Local, receiver: ir.Local) -> ir.Expression:
        """Build the condition that a closed message has these ends, and is of the latest term."""
        stamp = self.find_stamp(message)
        assert stamp is not None
        clock = self.read_sender_clock(message, sender)
        ends = map(equality, message.bound, (sender, receiver))
        return conjoin_expressions([*ends, equality(stamp, clock), self.test_latest(clock)])

    def iter_sent_tests(
        self, sender: ir.Local, receiver: ir.Local, token: ir.Local | None = None
    ) -> Iterator[tuple[str, ir.Expression]]:
        """Yield each message that is addressed to one process, with each condition that a process has sent one.

        A closed message is of the latest term. Any other has a number that the receiver has stored, or the `token`.
        """
        for subject in (subject for subject in self.messages if subject.name not in self.broadcasts):
            message = self.get(subject, WITNESS_PLACE)
            if [end.type for end in message.bound[:2]] != [sender.type, receiver.type]:
                continue
            tests = [self.test_link(message, sender, receiver)] if subject.name in self.sorting.closed else []
            if tests and token is not None:
                continue
            if not tests:
                ends = list(map(equality, message.bound, (sender, receiver)))
                pairs = self._iter_subjects(describe_fact(self.flow, message), receiver, token)
                tests = [conjoin_expressions([*ends, equality(*pair)]) for pair in pairs]
            yield from ((subject.name, message.quantified(ir.Quantifier.EXISTS, test)) for test in tests)

    def test_term_was_led(self, term: ir.Expression, process: ir.Local | None) -> ir.Expression:
        """Build the condition that a process, or any process, has led in a term."""
        fact = self.get(PAST_LEADER, WITNESS_PLACE)
        tests = [equality(fact.bound[1], term), *([] if process is None else [equality(fact.bound[0], process)])]
        return fact.quantified(ir.Quantifier.EXISTS, conjoin_expressions(tests))

    def iter_upper_bounds(self, column: Column) -> Iterator[ir.Expression]:
        """Yield the conditions that a number has reached each process's value of a variable in `uses.floors`."""
        for kind, name in self.uses.floors[column.family]:
            anyone = self.get(Subject(Form.PROCESS, kind), WITNESS_PLACE)
            floor = ir.Read(anyone.bound[0], name, self.protocol.kind(kind).variable(name).type)
            yield anyone.quantified(ir.Quantifier.FORALL, at_most([floor], [column.expression]))

    def list_terms(self, entity: Entity) -> list[ir.Expression]:
        return [
            item.expression for item in entity.columns if item.family == self.flow.terms and item.expression.type == NAT
        ]

    def _iter_subjects(
        self, message: Entity, receiver: ir.Local, token: ir.Local | None
    ) -> Iterator[tuple[ir.Expression, ir.Expression]]:
        """Pair the field that says what a message is about with the values from which its receiver may know that."""
        own = describe_process(self.flow, receiver)
        if terms := self.list_terms(message)[:1]:
            if self.sorting.has_history:
                yield from product(terms, self.list_terms(own) if token is None else [token])
        elif token is None and (field := next((item for item in message.columns if item.family), None)):
            yield from ((field.expression, item.expression) for item in own.columns if item.family == field.family)

    def _test_latest(self, term: ir.Expression) -> ir.Expression:
        tests = []
        for clock in self.sorting.order.all_clocks:
            anyone = self.get(Subject(Form.PROCESS, clock.kind), CLOCK_PLACE)
            is_behind = at_most([ir.Read(anyone.bound[0], clock.variable, NAT)], [term])
            tests.append(anyone.quantified(ir.Quantifier.FORALL, is_behind))
        return conjoin_expressions(tests)

    def _create(self, subject: Subject, place: int) -> Fact:
        named: list[tuple[str, Type]] = [("p", ProcessType(subject.name))]
        if subject.form is Form.LED:
            named = [("p", ProcessType(self.flow.leader.kind)), ("token", NAT)]
        elif subject.form is Form.MESSAGE:
            message = self.protocol.message(subject.name)
            named = [("p", ProcessType(message.sender)), ("q", ProcessType(message.receiver)), *message.parameters]
        subjects = [*self.processes, *self.messages, PAST_LEADER]
        group = place * len(subjects) + subjects.index(subject)
        bound = (make_variable(Purpose.DATA_VARIABLE, name, of, at, group=group) for at, (name, of) in enumerate(named))
        return Fact(subject.form, subject.name, tuple(bound), ())

    def _describe(self, subject: Subject, place: int) -> Entity:
        """Return the values of a fact. Two numbers that the spec orders as a pair share a record."""
        fact = self.get(subject, place)
        entity = describe_fact(self.flow, fact)
        columns = list(entity.columns)
        for value in entity.lists:
            last = next(entry for entry, size in pairwise(entity.columns) if size.expression is value.size)
            for index in list_indices(entity, value, entity.columns):  # It forms a pair with the entry there.
                record = f"entry {len(columns)}"
                entry = Column(replace(value, size=index.expression).read_last(), last.family, record, index.is_durable)
                columns = [*(item for item in columns if item is not index), entry, replace(index, record=record)]
        clocks: list[ir.Expression | None] = [self.find_stamp(fact)]
        if subject.is_process and self.sorting.is_sorted:
            clocks.append(ir.Read(fact.bound[0], self.sorting.get_main_clock(subject.name).variable, NAT))
        for at in range(len(columns) - 1):
            major, minor = columns[at : at + 2]
            is_pair = (major.family, minor.family) in self.uses.pairs and not (major.record or minor.record)
            if is_pair and major.expression not in clocks:
                columns[at : at + 2] = (replace(column, record=f"pair {at}") for column in (major, minor))
        return replace(entity, columns=tuple(columns))


def list_indices(entity: Entity, value: ListValue, columns: tuple[Column, ...]) -> list[Column]:
    """Return the columns that are positions in a list of an entity, such as a commit index."""
    family = next(column.family for column in entity.columns if column.expression is value.size)
    return [column for column in columns if column.family == family and not column.is_in_list]
