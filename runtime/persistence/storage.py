"""Store the durable state of one node in a SQLite file.

Stored data survives power loss, and checksums ensure that it is read back either unchanged or not at all.
"""

import contextlib
import logging
import os
import sqlite3
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Final, Protocol, Self

from oneleader.runtime.persistence.database import (
    FieldWriter,
    connect,
    lock_file,
    read_state,
    refuse_wal_mode,
    sync_directory,
)
from oneleader.runtime.persistence.errors import ForeignStateError as ForeignStateError
from oneleader.runtime.persistence.errors import (
    StateLostError,
    describe_in_use,
    describe_write_failure,
)
from oneleader.runtime.persistence.errors import StorageError as StorageError
from oneleader.runtime.persistence.errors import StorageInUseError as StorageInUseError
from oneleader.runtime.persistence.file_lock import FileLock, lock_database
from oneleader.runtime.persistence.files import create_file, is_present
from oneleader.runtime.persistence.files import journal_path as journal_path
from oneleader.runtime.persistence.files import state_exists as state_exists
from oneleader.runtime.persistence.identity import CONFIGURED_WITH as CONFIGURED_WITH
from oneleader.runtime.persistence.identity import FOUNDED_BY as FOUNDED_BY
from oneleader.runtime.persistence.identity import Identity as Identity
from oneleader.runtime.persistence.identity import PredecessorState, adopt_state, check_identity, identity_rows
from oneleader.runtime.persistence.sqlite_version import require_supported_sqlite
from oneleader.runtime.persistence.write_back import HeldState, save_beside, write_back

log = logging.getLogger("oneleader")

CLOSE_TIMEOUT_SECONDS: Final = 5.0
DELETED: Final = b"\xc1deleted"
"""The value that deletes a field from a state file. No MessagePack value starts with this byte."""
TAKEN_SECONDS: Final = 2.0
"""A process that locks a file for this long has taken it. A standby that only tries to start releases it sooner."""
LOCK_RETRY_SECONDS: Final = 0.02


class DurableStore(Protocol):
    """Storage for a node's durable fields, whose values the caller encodes."""

    def load(self) -> dict[str, bytes]:
        """Return the fields by name, if any were ever stored. May raise `ForeignStateError` or `StorageError`."""

    def store(self, changed: Mapping[str, bytes]) -> None:
        """Atomically replace the given fields.

        Once this returns, they survive power loss. A `WriteQueue` returns earlier, and holds back later effects.

        Raises:
            StorageError: The write failed. Every later call fails too, because until the storage is reopened it is
                unknown whether the old or the new state is on disk.
        """

    def close(self) -> None:
        """Release the file, after which nothing can be loaded or stored. Safe to call more than once."""


class MemoryStorage:
    """An in-memory store for simulations. It outlives a node, but not the program."""

    def __init__(self, fields: Mapping[str, bytes] | None = None) -> None:
        self._fields = dict(fields or {})

    def load(self) -> dict[str, bytes]:
        return dict(self._fields)

    def store(self, changed: Mapping[str, bytes]) -> None:
        self._fields.update(changed)

    def close(self) -> None:
        """Do nothing, so that a restarted node finds what it had stored."""


