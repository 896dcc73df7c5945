"""Warn about a `confirmed by` clause that can never be satisfied.

A deployed node counts only replies to messages that it sent as leader. A conservative data-flow analysis finds the
handlers after which a process may be leader.
"""

from collections.abc import Iterator

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import Value

type _Fact = tuple[str, Value]
"""A variable of the process itself, and its value."""


def find_unanswered_confirmations(protocol: Protocol) -> Iterator[Diagnostic]:
    """Warn if the confirming message is never sent in reply to a message from a leader.

    A handler counts as a leader's unless the process is certain not to be leader afterwards.
    """
    leader = protocol.leader
    if leader is None or leader.confirmed_by is None:
        return
    message = leader.confirmed_by.message
    requests = {
        handler.event.message
        for handler in protocol.handlers
        if isinstance(handler.event, ir.OnMessage) and message in _collect_sent_messages(protocol, handler)
    }
    facts = tuple(_extract_facts(leader.condition))
    leader_handlers = (
        candidate
        for candidate in protocol.handlers
        if candidate.kind == leader.kind and _may_lead(protocol, candidate, facts)
    )
    if not any(requests & _collect_sent_messages(protocol, handler) for handler in leader_handlers):
        yield Diagnostic(
            "W0613",
            f"`{message}` is not a reply to anything that a leader sends, so leadership can never be confirmed",
            leader.confirmed_by.span,
            "never counted",
            'send heartbeats as the leader, and name their reply here; see "Heartbeats" in docs/reference/language.md',
        )


def _collect_sent_messages(protocol: Protocol, handler: ir.Handler) -> set[str]:
    """Return the names of the messages that a handler may send, including through procedures."""
    nodes = walk_with_callees(protocol, handler.body)
    return {node.message for node in nodes if isinstance(node, ir.Send | ir.Broadcast)}


def _extract_facts(condition: ir.Expression | None) -> Iterator[_Fact]:
    """Yield the facts that a condition implies, from conjuncts like `role == leader`, `leads` and `not leads`."""
    match condition:
        case ir.Logical(connective=ir.Connective.AND, left=left, right=right):
            yield from _extract_facts(left)
            yield from _extract_facts(right)
        case ir.Compare(comparison=ir.Comparison.EQUAL, left=ir.Read(ir.Self(), variable), right=ir.Constant(value)):
            yield variable, value
        case ir.Read(ir.Self(), variable):
            yield variable, True
        case ir.Not(ir.Read(ir.Self(), variable)):
            yield variable, False
        case _:
            pass


def _may_lead(protocol: Protocol, handler: ir.Handler, facts: tuple[_Fact, ...]) -> bool:
    """Return whether each fact of the leader condition may hold after the handler."""
    return all(
        _may_hold_after(protocol, handler.body, fact, _is_consistent_with(handler.guard, fact)) for fact in facts
    )


def _is_consistent_with(guard: ir.Expression | None, fact: _Fact) -> bool:
    """Return whether the guard may be true when `fact` holds."""
    match guard:
        case ir.Logical(connective=ir.Connective.AND, left=left, right=right):
            return _is_consistent_with(left, fact) and _is_consistent_with(right, fact)
        case ir.Compare(
            comparison=ir.Comparison.DIFFERENT, left=ir.Read(ir.Self(), variable), right=ir.Constant(value)
        ):
            return (variable, value) != fact
        case _:
            return all(variable != fact[0] or value == fact[1] for variable, value in _extract_facts(guard))


def _may_hold_after(protocol: Protocol, body: tuple[ir.Statement, ...], fact: _Fact, before: bool) -> bool:
    """Return whether `fact` may hold after `body`, given whether it may hold before."""
    may_hold = before
    for statement in body:
        match statement:
            case ir.Assign(variable=variable, value=value) if variable == fact[0]:
                may_hold = not isinstance(value, ir.Constant) or value.value == fact[1]
            case ir.Call(procedure=procedure):
                may_hold = _may_hold_after(protocol, protocol.procedure(procedure).body, fact, may_hold)
            case ir.If(arms=arms):
                outcomes = [_may_hold_after(protocol, arm.body, fact, may_hold) for arm in arms]
                may_hold = any(outcomes) or (may_hold and arms[-1].condition is not None)
            case ir.For(body=inner):
                may_hold = may_hold or _may_hold_after(protocol, inner, fact, may_hold)
            case _:
                pass
    return may_hold
