"""A certificate goes into a report and out again; an archive that somebody else has made can do no harm."""

import io
import lzma
import tarfile
from pathlib import Path

import pytest

from oneleader.report import archive as attached
from oneleader.report.archive import InvalidArchiveError, pack_directory, unpack


def archive(*members: tuple[tarfile.TarInfo, bytes]) -> bytes:
    written = io.BytesIO()
    with tarfile.open(fileobj=written, mode="w", format=tarfile.PAX_FORMAT) as made:
        for about, content in members:
            about.size = len(content) if about.isreg() else 0
            made.addfile(about, io.BytesIO(content))
    return lzma.compress(written.getvalue())


def file(name: str, kind: bytes = tarfile.REGTYPE, target: str = "") -> tarfile.TarInfo:
    about = tarfile.TarInfo(name)
    about.type, about.linkname = kind, target
    return about


def test_archive_round_trips_and_is_reproducible(tmp_path: Path) -> None:
    folder = tmp_path / "proof"
    (folder / "3").mkdir(parents=True)
    (folder / "manifest.json").write_text("{}")
    (folder / "3" / "step-01.one of.smt2").write_text("(check-sat)\n")
    content = pack_directory(folder, "raft-certificate")
    assert content == pack_directory(folder, "raft-certificate")
    (tmp_path / "out").mkdir()
    found = unpack(content, tmp_path / "out")
    assert found == tmp_path / "out" / "raft-certificate"
    assert (found / "3" / "step-01.one of.smt2").read_text() == "(check-sat)\n"


@pytest.mark.parametrize(
    "about",
    [
        file("../outside"),
        file("a/../../outside"),
        file("/tmp/outside"),
        file("a/.."),
        file("a\\..\\outside"),
        file("alone"),
        file("a/link", tarfile.SYMTYPE, "/etc/passwd"),
        file("a/link", tarfile.LNKTYPE, "a/other"),
        file("a/device", tarfile.CHRTYPE),
        file("a/pipe", tarfile.FIFOTYPE),
        file("a/C:outside"),
        file("a/~"),
    ],
    ids=lambda about: about.name,
)
def test_unpack_rejects_unsafe_entries(about: tarfile.TarInfo, tmp_path: Path) -> None:
    folder = tmp_path / "out"
    folder.mkdir()
    with pytest.raises(InvalidArchiveError):
        unpack(archive((about, b"x")), folder)
    assert [path for path in tmp_path.rglob("*") if path.is_file()] == []


def test_unpack_rejects_duplicate_entries(tmp_path: Path) -> None:
    with pytest.raises(InvalidArchiveError):
        unpack(archive((file("a/b"), b"1"), (file("a/b"), b"2")), tmp_path)


def test_unpack_rejects_multiple_top_level_directories(tmp_path: Path) -> None:
    with pytest.raises(InvalidArchiveError, match="exactly one directory"):
        unpack(archive((file("a/b"), b""), (file("b/b"), b"")), tmp_path)


def test_unpack_rejects_decompression_bomb(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attached, "MOST_BYTES", 100_000)
    with pytest.raises(InvalidArchiveError, match="too large"):
        unpack(archive((file("a/b"), b"\0" * 10_000_000)), tmp_path)


@pytest.mark.parametrize("content", [b"", b"no archive", lzma.compress(b"no archive"), archive()[:20]])
def test_unpack_rejects_non_archive(content: bytes, tmp_path: Path) -> None:
    with pytest.raises(InvalidArchiveError):
        unpack(content, tmp_path)
