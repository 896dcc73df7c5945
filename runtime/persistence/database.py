"""Read and write the SQLite database in a state file.

A file that is closed has format 2, in which each field is a row. Replacing rows atomically takes four syncs, because
SQLite first saves the old page in its journal. A file that is open therefore has format 3, in which the fields are in
one blob. That blob is overwritten in place, without a journal and with one sync, which changes none of SQLite's own
structures. `runtime.persistence.copies` makes that atomic. Converting between the formats is an ordinary transaction.

WAL mode needs only one sync too. It is not used because it keeps the newest state at the end of a log. If that end is
damaged, or the log is not copied with its database, SQLite silently reverts to an older state.
"""

import contextlib
import gc
import os
import sqlite3
import weakref
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final
from urllib.parse import quote

from oneleader.runtime.base.durability import sync_to_disk
from oneleader.runtime.persistence.copies import SLOTS, CopyLayout, choose_layout, encode_fields, recover_fields
from oneleader.runtime.persistence.errors import (
    ForeignStateError,
    StorageError,
    describe_corruption,
    describe_write_failure,
    translate_read_errors,
)
from oneleader.runtime.persistence.file_lock import FileLock
from oneleader.runtime.persistence.identity import TEXT_HASH
from oneleader.runtime.persistence.recovery_advice import KEEP_FILE
from oneleader.runtime.persistence.rows import FIELD, CorruptRowsError, Row, build_checksum_row, row, verify_rows

CLOSED_FORMAT: Final = 2
"""The format version of a closed file. Version 1 identified a spec by the hash of its source text."""
OPEN_FORMAT: Final = 3
OFFSET_ROW: Final = "token offset"
WITH_OFFSET: Final = {CLOSED_FORMAT: 4, OPEN_FORMAT: 5}
"""The formats of a file with `OFFSET_ROW`. They keep out the releases that would ignore it, and lower the tokens."""
READABLE_FORMATS: Final = (1, CLOSED_FORMAT, OPEN_FORMAT, *WITH_OFFSET.values())
APPLICATION_ID: Final = 0x4F4E4C44
"""The application ID in the SQLite header that marks a state file."""
WAL_READ_VERSION: Final = 2
TABLE: Final = (
    "CREATE TABLE kept (part TEXT NOT NULL, name TEXT NOT NULL, value BLOB NOT NULL, checksum BLOB NOT NULL, "
    "PRIMARY KEY (part, name)) WITHOUT ROWID"
)
COPIES_TABLE: Final = "CREATE TABLE copies (id INTEGER PRIMARY KEY, data BLOB NOT NULL)"
COPIES_ROW_ID: Final = 1

# EXTRA is FULL plus a directory sync when a journal is deleted. `fullfsync` makes macOS flush the disk's cache.
SETTINGS: Final = (
    "PRAGMA trusted_schema = OFF",
    "PRAGMA cell_size_check = ON",
    "PRAGMA temp_store = MEMORY",
    "PRAGMA fullfsync = ON",
    "PRAGMA synchronous = EXTRA",
)


