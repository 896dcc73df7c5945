"""Store the durable state of one node in a SQLite file.

Stored data survives power loss, and checksums ensure that it is read back either unchanged or not at all.
"""

from __future__ import annotations

import contextlib
import logging
import os
import sqlite3
import stat
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from types import TracebackType
from typing import Final, Protocol, Self

from oneleader.runtime.persistence.database import (
    FieldWriter,
    build_field_rows,
    connect,
    initialize_database,
    lock_file,
    read_state,
    refuse_wal_mode,
    sync_directory,
)
from oneleader.runtime.persistence.errors import ForeignStateError as ForeignStateError
from oneleader.runtime.persistence.errors import StorageError as StorageError
from oneleader.runtime.persistence.errors import StorageInUseError as StorageInUseError
from oneleader.runtime.persistence.errors import (
    describe_in_use,
    describe_unusable,
    describe_write_failure,
)
from oneleader.runtime.persistence.file_lock import FileLock, lock_database
from oneleader.runtime.persistence.identity import CONFIGURED_WITH as CONFIGURED_WITH
from oneleader.runtime.persistence.identity import FOUNDED_BY as FOUNDED_BY
from oneleader.runtime.persistence.identity import Identity as Identity
from oneleader.runtime.persistence.identity import PredecessorState, adopt_state, check_identity, identity_rows
from oneleader.runtime.persistence.sqlite_version import require_supported_sqlite

log = logging.getLogger("oneleader")

CLOSE_TIMEOUT_SECONDS: Final = 5.0
MIN_DATABASE_BYTES: Final = 512
"""The size in bytes of the smallest SQLite database."""


class DurableStore(Protocol):
    """Storage for a node's durable fields, whose values the caller encodes. All calls block."""

    def load(self) -> dict[str, bytes]:
        """Return the fields by name, if any were ever stored. May raise `ForeignStateError` or `StorageError`."""

    def store(self, changed: Mapping[str, bytes]) -> None:
        """Atomically replace the given fields. Once this returns, they survive power loss.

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
    """An exclusively locked state file. It is safe to share between threads."""

    def __init__(
        self,
        path: Path,
        connection: sqlite3.Connection,
        file_lock: FileLock | None,
        identity: Identity,
        fields: Mapping[str, bytes],
    ):
        self._file_lock = file_lock
        self._path = path
        self._connection = connection
        self._identity = identity
        self._fields = dict(fields)
        self._writer = FieldWriter(connection, identity_rows(identity))
        self._pid = os.getpid()
        self._lock = threading.Lock()
        self._unusable: str | None = None
        with self._record_failure():
            self._opened = path.stat()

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

        Raises:
            ForeignStateError: The file is damaged or belongs to another process.
            StorageInUseError: The file is already open.
            StorageError: The file cannot be read or written.
            UnsupportedSQLiteError: The SQLite library is too old.
        """
        require_supported_sqlite()
        try:
            path = Path(path).resolve()
            if not path.parent.is_dir():
                raise StorageError(
                    f"The directory {path.parent} for the node's state does not exist. Create it or change "
                    "the `state` path. If it existed before, check that its disk is mounted."
                )
            if not state_exists(path, create=create, may_be_lost=after_loss is not None):
                if after_loss is not None and journal_path(path).exists():
                    # An empty journal still shows that the file was lost, and SQLite replays nothing from it.
                    os.truncate(journal_path(path), 0)
                    new = after_loss
                _create(path, identity, new or {})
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
            identity, fields = adopt_state(path, stored_identity, fields, identity, inherited, previous_spec)
            validate(fields)
            storage = cls(path, connection, file_lock, identity, fields)
            storage.store({}, again=True)  # This also records the current identity, and any migrated fields.
            with storage._record_failure():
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
            check_identity(self._path, self._identity, stored_identity)
            return fields

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None:
        """Implement `DurableStore.store`. With `again`, write even if nothing changed, in order to test the disk."""
        with self._lock:
            self._check_usable()
            if not changed and not again:
                return
            fields = {**self._fields, **changed}
            with self._record_failure():
                self._writer.write(fields)
            self._fields = fields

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
        """Raise `StorageError` if the open file is no longer at its path, so that a restart would not find it."""
        try:
            if os.path.samestat(self._opened, self._path.stat()):
                return
        except FileNotFoundError:
            with contextlib.suppress(StorageError):  # The directory may be gone too.
                mark_as_lost(self._path)
        except OSError as error:
            raise StorageError(describe_write_failure(self._path, error)) from error
        raise StorageError(
            f"The state file {self._path} was deleted, moved or replaced while the node was running. If it was moved, "
            "put it back and restart the node. Otherwise, treat the disk as lost."
        )

    @contextlib.contextmanager
    def _record_failure(self) -> Iterator[None]:
        """Make the storage unusable if the `with` block fails, and raise a disk's error as `StorageError`."""
        try:
            yield
        except (sqlite3.Error, OSError) as error:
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
            if self._file_lock is not None:
                stack.callback(self._file_lock.release)
            stack.callback(self._connection.close)
            if self._unusable is None:
                self._unusable = f"The state file {self._path} was closed."
                if os.getpid() == self._pid:  # After a fork, the parent is still writing to the file.
                    self._convert_to_rows()

    def _convert_to_rows(self) -> None:
        try:
            self._writer.convert_to_rows(self._fields)
        except sqlite3.Error as error:
            if self._path.exists():  # A deleted file has already been reported.
                log.warning("%s could not be converted to the format that earlier releases read: %s", self._path, error)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def _check_usable(self) -> None:
        if self._unusable is not None:
            raise StorageError(f"{self._unusable} It must be reopened before it can be read or written.")


