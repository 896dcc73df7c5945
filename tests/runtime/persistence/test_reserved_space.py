"""A state file that is open has all the space that it needs to be closed and opened again."""

import shutil

import pytest

from oneleader.runtime.persistence.storage import Identity, Storage
from oneleader.runtime.protocol.process import Name

IDENTITY = Identity("test", ("spec",), "test", {"node": 3}, Name("node", 0))


def measure_files(directory):
    return {path.name: path.stat().st_size for path in directory.iterdir()}


@pytest.mark.parametrize("field_bytes", [1, 3000, 20_000])
def test_no_file_grows_at_a_stop_or_a_restart(tmp_path, field_bytes):
    stopped, crashed = tmp_path / "stopped", tmp_path / "crashed"
    stopped.mkdir()
    with Storage.open(stopped / "state", IDENTITY) as storage:
        storage.store({"field": bytes(field_bytes)})
        reserved = measure_files(stopped)
        shutil.copytree(stopped, crashed)
    assert measure_files(stopped) == reserved
    for directory in (stopped, crashed):
        with Storage.open(directory / "state", IDENTITY) as storage:
            assert storage.load() == {"field": bytes(field_bytes)}
            assert all(size <= reserved[name] for name, size in measure_files(directory).items())
