"""Identify the election timer and the heartbeat timer of a spec."""

from collections.abc import Iterator, Mapping, Sequence

from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import walk_nodes


class TimerRolesError(Exception):
    """The timers to tune cannot be identified. The message explains why, or which option to pass."""


@immutable
class Roles:
    """The names of the timers to tune. `reason` explains how they were identified."""

    election: str
    heartbeat: str | None
    reason: str


def count_electors(protocol: Protocol, roles: Roles, sizes: Mapping[str, int]) -> int:
    """Return the number of processes that have the election timer."""
    return sum(sizes[kind.name] for kind in protocol.kinds if any(own.name == roles.election for own in kind.timers))


def infer_timer_roles(protocol: Protocol, election: str | None = None, heartbeat: str | None = None) -> Roles:
    """Return the given timers, and infer the missing ones from the spec.

    The election timer is the one within which leadership must be confirmed, or else the only one whose handler changes
    variables. The heartbeat is the only timer whose handler sends messages and changes no variables. Pass `none` as
    `heartbeat` if there is none.

    Raises:
        TimerRolesError: A name is invalid, the roles are ambiguous, or the spec has no leader or no timers.
    """
    timers = sorted({timer.name for kind in protocol.kinds for timer in kind.timers})
    if protocol.leader is None:
        raise TimerRolesError("the spec has no `leader` declaration, so failover cannot be measured")
    if not timers:
        raise TimerRolesError("the spec has no timers to tune")
    for option, name in (("--election-timer", election), ("--heartbeat-timer", heartbeat)):
        if name is not None and name not in timers and not (option == "--heartbeat-timer" and name == "none"):
            raise TimerRolesError(f"{option}: unknown timer `{name}`; the spec has {', '.join(timers)}")
    if election is not None and election == heartbeat:
        raise TimerRolesError(
            f"`{election}` cannot be both the election timer and the heartbeat timer; change --election-timer or "
            "--heartbeat-timer"
        )
    changing = [
        name
        for name in timers
        if any(_contains_statement(protocol, handler, ir.Assign) for handler in _list_handlers(protocol, name))
    ]
    elector, why = election, "it was set by --election-timer"
    if elector is None:
        confirmed = protocol.leader.confirmed_by
        if confirmed is not None:
            elector, why = confirmed.timer, "the spec's `confirmed by` clause names it"
        else:
            elector = _require_single(
                [name for name in changing if name != heartbeat], "--election-timer", timers, "starts elections"
            )
            why = f"only `{elector}` changes variables when it fires"
        if elector == heartbeat:
            raise TimerRolesError(
                f"--heartbeat-timer: `{elector}` is the election timer ({why}); choose another timer, or pass "
                "--election-timer"
            )
    if heartbeat == "none":
        return Roles(elector, None, f"{why}; --heartbeat-timer turned the heartbeat off")
    if heartbeat is not None:
        return Roles(elector, heartbeat, f"{why}; `{heartbeat}` was set by --heartbeat-timer")
    sending = [
        name
        for name in timers
        if name not in (*changing, elector)
        and any(
            _contains_statement(protocol, handler, ir.Send, ir.Broadcast) for handler in _list_handlers(protocol, name)
        )
    ]
    if not sending:
        return Roles(elector, None, f"{why}; there is no heartbeat, because no other timer just sends messages")
    beats = _require_single(sending, "--heartbeat-timer", timers, "is the heartbeat")
    return Roles(
        elector, beats, f"{why}; `{beats}` is the heartbeat, because it is the only timer that just sends messages"
    )


def _require_single(names: Sequence[str], option: str, timers: Sequence[str], role: str) -> str:
    if len(names) != 1:
        several = f"the candidates are {' and '.join(names)}" if names else "there is no obvious candidate"
        raise TimerRolesError(f"cannot tell which of the timers {', '.join(timers)} {role} ({several}); pass {option}")
    return names[0]


def _list_handlers(protocol: Protocol, timer: str) -> list[ir.Handler]:
    return [
        handler
        for handler in protocol.handlers
        if isinstance(handler.event, ir.OnTimeout) and handler.event.timer == timer
    ]


def _contains_statement(protocol: Protocol, handler: ir.Handler, *types: type[ir.Statement]) -> bool:
    return any(isinstance(node, types) for node in _walk_body(protocol, handler.body))


def _walk_body(protocol: Protocol, body: tuple[ir.Statement, ...]) -> Iterator[object]:
    """Yield all syntax nodes of a body and of the procedures that it calls. Procedures cannot be recursive."""
    for node in walk_nodes(body):
        yield node
        if isinstance(node, ir.Call):
            yield from _walk_body(protocol, protocol.procedure(node.procedure).body)
