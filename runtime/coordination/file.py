"""A compare-and-swap record in a local directory, for the processes of one host.

The directory holds the value in `VERSION.json`, and one empty file, `VERSION.head`, that names the current version. A
writer stores a new value and then renames the head. Versions never repeat, so the rename fails if another writer came
first. Unlike with `flock`, a process that is paused in the middle of a write blocks nobody.

**Failure modes:** time is measured by the wall clock, so setting it forward ends a lease early. Deleting the directory
resets the record. Network file systems are not supported, because their clients cache directories.
"""

from __future__ import annotations

import errno
import hashlib
import os
import re
import secrets
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar
from urllib.parse import quote

from oneleader.runtime.coordination.records import Snapshot
from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.daemon_thread import run_in_daemon_thread

MAX_NAME_CHARACTERS = 160
READ_ATTEMPTS = 100
_FILE_NAME = re.compile(r"([0-9]+)-[0-9a-f]+\.(head|json)")

ResultT = TypeVar("ResultT")


class FileRecord:
    """The `Record` called `name` below `directory`, which is created on the first write.

    Records with different values of `suffix` are independent.
    """

    def __init__(self, directory: Path, name: str, suffix: str) -> None:
        escaped = quote(name, safe="")
        if len(escaped) > MAX_NAME_CHARACTERS:
            escaped = f"{escaped[:MAX_NAME_CHARACTERS]}-{hashlib.sha256(name.encode()).hexdigest()}"
        self._path = directory / f"{escaped}.{suffix}"

    async def read(self) -> Snapshot:
        return await self._run(self._read)

    async def swap(self, expected: Snapshot, text: str) -> bool:
        return await self._run(
            lambda: self._replace(expected.version, text) if expected.version else self._create(text)
        )

    def disconnect(self) -> None:
        """Do nothing, because no file stays open."""

    async def _run(self, work: Callable[[], ResultT]) -> ResultT:
        """Run `work` in a thread, because a disk can hang."""

        def attempt() -> ResultT | UnavailableError:
            try:
                return work()
            except OSError as error:
                return UnavailableError(f"{error.filename or self._path}: {error.strerror or error}")

        result = await run_in_daemon_thread(attempt, "oneleader file")
        if isinstance(result, UnavailableError):
            raise result
        return result

    def _read(self) -> Snapshot:
        for _ in range(READ_ATTEMPTS):  # a concurrent write can hide the head or delete the value
            try:
                heads = [path for path in self._list_files() if path.suffix == ".head"]
            except FileNotFoundError:
                return Snapshot("", time.time())
            if len(heads) == 1:
                try:
                    text = heads[0].with_suffix(".json").read_text(encoding="utf-8", errors="replace")
                except FileNotFoundError:
                    continue
                if text:
                    return Snapshot(text, time.time(), heads[0].stem)
        raise OSError("the record is damaged: expected one .head file, and a .json file of the same name")

    def _create(self, text: str) -> bool:
        """Move a complete directory into place, which fails if one is already there."""
        version = f"1-{secrets.token_hex(8)}"
        staging = self._path.with_name(f".new-{version}")
        created = [parent for parent in staging.parents if not parent.exists()]
        staging.mkdir(parents=True)
        try:
            (staging / f"{version}.head").touch()
            _write_durably(staging / f"{version}.json", text)
            staging.rename(self._path)
        except OSError as error:
            shutil.rmtree(staging, ignore_errors=True)
            if error.errno in (errno.ENOTEMPTY, errno.EEXIST):
                return False
            raise
        for path in (self._path, *created):
            _sync_directory(path.parent)
        return True

    def _replace(self, expected: str, text: str) -> bool:
        number = _parse_number(expected) + 1
        value = self._path / f"{number}-{secrets.token_hex(8)}.json"
        try:
            _write_durably(value, text)
            (self._path / f"{expected}.head").rename(value.with_suffix(".head"))
        except FileNotFoundError:
            value.unlink(missing_ok=True)
            return False
        _sync_directory(self._path)
        for path in self._list_files():  # earlier values, and those of writers that lost or crashed
            if path.suffix == ".json" and path != value and _parse_number(path.stem) <= number:
                path.unlink(missing_ok=True)
        return True

    def _list_files(self) -> list[Path]:
        return [path for path in self._path.iterdir() if _FILE_NAME.fullmatch(path.name)]


def _parse_number(version: str) -> int:
    return int(version.partition("-")[0])


def _write_durably(path: Path, text: str) -> None:
    with path.open("x", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    _sync_directory(path.parent)


def _sync_directory(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
