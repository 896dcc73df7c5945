"""The `watch` subcommand follows the expiry of a token."""

import json
import socket
import time

import pytest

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
