"""Derive fact types from the handlers, so that clauses about them stay short.

A message with flags often plays several roles, such as a pre-vote, a vote and a refusal. Each role becomes a fact type.
A reply that only identifies its request means little on its own, so it is also joined with that request.
A grant of a lease matters only while it is current, so it is joined with the receiver whose round it carries. The
same goes for a release.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import product
from math import prod

from oneleader.modelcheck.proof.invariants.relational.data_flow import is_ghost, iter_atoms, list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.fact import (
    WIDE,
    Fact,
    Form,
    comparison_sort,
    has_value,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_grants, list_timer_pairs, resets
from oneleader.modelcheck.proof.invariants.relational.lease_transfer import list_superseded_conditions
from oneleader.modelcheck.proof.trusted.effects import Effect, list_effects
from oneleader.spec.protocol import (
    Assert,
    Assign,
    Broadcast,
    Compare,
    Comparison,
    Constant,
    Expression,
    Handler,
    IsArmed,
    Local,
    Not,
    OnMessage,
    OnTimeout,
    Protocol,
    Read,
    Self,
    Send,
    SetOperation,
    TimerClock,
)
from oneleader.spec.traversal import find_nodes, find_reads, substitute_part, walk_nodes
from oneleader.spec.types import BOOL, BoolType, EnumType, MapType, SetType

REQUEST_PLACE_OFFSET = 10
"""The offset that gives a request other variables than any fact that is not joined."""
MAX_ROLES_PER_SEND = 16
"""The most combinations of flags that get their own fact types. Beyond that, a message is not split into roles."""


@lru_cache(maxsize=8)
def list_all_fact_types(protocol: Protocol, place: int = 0) -> tuple[Fact, ...]:
    """Return the basic and the derived fact types. Each value of `place` gives separate variables."""
    effects = list_effects(protocol)
    facts = list(list_fact_types(protocol, place))
    requests = {fact.declared_name: fact for fact in list_fact_types(protocol, place + REQUEST_PLACE_OFFSET)}
    derived: list[Fact] = []
    for fact in (fact for fact in facts if fact.form is Form.MESSAGE):
        tested = _list_tested_fields(protocol, fact, effects)
        for send in list_sends(protocol, fact.declared_name):
            for role in (role for fields in tested for role in _iter_roles(fact, send, fields)):
                derived.append(role)
                for answer in _trace_answer(protocol, send) if _may_be_collected(protocol, role) else ():
                    assert answer.trigger is not None
                    joins = _join_with_request(role, requests[answer.trigger.message], answer)
                    derived += [joined for joined in joins if _adds_to_reply(protocol, joined)]
                is_about_lease = _list_granted_leases(protocol, send) or is_release(protocol, fact.declared_name)
                if is_about_lease and len(role.flags) == _count_flags(fact, send, tested):
                    derived += _join_with_receiver(protocol, role, send, place)
    derived += _list_counted_grants(protocol, facts, derived)
    return tuple(dict.fromkeys((*facts, *derived)))


def list_request_joins(protocol: Protocol) -> list[Fact]:
    """Return the replies that are joined with their requests."""
    return [fact for fact in list_all_fact_types(protocol) if fact.request is not None and not fact.is_current_grant]


def list_collected_messages(protocol: Protocol) -> list[str]:
    """Return the messages whose senders some process collects, as a candidate collects votes."""
    return list(dict.fromkeys(effect.trigger.message for effect in list_collections(protocol) if effect.trigger))


def list_collections(protocol: Protocol) -> list[Effect]:
    """Return the assignments that record the sender of a message in a set or a map."""
    return [
        effect
        for effect in list_effects(protocol)
        if effect.trigger is not None and isinstance(effect.statement, Assign)
        if isinstance(protocol.kind(effect.handler.kind).variable(effect.statement.variable).type, SetType | MapType)
        if effect.trigger.sender in walk_nodes(effect.statement)
    ]


def _may_be_collected(protocol: Protocol, role: Fact) -> bool:
    """Return whether a role of a message has the flags under which its sender is collected, for a quorum if any."""
    counted = {name for _, name in find_reads(protocol, tuple(list_quorum_tests(protocol, protocol.routines)))}
    effects = [
        item for item in list_collections(protocol) if item.trigger and item.trigger.message == role.declared_name
    ]
    tallies = [item for item in effects if isinstance(item.statement, Assign) and item.statement.variable in counted]
    return any(set(role.flags) >= set(_list_required_flags(role, effect)) for effect in tallies or effects)


def _list_arguments(fact: Fact, send: Effect) -> list[tuple[int, Expression]]:
    """Return each argument of a send with the index of its column."""
    assert isinstance(send.statement, Send | Broadcast)
    fields = zip(fact.bound[2:], send.statement.arguments, strict=True)
    return [(fact.columns.index(field), argument) for field, argument in fields if field in fact.columns]


def _list_tested_fields(protocol: Protocol, fact: Fact, effects: Sequence[Effect]) -> list[frozenset[Local]]:
    """Return each set of a message's fields that its receiver tests before some effect or stores, and the empty set."""
    fields = {
        parameter: field
        for handler in protocol.handlers
        if isinstance(handler.event, OnMessage) and handler.event.message == fact.declared_name
        for parameter, field in zip(handler.event.parameters, fact.bound[2:], strict=True)
    }
    tested = (
        frozenset(fields[part] for part in walk_nodes(used) if isinstance(part, Local) and part in fields)
        for effect in effects
        for used in (effect.tests, effect.statement.value if isinstance(effect.statement, Assign) else ())
    )
    return list(dict.fromkeys((frozenset(), *tested)))


