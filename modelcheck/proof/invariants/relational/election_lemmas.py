"""Generate candidate lemmas about the quorum behind a leader, and about values that never change."""

from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_all_fact_types, list_collections
from oneleader.modelcheck.proof.invariants.relational.electorates import build_weakest_test
from oneleader.modelcheck.proof.invariants.relational.fact import (
    WIDE,
    Fact,
    Form,
    comparison_sort,
    everyone,
    has_value,
    is_process,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.inclusions import Inclusion
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.invariants.relational.number_families import may_equal
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    find_reads,
    list_bodies,
    list_free_locals,
    substitute_locals,
    substitute_part,
    substitute_self,
    walk_with_callees,
)
from oneleader.spec.typechecking.order import process_in
from oneleader.spec.types import BOOL, NAT, OptionType, kind_of


@immutable
class _Tally:
    """The votes that stand behind each `subject` that satisfies the `premises`.

    They are the facts of type `vote` that satisfy the `conditions`.
    """

    subject: Fact
    premises: tuple[ir.Expression, ...]
    vote: Fact
    conditions: tuple[ir.Expression, ...]


def iter_quorum_lemmas(protocol: Protocol, inclusions: Sequence[Inclusion]) -> Iterator[Lemma]:
    """Yield lemmas stating that a quorum has sent the messages that a process has counted, and may have forgotten."""
    yield from _iter_elected_by_lemmas(protocol)
    yield from _iter_appointment_lemmas(protocol)
    counted = (
        inclusion
        for inclusion in inclusions
        if (inclusion.subject.form, inclusion.witness.form) == (Form.MEMBER, Form.MESSAGE)
    )
    for tally in dict.fromkeys(tally for inclusion in counted for tally in _iter_tallies(protocol, inclusion)):
        subject, vote = tally.subject, tally.vote
        owner = subject.bound[0]
        voter = make_variable(Purpose.QUORUM_VOTER, "v", vote.bound[0].type)
        has_voted = vote.quantified(
            ir.Quantifier.EXISTS, conjoin_expressions([equality(vote.bound[0], voter), *tally.conditions])
        )
        memberships = [has_voted]
        if voter.type == owner.type:  # This form is preferred, because it needs no witness for the owner's own vote.
            memberships.insert(0, ir.Logical(ir.Connective.OR, equality(voter, owner), has_voted))
        what = {Form.LED: "leader", Form.PROCESS: "role"}.get(subject.form, subject.declared_name)
        subjects = {Form.LED: "past or present leader", Form.PROCESS: "process in this role"}
        name = f"{what} has {vote.declared_name} quorum"
        role = (
            f"a quorum has sent {vote.declared_name} messages for each {subjects.get(subject.form, f'{what} message')}"
        )
        for membership in memberships:
            voters = ir.Comprehension(voter, everyone(voter), membership, everyone(voter).type)
            for is_quorum in _iter_quorum_tests(protocol, owner, voters):
                expression = make_universal_implication([subject], list(tally.premises), is_quorum)
                yield Lemma(expression, name, role, is_last_resort=True)


def _iter_tallies(protocol: Protocol, inclusion: Inclusion) -> Iterator[_Tally]:
    """Yield a tally for everything that can follow from a test of the set that `inclusion` is about."""
    members, witness = inclusion.subject, inclusion.witness
    consequences = _list_consequences(protocol, members.declared_name)
    sent = {consequence.message for consequence in consequences if isinstance(consequence, ir.Send | ir.Broadcast)}
    assigned = {consequence.variable for consequence in consequences if isinstance(consequence, ir.Assign)}
    votes = [
        fact for fact in list_all_fact_types(protocol, 1) if (fact.name, fact.flags) == (witness.name, witness.flags)
    ]
    for subject in list_all_fact_types(protocol):
        owner = subject.bound[0]
        if owner.type != members.bound[1].type or subject.request is not None:
            continue
        renaming = {members.bound[0]: witness.bound[0], members.bound[1]: owner}
        ties = {
            tie: equality(witness.columns[tie[1]], substitute_locals(members.columns[tie[0]], renaming))
            for tie in inclusion.ties[1:]
        }
        if subject.form is Form.PROCESS:
            for column in (
                column for column in subject.columns if isinstance(column, ir.Read) and column.variable in assigned
            ):
                modes = [has_value(column, value) for value in list_mode_values(column)]
                if not _makes_leader(protocol, consequences) and is_process(column):
                    modes += _list_presence_tests(column)
                yield from (_Tally(subject, (mode,), witness, tuple(ties.values())) for mode in modes)
        elif subject.form is Form.LED or (subject.form is Form.MESSAGE and subject.declared_name in sent):
            # The owner's variables may have changed since, so only its identity and the subject's numbers remain.
            addressed = [condition for (own, _), condition in ties.items() if own == 1]
            for vote in votes:
                pairs = list(product(_list_numbers(vote), _list_numbers(subject)))
                same = [
                    [equality(own, other)] for own, other in pairs if may_equal(protocol, (vote, own), (subject, other))
                ]
                yield from (_Tally(subject, (), vote, (*addressed, *item)) for item in (same if pairs else [[]]))


