"""End a file with a comment that has its checksum, so that a later command can tell whether someone has edited it."""

import hashlib
import re

SEAL = re.compile(rb"^[^\w\n]*Oneleader checksum \(([a-z ]+)\): ([0-9a-f]{16})[^\w\n]*$\n?", re.MULTILINE)


def add_seal(content: bytes, kind: str, comment: str) -> bytes:
    """Return the content with a seal. `comment` has `{}` where the text goes."""
    body = content.rstrip(b"\n") + b"\n"
    return body + comment.format(f"Oneleader checksum ({kind}): {_compute_checksum(body)}").encode() + b"\n"


def remove_seal(content: bytes) -> bytes:
    return SEAL.sub(b"", content)


def read_sealed_kind(content: bytes) -> str | None:
    """Return the kind of output that a file's seal names, or None if it has no seal."""
    return None if (found := _find_seal(content)) is None else found[1].decode()


def is_intact(content: bytes) -> bool:
    """Return whether a file has a seal, and has not been edited since."""
    return (found := _find_seal(content)) is not None and found[2].decode() == _compute_checksum(content)


def have_same_text(one: bytes, other: bytes) -> bool:
    return _compute_checksum(one) == _compute_checksum(other)


def _find_seal(content: bytes) -> re.Match[bytes] | None:
    """Return the last seal. An earlier one belongs to a file that this one quotes."""
    return next(reversed(list(SEAL.finditer(content))), None)


def _compute_checksum(content: bytes) -> str:
    """Hash the lines without seals, blank lines and line ends, which Git and editors change by themselves."""
    lines = filter(None, (line.rstrip() for line in remove_seal(content).splitlines()))
    return hashlib.sha256(b"\n".join(lines)).hexdigest()[:16]
