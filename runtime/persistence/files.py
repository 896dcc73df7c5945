"""Find and create a state file and its journal."""

import contextlib
import os
import stat
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from oneleader.runtime.base.durability import sync_to_disk
from oneleader.runtime.persistence.database import build_field_rows, initialize_database, sync_directory
from oneleader.runtime.persistence.errors import (
    ForeignStateError,
    StorageError,
    describe_unusable,
    describe_write_failure,
)
from oneleader.runtime.persistence.identity import Identity, identity_rows

MIN_DATABASE_BYTES: Final = 512
"""The size in bytes of the smallest SQLite database."""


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
    if is_present(journal) and not may_be_lost:
        # SQLite would replay the journal into the new file. Its own file was lost, or only half deleted.
        problem = f"The state file {path} is missing, but its journal, {journal.name}, exists."
        raise ForeignStateError(describe_unusable(problem, "the journal"))


def is_present(path: Path) -> bool:
    """Return whether a file exists. Unlike `Path.exists`, raise `OSError` if the disk fails or access is denied."""
    try:
        path.stat()
    except FileNotFoundError, NotADirectoryError:
        return False
    return True


def journal_path(path: Path) -> Path:
    return path.with_name(f"{path.name}-journal")


def mark_as_lost(path: Path) -> None:
    """Leave a journal for a missing file, so that the next start does not pass for the first. Raises `StorageError`."""
    try:
        journal_path(path.resolve()).touch(0o600)
        sync_directory(path.resolve())
    except OSError as error:
        raise StorageError(describe_write_failure(path, error)) from error


def create_file(path: Path, identity: Identity, new: Mapping[str, bytes]) -> None:
    """Create the file atomically, readable only by its owner. May raise `OSError` or `StorageError`.

    A crash leaves either no file, or a complete one that was never used.
    """
    # Unlike a rename, a link does not replace a file that another process created first.
    with draft_file(path, identity, new) as draft, contextlib.suppress(FileExistsError):
        os.link(draft, path)


@contextlib.contextmanager
def draft_file(path: Path, identity: Identity, fields: Mapping[str, bytes]) -> Iterator[Path]:
    """Yield the temporary name of a complete and synced state file beside `path`."""
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", suffix=".new", dir=path.parent)
    try:
        initialize_database(Path(name), [*identity_rows(identity), *build_field_rows(fields)])
        sync_to_disk(handle)
        yield Path(name)
    finally:
        os.close(handle)
        Path(name).unlink(missing_ok=True)