def _iter_roles(fact: Fact, send: Effect, fields: frozenset[Local]) -> Iterator[Fact]:
    """Yield a fact type for each combination of values that a send can give the flags among `fields`."""
    choices = []
    for at, argument in _list_arguments(fact, send):
        type_ = fact.columns[at].type
        if isinstance(type_, BoolType | EnumType) and fact.columns[at] in fields:
            every = type_.values if isinstance(type_, EnumType) else (False, True)
            values = [argument.value] if isinstance(argument, Constant) else every
            choices.append([(at, Constant(value, type_)) for value in values])
    if prod(map(len, choices)) > MAX_ROLES_PER_SEND:
        choices = []
    return (replace(fact, flags=flags) for flags in product(*choices))


def _list_granted_leases(protocol: Protocol, send: Effect) -> list[TimerClock]:
    """Return the timers that may rely on a message: its sender's promise outlasts them, or it starts a lease.

    The latter applies if contenders time a lease themselves, so that the sender makes no promise.
    """
    assert isinstance(send.statement, Send | Broadcast)
    message = protocol.message(send.statement.message)
    pairs = [pair for pair in list_timer_pairs(protocol, ignores_pauses=True) if pair.lease.kind == message.receiver]
    receivers = tuple(item for item in protocol.handlers if getattr(item.event, "message", None) == message.name)
    starts_lease = any(resets(protocol, receivers, pair.lease) for pair in pairs)
    leases = []
    for pair in pairs:
        grants = [grant.span for grant in list_grants(protocol, pair.first)]
        if send.statement.span in grants or (starts_lease and not grants):
            leases.append(pair.lease)
    return leases


def is_release(protocol: Protocol, name: str) -> bool:
    """Return whether a holder's message changes the state of a server but renews no promise, or ends one at a peer."""
    message = protocol.message(name)
    effects = [effect for effect in list_effects(protocol) if effect.trigger and effect.trigger.message == name]
    assigned = {effect.statement.variable for effect in effects if isinstance(effect.statement, Assign)}
    return any(
        (pair.lease.kind, pair.promise.kind) == (message.sender, message.receiver)
        and (bool(assigned) if message.sender != message.receiver else _ends_promise(protocol, effects, pair.promise))
        and not any(resets(protocol, effect.handler, pair.first) for effect in effects)
        for pair in list_timer_pairs(protocol)
    )


def _ends_promise(protocol: Protocol, effects: Sequence[Effect], promise: TimerClock) -> bool:
    """Return whether some effects do all that the expiry of a grantor's timer does, without a reply."""

    def list_assignments(among: Iterable[Effect]) -> set[tuple[str, Expression]]:
        statements = (item.statement for item in among if isinstance(item.statement, Assign))
        return {(item.variable, item.value) for item in statements if item.variable != promise.variable}

    expiry = list_assignments(item for item in list_effects(protocol) if item.handler.event == OnTimeout(promise.timer))
    is_silent = all(isinstance(effect.statement, Assign | Assert) for effect in effects)
    return bool(list_grants(protocol, promise) and expiry) and is_silent and expiry <= list_assignments(effects)


