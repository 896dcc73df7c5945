"""File locks that several users share, and that a cleaner or an accident has touched."""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader import Lock, Once, RejectedError
from tests.locks.stores_support import start_python

pytestmark = pytest.mark.slow

AS_USER = """
import os, sys, oneleader.locks.lock, oneleader.runtime.coordination.file
user, umask = map(int, sys.argv[2:])
lock = oneleader.Lock(sys.argv[1], "a")
os.umask(umask), os.setgroups([70000]), os.setgid(user), os.setuid(user)
with lock as lease:
    print(lease.token)
"""


def acquire(url: str) -> int:
    with Lock(url, "a") as lease:
        return lease.token


@pytest.fixture
def reachable_directory() -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as name:
        yield Path(name)


@pytest.mark.skipif(os.getuid() != 0, reason="changes its user")
@pytest.mark.parametrize(
    ("owner", "group", "mode", "users"),
    [(0, 0, 0o1777, (70001, 70002, 0)), (70001, 70001, 0o700, (0, 70001)), (0, 70000, 0o770, (70001, 70002))],
    ids=["sticky", "private", "group"],
)
def test_users_of_a_directory_share_its_locks(
    reachable_directory: Path, owner: int, group: int, mode: int, users: tuple[int, ...]
) -> None:
    shutil.chown(reachable_directory, owner, group)
    reachable_directory.chmod(mode)
    tokens = []
    for user in (*users, users[0]):
        with start_python("-c", AS_USER, (reachable_directory / "new").as_uri(), str(user), str(0o077)) as process:
            tokens.append(int(process.stdout.read()))
    assert tokens == sorted(set(tokens))
    assert all(path.stat().st_mode & ~mode & 0o077 == 0 for path in reachable_directory.rglob("*"))


def test_every_use_makes_all_files_recent(file_url: str, tmp_path: Path) -> None:
    job = Once(file_url, "a", per="270000h")(lambda: True)
    token = acquire(file_url)
    assert job()
    for path in tmp_path.glob("locks/*/*"):
        os.utime(path, (0, 0))
    assert acquire(file_url) > token and job() is None
    assert all(path.stat().st_mtime and path.stat().st_atime for path in tmp_path.glob("locks/*/*"))


def test_tokens_rise_after_a_cleaner_has_removed_every_file(file_url: str, tmp_path: Path) -> None:
    job = Once(file_url, "a", per="1h")(lambda claim: claim.token)
    tokens = []
    for _ in range(3):
        tokens.append((acquire(file_url), job()))
        for path in tmp_path.glob("locks/*/*"):
            path.unlink()
    assert all(first < second < third for first, second, third in zip(*tokens, strict=True))


def test_tokens_rise_after_the_directory_is_restored(file_url: str, tmp_path: Path) -> None:
    job = Once(file_url, "a", per="270000h", guarantee="at-least-once")
    tokens = []
    for step in range(3):
        if step == 1:
            shutil.copytree(tmp_path / "locks", tmp_path / "backup")
        elif step == 2:
            shutil.rmtree(tmp_path / "locks")
            shutil.copytree(tmp_path / "backup", tmp_path / "locks")
        with contextlib.suppress(KeyError), job as claim:
            tokens.append((acquire(file_url), claim.token))
            raise KeyError
    assert all(first < second < third for first, second, third in zip(*tokens, strict=True))


def test_missing_head_is_repaired_by_the_command_in_the_error(file_url: str, tmp_path: Path) -> None:
    token = acquire(file_url)
    next(tmp_path.rglob("*.head")).unlink()
    with pytest.raises(RejectedError) as error:
        acquire(file_url)
    subprocess.run(re.search("`(.*)`", str(error.value))[1], shell=True, check=True)
    assert acquire(file_url) > token


def test_damaged_value_says_which_files_to_delete(file_url: str, tmp_path: Path) -> None:
    acquire(file_url)
    next(tmp_path.rglob("*.json")).write_text("{")
    with pytest.raises(RejectedError, match=f"delete the files in {tmp_path}/locks/a.lock"):
        acquire(file_url)
