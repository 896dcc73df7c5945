"""Write files all or nothing, normally by renaming a temporary file. Links, pipes and devices are preserved."""

import errno
import os
import re
import stat
import tempfile
from codecs import BOM_UTF8
from contextlib import suppress
from io import FileIO
from pathlib import Path

from oneleader.outputs.guard import find_standard_stream

READ_ONLY_DIRECTORY_ERRORS = (errno.EACCES, errno.EPERM, errno.EROFS, errno.EBUSY)
"""Errors meaning that a file may be writable but not replaceable: its directory is protected, or it is a mount point.
"""


def write_whole(path: Path, content: bytes) -> None:
    """Write `content` to a file, a pipe, a device or a standard stream.

    Raises:
        OSError: The write failed. A regular file then keeps its previous content.
    """
    stream = find_standard_stream(path)
    if stream is not None:
        with os.fdopen(os.dup(stream), "wb") as file:  # reopening it would discard what was already printed
            file.write(content)
    elif path.exists() and not path.is_file():
        with path.open("wb") as file:
            file.write(content)
    else:
        _write_file(Path(os.path.realpath(path)), content)  # write to the target, so that a symlink is preserved


def _write_file(path: Path, content: bytes) -> None:
    before = path.stat() if path.exists() else None
    if before is not None and not os.access(path, os.W_OK):
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    if before is not None and before.st_nlink > 1:
        _overwrite_in_place(path, content)  # renaming would leave the old content in its other hard links
        return
    try:
        _replace(path, content, before)
    except OSError as error:
        if before is None or error.errno not in READ_ONLY_DIRECTORY_ERRORS:
            raise
        _overwrite_in_place(path, content)


def _replace(path: Path, content: bytes, before: os.stat_result | None) -> None:
    """Atomically create or replace a file, preserving its permissions and, if possible, its owner."""
    handle, name = tempfile.mkstemp(dir=path.parent, prefix=".oneleader.")
    scratch = Path(name)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(content)
        if before is not None:
            with suppress(OSError):
                os.chown(scratch, before.st_uid, before.st_gid)
            scratch.chmod(stat.S_IMODE(before.st_mode))
        else:
            # mkstemp creates a private file, but the output should have the default permissions.
            mask = os.umask(0)
            os.umask(mask)
            scratch.chmod(0o666 & ~mask)
        scratch.replace(path)
    except BaseException:
        scratch.unlink(missing_ok=True)
        raise


def _overwrite_in_place(path: Path, content: bytes) -> None:
    """Overwrite a file in place, and restore its previous content if that fails."""
    with FileIO(path, "r+") as file:
        before = file.readall()
        try:
            _set_content(file, content)
        except BaseException:
            _set_content(file, before)
            raise


def _set_content(file: FileIO, content: bytes) -> None:
    file.seek(0)
    rest = memoryview(content)
    while rest:
        rest = rest[file.write(rest) :]
    file.truncate()


def encode_like(before: bytes, text: str) -> bytes:
    """Encode `text` with the byte order mark and the first line ending of the file content `before`."""
    line_end = re.search(rb"\r\n?|\n", before)
    bom = BOM_UTF8 if before.startswith(BOM_UTF8) else b""
    return bom + text.encode().replace(b"\n", line_end[0] if line_end else b"\n")
