"""State that belongs to one process. It notices a fork by the process ID, because uWSGI runs no fork hooks."""

import ctypes
import os
import sys
from collections.abc import Callable


def keep_forever(value: object) -> None:
    """Keep a forked child from finalizing `value`, even at exit, because that would act on its parent's sockets."""
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(value))


def will_fork_without_hooks() -> bool:
    """Return whether this is uWSGI's master, which forks its workers without holding the GIL."""
    read_worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return read_worker_id is not None and read_worker_id() == 0


class ProcessLocal[ValueT]:
    """A value of which each process creates its own. A child calls `abandon` with the one that it has inherited."""

    def __init__(self, create: Callable[[], ValueT], abandon: Callable[[ValueT], None] = lambda _: None) -> None:
        self._create, self._abandon = create, abandon
        self._values: dict[int, ValueT] = {}
        os.register_at_fork(after_in_child=self._abandon_all)

    def get(self) -> ValueT:
        """Return this process's value. This takes no lock, because a thread of the parent may have held it."""
        if (pid := os.getpid()) not in self._values:
            self._abandon_all(except_for=pid)
            self._values.setdefault(pid, self._create())
        return self._values[pid]

    def _abandon_all(self, except_for: int | None = None) -> None:
        for pid in self._values.copy().keys() - {except_for}:
            if (inherited := self._values.pop(pid, None)) is not None:
                keep_forever(inherited)
                self._abandon(inherited)
