"""Simulate a spec under the faults that a proxy can inject between a leader and its server.

Each simulation is a run of the reference interpreter. Messages arrive immediately unless they are held back. Timers
fire as early as possible at some process types and as late as possible at the others, in every combination.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from itertools import product

from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.evaluate import make_reader
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Protocol, Timing
from oneleader.spec.typechecking.overrides import parse_faults, parse_network

MAX_STEPS_PER_TICK = 1000
"""The number of steps without a tick after which a run counts as a livelock."""
CALM, LONGEST = 2, 8
"""The fault-free warm-up and the maximum length of a fault, in lease durations."""


class RunBlockedError(Exception):
    """A run of the spec cannot continue. The message gives the reason."""


class ModelFault(Enum):
    """A fault of the leader or its server."""

    UNANSWERED = "the reply to its next request is delayed, and its later requests do not arrive"
    PAUSED = "its process is paused"
    FORGETS = "its server restarts"


@immutable
class TimedModel:
    """A model with the user's durations."""

    model: Model
    lease: int
    """The lease duration in ticks."""

    @property
    def can_forget(self) -> str | None:
        """A process type, other than the leader's, that the spec allows to restart."""
        assert self.model.protocol.leader is not None
        restarted = [fault for fault in self.model.faults if fault.kind is FaultKind.RESTART]
        kinds = (kind.name for kind in self.model.protocol.kinds if kind.name != self.model.protocol.leader.kind)
        return next((kind for kind in kinds if any(fault.happens_to(kind) for fault in restarted)), None)


@immutable
class Overlap:
    """A period of split brain, in ticks since the fault began."""

    begin: int
    end: int

    @property
    def length(self) -> int:
        return self.end - self.begin


def build_timed_model(protocol: Protocol, timing: Timing, lease: int) -> TimedModel:
    """Build the model for a lease of `lease` ticks. Raise `SpecError` if that is not possible."""
    assert protocol.leader is not None
    restarts: tuple[Fault, ...] = tuple(fault for fault in protocol.faults if fault.kind is FaultKind.RESTART)
    options = Options(
        network=parse_network("reliable", protocol, "try"),
        faults=(*parse_faults(f"pause of {protocol.leader.kind} up to 1", protocol, "try"), *restarts),
        timing=replace(timing, free=(), delay=None, pause=None),
    )
    row = protocol.checks[0].rows[0]
    return TimedModel(build_model(protocol, row, row.sizes[0], options), lease)


def simulate_fault(timed_model: TimedModel, wrong: ModelFault, lasts: int) -> Overlap | None:
    """Return the longest split brain under a fault of `lasts` ticks, or None. Raise `RunBlockedError` if a run cannot
    continue.
    """
    kinds = [kind.name for kind in timed_model.model.protocol.kinds if kind.timers]
    runs = (_measure_overlap(_warm_up(timed_model, frozenset(early)), wrong, lasts) for early in _subsets(kinds))
    return max((run for run in runs if run is not None), key=lambda run: run.length, default=None)


def _subsets(kinds: list[str]) -> Iterator[list[str]]:
    for chosen in product((False, True), repeat=len(kinds)):
        yield [kind for kind, early in zip(kinds, chosen, strict=True) if early]


