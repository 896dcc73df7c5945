"""The rules of founding a cluster, as pure functions.

A node with an empty state takes no step until it has rejoined, or knows that at some instant every member had an empty
state, including the node's own present one. Nothing that happened before that instant is remembered anywhere.

The node finds such an instant with a *double collect*. It draws a nonce whenever it learns of a new birth, and waits
until every peer has echoed that nonce with the same birth and a state that is still empty. A state never becomes empty
again, so all of them were empty when the nonce was drawn.

The first founder's state is no longer empty, so it passes on the births that it has collected. A node that finds its
own birth among them is a founder too. Any other node has lost its state since, and must rejoin.

The echoes also carry the peers' times of day, which are therefore later than that instant. A cluster whose tokens come
from the clock is founded only if all clocks agree, and its first term is the latest time that two of them have reached.
"""

from collections.abc import Collection, Mapping

import msgspec
from msgspec.structs import replace

from oneleader.runtime.cluster.token_clock import TermScale, choose_time, explain_wrong_clocks
from oneleader.runtime.protocol.notes import Founding, Report
from oneleader.runtime.protocol.process import Name


class Census(msgspec.Struct, frozen=True):
    """What a node with an empty state has learned since it started."""

    nonce: int
    births: Mapping[Name, int] = {}
    """The birth that each peer last reported. All of them were reported before `nonce` was drawn."""
    empty: frozenset[Name] = frozenset()
    """The peers that have echoed `nonce` with an empty state."""
    times: Mapping[Name, int] = {}
    """The time of day in the latest of those echoes."""


def receive(census: Census, peer: Name, report: Report, fresh_nonce: int) -> Census:
    """Handle a report, and start to collect again if it has a new birth."""
    if census.births.get(peer) != report.birth:
        return Census(fresh_nonce, {**census.births, peer: report.birth})
    if report.is_empty and report.echo == census.nonce:
        times = census.times if report.time is None else {**census.times, peer: report.time}
        return replace(census, empty=census.empty | {peer}, times=times)
    return census


def conclude(
    census: Census, peers: Collection[Name], me: Name, birth: int, time: int = 0, scale: TermScale | None = None
) -> Founding | None:
    """Return the founding if all `peers` were empty at one instant, otherwise None.

    With a `scale`, the floor comes from the clocks, which must agree. `time` is the node's own time of day.
    """
    if not census.empty.issuperset(peers):
        return None
    births = tuple(({me: birth} | {peer: census.births[peer] for peer in peers}).items())
    if scale is None:
        return Founding(births)
    times = {**census.times, me: time}
    return None if explain_wrong_clocks(times) else Founding(births, scale.convert(choose_time(times.values())))


def find_own_founding(report: Report, me: Name, birth: int) -> Founding | None:
    """Return the founding in `report` if the state with this `birth` took part in it, otherwise None."""
    return report.founding if report.founding is not None and (me, birth) in report.founding.births else None
