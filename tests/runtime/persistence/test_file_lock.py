"""The lock on a state file, which decides which worker runs a node."""

import contextlib
import ctypes
import fcntl
import os
import sqlite3
import struct
import subprocess
import sys

import pytest

from oneleader.modelcheck.base.threads import allow_fork_beside_own_threads
from oneleader.runtime.persistence import file_lock
from oneleader.runtime.persistence.storage import Identity, Storage, StorageInUseError
from oneleader.runtime.protocol.process import Name
from tests.paths import ROOT

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs open file description locks")

IDENTITY = Identity("raft", ("5e",), "test", {"node": 1}, Name("node", 0))
LOCK_AS_EARLIER_RELEASES_DO = """
import sqlite3, sys
connection = sqlite3.connect(sys.argv[1], timeout=0, isolation_level=None)
connection.execute("PRAGMA locking_mode = EXCLUSIVE")
connection.execute("BEGIN EXCLUSIVE")
connection.execute("COMMIT")
print("locked", flush=True)
sys.stdin.read()
"""
FORK_AND_DIE = """
import os, sys
from tests.runtime.persistence.test_file_lock import IDENTITY, Storage
storage = Storage.open(sys.argv[1], IDENTITY)
if os.fork() == 0:
    print("forked", flush=True)
    sys.stdin.read()
os._exit(0)
"""


@contextlib.contextmanager
def run_program(program, path):
    command = [sys.executable, "-c", program, path]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    with subprocess.Popen(command, cwd=ROOT, text=True, **pipes) as process:
        yield process


def test_lock_survives_reading_the_file(tmp_path):
    path = tmp_path / "state"
    with Storage.open(path, IDENTITY):
        path.read_bytes()
        with pytest.raises(StorageInUseError):
            Storage.open(path, IDENTITY)
        with run_program(LOCK_AS_EARLIER_RELEASES_DO, path) as earlier:
            assert earlier.stdout.readline() == ""
        with contextlib.closing(sqlite3.connect(path, timeout=0)) as reader, pytest.raises(sqlite3.OperationalError):
            reader.execute("SELECT * FROM kept")


def test_lock_of_an_earlier_release_is_respected(tmp_path):
    path = tmp_path / "state"
    Storage.open(path, IDENTITY).close()
    with run_program(LOCK_AS_EARLIER_RELEASES_DO, path) as earlier:
        assert earlier.stdout.readline() == "locked\n"
        with pytest.raises(StorageInUseError):
            Storage.open(path, IDENTITY)
    Storage.open(path, IDENTITY).close()


def test_forked_child_does_not_keep_the_lock_of_its_dead_parent(tmp_path):
    with run_program(FORK_AND_DIE, tmp_path / "state") as parent:
        assert parent.stdout.readline() == "forked\n"
        assert parent.wait() == 0
        Storage.open(tmp_path / "state", IDENTITY).close()


@pytest.mark.parametrize("fork", [os.fork, ctypes.PyDLL(None).fork], ids=["with hooks", "without hooks"])
def test_forked_child_does_not_release_the_lock(tmp_path, fork):
    with Storage.open(tmp_path / "state", IDENTITY) as storage:
        with allow_fork_beside_own_threads():
            pid = fork()
        if pid == 0:
            storage._file_lock.release()
            os._exit(0)
        os.waitpid(pid, 0)
        with pytest.raises(StorageInUseError):
            Storage.open(tmp_path / "state", IDENTITY)


def test_lock_request_has_the_layout_of_macos_there(tmp_path, monkeypatch):
    requests = []
    monkeypatch.setattr(file_lock, "IS_MACOS", True)
    monkeypatch.setattr(fcntl, "fcntl", lambda _, __, request: requests.append(struct.unpack("qqihh", request)))
    (tmp_path / "state").touch()
    file_lock.lock_database(tmp_path / "state").release()
    assert requests == [(0x40000000, 512, 0, kind, os.SEEK_SET) for kind in (fcntl.F_WRLCK, fcntl.F_UNLCK)]


def test_weaker_lock_is_reported_once(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(file_lock, "SET_LOCK", None)
    assert [file_lock.lock_database(tmp_path / "state") for _ in range(2)] == [None, None]
    assert [record.levelname for record in caplog.records] == ["WARNING"]
