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
        self._campaigning = {(fact.node, fact.position) for fact in facts if fact.kind in CAMPAIGN_KINDS}
        self._last_lead: Fact | None = None

    def advance(self, shown: Sequence[Fact]) -> float | None:
        """Take the facts of the next counter value, and return the seconds without a leader if they show a win."""
        leads = [fact for fact in shown if fact.kind is FactKind.LEADS]
        if not leads:
            return None
        previous, self._last_lead = self._last_lead, leads[-1]
        if (won_at := self._read_time(leads[0].node, leads[0].position)) is None:
            return None
        starts = (previous and self._find_step_down(previous), self._find_campaign_start(leads[0]))
        # A leader that was paused or cut off steps down only after its successor has won.
        return next((round(won_at - start, 3) for start in starts if start is not None and start <= won_at), None)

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
        """Return the time since which the winner has campaigned without a break, if a line shows it."""
        timeline = self._timelines[win.node]
        start, position = None, win.position
        while not timeline.is_break(position):
            position -= 1
            if (win.node, position) in self._campaigning:
                start = position
            elif timeline.events[position].claim.state and not timeline.events[position].claim.receives:
                break
        return None if start is None else self._read_time(win.node, start)

    def _read_time(self, node: int, position: int) -> float | None:
        return parse_timestamp(self._timelines[node].events[position].line.text)
