"""Write a state that a process still holds back to its path, after the file there was deleted, damaged or replaced.

The new file is complete and locked before it appears at the path, so a crash leaves either that file or the loss.
"""

import contextlib
import logging
import os
import stat
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from oneleader.runtime.base.durability import sync_to_disk
from oneleader.runtime.persistence.database import connect, lock_file, read_state, sync_directory
from oneleader.runtime.persistence.errors import (
    ForeignStateError,
    StateLostError,
    StorageError,
    StorageInUseError,
    describe_in_use,
    describe_write_failure,
)
from oneleader.runtime.persistence.file_lock import FileLock, lock_database
from oneleader.runtime.persistence.files import (
    create_file,
    draft_file,
    is_present,
    journal_path,
    mark_as_lost,
    state_exists,
)
from oneleader.runtime.persistence.identity import Identity, check_identity

log = logging.getLogger("oneleader")


@dataclass(frozen=True)
class HeldState:
    """What a process last wrote to `path`. Of two states, the later one has the greater result of `measure_age`."""

    path: Path
    directory: os.stat_result
    identity: Identity
    fields: Mapping[str, bytes]
    measure_age: Callable[[Mapping[str, bytes]], int]


def write_back(held: HeldState, own_lock: FileLock | None, *, is_latest: bool) -> FileLock | None:
    """Make sure that the path has `held` or a later state, and return the lock on that file, which may be `own_lock`.

    If `held` is known to be the latest state, it also replaces a file of the same age.

    Raises:
        StorageInUseError: The file at the path is locked, or has a later state or that of another node.
        StateLostError: The path lacks the state, and cannot be written.
        StorageError: The file at the path cannot be read.
    """
    path = held.path
    with contextlib.ExitStack() as stack:
        is_own, lock = False, None
        try:
            if exists := is_present(path):
                is_own = own_lock is not None and own_lock.is_on(path)
                lock = own_lock if is_own else lock_database(path)
                if lock is not None and not is_own:
                    stack.callback(lock.release)
            age = _read_age(held, lock) if exists else None
        except BlockingIOError as error:
            raise StorageInUseError(describe_in_use(path)) from error
        except OSError as error:
            raise StorageError(describe_write_failure(path, error)) from error
        own_age = held.measure_age(held.fields)
        if age is not None and age >= own_age and not is_latest:
            stack.pop_all()
            return lock
        if age is not None and age > own_age:
            raise StorageInUseError(f"Another process has written a later state to {path}.")
        try:
            if exists and age is None and not is_own and path.stat().st_size:
                _keep_unknown_file(path)
            return _install(held, replaces=exists)
        except FileExistsError as error:
            raise StorageInUseError(describe_in_use(path)) from error
        except (OSError, StorageError) as error:
            raise StateLostError(
                f"The state file {path} was deleted, damaged or replaced, and cannot be written back "
                f"({error.__cause__ or error}). Only this process still has the state, so keep it running, and make "
                'the directory writable. Under systemd, see "Restore a deleted state directory" in the manual.'
            ) from error


def save_beside(held: HeldState) -> Path:
    """Write `held` to a new file beside its path, and return that file. May raise `OSError` or `StorageError`."""
    path = held.path.with_name(f"{held.path.name}.saved-{time.time_ns()}")
    create_file(path, held.identity, held.fields)
    sync_directory(path)
    return path


def _read_age(held: HeldState, lock: FileLock | None) -> int | None:
    """Return the age of the state at the path, or None if the file there is no readable state."""
    path = held.path
    try:
        state_exists(path, create=False)
        with contextlib.closing(connect(path, is_locked=lock is not None)) as connection:
            lock_file(path, connection)
            identity, fields = read_state(path, connection)
    except ForeignStateError:
        return None
    try:
        check_identity(path, held.identity, identity)
    except ForeignStateError as error:
        raise StorageInUseError(str(error)) from error
    return held.measure_age(fields)


def _keep_unknown_file(path: Path) -> None:
    """Give a second name to a file that is about to be replaced, because it may be someone else's only copy."""
    with contextlib.suppress(FileExistsError):
        os.link(path, kept := path.with_name(f"{path.name}.replaced-{path.stat().st_ino}"))
        log.warning("the unreadable file at %s is kept as %s", path, kept)


def _install(held: HeldState, *, replaces: bool) -> FileLock | None:
    path = held.path
    _restore_directory(path.parent, held.directory)
    mark_as_lost(path)
    with draft_file(path, held.identity, held.fields) as draft, contextlib.ExitStack() as on_failure:
        if (lock := lock_database(draft)) is not None:
            on_failure.callback(lock.release)
        with journal_path(path).open("wb") as journal:  # SQLite must not replay the journal of another file.
            sync_to_disk(journal.fileno())
        (os.replace if replaces else os.link)(draft, path)
        sync_directory(path)
        on_failure.pop_all()
    log.warning("%s was deleted, moved, damaged or replaced, so the node has written its state back", path)
    return lock


def _restore_directory(directory: Path, former: os.stat_result) -> None:
    """Create a missing directory again, but not on the file system that an unmounted disk has uncovered."""
    if directory.is_dir():
        return
    _restore_directory(directory.parent, former)
    if directory.parent.stat().st_dev != former.st_dev:
        raise StorageError(f"the disk of {directory} is not mounted")
    directory.mkdir(stat.S_IMODE(former.st_mode), exist_ok=True)
    sync_directory(directory)
