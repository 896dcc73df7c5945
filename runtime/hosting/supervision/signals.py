"""Turn the first SIGTERM or SIGINT into a request to stop, and end the process at the second."""

import contextlib
import os
import signal
from collections.abc import Callable, Iterator

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)


@contextlib.contextmanager
def catch_stop_signals(stop: Callable[[], object]) -> Iterator[Callable[[], bool]]:
    """Call `stop` from the handler of the first signal. Yield a function that says whether one has arrived."""
    has_arrived = False

    def handle(number: int, _: object) -> None:
        nonlocal has_arrived
        if has_arrived:
            os._exit(128 + number)  # The default action would have no effect on the first process of a container.
        has_arrived = True
        stop()

    previous = {number: signal.signal(number, handle) for number in STOP_SIGNALS}
    try:
        yield lambda: has_arrived
    finally:
        for number, handler in previous.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
