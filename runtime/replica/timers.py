"""Run the timers of a process on the event loop's clock."""

from collections.abc import Callable, Mapping
from random import Random

from oneleader.runtime.base.clock import Call, Clock
from oneleader.runtime.protocol.process import Timer


class Timers:
    """One-shot timers whose duration is chosen at random on every reset. `fired` is called when one expires.

    A timer that is reset repeatedly costs one loop callback each time it would have expired, not one per reset. Only
    the earliest deadline is scheduled, and its callback checks whether the deadline has moved. `late` receives the
    seconds by which the loop delayed each callback.
    """

    def __init__(
        self,
        timers: Mapping[str, Timer],
        loop: Clock,
        random: Random,
        fired: Callable[[str], None],
        late: Callable[[float], None] = lambda _: None,
    ) -> None:
        self._late = late
        self._timers = timers
        self._loop = loop
        self._random = random
        self._fired = fired
        self._deadlines: dict[str, float] = {}
        self._reset_at: dict[str, float] = {}
        self._calls: dict[str, Call] = {}

    def reset(self, name: str, now: float, since: str | None = None) -> None:
        """Arm a timer, counting from `now` or from the last reset of the armed timer `since`."""
        timer = self._timers[name]
        started_at = now if since is None else self._reset_at[since]
        self._reset_at[name] = started_at
        self._arm(name, started_at + self._random.uniform(timer.shortest, timer.longest))

    def restart(self, name: str, now: float) -> None:
        """Let an armed timer count from `now` again, unless that would make it expire sooner."""
        deadline = self._deadlines[name]
        self.reset(name, now)
        self._arm(name, max(deadline, self._deadlines[name]))

    def hasten(self, name: str, deadline: float) -> None:
        """Move the deadline of an armed timer to `deadline`, if that is earlier."""
        if deadline < self._deadlines.get(name, float("-inf")):
            self._arm(name, deadline)

    def rearm(self, name: str, deadline: float) -> None:
        """Re-arm an expired timer for `deadline`, as if it had not expired yet."""
        self._arm(name, deadline)

    def put_off(self, until: float) -> None:
        """Postpone all armed timers so that none expires before `until`."""
        for name, deadline in self._deadlines.items():
            self._deadlines[name] = max(deadline, until)

    def shift_back(self, seconds: float) -> None:
        """Advance all armed timers by `seconds`, for which the clock was stopped."""
        for name, deadline in tuple(self._deadlines.items()):
            self._reset_at[name] -= seconds
            self._arm(name, deadline - seconds)

    def stop(self, name: str) -> None:
        self._deadlines.pop(name, None)

    def deadline(self, name: str) -> float | None:
        """Return when a timer expires, or None if it is not armed."""
        return self._deadlines.get(name)

    def get_earliest_deadline(self, name: str) -> float:
        """Return when an armed timer would expire if it had drawn its shortest duration."""
        return self._reset_at[name] + self._timers[name].shortest

    def close(self) -> None:
        """Stop all timers permanently."""
        self._deadlines.clear()
        for call in self._calls.values():
            call.cancel()
        self._calls.clear()

    def _arm(self, name: str, deadline: float) -> None:
        self._deadlines[name] = deadline
        call = self._calls.get(name)
        if call is not None:
            if call.when() <= deadline:
                return
            call.cancel()
        self._calls[name] = self._loop.call_at(deadline, self._on_deadline, name)

    def _on_deadline(self, name: str) -> None:
        self._late(self._loop.time() - self._calls.pop(name).when())
        deadline = self._deadlines.get(name)
        if deadline is None:
            return
        # The loop may call back slightly early, within its clock resolution. That counts as due.
        if deadline > self._loop.time() + 1e-3:
            self._calls[name] = self._loop.call_at(deadline, self._on_deadline, name)
            return
        del self._deadlines[name]
        self._fired(name)
