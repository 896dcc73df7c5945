"""Tell whether an output without a seal is still as it was written, from a receipt for its content in the cache.

A file may lack a receipt only because it comes from another machine or release. It is therefore copied before it is
replaced, instead of being refused.
"""

import hashlib
from contextlib import suppress
from itertools import count
from pathlib import Path

from oneleader.outputs.guard import is_stream
from oneleader.outputs.kinds import Kind, Shape
from oneleader.outputs.seal import have_same_text, read_sealed_kind
from oneleader.spec.cache import cache_directory, list_oldest

MAX_RECEIPTS = 1000


def record_output(path: Path, content: bytes, kind: Kind) -> None:
    """Store a receipt for the content of a new output if it needs one, and if the cache is writable."""
    if _needs_receipt(path, content, kind):
        receipt = _locate_receipt(content)
        with suppress(OSError):
            receipt.parent.mkdir(parents=True, exist_ok=True)
            receipt.touch()
            for old in list_oldest(receipt.parent.iterdir(), MAX_RECEIPTS):
                old.unlink()


def may_lose_edit(path: Path, replacement: bytes, kind: Kind) -> bool:
    """Return whether a path that `require_replaceable` has accepted may hold someone's edit. May raise `OSError`."""
    content = path.read_bytes() if path.is_file() and not is_stream(path) else b""
    if not content or not _needs_receipt(path, content, kind) or have_same_text(content, replacement):
        return False
    return not _locate_receipt(content).exists()


def choose_copy_path(path: Path, label: str, content: bytes) -> Path:
    """Return the first path of the form `STEM.LABEL-N.SUFFIX` that is free, or that already holds `content`."""
    names = (path.with_name(f"{path.stem}.{label}-{number}{path.suffix}") for number in count(1))
    return next(name for name in names if not name.exists() or (name.is_file() and name.read_bytes() == content))


def _needs_receipt(path: Path, content: bytes, kind: Kind) -> bool:
    """In a shared directory, a copy of a wheel or of recorded steps would be mistaken for an output."""
    return kind.shape is Shape.FILE and not is_stream(path) and read_sealed_kind(content) != kind.name


def _locate_receipt(content: bytes) -> Path:
    return cache_directory() / "receipts" / hashlib.sha256(content).hexdigest()[:32]
