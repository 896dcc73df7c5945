"""Decode text files. All decisions about encodings and line endings are made here.

UTF-8 is accepted with or without a byte order mark, and UTF-16 with one. Any line ending is accepted. `runtime` has a
copy of this module, so nodes read their files in the same way without depending on `spec`.
"""

from __future__ import annotations

import codecs
import errno
from pathlib import Path

MARKS = ((codecs.BOM_UTF8, "utf-8"), (codecs.BOM_UTF16_LE, "utf-16-le"), (codecs.BOM_UTF16_BE, "utf-16-be"))
"""The supported byte order marks and their encodings."""
ENCODING_HINT = "save the file as UTF-8"
MAX_FILE_BYTES = 100_000_000
"""The maximum size of a file. Anything larger is not a hand-written file, and may be an endless device."""


class TextDecodeError(ValueError):
    """A file that cannot be decoded as text. The message gives the position, the cause and a fix."""

    def __init__(self, name: str, before: str, reason: str) -> None:
        """Compute the position from `before`, the text that was decoded before the error."""
        lines = with_newlines(before).split("\n")
        self.column, self.reason = len(lines[-1]) + 1, f"{reason}; {ENCODING_HINT}"
        super().__init__(f"{name}:{len(lines)}:{self.column}: {self.reason}")


def read_text(path: Path) -> str:
    """Read a file and decode it with `decode_text`.

    Raises:
        TextDecodeError: The content is not text.
        OSError: The file cannot be read or is too large.
    """
    with path.open("rb") as file:
        content = file.read(MAX_FILE_BYTES + 1)
    if len(content) > MAX_FILE_BYTES:
        raise OSError(errno.EFBIG, f"the file is too large; the limit is {MAX_FILE_BYTES:,} bytes", str(path))
    return decode_text(content, str(path))


def decode_text(content: bytes, name: str) -> str:
    """Decode the content of a file, removing any byte order mark and normalizing line endings.

    Raises:
        TextDecodeError: The content is not text. The message refers to the file as `name`.
    """
    mark, encoding = detect_encoding(content)
    body = content[len(mark) :]
    try:
        text = body.decode(encoding)
    except UnicodeDecodeError as problem:
        before = body[: problem.start].decode(encoding)
        byte = body[problem.start : problem.start + 1]
        cp1252_char = byte.decode("cp1252", "replace")
        kind = "UTF-8" if encoding == "utf-8" else "UTF-16"
        guess = f", which is `{cp1252_char}` in Windows-1252" if kind == "UTF-8" and cp1252_char.isalpha() else ""
        reason = f"the file is not valid {kind}: it contains the byte 0x{byte.hex().upper()}{guess}"
        raise TextDecodeError(name, before, reason) from None
    if "\0" in text:
        raise TextDecodeError(
            name,
            text[: text.index("\0")],
            "the file contains a NUL byte, so it is binary or UTF-16 without a byte order mark",
        )
    return with_newlines(text)


def to_utf8(content: bytes, name: str) -> bytes:
    """Convert a file of line-based records to UTF-8 with normalized line endings.

    UTF-8 content is not decoded, because the file may be large and its writer may have stopped in the middle of a
    character. Invalid UTF-16 raises `TextDecodeError`.
    """
    if detect_encoding(content)[1] != "utf-8":
        return decode_text(content, name).encode()
    return content.replace(b"\r\n", b"\n").replace(b"\r", b"\n")


def detect_encoding(content: bytes) -> tuple[bytes, str]:
    """Return the byte order mark of the content, which may be empty, and its encoding."""
    return next((form for form in MARKS if content.startswith(form[0])), (b"", "utf-8"))


def with_newlines(text: str) -> str:
    """Convert CRLF and CR line endings to LF."""
    return text.replace("\r\n", "\n").replace("\r", "\n")
