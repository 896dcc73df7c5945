"""Locate the on-disk cache for expensive artifacts, such as compiled models and parser tables."""

import os
import sys
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from pathlib import Path


def cache_directory() -> Path:
    if value := os.environ.get("ONELEADER_CACHE"):
        return Path(value)
    if sys.platform == "darwin":
        return Path.home() / "Library" / "Caches" / "oneleader"
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "oneleader"


def writable_cache() -> Path:
    """Create and return the cache directory, falling back to a temporary directory if it is not writable."""
    directory = cache_directory()
    try:
        directory.mkdir(parents=True, exist_ok=True)
        if os.access(directory, os.W_OK):
            return directory
    except OSError:
        pass
    return Path(_get_fallback_directory().name)


def list_oldest(paths: Iterable[Path], keep: int) -> list[Path]:
    """Return all paths except the `keep` most recently modified ones. Paths that no longer exist are ignored."""
    times = {}
    for path in paths:
        with suppress(OSError):
            times[path] = path.stat().st_mtime_ns
    return sorted(times, key=times.__getitem__, reverse=True)[keep:]


@cache
def _get_fallback_directory() -> tempfile.TemporaryDirectory[str]:
    """Return a temporary directory that is shared within this process and removed when it exits."""
    return tempfile.TemporaryDirectory(prefix="oneleader-", ignore_cleanup_errors=True)
