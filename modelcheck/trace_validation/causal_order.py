"""Replay the recorded steps of several processes in causal (happens-before) order.

Each step follows the earlier steps of its process and the sending of the message that it receives.
"""

import math
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import chain
from typing import NamedTuple

from oneleader.modelcheck.semantics.model import Model, Name, StepKind
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS
from oneleader.modelcheck.trace_validation.letters import LetterSet, Outbox, SentMessage, iter_letters
from oneleader.modelcheck.trace_validation.local_steps import (
    START,
    Event,
    ExpectedResult,
    FirstStep,
    LocalSteps,
    Sent,
    StateTable,
    parse_event,
)
from oneleader.modelcheck.trace_validation.spool import PICKLED, Log, make_log, make_tuple_codec, skip_repeats
from oneleader.modelcheck.trace_validation.trace_file import (
    Address,
    History,
    InvalidTraceError,
    InvalidValueError,
    Line,
    Run,
    Traces,
    build_cluster_model,
    map_addresses,
    parse_packet,
)
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

CACHED_STEPS_PER_PEER = 512


@immutable
class Location:
    """A line of a file."""

    file: str
    line: int


class ReplayedStep(NamedTuple):
    """A replayed step.

    `before` and `after` are state numbers, and `place` is the line number, or None for an inferred step. `sent_in` is
    the index of the step that sent the received message, and `restart` is the fault that precedes a start step.
    """

    process: int
    before: int
    after: int
    expected: ExpectedResult
    place: int | None
    sent_in: int | None
    restart: StepKind | None


@dataclass
class Progress:
    """The replay position of one process.

    `run` and `next_step` identify the next line. Before the first line of a run, `state` is the final state of the
    previous run.
    """

    history: History
    local: LocalSteps
    address: Address
    index: int
    state: int
    outbox: Outbox
    run: int = 0
    next_step: int = 0
    next_letter: int = 0
    highest_token: int | None = None
    """The highest token that the process has led with."""
    last_from: dict[Address, tuple[int, int]] = field(default_factory=dict)
    """For each sender on a FIFO network, the link position of the last received message and the run that received
    it.
    """
    restart: StepKind | None = None
    """The fault that the process is restarting from in this run."""
    has_started: bool = False
    is_run_closed: bool = False
    """Whether it has been decided if an unrecorded step follows this run's last line."""

    @property
    def current(self) -> Run:
        return self.history.runs[self.run]

    @property
    def has_steps_left(self) -> bool:
        """Whether the current run has a line that was not replayed."""
        return self.next_step < self.current.length

    def get_next_line(self) -> Line:
        return self.current.get_step(self.next_step)

    def start_next_run(self) -> None:
        self.run += 1
        self.next_step = 0
        self.is_run_closed = False

    def place(self) -> Location:
        """Return the location of the next line."""
        return Location(self.history.file, self.current.line_of(self.next_step))

    def last_place(self) -> Location:
        """Return the location of the current run's last step, or of its header if it has none."""
        return Location(self.history.file, self.current.line_of(self.current.length - 1))


@immutable
class Receipt:
    """The receipt of a message that no recorded step sends."""

    number: int
    receiver: int
    message: bytes
    place: Location


