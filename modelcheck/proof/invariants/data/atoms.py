"""Choose the atoms about one fact and about two, other than those about quorums.

Sorted runs add three kinds to the comparisons of values: a term is the latest one, a process has led in it, and a
process has sent a message in it.
"""

from collections.abc import Iterable, Iterator
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import equality
from oneleader.modelcheck.proof.invariants.data import comparisons
from oneleader.modelcheck.proof.invariants.data.clause import PLAIN_COST, DataAtom, Role, Sign, Subject
from oneleader.modelcheck.proof.invariants.data.columns import Entity, describe_process
from oneleader.modelcheck.proof.invariants.data.facts import Facts, list_indices
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock
from oneleader.spec import protocol as ir
from oneleader.spec.environment import may_be_down
from oneleader.spec.traversal import substitute_self
from oneleader.spec.types import BOOL, NAT, SetType, kind_of

CHEAP_COST = PLAIN_COST - 1
DEAR_COST = PLAIN_COST + 1


def iter_own_atoms(facts: Facts, subject: Subject) -> Iterator[DataAtom]:
    """Yield the atoms about one fact."""
    fact = facts.get(subject, 0)
    entity = facts.describe(subject, 0)
    tests = [*comparisons.iter_value_tests(entity, facts.uses, is_alone=True)]
    tests += comparisons.iter_comparisons(entity, entity, facts.uses)
    for value in entity.lists:
        tests.append(DataAtom(comparisons.at_most(value.entries[:1], [value.read_last()]), signs=Sign.FALSE))
    yield from _drop_stamp_tests(facts, tests, fact)
    if subject.is_process:
        bounds = (test for column in entity.columns if column.is_durable for test in facts.iter_upper_bounds(column))
        yield from (DataAtom(test, DEAR_COST, Sign.FALSE, Role.EXISTENCE) for test in bounds)
    if facts.sorting.is_sorted:
        yield from _iter_latest_tests(facts, fact, entity)
    if facts.sorting.has_history and subject.form is not Form.LED:
        owners = [None, *(owner for owner in entity.owners[:1] if kind_of(owner.type) == facts.flow.leader.kind)]
        for term, owner in product(facts.list_terms(entity), owners):
            yield DataAtom(facts.test_term_was_led(term, owner), DEAR_COST, Sign.FALSE, Role.EXISTENCE)
    if subject.is_process:
        yield from _iter_process_atoms(facts, subject, entity)
    elif subject.form is Form.MESSAGE and subject.name not in facts.broadcasts:
        sender, receiver = (describe_process(facts.flow, end) for end in fact.bound[:2])
        yield from _iter_agreements(sender, receiver, entity)


def iter_relations(facts: Facts, first: Subject, second: Subject) -> Iterator[DataAtom]:
    """Yield the atoms about two facts. If only one of them is a process, it is the second."""
    pair = facts.get(first, 0), facts.get(second, 1)
    one = facts.describe(first, 0)
    other = facts.describe(second, 1)
    yield from _drop_stamp_tests(facts, comparisons.iter_comparisons(one, other, facts.uses), *pair)
    if second.form is Form.MESSAGE:
        ends = (fact.bound[: 1 if fact.declared_name in facts.broadcasts else 2] for fact in pair)
        yield from (DataAtom(equality(a, b), CHEAP_COST) for a, b in product(*ends) if a.type == b.type)
        return
    yield from comparisons.iter_process_tests(one, other.owners[0])
    if not first.is_process:
        return
    yield from comparisons.iter_process_tests(other, one.owners[0])
    if first == second:
        yield DataAtom(equality(one.owners[0], other.owners[0]), CHEAP_COST)
    yield from _iter_views(facts, one, other)
    yield from _iter_views(facts, other, one)


