"""Find pairs of lines that contradict each other directly: two leaders, two votes, or a counter that falls.

One pass over the facts finds the suspects. A spec may allow any of these, so a pair counts only if `refute` shows that
no run explains it, even with gaps in place of all other lines. That takes the same time for logs of any length.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import combinations, pairwise
from typing import NamedTuple

from oneleader.addons.logs.facts import Fact, FactKind
from oneleader.addons.logs.graph import Cluster
from oneleader.addons.logs.log_files import read_number
from oneleader.addons.logs.moves import build_model
from oneleader.addons.logs.refute import is_refuted
from oneleader.addons.logs.timeline import Timeline, index_events
from oneleader.modelcheck.semantics.properties import is_quorum

MAX_UNCONFIRMED = 3
"""The number of suspects that may turn out to be allowed before the others are left to the search."""

type Place = tuple[int, int]
"""A node, and the position of an event in its timeline."""


class Contradiction(NamedTuple):
    """Two events that cannot both be true, or one event twice if it is wrong by itself.

    `rule` says why, and `level` is the higher of their counter values.
    """

    level: int
    earlier: Place
    later: Place
    rule: str


def iter_contradictions(cluster: Cluster, facts: Sequence[Fact]) -> Iterator[Contradiction]:
    """Yield the first confirmed contradiction at each counter value, in ascending order."""
    confirmed_level, unconfirmed_count = -1, 0
    for suspect in sorted((*_iter_falls(cluster), *_iter_rivals(cluster, facts), *_iter_low_tallies(cluster))):
        if suspect.level == confirmed_level:
            continue
        if suspect.earlier == suspect.later or _confirm(cluster, suspect):
            confirmed_level = suspect.level
            yield suspect
        elif (unconfirmed_count := unconfirmed_count + 1) == MAX_UNCONFIRMED:
            return


def _iter_falls(cluster: Cluster) -> Iterator[Contradiction]:
    name = cluster.table.log_map.counter
    for node, timeline in enumerate(cluster.timelines):
        dated = (
            (position, event.counter) for position, event in enumerate(timeline.events) if event.counter is not None
        )
        for (earlier, high), (later, low) in pairwise(dated):
            if low < high:
                rule = f"the {name} of {cluster.table.names[node]} fell from {high} to {low}"
                yield Contradiction(high, (node, earlier), (node, later), rule)


def _iter_low_tallies(cluster: Cluster) -> Iterator[Contradiction]:
    """Yield each win whose line states too few votes for the members that its node has listed, or else for all."""
    table = cluster.table

    @cache
    def is_enough(tally: int, size: int) -> bool:
        model = build_model(table.model.protocol, size)
        sets = combinations(range(size), min(tally, size))
        return any(is_quorum(model, table.kind.name, frozenset(voters)) for voters in sets)

    for node, timeline in enumerate(cluster.timelines):
        for position, (line, *_) in enumerate(timeline.events):
            tally = read_number(table.log_map, table.log_map.rules[line.rule].tally, line)
            size = min(line.member_count or len(table.names), len(table.names))
            if tally is not None and not is_enough(tally, size):
                rule = f"{table.names[node]} won with {tally} of {size} votes, which is not a quorum"
                yield Contradiction(timeline.levels[position], (node, position), (node, position), rule)


def _iter_rivals(cluster: Cluster, facts: Sequence[Fact]) -> Iterator[Contradiction]:
    """Yield a suspect for each second leader at a counter value, and for each second vote of a node."""
    names, counter_name = cluster.table.names, cluster.table.log_map.counter
    firsts: dict[tuple[int, int | None], tuple[Fact, int]] = {}
    reported = set()
    # The node's own lines come first, so that a pair of those is preferred to a pair of other nodes' lines.
    for fact in sorted(facts, key=lambda fact: (fact.kind is FactKind.IS_VOTED_FOR, fact.kind is FactKind.FOLLOWS)):
        if fact.winner is not None:
            voter, chosen = None, fact.winner
        elif fact.vote is not None:
            voter, chosen = fact.vote
        else:
            continue
        timeline = cluster.timelines[fact.node]
        may_be_undone = fact.position in timeline.crashes and (fact.counter, voter) not in firsts
        # A crash cannot undo that a leader has sent a message.
        if (may_be_undone and fact.kind is not FactKind.FOLLOWS) or timeline.levels[fact.position] != fact.counter:
            continue  # `refute` goes by the levels.
        first, rival = firsts.setdefault((fact.counter, voter), (fact, chosen))
        if rival == chosen or (fact.counter, voter) in reported:
            continue
        reported.add((fact.counter, voter))
        both, when = f"{names[rival]} and {names[chosen]}", f"in {counter_name} {fact.counter}"
        rule = f"{both} both lead {when}" if voter is None else f"{names[voter]} voted for both {both} {when}"
        earlier, later = sorted(((first.node, first.position), (fact.node, fact.position)))
        # Two leaders imply two votes, but they are what the reader has to know.
        if voter is None or (fact.counter, None) not in reported:
            yield Contradiction(fact.counter, earlier, later, rule)


def _confirm(cluster: Cluster, suspect: Contradiction) -> bool:
    timelines = [
        _keep_events(timeline, [position for owner, position in (suspect.earlier, suspect.later) if owner == node])
        for node, timeline in enumerate(cluster.timelines)
    ]
    return is_refuted(Cluster(cluster.table, timelines, cluster.context), suspect.level, suspect.level)


def _keep_events(timeline: Timeline, positions: list[int]) -> Timeline:
    """Return a timeline with gaps in place of all events but those at `positions` and the ones that date them."""
    kept = Timeline(gaps={0: ""})
    end = 0
    for position in positions:
        start = position
        while start > end and timeline.events[start].counter is None and start not in timeline.gaps:
            start -= 1
        for index in range(start, position + 1):
            event = timeline.events[index]
            if event.claim.before_sync and index not in timeline.crashes:  # The new gaps must not let a crash undo it.
                event = event._replace(claim=replace(event.claim, before_sync=False))
            kept.events.append(event)
        kept.gaps[len(kept.events)] = ""
        end = position + 1
    index_events(kept)
    return kept
