"""Turn the matching lines of one node into a timeline: its events in order, and the gaps between them."""

import re
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from typing import NamedTuple

from oneleader.addons.logs.log_files import Line, Segment, make_capture_error, read_counter
from oneleader.addons.logs.log_map import ANY, SELF, LogMap, MessageTemplate, Rule, Term
from oneleader.addons.logs.moves import ORIGIN, Move, MoveTable
from oneleader.addons.logs.scan import LOST_LINES
from oneleader.modelcheck.base.run import RunContext
from oneleader.spec.types import NatType, OptionType, Value

UNKNOWN = object()
"""The value of `_`, and of a group that did not take part in the match."""


@dataclass(frozen=True, eq=False)
class LoggedStep:
    """What a line says about a step, apart from counter values. Equal instances are the same object.

    Attributes:
        state: The slots of `MoveTable.views` that it describes, with their values after the step.
        receives: The forms that the received message may have, if the line mentions one. `sends` is similar.
        covers: A bit for each entry of `always_logged` that the line reports.
    """

    state: tuple[tuple[int, Value], ...]
    receives: frozenset[int] | None
    sends: frozenset[int] | None
    restart: bool
    before_sync: bool
    covers: int


class Event(NamedTuple):
    """A line with its meaning, and the counter values that it gives for the state and for the two messages."""

    line: Line
    claim: LoggedStep
    counter: int | None
    received_counter: int | None
    sent_counter: int | None


@dataclass
class Timeline:
    """The events of a node. Position p lies before event p, and the last position follows all events.

    Attributes:
        gaps: The positions at which lines may be missing, each with a description.
        undone: The events that were logged but never stored, as a lower counter after a crash shows.
        levels: For each event, the highest counter value logged up to it.
        ceilings: For each position, the next logged counter value, which bounds hidden steps.
        crashes: For a position from which a crash may have undone the following events, the position of that crash.
        doubts: The reasons why the events might be in the wrong order.
        overheard: The name, sender, receiver and counter value of each logged message that was for another node.
        skipped_steps: The number of lines that describe a step, but whose file cannot be placed.
    """

    events: list[Event] = field(default_factory=list)
    gaps: dict[int, str] = field(default_factory=dict)
    undone: list[Event] = field(default_factory=list)
    levels: list[int] = field(default_factory=list)
    ceilings: list[int] = field(default_factory=list)
    crashes: dict[int, int] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    overheard: list[tuple[str, int, int, int]] = field(default_factory=list)
    skipped_steps: int = 0

    def find_end(self, level: int) -> int:
        """Return the position before the first event above a level."""
        return bisect_right(self.levels, level)

    def find_last_dated(self, level: int) -> int:
        """Return the position after the last event that states a counter value and is not above a level."""
        position = self.find_end(level)
        while position and self.events[position - 1].counter is None:
            position -= 1
        return position

    def find_waiting_place(self, start: int, end: int) -> int:
        """Return the first gap from `start` on that only restarts separate from `end`, or else `end`.

        A node loses nothing by staying there, because it can take any step in a gap and can restart at any time.
        """
        position = end
        while position > start and self.events[position - 1].claim.restart:
            position -= 1
        return next((gap for gap in range(position, end) if gap in self.gaps), end)

    def is_break(self, position: int) -> bool:
        """Return whether the node may have stopped at a position."""
        return position in self.gaps or self.events[position].claim.restart


def describes(table: MoveTable, event: Event, shape: int, counter: int) -> bool:
    """Return whether an event is true of a state."""
    view = table.views[shape]
    for slot, value in event.claim.state:
        if view[slot] != value:
            return False
    return event.counter is None or event.counter == counter


