"""A compare-and-swap record in a local directory, for the processes of one host.

The directory holds the value in `VERSION.json`, and one empty file, `VERSION.head`, that names the current version. A
writer stores a new value and then renames the head. Versions never repeat, so the rename fails if another writer came
first. Unlike with `flock`, a process that is paused in the middle of a write blocks nobody.

Whatever is created gets the permissions of the directory around it, and its owner and group where possible, so every
user of that directory can use the record, whatever the umask. Both files are touched whenever the record is used.

**Failure modes:** time is measured by the wall clock, so setting it forward ends a lease early. Every token is
above that clock in microseconds, so tokens keep rising if the directory is deleted or restored from a copy. Network
file systems are not supported, because their clients cache directories.
"""

import asyncio
import errno
import hashlib
import os
import re
import secrets
import shlex
import shutil
import stat
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.base.durability import sync_to_disk
from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.common.sharing import POOL_SIZE, Handle
from oneleader.runtime.coordination.service import UnavailableError, UnusableStoreError

MAX_NAME_CHARACTERS = 160
READ_ATTEMPTS = 100
TOUCH_INTERVAL_SECONDS = 1.0
PERMANENT_ERRORS = (
    errno.EACCES,
    errno.EPERM,
    errno.EROFS,
    errno.ENOTDIR,
    errno.ENOENT,
    errno.ENAMETOOLONG,
    errno.ELOOP,
)
_FILE_NAME = re.compile(r"([0-9]+)-[0-9a-f]+\.(head|json)")


class _Threads:
    """A limit on the threads that work in one directory. File operations need a thread, because a disk can hang."""

    def __init__(self) -> None:
        self._slots = asyncio.Semaphore(POOL_SIZE)

    async def run[ResultT](self, work: Callable[[], ResultT]) -> ResultT:
        await self._slots.acquire()
        result = run_in_daemon_thread(work, "oneleader file")
        result.add_done_callback(lambda _: self._slots.release())
        return await asyncio.shield(result)

    def close(self) -> None:
        """Do nothing, because each thread ends with its work."""


