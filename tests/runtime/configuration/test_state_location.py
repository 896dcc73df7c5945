"""A relative `state` path names the same file from any working directory."""

import asyncio
import errno
import shutil
from pathlib import Path

import pytest

from oneleader import AsyncElection

pytestmark = pytest.mark.slow

CONFIG = {"cluster": "a", "state": "{node}.state", "members": {"node1": "127.0.0.1:0"}}


@pytest.fixture
def lead_from(tmp_path, monkeypatch):
    """Return a function that runs a sole node from a directory, and returns its token."""
    for name in ("config", "data", "elsewhere"):
        (tmp_path / name).mkdir()
    path = tmp_path / "config" / "node.toml"
    path.write_text(
        'cluster = "a"\nstate = "{node}.state"\nbootstrap = "all"\ntokens-above = 0\n[members]\nnode1 = "127.0.0.1:0"\n'
    )

    async def lead(config):
        async with AsyncElection(config) as election:
            await anext(election.leadership())
            return election.node.replica.state.term

    def lead_from(directory, config=path):
        monkeypatch.chdir(tmp_path / directory)
        return asyncio.run(lead(config))

    return lead_from


def list_directories_with_state(root):
    return sorted(path.parent.name for path in root.glob("*/*.state"))


@pytest.mark.parametrize("first", ["config", "data"])
def test_start_from_another_directory_uses_the_same_file(first, lead_from, tmp_path, caplog):
    tokens = [lead_from(directory) for directory in (first, "elsewhere", "config")]
    assert tokens[0] < tokens[1] < tokens[2]
    assert list_directories_with_state(tmp_path) == [first]
    assert "`state` is relative" not in caplog.text


def test_file_of_an_earlier_release_stays_in_the_working_directory(lead_from, tmp_path):
    token = lead_from("data", CONFIG)  # This records no location either.
    assert token < lead_from("data") < lead_from("elsewhere")
    assert list_directories_with_state(tmp_path) == ["data"]


def test_second_state_file_is_used_as_before_and_reported(lead_from, tmp_path, caplog):
    lead_from("config")
    lead_from("data", CONFIG)
    lead_from("data")
    assert f"it uses {tmp_path / 'data' / 'node1.state'}, and not {tmp_path / 'config' / 'node1.state'}" in caplog.text


def test_node_warns_if_it_has_no_configuration_file(lead_from, tmp_path, caplog):
    lead_from("data", CONFIG)
    assert f'Set state = "{tmp_path / "data" / "node1.state"}"' in caplog.text


def test_node_warns_if_it_cannot_record_the_location(lead_from, monkeypatch, caplog):
    def refuse(*_):
        raise OSError(errno.EROFS, "Read-only file system")

    monkeypatch.setattr(Path, "write_bytes", refuse)
    lead_from("data")
    assert "cannot be recorded" in caplog.text


def test_copy_that_the_node_has_left_behind_is_never_used_again(lead_from, tmp_path):
    lead_from("config")
    shutil.copy(tmp_path / "config" / "node1.state", tmp_path / "data")
    token = max(lead_from("data") for _ in range(2))
    assert lead_from("elsewhere") > token
    for path in (tmp_path / "data").iterdir():
        path.unlink()
    assert lead_from("data") == 1
