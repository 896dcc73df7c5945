"""How `members` and `move-leader` reach their node."""

import asyncio
import contextlib
import errno
import json
import os
import shutil
from types import SimpleNamespace

import pytest

from oneleader import Election
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.hosting.services import control, control_socket, volume_socket
from oneleader.runtime.hosting.services.control_socket import locate_control_file
from oneleader.runtime.hosting.services.members import MembersRequest, ask
from oneleader.runtime.node.api import open_node
from tests.support.ports import free_ports
from tests.support.waiting import TIMEOUT_SECONDS, eventually

linux_only = pytest.mark.skipif(not control_socket.IS_LINUX, reason="needs abstract sockets")


def create_election(state):
    return Election({"cluster": "c", "state": state, "members": {"node1": f"127.0.0.1:{free_ports(1)[0]}"}})


@pytest.fixture
def answers(capsys):
    """Return a function that tells whether a node has answered a request, which `production` refuses."""
    return lambda state: ask(state, MembersRequest()) == 2 and "fixed members" in capsys.readouterr().err


def edit_contact(state, **changes):
    path = locate_control_file(state)
    path.write_text(json.dumps(json.loads(path.read_text()) | changes))


@pytest.mark.parametrize("is_linux", [pytest.param(True, marks=linux_only), False])
def test_long_directory_can_be_copied_and_emptied(tmp_path, monkeypatch, answers, is_linux):
    monkeypatch.setattr(control_socket, "IS_LINUX", is_linux)
    monkeypatch.setattr(control, "PUBLISH_INTERVAL_SECONDS", 0.01)
    state = tmp_path / ("d" * 200) / ("s" * 200)
    state.parent.mkdir()
    with create_election(state):
        assert answers(state)
        assert not answers(shutil.copytree(state.parent, tmp_path / "copy") / state.name)
        locate_control_file(state).unlink()
        eventually(lambda: answers(state), "a new control file")
    assert not answers(state)


def test_restart_reuses_the_space_of_the_control_file(tmp_path, answers):
    path = locate_control_file(state := tmp_path / "state")
    with create_election(state):
        first = path.open("rb")
    with first:
        assert not path.exists()
        with create_election(state):
            assert answers(state) and os.path.samestat(path.stat(), os.fstat(first.fileno()))


def test_secret_does_not_go_into_a_file_that_others_can_read(tmp_path, answers):
    path = locate_control_file(state := tmp_path / "state")
    with create_election(state):
        path.chmod(0o644)
    with create_election(state):
        assert answers(state) and path.stat().st_mode & 0o777 == 0o600


def test_node_that_needs_its_socket_does_not_lead_without_the_control_file(tmp_path, monkeypatch):
    def fail(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    async def run():
        settings = create_election(state := tmp_path / "state").settings
        async with open_node(settings, PROCESS) as node, contextlib.AsyncExitStack() as stack:
            with monkeypatch.context() as patch:
                patch.setattr(control_socket.ControlEndpoint, "publish", fail)
                await stack.enter_async_context(control.serve_control(node, state, is_required=True))
                assert node.replica.withdrawn and "control file" in node.status().failure
            await asyncio.wait_for(anext(node.leadership()), TIMEOUT_SECONDS)

    monkeypatch.setattr(control, "PUBLISH_INTERVAL_SECONDS", 0.01)
    asyncio.run(run())


def test_client_needs_the_secret(tmp_path, monkeypatch, answers):
    monkeypatch.setattr(control, "PUBLISH_INTERVAL_SECONDS", 1000.0)
    with create_election(state := tmp_path / "state"):
        edit_contact(state, secret="")
        assert not answers(state)


@linux_only
def test_other_user_is_refused(tmp_path, monkeypatch, answers):
    with create_election(state := tmp_path / "state"):
        monkeypatch.setattr(control, "is_trusted", lambda _, user: user != os.geteuid())
        assert not answers(state)


@linux_only
def test_node_is_reached_without_its_abstract_name(tmp_path, answers):
    with create_election(state := tmp_path / "state"):
        edit_contact(state, address=str(tmp_path / "in another namespace"))
        assert answers(state)


@linux_only
def test_node_is_reached_on_a_volume_that_gives_files_another_owner(tmp_path, monkeypatch, answers):
    with create_election(state := tmp_path / "state"):
        user = state.stat().st_uid + 1
        monkeypatch.setattr(os, "geteuid", lambda: user)
        monkeypatch.setattr(control_socket, "CREDENTIALS", SimpleNamespace(size=12, unpack=lambda _: (1, user, user)))
        assert answers(state)


@pytest.fixture
def other_container(monkeypatch):
    """Leave a command nothing but the data directory."""
    monkeypatch.setattr(control, "PUBLISH_INTERVAL_SECONDS", 0.01)
    monkeypatch.setattr(control_socket, "_iter_addresses", lambda _: ())
    monkeypatch.setattr(control_socket, "_identify_network", lambda: 0)
    monkeypatch.setattr(volume_socket, "CONNECT_TIMEOUT_SECONDS", 120.0)


@linux_only
@pytest.mark.parametrize("name", ["s", "s" * 200], ids=["short", "long"])
def test_node_is_reached_through_its_volume_which_keeps_no_socket(name, tmp_path_factory, other_container, answers):
    state = tmp_path_factory.mktemp(name) / name
    with create_election(state), control_socket.connect_to_node(state) as watcher:
        watcher.sendall(b'{"watch": true}\n')
        assert b"run_id" in watcher.recv(1000)
        assert answers(state)
        assert not any(path.is_socket() for path in state.parent.iterdir())


@linux_only
def test_killed_node_in_another_container_is_reported_and_its_socket_deleted(tmp_path, other_container, monkeypatch):
    monkeypatch.setattr(volume_socket, "CONNECT_TIMEOUT_SECONDS", 0.02)
    path = locate_control_file(state := tmp_path / "state")
    with create_election(state):
        contact = path.read_bytes()
    path.write_bytes(contact)
    (leftover := volume_socket.locate_volume_socket(path)).touch()
    with pytest.raises(FileNotFoundError):
        control_socket.connect_to_node(state)
    with create_election(state):
        assert not leftover.exists()
