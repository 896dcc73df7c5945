"""Build a run that explains the logs, window by window, so that time grows linearly and the graphs stay small.

Each window looks a little further than the part of its run that is kept. A quick attempt leaves out unlikely steps.
If it fails, the search narrows the window, and then alternates between attempts from earlier points, first quick and
then thorough, and attempts to refute the window.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from oneleader.addons.logs.errors import LIMIT_ERRORS
from oneleader.addons.logs.graph import Cluster, Excuse, Graph, Vertex, Window, list_needs
from oneleader.addons.logs.moves import Move
from oneleader.addons.logs.paths import PathSolver
from oneleader.addons.logs.refute import Refutation, refute
from oneleader.spec.immutable import immutable

WINDOW_EVENTS = 500
WINDOW_SPAN = 24
"""The largest number of counter values in a window."""
WINDOW_EDGES = 10_000
"""The size of a graph above which the next window is made narrower."""
LOOKAHEAD = 2
"""The number of counter values at the end of a window whose steps are not kept."""
RETREATS = (2, 12)
"""The numbers of counter values by which successive attempts go back."""
THOROUGH_AGE = 6
THOROUGH_LAPS = 3


class RunStep(NamedTuple):
    """A step of the run. `move` is None if an event only describes the state."""

    before: Vertex
    after: Vertex
    received: int | None
    sent: tuple[int, ...]
    move: Move | None
    excuse: Excuse | None


@immutable
class Undecided:
    """The counter values at which the search found neither a run nor a refutation."""

    floor: int
    top: int


class Search:
    """The run found so far.

    Attributes:
        base: The counter value at which the run starts, in what is otherwise the spec's initial state.
        floor: The counter value up to which the run is settled.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        table = cluster.table
        events = [event for timeline in cluster.timelines for event in timeline.events]
        values = {value for event in events for value in event[2:] if value is not None}
        values = values.union(receipt.counter for receipt in cluster.receipts) or {table.initial_counter}
        self.last = max(*values, table.initial_counter)
        self.base = self.floor = max(min(values) - LOOKAHEAD, table.initial_counter)
        self.levels = sorted(level for timeline in cluster.timelines for level in timeline.levels)
        starts = [table.start(node) for node in range(len(cluster.timelines))]
        self.current = [Vertex(node, 0, start.target, self.base + start.rise) for node, start in enumerate(starts)]
        self.sent = {message + self.base * table.form_count for start in starts for message in start.sent}
        self.run: list[RunStep] = []
        self._span = 2 * LOOKAHEAD
        self._first_sent: list[list[int]] = []
        self._latest_counters: dict[int, int] = {}

    def explain(self) -> Refutation | Undecided | None:
        """Extend the run to the end of the logs and return None, or return the reason why that failed."""
        narrow_until = -1
        checked_level = -1
        while not self._is_finished():
            top = self._choose_top(is_narrow=self.floor < narrow_until)
            index = bisect_right(self.levels, self.floor + LOOKAHEAD)
            next_level = self.levels[index] if index < len(self.levels) else top
            if next_level > max(self.floor + WINDOW_SPAN, checked_level):
                # A corrupt value would otherwise be approached in hidden steps until the time is up.
                checked_level = next_level
                if (refutation := refute(self.cluster, next_level - LOOKAHEAD, next_level)) is not None:
                    return self._approach(refutation)
            if self._advance(top, is_thorough=False):
                continue
            if self.floor >= narrow_until and top > self._choose_top(is_narrow=True):
                narrow_until = top
            elif (failure := self._retry(max(top, min(next_level, top + WINDOW_SPAN)))) is not None:
                return failure
        return None

    def _is_finished(self) -> bool:
        if any(at.position < len(self.cluster.timelines[at.node].events) for at in self.current):
            return False
        return all(not self.sent.isdisjoint(receipt.messages) for receipt in self.cluster.receipts)

    def _choose_top(self, *, is_narrow: bool) -> int:
        least = self.floor + LOOKAHEAD + 1
        index = bisect_left(self.levels, self.floor) + WINDOW_EVENTS
        by_events = self.levels[index] if index < len(self.levels) else self.last
        return min(least if is_narrow else max(least, min(by_events, self.floor + self._span)), self.last)

    def _retry(self, top: int) -> Refutation | Undecided | None:
        floor = self.floor
        for timeline in self.cluster.timelines:
            # A value that is too high keeps the node's later events out of this window, so it is the real cause.
            end = timeline.find_end(top)
            if any(event.counter is not None and event.counter <= top for event in timeline.events[end:]):
                level = timeline.levels[end]
                if (refutation := refute(self.cluster, level - LOOKAHEAD, level)) is not None:
                    return self._approach(refutation)
        for retreat in RETREATS:
            self._roll_back(floor - retreat)
            # An earlier window may only have made an unlucky choice, and a thorough attempt can take minutes.
            if self._advance(top, is_thorough=False):
                return None
            # Events without a counter value may follow hidden steps beyond the last logged value.
            if self._advance(top + (retreat if top == self.last else 0), is_thorough=True):
                return None
            # Each counter value in which several logs have a gap multiplies the solver's work, so single ones go first.
            levels = self._list_levels(floor, top) if retreat == RETREATS[0] else []
            for low, high in (*zip(levels, levels, strict=True), (floor - retreat, top)):
                if (refutation := refute(self.cluster, low, high)) is not None:
                    return self._approach(refutation)
        return Undecided(floor, top)

    def _list_levels(self, low: int, high: int) -> list[int]:
        """Return the counter values from `low` to `high` at which there are events."""
        return sorted(set(self.levels[bisect_left(self.levels, low) : bisect_right(self.levels, high)]))

    def _approach(self, refutation: Refutation) -> Refutation:
        self.approach(refutation.explained, 2 * WINDOW_SPAN)
        return refutation

    def approach(self, positions: Sequence[int], max_span: int) -> None:
        """Extend the run to some positions, to show what led to an unexplained event there.

        Do nothing if that is impossible, or if they are more than `max_span` counter values away.
        """
        timelines = self.cluster.timelines
        level = max((timelines[node].levels[end - 1] for node, end in enumerate(positions) if end), default=0)
        if level > self.floor + max_span:
            return
        with suppress(*LIMIT_ERRORS):  # The refutation stands without the run.
            for is_thorough in (False, True):
                run = self._solve(max(level, self.floor), positions, None, is_thorough, has_receipts=False)
                if run is not None:
                    self._keep(run, None)
                    break

    def _advance(self, top: int, *, is_thorough: bool) -> bool:
        timelines = self.cluster.timelines
        if top >= self.last:
            cut = None
            goals = [len(timeline.events) for timeline in timelines]
        else:
            cut = top - LOOKAHEAD
            goals = [timeline.find_last_dated(top) for timeline in timelines]
        run = self._solve(top, goals, cut, is_thorough)
        if run is not None:
            self._keep(run, cut)
        return run is not None

    def _solve(
        self, top: int, goals: Sequence[int], cut: int | None, is_thorough: bool, *, has_receipts: bool = True
    ) -> list[RunStep] | None:
        """Return steps that take the nodes to their goal positions, and some node to the counter value `cut`.

        With `has_receipts`, they also send the messages that undone events have received.
        """
        ends = [
            timeline.find_waiting_place(max(goal, at.position), timeline.find_end(top))
            for timeline, goal, at in zip(self.cluster.timelines, goals, self.current, strict=True)
        ]
        window = Window(self.current, self.sent.__contains__, self.floor, top, age=1, max_rise=1, ends=ends)
        if is_thorough:
            old_counters = tuple(sorted(set(self._latest_counters.values())))
            window = window._replace(age=THOROUGH_AGE, old_counters=old_counters, max_rise=None)
        graph = Graph(self.cluster, window)
        if not is_thorough:
            affordable = (top - self.floor) * WINDOW_EDGES // (len(graph.edges) + 1)
            self._span = max(2 * LOOKAHEAD, min(affordable, 2 * self._span, WINDOW_SPAN))
        with PathSolver(graph, THOROUGH_LAPS if is_thorough else 1) as solver:
            if cut is not None:
                solver.require_counter(cut)
            needs = [receipt.messages for receipt in solver.receipts] if has_receipts else []
            for need in needs:
                solver.require_sent(need)
            edges = solver.solve(goals, avoid_excuses=True)
            if edges is None:
                return None
            run = [RunStep(solver.get_vertex(edge.source), solver.get_vertex(edge.target), *edge[2:]) for edge in edges]
        return self._remove_needless_steps(run, goals, cut, needs)

    def _remove_needless_steps(
        self, run: list[RunStep], goals: Sequence[int], cut: int | None, needs: list[frozenset[int]]
    ) -> list[RunStep]:
        first_senders = {message: step for step in reversed(run) for message in step.sent if message not in self.sent}
        needed = {id(step) for step in run if step.before.position < min(step.after.position, goals[step.after.node])}
        if cut is not None and not any(step.after.counter >= cut for step in run if id(step) in needed):
            needed.update([id(step) for step in run if step.after.counter >= cut][:1])
        for need in (*needs, *(need for step in run for need in list_needs(step.excuse))):
            if self.sent.isdisjoint(need):
                needed.add(next(id(step) for step in run if not need.isdisjoint(step.sent)))
        kept = []
        continuing_nodes = set()
        for step in reversed(run):
            if id(step) in needed or (step.after.node in continuing_nodes and step.before != step.after):
                kept.append(step)
                continuing_nodes.add(step.after.node)
                if step.received in first_senders:
                    needed.add(id(first_senders[step.received]))
        return kept[::-1]

    def _keep(self, run: list[RunStep], cut: int | None) -> None:
        """Append the steps that stay at or below the counter value `cut`, and depend on no step above it."""
        stopped_nodes = set()
        for step in run:
            node = step.after.node
            is_above = cut is not None and step.after.counter > cut
            lacks_need = any(self.sent.isdisjoint(need) for need in list_needs(step.excuse))
            lacks_message = step.received is not None and step.received not in self.sent
            if node in stopped_nodes or is_above or lacks_need or lacks_message:
                stopped_nodes.add(node)
                continue
            self.run.append(step)
            self.current[node] = step.after
            self._first_sent.append([message for message in step.sent if message not in self.sent])
            self.sent.update(step.sent)
            for message in step.sent:
                counter, form = divmod(message, self.cluster.table.form_count)
                self._latest_counters[form] = counter
        self.floor = self.floor if cut is None else cut

    def _roll_back(self, floor: int) -> None:
        """Remove steps from the end of the run until no node is at or above a counter value."""
        while self.run and max(at.counter for at in self.current) >= floor:
            step = self.run.pop()
            self.current[step.before.node] = step.before
            self.sent.difference_update(self._first_sent.pop())
        self.floor = max(floor - 1, self.base)
