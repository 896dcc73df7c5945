"""Show that no run explains a window of the logs, whatever happened outside it, and find the lines to blame.

The window is made as easy to explain as possible. A node enters it in any state that it can reach if any message can
arrive. Every message is available that a node outside the window could send. Cycles of hidden steps are merged. If the
events still cannot be explained, no missing line can change that.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import product

from oneleader.addons.logs.graph import Cluster, Graph, Vertex, Window
from oneleader.addons.logs.log_map import Obligation
from oneleader.addons.logs.paths import MERGE_CYCLES, PathSolver
from oneleader.addons.logs.timeline import Event, describes
from oneleader.spec.immutable import immutable


@immutable
class Refutation:
    """The first event that no run explains, in the order of counter values.

    Attributes:
        position: The position of `event` in the timeline of `node`, or None if a crash has certainly undone it.
        level: The counter value at which the event occurs.
        explained: For each node, the number of events that come before it in that order.
        contradicted: The events of other nodes that rule it out.
        also_unexplained: For other nodes, their first unexplained event at the same counter value.
        window: The window in which the event cannot be explained.
    """

    node: int
    event: Event
    position: int | None
    level: int
    explained: tuple[int, ...]
    contradicted: tuple[Event, ...]
    also_unexplained: tuple[Event, ...]
    window: Window


def refute(cluster: Cluster, floor: int, top: int) -> Refutation | None:
    """Return a refutation that uses only the events with counter values from `floor` to `top`, or None."""
    window = _open_window(cluster, floor, top)
    graph = Graph(cluster, window)
    with PathSolver(graph, MERGE_CYCLES) as solver:
        if solver.solve(graph.ends) is None:
            return _blame(cluster, solver)
        for receipt in solver.receipts:
            solver.require_sent(receipt.messages)
            if solver.solve(graph.ends) is None:
                explained = tuple(timeline.find_end(receipt.counter - 1) for timeline in cluster.timelines)
                return Refutation(receipt.node, receipt.event, None, receipt.counter, explained, (), (), window)
    return None


def is_refuted(cluster: Cluster, floor: int, top: int) -> bool:
    """Return whether no run explains the events with counter values from `floor` to `top`."""
    graph = Graph(cluster, _open_window(cluster, floor, top))
    with PathSolver(graph, MERGE_CYCLES) as solver:
        return solver.solve(graph.ends) is None


def find_missing_step(cluster: Cluster, refutation: Refutation) -> Obligation | None:
    """Return the kind of step that an unexplained leader would have to take without its line, if there is one."""
    node, position = refutation.node, refutation.position
    if position is None or not shows_leader(cluster, node, refutation.event):
        return None
    goal = [*refutation.explained[:node], position + 1, *refutation.explained[node + 1 :]]
    log_map = cluster.table.log_map
    for bit, entry in enumerate(log_map.always_logged):
        if entry.name == log_map.counter and entry.condition is None:
            continue  # The window covers only the counter values that a node can have if it logs each change.
        relaxed = Cluster(cluster.table, cluster.timelines, cluster.context, waived={node: 1 << bit})
        with PathSolver(Graph(relaxed, refutation.window), MERGE_CYCLES) as solver:
            if solver.solve(goal) is not None:
                return entry
    return None


def _open_window(cluster: Cluster, floor: int, top: int) -> Window:
    table = cluster.table
    offsets = table.find_offsets(cluster.context)
    has_past = floor > table.initial_counter
    initial: set[int] = set()
    roots: list[Vertex] = []
    for node in range(len(cluster.timelines)):
        if has_past:
            roots += _iter_entries(cluster, node, table.list_shapes(node, cluster.context), floor)
        else:
            start = table.start(node)
            roots.append(Vertex(node, 0, start.target, table.initial_counter + start.rise))
            initial.update(message + table.initial_counter * table.form_count for message in start.sent)

    def is_available(message: int) -> bool:
        counter, form = divmod(message, table.form_count)
        return message in initial or any(
            (has_past and (offset > table.reach or counter - offset < floor))
            or offset < -table.reach
            or counter - offset > top
            for offset in offsets.get(form, ())
        )

    # A hidden counter can take any value between two events. A logged one only takes the values in the window.
    is_counter_logged = any(
        entry.name == table.log_map.counter and entry.condition is None for entry in table.log_map.always_logged
    )
    lowest = floor - table.reach - 1 if is_counter_logged else min(root.counter for root in roots)
    return Window(
        roots=roots,
        is_available=is_available,
        floor=lowest,
        top=top,
        # Without a past, an old message exists only if it is sent in the window.
        age=table.reach + 1 if has_past else top - table.initial_counter,
        old_counters=(floor - table.reach - 2,) if has_past else (),
        can_leave=True,
    )


def _iter_entries(cluster: Cluster, node: int, shapes: Sequence[int], floor: int) -> Iterator[Vertex]:
    """Yield vertices below `floor`, such that every run of a node visits one of them or an equivalent vertex."""
    timeline = cluster.timelines[node]
    end = timeline.find_end(floor - 1)
    gap = max(position for position in timeline.gaps if position <= end)
    start = timeline.find_last_dated(floor - 1)
    if gap >= start:
        lowest = max(floor - 1 - cluster.table.reach, timeline.levels[start - 1] - 1 if start else 0)
        # The events after the gap state no counter value, so the node may have written any of them long before.
        places = product(range(gap, end + 1), shapes, range(lowest, floor))
        yield from (Vertex(node, position, shape, counter) for position, shape, counter in places)
        return
    # The events that follow may belong to the same step as the last dated one, so the node can enter after each.
    for position in range(start, end + 1):
        event = timeline.events[position - 1]
        last = timeline.events[start - 1].counter
        assert last is not None
        yield from (
            Vertex(node, position, shape, last) for shape in shapes if describes(cluster.table, event, shape, last)
        )
    # A crash may undo the last dated event, and leave the node with an earlier counter value.
    if start - 1 in timeline.crashes:
        crash = timeline.crashes[start - 1]
        while start - 1 in timeline.crashes and timeline.crashes[start - 1] == crash:
            start -= 1
        counters = {
            timeline.levels[start - 1] if start else floor - 1 - cluster.table.reach,
            timeline.levels[crash - 1],
        }
        yield from (Vertex(node, crash, shape, counter) for shape in shapes for counter in counters)


def _blame(cluster: Cluster, solver: PathSolver) -> Refutation:
    timelines = cluster.timelines
    starts = [timeline.find_end(solver.graph.window.floor - 1) for timeline in timelines]
    for root in solver.graph.window.roots:
        starts[root.node] = min(starts[root.node], root.position)
    order = sorted(
        (timeline.levels[position], position - timeline.find_end(timeline.levels[position] - 1), node, position)
        for node, timeline in enumerate(timelines)
        for position in range(starts[node], solver.graph.ends[node])
    )

    def get_prefix(count: int) -> list[int]:
        positions = list(starts)
        for *_, node, position in order[:count]:
            positions[node] = position + 1
        return positions

    def find_first_failure(positions: list[int], node: int, low: int, high: int) -> int:
        """Return the lowest position of a node that cannot be reached with those of the others, or `high + 1`."""
        candidates = ([*positions[:node], position, *positions[node + 1 :]] for position in range(low, high + 1))
        return low + bisect_left(list(candidates), True, key=lambda goal: solver.solve(goal) is None)

    count = bisect_left(range(len(order)), True, key=lambda count: solver.solve(get_prefix(count + 1)) is None)
    level, _, node, position = order[count]
    explained = get_prefix(count)
    failures = {node: position}
    for other, timeline in enumerate(timelines):
        end = timeline.find_end(level)
        if other != node and (failure := find_first_failure(explained, other, explained[other], end)) <= end:
            failures[other] = failure - 1
    # A message may be missing only because its sender cannot get past an unexplained event of its own.
    sender = find_sender(cluster, timelines[node].events[position])
    if sender is not None and sender in failures:
        node = sender
    position = failures.pop(node)
    goal = [*explained[:node], position + 1, *explained[node + 1 :]]
    contradicted = []
    for other, timeline in enumerate(timelines):
        if other != node:
            goal[other] = find_first_failure(goal, other, starts[other], goal[other])
            contradicted += timeline.events[goal[other] - 1 : goal[other]] if goal[other] > starts[other] else []
    event = timelines[node].events[position]
    return Refutation(
        node=node,
        event=event,
        position=position,
        level=timelines[node].levels[position],
        explained=(*explained[:node], position, *explained[node + 1 :]),
        contradicted=tuple(contradicted or _list_witnesses(cluster, node, event, level)),
        also_unexplained=tuple(timelines[other].events[failure] for other, failure in failures.items()),
        window=solver.graph.window,
    )


def find_sender(cluster: Cluster, event: Event) -> int | None:
    """Return the sender of the message that an event receives, if the event names it."""
    senders = {cluster.table.get_sender(form) for form in event.claim.receives or ()}
    return senders.pop() if len(senders) == 1 else None


def shows_leader(cluster: Cluster, node: int, event: Event) -> bool:
    """Return whether the node leads in every state that an event describes."""
    table = cluster.table
    shapes = table.list_shapes(node, cluster.context)
    return {table.views[shape][-1] for shape in shapes if describes(table, event, shape, event.counter or 0)} == {True}


def _list_witnesses(cluster: Cluster, node: int, event: Event, level: int) -> list[Event]:
    """Return the events that speak against an event that no other event rules out by itself.

    These are the other leaders at its level, or the events around the point at which its message had to be sent.
    """
    if shows_leader(cluster, node, event):
        return [
            rival
            for other, timeline in enumerate(cluster.timelines)
            for rival in timeline.events[timeline.find_end(level - 1) : timeline.find_end(level)]
            if other != node and shows_leader(cluster, other, rival)
        ]
    if (sender := find_sender(cluster, event)) is None:
        return []
    timeline = cluster.timelines[sender]
    end = timeline.find_end(level)
    for lost in reversed(timeline.undone):
        if lost.counter == level:  # The node may have sent the message, but then it forgot that it had.
            later = (
                e for e in timeline.events[:end] if e.line.file == lost.line.file and e.line.number > lost.line.number
            )
            return [lost, *[after for after in later if after.counter is not None][:1]]
    return timeline.events[max(end - 1, 0) : end + 1]
