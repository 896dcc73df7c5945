"""The recorded state files of formats 4 and 5 open whole, and their cluster continues above its last token.

Two nodes of one `paxos` cluster wrote them. node1 was killed, which left format 5, and node2 was stopped, which left
format 4. Every later release must open them, so never record them again.
"""

import contextlib
import lzma
from pathlib import Path

import msgspec
import pytest

from oneleader.runtime.persistence.database import connect, read_state
from tests.runtime.cluster.runbook_support import NUMBERED, follow, wait_for

pytestmark = pytest.mark.slow

FORMATS = {"node1": 5, "node2": 4}
OFFSET = 1_799_522_944_702_979
LAST_TOKEN = 1_799_522_944_703_004
VALUES = {"token offset": OFFSET, "promised_round": 8, "promised_proposer": 1}
OTHER_FIELDS = {"ages of states", "births confirmed", "founded with", "states met", "waits for all"}


def unpack_state(name, directory):
    path = directory / f"{name}.state"
    path.write_bytes(lzma.decompress(Path(__file__).with_name(f"format-{FORMATS[name]}.state.xz").read_bytes()))
    return path


@pytest.mark.parametrize("name", FORMATS)
def test_recorded_file_has_its_format_and_all_its_fields(name, tmp_path):
    path = unpack_state(name, tmp_path)
    with contextlib.closing(connect(path, is_locked=False)) as connection:
        assert connection.execute("PRAGMA user_version").fetchone() == (FORMATS[name],)
        _, fields = read_state(path, connection)
    assert fields.keys() == VALUES.keys() | OTHER_FIELDS
    assert {field: msgspec.msgpack.decode(fields[field]) for field in VALUES} == VALUES


def test_recorded_cluster_continues_with_its_offset(tmp_path_factory):
    async def procedure(hosts):
        members = {name: hosts.create_address() for name in NUMBERED[:3]}
        hosts.config |= {"bootstrap": "command", "exclusive": False, "members": members}
        for name in FORMATS:
            unpack_state(name, hosts.directory)
        hosts.configure(*FORMATS)
        await hosts.start(*FORMATS)
        await wait_for(hosts.list_tokens)
        assert {node.replica.token_offset for node in hosts.nodes.values()} == {OFFSET}
        assert hosts.list_tokens()[0] > LAST_TOKEN

    follow(procedure, tmp_path_factory, "paxos")