def is_logged_by(table: MoveTable, event: Event, move: Move, counter: int) -> bool:
    """Return whether a move from a counter value can have written an event that is not a restart."""
    claim = event.claim
    if claim.restart or not describes(table, event, move.target, counter + move.rise):
        return False
    count = table.form_count
    if claim.receives is not None:
        if move.received is None or move.received % count not in claim.receives:
            return False
        if event.received_counter not in (None, counter + move.received // count):
            return False
    return claim.sends is None or any(
        message % count in claim.sends and event.sent_counter in (None, counter + message // count)
        for message in move.sent
    )


def drop_until(timeline: Timeline, level: int) -> Timeline:
    """Return the part of a timeline that begins with the first counter value above a level, after a gap."""
    events = timeline.events
    start = len(events)
    for position in reversed(range(len(events))):
        if (counter := events[position].counter) is not None:
            if counter <= level:
                break
            start = position
    later_gaps = {position - start: where for position, where in timeline.gaps.items() if position > start}
    undone = [event for event in timeline.undone if (event.counter or 0) > level]
    rest = Timeline(events[start:], {0: "before the later lines", **later_gaps}, undone)
    index_events(rest)
    return rest


def build_timeline(
    table: MoveTable, node: int, identities: Sequence[str], segments: Sequence[Segment], context: RunContext
) -> Timeline:
    timeline = Timeline()
    reader = _EventReader(table, node, {identity: index for index, identity in enumerate(identities)})
    entries: list[Event | str] = []
    previous = None
    for segment in _order_segments(table.log_map, segments, timeline):
        start = segment.lines[0].location
        entries.append(f"before {start}" if previous is None else f"between {previous.location} and {start}")
        for line in segment.lines:
            context.check()
            if line.rule == LOST_LINES:
                entries.append(f"at {line.location}")
            elif (event := reader.read(line)) is not None:
                if event.claim.restart and table.log_map.crash_loses_lines and isinstance(entries[-1], Event):
                    entries.append(f"in the crash before {line.location}")
                entries.append(event)
            elif (message := reader.read_overheard(line)) is not None:
                timeline.overheard.append(message)
        previous = segment.lines[-1]
    name = identities[node] if node < len(identities) else "an unnamed node"
    entries.append(f"by {name}, whose log is missing" if previous is None else f"after {previous.location}")
    for entry in _remove_undone(entries, timeline):
        if isinstance(entry, str):
            timeline.gaps.setdefault(len(timeline.events), entry)
        else:
            timeline.events.append(entry)
    index_events(timeline)
    return timeline


def _order_segments(log_map: LogMap, segments: Sequence[Segment], timeline: Timeline) -> list[Segment]:
    """Order the files of a node by their counter values, and remove the lines that an earlier file also has."""
    usable = [segment for segment in segments if segment.counters]
    usable = usable or [segment for segment in segments if segment.lines][:1]
    for segment in segments:
        if usable and not any(segment is other for other in usable):
            timeline.notes.append(f"{segment.file} was skipped, because no line in it shows the node's progress")
            timeline.skipped_steps += sum(line.rule != LOST_LINES for line in segment.lines)

    def get_order(segment: Segment) -> tuple[list[int], list[int], int]:
        rotation = re.search(r"\.(\d{1,3})(?:\.[a-z0-9]{2,3})?$", segment.file)
        return segment.counters[:1], segment.counters[-1:], -int(rotation[1]) if rotation else 0

    ordered: list[Segment] = []
    seen: list[Line] = []
    for segment in sorted(usable, key=get_order):
        if new_lines := segment.lines[_count_repeated(seen, segment.lines) :]:
            ordered.append(segment._replace(lines=new_lines))
            seen += new_lines
    for earlier, later in pairwise(ordered):
        is_continued = later.lines[0].number > next(s for s in usable if s.file == later.file).lines[0].number
        overlaps = _may_begin_below(log_map, later, earlier.counters[-1]) or later.counters[-1] == earlier.counters[0]
        if overlaps and not is_continued:
            timeline.doubts.append(f"the order of {earlier.file} and {later.file} is unclear; join them into one file")
    return ordered


def _may_begin_below(log_map: LogMap, segment: Segment, counter: int) -> bool:
    """Return whether a file begins below a counter value, or would if a crash had undone its first lines."""
    for line in segment.lines:
        value = None if line.rule == LOST_LINES else read_counter(log_map, log_map.rules[line.rule], line)
        if value is not None and (value < counter or not log_map.rules[line.rule].before_sync):
            return value < counter
    return False


def _count_repeated(earlier: list[Line], later: list[Line]) -> int:
    """Return the number of lines at the start of `later` that repeat a part of `earlier`."""
    for start, line in enumerate(earlier):
        count = min(len(earlier) - start, len(later))
        if line.text == later[0].text and all(earlier[start + i].text == later[i].text for i in range(count)):
            return count
    return 0


def _remove_undone(entries: list[Event | str], timeline: Timeline) -> list[Event | str]:
    """Remove the `before_sync` events ahead of a crash whose counter exceeds the first value after the crash."""
    kept: list[Event | str] = []
    next_counter = ORIGIN
    unsynced = None  # The number of kept events that directly precede a crash, or None if another event intervenes.
    for entry in reversed(entries):
        if isinstance(entry, Event) and unsynced is not None and entry.claim.before_sync:
            if entry.counter is not None and entry.counter > next_counter:
                undone = [entry, *(kept.pop() for _ in range(unsynced))]
                timeline.undone += (event for event in undone if isinstance(event, Event))
                unsynced = 0
                continue
            unsynced = unsynced + 1 if entry.counter is None else None
        else:
            unsynced = 0 if isinstance(entry, str) or entry.claim.restart else None
        if isinstance(entry, Event) and entry.counter is not None:
            next_counter = entry.counter
        kept.append(entry)
    timeline.undone.sort(key=lambda event: (event.line.file, event.line.number))
    return kept[::-1]


def index_events(timeline: Timeline) -> None:
    """Compute `levels`, `ceilings` and `crashes` from the events and the gaps."""
    events = timeline.events
    timeline.levels = list(accumulate((event.counter or 0 for event in events), max))
    timeline.ceilings = [ORIGIN] * (len(events) + 1)
    crash = None
    for position in reversed(range(len(events))):
        counter = events[position].counter
        timeline.ceilings[position] = timeline.ceilings[position + 1] if counter is None else counter
        if timeline.is_break(position + 1):
            crash = position + 1
        if crash and events[position].claim.before_sync and timeline.levels[position] == timeline.levels[crash - 1]:
            timeline.crashes[position] = crash
        else:
            crash = None


class _EventReader:
    def __init__(self, table: MoveTable, node: int, nodes: dict[str, int]) -> None:
        self.table = table
        self.node = node
        self.nodes = nodes
        self.claims: dict[tuple[object, ...], LoggedStep | None] = {}
        self.claim_groups = [
            [term.group for term in rule.terms if term.group and not isinstance(term.type, NatType)]
            for rule in table.log_map.rules
        ]

    def read(self, line: Line) -> Event | None:
        """Return the meaning of a line, or None if it is about a message that the node did not exchange with a peer."""
        rule = self.table.log_map.rules[line.rule]
        key = (line.rule, *(line.groups[group] for group in self.claim_groups[line.rule]))
        if key not in self.claims:
            self.claims[key] = self._make_claim(rule, line)
        claim = self.claims[key]
        if claim is None:
            return None
        return Event(
            line=line,
            claim=claim,
            counter=read_counter(self.table.log_map, rule, line),
            received_counter=self._read_message_counter(rule.receives, line),
            sent_counter=self._read_message_counter(rule.sends, line) if claim.sends else None,
        )

    def read_overheard(self, line: Line) -> tuple[str, int, int, int] | None:
        """Return an entry of `Timeline.overheard`, if the line gives all of its parts."""
        message = self.table.log_map.rules[line.rule].receives
        if message is None or (counter := self._read_message_counter(message, line)) is None:
            return None
        sender, receiver = self._evaluate(message.sender, line), self._evaluate(message.receiver, line)
        is_known = UNKNOWN not in (sender, receiver) and receiver != self.node
        return (message.name, sender, receiver, counter) if is_known else None

    def _read_message_counter(self, message: MessageTemplate | None, line: Line) -> int | None:
        if message is None:
            return None
        value = self._evaluate(message.arguments[self.table.counter_positions[message.name]], line)
        return None if value is UNKNOWN else int(value)

    def _evaluate(self, term: Term, line: Line) -> Value:
        if term.text == SELF:
            return self.node
        text = term.text if term.group is None else line.groups[term.group]
        if text is None or term.text == ANY:
            return UNKNOWN
        if term.names_node and text in self.nodes and not (isinstance(term.type, OptionType) and text == "none"):
            return self.nodes[text]
        try:
            return term.parse_captured(text)
        except ValueError as error:
            raise make_capture_error(self.table.log_map, line, text, error) from None

    def _match_forms(self, message: MessageTemplate | None, line: Line, *, is_sent: bool) -> frozenset[int] | None:
        if message is None:
            return None
        terms = (message.sender, message.receiver, *message.arguments)
        expected = [UNKNOWN if isinstance(term.type, NatType) else self._evaluate(term, line) for term in terms]
        return frozenset(
            index
            for index, (name, sender, receiver, arguments) in enumerate(self.table.forms)
            if name == message.name and sender != receiver and (sender if is_sent else receiver).number == self.node
            if all(
                value is UNKNOWN or value == actual
                for value, actual in zip(expected, (sender.number, receiver.number, *arguments), strict=True)
            )
        )

    def _make_claim(self, rule: Rule, line: Line) -> LoggedStep | None:
        log_map = self.table.log_map
        receives = self._match_forms(rule.receives, line, is_sent=False)
        sends = self._match_forms(rule.sends, line, is_sent=True) or None
        if (rule.receives and not receives) or not (rule.state or sends or receives or rule.restart):
            return None
        values = {name: self._evaluate(term, line) for name, term in rule.state.items() if name != log_map.counter}
        reported = rule if sends else rule._replace(sends=None)
        return LoggedStep(
            state=tuple((self.table.slots[name], value) for name, value in values.items() if value is not UNKNOWN),
            receives=receives,
            sends=sends,
            restart=rule.restart,
            before_sync=rule.before_sync,
            covers=sum(1 << bit for bit, entry in enumerate(log_map.always_logged) if entry.is_met_by(reported)),
        )
