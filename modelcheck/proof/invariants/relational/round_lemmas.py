"""Generate candidate lemmas for a leader that confirms its role with a numbered round of messages, as in a read index.

A round that starts after a later election must fail. The lemmas state that a quorum has reached a term, and that a
quorum has moved on without answering the current round.
"""

from collections.abc import Iterator
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.relational.data_flow import list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    list_collected_messages,
    list_collections,
)
from oneleader.modelcheck.proof.invariants.relational.fact import (
    WIDE,
    Fact,
    Form,
    comparison_sort,
    everyone,
    has_value,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.invariants.relational.number_families import are_related
from oneleader.modelcheck.proof.trusted.effects import Effect, list_effects
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    find_reads,
    list_free_locals,
    substitute_locals,
    substitute_part,
    substitute_self,
)
from oneleader.spec.types import BOOL, BoolType, ProcessType, SetType


def list_rounds(protocol: Protocol) -> list[tuple[str, ir.Apply]]:
    """Return each reply that confirms a leader in a numbered round, with a test of whether a quorum has replied."""
    leader = protocol.leader
    has_own_claims = any(claim.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP) for claim in protocol.properties)
    has_own_claims |= contains_node(protocol.routines, ir.Assert)
    if leader is None or not isinstance(leader.token, ir.Read) or not has_own_claims:
        return []
    roles = {name for _, name in find_reads(protocol, leader.condition)}
    tests = [
        test
        for test in list_quorum_tests(protocol, (protocol.routines, protocol.properties))
        if test.arguments[0].type == SetType(ProcessType(leader.kind)) and not list_free_locals(test)
    ]
    rounds = []
    for reply in list_collected_messages(protocol):
        effects = [item for item in list_effects(protocol) if item.trigger and item.trigger.message == reply]
        assignments = [
            (item.statement.variable, item.tests) for item in effects if isinstance(item.statement, ir.Assign)
        ]
        elects = any(name in roles and list_quorum_tests(protocol, guards) for name, guards in assignments)
        for test in () if elects else tests:
            tallies = _list_tallies(protocol, reply, test)
            used = tuple((item.path, item.statement) for item in tallies)
            numbers = {part for part in find_nodes(used, ir.Local) if comparison_sort(part.type) == WIDE}
            if numbers - {field for item in tallies for field in _list_term_fields(item, leader.token)}:
                rounds.append((reply, test))
    return rounds


def _list_tallies(protocol: Protocol, reply: str, test: ir.Apply) -> list[Effect]:
    """Return the assignments that record the sender of a reply in a variable that a quorum test reads."""
    reads = find_reads(protocol, test)
    return [
        effect
        for effect in list_collections(protocol)
        if effect.trigger is not None and effect.trigger.message == reply and isinstance(effect.statement, ir.Assign)
        if (effect.handler.kind, effect.statement.variable) in reads
    ]


def _list_term_fields(effect: Effect, term: ir.Read) -> list[ir.Local]:
    """Return the fields of a message that its handler compares with the term."""
    assert effect.trigger is not None
    compared = [{test.left, test.right} for test in find_nodes(effect.handler, ir.Compare)]
    compared += [{test.left, test.right} for test in find_nodes(effect.tests, ir.Compare)]
    return [field for field in effect.trigger.parameters if {field, term} in compared]


