"""Store small texts in the cache directory, so that a later command can reuse the work of this one.

Reuse is only an optimization: an entry that is missing, damaged or cannot be written is treated as absent.
"""

import hashlib
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from oneleader.modelcheck.base.run import RunContext
from oneleader.spec.cache import cache_directory, list_oldest
from oneleader.spec.immutable import immutable

REUSE_VARIABLE = "ONELEADER_REUSE"
MAX_ENTRY_BYTES = 2**17
ENTRIES_PER_EVICTION = 100
"""Listing a directory is slow, so a store of n times this many entries is trimmed after one write in n."""


def is_reuse_enabled() -> bool:
    return os.environ.get(REUSE_VARIABLE) != "0"


def may_reuse(run: RunContext) -> bool:
    """Return whether a run may use earlier results. A resumed run must repeat the steps of the interrupted one."""
    return is_reuse_enabled() and not run.cache.is_active


@contextmanager
def disable_reuse() -> Iterator[None]:
    """Turn reuse off in this process and its new children. Only the owner of the process may call this."""
    previous = os.environ.get(REUSE_VARIABLE)
    os.environ[REUSE_VARIABLE] = "0"
    try:
        yield
    finally:
        if previous is None:
            del os.environ[REUSE_VARIABLE]
        else:
            os.environ[REUSE_VARIABLE] = previous


@immutable
class Store:
    """A subdirectory of the cache that keeps about `max_entries` of the most recently used texts."""

    name: str
    max_entries: int
    max_entry_bytes: int = MAX_ENTRY_BYTES

    def load(self, key: str) -> str | None:
        """Return the text that is stored under `key`, or None."""
        path = self._locate(key)
        try:
            checksum, _, content = path.read_bytes().partition(b"\n")
        except OSError:
            return None
        if checksum != _compute_checksum(path, content):
            return None
        with suppress(OSError):
            os.utime(path)
        return content.decode()

    def save(self, key: str, text: str) -> None:
        """Store a text under `key` unless it is too long, and evict the least recently used entries."""
        path = self._locate(key)
        content = text.encode()
        if len(content) > self.max_entry_bytes:
            return
        with suppress(OSError):
            path.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile(dir=path.parent, delete=False) as file:
                file.write(_compute_checksum(path, content) + b"\n" + content)
            Path(file.name).replace(path)
            if int(path.name, 16) % max(self.max_entries // ENTRIES_PER_EVICTION, 1) == 0:
                self._evict(path.parent)

    def _evict(self, directory: Path) -> None:
        if len(entries := list(directory.glob("[0-9a-f]" * 64))) > self.max_entries:
            for old in list_oldest(entries, keep=self.max_entries):
                old.unlink()

    def _locate(self, key: str) -> Path:
        return cache_directory() / self.name / hashlib.sha256(os.fsencode(key)).hexdigest()


RESULTS = Store("earlier-runs", max_entries=500)
"""The results of searches and source checks, and the invariants of proofs."""


def _compute_checksum(path: Path, content: bytes) -> bytes:
    """Cover the file name too, so that an entry is invalid under any other key."""
    return hashlib.sha256(path.name.encode() + content).hexdigest().encode()
