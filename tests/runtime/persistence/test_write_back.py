"""A state that is still in memory survives whatever happens to its file."""

import contextlib
import errno
import os
import shutil
import stat
from dataclasses import replace

import pytest

from oneleader.runtime.persistence import file_lock, files
from oneleader.runtime.persistence import storage as storage_module
from oneleader.runtime.persistence.database import FieldWriter
from oneleader.runtime.persistence.errors import StateLostError
from oneleader.runtime.persistence.storage import Identity, Storage, StorageError, StorageInUseError
from oneleader.runtime.protocol.process import Name

pytestmark = pytest.mark.slow

IDENTITY = Identity("raft", ("5e",), "test", {"node": 3}, Name("node", 0))
LOSSES = {
    "deleted": lambda path, old: path.unlink(),
    "directory deleted": lambda path, old: shutil.rmtree(path.parent),
    "renamed": lambda path, old: path.rename(old),
    "directory renamed": lambda path, old: path.parent.rename(old.with_name("moved")),
    "emptied": lambda path, old: os.truncate(path, 0),
    "shortened": lambda path, old: os.truncate(path, 8192),
    "zeroed": lambda path, old: path.write_bytes(bytes(path.stat().st_size)),
    "overwritten": lambda path, old: shutil.copy2(old, path),
    "replaced": lambda path, old: old.replace(path),
}


def open_state(path, identity=IDENTITY):
    return Storage.open(path, identity, measure_age=lambda fields: int(fields.get("term", 0)))


def read_term(path):
    with open_state(path) as storage:
        return storage.load()["term"]


@pytest.fixture
def path(tmp_path):
    (tmp_path / "data").mkdir(0o700)
    return tmp_path / "data" / "state"


@pytest.fixture(params=["own lock", "SQLite's lock"])
def storage(request, path, tmp_path, monkeypatch):
    """Yield an open state in term 2, of which `old` is a copy in term 1."""
    monkeypatch.setattr(storage_module, "TAKEN_SECONDS", 0.0)
    if request.param != "own lock":
        monkeypatch.setattr(file_lock, "SET_LOCK", None)
    with open_state(path) as opened:
        opened.store({"term": b"1"})
        shutil.copy2(path, tmp_path / "old")
        opened.store({"term": b"2"})
        yield opened


@contextlib.contextmanager
def fail_disk(storage):
    def fail(*_):
        raise OSError(errno.EIO, "Input/output error")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(FieldWriter, "write", fail)
        patch.setattr(files, "initialize_database", fail)
        with pytest.raises(StorageError):
            storage.store({"term": b"3"})
        yield


@pytest.mark.parametrize("loss", LOSSES)
@pytest.mark.parametrize("event", ["check", "write", "close"])
def test_lost_file_is_written_back(storage, path, tmp_path, loss, event):
    LOSSES[loss](path, tmp_path / "old")
    {"check": storage.check_path, "write": lambda: storage.store({"vote": b""}), "close": storage.close}[event]()
    if event != "close":
        with pytest.raises(StorageInUseError):
            open_state(path)
    assert read_term(shutil.copy(path, tmp_path / "after a crash")) == b"2"
    assert [stat.S_IMODE(item.stat().st_mode) for item in (path, path.parent)] == [0o600, 0o700]


@pytest.mark.parametrize("loss", LOSSES)
def test_file_that_is_lost_during_a_disk_error_is_written_back_after_it(storage, path, tmp_path, loss):
    with fail_disk(storage):
        storage.close()
        LOSSES[loss](path, tmp_path / "old")
        with pytest.raises(StateLostError):
            storage.preserve()
    storage.preserve()
    assert read_term(path) == b"2"


def test_later_state_of_another_process_is_kept(storage, path):
    with fail_disk(storage):
        storage.close()
    with open_state(path) as other:
        other.store({"term": b"4"})
    storage.preserve()
    assert read_term(path) == b"4"


@pytest.mark.parametrize("taker", ["running", "later", "another node"])
def test_state_is_saved_beside_a_path_that_was_taken(storage, path, taker):
    shutil.rmtree(path.parent)
    path.parent.mkdir()
    with open_state(path, replace(IDENTITY, cluster="other") if taker == "another node" else IDENTITY) as other:
        other.store({"term": b"9" if taker == "later" else b"1"})
        if taker != "running":
            other.close()
        before = path.read_bytes()
        with pytest.raises(StorageInUseError):
            storage.check_path()
        storage.close()
        assert path.read_bytes() == before
    (saved,) = path.parent.glob("state.saved-*")
    assert read_term(saved) == b"2"


def test_unknown_file_at_the_path_is_kept(storage, path):
    path.unlink()
    path.write_text("notes")
    storage.check_path()
    assert [kept.read_text() for kept in path.parent.glob("state.replaced-*")] == ["notes"]


def test_touched_file_is_left_alone(storage, path):
    before = path.stat()
    path.touch()
    storage.store({"term": b"3"})
    storage.check_path()
    assert os.path.samestat(before, path.stat())