def iter_round_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield the lemmas about each round of a protocol."""
    for reply, test in list_rounds(protocol):
        assert protocol.leader is not None and isinstance(protocol.leader.token, ir.Read)
        yield from _Round(protocol, protocol.leader.token, reply, test).iter_lemmas()


class _Round:
    """A round whose `reply` messages are counted by a quorum `test`."""

    def __init__(self, protocol: Protocol, term: ir.Read, reply: str, test: ir.Apply) -> None:
        self._protocol, self._term, self._reply, self._test = protocol, term, reply, test
        facts = list_fact_types(protocol)
        self._owner = next(
            fact for fact in facts if fact.form is Form.PROCESS and fact.bound[0].type == term.process.type
        )
        self._member = make_variable(Purpose.LEMMA_MEMBER, "m", term.process.type)

    def iter_lemmas(self) -> Iterator[Lemma]:
        owner, name = self._owner, self._term.variable
        own, theirs = (substitute_self(self._term, process) for process in (owner.bound[0], self._member))
        for fact in list_fact_types(self._protocol):
            for number in self._list_terms(fact) if fact.form is not Form.MEMBER else ():
                reached: list[ir.Expression] = [ir.Compare(ir.Comparison.GREATER_EQUAL, theirs, number)]
                what = fact.declared_name or "leader"
                yield self._make_lemma(
                    fact, [], reached, f"{what} {name} is reached", f"a quorum has reached this {name}"
                )
        is_ahead = ir.Compare(ir.Comparison.GREATER, theirs, own)
        flags = [
            has_value(column, list_mode_values(column)[0])
            for column in owner.columns
            if isinstance(column, ir.Read) and isinstance(column.type, BoolType)
        ]
        signs = [
            *flags,
            *(ir.Compare(ir.Comparison.GREATER, number, own) for number in self._list_terms(owner) if number != own),
        ]
        for sign in signs:
            yield self._make_lemma(owner, [sign], [is_ahead], f"{name} is superseded", f"a quorum has a later {name}")
        is_lost = [is_ahead, *self._list_silence_conditions()]
        role = f"a quorum has a later {name} and has not answered the current round"
        modes = [*self._list_test_guards(), *((mode,) for mode in self._list_waiting_modes())]
        for mode, sign in product(dict.fromkeys(modes) or [()], signs):
            yield self._make_lemma(owner, list(dict.fromkeys((*mode, sign))), is_lost, "round is lost", role)

    def _list_test_guards(self) -> list[tuple[ir.Expression, ...]]:
        """Return the conditions on the leader's own state under which a quorum of replies has an effect."""
        guards = []
        for effect in list_effects(self._protocol):
            if self._test in list_quorum_tests(self._protocol, effect.path):
                own = (part for part in effect.path if not list_free_locals(part) and not contains_node(part, ir.Apply))
                guards.append(substitute_self(tuple(own), self._owner.bound[0]))
        return [guard for guard in guards if guard]

    def _list_waiting_modes(self) -> list[ir.Expression]:
        """Return the values of the flags and roles that are tested before a reply has any effect."""
        effects = (
            item for item in list_effects(self._protocol) if item.trigger and item.trigger.message == self._reply
        )
        tested = {name for _, name in find_reads(self._protocol, tuple(item.tests for item in effects))}
        columns = (
            column for column in self._owner.columns if isinstance(column, ir.Read) and column.variable in tested
        )
        return [has_value(column, value) for column in columns for value in list_mode_values(column)]

    def _list_silence_conditions(self) -> list[ir.Expression]:
        """Return the conditions that a process has not been counted, and has no reply in flight that would count."""
        owner, protocol = self._owner.bound[0], self._protocol
        reply = next(
            fact for fact in list_fact_types(protocol, 1) if fact.name == f"{Form.MESSAGE.value}/{self._reply}"
        )
        is_counted = _make_membership(self._member, self._test.arguments[0])
        conditions: list[ir.Expression] = [ir.Not(is_counted)]
        for tally in _list_tallies(protocol, self._reply, self._test):
            assert tally.trigger is not None and isinstance(tally.statement, ir.Assign)
            fields = dict(zip(tally.trigger.parameters, reply.bound[2:], strict=True))
            counts = [part for part in tally.path if not fields.keys().isdisjoint(list_free_locals(part))]
            # A later term deposes the leader, even if that happens in a statement before the path.
            terms = (
                field for field in _list_term_fields(tally, self._term) if equality(field, self._term) not in counts
            )
            counts += [ir.Not(ir.Compare(ir.Comparison.GREATER, field, self._term)) for field in terms]
            for entry in find_nodes(is_counted, ir.Entry):
                if isinstance(entry.map, ir.Read) and entry.map.variable == tally.statement.variable:
                    counts.append(substitute_part(is_counted, entry, tally.statement.value))
            names = {**fields, tally.trigger.sender: self._member, self._member: self._member}
            known = (part for part in dict.fromkeys(counts) if names.keys() >= set(list_free_locals(part)))
            named = substitute_locals(tuple(known), names)
            current = [equality(reply.bound[0], self._member), equality(reply.bound[1], owner), *named]
            conditions.append(reply.quantified(ir.Quantifier.FORALL, ir.Not(conjoin_expressions(current))))
        return [substitute_self(condition, owner) for condition in dict.fromkeys(conditions)]

    def _make_lemma(
        self, subject: Fact, premises: list[ir.Expression], conditions: list[ir.Expression], name: str, role: str
    ) -> Lemma:
        domain = everyone(self._member)
        members = ir.Comprehension(self._member, domain, conjoin_expressions(conditions), domain.type)
        is_quorum = ir.Apply(self._test.definition, None, (members,), BOOL)
        return Lemma(make_universal_implication([subject], premises, is_quorum), name, role, is_deep=True)

    def _list_terms(self, fact: Fact) -> list[ir.Expression]:
        numbers = (column for column in fact.columns if comparison_sort(column.type) == WIDE)
        return [number for number in numbers if are_related(self._protocol, (fact, number), (self._owner, self._term))]


def _make_membership(member: ir.Local, members: ir.Expression) -> ir.Expression:
    """Build the condition that a process is in a set, with the condition of a comprehension written out."""
    if isinstance(members, ir.Comprehension) and isinstance(members.domain, ir.Everyone):
        condition: ir.Expression = substitute_locals(members.condition, {members.variable: member})
        return condition
    return ir.Member(member, members)
