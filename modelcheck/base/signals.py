"""Let a command clean up after SIGTERM, and protect critical sections from that signal and from Ctrl-C.

Time limits and cancellation do not use signals; see `modelcheck.base.run`.
"""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Timer, current_thread, main_thread
from typing import NoReturn

REPEAT_DELAY_SECONDS = 0.02


def _raise_terminated(*_: object) -> NoReturn:
    # `timeout` signals the process and then its group. The second signal must not interrupt the cleanup.
    signal.signal(signal.SIGTERM, lambda *_: None)
    raise SystemExit(128 + signal.SIGTERM)


@contextmanager
def unwind_on_sigterm() -> Iterator[None]:
    """Make SIGTERM raise SystemExit, so that the process cleans up. Only a program's entry point may use this."""
    if current_thread() is not main_thread() or signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL:
        yield
        return
    signal.signal(signal.SIGTERM, _raise_terminated)
    try:
        yield
    finally:
        if signal.getsignal(signal.SIGTERM) is _raise_terminated:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)


@contextmanager
def repeat_lost_interrupts() -> Iterator[None]:
    """Send Ctrl-C or SIGTERM again if its exception was raised in a finalizer, where Python discards it.

    The solvers' objects have finalizers that take long. Only a program's entry point may use this.
    """
    previous, timers = sys.unraisablehook, list[Timer]()

    def repeat(unraisable: sys.UnraisableHookArgs) -> None:
        error = unraisable.exc_value
        if isinstance(error, KeyboardInterrupt):
            number = signal.SIGINT
        elif isinstance(error, SystemExit) and error.code == 128 + signal.SIGTERM:
            number = signal.SIGTERM
        else:
            previous(unraisable)
            return
        while True:  # A signal that arrives before this hook has returned would be discarded too.
            try:
                timers.append(Timer(REPEAT_DELAY_SECONDS, signal.pthread_kill, (main_thread().ident, number)))
                if number == signal.SIGTERM:
                    signal.signal(number, _raise_terminated)
                timers[-1].start()
                return
            except KeyboardInterrupt, SystemExit:
                continue

    sys.unraisablehook = repeat
    try:
        yield
    finally:
        sys.unraisablehook = previous
        for timer in timers:
            timer.cancel()


@contextmanager
def intercept_interrupts(on_interrupt: Callable[[], None]) -> Iterator[None]:
    """Make Ctrl-C and SIGTERM call `on_interrupt` in the block instead of raising. SIGTERM raises after the block.

    The handlers of an embedding program are left alone. If blocks are nested, the outermost one decides.
    """
    raising = {signal.SIGINT: signal.default_int_handler, signal.SIGTERM: _raise_terminated}
    is_main = current_thread() is main_thread()
    replaced = [number for number, handler in raising.items() if is_main and signal.getsignal(number) is handler]
    received: set[int] = set()

    def handle(number: int, _: object) -> None:
        received.add(number)
        on_interrupt()

    try:
        for number in replaced:
            signal.signal(number, handle)
        yield
    finally:
        for number in reversed(replaced):
            signal.signal(number, raising[number])
        if signal.SIGTERM in received:
            _raise_terminated()


def ignore_ctrl_c() -> None:
    """Ignore SIGINT from now on. It is blocked meanwhile, or else Python could report a race with a traceback."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    try:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        signal.signal(signal.SIGINT, signal.SIG_IGN)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


@contextmanager
def defer_interrupts() -> Iterator[None]:
    """Postpone Ctrl-C and SIGTERM until the end of the block.

    Calls on futures, executors and `Popen` objects need this. An exception at the wrong moment leaves one of their
    locks held, and the cleanup then waits for that lock forever.
    """
    interrupts: list[None] = []
    try:
        with intercept_interrupts(lambda: interrupts.append(None)):
            yield
    except Exception:
        if not interrupts:  # The caller could handle the error and continue, so an interrupt takes precedence.
            raise
    if interrupts:
        raise KeyboardInterrupt