class FileRecord:
    """The `Record` called `name` below `directory`, which is created on the first write.

    Records with different values of `suffix` are independent.
    """

    def __init__(self, directory: Path, name: str, suffix: str) -> None:
        escaped = quote(name, safe="")
        if len(escaped) > MAX_NAME_CHARACTERS:
            escaped = f"{escaped[:MAX_NAME_CHARACTERS]}-{hashlib.sha256(name.encode()).hexdigest()}"
        self._path = directory / f"{escaped}.{suffix}"
        self._threads = Handle(directory, _Threads)

    async def read(self) -> Snapshot:
        return await self._run(self._read)

    async def swap(self, expected: Snapshot, text: str) -> bool:
        return await self._run(
            lambda: self._replace(expected.version, text) if expected.version else self._create(text)
        )

    def disconnect(self) -> None:
        self._threads.release()

    async def _run[ResultT](self, work: Callable[[], ResultT]) -> ResultT:
        def attempt() -> ResultT | UnavailableError:
            try:
                return work()
            except UnavailableError as error:
                return error
            except OSError as error:
                message = f"{error.filename or self._path}: {error.strerror or error}"
                if isinstance(error, PermissionError):
                    message += f"; this user needs to read and write {self._path.parent} and everything in it"
                return UnusableStoreError(message) if error.errno in PERMANENT_ERRORS else UnavailableError(message)

        result = await self._threads.get().run(attempt)
        if isinstance(result, UnavailableError):
            raise result
        return result

    def _read(self) -> Snapshot:
        listings = set()
        repair = f"delete the files in {self._path}"
        for _ in range(READ_ATTEMPTS):  # a concurrent write can hide the head or delete the value
            try:
                files = self._list_files()
                is_new = not files and not any(self._path.iterdir())
            except FileNotFoundError:
                files, is_new = [], True
            if is_new:
                return Snapshot("", time.time(), min_token=time.time_ns() // 1000)
            listings.add(frozenset(files))
            heads = [path for path in files if path.suffix == ".head"]
            if len(heads) == 1:
                with suppress(FileNotFoundError):
                    value = heads[0].with_suffix(".json")
                    if text := value.read_text(encoding="utf-8", errors="replace"):
                        if time.time() - value.stat().st_mtime > TOUCH_INTERVAL_SECONDS:
                            _touch(heads[0], value)
                        return Snapshot(text, time.time(), heads[0].stem, time.time_ns() // 1000, repair)
        if len(listings) > 1:
            raise UnavailableError(f"{self._path}: the record kept changing while it was read")
        if [path.suffix for path in listings.copy().pop()] == [".json"]:
            (value,) = listings.pop()
            repair = f"run `touch {shlex.quote(str(value.with_suffix('.head')))}`"
        raise UnusableStoreError(
            f"{self._path}: the record is damaged (expected one .head file, and a .json file of the same name); stop "
            f"its clients and {repair}"
        )

    def _create(self, text: str) -> bool:
        """Move a complete directory into place, which fails if one with files is already there."""
        for parent in reversed(self._path.parents):
            if not parent.exists():
                _create_directory(parent, lambda _: None, is_record=False)
        version = f"1-{secrets.token_hex(8)}"

        def fill(staging: Path) -> None:
            _write_durably(staging / f"{version}.head", "")
            _write_durably(staging / f"{version}.json", text)

        return _create_directory(self._path, fill, is_record=True)

    def _replace(self, expected: str, text: str) -> bool:
        number = _parse_number(expected) + 1
        head, value = self._path / f"{expected}.head", self._path / f"{number}-{secrets.token_hex(8)}.json"
        try:
            _write_durably(value, text)
            _touch(head)
            head.rename(value.with_suffix(".head"))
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


def _touch(*paths: Path) -> None:
    """Make files look recent, so that a cleaner keeps them. The permissions of a file may not allow that."""
    for path in paths:
        with suppress(OSError):
            os.utime(path, follow_symlinks=False)


def _create_directory(path: Path, fill: Callable[[Path], None], *, is_record: bool, is_retry: bool = False) -> bool:
    """Create a directory with its permissions and contents in one step. Return False if another client did."""
    staging = path.with_name(f".new-{secrets.token_hex(8)}")
    try:
        staging.mkdir(0o700)
    except OSError as error:
        if error.errno == errno.ENOENT and not is_retry:
            return _create_directory(path, fill, is_record=is_record, is_retry=True)  # a client replaced the parent
        raise OSError(error.errno, error.strerror, str(path)) from None
    try:
        descriptor = os.open(staging, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        try:  # with the sticky bit, users could not replace each other's values
            _inherit_access(descriptor, path.parent, 0o7777 & ~stat.S_ISVTX if is_record else 0o7777)
        finally:
            os.close(descriptor)
        fill(staging)
        staging.rename(path)
    except OSError as error:
        shutil.rmtree(staging, ignore_errors=True)
        # In a sticky directory, the error for another user's directory is EPERM.
        is_taken = error.errno == errno.EPERM and path.is_dir() and (not is_record or any(path.iterdir()))
        if is_taken or error.errno in (errno.ENOTEMPTY, errno.EEXIST):
            return False
        raise
    _sync_directory(path.parent)
    return True


def _inherit_access(descriptor: int, directory: Path, mask: int) -> None:
    """Give an open file the group, owner and permissions of `directory`, as far as this user and file system can."""
    status = directory.stat()
    mode = status.st_mode & mask
    try:
        os.fchown(descriptor, -1, status.st_gid)
    except OSError:  # the file keeps another group, which must get no more than other users
        mode = mode & ~0o070 | (mode & 0o007) << 3
    with suppress(OSError):
        os.fchmod(descriptor, mode | mask & 0o700)
        os.fchown(descriptor, status.st_uid, -1)


def _write_durably(path: Path, text: str) -> None:
    with path.open("x", encoding="utf-8") as file:
        _inherit_access(file.fileno(), path.parent, 0o666)
        file.write(text)
        file.flush()
        sync_to_disk(file.fileno())
    _sync_directory(path.parent)


def _sync_directory(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        sync_to_disk(descriptor)
    finally:
        os.close(descriptor)
