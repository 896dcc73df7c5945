"""Give an account of the elections, from the lines alone. Nothing that the search has assumed appears in it."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from oneleader.addons.logs.facts import Fact, FactKind
from oneleader.addons.logs.timeline import Timeline
from oneleader.addons.logs.timestamps import Timestamp, parse_timestamp
from oneleader.addons.logs.verdict import Election, Vote

CAMPAIGN_KINDS = (FactKind.TRIES, FactKind.STANDS)


def list_elections(names: Sequence[str], timelines: Sequence[Timeline], facts: Sequence[Fact]) -> list[Election]:
    """Return an entry for each counter value at which a line shows a candidacy, a vote or a leader."""
    by_counter: dict[int, list[Fact]] = defaultdict(list)
    for fact in facts:
        if fact.kind is not FactKind.DOES_NOT_LEAD:
            by_counter[fact.counter].append(fact)
    clock = _VacancyClock(timelines, facts)
    elections = []
    for counter, shown in sorted(by_counter.items()):
        pairs = sorted({fact.vote for fact in shown if fact.vote is not None})
        winners = {fact.winner for fact in shown if fact.winner is not None}
        times = clock.advance(shown)
        elections.append(
            Election(
                counter=counter,
                candidates=[names[node] for node in sorted(winners.union(candidate for _, candidate in pairs))],
                attempts=dict(Counter(names[fact.node] for fact in shown if fact.kind is FactKind.TRIES)),
                votes=[Vote(names[voter], names[candidate]) for voter, candidate in pairs if voter != candidate],
                winners=[names[node] for node in sorted(winners)],
                seconds_without_leader=times.without_leader,
                is_lower_bound=times.is_lower_bound,
                seconds_campaigning=times.campaigning,
            )
        )
    return elections


class _Times(NamedTuple):
    """The durations before a win, in seconds."""

    without_leader: float | None = None
    is_lower_bound: bool = False
    campaigning: float | None = None


class _VacancyClock:
    """Measures the time before each win, from the previous leader's step-down or else from the winner's campaign."""

    def __init__(self, timelines: Sequence[Timeline], facts: Sequence[Fact]) -> None:
        self._timelines = timelines
        self._not_leading = {(fact.node, fact.position) for fact in facts if fact.kind is FactKind.DOES_NOT_LEAD}
        self._campaigning = {(fact.node, fact.position): fact for fact in facts if fact.kind in CAMPAIGN_KINDS}
        self._last_lead: Fact | None = None

    def advance(self, shown: Sequence[Fact]) -> _Times:
        """Take the facts of the next counter value, and return the durations before the win that they show."""
        leads = [fact for fact in shown if fact.kind is FactKind.LEADS]
        if not leads:
            return _Times()
        previous, self._last_lead = self._last_lead, leads[-1]
        if (won_at := self._read_time(leads[0].node, leads[0].position)) is None:
            return _Times()
        is_next = previous is not None and self._excludes_leader_between(previous.counter, leads[0].counter)

        def measure(start: Timestamp | None) -> float | None:
            seconds = None if start is None else won_at.measure_since(start)
            # A leader that was paused or cut off steps down only after its successor has won.
            return round(seconds, 3) if seconds is not None and seconds >= 0 else None

        attempts = list(self._iter_attempts_backwards(leads[0]))
        starts = [self._read_time(attempt.node, attempt.position) for attempt in attempts]
        campaigning = measure(starts[-1]) if len(attempts) > 1 else None
        if previous and is_next and (vacant := measure(self._find_step_down(previous))) is not None:
            return _Times(vacant, campaigning=campaigning)
        # During earlier attempts, the winner may only have been cut off from a leader.
        last = measure(starts[0]) if attempts and attempts[0].counter == leads[0].counter else None
        return _Times(last, is_lower_bound=last is not None, campaigning=campaigning)

    def _excludes_leader_between(self, low: int, high: int) -> bool:
        """Return whether no counter value lies between two, or no log has a gap in which a node could have led."""
        return high == low + 1 or not any(
            timeline.find_last_dated(low) <= position <= timeline.find_end(high - 1)
            for timeline in self._timelines
            for position in timeline.gaps
        )

    def _find_step_down(self, lead: Fact) -> Timestamp | None:
        """Return the time of the line in which a leader steps down, or None if it may have stopped before."""
        timeline = self._timelines[lead.node]
        position = lead.position + 1
        while not timeline.is_break(position):
            if (lead.node, position) in self._not_leading:
                return self._read_time(lead.node, position)
            position += 1
        return None

    def _iter_attempts_backwards(self, win: Fact) -> Iterator[Fact]:
        """Yield the first line of each attempt that the winner made in a row, starting with the last attempt."""
        timeline = self._timelines[win.node]
        start: Fact | None = None
        position = win.position
        while not timeline.is_break(position):
            position -= 1
            if (fact := self._campaigning.get((win.node, position))) is not None:
                if start is not None and (start.kind is FactKind.TRIES or fact.counter != start.counter):
                    yield start
                start = fact
            elif timeline.events[position].claim.state and not timeline.events[position].claim.receives:
                break
        if start is not None:
            yield start

    def _read_time(self, node: int, position: int) -> Timestamp | None:
        return parse_timestamp(self._timelines[node].events[position].line.text)
