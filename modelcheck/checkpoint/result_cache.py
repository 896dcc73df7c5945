"""An append-only cache of completed work units, keyed by a digest of their inputs.

Each line holds an HMAC, the digest and the result as JSON. The HMAC's secret is not stored in the file, so a line
that is truncated, modified or written by someone else is rejected and its work is redone.

Any code can look up its own work units. The cache is inactive outside of `open_result_cache` and in other processes.
"""

from __future__ import annotations

import fcntl
import hmac
import json
import os
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from io import FileIO
from pathlib import Path
from threading import Lock
from typing import Generic, TypeVar

from oneleader.modelcheck.checkpoint.serialization import digest, read, serialize

Given = TypeVar("Given")
ResultT = TypeVar("ResultT")

CHECKPOINT_INTERVAL_SECONDS = 60.0
"""The interval between syncs of the file, and between checkpoints of long-running work."""


class CacheInUseError(Exception):
    """Another process is writing to the file."""


class ResultCache:
    """An open cache file.

    Attributes:
        before: The results that the file held when it was opened, by key.
        refused: The number of lines that failed authentication.
        added: The number of results appended since then.
        problem: Why the most recent failed write failed, or an empty string.
    """

    def __init__(self, file: FileIO, secret: bytes) -> None:
        self._file, self._secret = file, secret
        self._lock = Lock()
        self._last_sync = time.monotonic()
        self.before: dict[str, bytes] = {}
        self.refused = self.added = 0
        self.problem = ""
        file.seek(0)
        for line in file.readall().splitlines():
            signature, _, payload = line.partition(b" ")
            if hmac.compare_digest(signature, self._sign(payload)):
                key, _, result = payload.partition(b" ")
                self.before[key.decode()] = result
            elif line:
                self.refused += 1

    def _sign(self, content: bytes) -> bytes:
        return hmac.new(self._secret, content, "sha256").hexdigest().encode()

    def add(self, key: str, result: bytes) -> None:
        """Append a result. This is thread-safe, and I/O errors such as a full disk are recorded instead of raised."""
        payload = key.encode() + b" " + result
        # The leading newline terminates any partially written previous line.
        unwritten = memoryview(b"\n" + self._sign(payload) + b" " + payload)
        with self._lock:
            if self._file.closed:
                return
            try:
                while unwritten:
                    unwritten = unwritten[self._file.write(unwritten) :]
                self.added += 1
                if time.monotonic() > self._last_sync + CHECKPOINT_INTERVAL_SECONDS:
                    os.fsync(self._file)
                    self._last_sync = time.monotonic()
            except OSError as problem:
                self.problem = problem.strerror or str(problem)

    def close(self) -> None:
        with self._lock, suppress(OSError), self._file:
            os.fsync(self._file)


_active_caches: list[ResultCache] = []
os.register_at_fork(after_in_child=_active_caches.clear)


@contextmanager
def open_result_cache(path: Path, secret: bytes) -> Iterator[ResultCache]:
    """Activate the cache stored at `path` for the duration of the `with` block.

    Raises:
        OSError: The file cannot be opened or read.
        CacheInUseError: Another process holds the file's lock.
    """
    with FileIO(path, "a+") as file:
        try:
            # Unlike `flock`, this lock is not inherited by forked processes.
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError):
            raise CacheInUseError from None
        _active_caches.append(ResultCache(file, secret))
        try:
            yield _active_caches[-1]
        finally:
            _active_caches.pop().close()


def is_keeping() -> bool:
    return bool(_active_caches)


def digest_key(about: object) -> str:
    """Return a digest to use in place of a large shared key, or an empty string if no cache is active."""
    return digest(about) if _active_caches else ""


class CacheEntry(Generic[ResultT]):
    """The cache entry for one work unit.

    `about` is the key: it must identify the kind of work and all of its inputs. Objects in `among` are stored by
    reference when the result contains them. `found` holds the cached result, or is empty on a cache miss.
    """

    def __init__(self, about: object, among: Sequence[object] = ()) -> None:
        self._pieces = _active_caches[-1] if _active_caches else None
        self._key = digest_key(about)
        self._shared = among
        self.found: tuple[ResultT] | tuple[()] = ()
        if self._pieces is not None and self._key in self._pieces.before:
            # The entry may come from different code with the same version number.
            with suppress(TypeError, ValueError, LookupError, ImportError):
                self.found = (read(json.loads(self._pieces.before[self._key]), among),)

    def keep(self, result: ResultT) -> None:
        if self._pieces is None:
            return
        try:
            text = json.dumps(serialize(result, self._shared), separators=(",", ":"))
        except (TypeError, RecursionError) as error:  # A result that cannot be cached must not abort the command.
            self._pieces.problem = str(error)
        else:
            self._pieces.add(self._key, text.encode())


def always(_: object) -> bool:
    return True


def compute_cached(
    about: object,
    work: Callable[[], ResultT],
    is_final: Callable[[ResultT], bool] = always,
    among: Sequence[object] = (),
) -> ResultT:
    """Return the cached result for the key `about`, or call `work()`.

    A new result is stored only if `is_final(result)` is true, meaning that more time would not change it. See
    `CacheEntry` for `among`.
    """
    piece = CacheEntry[ResultT](about, among)
    if piece.found:
        return piece.found[0]
    result = work()
    if is_final(result):
        piece.keep(result)
    return result


def map_cached(
    about: object,
    items: Sequence[Given],
    mapped: Callable[[Sequence[Given]], Iterable[ResultT]],
    is_final: Callable[[ResultT], bool] = always,
) -> Iterator[ResultT]:
    """Return an iterator over the result for each item, in order, using cached results where possible.

    `mapped` is called immediately with the items that have no cached result.
    """
    if not _active_caches:
        return iter(mapped(items))
    shared_key = digest_key(about)
    pieces = [CacheEntry[ResultT]((shared_key, item)) for item in items]
    uncached = [item for item, piece in zip(items, pieces, strict=True) if not piece.found]
    new_results = iter(mapped(uncached) if uncached else ())

    def results() -> Iterator[ResultT]:
        for piece in pieces:
            if piece.found:
                yield piece.found[0]
                continue
            result = next(new_results)
            if is_final(result):
                piece.keep(result)
            yield result

    return results()


@contextmanager
def checkpoint_periodically(piece: CacheEntry[ResultT], state: Callable[[], ResultT]) -> Iterator[Callable[[], None]]:
    """Checkpoint long-running work that cannot be split into units.

    The work calls the yielded function at each point from which it could resume. That function takes a snapshot with
    `state()`, which must return a copy. The latest snapshot is stored periodically and when the block exits.
    """
    snapshot: list[ResultT] = []
    due = time.monotonic() + CHECKPOINT_INTERVAL_SECONDS

    def checkpoint() -> None:
        nonlocal due
        if _active_caches:
            snapshot[:] = [state()]
            if time.monotonic() > due:
                piece.keep(snapshot.pop())
                due = time.monotonic() + CHECKPOINT_INTERVAL_SECONDS

    try:
        yield checkpoint
    finally:
        if snapshot:
            piece.keep(snapshot[0])
