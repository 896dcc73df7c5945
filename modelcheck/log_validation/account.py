"""Give an account of the elections, from the lines alone. Nothing that the search has assumed appears in it."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

from oneleader.modelcheck.log_validation.facts import Fact, FactKind
from oneleader.modelcheck.log_validation.timeline import Timeline
from oneleader.modelcheck.log_validation.timestamps import parse_timestamp
from oneleader.modelcheck.log_validation.verdict import Election, Vote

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
        winners = {fact.node for fact in shown if fact.kind is FactKind.LEADS}
        elections.append(
            Election(
                counter=counter,
                candidates=[names[node] for node in sorted(winners.union(candidate for _, candidate in pairs))],
                attempts=dict(Counter(names[fact.node] for fact in shown if fact.kind is FactKind.TRIES)),
                votes=[Vote(names[voter], names[candidate]) for voter, candidate in pairs if voter != candidate],
                winners=[names[node] for node in sorted(winners)],
                seconds_without_leader=clock.advance(shown),
            )
        )
    return elections


class _VacancyClock:
    """Measures the time before each win, from the previous leader's step-down or else from the winner's campaign."""

    def __init__(self, timelines: Sequence[Timeline], facts: Sequence[Fact]) -> None:
        self._timelines = timelines
        self._not_leading = {(fact.node, fact.position) for fact in facts if fact.kind is FactKind.DOES_NOT_LEAD}
        self._campaigning = {(fact.node, fact.position): fact for fact in facts if fact.kind in CAMPAIGN_KINDS}
        self._last_lead: Fact | None = None

    def advance(self, shown: Sequence[Fact]) -> float | None:
        """Take the facts of the next counter value, and return the seconds without a leader if they show a win."""
        leads = [fact for fact in shown if fact.kind is FactKind.LEADS]
        if not leads:
            return None
        previous, self._last_lead = self._last_lead, leads[-1]
        if (won_at := self._read_time(leads[0].node, leads[0].position)) is None:
            return None
        is_next = previous is not None and self._excludes_leader_between(previous.counter, leads[0].counter)
        starts = (self._find_step_down(previous) if previous and is_next else None, self._find_campaign_start(leads[0]))
        # A leader that was paused or cut off steps down only after its successor has won.
        return next((round(won_at - start, 3) for start in starts if start is not None and start <= won_at), None)

    def _excludes_leader_between(self, low: int, high: int) -> bool:
        """Return whether no counter value lies between two, or no log has a gap in which a node could have led."""
        return high == low + 1 or not any(
            timeline.find_last_dated(low) <= position <= timeline.find_end(high - 1)
            for timeline in self._timelines
            for position in timeline.gaps
        )

    def _find_step_down(self, lead: Fact) -> float | None:
        """Return the time of the line in which a leader steps down, or None if it may have stopped before."""
        timeline = self._timelines[lead.node]
        position = lead.position + 1
        while not timeline.is_break(position):
            if (lead.node, position) in self._not_leading:
                return self._read_time(lead.node, position)
            position += 1
        return None

    def _find_campaign_start(self, win: Fact) -> float | None:
        """Return the start of the winner's last attempt. During earlier ones, it may only have been cut off."""
        timeline = self._timelines[win.node]
        start, position = None, win.position
        while not timeline.is_break(position):
            position -= 1
            if (fact := self._campaigning.get((win.node, position))) is not None:
                if fact.counter != win.counter:
                    break
                start = position
                if fact.kind is FactKind.TRIES:
                    break
            elif timeline.events[position].claim.state and not timeline.events[position].claim.receives:
                break
        return None if start is None else self._read_time(win.node, start)

    def _read_time(self, node: int, position: int) -> float | None:
        return parse_timestamp(self._timelines[node].events[position].line.text)
