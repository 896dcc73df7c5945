"""The encoding of the notes, and what a node does with one that it cannot read."""

import asyncio
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from oneleader.runtime.protocol import notes
from oneleader.runtime.protocol.notes import decode_note
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

RELEASED = dict(map(str.split, Path(__file__).with_name("notes-0.10.0.txt").read_text(encoding="utf-8").splitlines()))
"""One note of each type, as the previous release has encoded it."""
UNREADABLE = (b"", b"\x93\xa5later\x01\x02", msgspec.msgpack.encode(["leads", "x", 0, ""]), b"\x92\xa2\xff\xff\x01")


@pytest.mark.parametrize("name", RELEASED)
def test_note_of_the_previous_release_keeps_its_fields(name):
    sent = bytes.fromhex(RELEASED[name])
    note = decode_note(sent)
    fields, again = (msgspec.msgpack.decode(text) for text in (sent, msgspec.msgpack.encode(note)))
    assert (type(note).__name__, again[: len(fields)]) == (name, fields)


def test_unreadable_note_raises_value_error_with_every_supported_msgspec(monkeypatch):
    def decode(text):
        raise msgspec.MsgspecError  # In msgspec 0.19, a `DecodeError` is only this, and no `ValueError`.

    monkeypatch.setattr(notes, "_DECODER", SimpleNamespace(decode=decode))
    with pytest.raises(ValueError, match="note"):
        decode_note(b"")


def test_unreadable_note_is_counted_and_logged_and_keeps_the_connection(tmp_path, caplog):
    async def run():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            sender, receiver, _ = cluster.nodes.values()
            await eventually_async(lambda: sender.transport.connected(receiver.settings.me))
            for text in UNREADABLE:
                sender.transport.send_note(receiver.settings.me, text)
            # A closed connection would lose the notes after the first.
            await eventually_async(lambda: receiver.transport.stats.dropped["unknown_note"] == len(UNREADABLE))

    asyncio.run(run())
    assert [record.reason for record in caplog.records if getattr(record, "event", "") == "frame_dropped"] == [
        "unknown_note"
    ]
