"""What a proxy reads of PostgreSQL's protocol, in bytes."""

import pytest

from oneleader.addons.fence.postgresql_wire import (
    MessageParser,
    StartupMessage,
    WireProtocolError,
    encode_fatal_error,
    encode_message,
    parse_error_fields,
    without_binding,
)

VERSION_3 = 3 << 16
ANSWER = (
    encode_message(b"K", b"pid and key")
    + encode_message(b"D", b"Z\0\0\0\5I" * 3)  # a row that looks like something else
    + encode_message(b"n", b"")
    + encode_fatal_error("OL412", "older")
    + encode_message(b"Z", b"I")
)


def test_startup_message_appends_settings() -> None:
    given = StartupMessage(VERSION_3, b"user\0me\0options\0-c x=1 \\\0\0")
    assert given.with_settings({"a.b": "41"}).packed == (
        b"\0\0\0\x29\0\3\0\0user\0me\0options\0-c x=1 \\\0a.b\x0041\0\0"
    )
    assert StartupMessage(VERSION_3, b"\0").with_settings({"a": "1"}).rest == b"a\x001\0\0"


@pytest.mark.parametrize(
    "given", [StartupMessage(2 << 16, b"\0\0"), StartupMessage(VERSION_3, b"user\0me"), StartupMessage(1, b"")]
)
def test_another_protocol_is_refused(given: StartupMessage) -> None:
    with pytest.raises(WireProtocolError, match="version 3"):
        given.with_settings({})


def test_connection_description_is_escaped_for_logs() -> None:
    assert StartupMessage(VERSION_3, b"user\0a\nb\0database\0shop\0\0").asks_for == r"user 'a\nb', database 'shop'"
    assert StartupMessage(VERSION_3, b"user\0me\0\0").asks_for == "user 'me', database 'me'"


@pytest.mark.parametrize("size", [1, 2, 3, 5, 7, 64, len(ANSWER)])
def test_message_parser_is_independent_of_chunk_size(size: int) -> None:
    messages = MessageParser()
    found = [one for at in range(0, len(ANSWER), size) for one in messages.feed(ANSWER[at : at + size])]
    assert [kind for kind, _ in found] == [b"K", b"E", b"Z"]
    assert found[0][1] == b"pid and key"
    assert parse_error_fields(found[1][1]) == {"S": "FATAL", "V": "FATAL", "C": "OL412", "M": "older"}
    assert messages.between


def test_message_parser_tracks_message_boundaries() -> None:
    messages = MessageParser()
    for part in (b"D\0", b"\0\0\x06", b"a"):
        assert messages.feed(part) == []
        assert not messages.between
    messages.feed(b"b")
    assert messages.between
    with pytest.raises(WireProtocolError):
        messages.feed(b"HTTP\0\0\0\0\0"[:1] + b"\0\0\0\1")


def test_channel_binding_mechanisms_are_removed() -> None:
    assert without_binding(b"\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0") == b"\0\0\0\x0aSCRAM-SHA-256\0\0"
    assert without_binding(b"\0\0\0\x05salt") == b"\0\0\0\x05salt"
