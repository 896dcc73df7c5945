"""List the timers of a process one by one, so that an element of an indexed timer looks like a plain timer."""

from typing import NamedTuple

from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, Step, StepKind
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import Timer, TimerClock


class SingleTimer(NamedTuple):
    """A plain timer, or the element of an indexed timer for the process `key`.

    Attributes:
        flag: Its position in `ProcessState.armed`, or for an element that of its map in `ProcessState.values`.
        clock: Its limits in ticks, if the model counts those.
        counter: The position of the clock's variable.
    """

    declared: Timer
    key: Name | None
    flag: int
    clock: TimerClock | None
    counter: int | None

    @property
    def label(self) -> str:
        """The name for people to read, such as `session[client1]`."""
        return self.declared.name if self.key is None else f"{self.declared.name}[{self.key}]"

    @property
    def node_name(self) -> str:
        """The name in a generated node, such as `session[0]`."""
        return self.declared.name if self.key is None else f"{self.declared.name}[{self.key.number}]"

    def make_timeout(self, process: Name) -> Step:
        return Step(StepKind.TIMEOUT, process, self.declared.name, () if self.key is None else (self.key,))

    def fires_in(self, step: Step) -> bool:
        """Return whether a step of the timer's process is its timeout."""
        is_named = step.kind is StepKind.TIMEOUT and step.name == self.declared.name
        return is_named and (self.key is None or step.chosen == (self.key,))

    def is_armed(self, process: ProcessState) -> bool:
        return process.armed[self.flag] if self.key is None else bool(process.values[self.flag][self.key.number])

    def set_flag(self, process: ProcessState, *, is_armed: bool) -> ProcessState:
        """Return a state in which the timer is armed or not. Its clock stays as it is."""
        if self.key is None:
            return process._replace(armed=_replace_entry(process.armed, self.flag, is_armed))
        flags = _replace_entry(process.values[self.flag], self.key.number, is_armed)
        return process._replace(values=_replace_entry(process.values, self.flag, flags))

    def count_ticks(self, process: ProcessState) -> int:
        """Return the ticks since the reset, or -1 if the timer is not armed or has no clock."""
        if self.counter is None:
            return -1
        count = process.values[self.counter]
        return int(count if self.key is None else count[self.key.number])


def _replace_entry[Entry](entries: tuple[Entry, ...], position: int, entry: Entry) -> tuple[Entry, ...]:
    return (*entries[:position], entry, *entries[position + 1 :])


def list_timers(model: Model, kind: str) -> list[SingleTimer]:
    """Return the timers of a process type in declaration order, with one entry for each element of an indexed timer."""
    timers, clocks = [], model.protocol.clocks
    for position, timer in enumerate(model.kinds[kind].timers):
        clock = None if clocks is None else clocks.timer(kind, timer.name)
        counter = None if clock is None else model.variable_index[kind, clock.variable]
        if timer.index is None:
            timers.append(SingleTimer(timer, None, position, clock, counter))
        else:
            flag = model.variable_index[kind, name_armed_variable(timer.name)]
            keys = model.names[model.kind_index[timer.index]]
            timers += [SingleTimer(timer, key, flag, clock, counter) for key in keys]
    return timers


def find_fired_timer(model: Model, step: Step) -> SingleTimer:
    """Return the timer of a timeout."""
    assert step.process is not None
    return next(timer for timer in list_timers(model, step.process.kind) if timer.fires_in(step))
