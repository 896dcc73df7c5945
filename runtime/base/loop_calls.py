"""Run a call from any thread in the event loop that owns an object."""

import asyncio
import contextlib
import functools
import time
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import CancelledError, Future, wait
from typing import Any, Final, cast

START_TIMEOUT_SECONDS = 10.0
"""A call is withdrawn if the loop has not begun it by then, because the loop may be waiting for the caller."""
POLL_SECONDS: Final = 0.2


def is_current(loop: asyncio.AbstractEventLoop) -> bool:
    """Return whether the caller runs in `loop`."""
    try:
        return asyncio.get_running_loop() is loop
    except RuntimeError:
        return False


def call_in_loop[Result](
    loop: asyncio.AbstractEventLoop, function: Callable[[], Result], patience: float | None = None
) -> Result:
    """Call `function` in `loop`, and wait for its result. Raise `RuntimeError` if the loop does not begin the call."""
    if is_current(loop):
        return function()
    result: Future[Result] = Future()

    def run() -> None:
        if result.set_running_or_notify_cancel():
            try:
                result.set_result(function())
            except BaseException as error:
                result.set_exception(error)

    loop.call_soon_threadsafe(run)
    deadline = time.monotonic() + (START_TIMEOUT_SECONDS if patience is None else patience)
    while not wait([result], POLL_SECONDS).done:
        if (loop.is_closed() or time.monotonic() > deadline) and result.cancel():
            raise RuntimeError("the node's event loop is blocked or has stopped, so nothing was changed")
    return result.result()


async def await_in_loop[Result](loop: asyncio.AbstractEventLoop, start: Callable[[], Awaitable[Result]]) -> Result:
    """Await `start()` in `loop`, from that loop or another one. Raise `RuntimeError` if it closes first."""
    if is_current(loop):
        return await start()

    async def run() -> Result:
        return await start()

    if not loop.is_closed():
        result = asyncio.wrap_future(asyncio.run_coroutine_threadsafe(run(), loop))
        with contextlib.ExitStack() as stack:
            stack.callback(result.cancel)
            while not result.done() and not loop.is_closed():
                await asyncio.wait([result], timeout=POLL_SECONDS)
        if not result.cancelled():
            return result.result()
    raise RuntimeError("the node's event loop has stopped")


def block_on_loop[Result](loop: asyncio.AbstractEventLoop, start: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
    """Run `start()` in `loop`, and block this thread until it ends. Raise `RuntimeError` if the loop closes first."""
    if not loop.is_closed():
        result = asyncio.run_coroutine_threadsafe(start(), loop)
        while not result.done() and not loop.is_closed():
            with contextlib.suppress(TimeoutError, CancelledError):
                result.exception(POLL_SECONDS)
        if result.done() and not result.cancelled():
            return result.result()
    raise RuntimeError("the node's event loop has stopped")


def runs_in_loop[Method: Callable[..., Any]](method: Method) -> Method:
    """Make a method of an object with the attribute `loop` callable from any thread."""

    @functools.wraps(method)
    def call(self: Any, *arguments: Any, **named: Any) -> Any:
        bound = functools.partial(method, self, *arguments, **named)
        # A program may drive its loop with `run_until_complete`, and use the object in between or afterwards.
        return call_in_loop(self.loop, bound) if self.loop.is_running() else bound()

    return cast("Method", call)


def awaits_in_loop[AsyncMethod: Callable[..., Coroutine[Any, Any, Any]]](method: AsyncMethod) -> AsyncMethod:
    """Make an asynchronous method of an object with the attribute `loop` awaitable from any event loop."""

    @functools.wraps(method)
    async def call(self: Any, *arguments: Any, **named: Any) -> Any:
        return await await_in_loop(self.loop, lambda: method(self, *arguments, **named))

    return cast("AsyncMethod", call)


def require_loop(loop: asyncio.AbstractEventLoop, action: str) -> None:
    """Raise `RuntimeError` unless the caller runs in `loop`."""
    if not is_current(loop):
        raise RuntimeError(f"only the event loop that opened the node can {action}; in threads, use `Election`")