def iter_quorum_tests(facts: Facts, subject: Subject, members: ir.Expression) -> Iterator[ir.Apply]:
    """Yield the calls of each definition that tests a set. Its other arguments are lasting sets of a fact."""
    entity = facts.describe(subject, 0)
    lasting = (item.expression for item in entity.columns if item.is_durable or subject.form is Form.MESSAGE)
    others = [item for item in lasting if item.type == members.type and item is not members]
    for definition in facts.protocol.definitions:
        is_test = definition.body.type == BOOL and {item.type for item in definition.parameters} == {members.type}
        if is_test and (definition.kind is None or (subject.is_process and definition.kind == subject.name)):
            owner = None if definition.kind is None else entity.owners[0]
            for further in product(others, repeat=len(definition.parameters) - 1):
                yield ir.Apply(definition.name, owner, (members, *further), BOOL)


def _iter_latest_tests(facts: Facts, fact: Fact, entity: Entity) -> Iterator[DataAtom]:
    clocks = facts.sorting.order.all_clocks
    for column in entity.columns:
        value = column.expression
        is_clock = isinstance(value, ir.Read) and Clock(fact.declared_name, value.variable) in clocks
        if (
            (is_clock or column.family == facts.flow.terms)
            and value.type == NAT
            and value is not facts.find_stamp(fact)
        ):
            yield DataAtom(facts.test_latest(value), CHEAP_COST if is_clock else PLAIN_COST)


def _iter_process_atoms(facts: Facts, subject: Subject, entity: Entity) -> Iterator[DataAtom]:
    process = entity.owners[0]
    yield from comparisons.iter_process_tests(entity, process)
    yield from (
        DataAtom(ir.IsArmed(process, timer.name), DEAR_COST) for timer in facts.protocol.kind(subject.name).timers
    )
    if may_be_down(facts.protocol.faults):
        yield DataAtom(ir.IsUp(process))
    if facts.sorting.is_sorted and subject.name == facts.flow.leader.kind:
        yield DataAtom(facts.test_led(process))
        yield DataAtom(facts.test_led(None), CHEAP_COST)
    yield from (DataAtom(substitute_self(test, process)) for test in facts.flow.list_set_tests(subject.name))
    yield from map(DataAtom, dict.fromkeys(facts.flow.iter_claim_tests(process)))
    for members in (column.expression for column in entity.columns):
        if isinstance(members.type, SetType):
            yield from (DataAtom(test, DEAR_COST) for test in iter_quorum_tests(facts, subject, members))
            yield DataAtom(equality(members, ir.Everyone(members.type)), DEAR_COST)


def _iter_views(facts: Facts, own: Entity, peer: Entity) -> Iterator[DataAtom]:
    """Yield the atoms about what a process has recorded about a peer, and has sent to it."""
    entries = describe_process(facts.flow, own.owners[0], peer.owners[0])
    yield from comparisons.iter_value_tests(entries, facts.uses, is_alone=False)
    yield from comparisons.iter_comparisons(entries, own, facts.uses)
    yield from comparisons.iter_comparisons(entries, peer, facts.uses)
    yield from _iter_agreements(own, peer, entries)
    for _, test in facts.iter_sent_tests(own.owners[0], peer.owners[0]):
        yield DataAtom(test, DEAR_COST, Sign.FALSE, Role.EXISTENCE)


def _iter_agreements(one: Entity, other: Entity, positions: Entity) -> Iterator[DataAtom]:
    """Yield the atoms that the lists of two processes agree up to some position."""
    for left, right in product(one.lists, other.lists):
        for index in list_indices(one, left, positions.columns):
            yield DataAtom(left.test_agreement(right, index.expression))


def _drop_stamp_tests(facts: Facts, atoms: Iterable[DataAtom], *subjects: Fact) -> Iterator[DataAtom]:
    """Compare the stamp of a closed message only as the first number of a pair, because it is its sender's clock."""
    stamps = set(filter(None, map(facts.find_stamp, subjects)))
    for atom in atoms:
        if not (isinstance(test := atom.expression, ir.Compare) and stamps & {test.left, test.right}):
            yield atom