@dataclass
class _Simulation:
    """A simulation in progress."""

    timed_model: TimedModel
    early: frozenset[str]
    """The process types whose timers fire as early as possible."""
    state: State
    now: int = 0
    leader: Name | None = None
    answers_held: bool = False
    """Whether replies to the leader are held. Its first request still arrives, and later ones are held too."""
    requests_held: bool = False
    inputs: set[Step] = field(default_factory=set)
    """The inputs since the last tick. Each occurs at most once per tick."""

    def pass_time(self) -> None:
        """Take all steps up to and including the next tick."""
        self.inputs.clear()
        for _ in range(MAX_STEPS_PER_TICK):
            if self._take(self._choose_step()) is StepKind.TICK:
                self.now += 1
                return
        raise RunBlockedError(f"more than {MAX_STEPS_PER_TICK} steps happen without time passing")

    def inject_fault(self, kind: StepKind, process: Name) -> None:
        """Inject one of the spec's faults."""
        of = (offer for offer in iter_candidate_steps(self.timed_model.model, self.state) if offer.step.kind is kind)
        self._take(next(offer for offer in of if offer.step.process == process).taken())

    def _take(self, later: Successor) -> StepKind:
        if later.state is None:
            assert later.failure is not None
            raise RunBlockedError(later.failure.reason)
        self.state = later.state
        return later.step.kind

    def _choose_step(self) -> Successor:
        tick, late = None, None
        for offer in iter_candidate_steps(self.timed_model.model, self.state):
            step = offer.step
            if step.kind is StepKind.DELIVER and step.packet is not None and not self._is_held(step.packet):
                self.requests_held |= self.answers_held and self._is_request(step.packet)
                return offer.taken()
            if step.kind is StepKind.TIMEOUT and self._is_due(step):
                return offer.taken()
            if step.kind is StepKind.INPUT and not step.arguments and step not in self.inputs:
                self.inputs.add(step)
                return offer.taken()
            if step.kind is StepKind.TIMEOUT:
                late = late or offer
            if step.kind is StepKind.TICK:
                tick = offer
        next_one = tick or late
        if next_one is None:
            raise RunBlockedError("time cannot advance")
        return next_one.taken()

    def _is_held(self, packet: Packet) -> bool:
        if packet.receiver == self.leader:
            return self.answers_held
        return self.requests_held and self._is_request(packet)

    def _is_request(self, packet: Packet) -> bool:
        """Return whether a packet is a request: from the leader to a process type that also sends to it."""
        messages = self.timed_model.model.protocol.messages
        answers = any(
            message.sender == packet.receiver.kind and message.receiver == packet.sender.kind for message in messages
        )
        return packet.sender == self.leader and answers

    def _is_due(self, step: Step) -> bool:
        """Return whether a timer fires now. Each takes at least one tick, because a zero duration would livelock."""
        assert step.process is not None and self.timed_model.model.protocol.clocks is not None
        clock = self.timed_model.model.protocol.clocks.timer(step.process.kind, step.name)
        assert clock is not None, "no timer is free here"
        elapsed = make_reader(self.timed_model.model, self.state)(step.process, clock.variable)
        return bool(elapsed >= (max(1, clock.shortest) if step.process.kind in self.early else clock.longest))


def _warm_up(timed_model: TimedModel, early: frozenset[str]) -> _Simulation:
    start = take_initial_step(timed_model.model).state
    assert start is not None
    play = _Simulation(timed_model, early, start)
    while play.now < 2 * CALM * timed_model.lease and (play.leader is None or play.now < CALM * timed_model.lease):
        play.pass_time()
        play.leader = next((name for name, _ in iter_leaders(timed_model.model, play.state)), None)
    return play


def _measure_overlap(play: _Simulation, wrong: ModelFault, lasts: int) -> Overlap | None:
    model, lease = play.timed_model.model, play.timed_model.lease
    if play.leader is None:
        raise RunBlockedError("no leader is elected even without faults")
    if wrong is ModelFault.UNANSWERED:
        play.answers_held, until = True, play.now + CALM * lease
        while not play.requests_held and play.now < until:
            play.pass_time()
    elif wrong is ModelFault.PAUSED:
        play.inject_fault(StepKind.PAUSE, play.leader)
    else:
        assert play.timed_model.can_forget is not None
        play.inject_fault(StepKind.RESTART, Name(play.timed_model.can_forget, 0))
    began, two = play.now, None
    while play.now < began + LONGEST * lease:
        if play.now - began == lasts:
            play.answers_held = False
            if wrong is ModelFault.PAUSED:
                play.inject_fault(StepKind.RESUME, play.leader)
                if len(list(iter_leaders(model, play.state))) > 1:
                    two = Overlap(lasts, lasts)  # until the resumed leader checks its clock
        play.pass_time()
        leading = [name for name, _ in iter_leaders(model, play.state)]
        if play.leader not in leading:
            break
        now = play.now - began
        if len(leading) > 1 and (wrong is not ModelFault.PAUSED or now > lasts):  # a paused process is not active
            two = Overlap(now if two is None else two.begin, now + 1)
            if two.length >= lease:
                break
    return two