def _list_consequences(protocol: Protocol, variable: str) -> list[ir.Statement]:
    """Return the statements that follow a test of a set.

    A process that appoints another may remember its victory first, so a test of what it has remembered counts too.
    """
    effects = list_effects(protocol)
    tested = {variable}
    while True:
        following = (item for item in effects if tested & {read.variable for read in find_nodes(item.tests, ir.Read)})
        consequences: list[ir.Statement] = [item.statement for item in following]
        remembered = {item.variable for item in consequences if isinstance(item, ir.Assign)}
        if remembered <= tested or _makes_leader(protocol, consequences):
            return consequences
        tested |= remembered


def _makes_leader(protocol: Protocol, statements: Sequence[ir.Statement]) -> bool:
    """Return whether one of the statements assigns a variable of the leader condition, or the spec has no leader."""
    if protocol.leader is None:
        return True
    roles = {name for _, name in find_reads(protocol, protocol.leader.condition)}
    return any(isinstance(item, ir.Assign) and item.variable in roles for item in statements)


def _list_presence_tests(column: ir.Expression) -> list[ir.Expression]:
    is_optional = isinstance(column.type, OptionType)
    return [ir.Compare(ir.Comparison.DIFFERENT, column, ir.Constant(None, column.type))] if is_optional else []


def _list_numbers(fact: Fact) -> list[ir.Expression]:
    return [column for column in fact.columns if comparison_sort(column.type) == WIDE]


