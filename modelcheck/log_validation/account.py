"""Give an account of the elections, from the lines alone. Nothing that the search has assumed appears in it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from oneleader.modelcheck.log_validation.facts import Fact, FactKind
from oneleader.modelcheck.log_validation.timeline import Timeline
from oneleader.modelcheck.log_validation.timestamps import parse_timestamp
from oneleader.modelcheck.log_validation.verdict import Election, Vote


def list_elections(names: Sequence[str], timelines: Sequence[Timeline], facts: Sequence[Fact]) -> list[Election]:
    """Return an entry for each counter value at which a line shows a candidacy, a vote or a leader."""
    by_counter: dict[int, list[Fact]] = defaultdict(list)
    for fact in facts:
        if fact.kind is not FactKind.DOES_NOT_LEAD:
            by_counter[fact.counter].append(fact)
    clock = _VacancyClock(timelines, facts)
    elections = []
    for counter, shown in sorted(by_counter.items()):
        votes = {(fact.node, fact.peer) for fact in shown if fact.kind is FactKind.VOTES}
        votes |= {(fact.peer, fact.node) for fact in shown if fact.kind is FactKind.IS_VOTED_FOR}
        pairs = sorted((voter, candidate) for voter, candidate in votes if voter is not None and candidate is not None)
        winners = {fact.node for fact in shown if fact.kind is FactKind.LEADS}
        elections.append(
            Election(
                counter=counter,
                candidates=[names[node] for node in sorted(winners.union(candidate for _, candidate in pairs))],
                votes=[Vote(names[voter], names[candidate]) for voter, candidate in pairs if voter != candidate],
                winners=[names[node] for node in sorted(winners)],
                seconds_without_leader=clock.advance(shown),
            )
        )
    return elections


class _VacancyClock:
    """Measures the time before each win, from the previous leader's step-down or else from the first candidacy."""

    def __init__(self, timelines: Sequence[Timeline], facts: Sequence[Fact]) -> None:
        self._timelines = timelines
        self._not_leading = {(fact.node, fact.position) for fact in facts if fact.kind is FactKind.DOES_NOT_LEAD}
        self._last_lead: Fact | None = None
        self._candidacies: list[Fact] = []

    def advance(self, shown: Sequence[Fact]) -> float | None:
        """Take the facts of the next counter value, and return the seconds without a leader if they show a win."""
        self._candidacies += (fact for fact in shown if fact.kind is FactKind.STANDS)
        leads = [fact for fact in shown if fact.kind is FactKind.LEADS]
        if not leads:
            return None
        won_at = self._read_time(leads[0].node, leads[0].position)
        ended_at = None if self._last_lead is None else self._find_step_down(self._last_lead)
        times = (self._read_time(fact.node, fact.position) for fact in self._candidacies)
        stood_at = min((time for time in times if time is not None), default=None)
        self._last_lead, self._candidacies = leads[-1], []
        # A leader that was paused or cut off steps down only after its successor has won.
        starts = (start for start in (ended_at, stood_at) if start is not None and won_at is not None)
        return next((round(won_at - start, 3) for start in starts if won_at is not None and start <= won_at), None)

    def _find_step_down(self, lead: Fact) -> float | None:
        """Return the time of the line in which a leader steps down, or None if it may have stopped before."""
        timeline = self._timelines[lead.node]
        position = lead.position + 1
        while not timeline.is_break(position):
            if (lead.node, position) in self._not_leading:
                return self._read_time(lead.node, position)
            position += 1
        return None

    def _read_time(self, node: int, position: int) -> float | None:
        return parse_timestamp(self._timelines[node].events[position].line.text)