class FieldWriter:
    """Writes the fields to a locked database with the given identity rows. Its methods may raise `sqlite3.Error`."""

    def __init__(self, connection: sqlite3.Connection, identity: Sequence[Row]) -> None:
        self._connection, self._identity = connection, identity
        self._layout: CopyLayout | None = None
        self._has_offset = False
        self._next_number = SLOTS
        self._copies = bytearray()
        """What the blob has to contain."""

    def write(self, fields: Mapping[str, bytes]) -> None:
        """Replace all fields atomically. This takes one sync, except the first time and if they need more room."""
        encoded = encode_fields(fields)
        had_offset, self._has_offset = self._has_offset, OFFSET_ROW in fields
        if self._layout is None or not self._layout.can_hold(encoded) or self._has_offset != had_offset:
            self._create_copies(encoded)
            return
        copy = self._layout.build_copy(self._next_number, encoded)
        # The transaction is explicit, because closing a blob would not report that its commit failed.
        self._connection.execute("BEGIN IMMEDIATE")
        with self._connection.blobopen("copies", "data", COPIES_ROW_ID) as blob:
            for offset in self._layout.list_offsets(self._next_number):
                blob.seek(offset)
                blob.write(copy)
                self._copies[offset : offset + len(copy)] = copy
        self._connection.execute("COMMIT")
        self._next_number += 1
        _forget_blob(self._connection, blob)

    def is_intact(self, path: Path) -> bool:
        """Return whether the file still has what was last written. May raise `StorageError`."""
        try:
            with translate_read_errors(path):
                self._connection.execute("PRAGMA shrink_memory")  # SQLite would otherwise answer from its cache.
                read_state(path, self._connection)
                return self._connection.execute("SELECT data FROM copies").fetchall() == [(self._copies,)]
        except ForeignStateError:
            return False

    def convert_to_rows(self, fields: Mapping[str, bytes]) -> None:
        """Give the file the format of a closed one."""
        self._layout = None
        self._has_offset = OFFSET_ROW in fields
        with self._rewrite(CLOSED_FORMAT, [*self._identity, *build_field_rows(fields)]):
            pass

    def _create_copies(self, encoded: bytes) -> None:
        # The disk may have filled up, so opening a file must not take more room than its last run did.
        layout = choose_layout(encoded, growth=1 if self._layout is None else 2)
        self._copies = bytearray(layout.build_all(encoded))
        with self._rewrite(OPEN_FORMAT, self._identity):
            self._connection.execute(COPIES_TABLE)
            self._connection.execute("INSERT INTO copies VALUES (?, ?)", (COPIES_ROW_ID, self._copies))
        # This rewrites every page, including any that a killed process left only in the page cache. It also takes the
        # journal to its greatest size, which reserves the space for closing the file and for opening it again.
        self._connection.execute("VACUUM")
        # A library that forbids this setting ignores it, which only makes writes slower.
        self._connection.execute("PRAGMA journal_mode = OFF")
        self._layout, self._next_number = layout, SLOTS

    @contextlib.contextmanager
    def _rewrite(self, version: int, rows: Sequence[Row]) -> Iterator[None]:
        """Replace the contents of the file with `rows` and with what the `with` block adds, using the journal."""
        _enable_journal(self._connection)
        self._connection.execute("BEGIN IMMEDIATE")
        self._connection.execute(f"PRAGMA user_version = {WITH_OFFSET[version] if self._has_offset else version}")
        self._connection.execute("DROP TABLE IF EXISTS copies")
        self._connection.execute("DELETE FROM kept")
        _insert_rows(self._connection, rows)
        yield
        self._connection.execute("COMMIT")


def _forget_blob(connection: sqlite3.Connection, blob: sqlite3.Blob) -> None:
    """Remove the weak reference to a closed blob, which CPython would keep until the connection is closed.

    A new connection would give up the file's lock, and only a blob is certain to be overwritten in place.
    """
    reference = weakref.ref(blob)
    for held in gc.get_referents(connection):
        if isinstance(held, list) and reference in held:
            held.remove(reference)


def build_field_rows(fields: Mapping[str, bytes]) -> list[Row]:
    return [row(FIELD, name, value) for name, value in fields.items()]


def _insert_rows(connection: sqlite3.Connection, rows: Sequence[Row]) -> None:
    connection.executemany("INSERT INTO kept VALUES (?, ?, ?, ?)", [*rows, build_checksum_row(rows)])


def _enable_journal(connection: sqlite3.Connection) -> None:
    """Use a journal that is never deleted, so that it shows when the database has been lost."""
    (mode,) = connection.execute("PRAGMA journal_mode = PERSIST").fetchone()
    if mode != "persist":
        raise sqlite3.NotSupportedError(f"SQLite uses journal mode `{mode}` instead of the requested `persist`")


def initialize_database(path: Path, rows: list[Row]) -> None:
    """Make an empty file a database with `rows`. May raise `StorageError`."""
    try:
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
            connection.execute("PRAGMA journal_mode = MEMORY")
            connection.execute("BEGIN IMMEDIATE")
            connection.execute(f"PRAGMA application_id = {APPLICATION_ID}")
            connection.execute(f"PRAGMA user_version = {CLOSED_FORMAT}")
            connection.execute(TABLE)
            _insert_rows(connection, rows)
            connection.execute("COMMIT")
    except sqlite3.Error as error:
        raise StorageError(describe_write_failure(path, error)) from error


