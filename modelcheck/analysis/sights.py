"""What a property sees of the process that it is about, and what of all others."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM, TOKEN_NEVER_GOES_BACKWARDS, Checked
from oneleader.spec.lint import nodes, reads
from oneleader.spec.own_quorum import is_own_quorum
from oneleader.spec.protocol import Apply, Armed, Led, Protocol, Read, Self, Underway, Up

Places = frozenset[tuple[str, str]]
"""Variables and timers by kind and name; `up` stands for whether a process is up."""


@dataclass(frozen=True)
class Sight:
    """The property is asked of each process of the kind `about`, or once. `own` is all that it reads; `others` is what
    it may read of another process than that one. Messages and who has led are not listed: it may see them all,
    unless it `is_alone`: then it sees nothing of another process."""

    about: str | None
    own: Places
    others: Places
    is_alone: bool = False


def sight_of(protocol: Protocol, item: Checked) -> Sight:
    if item.declared is not None:
        return _sight(protocol, item.declared.about, (item.declared.expression,))
    leader = protocol.leader
    if leader is None or item.name not in (TOKEN_NEVER_GOES_BACKWARDS, LEADER_HOLDS_QUORUM):
        return Sight(None, frozenset(), frozenset())
    parts: tuple[object, ...] = (leader.condition, leader.token)
    if item.name == LEADER_HOLDS_QUORUM and leader.elected_by is not None:
        parts = (leader.condition, is_own_quorum(protocol, leader.elected_by) or leader.elected_by)
    found = _sight(protocol, leader.kind, parts)
    return Sight(found.about, found.own | {(leader.kind, "up")}, found.others, found.is_alone)


def _sight(protocol: Protocol, about: str | None, parts: tuple[object, ...]) -> Sight:
    own = frozenset(reads(protocol, parts))
    if about is None:
        return Sight(None, own, own)
    others = frozenset(_of_others(protocol, parts))
    return Sight(about, own, others, not others and not _sees_history(protocol, parts))


def _sees_history(protocol: Protocol, parts: tuple[object, ...]) -> bool:
    return any(
        isinstance(part, Led | Underway)
        or (isinstance(part, Apply) and _sees_history(protocol, (protocol.definition(part.definition).body,)))
        for part in nodes(parts)
    )


def _of_others(protocol: Protocol, parts: tuple[object, ...]) -> Iterator[tuple[str, str]]:
    for part in nodes(parts):
        if isinstance(part, Read | Armed | Up) and not isinstance(part.process, Self):
            yield from reads(protocol, (part,))
        elif isinstance(part, Apply):
            body = (protocol.definition(part.definition).body,)
            is_mine = part.process is None or isinstance(part.process, Self)
            yield from _of_others(protocol, body) if is_mine else reads(protocol, body)
