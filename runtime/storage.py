"""Store the durable state of one node in a SQLite file.

Stored data survives power loss, and checksums ensure that it is read back either unchanged or not at all.

A file belongs to one process of one cluster that runs one spec. Any other file is reported as an error and left
untouched, because a node that forgot its vote, or adopted another node's, could elect a second leader.

A file records every identifier of its spec, including the hash of the text. It therefore still opens when a fix in
Oneleader gives the same text another identity. Releases before 0.4.0 recorded only the identity, so for their files the
operator supplies the hash, in the setting `previous-spec`.
"""

from __future__ import annotations

import contextlib
import os
import sqlite3
import stat
import tempfile
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from types import TracebackType
from typing import Final, Protocol, Self

from oneleader.runtime.file_lock import FileLock, lock_database
from oneleader.runtime.process import Name
from oneleader.runtime.recovery_advice import CHANGE_MEMBERS, KEEP_FILE, advise_on_cluster_name, advise_on_previous_spec
from oneleader.runtime.sqlite_version import require_supported_sqlite
from oneleader.runtime.storage_errors import ForeignStateError as ForeignStateError
from oneleader.runtime.storage_errors import StorageError as StorageError
from oneleader.runtime.storage_errors import StorageInUseError as StorageInUseError
from oneleader.runtime.storage_errors import (
    describe_corruption,
    describe_in_use,
    describe_unusable,
    describe_write_failure,
    translate_read_errors,
)
from oneleader.runtime.stored_rows import FIELD, IDENTITY, CorruptRowsError, Row, build_checksum_row, row, verify_rows

FORMAT: Final = 2
"""The version of the file format. Version 1 identified a spec by the hash of its source text."""
READABLE_FORMATS: Final = (1, FORMAT)
"""The format versions that can be opened. An older file is upgraded when it is opened."""
TEXT_HASH: Final = "spec_sha256"
"""The row that identifies the spec in format version 1."""
ALIASES: Final = "spec_aliases"
"""The row with the spec's further identifiers. Releases before 0.4.0 can read a file with it, and remove it."""
APPLICATION_ID: Final = 0x4F4E4C44
"""The application ID in the SQLite header that marks a state file."""
FOUNDED_BY: Final = ", founded by "
"""The separator between a cluster's name and its initial members."""
CONFIGURED_WITH: Final = ", with "
"""The separator between a cluster's name and its members' host names or `given` constants."""
CLOSE_TIMEOUT_SECONDS: Final = 5.0
WAL_READ_VERSION: Final = 2
MIN_DATABASE_BYTES: Final = 512
"""The size in bytes of the smallest SQLite database."""
TABLE: Final = (
    "CREATE TABLE kept (part TEXT NOT NULL, name TEXT NOT NULL, value BLOB NOT NULL, checksum BLOB NOT NULL, "
    "PRIMARY KEY (part, name)) WITHOUT ROWID"
)
# All parts share one table, so that writing a small state changes a single page.
PUT: Final = "INSERT OR REPLACE INTO kept VALUES (?, ?, ?, ?)"

# A write takes four fdatasync calls. SQLite copies the page to its journal and syncs that twice, writes the page in
# place and syncs it, and only then invalidates the journal and syncs that. With PERSIST and an exclusive lock, none of
# these changes the size of a file or directory, so none waits for the file system's own journal as they do in DELETE
# and TRUNCATE mode (about ten times as long on ext4).
#
# WAL mode needs only one fdatasync. It takes half as long if syncs are cheap, and a quarter if the disk is the
# bottleneck. It is not used because it keeps the newest state at the end of a log. If that end is damaged, or the log
# is not copied with its database, SQLite silently reverts to an older state. Here the newest state overwrites the old
# one, so damaged or missing data fails a checksum. Nodes write when terms change, not on every message, so this costs
# an election only a few syncs.
#
# EXTRA is FULL plus a directory sync when a journal is deleted. `fullfsync` makes macOS flush the disk's cache.
SETTINGS: Final = (
    "PRAGMA trusted_schema = OFF",
    "PRAGMA cell_size_check = ON",
    "PRAGMA temp_store = MEMORY",
    "PRAGMA fullfsync = ON",
    "PRAGMA synchronous = EXTRA",
)