def state_exists(path: Path, *, create: bool = True, may_be_lost: bool = False) -> bool:
    """Return whether a state file exists, without opening it.

    Raises:
        ForeignStateError: The file cannot be a state, or only its journal is left and `may_be_lost` is false.
        StorageError: The file is missing, and `create` is false.
    """
    try:
        file_stat = path.stat()
    except FileNotFoundError:
        _check_may_create(path, create=create, may_be_lost=may_be_lost)
        return False
    if not stat.S_ISREG(file_stat.st_mode):
        raise ForeignStateError(f"{path} is not a regular file. Set `state` to the path of this node's state file.")
    if file_stat.st_size < MIN_DATABASE_BYTES:
        # SQLite would treat an empty file, and some one-byte files, as a new database. A state file only becomes
        # visible once it is complete.
        reason = (
            "is empty"
            if file_stat.st_size == 0
            else f"is not a node's state file: it has only {file_stat.st_size} bytes"
        )
        raise ForeignStateError(describe_unusable(f"{path} {reason}."))
    return True


def _check_may_create(path: Path, *, create: bool, may_be_lost: bool) -> None:
    """Raise `StorageError` or `ForeignStateError` if the missing file should have existed."""
    if not create:
        raise StorageError(
            f"The state file {path} does not exist, and creating it is not allowed. Check the path and its disk."
        )
    journal = journal_path(path)
    if journal.exists() and not may_be_lost:
        # SQLite would replay the journal into the new file. Its own file was lost, or only half deleted.
        problem = f"The state file {path} is missing, but its journal, {journal.name}, exists."
        raise ForeignStateError(describe_unusable(problem, "the journal"))


def journal_path(path: Path) -> Path:
    return path.with_name(f"{path.name}-journal")


def mark_as_lost(path: Path) -> None:
    """Leave a journal for a missing file, so that the next start does not pass for the first. Raises `StorageError`."""
    try:
        journal_path(path.resolve()).touch(0o600)
        sync_directory(path.resolve())
    except OSError as error:
        raise StorageError(describe_write_failure(path, error)) from error


def _create(path: Path, identity: Identity, new: Mapping[str, bytes]) -> None:
    """Create the file atomically, readable only by its owner. May raise `OSError` or `StorageError`.

    A crash leaves either no file, or a complete one that was never used.
    """
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", suffix=".new", dir=path.parent)
    try:
        initialize_database(Path(name), [*identity_rows(identity), *build_field_rows(new)])
        os.fsync(handle)
        # Unlike a rename, a link does not replace a file that another process created first.
        with contextlib.suppress(FileExistsError):
            os.link(name, path)
    finally:
        os.close(handle)
        os.unlink(name)  # noqa: PTH108 - the name of the handle, and nothing of a path
