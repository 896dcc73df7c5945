"""Generate the candidate lemmas for leases that do not rest on the promises of a quorum alone.

Such a lease relies on the message `delay`, may be overridden by a transfer, or is waited out by the next leader.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.relational.data_flow import list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    list_all_fact_types,
    list_collecting_sets,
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
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType, list_grants, list_timer_pairs
from oneleader.modelcheck.proof.invariants.relational.lease_transfer import (
    list_superseded_conditions,
    list_transfer_messages,
)
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.encode.message_ages import list_timed_messages, make_clock_bound
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.protocol import Protocol, TimerClock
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


def iter_succession_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that a forced election follows a transfer, and that a replaced leader gets no lease."""
    leader = protocol.leader
    if leader is None or not isinstance(leader.token, ir.Read):
        return
    for transfer in list_fact_types(protocol, 1):
        if transfer.form is Form.MESSAGE and transfer.declared_name in list_transfer_messages(protocol):
            yield from _iter_forced_lemmas(protocol, transfer)
    yield from _Succession(protocol, leader).iter_lemmas()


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


class _Succession:
    """The lemmas about a holder that another leader has replaced, although the holder does not know it yet."""

    def __init__(self, protocol: Protocol, leader: ir.Leader) -> None:
        self._protocol, self._token = protocol, leader.token
        name = f"{Form.PROCESS.value}/{leader.kind}"
        self._holder, self._successor = (
            next(fact for fact in list_fact_types(protocol, place) if fact.name == name) for place in (0, 2)
        )
        self._member = make_variable(Purpose.LEMMA_MEMBER, "m", self._holder.bound[0].type)
        self._waits = [
            pair
            for pair in list_timer_pairs(protocol)
            if pair.promise.kind == pair.lease.kind == leader.kind and not list_grants(protocol, pair.first)
            if pair.promise.index is None
        ]
        """The pairs in which a new leader may wait until the lease of its predecessor has expired."""

    def iter_lemmas(self) -> Iterator[Lemma]:
        holder, successor = self._holder, self._successor
        superseded = list_superseded_conditions(self._protocol, holder.bound[0])
        is_ahead = self._is_ahead(self._member)
        if not superseded and not self._waits:
            return
        (led,) = (fact for fact in list_fact_types(self._protocol) if fact.form is Form.LED)
        reached = ir.Compare(ir.Comparison.GREATER_EQUAL, substitute_self(self._token, self._member), led.bound[1])
        yield from self._iter_quorum_lemmas([led], [], [reached], "token is reached", "a quorum has reached each token")
        role = "a quorum is ahead of a replaced leader, and has not answered its current round"
        for mode, is_silent in self._iter_rounds():
            signs = [([holder], [sign]) for sign in superseded]
            signs += [
                ([holder, successor], [self._is_ahead(successor.bound[0]), *sign]) for sign in self._iter_waited(mode)
            ]
            for facts, sign in signs:
                yield from self._iter_quorum_lemmas(facts, [mode, *sign], [is_ahead, *is_silent], "round is lost", role)

    def _is_ahead(self, process: ir.Local) -> ir.Expression:
        tokens = (substitute_self(self._token, item) for item in (process, self._holder.bound[0]))
        return ir.Compare(ir.Comparison.GREATER, *tokens)

    def _iter_waited(self, mode: ir.Expression) -> Iterator[list[ir.Expression]]:
        """Yield the conditions that a successor began to wait before the holder's round began, or has finished."""
        successor = self._successor
        for pair in self._waits:
            waiting, running = _read_clock(successor, pair.promise), _read_clock(self._holder, pair.lease)
            if not isinstance(mode, ir.IsArmed) or mode.timer == pair.lease.timer:
                yield [ir.Compare(ir.Comparison.GREATER, waiting, running)]
        for promise in dict.fromkeys(pair.promise for pair in self._waits):
            has_expired = ir.Not(ir.IsArmed(successor.bound[0], promise.timer))
            for column in (column for column in successor.columns if isinstance(column, ir.Read)):
                yield from ([has_value(column, value), has_expired] for value in list_mode_values(column))

    def _iter_rounds(self) -> Iterator[tuple[ir.Expression, list[ir.Expression]]]:
        """Yield a condition that the holder collects grants, with the conditions that a process has given it none."""
        protocol, holder, member = self._protocol, self._holder.bound[0], self._member
        for grant in list_all_fact_types(protocol, 1):
            if grant.form is not Form.MESSAGE or grant.request is None or not grant.is_current_grant:
                continue
            if not grant.bound[0].type == grant.bound[1].type == holder.type:
                continue
            superseded = list_superseded_conditions(protocol, grant.request.bound[0])
            flags = tuple(flag for flag in grant.flags if grant.columns[flag[0]] not in superseded)
            link = conjoin_expressions([equality(grant.bound[0], member), equality(grant.bound[1], holder)])
            is_not_sent = replace(grant, flags=flags).quantified(ir.Quantifier.FORALL, ir.Not(link))
            for name, mode in product(list_collecting_sets(protocol, grant.declared_name), self._list_modes(grant)):
                is_counted = ir.Member(member, ir.Read(holder, name, everyone(member).type))
                yield mode, [ir.Not(is_counted), is_not_sent]

    def _list_modes(self, grant: Fact) -> list[ir.Expression]:
        """Return that the timer of a round runs, or else the flags and roles that are tested before a grant counts."""
        protocol, name = self._protocol, grant.declared_name
        timers = (column for at, _ in grant.flags if isinstance(column := grant.columns[at], ir.IsArmed))
        if running := [replace(column, process=self._holder.bound[0]) for column in timers]:
            return [*running]
        tests = tuple(item.tests for item in list_effects(protocol) if item.trigger and item.trigger.message == name)
        tested = {variable for _, variable in find_reads(protocol, tests)}
        columns = (item for item in self._holder.columns if isinstance(item, ir.Read) and item.variable in tested)
        return [has_value(column, value) for column in columns for value in list_mode_values(column)]

    def _iter_quorum_lemmas(
        self, facts: list[Fact], premises: list[ir.Expression], conditions: list[ir.Expression], name: str, role: str
    ) -> Iterator[Lemma]:
        domain = everyone(self._member)
        members = ir.Comprehension(self._member, domain, conjoin_expressions(conditions), domain.type)
        tests = list_quorum_tests(self._protocol, (self._protocol.routines, self._protocol.properties))
        applicable = (test for test in tests if test.arguments[0].type == domain.type)
        for is_quorum in dict.fromkeys(replace(test, arguments=(members,)) for test in applicable):
            yield Lemma(make_universal_implication(facts, premises, is_quorum), name, role)


def _read_clock(process: Fact, clock: TimerClock) -> ir.Read:
    return next(item for item in process.columns if isinstance(item, ir.Read) and item.variable == clock.variable)
