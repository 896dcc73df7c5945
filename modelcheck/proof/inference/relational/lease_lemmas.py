"""Generate the candidate lemmas for a lease that relies on the message `delay`, or that a transfer may override."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.encode.message_ages import list_timed_messages, make_clock_bound
from oneleader.modelcheck.proof.inference.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.inference.relational.data_flow import list_effects, list_quorum_tests
from oneleader.modelcheck.proof.inference.relational.derived_facts import list_all_fact_types, list_collecting_sets
from oneleader.modelcheck.proof.inference.relational.fact import (
    WIDE,
    Fact,
    Form,
    comparison_sort,
    everyone,
    has_value,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.inference.relational.lease_timers import ClockType
from oneleader.modelcheck.proof.inference.relational.lease_transfer import (
    list_superseded_conditions,
    list_transfer_messages,
)
from oneleader.modelcheck.proof.inference.relational.lemmas import UNBOUND_IDENTITY, Lemma, make_universal_implication
from oneleader.spec import protocol as ir
from oneleader.spec.clock_limits import NOT_ARMED
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, find_reads, substitute_part, substitute_self
from oneleader.spec.types import NAT, NumberType


def iter_delay_lemmas(protocol: Protocol, faults: tuple[ir.Fault, ...]) -> Iterator[Lemma]:
    """Yield lemmas stating that a message arrives before a timer of its sender has run for longer than the delay."""
    for timed in list_timed_messages(protocol, faults):
        name, timer, bound = timed.message.name, timed.clock.timer, make_clock_bound(timed, timed.delay)
        (read,) = find_nodes(bound, ir.Read)
        clock = replace(read, type=ClockType(NOT_ARMED, timed.clock.top, timed.clock))
        role = f"a {name} message is in flight only shortly after a reset of the {timer} timer"
        yield Lemma(substitute_part(bound, read, clock), f"{name} arrives in time", role, is_assumed=True)


def iter_transfer_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a forced election follows a transfer, and that a superseded leader gets no lease."""
    for transfer in list_fact_types(protocol, 1):
        if transfer.form is Form.MESSAGE and transfer.declared_name in list_transfer_messages(protocol):
            yield from _iter_forced_lemmas(protocol, transfer)
    for owner in (fact for fact in list_fact_types(protocol) if fact.form is Form.PROCESS):
        for is_superseded in list_superseded_conditions(protocol, owner.bound[0]):
            yield from _iter_superseded_lemmas(protocol, owner, is_superseded)


def _iter_forced_lemmas(protocol: Protocol, transfer: Fact) -> Iterator[Lemma]:
    """Yield lemmas stating that a request that answers a transfer is for the term after that of the transfer."""
    name = transfer.declared_name
    statements = (item.statement for item in list_effects(protocol) if item.trigger and item.trigger.message == name)
    sent = {item.message for item in statements if isinstance(item, ir.Send | ir.Broadcast)}
    for request in list_all_fact_types(protocol):
        if request.form is not Form.MESSAGE or request.declared_name not in sent or request.request is not None:
            continue
        for number, earlier in product(_list_numbers(request), _list_numbers(transfer)):
            following = ir.Arithmetic(ir.Operator.PLUS, earlier, ir.Constant(1, NAT), NumberType())
            exists = transfer.quantified(ir.Quantifier.EXISTS, ir.Compare(ir.Comparison.LESS_EQUAL, number, following))
            role = f"such a {request.declared_name} message follows a {name} message"
            yield Lemma(make_universal_implication([request], [], exists), f"{request.declared_name} from {name}", role)


def _list_numbers(fact: Fact) -> list[ir.Expression]:
    return [column for column in fact.columns if comparison_sort(column.type) == WIDE]


def _iter_superseded_lemmas(protocol: Protocol, owner: Fact, is_superseded: ir.Expression) -> Iterator[Lemma]:
    """Yield lemmas stating that a quorum has left a superseded process behind, without granting its current round."""
    assert protocol.leader is not None
    holder, member = owner.bound[0], ir.Local(UNBOUND_IDENTITY, "m", owner.bound[0].type)
    domain = everyone(member)
    is_ahead = ir.Compare(ir.Comparison.GREATER, *(substitute_self(protocol.leader.token, p) for p in (member, holder)))
    tests = list_quorum_tests(protocol, (protocol.routines, protocol.properties))

    def iter_lemmas(modes: list[ir.Expression], conditions: list[ir.Expression], role: str) -> Iterator[Lemma]:
        members = ir.Comprehension(member, domain, conjoin_expressions([is_ahead, *conditions]), domain.type)
        applicable = (test for test in tests if test.arguments[0].type == domain.type)
        for is_quorum in dict.fromkeys(replace(test, arguments=(members,)) for test in applicable):
            expression = make_universal_implication([owner], [*modes, is_superseded], is_quorum)
            yield Lemma(expression, "round is lost" if conditions else "leader is superseded", role)

    yield from iter_lemmas([], [], "a quorum is ahead of a superseded process")
    for grant in list_all_fact_types(protocol, 1):
        if grant.form is not Form.MESSAGE or grant.request is None or not grant.is_current_grant:
            continue
        overridden = list_superseded_conditions(protocol, grant.request.bound[0])
        current = replace(grant, flags=tuple(flag for flag in grant.flags if grant.columns[flag[0]] not in overridden))
        link = conjoin_expressions([equality(grant.bound[0], member), equality(grant.bound[1], holder)])
        for name in list_collecting_sets(protocol, grant.declared_name) if overridden else ():
            is_counted = ir.Member(member, ir.Read(holder, name, domain.type))
            is_silent = [ir.Not(is_counted), current.quantified(ir.Quantifier.FORALL, ir.Not(link))]
            role = f"a quorum is ahead of a superseded process, and has sent it no current {grant.declared_name}"
            for mode in _list_waiting_modes(protocol, owner, grant):
                yield from iter_lemmas([mode], is_silent, role)


def _list_waiting_modes(protocol: Protocol, owner: Fact, grant: Fact) -> list[ir.Expression]:
    """Return that the timer of a round runs, or else the flags and roles that are tested before a grant is counted."""
    timers = (column for at, _ in grant.flags if isinstance(column := grant.columns[at], ir.IsArmed))
    if running := [replace(column, process=owner.bound[0]) for column in timers]:
        return [*running]
    effects = (item for item in list_effects(protocol) if item.trigger and item.trigger.message == grant.declared_name)
    tested = {name for _, name in find_reads(protocol, tuple(item.tests for item in effects))}
    columns = (column for column in owner.columns if isinstance(column, ir.Read) and column.variable in tested)
    return [has_value(column, value) for column in columns for value in list_mode_values(column)]
