"""Find the timers with which a leader renews its lease, and those that have another purpose."""

from collections.abc import Iterable

from oneleader.spec.protocol import Broadcast, Handler, OnMessage, OnTimeout, Protocol, Reset, Send, Timer
from oneleader.spec.traversal import find_nodes, list_bodies, walk_with_callees


def find_other_timers(protocol: Protocol, kind: str) -> tuple[str, ...]:
    """Return the timers of a process type that neither measure nor renew its lease. Without a lease, there are none.

    A timer renews the lease if it sends a message whose reply confirms leadership or resets the `until` timer. If no
    timer gets such a reply directly, every timer that sends a message may renew the lease.
    """
    leader = protocol.leader
    if leader is None or leader.kind != kind:
        return ()
    measuring: set[str] = set()
    replies: set[str] = set()
    if leader.confirmed_by is not None:
        measuring.add(leader.confirmed_by.timer)
        replies.add(leader.confirmed_by.message)
    resets = (reset for body in list_bodies(protocol, kind) for reset in find_nodes(body, Reset))
    origins = {reset.since for reset in resets if reset.timer == leader.until and reset.since is not None}
    if leader.until is not None and origins:
        measuring |= {leader.until, *origins}
        replies |= {
            handler.event.message
            for handler in protocol.handlers
            if handler.kind == kind and isinstance(handler.event, OnMessage)
            for node in walk_with_callees(protocol, handler.body)
            if isinstance(node, Reset) and node.timer == leader.until
        }
    if not measuring:
        return ()
    requests = {
        timer.name: _find_sent(protocol, _list_timeout_handlers(protocol, kind, timer.name))
        for timer in protocol.kind(kind).timers
        if timer.name not in measuring
    }
    renewing = {timer for timer, sent in requests.items() if replies & _find_replies(protocol, sent)}
    return tuple(timer for timer, sent in requests.items() if (timer not in renewing if renewing else not sent))


def find_heartbeat_timer(protocol: Protocol) -> Timer | None:
    """Return the shortest timer at which a leader asks for confirmation, if there is one."""
    leader = protocol.leader
    if leader is None or leader.confirmed_by is None:
        return None
    heartbeats = set(list_answered(protocol, leader.confirmed_by.message))
    timers = (
        timer
        for timer in protocol.kind(leader.kind).timers
        if heartbeats & _find_sent(protocol, _list_timeout_handlers(protocol, leader.kind, timer.name))
    )
    return min(timers, key=lambda timer: timer.high, default=None)


def list_answered(protocol: Protocol, answer: str) -> list[str]:
    """Return the messages whose handlers can send the message `answer`."""
    answering = (handler.event for handler in protocol.handlers if answer in _find_sent(protocol, [handler]))
    return list(dict.fromkeys(event.message for event in answering if isinstance(event, OnMessage)))


def _list_timeout_handlers(protocol: Protocol, kind: str, timer: str) -> list[Handler]:
    return [handler for handler in protocol.handlers if (handler.kind, handler.event) == (kind, OnTimeout(timer))]


def _find_replies(protocol: Protocol, requests: set[str]) -> set[str]:
    """Return the messages that the handlers of `requests` can send."""
    return _find_sent(
        protocol,
        (
            handler
            for handler in protocol.handlers
            if isinstance(handler.event, OnMessage) and handler.event.message in requests
        ),
    )


def _find_sent(protocol: Protocol, handlers: Iterable[Handler]) -> set[str]:
    nodes = walk_with_callees(protocol, tuple(handler.body for handler in handlers))
    return {node.message for node in nodes if isinstance(node, Send | Broadcast)}
