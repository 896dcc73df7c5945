"""Find the timers that only `on start` and their own timeout handlers reset.

A timer that a message can reset, as a heartbeat does, need not fire while such messages keep arriving. If those
messages change nothing else, they leave no step in the graph that would show this.
"""

from __future__ import annotations

from oneleader.modelcheck.native.states.labels import Action, ActionKind
from oneleader.spec.protocol import OnStart, OnTimeout, Protocol, Reset
from oneleader.spec.traversal import walk_with_callees


def find_independent_timers(protocol: Protocol) -> frozenset[tuple[str, str]]:
    """Return the independent timers, as pairs of process type and timer name."""
    shared = {
        (handler.kind, node.timer)
        for handler in protocol.handlers
        for node in walk_with_callees(protocol, handler.body)
        if isinstance(node, Reset) and handler.event not in (OnStart(), OnTimeout(node.timer))
    }
    return frozenset((kind.name, timer.name) for kind in protocol.kinds for timer in kind.timers) - shared


def is_timeout_of(timers: frozenset[tuple[str, str]], action: Action) -> bool:
    """Return whether an action is a timeout of one of the timers."""
    return (
        action.sort is ActionKind.TIMEOUT
        and action.process is not None
        and (action.process.kind, action.name) in timers
    )
