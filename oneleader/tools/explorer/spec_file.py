"""Read and save the user's spec, which another editor may change at any time."""

from collections.abc import Callable
from pathlib import Path
from threading import Lock
from typing import Literal

from oneleader.spec.source import decode_text, read_text
from oneleader.tools.explorer.merge import merge_texts
from oneleader.tools.explorer.schema import Part

type SaveOutcome = Literal["saved", "recreated", "conflict"]
type Writer = Callable[[Path, bytes, str], None]
"""Writes a text to a path, in the encoding of the file's previous content."""


class Edit(Part, frozen=True):
    """The page's `text`, and the content of the file from which it began."""

    text: str
    before: str


class Merge(Part, frozen=True):
    """A text with the changes of the page and of the file, the file's content, and the first line of each conflict."""

    text: str
    before: str
    conflicts: tuple[int, ...]


class SpecFile:
    """The spec on disk. Its methods raise `OSError` or `ValueError` with a message for the user."""

    def __init__(self, path: Path, write: Writer) -> None:
        self.path = path
        self._write = write
        self._saving = Lock()  # Two tabs may save at once, and only one of them has seen the file.

    def read(self) -> str | None:
        """Return the text, or None if the file has been deleted."""
        try:
            return read_text(self.path)
        except FileNotFoundError:
            return None

    def save(self, edit: Edit) -> SaveOutcome:
        """Write the text, unless that would overwrite a change that the page has not seen."""
        if (position := edit.text.find("\0")) >= 0:  # No command could read the file again, and neither could the page.
            line = edit.text.count("\n", 0, position) + 1
            raise ValueError(f"line {line} has an invisible NUL character; delete the line and type it again")
        try:
            with self._saving:
                return self._save(edit)
        except (OSError, UnicodeEncodeError) as error:
            raise OSError(f"{self.path} cannot be written: {getattr(error, 'strerror', None) or error}") from error

    def _save(self, edit: Edit) -> SaveOutcome:
        try:
            content = self.path.read_bytes()
        except FileNotFoundError:
            self._write(self.path, b"", edit.text)
            return "recreated"
        current = decode_text(content, str(self.path))
        if current == edit.text:
            return "saved"
        if current != edit.before:
            return "conflict"
        self._write(self.path, content, edit.text)
        return "saved"

    def merge(self, edit: Edit) -> Merge:
        """Combine the edit with the changes on disk, and write nothing."""
        current = read_text(self.path)
        text, conflicts = merge_texts(edit.before, edit.text, current)
        return Merge(text=text, before=current, conflicts=conflicts)
