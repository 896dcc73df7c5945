"""Where results are written: a file whole or not at all, and through to what is none."""

import os
import resource
import subprocess
import threading
from pathlib import Path

import pytest

from oneleader.cli.output.atomic_write import write_whole
from oneleader.modelcheck.proof.trusted.certificate.directory import replace_directory_atomically
from oneleader.outputs import kinds
from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import cli_command

pytestmark = pytest.mark.slow


def test_write_whole_preserves_symlink(tmp_path: Path) -> None:
    (tmp_path / "far").mkdir()
    link, target = tmp_path / "link", tmp_path / "far" / "file"
    link.symlink_to(Path("far") / "file")
    for content in (b"one", b"two"):  # of what is not there yet, and of what is
        write_whole(link, content)
        assert (link.is_symlink(), target.read_bytes()) == (True, content)
    assert [path.name for path in target.parent.iterdir()] == ["file"]


def test_write_whole_writes_to_fifo(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    read: list[bytes] = []
    reader = threading.Thread(target=lambda: read.append(pipe.read_bytes()), daemon=True)
    reader.start()
    write_whole(pipe, b"graph")
    reader.join(60)
    assert (read, pipe.is_fifo()) == ([b"graph"], True)


def test_write_whole_writes_to_character_device() -> None:
    reading, terminal = os.openpty()
    device = Path(os.ttyname(terminal))
    write_whole(device, b"graph")
    assert (os.read(reading, 100), device.is_char_device()) == (b"graph", True)
    os.close(reading)
    os.close(terminal)


def test_writing_to_redirected_stdout_keeps_earlier_output(tmp_path: Path) -> None:
    """As with `--out /dev/stdout > file`."""
    out, stdout = tmp_path / "out", tmp_path / "stdout"
    stdout.symlink_to("/proc/self/fd/1" if Path("/proc/self/fd/1").exists() else "/dev/fd/1")
    with out.open("wb") as file:
        subprocess.run(
            cli_command("graph", "raft", "--within", "1 node, term <= 1", "--out", stdout),
            cwd=ROOT,
            env={**os.environ, "PYTHONPATH": PYTHONPATH},
            stdout=file,
            timeout=120,
            check=False,
        )
        file.write(b"the end\n")
    assert stdout.is_symlink()
    lines = out.read_text(encoding="utf-8").splitlines()
    assert lines[0].startswith("digraph")
    assert lines[-2].startswith(str(stdout))
    assert lines[-1] == "the end"


def test_write_whole_preserves_hard_links(tmp_path: Path) -> None:
    one, other = tmp_path / "one", tmp_path / "other"
    one.write_bytes(b"a longer text")
    other.hardlink_to(one)
    write_whole(one, b"short")
    assert other.read_bytes() == b"short"


def test_write_whole_preserves_permissions(tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_bytes(b"old")
    file.chmod(0o640)
    write_whole(file, b"new")
    assert (file.read_bytes(), file.stat().st_mode & 0o777) == (b"new", 0o640)


@pytest.mark.parametrize("names", [1, 2])
def test_write_whole_keeps_old_content_on_full_disk(tmp_path: Path, names: int) -> None:
    file = tmp_path / "file"
    file.write_bytes(b"old")
    if names == 2:
        (tmp_path / "other").hardlink_to(file)
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, hard))
    try:
        with pytest.raises(OSError, match="File too large"):
            write_whole(file, b"new" * 1000)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    assert file.read_bytes() == b"old"
    assert len(list(tmp_path.iterdir())) == names


def test_replacing_directory_preserves_symlink(tmp_path: Path) -> None:
    (tmp_path / "there").mkdir()
    (tmp_path / "link").symlink_to("there")
    with replace_directory_atomically(tmp_path / "link", kinds.CERTIFICATE) as beside:
        (beside / "file").write_bytes(b"new")
    assert (tmp_path / "link").is_symlink()
    assert (tmp_path / "there" / "file").read_bytes() == b"new"
