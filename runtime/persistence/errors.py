"""Exceptions for a state file that cannot be read or written, and messages that give the cause and the remedy."""

import contextlib
import errno
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from oneleader.runtime.persistence.recovery_advice import CHECK_PATH, advise_on_lost_state, format_steps


class StorageError(Exception):
    """A disk operation failed. The contents of the file are unknown until the storage is reopened."""


class StorageInUseError(StorageError):
    """Another process, or another `Storage` in this process, has the file open."""


class StateLostError(StorageError):
    """The state is missing from its path and cannot be written back, so only this process has it."""


class ForeignStateError(Exception):
    """The file is damaged or does not belong to this process. It was left untouched."""


CAUSES: Final = {
    sqlite3.SQLITE_FULL: "the disk is full. Free some space",
    sqlite3.SQLITE_READONLY: "it is read-only. Check the permissions of the file and its directory, and the disk's "
    "mount options",
    sqlite3.SQLITE_CANTOPEN: "the file or its journal cannot be opened. Check the permissions of its directory, and "
    "the disk's mount options",
    sqlite3.SQLITE_IOERR: "the disk reported an error or is full. Check the disk and the kernel log",
}
# Operating system errors, which occur before SQLite is involved, and the equivalent SQLite codes.
SYSTEM_CAUSES: Final = {
    errno.ENOSPC: sqlite3.SQLITE_FULL,
    errno.EDQUOT: sqlite3.SQLITE_FULL,
    errno.EROFS: sqlite3.SQLITE_READONLY,
    errno.EACCES: sqlite3.SQLITE_READONLY,
    errno.EPERM: sqlite3.SQLITE_READONLY,
    errno.EIO: sqlite3.SQLITE_IOERR,
}


@contextlib.contextmanager
def translate_read_errors(path: Path) -> Iterator[None]:
    """Translate SQLite errors during a read into `ForeignStateError`, `StorageInUseError` or `StorageError`."""
    try:
        yield
    except UnicodeDecodeError as error:  # even the names in SQLite's error message are not valid text
        raise ForeignStateError(describe_corruption(path, "its header or its tables have been altered")) from error
    except sqlite3.Error as error:
        code = _primary_code(error)
        if code in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
            raise StorageInUseError(describe_in_use(path)) from error
        if code == sqlite3.SQLITE_NOTADB:
            raise ForeignStateError(
                describe_unusable(f"{path} is not a node's state file: it is not a SQLite database.")
            ) from error
        if code in CAUSES:
            raise StorageError(describe_write_failure(path, error)) from error
        raise ForeignStateError(describe_corruption(path, f"SQLite reports: {error}")) from error


def describe_in_use(path: Path) -> str:
    """Return the message for a state file that is locked."""
    return (
        f"{path} is in use: it is locked by another process, or by another node in this process. Stop "
        "the other node, or give each node its own `state` path. To share a node among worker processes, use "
        "the `Election` or `AsyncElection` that the package exports."
    )


def _primary_code(error: Exception) -> int | None:
    """Return SQLite's primary result code for `error`, if it has one."""
    code = getattr(error, "sqlite_errorcode", None)
    return code & 0xFF if isinstance(code, int) else None


def describe_write_failure(path: Path, error: Exception) -> str:
    """Return the message for a failed write, with its likely cause and remedy."""
    code = SYSTEM_CAUSES.get(error.errno or 0) if isinstance(error, OSError) else _primary_code(error)
    name = getattr(error, "sqlite_errorname", type(error).__name__)
    cause = CAUSES.get(code or 0, "the operating system or SQLite reported an error. Fix its cause")
    return f"Cannot write the node's state to {path}: {cause}. ({name}: {error})"


def describe_corruption(path: Path, how: str) -> str:
    """Return the message for a damaged state file. `how` describes the damage."""
    return format_steps(f"{path} is damaged: {how}.", "Check its disk for errors.", advise_on_lost_state())


def describe_unusable(problem: str, leftover: str = "the file") -> str:
    """Return the message for a path that holds no state. A node that has never run may remove `leftover`."""
    return format_steps(
        problem,
        CHECK_PATH,
        f"If this node has never run, remove {leftover}.",
        advise_on_lost_state(),
    )
