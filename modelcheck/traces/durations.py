"""Find the first step at which a run of an untimed spec contradicts the declared durations of its timers.

The steps may happen at any times that keep their order. What is known about the ages of the armed timers is then a
zone, as in the analysis of timed automata, and the run is possible in real time until that zone becomes empty.
"""

import math
from itertools import chain, product

from oneleader.modelcheck.semantics.handlers import run_handlers
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind
from oneleader.modelcheck.semantics.reference import process_state, resolve_choices
from oneleader.modelcheck.semantics.timers import SingleTimer, find_fired_timer, list_timers
from oneleader.modelcheck.traces.step_effects import match_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import FaultKind

type Clock = tuple[Name, SingleTimer]
STARTS = (StepKind.RESTART, StepKind.DISK_LOSS, StepKind.RECOVER)


@immutable
class Contradiction:
    """The timer `early` fires in step number `step`, although the timer `overdue` would have fired before."""

    step: int
    early: Clock
    overdue: Clock


def find_contradiction(trace: Trace) -> Contradiction | None:
    """Return None if the run fits the durations, or if the spec models time or has a fault that delays timers."""
    model = trace.model
    if model.protocol.clocks is not None or not trace.is_initial:
        return None
    if any(fault.kind in (FaultKind.PAUSE, FaultKind.DRIFT) and fault.up_to != 0 for fault in model.faults):
        return None
    zone = _Zone()
    for process in chain(*model.names):
        for timer in _list_armed(model, trace.start, process):
            zone.reset((process, timer))
    for number, (before, successor) in enumerate(zip(trace.states, trace.steps, strict=False), 1):
        step, name = successor.step, successor.step.process
        zone.let_time_pass()
        if name is None:
            continue
        if step.kind is StepKind.TIMEOUT:
            fired = name, find_fired_timer(model, step)
            if (overdue := zone.wait_for(fired)) is not None:
                return Contradiction(number, fired, overdue)
        if successor.state is not None:
            armed = _list_armed(model, successor.state, name)
            resets = _find_resets(model, before, step, name)
            for timer in list_timers(model, name.kind):
                if timer not in armed:
                    zone.stop((name, timer))
                elif timer.label in resets or step.kind in STARTS:
                    zone.reset((name, timer))
    return None


def _list_armed(model: Model, state: State, name: Name) -> list[SingleTimer]:
    return [timer for timer in list_timers(model, name.kind) if timer.is_armed(process_state(model, state, name))]


def _find_resets(model: Model, state: State, step: Step, name: Name) -> frozenset[str]:
    """Return the names of the timers that the handler of a step resets."""
    process = process_state(model, state, name)
    bound = dict(resolve_choices(model, name, process, match_step(model, step), state)).get(step.chosen, [])
    return run_handlers(model, name, process, bound, state).resets


class _Zone:
    """The tightest upper bound on the difference between the ages of each two armed timers. None is always 0 old."""

    def __init__(self) -> None:
        self._clocks: list[Clock] = []
        self._bounds: dict[tuple[Clock | None, Clock | None], float] = {(None, None): 0}

    def stop(self, clock: Clock) -> None:
        if clock in self._clocks:
            self._clocks.remove(clock)

    def reset(self, clock: Clock) -> None:
        self.stop(clock)
        for other in (None, *self._clocks):
            self._bounds[clock, other] = self._bounds[None, other]
            self._bounds[other, clock] = self._bounds[other, None]
        self._bounds[clock, clock] = 0
        self._clocks.append(clock)

    def let_time_pass(self) -> None:
        """Allow any delay after which no timer is overdue."""
        for clock in self._clocks:
            limits = (self._bounds[clock, other] + other[1].declared.high for other in self._clocks)
            self._bounds[clock, None] = min(limits, default=math.inf)

    def wait_for(self, clock: Clock) -> Clock | None:
        """Require that a timer has run for its duration. If that is impossible, return the timer that prevents it."""
        bounds, duration = self._bounds, clock[1].declared.low
        if bounds[clock, None] < duration:
            return min(self._clocks, key=lambda other: bounds[clock, other] + other[1].declared.high)
        for first, second in product((None, *self._clocks), repeat=2):
            bounds[first, second] = min(bounds[first, second], bounds[first, None] - duration + bounds[clock, second])
        return None
