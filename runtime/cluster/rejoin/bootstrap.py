"""The rules of founding a cluster, as pure functions.

A node with an empty state takes no step until it has rejoined, or knows that at some instant every member had an empty
state, including the node's own present one. Nothing that happened before that instant is remembered anywhere.

The node finds such an instant with a *double collect*. It draws a nonce whenever it learns of a new birth, and waits
until every peer has echoed that nonce with the same birth and a state that is still empty. A state never becomes empty
again, so all of them were empty when the nonce was drawn.

The first founder's state is no longer empty, so it passes on the births that it has collected. A node that finds its
own birth among them is a founder too. Any other node has lost its state since, and must rejoin.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

import msgspec
from msgspec.structs import replace

from oneleader.runtime.protocol.notes import Founding, Report
from oneleader.runtime.protocol.process import Name


class Census(msgspec.Struct, frozen=True):
    """What a node with an empty state has learned since it started."""

    nonce: int
    births: Mapping[Name, int] = {}
    """The birth that each peer last reported. All of them were reported before `nonce` was drawn."""
    empty: frozenset[Name] = frozenset()
    """The peers that have echoed `nonce` with an empty state."""


def receive(census: Census, peer: Name, report: Report, fresh_nonce: int) -> Census:
    """Handle a report, and start to collect again if it has a new birth."""
    if census.births.get(peer) != report.birth:
        return Census(fresh_nonce, {**census.births, peer: report.birth})
    if report.is_empty and report.echo == census.nonce:
        return replace(census, empty=census.empty | {peer})
    return census


def conclude(
    census: Census, peers: Collection[Name], me: Name, birth: int, *, follows_clock: bool = False
) -> Founding | None:
    """Return the founding if all `peers` were empty at one instant, otherwise None.

    With `follows_clock`, its floor is the latest birth in microseconds. Several nodes can conclude at once, and they
    must start in the same term: a candidate might never catch up with a term that is thousands ahead of its own.
    """
    if not census.empty.issuperset(peers):
        return None
    births = {me: birth} | {peer: census.births[peer] for peer in peers}
    return Founding(tuple(births.items()), max(births.values()) // 1000 if follows_clock else 0)


def find_own_founding(report: Report, me: Name, birth: int) -> Founding | None:
    """Return the founding in `report` if the state with this `birth` took part in it, otherwise None."""
    return report.founding if report.founding is not None and (me, birth) in report.founding.births else None