@dataclass(frozen=True)
class Identity:
    """The owner of a state file: the process, its cluster, the size of that cluster, and the spec.

    The size matters because quorums of different cluster sizes need not intersect. If members were added one by one,
    two disjoint quorums could each elect a leader with the same token.
    """

    protocol: str
    spec: tuple[str, ...]
    """The identifiers of the spec. See `Process.spec`."""
    cluster: str
    sizes: Mapping[str, int]
    """The number of processes of each type."""
    process: Name


@dataclass(frozen=True)
class PredecessorState:
    """A predecessor spec's state that this process may migrate.

    `taken` converts the old fields to the new ones. `other_size`, if set, replaces the usual advice for a state that
    belongs to a cluster of another size.
    """

    identity: Identity
    taken: Callable[[Mapping[str, bytes]], Mapping[str, bytes]]
    other_size: str = ""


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


# Identity ------------------------------------------------------------------------------------------------------------


def describe_identity(identity: Identity) -> dict[str, str]:
    """Return `identity` as it is stored and shown in messages. Processes are numbered from 1."""
    return {
        "protocol": identity.protocol,
        "spec": identity.spec[0],
        "cluster": identity.cluster,
        "size": ", ".join(f"{size} {kind}" for kind, size in sorted(identity.sizes.items())),
        "process": f"{identity.process.kind} {identity.process.number + 1}",
    }


def identity_rows(identity: Identity) -> list[Row]:
    stored = {**describe_identity(identity), ALIASES: " ".join(identity.spec[1:])}
    return [row(IDENTITY, name, text.encode()) for name, text in stored.items()]


def field_rows(fields: Mapping[str, bytes]) -> list[Row]:
    return [row(FIELD, name, value) for name, value in fields.items()]


# The file ------------------------------------------------------------------------------------------------------------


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
        self._lock = threading.Lock()
        self._unusable: str | None = None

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
                _refuse_wal_mode(path, file_lock)
            connection = _connect(path, is_locked=file_lock is not None)
            on_failure.callback(connection.close)
            _lock_file(path, connection)
            stored_identity, fields = _read(path, connection)
            accepted = (identity,) if inherited is None else (identity, inherited.identity)
            stored_identity = _add_text_hash(path, stored_identity, accepted, previous_spec)
            if inherited is not None and not _find_mismatches(inherited.identity, stored_identity):
                fields = dict(inherited.taken(fields))
            elif inherited is not None and _find_mismatches(inherited.identity, stored_identity) == ["size"]:
                _check_identity(path, inherited.identity, stored_identity, inherited.other_size)
            elif inherited is not None and _has_other_constants(inherited.identity, identity, stored_identity):
                _check_identity(path, inherited.identity, stored_identity)
            else:
                _check_identity(path, identity, stored_identity)
            if not _find_mismatches(identity, stored_identity) and stored_identity["spec"] not in identity.spec:
                # The release that wrote the file knows only this identity, and needs it for a rollback.
                identity = replace(identity, spec=(stored_identity["spec"], *identity.spec))
            validate(fields)
            _sync_to_disk(path, connection)
            _update_identity(path, connection, identity, fields)
            on_failure.pop_all()
        return cls(path, connection, file_lock, identity, fields)

    def load(self) -> dict[str, bytes]:
        """Return the stored fields by name.

        Raises:
            ForeignStateError: The file has been damaged since it was opened.
            StorageError: The file cannot be read.
        """
        with self._lock:
            self._check_usable()
            return _fields(self._path, self._connection, self._identity)

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None:
        """Implement `DurableStore.store`. With `again`, write even if nothing changed, in order to test the disk."""
        with self._lock:
            self._check_usable()
            if not changed and not again:
                return
            fields = {**self._fields, **changed}
            checksum_row = build_checksum_row([*identity_rows(self._identity), *field_rows(fields)])
            try:
                _write(self._connection, [*field_rows(changed), checksum_row])
            except sqlite3.Error as error:
                self._unusable = describe_write_failure(self._path, error)
                raise StorageError(self._unusable) from error
            except BaseException:
                self._unusable = f"A write to {self._path} was interrupted, so its contents are unknown."
                raise
            self._fields = fields

    def close(self) -> None:
        """Implement `DurableStore.close`. If the disk hangs, the file is left open."""
        if not self._lock.acquire(timeout=CLOSE_TIMEOUT_SECONDS):
            return
        with contextlib.closing(self._connection):
            self._unusable = self._unusable or f"The state file {self._path} was closed."
        if self._file_lock is not None:
            self._file_lock.release()
        self._lock.release()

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


