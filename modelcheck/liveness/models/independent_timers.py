"""Find the timers that only `on start` and their own timeout handlers reset.

A timer that a message can reset, as a heartbeat does, need not fire while such messages keep arriving. If those
messages change nothing else, they leave no step in the graph that would show this.
"""

from collections import defaultdict

from oneleader.modelcheck.native.states.labels import Action, ActionKind
from oneleader.spec.lowering.indexed_timers import find_reset_timers, get_index
from oneleader.spec.protocol import (
    Assign,
    Call,
    Constant,
    Expression,
    Handler,
    Let,
    Local,
    OnStart,
    OnTimeout,
    Protocol,
)
from oneleader.spec.traversal import walk_with_callees


def find_independent_timers(protocol: Protocol) -> frozenset[tuple[str, str]]:
    """Return the independent timers, as pairs of process type and timer name."""
    shared = {
        (handler.kind, timer)
        for handler in protocol.handlers
        for timer in find_reset_timers(protocol, handler.kind, handler.body)
        if handler.event not in (OnStart(), OnTimeout(timer)) or _resets_other_element(protocol, handler)
    }
    return frozenset((kind.name, timer.name) for kind in protocol.kinds for timer in kind.timers) - shared


def _resets_other_element(protocol: Protocol, handler: Handler) -> bool:
    """Return whether the timeout of one element of an indexed timer may reset another one."""
    if (index := get_index(protocol, handler)) is None:
        return False
    maps = {item.name for item in protocol.kind(handler.kind).variables if OnTimeout(item.arms or "") == handler.event}
    keys, values = list[Expression | None](), defaultdict[int, list[Expression]](list)
    for node in walk_with_callees(protocol, handler.body):
        match node:
            case Assign(variable, key, Constant(True)) if variable in maps:
                keys.append(key)
            case Let(local, value):
                values[local.identity].append(value)
            case Call(procedure, arguments):
                for parameter, argument in zip(protocol.procedure(procedure).parameters, arguments, strict=True):
                    values[parameter.identity].append(argument)
            case _:
                pass

    def is_index(key: Expression | None) -> bool:
        if isinstance(key, Local) and key.identity in values:
            return all(map(is_index, values[key.identity]))
        return key == index

    return not all(map(is_index, keys))


def is_timeout_of(timers: frozenset[tuple[str, str]], action: Action) -> bool:
    """Return whether an action is a timeout of one of the timers."""
    return (
        action.sort is ActionKind.TIMEOUT
        and action.process is not None
        and (action.process.kind, action.name) in timers
    )
