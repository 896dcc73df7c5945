"""Store small texts in the cache directory, so that a later command can reuse the work of this one.

Reuse is only an optimization: an entry that is missing, damaged or cannot be written is treated as absent.
"""

from __future__ import annotations

import hashlib
import os
import tempfile
from contextlib import suppress
from pathlib import Path

from oneleader.spec.cache import cache_directory, list_oldest

REUSE_VARIABLE = "ONELEADER_REUSE"
MAX_ENTRIES = 500
MAX_ENTRY_BYTES = 2**17


def is_reuse_enabled() -> bool:
    return os.environ.get(REUSE_VARIABLE) != "0"


def load_entry(key: str) -> str | None:
    """Return the text that is stored under `key`, or None."""
    path = _locate(key)
    try:
        checksum, _, content = path.read_bytes().partition(b"\n")
    except OSError:
        return None
    if checksum != _compute_checksum(path, content):
        return None
    with suppress(OSError):
        os.utime(path)
    return content.decode()


def store_entry(key: str, text: str) -> None:
    """Store a text under `key` unless it is too long, and evict the least recently used entries."""
    path = _locate(key)
    content = text.encode()
    if len(content) > MAX_ENTRY_BYTES:
        return
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.NamedTemporaryFile(dir=path.parent, delete=False) as file:
            file.write(_compute_checksum(path, content) + b"\n" + content)
        Path(file.name).replace(path)
        if len(entries := list(path.parent.iterdir())) > MAX_ENTRIES:
            for old in list_oldest(entries, keep=MAX_ENTRIES):
                old.unlink()


def _locate(key: str) -> Path:
    return cache_directory() / "earlier-runs" / hashlib.sha256(os.fsencode(key)).hexdigest()


def _compute_checksum(path: Path, content: bytes) -> bytes:
    """Cover the file name too, so that an entry is invalid under any other key."""
    return hashlib.sha256(path.name.encode() + content).hexdigest().encode()
