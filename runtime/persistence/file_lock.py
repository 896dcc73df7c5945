"""Lock a state file in a way that survives the closing of its other descriptors.

SQLite uses a POSIX lock, which a process loses when it closes any descriptor of the file, for example after making a
backup. Open file description locks do not have that flaw. They conflict with POSIX locks, so taking one on
SQLite's lock bytes also excludes other users of SQLite.
"""

import errno
import fcntl
import functools
import logging
import os
import struct
import sys
import threading
from pathlib import Path
from typing import Final

from oneleader.runtime.base.durability import sync_to_disk

log = logging.getLogger("oneleader")

IS_MACOS = sys.platform == "darwin"
SET_LOCK: Final[int | None] = getattr(fcntl, "F_OFD_SETLK", None)
SQLITE_LOCK_OFFSET: Final = 0x40000000
SQLITE_LOCK_BYTES: Final = 512

_held: set[FileLock] = set()
_fork_guard = threading.RLock()
"""Keeps a fork from copying a descriptor that is not in `_held`."""


class FileLock:
    """An exclusive lock on a SQLite database, whose own locking must then be turned off."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._pid = os.getpid()

    @property
    def is_inherited(self) -> bool:
        """Whether this is a copy in a forked child."""
        return os.getpid() != self._pid

    def is_on(self, path: Path) -> bool:
        """Return whether the locked file is the one at `path`."""
        try:
            return os.path.samestat(os.fstat(self._descriptor), path.stat())
        except OSError:
            return False

    def read_start(self, length: int) -> bytes:
        """Return the first bytes of the file."""
        return os.pread(self._descriptor, length, 0)

    def sync(self) -> None:
        """Sync the file. May raise `OSError`."""
        sync_to_disk(self._descriptor)

    def release(self) -> None:
        """Release the lock, or in a forked child only that process's share in it. Safe to call more than once."""
        with _fork_guard:
            if self in _held:
                _held.remove(self)
                try:
                    if not self.is_inherited:  # A child that has not run `exec` yet still has the descriptor.
                        _set_lock(self._descriptor, fcntl.F_UNLCK)
                finally:
                    os.close(self._descriptor)


def _set_lock(descriptor: int, kind: int) -> None:
    assert SET_LOCK is not None
    if IS_MACOS:  # The fields of `struct flock` have another order there.
        request = struct.pack("qqihh", SQLITE_LOCK_OFFSET, SQLITE_LOCK_BYTES, 0, kind, os.SEEK_SET)
    else:
        request = struct.pack("hhqqi4x", kind, os.SEEK_SET, SQLITE_LOCK_OFFSET, SQLITE_LOCK_BYTES, 0)
    fcntl.fcntl(descriptor, SET_LOCK, request)


@functools.cache
def _warn_of_weak_lock(path: Path) -> None:
    log.warning(
        "this system has no open file description locks for %s, so the process loses its lock if other code in it "
        "opens that file. Read or copy the file only from another process",
        path,
    )


def lock_database(path: Path) -> FileLock | None:
    """Lock an existing file, or return None if the system or the file system has no such locks.

    Raises:
        BlockingIOError: The file is locked.
        OSError: The file cannot be opened for writing.
    """
    if SET_LOCK is None:
        _warn_of_weak_lock(path)
        return None
    with _fork_guard:
        _release_inherited()  # uWSGI forks without running the hook below
        descriptor = os.open(path, os.O_RDWR)
        try:
            _set_lock(descriptor, fcntl.F_WRLCK)
        except OSError as error:
            os.close(descriptor)
            if error.errno in (errno.EAGAIN, errno.EACCES):
                raise BlockingIOError(error.errno, error.strerror, str(path)) from None
            _warn_of_weak_lock(path)
            return None
        _held.add(lock := FileLock(descriptor))
    if not lock.is_on(path):  # Its owner has released it after writing the state back to a new file.
        lock.release()
        raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN), str(path))
    return lock


def _release_inherited() -> None:
    """Close the inherited descriptors, which would keep the files locked after the parent has died."""
    for lock in tuple(_held):
        if lock.is_inherited:
            lock.release()


def _release_in_child() -> None:
    _release_inherited()
    _fork_guard.release()


os.register_at_fork(before=_fork_guard.acquire, after_in_parent=_fork_guard.release, after_in_child=_release_in_child)