@dataclass
class ClusterReplay:
    """The replay state of the whole cluster."""

    model: Model
    processes: list[Progress]
    names: dict[Address, Name]
    by_address: dict[Address, int]
    taken: Log[ReplayedStep]
    max_cached_steps: float
    """The number of evaluated steps that a process may keep. A variable that counts makes every state new."""
    received: LetterSet = field(default_factory=LetterSet)
    """The messages received so far. This is needed only if the network does not duplicate."""
    links: dict[tuple[Address, Address], int] = field(default_factory=dict)
    """The number of messages sent on each link."""
    led: dict[int, Name] = field(default_factory=dict)
    unmatched_receipts: dict[tuple[int, int], list[Receipt]] = field(default_factory=dict)
    """For each process and run, the received messages that only an unrecorded last step could have sent."""
    waiting: dict[tuple[Address, int], int] = field(default_factory=dict)
    """The process that is blocked on each message that has not been sent yet."""
    outside: frozenset[str] = frozenset()
    """The process types played by external services. Their messages are accepted unchecked."""
    lost: list[tuple[Location, int]] = field(default_factory=list)
    """The inferred steps, each as the preceding line and the step's index in `taken`."""
    assumed: list[tuple[Location, str]] = field(default_factory=list)
    """The changes of durable variables that the spec has no step for, each as the preceding line and a description."""

    def find_letter(self, sender: Address, number: int) -> SentMessage | None:
        index = self.by_address.get(sender)
        return None if index is None else self.processes[index].outbox.get(number)

    def iter_letters_to(self, progress: Progress, *, newest_first: bool) -> Iterator[SentMessage]:
        return iter_letters((other.outbox for other in self.processes), progress.address, newest_first=newest_first)

    def trim_caches(self, progress: Progress) -> None:
        """Empty all caches if that of a process is full. Earlier state numbers cannot be compared with later ones."""
        if len(progress.local.known) > self.max_cached_steps:
            for other in self.processes:
                other.local.known.clear()
                other.local.states.forget()


class StepNotAllowedError(Exception):
    """A recorded step is not allowed by the model. `expected` is the model's result for that event, if it has one."""

    def __init__(
        self, process: int, reason: str, expected: ExpectedResult | None = None, place: Location | None = None
    ) -> None:
        super().__init__(reason)
        self.process = process
        self.reason = reason
        self.expected = expected
        self.place = place


class TokenConflictError(StepNotAllowedError):
    """The model allows the step `taken`, but the leader that it creates violates the token property `property`."""

    def __init__(self, property: str, reason: str, taken: ReplayedStep) -> None:
        super().__init__(taken.process, f"{reason}: {property} is false", taken.expected)
        self.property = property
        self.taken = taken


def start_replay(
    protocol: Protocol, traces: Traces, earlier: ClusterReplay | None = None, outside: frozenset[str] = frozenset()
) -> ClusterReplay:
    """Create the initial replay state, reusing the step caches of an `earlier` one with the same protocol and sizes."""
    storage = traces.storage
    if earlier is not None:
        model, names, outside = earlier.model, earlier.names, earlier.outside
        caches = [progress.local for progress in earlier.processes]
    else:
        model = build_cluster_model(protocol, traces.sizes, traces.founders, traces.given)
        names = map_addresses(model)
        states = {kind.name: StateTable(make_log(storage, PICKLED)) for kind in protocol.kinds}
        traced = (history.process for history in traces.histories)
        caches = [LocalSteps(model, name, states[name.kind], names, traces.changes.get(name.kind)) for name in traced]
    processes = [
        Progress(
            history, local, (local.name.kind, local.name.number), index, local.get_initial_state(), Outbox(storage)
        )
        for index, (history, local) in enumerate(zip(traces.histories, caches, strict=True))
    ]
    by_address = {progress.address: progress.index for progress in processes}
    taken = make_log(storage, make_tuple_codec(ReplayedStep._make))
    max_cached_steps = math.inf if storage is None else CACHED_STEPS_PER_PEER * len(processes)
    return ClusterReplay(model, processes, names, by_address, taken, max_cached_steps, outside=outside)


# Steps ---------------------------------------------------------------------------------------------------------------


def advance(replay: ClusterReplay, progress: Progress, ready: deque[int]) -> None:
    """Replay a process until its run ends or it needs a message that has not been sent yet.

    Processes that its messages unblock are appended to `ready`.

    Raises:
        StepNotAllowedError: The model does not allow a step.
        InvalidTraceError: A line refers to something that the protocol does not have.
    """
    run = progress.current
    local = progress.local
    letter: SentMessage | None
    try:
        while progress.next_step < run.length:
            at = progress.next_step
            line = run.log[run.start + at]
            if line.step != at + 1:
                raise StepNotAllowedError(
                    progress.index, f"the line is numbered as step {line.step} of its run, but it is step {at + 1}"
                )
            sender = line.sender
            if sender is None or line.letter is None or sender[0] in replay.outside:
                letter = None
            elif (letter := replay.find_letter(sender, line.letter)) is None:
                replay.waiting[sender, line.letter] = progress.index
                return
            event = _begin_run(replay, progress, line) if at == 0 else parse_event(line, False)
            if letter is not None:
                _check_delivery(replay, progress, line, letter)
            before = progress.state
            expected: ExpectedResult | str | None = local.known.get((before, event))
            if expected is None:
                replay.trim_caches(progress)
                expected = local.evaluate_event(before, event)
            if isinstance(expected, str):
                raise StepNotAllowedError(progress.index, expected)
            if local.intern_recorded_state(bytes(line.state)) != expected.after:
                raise StepNotAllowedError(progress.index, "the step leads to a different state", expected)
            if line.sent or expected.sent:
                _check_sends(replay, progress, line, expected, ready)
            take(replay, progress, before, expected, run.header + 1 + at, letter)
            progress.next_step = at + 1
    except InvalidValueError as error:
        place = progress.place()
        raise InvalidTraceError(place.file, place.line, str(error)) from None


