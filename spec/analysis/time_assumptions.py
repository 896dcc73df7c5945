"""Describe the timing assumptions of a model for the user."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace

from oneleader.spec.formatting.show import show_duration
from oneleader.spec.lowering.clock_limits import true_duration
from oneleader.spec.protocol import Clocks, Fault, FaultKind, Protocol, Timing


def describe_timing(clocks: Clocks, *, drifts: bool) -> Iterator[str]:
    """Yield lines that describe the assumed drift, pauses and delays, and each timer's duration in real time."""
    timing, tick = clocks.timing, clocks.timing.tick
    limits = [f"time advances in ticks of {show_duration(tick)}"]
    if drifts:
        numerator, denominator = timing.drift or (0, 1)
        drift = f"{numerator} in {denominator} ({100 * numerator / denominator:.3g} %)"
        limits.append(f"clocks drift by at most {drift}" if numerator else "clock rates do not drift")
        if timing.offset:
            limits.append(f"a clock jumps by at most {show_duration(timing.offset)} while a timer runs")
    else:
        limits.append("clocks do not drift")
    if clocks.pauses:
        limits.append(f"a pause lasts {_format_limit(clocks.pauses[0].longest * tick, timing.pause)}")
    limits.append(f"a message takes {_format_limit((clocks.delay or 0) * tick, timing.delay)}")
    yield "; ".join(limits)
    yield _describe_timers(clocks)


def suggest_smaller_tick(protocol: Protocol, faults: Iterable[Fault]) -> Iterator[str]:
    """Yield advice for a violation if rounding to whole ticks has widened the range of a timer."""
    if (clocks := protocol.clocks) is None:
        return
    timing, drifts = clocks.timing, [fault for fault in faults if fault.kind is FaultKind.DRIFT]
    unrounded = {
        (kind.name, timer.name): true_duration(
            timer, replace(timing, tick=1), any(fault.happens_to(kind.name) for fault in drifts)
        )
        for kind in protocol.kinds
        for timer in kind.timers
    }
    if any(
        (clock.shortest * timing.tick, clock.longest * timing.tick) != unrounded[clock.kind, clock.timer]
        for clock in clocks.timers
        if clock.timer not in timing.free
    ):
        yield "The timers' ranges are rounded outward to whole ticks. A smaller `tick` may remove the violation."


def warn_of_unused_timing(protocol: Protocol, timing: Timing | None, faults: Iterable[Fault]) -> Iterator[str]:
    """Yield a warning for a limit that lacks its fault, and for drift that lacks a limit.

    Args:
        protocol: The spec. If it declares a fault that `faults` lacks, the user has left that fault out on purpose.
        timing: The timing assumptions, after any overrides.
        faults: The faults that a command has covered.
    """
    if timing is None:
        return
    declared, covered = ({fault.kind for fault in group} for group in (protocol.faults, faults))
    limits = (
        ("drift", timing.drift is not None, FaultKind.DRIFT),
        ("offset", timing.offset > 0, FaultKind.DRIFT),
        ("pause", timing.pause is not None, FaultKind.PAUSE),
    )
    for word, is_set, fault in limits:
        if is_set and fault not in declared | covered:
            yield f"The limit `{word}` in `timed` has no effect without its fault. Add `{fault.value}` to the faults."
    # For a declared fault, the linter has already said this.
    if FaultKind.DRIFT in covered - declared and timing.drift is None and not timing.offset:
        yield "The fault `drift` has no effect without a limit. Add one to `timed`, such as `drift 1 in 10`."


def _describe_timers(clocks: Clocks) -> str:
    tick, free = clocks.timing.tick, clocks.timing.free
    names = Counter(clock.timer for clock in clocks.timers)
    expiries = [
        (
            f"{clock.kind}.{clock.timer}" if names[clock.timer] > 1 else clock.timer,
            f"after {_format_range(clock.shortest * tick, clock.longest * tick)}",
        )
        for clock in clocks.timers
        if clock.timer not in free
    ]
    expiries += [(name, "at any time") for name in free]
    if not expiries:
        return "there are no timers"
    (first, expiry), *others = expiries
    return f"in real time, the timer `{first}` expires {expiry}" + "".join(
        f", `{name}` {when}" for name, when in others
    )


def _format_limit(limit: int, declared: int | None) -> str:
    """Format a limit that was rounded to whole ticks, adding the declared value if it differs."""
    if declared is None:
        return "arbitrarily long"
    if limit == 0:
        return "no time"
    return f"at most {show_duration(limit)}" + (
        f" ({show_duration(declared)} in whole ticks)" if limit != declared else ""
    )


def _format_range(shortest: int, longest: int) -> str:
    return show_duration(longest) if shortest == longest else f"{show_duration(shortest)} to {show_duration(longest)}"
