"""Store compiled libraries, and evict the least recently used ones."""

import hashlib
import os
import re
import shutil
import time
from contextlib import suppress
from pathlib import Path

MAX_CACHE_BYTES = 256 * 2**20
"""The limit on the total size of compiled files. That is enough for several thousand models."""
SCRATCH_PREFIX = "compiling-"
_SCRATCH = re.compile(rf"{SCRATCH_PREFIX}[a-z0-9_]{{8}}")
STALE_SCRATCH_SECONDS = 24 * 3600
"""The age at which a scratch directory is assumed to belong to a process that was killed."""

# The directory has other contents too, which must never be evicted.
_COMPILED_FILE = re.compile(r"[0-9a-f]{32}-[0-9a-f]{32}\.s?o")
_bytes_until_eviction: dict[Path, int] = {}


def find(directory: Path, key: str) -> Path | None:
    """Return the file stored under `key`. A damaged file is deleted, because loading it could crash."""
    for name in os.listdir(directory):  # noqa: PTH208 (Path.glob is ten times slower on a full cache)
        if name.startswith(key):
            path = directory / name
            with suppress(FileNotFoundError):  # another process deleted it
                if name == _file_name(key, path):
                    with suppress(PermissionError):
                        os.utime(path)
                    return path
                path.unlink()
    return None


def store(directory: Path, key: str, built: Path) -> Path:
    """Move a file from a scratch directory into the cache, and return its new path."""
    path = directory / _file_name(key, built)
    remaining = _bytes_until_eviction.get(directory, 0) - built.stat().st_size
    if remaining < 0:
        # Scanning the directory is slow, so each scan makes room for many files.
        headroom = MAX_CACHE_BYTES // 16
        _evict(directory, MAX_CACHE_BYTES - headroom - built.stat().st_size)
        remaining = headroom
    _bytes_until_eviction[directory] = remaining
    built.replace(path)
    return path


def _evict(directory: Path, max_bytes: int) -> None:
    """Delete stale scratch directories, and the oldest compiled files until the rest fit in `max_bytes`."""
    files = []
    with os.scandir(directory) as entries:
        for entry in entries:
            with suppress(OSError):
                status = entry.stat()
                if _COMPILED_FILE.fullmatch(entry.name):
                    files.append((status.st_mtime_ns, status.st_size, entry.path))
                elif _SCRATCH.fullmatch(entry.name) and status.st_mtime < time.time() - STALE_SCRATCH_SECONDS:
                    shutil.rmtree(entry.path)
    total = 0
    for _, size, path in sorted(files, reverse=True):
        total += size
        if total > max_bytes:
            with suppress(OSError):
                Path(path).unlink()


def _file_name(key: str, path: Path) -> str:
    """Return the name of a cache file, which includes a checksum of its contents."""
    return f"{key}-{hashlib.sha256(path.read_bytes()).hexdigest()[:32]}{path.suffix}"