def _create(path: Path, identity: Identity, new: Mapping[str, bytes]) -> None:
    """Create the file atomically, readable only by its owner. May raise `OSError` or `StorageError`.

    A crash leaves either no file, or a complete one that was never used.
    """
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", suffix=".new", dir=path.parent)
    try:
        _initialize_database(Path(name), [*identity_rows(identity), *field_rows(new)])
        os.fsync(handle)
        # Unlike a rename, a link does not replace a file that another process created first.
        with contextlib.suppress(FileExistsError):
            os.link(name, path)
    finally:
        os.close(handle)
        os.unlink(name)  # noqa: PTH108 - the name of the handle, and nothing of a path


def _initialize_database(path: Path, rows: list[Row]) -> None:
    try:
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
            connection.execute("PRAGMA journal_mode = MEMORY")
            connection.execute(f"PRAGMA application_id = {APPLICATION_ID}")
            connection.execute(f"PRAGMA user_version = {FORMAT}")
            connection.execute(TABLE)
            _write(connection, [*rows, build_checksum_row(rows)])
    except sqlite3.Error as error:
        raise StorageError(describe_write_failure(path, error)) from error


def _write(connection: sqlite3.Connection, rows: Iterable[Row]) -> None:
    """Write `rows` in one transaction. May raise `sqlite3.Error`."""
    connection.execute("BEGIN IMMEDIATE")
    connection.executemany(PUT, rows)
    connection.execute("COMMIT")


def _refuse_wal_mode(path: Path, file_lock: FileLock) -> None:
    """Raise `ForeignStateError` for a database in WAL mode, which SQLite cannot even open without its own locking."""
    try:
        header = file_lock.read_start(20)
    except OSError as error:
        raise StorageError(describe_write_failure(path, error)) from error
    if header.startswith(b"SQLite format 3\0") and header[19] == WAL_READ_VERSION:
        raise ForeignStateError(describe_corruption(path, "its header or its tables have been altered"))


def _connect(path: Path, *, is_locked: bool) -> sqlite3.Connection:
    """Connect to an existing file, or raise `StorageError`. If it `is_locked` already, SQLite takes no lock."""
    # With `nolock=1`, SQLite would still see our lock, take it for a writer's, and not roll back a hot journal.
    uri = f"{path.as_uri()}?mode=rw{'&vfs=unix-none' if is_locked else ''}"
    try:
        connection = sqlite3.connect(uri, uri=True, timeout=0, isolation_level=None, check_same_thread=False)
    except sqlite3.Error as error:
        raise StorageError(describe_write_failure(path, error)) from error
    connection.text_factory = _decode_text
    return connection


def _decode_text(raw: bytes) -> str:
    return raw.decode(errors="replace")


def _lock_file(path: Path, connection: sqlite3.Connection) -> None:
    """Lock the file until the connection is closed. SQLite rolls back any write that a crash interrupted."""
    with translate_read_errors(path):
        for setting in SETTINGS:
            connection.execute(setting)
        connection.execute("PRAGMA locking_mode = EXCLUSIVE")
        connection.execute("BEGIN EXCLUSIVE")
        connection.execute("COMMIT")


