"""An append-only cache of completed work units, keyed by a digest of their inputs.

Each line holds an HMAC, the digest and the result as JSON. The HMAC's secret is not stored in the file, so a line
that is truncated, modified or written by someone else is rejected and its work is redone.

A key must identify the kind of work and all of its inputs.
"""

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

from oneleader.modelcheck.base.store.serialization import digest, read, serialize

CHECKPOINT_INTERVAL_SECONDS = 60.0
"""The interval between syncs of the file, and between checkpoints of long-running work."""


class CacheInUseError(Exception):
    """Another process is writing to the file."""


def always(_: object) -> bool:
    return True


class ResultCache:
    """A cache in an open file. Without a file, and in a forked process, it finds and stores nothing.

    Attributes:
        loaded: The results that the file held when it was opened, by key.
        rejected_count: The number of lines that failed authentication.
        added_count: The number of results appended since then.
        write_error: Why the most recent failed write failed, or an empty string.
    """

    def __init__(self, file: FileIO | None = None, secret: bytes = b"") -> None:
        self._file = file
        self._secret = secret
        self._owner = os.getpid()
        self._lock = Lock()
        self._last_sync = time.monotonic()
        self.loaded: dict[str, bytes] = {}
        self.rejected_count = self.added_count = 0
        self.write_error = ""
        for line in () if file is None else file.readall().splitlines():
            signature, _, payload = line.partition(b" ")
            if hmac.compare_digest(signature, self._sign(payload)):
                key, _, result = payload.partition(b" ")
                self.loaded[key.decode()] = result
            elif line:
                self.rejected_count += 1

    @property
    def is_active(self) -> bool:
        return self._file is not None and self._owner == os.getpid()

    def digest(self, key: object) -> str:
        """Return a digest to use in place of a large shared key, or an empty string if the cache is inactive."""
        return digest(key) if self.is_active else ""

    def compute[ResultT](
        self,
        key: object,
        work: Callable[[], ResultT],
        is_final: Callable[[ResultT], bool] = always,
        shared: Sequence[object] = (),
    ) -> ResultT:
        """Return the cached result for `key`, or call `work()`.

        A new result is stored only if `is_final(result)` is true, meaning that more time would not change it. See
        `CacheEntry` for `shared`.
        """
        entry = CacheEntry[ResultT](self, key, shared)
        if entry.found:
            return entry.found[0]
        result = work()
        if is_final(result):
            entry.save(result)
        return result

    def map[ItemT, ResultT](
        self,
        key: object,
        items: Sequence[ItemT],
        compute_all: Callable[[Sequence[ItemT]], Iterable[ResultT]],
        is_final: Callable[[ResultT], bool] = always,
    ) -> Iterator[ResultT]:
        """Return an iterator over the result for each item, in order, using cached results where possible.

        `compute_all` is called immediately with the items that have no cached result.
        """
        if not self.is_active:
            return iter(compute_all(items))
        shared_key = digest(key)
        entries = [CacheEntry[ResultT](self, (shared_key, item)) for item in items]
        uncached = [item for item, entry in zip(items, entries, strict=True) if not entry.found]
        new_results = iter(compute_all(uncached) if uncached else ())

        def iterate_results() -> Iterator[ResultT]:
            for entry in entries:
                result = entry.found[0] if entry.found else next(new_results)
                if not entry.found and is_final(result):
                    entry.save(result)
                yield result

        return iterate_results()

    def add(self, key: str, result: bytes) -> None:
        """Append a result. This is thread-safe, and I/O errors such as a full disk are recorded instead of raised."""
        payload = key.encode() + b" " + result
        # The leading newline terminates any partially written previous line.
        unwritten = memoryview(b"\n" + self._sign(payload) + b" " + payload)
        with self._lock:
            if self._file is None:
                return
            try:
                while unwritten:
                    unwritten = unwritten[self._file.write(unwritten) :]
                self.added_count += 1
                if time.monotonic() > self._last_sync + CHECKPOINT_INTERVAL_SECONDS:
                    os.fsync(self._file)
                    self._last_sync = time.monotonic()
            except OSError as error:
                self.write_error = error.strerror or str(error)

    def close(self) -> None:
        with self._lock, suppress(OSError):
            file, self._file = self._file, None
            if file is not None:
                with file:
                    os.fsync(file)

    def _sign(self, content: bytes) -> bytes:
        return hmac.new(self._secret, content, "sha256").hexdigest().encode()


NO_CACHE = ResultCache()


@contextmanager
def open_result_cache(path: Path, secret: bytes) -> Iterator[ResultCache]:
    """Open the cache that is stored at `path` for the duration of the block.

    Raises:
        OSError: The file cannot be opened or read.
        CacheInUseError: Another process holds the file's lock.
    """
    with FileIO(path, "a+") as file:
        try:
            # Unlike `flock`, this lock is not inherited by forked processes.
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError, PermissionError:
            raise CacheInUseError from None
        file.seek(0)
        cache = ResultCache(file, secret)
        try:
            yield cache
        finally:
            cache.close()


class CacheEntry[ResultT]:
    """The cache entry for one work unit.

    Objects in `shared` are stored by reference when the result contains them. `found` holds the cached result, or is
    empty on a cache miss.
    """

    def __init__(self, cache: ResultCache, key: object, shared: Sequence[object] = ()) -> None:
        self._cache = cache
        self._key = cache.digest(key)
        self._shared = shared
        self.found: tuple[ResultT] | tuple[()] = ()
        if self._key in cache.loaded:
            # The entry may come from different code with the same version number.
            with suppress(TypeError, ValueError, LookupError, ImportError):
                self.found = (read(json.loads(cache.loaded[self._key]), shared),)

    def save(self, result: ResultT) -> None:
        if not self._cache.is_active:
            return
        try:
            text = json.dumps(serialize(result, self._shared), separators=(",", ":"))
        except (TypeError, RecursionError) as error:  # A result that cannot be cached must not abort the command.
            self._cache.write_error = str(error)
        else:
            self._cache.add(self._key, text.encode())

    @contextmanager
    def save_periodically(self, take_snapshot: Callable[[], ResultT]) -> Iterator[Callable[[], None]]:
        """Checkpoint long-running work that cannot be split into units.

        The work calls the yielded function at each point from which it could resume. That function calls
        `take_snapshot`, which must return a copy. The latest snapshot is stored periodically and when the block exits.
        """
        snapshot: list[ResultT] = []
        due = time.monotonic() + CHECKPOINT_INTERVAL_SECONDS

        def checkpoint() -> None:
            nonlocal due
            if self._cache.is_active:
                snapshot[:] = [take_snapshot()]
                if time.monotonic() > due:
                    self.save(snapshot.pop())
                    due = time.monotonic() + CHECKPOINT_INTERVAL_SECONDS

        try:
            yield checkpoint
        finally:
            if snapshot:
                self.save(snapshot[0])
