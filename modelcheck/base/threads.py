"""Tell Oneleader's own threads from those of an embedding program, beside which it must not fork.

A forked child inherits every lock that another thread holds, and nothing ever releases it. Oneleader's own threads
hold no lock that a child needs. Nothing is known about any other thread, whether or not it is a daemon.
"""

import sys
import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from weakref import WeakSet

_own_threads: WeakSet[threading.Thread] = WeakSet()


def mark_fork_safe(thread: threading.Thread) -> threading.Thread:
    """Record that a thread holds no lock that a forked child needs, and return it."""
    _own_threads.add(thread)
    return thread


def find_foreign_threads() -> set[int]:
    """Return the IDs of the other unmarked threads that run Python code, even if `threading` did not start them."""
    own = {thread.ident for thread in threading.enumerate() if thread in _own_threads}
    return set(sys._current_frames()) - own - {threading.get_ident()}


def is_fork_safe() -> bool:
    """Return whether all other threads are marked as safe."""
    return not find_foreign_threads()


@contextmanager
def allow_fork_beside_own_threads() -> Iterator[None]:
    """Keep Python from warning about the marked threads during a fork. Beside any other thread, it still warns."""
    if len(sys._current_frames()) == 1 or not is_fork_safe():
        yield
        return
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "This process .* is multi-threaded", DeprecationWarning)
        yield
