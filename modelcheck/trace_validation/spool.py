"""Lists that grow with a recording, and therefore keep all but a few of their items in a temporary file.

A message may arrive at any later time, and a rejection may cite any earlier step, so nothing can be forgotten.
"""

import pickle
import tempfile
import zlib
from array import array
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import IO, Any, NamedTuple, Self

CHUNK_ITEMS = 512
CACHED_CHUNKS = 3
MAX_REMEMBERED = 4096
"""The size at which a memo that grows with a recording is emptied."""


class StorageError(Exception):
    """The temporary file cannot be written or read."""


class Storage:
    """The temporary file of some spools. It is created when it is first needed, and deleted after a `with` block."""

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._ends = array("Q", [0])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._file is not None:
            with suppress(OSError):  # Closing repeats a write that has failed.
                self._file.close()

    def write(self, content: bytes) -> int:
        """Store a chunk, and return its number."""
        with self._open_at(self._ends[-1]) as file:
            self._ends.append(self._ends[-1] + file.write(zlib.compress(content, 1)))
        return len(self._ends) - 2

    def read(self, number: int) -> bytes:
        with self._open_at(self._ends[number]) as file:
            return zlib.decompress(file.read(self._ends[number + 1] - self._ends[number]))

    @contextmanager
    def _open_at(self, offset: int) -> Iterator[IO[bytes]]:
        try:
            if self._file is None:
                self._file = tempfile.TemporaryFile()  # noqa: SIM115 (`__exit__` closes it)
            self._file.seek(offset)
            yield self._file
        except OSError as error:
            fix = "free some disk space, or set TMPDIR to a directory on another disk"
            raise StorageError(f"cannot use a temporary file: {error.strerror}; {fix}") from error


class Codec[T](NamedTuple):
    encode: Callable[[list[T]], bytes]
    decode: Callable[[bytes], list[T]]


PICKLED: Codec[Any] = Codec(pickle.dumps, pickle.loads)


def make_tuple_codec[T](make: Callable[[Iterable[Any]], T]) -> Codec[T]:
    """Return a codec for named tuples. Plain tuples are pickled several times faster."""

    def encode(items: list[Any]) -> bytes:
        return pickle.dumps(list(map(tuple, items)))

    return Codec(encode, lambda content: list(map(make, PICKLED.decode(content))))


class Spool[T]:
    """A list that can only be appended to. Its methods raise StorageError."""

    def __init__(self, storage: Storage, codec: Codec[T]) -> None:
        self._storage = storage
        self._codec = codec
        self._chunks = array("Q")
        self._stored = 0
        self._tail: list[T] = []
        self._cache: dict[int, list[T]] = {}

    def __len__(self) -> int:
        return self._stored + len(self._tail)

    def __getitem__(self, index: int) -> T:
        """Return the item at an index that is not negative."""
        if index >= self._stored:
            return self._tail[index - self._stored]
        return (self._cache.get(index // CHUNK_ITEMS) or self._load(index // CHUNK_ITEMS))[index % CHUNK_ITEMS]

    def __iter__(self) -> Iterator[T]:
        return map(self.__getitem__, range(len(self)))

    def append(self, item: T) -> None:
        self._tail.append(item)
        if len(self._tail) == CHUNK_ITEMS:
            self._keep(len(self._chunks), self._tail)
            self._chunks.append(self._storage.write(self._codec.encode(self._tail)))
            self._stored, self._tail = self._stored + CHUNK_ITEMS, []

    def _load(self, chunk: int) -> list[T]:
        return self._keep(chunk, self._codec.decode(self._storage.read(self._chunks[chunk])))

    def _keep(self, chunk: int, items: list[T]) -> list[T]:
        if len(self._cache) == CACHED_CHUNKS:
            del self._cache[next(iter(self._cache))]
        self._cache[chunk] = items
        return items


type Log[T] = list[T] | Spool[T]


def make_log[T](storage: Storage | None, codec: Codec[T]) -> Log[T]:
    """Return an empty spool, or a plain list if there is no storage."""
    return [] if storage is None else Spool(storage, codec)


def skip_repeats[T](items: Iterable[T], identify: Callable[[T], Hashable]) -> Iterator[T]:
    """Yield the first of all items with the same identity. To bound the memory, it may also yield some later ones."""
    seen: set[Hashable] = set()
    for item in items:
        if (identity := identify(item)) not in seen:
            if len(seen) == MAX_REMEMBERED:
                seen.clear()
            seen.add(identity)
            yield item