def _count_flags(fact: Fact, send: Effect, tested: Sequence[frozenset[Local]]) -> int:
    """Return the number of flags of the most specific roles of a send."""
    return max(len(role.flags) for fields in tested for role in _iter_roles(fact, send, fields))


def list_matched_fields(protocol: Protocol, message: str) -> list[tuple[int, str]]:
    """Return each field of a message that its receiver tests for equality with a variable, by index and name."""
    matched = []
    for effect in list_effects(protocol):
        if effect.trigger is not None and effect.trigger.message == message:
            for atom in (atom for test in effect.tests for atom in iter_atoms(test)):
                if isinstance(atom, Compare) and atom.comparison in (Comparison.EQUAL, Comparison.DIFFERENT):
                    matched += [
                        (effect.trigger.parameters.index(field), held.variable)
                        for field, held in ((atom.left, atom.right), (atom.right, atom.left))
                        if field in effect.trigger.parameters and isinstance(held, Read)
                    ]
    return list(dict.fromkeys(matched))


def _list_holder_fields(protocol: Protocol, message: str) -> list[int]:
    """Return the index of each field that a receiver compares with itself, to learn whether it is the holder."""
    fields = []
    for effect in list_effects(protocol):
        if effect.trigger is not None and effect.trigger.message == message:
            for test in find_nodes((effect.tests, effect.statement), Compare):
                sides = (test.left, test.right)
                is_equation = test.comparison in (Comparison.EQUAL, Comparison.DIFFERENT)
                if is_equation and any(isinstance(side, Self) for side in sides):
                    fields += [at for at, field in enumerate(effect.trigger.parameters) if field in sides]
    return list(dict.fromkeys(fields))


def _join_with_receiver(protocol: Protocol, grant: Fact, send: Effect, place: int) -> list[Fact]:
    """Join a grant with its receiver, on the fields that the receiver matches, while a timer of that round runs."""
    processes = (fact for fact in list_fact_types(protocol, place + REQUEST_PLACE_OFFSET) if fact.form is Form.PROCESS)
    receiver = next(fact for fact in processes if fact.bound[0].type == grant.bound[1].type)
    variables = {column.variable: at for at, column in enumerate(receiver.columns) if isinstance(column, Read)}
    matched = [
        (grant.columns.index(grant.bound[2 + at]), variable)
        for at, variable in list_matched_fields(protocol, grant.declared_name)
        if grant.bound[2 + at] in grant.columns and variable in variables
    ]
    named = (grant.columns.index(grant.bound[2 + at]) for at in _list_holder_fields(protocol, grant.declared_name))
    ties = ((1, 0), *((at, 0) for at in named), *((at, variables[variable]) for at, variable in matched))
    others = [column for at, column in enumerate(receiver.columns) if all(at != tied for _, tied in ties)]
    joined = replace(grant, columns=(*grant.columns, *others), request=receiver, ties=ties)
    identifiers = {variable for _, variable in matched}
    request = send.trigger.message if send.trigger is not None else None
    starting = {
        effect.handler
        for effect in list_effects(protocol)
        if effect.handler.kind == receiver.declared_name and not isinstance(effect.statement, Assert)
        if (
            effect.statement.variable in identifiers
            if isinstance(effect.statement, Assign)
            else effect.statement.message == request
        )
    }
    running = [
        joined.columns.index(IsArmed(receiver.bound[0], lease.timer))
        for lease in _list_granted_leases(protocol, send)
        if any(resets(protocol, handler, lease) for handler in starting)
    ]
    for is_superseded in list_superseded_conditions(protocol, receiver.bound[0]):
        joined = replace(joined, flags=(*joined.flags, (joined.columns.index(is_superseded), Constant(False, BOOL))))
    return [replace(joined, flags=(*joined.flags, (at, Constant(True, BOOL)))) for at in running] or [joined]


def _list_counted_grants(protocol: Protocol, facts: Sequence[Fact], derived: Sequence[Fact]) -> list[Fact]:
    """Restrict the sets that collect grants as the grants are restricted, if a transfer may override them."""
    counted = []
    for grant, members in product(derived, facts):
        owner = grant.request
        if owner is None or not grant.is_current_grant or not list_superseded_conditions(protocol, owner.bound[0]):
            continue
        if members.form is Form.MEMBER and members.declared_name in list_collecting_sets(protocol, grant.declared_name):
            columns = (*members.bound, *owner.columns[1:])
            tested = ((grant.columns[at], value) for at, value in grant.flags)
            flags = tuple((columns.index(column), value) for column, value in tested if column in owner.columns)
            counted.append(replace(members, columns=columns, flags=flags, request=owner, ties=((1, 0),)))
    return counted


