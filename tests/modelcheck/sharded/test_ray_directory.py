"""The temporary directory of a local Ray cluster leaves room for Unix socket paths."""

import os
import stat
from pathlib import Path

import pytest

from oneleader.modelcheck.base import ray_cluster
from oneleader.modelcheck.base.ray_cluster import LONGEST_SOCKET_SUFFIX, ClusterError, create_temp_directory

MACOS_LIMIT, LINUX_LIMIT = 103, 107


@pytest.fixture
def long_tmpdir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    directory = tmp_path / ("é" * 30)
    directory.mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(directory))
    return directory


@pytest.mark.parametrize("limit", [MACOS_LIMIT, LINUX_LIMIT])
def test_long_tmpdir_is_replaced_by_a_short_private_directory(long_tmpdir: Path, limit: int) -> None:
    with create_temp_directory(limit) as directory:
        assert len(os.fsencode(directory + LONGEST_SOCKET_SUFFIX)) <= limit
        assert stat.S_IMODE(Path(directory).stat().st_mode) == 0o700
        assert not any(long_tmpdir.iterdir())
    assert not Path(directory).exists()


def test_tmpdir_is_used_up_to_the_limit_in_bytes(long_tmpdir: Path) -> None:
    with create_temp_directory(1000) as directory:
        needed = len(os.fsencode(directory + LONGEST_SOCKET_SUFFIX))
    with create_temp_directory(needed) as directory:
        assert Path(directory).parent == long_tmpdir
    with create_temp_directory(needed - 1) as directory:
        assert Path(directory).parent != long_tmpdir


def test_error_names_tmpdir_when_no_directory_is_usable(long_tmpdir: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ray_cluster, "SHORT_TEMP_ROOT", str(long_tmpdir / "missing"))
    with pytest.raises(ClusterError, match="TMPDIR"), create_temp_directory(MACOS_LIMIT):
        pass