def _sync_to_disk(path: Path, connection: sqlite3.Connection) -> None:
    """Rewrite and sync everything that was read.

    A process that was killed during a write may have left the new state only in the page cache. The node would then act
    on a state that a power loss could still undo.
    """
    try:
        (mode,) = connection.execute("PRAGMA journal_mode = PERSIST").fetchone()
        connection.execute("VACUUM")
        handle = os.open(path.parent, os.O_RDONLY)
        try:
            os.fsync(handle)
        finally:
            os.close(handle)
    except (sqlite3.Error, OSError) as error:
        raise StorageError(describe_write_failure(path, error)) from error
    if mode != "persist":
        raise StorageError(f"SQLite uses journal mode `{mode}` for {path} instead of the requested `persist`.")


def _update_identity(
    path: Path, connection: sqlite3.Connection, identity: Identity, fields: Mapping[str, bytes]
) -> None:
    """Atomically store the current identity if the file has an older spec identifier or was migrated.

    The next package then only needs to recognize the current identifier. May raise `StorageError`.
    """
    rows = identity_rows(identity)
    try:
        stored_rows = set(connection.execute("SELECT name, value FROM kept WHERE part = ?", (IDENTITY,)).fetchall())
        if stored_rows == {(identity_row.name, identity_row.value) for identity_row in rows}:
            return
        connection.execute("BEGIN IMMEDIATE")
        connection.execute("DELETE FROM kept")
        connection.execute(f"PRAGMA user_version = {FORMAT}")
        rows += field_rows(fields)
        connection.executemany(PUT, [*rows, build_checksum_row(rows)])
        connection.execute("COMMIT")
    except sqlite3.Error as error:
        raise StorageError(describe_write_failure(path, error)) from error


def _fields(path: Path, connection: sqlite3.Connection, identity: Identity) -> dict[str, bytes]:
    """Read the fields and check that they belong to `identity`. May raise `ForeignStateError` or `StorageError`."""
    stored_identity, fields = _read(path, connection)
    _check_identity(path, identity, stored_identity)
    return fields


def _read(path: Path, connection: sqlite3.Connection) -> tuple[Mapping[str, str], dict[str, bytes]]:
    """Return the stored identity and the fields. May raise `ForeignStateError` or `StorageError`."""
    with translate_read_errors(path):
        _check_file_format(path, connection)
        rows = connection.execute("SELECT part, name, value, checksum FROM kept").fetchall()
    try:
        stored_identity, fields = verify_rows(rows)
    except CorruptRowsError as damage:
        raise ForeignStateError(describe_corruption(path, str(damage))) from damage
    if TEXT_HASH in stored_identity:
        stored_identity = {**stored_identity, "spec": stored_identity[TEXT_HASH]}
    return stored_identity, fields


def _check_file_format(path: Path, connection: sqlite3.Connection) -> None:
    (application,) = connection.execute("PRAGMA application_id").fetchone()
    if application != APPLICATION_ID:
        raise ForeignStateError(
            f"{path} is a SQLite database of another application (application id {application:#x}, expected "
            f"{APPLICATION_ID:#x}). Give this node its own `state` path."
        )
    (version,) = connection.execute("PRAGMA user_version").fetchone()
    if version not in READABLE_FORMATS:
        raise ForeignStateError(
            f"{path} has format version {version}, but this runtime reads only versions up to "
            f"{FORMAT}.\nStart the node with the package that wrote the file, or with a newer "
            f"one.\n{KEEP_FILE}"
        )
    (mode,) = connection.execute("PRAGMA journal_mode").fetchone()
    tables = connection.execute("SELECT sql FROM sqlite_master").fetchall()
    if mode == "wal" or tables != [(TABLE,)]:
        raise ForeignStateError(describe_corruption(path, "its header or its tables have been altered"))
    problems = [problem for (problem,) in connection.execute("PRAGMA integrity_check").fetchall()]
    if problems != ["ok"]:
        raise ForeignStateError(describe_corruption(path, f"SQLite reports: {'; '.join(problems)}"))