def refuse_wal_mode(path: Path, file_lock: FileLock) -> None:
    """Raise `ForeignStateError` for a database in WAL mode, which SQLite cannot even open without its own locking."""
    try:
        header = file_lock.read_start(20)
    except OSError as error:
        raise StorageError(describe_write_failure(path, error)) from error
    if header.startswith(b"SQLite format 3\0") and header[19] == WAL_READ_VERSION:
        raise ForeignStateError(describe_corruption(path, "its header or its tables have been altered"))


def connect(path: Path, *, is_locked: bool) -> sqlite3.Connection:
    """Connect to an existing file, or raise `StorageError`. If it `is_locked` already, SQLite takes no lock."""
    # With `nolock=1`, SQLite would still see our lock, take it for a writer's, and not roll back a hot journal.
    # `Path.as_uri` would import the HTTP client here, which is slow and can fail after a change of user.
    uri = f"file://{quote(bytes(path))}?mode=rw{'&vfs=unix-none' if is_locked else ''}"
    try:
        connection = sqlite3.connect(uri, uri=True, timeout=0, isolation_level=None, check_same_thread=False)
    except sqlite3.Error as error:
        raise StorageError(describe_write_failure(path, error)) from error
    connection.text_factory = _decode_text
    return connection


def _decode_text(raw: bytes) -> str:
    return raw.decode(errors="replace")


def lock_file(path: Path, connection: sqlite3.Connection) -> None:
    """Lock the file until the connection is closed. SQLite rolls back any write that a crash interrupted."""
    with translate_read_errors(path):
        for setting in SETTINGS:
            connection.execute(setting)
        connection.execute("PRAGMA locking_mode = EXCLUSIVE")
        connection.execute("BEGIN EXCLUSIVE")
        connection.execute("COMMIT")


def sync_directory(path: Path) -> None:
    """Sync the directory that contains `path`. May raise `OSError`."""
    handle = os.open(path.parent, os.O_RDONLY)
    try:
        sync_to_disk(handle)
    finally:
        os.close(handle)


def read_state(path: Path, connection: sqlite3.Connection) -> tuple[Mapping[str, str], dict[str, bytes]]:
    """Return the stored identity and the fields. May raise `ForeignStateError` or `StorageError`."""
    with translate_read_errors(path):
        has_copies = _check_file_format(path, connection)
        rows = connection.execute("SELECT part, name, value, checksum FROM kept").fetchall()
        copies = connection.execute("SELECT data FROM copies").fetchone() if has_copies else None
    try:
        stored_identity, fields = verify_rows(rows)
        if has_copies:
            fields = recover_fields(copies and copies[0])
    except CorruptRowsError as damage:
        raise ForeignStateError(describe_corruption(path, str(damage))) from damage
    if TEXT_HASH in stored_identity:
        stored_identity = {**stored_identity, "spec": stored_identity[TEXT_HASH]}
    return stored_identity, fields


def _check_file_format(path: Path, connection: sqlite3.Connection) -> bool:
    """Return whether the fields are in a blob. Raise `ForeignStateError` if the file does not have its format."""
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
            f"{max(READABLE_FORMATS)}.\nStart the node with the package that wrote the file, or with a newer "
            f"one.\n{KEEP_FILE}"
        )
    (mode,) = connection.execute("PRAGMA journal_mode").fetchone()
    tables = connection.execute("SELECT sql FROM sqlite_master").fetchall()
    has_copies = version in (OPEN_FORMAT, WITH_OFFSET[OPEN_FORMAT])
    if mode == "wal" or set(tables) != ({(TABLE,), (COPIES_TABLE,)} if has_copies else {(TABLE,)}):
        raise ForeignStateError(describe_corruption(path, "its header or its tables have been altered"))
    problems = [problem for (problem,) in connection.execute("PRAGMA integrity_check").fetchall()]
    if problems != ["ok"]:
        raise ForeignStateError(describe_corruption(path, f"SQLite reports: {'; '.join(problems)}"))
    return has_copies
