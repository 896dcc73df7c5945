"""Decide whether a command may write to a path. It may replace or delete only what Oneleader wrote."""

import hashlib
import json
import os
import stat
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from oneleader.outputs.kinds import CERTIFICATE, PACKAGE, UNSEALED_RUNTIME, Kind, Shape
from oneleader.outputs.seal import add_seal, have_same_text, is_intact, read_sealed_kind
from oneleader.outputs.system_files import is_left_over

MAX_OUTPUT_BYTES = 1 << 29
"""A larger file is not read, and counts as the user's."""


class ForeignFileError(FileExistsError):
    """Writing an output would destroy a file of the user's. The message names the file and the remedy."""


def require_replaceable(
    path: Path, kind: Kind, *, inputs: Iterable[Path] = (), predict: Callable[[], bytes] | None = None
) -> None:
    """Raise ForeignFileError unless an output can be written to `path` without the loss of anyone's work.

    Call this before the work, so that the user learns at once, and again before writing, because the work takes time.

    Args:
        path: The file, or the directory if it is replaced as a whole. Symbolic links are followed.
        kind: What will be written. Only an output of the same kind is replaced.
        inputs: The files that the command reads. They are kept even if Oneleader wrote them.
        predict: Returns the new content. A file that already has it loses nothing.

    Raises:
        OSError: The existing file cannot be read.
    """
    if not path.exists() or is_stream(path):
        return
    is_directory = kind.shape is Shape.OWN_DIRECTORY
    if path.is_dir() != is_directory:
        raise ForeignFileError(f"{path} is {'not a directory' if is_directory else 'a directory; expected a file'}")
    for given in filter(Path.exists, inputs):
        if given.samefile(path) or given.resolve().is_relative_to(path.resolve()):
            raise ForeignFileError(f"{given} is an input of this command, and would be replaced; choose another path")
    if is_directory:
        listed = _read_manifest(path) if kind is CERTIFICATE else {}
        is_unsealed_package = kind is PACKAGE and _is_unsealed_module(path / "__init__.py")
        for file in _iter_files(path):
            content = None if file.is_symlink() else _read(file)
            name = file.relative_to(path).as_posix()
            if content is None or listed.get(name) != hashlib.sha256(content).hexdigest():
                expected = UNSEALED_RUNTIME if is_unsealed_package and name.startswith("runtime/") else kind
                _require_own(file, content, expected, f"move it out of {path}, or choose another directory")
        return
    content = _read(path)
    if content == b"" or _is_own(content, kind):
        return
    if content is None or predict is None or not have_same_text(content, predict()):
        _require_own(path, content, kind, "move it, or choose another path")


def is_replaceable(path: Path, kind: Kind, inputs: Iterable[Path] = (), content: bytes | None = None) -> bool:
    """Return whether `require_replaceable` accepts a path."""
    try:
        require_replaceable(path, kind, inputs=inputs, predict=None if content is None else lambda: content)
    except OSError:
        return False
    return True


def mark_as_own(path: Path, content: bytes, kind: Kind) -> bytes:
    """Return the bytes to write to `path`, with a seal if a later command needs one to recognize them."""
    comment = kind.choose_comment(path, content)
    return content if comment is None or is_stream(path) else add_seal(content, kind.name, comment)


def is_stream(path: Path) -> bool:
    """Return whether writing to a path replaces nothing, as with a pipe, a terminal or standard output."""
    return path.is_fifo() or path.is_char_device() or find_standard_stream(path) is not None


def find_standard_stream(path: Path) -> int | None:
    """Return the descriptor of standard output or standard error, after flushing it, if `path` refers to it."""
    with suppress(OSError):
        target = path.stat()
        for stream in (sys.stdout, sys.stderr):
            # A test or a caller may have replaced the stream with an object that has no descriptor.
            with suppress(OSError, ValueError, AttributeError):
                if os.path.samestat(target, os.fstat(stream.fileno())):
                    stream.flush()
                    return stream.fileno()
    return None


def _is_own(content: bytes | None, kind: Kind) -> bool:
    if content is None:
        return False
    return is_intact(content) if read_sealed_kind(content) == kind.name else kind.matches(content)


def _is_unsealed_module(file: Path) -> bool:
    content = _read(file) if file.exists() else None
    return content is not None and read_sealed_kind(content) is None and PACKAGE.matches(content)


def _require_own(file: Path, content: bytes | None, kind: Kind, remedy: str) -> None:
    if _is_own(content, kind):
        return
    if kind.description is None:
        problem = "already exists"
    elif content is not None and read_sealed_kind(content) == kind.name:
        problem = "has been edited since Oneleader wrote it"
    else:
        problem = f"already exists, and is not {kind.description} as Oneleader wrote it"
    raise ForeignFileError(f"{file} {problem}; {remedy}")


def _read(file: Path) -> bytes | None:
    """Return the content of a file, or None if it cannot be an output."""
    status = file.stat()
    return file.read_bytes() if stat.S_ISREG(status.st_mode) and status.st_size <= MAX_OUTPUT_BYTES else None


def _iter_files(folder: Path) -> Iterator[Path]:
    """Yield all files and links below a directory, except those that Python and file browsers leave behind."""
    for entry in sorted(folder.iterdir()):
        if entry.is_dir() and not entry.is_symlink():
            yield from _iter_files(entry)
        elif not is_left_over(Path(entry.name)) and (folder.name, entry.suffix) != ("__pycache__", ".pyc"):
            yield entry


def _read_manifest(folder: Path) -> dict[str, str]:
    """Return the hashes of a certificate's files by name, or nothing if the directory holds no certificate."""
    with suppress(OSError, ValueError, KeyError, TypeError, RecursionError):
        content = _read(folder / "manifest.json") or b""
        if (manifest := json.loads(content))["format"] == "oneleader-proof":
            return {**manifest["files"], "manifest.json": hashlib.sha256(content).hexdigest()}
    return {}