def _find_mismatches(identity: Identity, stored: Mapping[str, str]) -> list[str]:
    """Return the names of the identity attributes that differ from the stored ones."""
    expected = describe_identity(identity)
    names = [name for name in expected if stored.get(name) != expected[name]]
    stored_specs = {stored.get("spec"), *stored.get(ALIASES, "").split()}
    return [name for name in names if name != "spec" or stored_specs.isdisjoint(identity.spec)]


def _has_other_constants(old: Identity, new: Identity, stored: Mapping[str, str]) -> bool:
    """Return whether a file is the predecessor's, but was written with other host names or `given` constants."""
    has_constants = CONFIGURED_WITH in old.cluster + stored.get("cluster", "")
    return has_constants and _find_mismatches(old, stored) == ["cluster"] and bool(_find_mismatches(new, stored))


def _add_text_hash(
    path: Path, stored: Mapping[str, str], accepted: Sequence[Identity], previous_spec: str | None
) -> Mapping[str, str]:
    """Complete the identity of a file that lacks the hash of its spec's text, and would be refused without it.

    Raises:
        ForeignStateError: Only the spec differs, and `previous_spec` is not the text hash of an accepted spec.
    """
    mismatches = [_find_mismatches(identity, stored) for identity in accepted]
    if ALIASES in stored or TEXT_HASH in stored or [] in mismatches or ["spec"] not in mismatches:
        return stored
    candidates = [identity for identity, names in zip(accepted, mismatches, strict=True) if names == ["spec"]]
    for name in (name for identity in candidates for name in identity.spec):
        if previous_spec and name.startswith(previous_spec):
            return {**stored, ALIASES: name}
    raise ForeignStateError(
        f"{path} holds the state of another spec: expected spec `{candidates[0].spec[0]}`, found "
        f"`{stored.get('spec', '')}`.\n{advise_on_previous_spec(previous_spec)}\n{KEEP_FILE}"
    )


def _check_identity(path: Path, identity: Identity, stored: Mapping[str, str], other_size: str = "") -> None:
    expected = describe_identity(identity)
    names = _find_mismatches(identity, stored)
    if not names:
        return
    if "protocol" in names and "spec" in names:
        names.remove("spec")  # implied, and its hashes are long
    differences = "; ".join(f"expected {name} `{expected[name]}`, found `{stored.get(name, '')}`" for name in names)
    # The founders are stored with the cluster's name, so a change of spec can change `cluster` too.
    own_cluster, stored_cluster = (
        text.partition(FOUNDED_BY)[0].partition(CONFIGURED_WITH)[0]
        for text in (identity.cluster, stored.get("cluster", ""))
    )
    if own_cluster != stored_cluster and "process" not in names and "protocol" not in names:
        advice = advise_on_cluster_name(own_cluster, stored_cluster)
        raise ForeignStateError(f"{path} holds the state of another cluster: {differences}.\n{advice}")
    if "process" in names or own_cluster != stored_cluster:
        advice = "Give each node its own `state` path."
    elif "protocol" in names or "spec" in names:
        advice = (
            f"Another wheel, built from `{stored.get('protocol', '')}`, last used this file. "
            "After an upgrade, run the new wheel's command.\n"
            "To change the spec, build the wheel with `oneleader bundle NEW_SPEC --upgrades OLD_SPEC`."
        )
    elif "cluster" in names and CONFIGURED_WITH in identity.cluster + stored.get("cluster", ""):
        advice = "Restore the previous names in [members] and the previous [given] values. They cannot be changed."
    elif "cluster" in names:
        advice = (
            "Restore the `founders` that the node was started with.\nIf those were wrong and the node was "
            "never a member, let it join under the next unused name with a new file."
        )
    else:
        advice = f"{other_size}." if other_size else CHANGE_MEMBERS
    raise ForeignStateError(f"{path} holds the state of another {names[0]}: {differences}.\n{advice}\n{KEEP_FILE}")