def _begin_run(replay: ClusterReplay, progress: Progress, line: Line) -> Event:
    """Determine a run's start state and first message number, and return its first event."""
    if line.event != "start" or line.letter is None or line.sender is not None:
        raise StepNotAllowedError(progress.index, "a run must begin with a `start` event")
    progress.next_letter = line.letter
    if progress.current.is_rejoined:
        state = progress.local.parse_rejoined_state(line)
        return _assume_state(replay, progress, state, "rejoins or applies `tokens-above`, and its state is not checked")
    possible = list(progress.local.iter_first_steps(progress.state, progress.has_started))
    if not possible:
        raise StepNotAllowedError(progress.index, "the process restarts, but the spec's faults do not allow that")
    if (recorded_event := parse_event(line, True)) != START:
        return recorded_event

    def fits(beginning: FirstStep) -> bool:
        replay.trim_caches(progress)
        recorded = progress.local.intern_recorded_state(bytes(line.state))
        expected = progress.local.evaluate_event(beginning.state, beginning.event)
        return isinstance(expected, ExpectedResult) and expected.after == recorded

    fitting = next(filter(fits, possible), None)
    # A node runs with an empty or old state file until a peer recognizes it.
    if fitting is None and any(run.is_rejoined for run in progress.history.runs[progress.run :]):
        earlier = (taken.after for taken in replay.taken if taken.process == progress.index)
        states = chain([progress.local.get_initial_state()], skip_repeats(earlier, lambda state: state))
        for state in map(progress.local.keep_durable, states):
            if fits(FirstStep(None, state, START)):
                return _assume_state(replay, progress, state, "starts with an empty or old state, and rejoins later")
    progress.restart, progress.state, event = fitting or possible[0]
    return event


def _assume_state(replay: ClusterReplay, progress: Progress, state: int, description: str) -> Event:
    """Begin a run from a `state` that no step of the spec leads to, and return its first event."""
    place = Location(progress.history.file, progress.current.header)
    replay.assumed.append((place, f"{progress.history.process} {description}"))
    progress.restart, progress.state = StepKind.DISK_LOSS if progress.has_started else None, state
    return START


def _check_delivery(replay: ClusterReplay, progress: Progress, line: Line, letter: SentMessage) -> None:
    """Check that a received message matches the sent one, and that the network may deliver it now."""
    assert line.sender is not None and line.letter is not None
    if letter.receiver != progress.address:
        raise StepNotAllowedError(progress.index, f"message {line.letter} was sent to {Name(*letter.receiver)}")
    sender = replay.names[line.sender]
    if letter.message != bytes(line.message):
        received, sent = (
            parse_packet(replay.model, sender, progress.history.process, raw)
            for raw in (bytes(line.message), letter.message)
        )
        if received != sent:
            raise StepNotAllowedError(progress.index, f"message {line.letter} was sent as {letter.message.decode()}")
    network = replay.model.network
    if not network.duplication:
        if (line.sender, line.letter) in replay.received:
            raise StepNotAllowedError(
                progress.index, f"message {line.letter} is received twice, but the spec's network does not duplicate"
            )
        replay.received.add((line.sender, line.letter))
    if not network.reordering:
        last, run = progress.last_from.get(line.sender, (-1, progress.run))
        if letter.position < last:
            raise StepNotAllowedError(
                progress.index, f"message {line.letter} arrives out of order, but the spec's network does not reorder"
            )
        # Each earlier run may have received one more message in an unrecorded step.
        if not network.loss and letter.position > last + 1 + (progress.run - run):
            raise StepNotAllowedError(
                progress.index, f"a message before message {line.letter} is missing, but the spec's network has no loss"
            )
        progress.last_from[line.sender] = letter.position, progress.run