class Storage:
    """An exclusively locked state file. It is safe to share between threads.

    If the file is deleted, damaged or replaced, the next `store`, `check_path` or `close` writes the state back.
    """

    def __init__(self, held: HeldState, connection: sqlite3.Connection, file_lock: FileLock | None) -> None:
        self._held, self._path = held, held.path
        self._connection, self._file_lock = connection, file_lock
        self._writer = FieldWriter(connection, identity_rows(held.identity))
        self._is_closed = self._is_lost = self._is_disowned = False
        self._pid = os.getpid()
        self._lock = threading.Lock()
        self._unusable: str | None = None
        with self._record_failure():
            self._written = self._path.stat()

    @classmethod
    def open(
        cls,
        path: str | Path,
        identity: Identity,
        *,
        create: bool = True,
        new: Mapping[str, bytes] | None = None,
        after_loss: Mapping[str, bytes] | None = None,
        inherited: PredecessorState | None = None,
        previous_spec: str | None = None,
        validate: Callable[[Mapping[str, bytes]], None] = lambda _: None,
        measure_age: Callable[[Mapping[str, bytes]], int] = lambda _: 0,
        is_unused: Callable[[Mapping[str, bytes]], bool] = lambda _: False,
    ) -> Storage:
        """Open a state file, creating it if necessary.

        The contents are synced to disk before this returns, however the previous process ended.

        Args:
            path: The state file. Its directory must exist.
            identity: The process that the file must belong to.
            create: Whether to create the file if it is missing.
            new: The initial fields of a newly created file.
            after_loss: The initial fields if only the journal of an earlier file is left. By default, that is an error.
            inherited: A predecessor's state to accept as well. It is migrated, and then belongs to `identity`.
            previous_spec: The start of the hash of the spec text that wrote the file, if the file does not record it.
            validate: A function that raises if the fields are unusable. The file is then left as it was.
            measure_age: A function whose result is greater for the fields of a later state.
            is_unused: A function that tests whether nothing would be lost with a file that has these fields.

        Raises:
            ForeignStateError: The file is damaged or belongs to another process.
            StorageInUseError: The file is already open.
            StorageError: The file cannot be read or written.
            UnsupportedSQLiteError: The SQLite library is too old.
        """
        require_supported_sqlite()
        try:
            path = Path(path).resolve()
            if not (is_present(path.parent) and path.parent.is_dir()):
                raise StorageError(
                    f"The directory {path.parent} for the node's state does not exist. Create it or change "
                    "the `state` path. If it existed before, check that its disk is mounted."
                )
            if not state_exists(path, create=create, may_be_lost=after_loss is not None):
                if after_loss is not None and is_present(journal_path(path)):
                    # An empty journal still shows that the file was lost, and SQLite replays nothing from it.
                    os.truncate(journal_path(path), 0)
                    new = after_loss
                create_file(path, identity, new or {})
            directory = path.parent.stat()
            file_lock = lock_database(path)
        except BlockingIOError as error:
            raise StorageInUseError(describe_in_use(Path(path))) from error
        except OSError as error:
            raise StorageError(describe_write_failure(Path(path), error)) from error
        with contextlib.ExitStack() as on_failure:
            if file_lock is not None:
                on_failure.callback(file_lock.release)
                refuse_wal_mode(path, file_lock)
            connection = connect(path, is_locked=file_lock is not None)
            on_failure.callback(connection.close)
            lock_file(path, connection)
            stored_identity, fields = read_state(path, connection)
            identity, fields = adopt_state(
                path, stored_identity, fields, identity, inherited, previous_spec, is_unused=is_unused(fields)
            )
            validate(fields)
            storage = cls(HeldState(path, directory, identity, fields, measure_age), connection, file_lock)
            with storage._record_failure():
                storage._write(fields)  # This also records the current identity, and any migrated fields.
                sync_directory(path)
            on_failure.pop_all()
        return storage

    def load(self) -> dict[str, bytes]:
        """Return the stored fields by name.

        Raises:
            ForeignStateError: The file has been damaged since it was opened.
            StorageError: The file cannot be read.
        """
        with self._lock:
            self._check_usable()
            stored_identity, fields = read_state(self._path, self._connection)
            check_identity(self._path, self._held.identity, stored_identity)
            return fields

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None:
        """Implement `DurableStore.store`. With `again`, write even if nothing changed, in order to test the disk."""
        with self._lock:
            self._check_usable()
            if not changed and not again:
                return
            with self._record_failure():
                if not self._is_in_place(trusts_stamp=True):
                    self._write_back()
                fields = {**self._held.fields, **changed}
                self._write({name: value for name, value in fields.items() if value != DELETED})

    def _write(self, fields: Mapping[str, bytes]) -> None:
        self._writer.write(fields)
        self._held = replace(self._held, fields=fields)
        self._written = self._stat_own_file() or self._written

    def sync(self) -> None:
        """Test the disk with a sync that writes no data. May raise `StorageError`."""
        with self._lock:
            self._check_usable()
            with self._record_failure():
                if self._file_lock is None:  # Closing another descriptor of the file would release SQLite's lock.
                    sync_directory(self._path)
                else:
                    self._file_lock.sync()

    def check_path(self) -> None:
        """Write the state back if a restart would not find it. Raise `StorageError` if that fails."""
        with self._lock:
            self._check_usable()
            with self._record_failure():
                if not self._is_in_place():
                    self._write_back()

    def preserve(self) -> None:
        """Write the last good state back if the path lacks it after a failure or `close`.

        This raises the same exceptions as `write_back`.
        """
        with self._lock:
            if self._unusable is not None:
                self._preserve()

    def disown(self) -> None:
        """Leave the path to the process that has taken it. May raise `StorageError`.

        If that process does not use this file, the state is saved beside the path.
        """
        with self._lock, self._record_failure():
            self._disown()

    def _disown(self) -> None:
        if not self._is_disowned and (self._is_lost or self._stat_own_file() is None):
            log.error(
                "another process has taken %s, so this one's state is saved as %s", self._path, save_beside(self._held)
            )
        self._is_disowned = True

    def _preserve(self) -> None:
        if self._is_disowned:
            return
        self._connection.close()
        try:
            self._replace_lock(write_back(self._held, self._file_lock, is_latest=False))
        except StateLostError:
            self._is_lost = True  # A new file may get the inode number of the lost one.
            raise
        if self._is_closed:
            self._replace_lock(None)

    def _stat_own_file(self) -> os.stat_result | None:
        """Return the status of the open file, or None if it is not at its path."""
        try:
            found = self._path.stat()
        except FileNotFoundError, NotADirectoryError:
            return None
        return found if os.path.samestat(found, self._written) else None

    def _is_in_place(self, *, trusts_stamp: bool = False) -> bool:
        """Return whether the path has what was last written. A file's timestamp can miss a change during a write."""
        if (found := self._stat_own_file()) is None or found.st_size != self._written.st_size:
            return False
        is_untouched = trusts_stamp and found.st_ctime_ns == self._written.st_ctime_ns
        return is_untouched or self._writer.is_intact(self._path)

    def _write_back(self) -> None:
        """Put the state into a new file at the path, and use that file from now on."""
        deadline = time.monotonic() + TAKEN_SECONDS
        while True:
            self._connection.close()
            try:
                self._replace_lock(write_back(self._held, self._file_lock, is_latest=True))
                self._written = self._path.stat()
                self._connection = connect(self._path, is_locked=self._file_lock is not None)
                lock_file(self._path, self._connection)
                break
            except StorageInUseError as error:
                if time.monotonic() > deadline:
                    self._disown()
                    raise StorageInUseError(f"Another process has put its own file at {self._path}.") from error
            time.sleep(LOCK_RETRY_SECONDS)
        self._writer = FieldWriter(self._connection, identity_rows(self._held.identity))
        self._write(self._held.fields)

    def _replace_lock(self, lock: FileLock | None) -> None:
        previous, self._file_lock = self._file_lock, lock
        if previous is not None and previous is not lock:
            previous.release()

    @contextlib.contextmanager
    def _record_failure(self) -> Iterator[None]:
        """Make the storage unusable if the `with` block fails, and raise a disk's error as `StorageError`."""
        try:
            yield
        except StorageError as error:
            self._unusable = str(error)
            raise
        except (sqlite3.Error, OSError, ForeignStateError) as error:
            self._unusable = describe_write_failure(self._path, error)
            raise StorageError(self._unusable) from error
        except BaseException:
            self._unusable = f"A write to {self._path} was interrupted, so its contents are unknown."
            raise

    def close(self) -> None:
        """Implement `DurableStore.close`. If the disk hangs, the file is left open."""
        if not self._lock.acquire(timeout=CLOSE_TIMEOUT_SECONDS):
            return
        with contextlib.ExitStack() as stack:
            stack.callback(self._lock.release)
            stack.callback(self._replace_lock, None)
            stack.callback(lambda: self._connection.close())  # Writing the state back replaces the connection.
            was_closed, self._is_closed = self._is_closed, True
            if not was_closed and os.getpid() == self._pid:  # After a fork, the parent is still writing to the file.
                self._finish_file()
            self._unusable = self._unusable or f"The state file {self._path} was closed."

    def _finish_file(self) -> None:
        """Leave the state at its path, if possible as plain rows, which any SQLite client can read."""
        if self._unusable is None:
            try:
                with self._record_failure():
                    if not self._is_in_place():
                        self._write_back()
                    self._writer.convert_to_rows(self._held.fields)
            except StorageError as error:
                log.warning("%s could not be converted to plain rows: %s", self._path, error)
        if self._unusable is not None:
            with contextlib.suppress(StorageError):  # The failure has been reported.
                self._preserve()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def _check_usable(self) -> None:
        if self._unusable is not None:
            raise StorageError(f"{self._unusable} It must be reopened before it can be read or written.")