def _iter_quorum_tests(protocol: Protocol, owner: ir.Local, voters: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the spec's predicates on sets, as evaluated by `owner`, applied to `voters`."""
    if (weakest := build_weakest_test(protocol, voters)) is not None:
        yield weakest
    for definition in _list_used_definitions(protocol):
        is_predicate = definition.body.type == BOOL and [local.type for local in definition.parameters] == [voters.type]
        if is_predicate and definition.kind in (None, kind_of(owner.type)):
            yield ir.Apply(definition.name, None if definition.kind is None else owner, (voters,), BOOL)


@lru_cache(maxsize=4)
def _list_used_definitions(protocol: Protocol) -> tuple[ir.Definition, ...]:
    """Omit the definitions that nothing calls any more, because their majority tests were rewritten."""
    code = walk_with_callees(protocol, (protocol.handlers, protocol.properties, protocol.leader))
    used = {node.definition for node in code if isinstance(node, ir.Apply)}
    return tuple(item for item in protocol.definitions if item.name in used or item.name.partition(":")[0] == QUORUM)


def _iter_elected_by_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield the `elected by` condition for past leaders, with the token that they led with."""
    leader = protocol.leader
    if leader is None or leader.elected_by is None:
        return
    (led,) = (fact for fact in list_fact_types(protocol) if fact.form is Form.LED)
    voters = substitute_self(substitute_part(leader.elected_by, leader.token, led.bound[1]), led.bound[0])
    for is_quorum in _iter_quorum_tests(protocol, led.bound[0], voters):
        role = "a quorum records the election of every past leader"
        yield Lemma(make_universal_implication([led], [], is_quorum), "election is recorded", role, is_deep=True)


def _iter_appointment_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that every leader was appointed by a message from the process that counted the votes."""
    leader = protocol.leader
    if leader is None:
        return
    roles = {name for _, name in find_reads(protocol, leader.condition)}
    effects = list_effects(protocol)
    collections = (effect.statement for effect in list_collections(protocol))
    counted = dict.fromkeys(item.variable for item in collections if isinstance(item, ir.Assign))
    consequences = [
        *(effect.statement for effect in effects if contains_node(effect.tests, ir.Apply)),
        *(statement for variable in counted for statement in _list_consequences(protocol, variable)),
    ]
    announced = {item.message for item in consequences if isinstance(item, ir.Send | ir.Broadcast)}
    # If a process counts its own votes, one vote that names it would pass for a quorum in a small world.
    is_appointed = not _makes_leader(protocol, consequences)
    appointments = {
        effect.trigger.message
        for effect in effects
        if effect.trigger is not None and isinstance(effect.statement, ir.Assign) and effect.statement.variable in roles
    }
    (led,) = (fact for fact in list_fact_types(protocol) if fact.form is Form.LED)
    for message in list_fact_types(protocol, 1):
        is_appointment = message.form is Form.MESSAGE and message.declared_name in announced & appointments
        for number in _list_numbers(message) if is_appointment and message.bound[1].type == led.bound[0].type else ():
            addressed = [equality(message.bound[1], led.bound[0]), equality(number, led.bound[1])]
            named = [item for item in message.bound[2:] if is_appointed and process_in(item.type) == led.bound[0].type]
            for same in (addressed, *([*addressed, equality(item, led.bound[0])] for item in named)):
                is_sent = message.quantified(ir.Quantifier.EXISTS, conjoin_expressions(same))
                role = f"every past or present leader was sent a {message.declared_name}"
                yield Lemma(make_universal_implication([led], [], is_sent), "leader was appointed", role)


def iter_unique_leader_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield `one_leader_per_token` as a lemma, on which any clause may depend.

    Clauses about a lease would otherwise repeat the argument about votes, and solvers fail to combine two quorums.
    """
    for first, second in zip(list_fact_types(protocol), list_fact_types(protocol, 1), strict=True):
        if first.form is Form.LED:
            same_process, same_token = map(equality, first.bound, second.bound)
            expression = make_universal_implication([first, second], [same_token], same_process)
            yield Lemma(expression, "leader is unique", "no two processes have led with the same token")


def iter_deadline_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a timer fires in time, if its clock has room to count further."""
    for fact in (fact for fact in list_fact_types(protocol) if fact.form is Form.PROCESS):
        for column in fact.columns:
            if isinstance(column.type, ClockType) and (clock := column.type.clock).longest < clock.top:
                in_time = ir.Compare(ir.Comparison.LESS_EQUAL, column, ir.Constant(clock.longest, NAT))
                role = f"the {clock.timer} timer is never overdue"
                yield Lemma(make_universal_implication([fact], [], in_time), f"{clock.timer} fires in time", role)


def iter_armed_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a timer from which another one counts is armed in some mode, as the reset requires."""
    for fact in (fact for fact in list_fact_types(protocol) if fact.form is Form.PROCESS):
        resets = find_nodes(list_bodies(protocol, fact.declared_name), ir.Reset)
        variables = (column for column in fact.columns if isinstance(column, ir.Read))
        modes = [has_value(column, value) for column in variables for value in list_mode_values(column)]
        for timer, mode in product(dict.fromkeys(reset.since for reset in resets if reset.since), modes):
            expression = make_universal_implication([fact], [mode], ir.IsArmed(fact.bound[0], timer))
            yield Lemma(expression, f"{timer} is armed", f"the {timer} timer is running")


def iter_constant_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that messages satisfy their receivers' assertions, and that founders agree."""
    facts, others = list_fact_types(protocol), list_fact_types(protocol, 1)
    effects = list_effects(protocol)
    for effect in effects:
        if isinstance(effect.statement, ir.Assert) and effect.trigger is not None:
            trigger = effect.trigger
            fact = next(fact for fact in facts if fact.form is Form.MESSAGE and fact.declared_name == trigger.message)
            fields: dict[ir.Local, ir.Expression] = dict(
                zip((trigger.sender, *trigger.parameters), (fact.bound[0], *fact.bound[2:]), strict=True)
            )
            for asserted in conjuncts(effect.statement.condition):
                if set(list_free_locals(asserted)) <= fields.keys():
                    condition = substitute_self(substitute_locals(asserted, fields), fact.bound[1])
                    role = f"every {fact.declared_name} satisfies its receiver's assertion"
                    yield Lemma(
                        fact.quantified(ir.Quantifier.FORALL, condition), f"{fact.declared_name} is valid", role
                    )
    for fact, other in zip(facts, others, strict=True):
        for variable in protocol.kind(fact.declared_name).variables if fact.form is Form.PROCESS else ():
            if variable.founders:
                same = equality(*(ir.Read(item.bound[0], variable.name, variable.type) for item in (fact, other)))
                role = f"all processes have the same {variable.name}"
                yield Lemma(make_universal_implication([fact, other], [], same), f"same {variable.name}", role)
