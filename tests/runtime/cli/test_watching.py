"""The `watch` subcommand follows the expiry of a token."""

import json
import socket
import time

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cli import application, watching
from oneleader.runtime.cli.watching import keep_changes, read_replies


def encode(token, seconds_left, expires_in):
    expires_at = None if expires_in is None else time.time() + expires_in
    line = {"token": token, "leader": "node1", "seconds_left": seconds_left, "expires_at": expires_at}
    return json.dumps(line).encode() + b"\n"


@pytest.mark.parametrize(("seconds_left", "expires_in"), [(0.01, 0.01), (0.01, 1000), (1000, -1)])
def test_token_is_withdrawn_while_the_node_is_silent(seconds_left, expires_in):
    node, client = socket.socketpair()
    with node, client:
        replies = keep_changes(read_replies(client))
        node.sendall(encode(7, 1000, 1000) + encode(7, 2000, 2000))
        assert next(replies) == {"token": 7, "leader": "node1"}
        node.sendall(encode(7, seconds_left, expires_in))
        assert next(replies) == {"token": None, "leader": None}
        node.sendall(encode(8, None, None) + b'{"token"')
        node.close()
        assert list(replies) == [{"token": 8, "leader": "node1"}]


@pytest.mark.parametrize("is_paused", [False, True])
def test_node_that_is_silent_from_the_start_is_reported(is_paused, tmp_path, monkeypatch, capsys):
    config = tmp_path / "node.toml"
    config.write_text(f'cluster = "orders"\nstate = "{tmp_path}/state"\nmembers = {{node1 = "127.0.0.1:1"}}\n')
    node, client = socket.socketpair()

    def answer():
        node.sendall(encode(7, None, None))
        node.shutdown(socket.SHUT_WR)

    def read_after_pause(connection):
        if is_paused:
            answer()
        return read_replies(connection)

    monkeypatch.setattr(watching, "FIRST_REPLY_SECONDS", 0)
    monkeypatch.setattr(application, "connect_to_node", lambda _: client)
    monkeypatch.setattr(application, "read_replies", read_after_pause)
    with node:
        if not is_paused:
            answer()
        assert application.run_watch_command("election", {"node": PROCESS}, [str(config)]) == 1
    output = capsys.readouterr()
    assert json.loads(output.out)["token"] == 7
    assert ("does not answer" in output.err) == is_paused
