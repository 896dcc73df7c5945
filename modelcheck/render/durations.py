"""Say that a counterexample contradicts the durations that its spec declares."""

from collections.abc import Iterator

from oneleader.modelcheck.traces.durations import Clock, find_contradiction
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.formatting.show import show_duration


def warn_of_durations(trace: Trace | None) -> Iterator[str]:
    """Yield a warning if a counterexample cannot happen while all timers are punctual."""
    if trace is None or trace.violation is None or trace.violation.is_stall:
        return
    if (found := find_contradiction(trace)) is not None:
        yield (
            f"This run contradicts the declared durations: {_describe_timer(found.early)} fires in step {found.step}, "
            f"but {_describe_timer(found.overdue)} would have fired first. A pause or a slow clock can cause that, "
            "and other runs may fail without it. To check only those that keep to the durations, add `timed:`."
        )


def _describe_timer(clock: Clock) -> str:
    name, timer = clock
    durations = " to ".join(dict.fromkeys(map(show_duration, (timer.declared.low, timer.declared.high))))
    return f"`{timer.label}` of {name} ({durations})"
