"""The event loop of a test cluster, and the clock of each of its nodes."""

import asyncio
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any

from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import ProcessLoop


class VirtualEventLoop(asyncio.SelectorEventLoop):
    """An event loop whose time passes only when its `clock` is run. Whatever needs no time runs by itself.

    The steps of tasks are on that clock too, so a task that a timer wakes runs before the next timer.
    """

    def __init__(self) -> None:
        super().__init__()
        self.clock = VirtualLoop()
        self._will_settle = False

    def time(self) -> float:
        return self.clock.time()

    def call_at(self, when: float, callback: Callable[..., object], *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        if when <= self.time() and not self._will_settle:
            self._will_settle = True
            super().call_soon(self.settle)
        return self.clock.call_at(when, (copy_context() if context is None else context).run, callback, *args)

    def call_later(self, delay: float, callback: Callable[..., object], *args: Any, **options: Any) -> Any:  # type: ignore[override]
        return self.call_at(self.time() + delay, callback, *args, **options)

    def call_soon(self, callback: Callable[..., object], *args: Any, **options: Any) -> Any:  # type: ignore[override]
        return self.call_at(self.time(), callback, *args, **options)

    def settle(self) -> None:
        """Run everything that is due now. Do not call this from a task."""
        try:
            self.clock.run(self.time())
        finally:
            self._will_settle = False


class PausableClock(ProcessLoop):
    """A clock that is paused with its node, so that the application does not notice the pause."""

    _paused_at = 0.0

    def pause(self) -> None:
        self._paused_at = self.time()
        super().pause()

    def time(self) -> float:
        return self._paused_at if self.is_paused else super().time()
