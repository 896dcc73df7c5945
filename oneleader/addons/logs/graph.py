"""Build the graph of the steps that each node may have taken in a window of the logs.

A vertex is a node's position in its timeline and its local state. An edge is a step together with the events that it
logged, or an event that only describes the current state. A delivery is added once some edge sends its message.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from oneleader.addons.logs.direct_moves import find_direct_moves
from oneleader.addons.logs.errors import LimitReachedError
from oneleader.addons.logs.moves import Move, MoveTable
from oneleader.addons.logs.receipts import Receipt, ReceiptFinder
from oneleader.addons.logs.timeline import Event, Timeline, describes, is_logged_by
from oneleader.modelcheck.base.run import RunContext

MAX_EDGES = 600_000
"""The size at which a graph is abandoned. It keeps the memory below 1 GB."""
MAX_CACHED_CHOICES = 50_000
UNDATED_SLACK = 2
"""How far below the next logged counter value a quick search expects an event that states none."""
BEYOND = -1
"""The shape of a node that has left the window."""


class Vertex(NamedTuple):
    node: int
    position: int
    shape: int
    counter: int


class Excuse(NamedTuple):
    """The reason why a step has no line: a gap at a position, or a crash there that undid the events before it.

    `needs` has, for undone events, the messages of which the event received one, which is sent before the crash.
    """

    node: int
    position: int
    undoes: bool
    needs: tuple[frozenset[int], ...] = ()


def list_needs(excuse: Excuse | None) -> tuple[frozenset[int], ...]:
    return () if excuse is None else excuse.needs


class Edge(NamedTuple):
    """A step between two vertex numbers. `move` is None if an event only describes the state."""

    source: int
    target: int
    received: int | None
    sent: tuple[int, ...]
    move: Move | None
    excuse: Excuse | None


class Window(NamedTuple):
    """The part of the logs to explain, and the steps to consider.

    Attributes:
        roots: The possible first vertices of the nodes.
        is_available: Whether a message can be received without being sent in the window.
        floor: The lowest counter value that a node may jump to.
        top: The highest counter value of a vertex or an event.
        age: The amount by which the counter of a hidden message may be below that of its receiver.
        old_counters: Further counter values of hidden messages.
        max_rise: The largest jump of a hidden step, except into the window.
        can_leave: Whether a node may move above `top`, where its state is no longer tracked.
        ends: The last position of each node. By default, the window has all events up to `top`.
    """

    roots: Sequence[Vertex]
    is_available: Callable[[int], bool]
    floor: int
    top: int
    age: int
    old_counters: tuple[int, ...] = ()
    max_rise: int | None = None
    can_leave: bool = False
    ends: Sequence[int] = ()


@dataclass
class Cluster:
    """A spec and the timelines of all nodes, with a cache of the moves that fit a shape and an event.

    `waived` has, for some nodes, the bits of the entries of `always_logged` that do not apply to them.
    """

    table: MoveTable
    timelines: Sequence[Timeline]
    context: RunContext
    waived: Mapping[int, int] = field(default_factory=dict)
    choices: dict[tuple[object, ...], tuple[list[Move], list[Move]]] = field(default_factory=dict)

    @cached_property
    def direct_moves(self) -> dict[int, set[Move]]:
        return find_direct_moves(self.table, self.context)

    @cached_property
    def receipt_finder(self) -> ReceiptFinder:
        return ReceiptFinder(self.table, self.context)

    @cached_property
    def receipts(self) -> list[Receipt]:
        """The receipts of the events that a crash has certainly undone, in the order of their counter values."""
        by_node = (self.receipt_finder.list_receipts(n, timeline.undone) for n, timeline in enumerate(self.timelines))
        return sorted((receipt for receipts in by_node for receipt in receipts), key=lambda receipt: receipt.counter)


class Graph:
    """The vertices and edges that can be reached in a window."""

    def __init__(self, cluster: Cluster, window: Window) -> None:
        self.cluster = cluster
        self.window = window
        self.ends = window.ends or [timeline.find_end(window.top) for timeline in cluster.timelines]
        self.vertices: list[Vertex] = []
        self.edges: list[Edge] = []
        self.sent: set[int] = set()
        self._numbers: dict[tuple[int, int, int, int], int] = {}
        self._waiting: dict[int, list[tuple[int, Move, bool]]] = defaultdict(list)
        self._ready: list[tuple[int, Move, bool]] = []
        self._undoable: dict[tuple[int, int], list[int]] = defaultdict(list)
        self._reached_breaks: set[tuple[int, int]] = set()
        self._undo_excuses: dict[tuple[int, int, int], Excuse] = {}
        self.roots = [self._number(*root) for root in window.roots]
        expanded = 0
        while self._ready or expanded < len(self.vertices):
            if self._ready:
                self._take(*self._ready.pop())
                continue
            cluster.context.check()
            if len(self.edges) > MAX_EDGES:
                raise LimitReachedError("too many different runs fit the logs", "pass shorter logs")
            self._expand(expanded)
            expanded += 1

    def _number(self, node: int, position: int, shape: int, counter: int) -> int:
        number = self._numbers.setdefault((node, position, shape, counter), len(self.vertices))
        if number == len(self.vertices):
            self.vertices.append(Vertex(node, position, shape, counter))
        return number

    def _expand(self, source: int) -> None:
        node, position, shape, counter = self.vertices[source]
        timeline = self.cluster.timelines[node]
        event = timeline.events[position] if position < self.ends[node] else None
        if timeline.is_break(position):
            self._reach_break(node, position)
        if shape == BEYOND:
            if event is not None and event.counter is None:
                self._pass_event(source, event)
            return
        if event is not None:
            claim = event.claim
            if claim.restart:
                self._restart(source, position, None)
            elif (
                claim.receives is None and claim.sends is None and describes(self.cluster.table, event, shape, counter)
            ):
                self.edges.append(Edge(source, self._number(node, position + 1, shape, counter), None, (), None, None))
        if (crash := timeline.crashes.get(position)) is not None:
            if (node, crash) in self._reached_breaks:
                self._undo(source, crash)
            else:
                self._undoable[node, crash].append(source)
        base = counter * self.cluster.table.form_count
        hidden, logged = self._get_choices(self.vertices[source], event)
        for moves, is_logged in ((hidden, False), (logged, True)):
            for move in moves:
                message = None if move.received is None else base + move.received
                if message is None or message in self.sent or self.window.is_available(message):
                    self._take(source, move, is_logged)
                else:
                    self._waiting[message].append((source, move, is_logged))

    def _pass_event(self, source: int, event: Event) -> None:
        """Let a node that has left the window write an event, provided that its messages can exist."""
        node, position, shape, counter = self.vertices[source]
        count = self.cluster.table.form_count
        claim = event.claim
        if claim.sends and event.sent_counter is not None:
            messages = (event.sent_counter * count + form for form in claim.sends)
            if not any(map(self.window.is_available, messages)):
                return
        target = self._number(node, position + 1, shape, counter)
        self.edges += (Edge(source, target, message, (), None, None) for message in self._list_received(event))

    def _reach_break(self, node: int, position: int) -> None:
        """Let a crash undo the events before a position, now that the node can have written them."""
        self._reached_breaks.add((node, position))
        for source in self._undoable.pop((node, position), ()):
            self._undo(source, position)

    def _undo(self, source: int, crash: int) -> None:
        """Add the restart that undoes the events from a vertex to the position `crash`."""
        node, position, *_ = self.vertices[source]
        key = node, position, crash
        if key not in self._undo_excuses:
            undone = self.cluster.timelines[node].events[position:crash]
            receipts = self.cluster.receipt_finder.list_receipts(node, undone)
            needs = tuple(dict.fromkeys(receipt.messages for receipt in receipts))
            self._undo_excuses[key] = Excuse(node, crash, undoes=True, needs=needs)
        self._restart(source, crash, self._undo_excuses[key])

    def _restart(self, source: int, position: int, excuse: Excuse | None) -> None:
        """Add the restart that the event at a position reports, or that is hidden in the gap there."""
        node, _, shape, counter = self.vertices[source]
        timeline = self.cluster.timelines[node]
        move = self.cluster.table.restart(shape)
        if move is None:
            return
        if excuse is not None and position in timeline.gaps:
            self._add_edge(source, position, move, excuse)
        elif position < self.ends[node] and describes(
            self.cluster.table, timeline.events[position], move.target, counter + move.rise
        ):
            self._add_edge(source, position + 1, move, excuse)

    def _list_received(self, event: Event) -> list[int | None]:
        """Return the messages of which an event received one, or only None if it does not identify any."""
        if not event.claim.receives or event.received_counter is None:
            return [None]
        return [event.received_counter * self.cluster.table.form_count + form for form in event.claim.receives]

    def _get_choices(self, vertex: Vertex, event: Event | None) -> tuple[list[Move], list[Move]]:
        """Return the moves that may be hidden at a vertex, and those that can have written its next event."""
        node, position, shape, counter = vertex
        window = self.window
        timeline = self.cluster.timelines[node]
        in_gap = position in timeline.gaps
        headroom = max(min(timeline.ceilings[position], window.top + window.can_leave) - counter, 0)
        entry = max(window.floor - counter, 0)
        max_rise = headroom if window.max_rise is None or entry else min(headroom, window.max_rise)
        is_undated = event is not None and event.counter is None and not event.claim.restart
        to_ceiling = min(timeline.ceilings[position] - counter - is_undated * UNDATED_SLACK, headroom + 1)
        farthest = max_rise if in_gap else headroom
        stated = (None,) if event is None else (event.counter, event.received_counter, event.sent_counter)
        offsets = tuple([None if value is None else value - counter for value in (*stated, *window.old_counters)])
        limits = (in_gap, max_rise, headroom, to_ceiling, entry, window.age, window.can_leave)
        key = (shape, event and event.claim, limits, offsets)
        if (choices := self.cluster.choices.get(key)) is not None:
            return choices
        table = self.cluster.table
        distances = {
            *range(-window.age, table.reach + 1),
            *range(max(entry - table.reach, 0), farthest + table.reach + 1),
            *(value - counter for value in window.old_counters),
        }
        moves = [*table.list_local_moves(shape), *self._list_deliveries(shape, distances)]
        required = ~self.cluster.waived.get(node, 0)
        hidden = [
            move
            for move in moves
            if (in_gap or not move.must_log & required) and move.rise <= max_rise
            if move.target != shape or move.rise or move.sent
        ]
        if in_gap and window.max_rise is not None:
            # Only shortly before its next event does a node have to reach a particular state.
            direct = self.cluster.direct_moves.get(shape) if to_ceiling > 0 else None
            hidden = [
                move
                for move in hidden
                if move.rise >= entry - table.reach
                if direct is None or move in direct or move.rise >= to_ceiling or (move.rise > 1 and move.sent)
            ]
        logged = []
        if event is not None:
            near = range(headroom - table.reach, headroom + table.reach + 1)
            extra = {*near, *(offset for offset in offsets if offset is not None)} - distances
            logged = [
                move
                for move in (*moves, *self._list_deliveries(shape, extra))
                if move.must_log >= 0 and is_logged_by(self.cluster.table, event, move, counter)
                if move.rise <= headroom or window.can_leave
            ]
        if len(self.cluster.choices) > MAX_CACHED_CHOICES:
            self.cluster.choices.clear()
        self.cluster.choices[key] = hidden, logged
        return hidden, logged

    def _list_deliveries(self, shape: int, distances: set[int]) -> list[Move]:
        moves = []
        for distance in sorted(distances):
            self.cluster.context.check()
            moves += self.cluster.table.list_deliveries(shape, distance)
        return moves

    def _take(self, source: int, move: Move, is_logged: bool) -> None:
        """Add a hidden move, or an edge for each number of events that a move can have written."""
        node, position, _, counter = self.vertices[source]
        timeline = self.cluster.timelines[node]
        if not is_logged:
            self._add_edge(source, position, move, Excuse(node, position, undoes=False) if move.must_log else None)
            return
        if counter + move.rise > self.window.top:
            self._add_edge(source, position, move, None)
            return
        start = position
        gap = position if position in timeline.gaps else None
        unreported = move.must_log & ~self.cluster.waived.get(node, 0)
        while True:
            claim = timeline.events[position].claim
            # An event that only describes the state needs no longer edge, because it can follow without a step.
            is_needed = claim.receives or claim.sends or unreported or (move.rise and position == start)
            unreported &= ~claim.covers
            position += 1
            # A message arrives before it has an effect, so its line cannot be missing after a line about the effect.
            lacks_receipt = gap is None and unreported & self.cluster.table.receive_bits
            if position in timeline.gaps:
                gap = position
            if lacks_receipt:
                if timeline.is_break(position):
                    self._reach_break(node, position)
            elif not unreported:
                if is_needed:
                    self._add_edge(source, position, move, None)
            elif gap is not None:
                self._add_edge(source, position, move, Excuse(node, gap, undoes=False))
            elif timeline.is_break(position):  # The node crashed between two lines of one step.
                self._reach_break(node, position)
                if not claim.before_sync:
                    self._add_edge(source, position, move, Excuse(node, position, undoes=False))
            if position == self.ends[node] or not is_logged_by(
                self.cluster.table, timeline.events[position], move, counter
            ):
                return

    def _add_edge(self, source: int, position: int, move: Move, excuse: Excuse | None) -> None:
        node, _, _, counter = self.vertices[source]
        base = counter * self.cluster.table.form_count
        received = None if move.received is None else base + move.received
        sent = tuple([base + message for message in move.sent])
        if counter + move.rise > self.window.top:
            target = self._number(node, position, BEYOND, self.window.top + 1)
        else:
            target = self._number(node, position, move.target, counter + move.rise)
        self.edges.append(Edge(source, target, received, sent, move, excuse))
        for message in sent:
            if message not in self.sent:
                self.sent.add(message)
                self._ready += self._waiting.pop(message, ())