def _check_sends(
    replay: ClusterReplay, progress: Progress, line: Line, expected: ExpectedResult, ready: deque[int]
) -> None:
    sent = tuple([(kind, number, bytes(raw)) for kind, number, _, raw in line.sent])
    if sent != expected.as_sent:
        expected_packets = expected.sent
        # With dynamic membership, nothing is sent to a member whose address is not known yet.
        if replay.model.network.loss and find_founder_variables(replay.model.protocol):
            reached = {(kind, number) for kind, number, _ in sent}
            expected_packets = tuple(packet for packet in expected_packets if tuple(packet.receiver) in reached)
        if not sent and progress.current.of_earlier_version and replay.model.sizes == (1,):
            return  # Earlier versions of the built-in elections did not answer themselves in a cluster of one.
        if len(sent) != len(expected_packets):
            raise StepNotAllowedError(
                progress.index,
                f"the spec sends {len(expected.sent)} messages in this step, but {len(sent)} were recorded",
                expected,
            )
        for packet, (kind, number, raw) in zip(expected_packets, sent, strict=True):
            receiver = replay.names.get((kind, number))
            if (
                receiver != packet.receiver
                or parse_packet(replay.model, progress.history.process, receiver, raw) != packet
            ):
                raise StepNotAllowedError(progress.index, "the spec sends different messages in this step", expected)
        expected.as_sent = sent
    for message, recorded in zip(sent, line.sent, strict=True):
        if recorded[2] != progress.next_letter:
            raise StepNotAllowedError(
                progress.index, f"expected message number {progress.next_letter}, got {recorded[2]}"
            )
        record_send(replay, progress, message, ready)


def record_send(replay: ClusterReplay, progress: Progress, sent: Sent, ready: deque[int]) -> None:
    """Record the next message of a process as sent, and wake the receiver if it is waiting."""
    kind, number, message = sent
    receiver = kind, number
    position = 0
    if not replay.model.network.reordering:
        position = replay.links.get((progress.address, receiver), 0)
        replay.links[progress.address, receiver] = position + 1
    key = progress.address, progress.next_letter
    if progress.outbox.get(progress.next_letter) is not None:
        raise StepNotAllowedError(progress.index, f"message {progress.next_letter} was already sent")
    progress.outbox.add(SentMessage(*key, receiver, message, len(replay.taken), position))
    if replay.waiting and (waits := replay.waiting.pop(key, None)) is not None:
        ready.append(waits)
    progress.next_letter += 1


def take(
    replay: ClusterReplay,
    progress: Progress,
    before: int,
    expected: ExpectedResult,
    place: int | None,
    letter: SentMessage | None,
) -> None:
    """Record a replayed step and update the leadership history.

    Raises TokenConflictError if that violates a token property.
    """
    sent_in = None if letter is None else letter.sent_in
    taken = ReplayedStep(progress.index, before, expected.after, expected, place, sent_in, progress.restart)
    if expected.token is not None and expected.token != progress.highest_token:
        if (error := find_token_conflict(replay, progress, expected.token)) is not None:
            raise TokenConflictError(*error, taken)
        replay.led[expected.token] = progress.history.process
        progress.highest_token = expected.token
    progress.restart = None
    replay.taken.append(taken)
    progress.state = expected.after
    progress.has_started = True


def find_token_conflict(replay: ClusterReplay, progress: Progress, token: int) -> tuple[str, str] | None:
    """Return the property that leading with `token` would violate, and the reason, or None."""
    if (other := replay.led.get(token, progress.history.process)) != progress.history.process:
        return ONE_LEADER_PER_TOKEN, f"{other} also led with token {token}"
    if progress.highest_token is not None and token < progress.highest_token:
        return TOKEN_NEVER_GOES_BACKWARDS, f"it led earlier with token {progress.highest_token}"
    return None
