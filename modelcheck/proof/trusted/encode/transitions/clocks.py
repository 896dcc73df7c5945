"""Encode discrete time: when a timer may fire, when a tick is enabled, and what it changes.

`spec.lowering.clocks` defines the clocks.
"""

from collections.abc import Callable
from functools import partial

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.expressions import quantify_with_expansion
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.transitions.flags import is_paused, may_receive
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Changes, IntermediateState
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import Clocks, Message, PauseClock, TimerClock

type Place = tuple[logic.Term, ...]
"""A process, followed by the index if its timer has one."""


def has_run_long_enough(before: IntermediateState, kind: str, timer: str, process: logic.Term) -> logic.Term:
    """Return the formula that a timer has been armed for at least its shortest duration, if it has one."""
    clocks = before.setting.protocol.clocks
    clock = clocks.timer(kind, timer) if clocks is not None else None
    if clock is None or clock.index is not None:  # The handler of an indexed timer tests its elements.
        return logic.TRUE
    count = _read_clock(before.view, clock, (process,))
    return logic.at_most(logic.number(clock.shortest, count.sort), count)


def _read_clock(view: View, clock: TimerClock, place: Place) -> logic.Term:
    return view(f"{clock.kind}.{clock.variable}", place)


def _for_every_place(setting: Setting, clock: TimerClock, holds: Callable[[Place], logic.Term]) -> logic.Term:
    if (index := clock.index) is None:
        return setting.every(clock.kind, lambda p: holds((p,)))
    return setting.every(clock.kind, lambda p: setting.every(index, lambda key: holds((p, key)), "key"))


def encode_clock_matches_timer(setting: Setting, view: View, clock: TimerClock) -> logic.Term:
    """Return the formula that a timer's clock is non-negative exactly when the timer is armed, in every process."""
    flag = f"/armed/{clock.timer}" if clock.index is None else f".{name_armed_variable(clock.timer)}"

    def matches(place: Place) -> logic.Term:
        count = _read_clock(view, clock, place)
        return logic.equal(view(clock.kind + flag, place), logic.at_most(_zero(count), count))

    return _for_every_place(setting, clock, matches)


def clock_symbols(setting: Setting) -> frozenset[str]:
    """Return the symbols that count the ticks of timers and pauses."""
    clocks = setting.protocol.clocks
    if clocks is None:
        return frozenset()
    timers = {f"{clock.kind}.{clock.variable}" for clock in clocks.timers}
    return frozenset(timers | {f"{pause.kind}.{pause.lasted}" for pause in clocks.pauses})


def _zero(like: logic.Term) -> logic.Term:
    return logic.number(0, like.sort)


# Ticks ---------------------------------------------------------------------------------------------------------------


def encode_tick(before: IntermediateState, clocks: Clocks) -> tuple[logic.Term, Changes]:
    """Return the guard and the effect of a tick.

    All clocks advance together. A tick is disabled while a running process has a timer that is due, a deliverable
    message is at its delay limit, or a pause must end. A clock saturates at its maximum, because no condition tests for
    more.
    """
    guards: list[logic.Term] = []
    changes = Changes()
    setting = before.setting
    for pause in clocks.pauses:
        if pause.lasted is not None:
            guards.append(setting.every(pause.kind, lambda p, c=pause: _may_stay_paused(before, c, p)))  # type: ignore[misc]
            changes[f"{pause.kind}.{pause.lasted}"] = lambda a, c=pause: _advance_pause(before, c, a[0])  # type: ignore[misc]
    for clock in clocks.timers:
        guards.append(_for_every_place(setting, clock, partial(_may_wait, before, clock)))
        changes[f"{clock.kind}.{clock.variable}"] = partial(_advance_clock, before, clock)
    if clocks.delay is not None:
        for message in setting.protocol.messages:
            guards.append(_may_stay_in_flight(before, message, clocks.delay))
            changes[f"sent/{message.name}"] = lambda a, m=message: _age_message(before, m, clocks.delay, a)  # type: ignore[misc]
    return logic.conjunction(guards), changes


def _may_stay_paused(before: IntermediateState, pause: PauseClock, process: logic.Term) -> logic.Term:
    duration = before.view(f"{pause.kind}.{pause.lasted}", (process,))
    over = logic.at_most(logic.number(pause.longest, duration.sort), duration)
    return logic.negation(logic.conjunction((is_paused(before, pause.kind, process), over)))


def _advance_pause(before: IntermediateState, pause: PauseClock, process: logic.Term) -> logic.Term:
    duration = before.view(f"{pause.kind}.{pause.lasted}", (process,))
    incremented = logic.arithmetic("+", duration, logic.number(1, duration.sort))
    return logic.choice(is_paused(before, pause.kind, process), incremented, duration)


def _may_wait(before: IntermediateState, clock: TimerClock, place: Place) -> logic.Term:
    count = _read_clock(before.view, clock, place)
    due = logic.at_most(logic.number(clock.longest, count.sort), count)
    return logic.disjunction((logic.negation(due), is_paused(before, clock.kind, place[0])))


def _advance_clock(before: IntermediateState, clock: TimerClock, place: Place) -> logic.Term:
    count = _read_clock(before.view, clock, place)
    counts = logic.conjunction(
        (logic.at_most(_zero(count), count), logic.less(count, logic.number(clock.top, count.sort)))
    )
    return logic.choice(counts, logic.arithmetic("+", count, logic.number(1, count.sort)), count)


def _may_stay_in_flight(before: IntermediateState, message: Message, delay: int) -> logic.Term:
    """Return the formula that no deliverable message of this type has reached the delay limit."""
    setting = before.setting

    def holds_on_link(sender: logic.Term, receiver: logic.Term) -> logic.Term:
        position = (fresh_variable("k", logic.POSITION),)
        arguments = tuple(
            fresh_variable("x", sort) for _, type_ in message.parameters[:-1] for sort in setting.columns(type_)
        )
        sent = before.view(f"sent/{message.name}", (sender, receiver, *position, *arguments, logic.number(delay)))
        is_blocked = logic.negation(may_receive(before, message, sender, receiver))
        return quantify_with_expansion(setting, (*position, *arguments), logic.implication(sent, is_blocked), True)

    return setting.every(
        message.sender, lambda s: setting.every(message.receiver, lambda r: holds_on_link(s, r), "receiver"), "sender"
    )


def _age_message(
    before: IntermediateState, message: Message, delay: int, arguments: tuple[logic.Term, ...]
) -> logic.Term:
    """Return the formula that a message is in flight after a tick: it was a tick younger, or already at the limit."""
    *others, age = arguments
    symbol = f"sent/{message.name}"
    # The numbers of a proof for any size have no subtraction, so each age is a separate case.
    return logic.disjunction(
        logic.conjunction(
            (logic.equal(age, logic.number(min(old + 1, delay))), before.view(symbol, (*others, logic.number(old))))
        )
        for old in range(delay + 1)
    )