def list_collecting_sets(protocol: Protocol, message: str) -> list[str]:
    """Return the sets that the receiver of a message adds to or removes from."""
    statements = (item.statement for item in list_effects(protocol) if item.trigger and item.trigger.message == message)
    growing = (item for item in statements if isinstance(item, Assign) and isinstance(item.value, SetOperation))
    return list(dict.fromkeys(item.variable for item in growing if not is_ghost(item.variable)))


def _trace_answer(protocol: Protocol, send: Effect) -> list[Effect]:
    """Return a send as an effect of each handler whose message it may answer.

    If a process stores a request and replies in a later step, the stored values are replaced by the request's fields.
    """
    if send.trigger is not None and send.trigger.sender in walk_nodes(send.statement):
        return [send]
    deferred: dict[Handler, Effect] = {}
    for store in list_effects(protocol):
        statement, trigger = store.statement, store.trigger
        if trigger is None or not isinstance(statement, Assign) or store.handler.kind != send.handler.kind:
            continue
        if statement.key is None and statement.value in (trigger.sender, *trigger.parameters):
            answer = deferred.get(store.handler, replace(store, statement=send.statement))
            for read in (read for read in find_nodes(send.statement, Read) if read.variable == statement.variable):
                answer = replace(answer, statement=substitute_part(answer.statement, read, statement.value))
            deferred[store.handler] = answer
    return [item for item in deferred.values() if item.trigger and item.trigger.sender in walk_nodes(item.statement)]


def _join_with_request(reply: Fact, request: Fact, send: Effect) -> list[Fact]:
    """Join a reply with the request that it answers, if it echoes some of the request's numbers.

    The request has the flags under which its handler reaches the `send`.
    """
    assert send.trigger is not None
    fields: dict[Expression, Expression] = dict(zip(send.trigger.parameters, request.bound[2:], strict=True))
    numbers = [column for column in request.columns if comparison_sort(column.type) == WIDE]
    echoed = [
        (at, request.columns.index(fields[argument]))
        for at, argument in _list_arguments(reply, send)
        if fields.get(argument) in numbers
    ]
    addressees = [at for at, argument in _list_arguments(reply, send) if argument == send.trigger.sender]
    if isinstance(send.statement, Send) and send.statement.receiver == send.trigger.sender:
        addressees.insert(0, 1)
    if not addressees or not echoed:
        return []
    flags = _list_required_flags(request, send)
    ties = ((0, 1), (addressees[0], 0), *echoed)
    others = [column for at, column in enumerate(request.columns) if all(at != tied for _, tied in ties)]
    return [replace(reply, columns=(*reply.columns, *others), request=replace(request, flags=flags), ties=ties)]


def _list_required_flags(message: Fact, effect: Effect) -> tuple[tuple[int, Constant], ...]:
    """Return the flags that a message must have for its handler to reach an effect."""
    assert effect.trigger is not None
    return tuple(
        (message.columns.index(field), values[0])
        for parameter, field in zip(effect.trigger.parameters, message.bound[2:], strict=True)
        if len(values := _list_possible_values(parameter, effect)) == 1
    )


def _list_possible_values(flag: Expression, effect: Effect) -> list[Constant]:
    """Return the values of a flag or an enumeration that the path to an effect does not rule out."""
    values = list_mode_values(flag)
    required = [value for value in values if has_value(flag, value) in effect.path]
    return required or [value for value in values if Not(has_value(flag, value)) not in effect.path]


def _adds_to_reply(protocol: Protocol, joined: Fact) -> bool:
    """Return whether a request has a number that its reply omits, or a kind that only its identifier reveals."""
    assert joined.request is not None
    numbers = sum(comparison_sort(column.type) == WIDE for column in joined.request.columns)
    echoed = len(joined.ties) - 2
    kinds = {send.trigger.message for send in list_sends(protocol, joined.declared_name) if send.trigger}
    return echoed < numbers or (echoed > 1 and (len(kinds) > 1 or bool(joined.request.flags)))


def list_sends(protocol: Protocol, message: str) -> list[Effect]:
    """Return the statements that send a message."""
    effects = list_effects(protocol)
    return [
        item for item in effects if isinstance(item.statement, Send | Broadcast) and item.statement.message == message
    ]
