"""Pack a certificate into a single archive for embedding in a report, and extract it again.

Packing is reproducible. Archives are untrusted: extraction writes only regular files with safe names into a directory
that the caller created, and it limits their number and total size.
"""

import io
import lzma
import re
import tarfile
from pathlib import Path

ENDING = ".tar.xz"
XZ_PRESET = 1
"""Preset 3 takes twice as long, and shrinks a report by only 2%."""
MOST_BYTES, MOST_FILES = 2**28, 100_000
"""The limits on the uncompressed size and on the number of files in an archive."""
PLAIN = re.compile(r"[A-Za-z0-9_.][A-Za-z0-9_. -]*")
"""A safe path component. Components that consist only of dots, such as `..`, are rejected separately."""


class InvalidArchiveError(Exception):
    """The archive is corrupt or unsafe and cannot be extracted."""


def pack_directory(folder: Path, name: str) -> bytes:
    """Archive all files in `folder` under the directory `name`, without owners or timestamps."""
    buffer = io.BytesIO()
    with (
        lzma.open(buffer, "wb", preset=XZ_PRESET) as compressed,
        tarfile.open(fileobj=compressed, mode="w", format=tarfile.PAX_FORMAT) as archive,
    ):
        for path in sorted(path for path in folder.rglob("*") if path.is_file()):
            info = tarfile.TarInfo(f"{name}/{path.relative_to(folder).as_posix()}")
            info.size, info.mode = path.stat().st_size, 0o644
            with path.open("rb") as file:
                archive.addfile(info, file)
    return buffer.getvalue()


def unpack(content: bytes, folder: Path) -> Path:
    """Extract an archive into the empty directory `folder` and return its single top-level directory.

    Raises:
        InvalidArchiveError: The archive is corrupt, unsafe or too large.
        OSError: A file cannot be written.
    """
    try:
        with (
            lzma.open(io.BytesIO(content)) as stream,
            tarfile.open(fileobj=_SizeLimitedReader(stream), mode="r|") as archive,
        ):
            roots = _extract_members(archive, folder)
    except (tarfile.TarError, lzma.LZMAError, EOFError, ValueError, FileExistsError, NotADirectoryError) as problem:
        raise InvalidArchiveError(f"the certificate cannot be extracted: {problem}") from None
    if len(roots) != 1:
        raise InvalidArchiveError("the certificate's archive must contain exactly one directory")
    return folder / roots.pop()


def _extract_members(archive: tarfile.TarFile, folder: Path) -> set[str]:
    """Extract the members and return the names of their top-level directories."""
    roots: set[str] = set()
    for number, member in enumerate(archive, 1):
        parts = member.name.split("/")
        is_regular = member.isreg() and not member.issparse() and len(parts) > 1
        if not is_regular or not all(PLAIN.fullmatch(part) and part.strip(".") for part in parts):
            raise InvalidArchiveError(
                f"the certificate contains an entry that is not a regular file with a safe name: {member.name!r}"
            )
        if number > MOST_FILES:
            raise InvalidArchiveError("the certificate contains too many files")
        path = folder.joinpath(*parts)
        path.parent.mkdir(parents=True, exist_ok=True)
        content = archive.extractfile(member)
        assert content is not None
        with path.open("xb") as file:  # a duplicate entry makes the archive invalid
            file.write(content.read())
        roots.add(parts[0])
    return roots


class _SizeLimitedReader(io.RawIOBase):
    """A reader that fails after `MOST_BYTES`, to guard against decompression bombs."""

    def __init__(self, whole: lzma.LZMAFile) -> None:
        self._whole, self._left = whole, MOST_BYTES

    def readable(self) -> bool:
        return True

    def read(self, size: int = -1) -> bytes:
        chunk = self._whole.read(min(size if size >= 0 else self._left, 1 << 20, self._left + 1))
        self._left -= len(chunk)
        if self._left < 0:
            raise InvalidArchiveError("the certificate is too large")
        return chunk
