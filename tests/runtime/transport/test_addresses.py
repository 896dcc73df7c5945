"""Addresses are read as they are written, and what is none is explained."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader.runtime.transport.addresses import Address, AddressError, is_loopback, parse_address


@pytest.mark.parametrize(
    ("text", "address"),
    [
        ("node1.example:7000", Address("node1.example", 7000)),
        ("10.0.0.1:65535", Address("10.0.0.1", 65535)),
        ("localhost:0", Address("localhost", 0)),
        ("lock_service-1:80", Address("lock_service-1", 80)),
        ("[::1]:7000", Address("::1", 7000)),
        ("[fe80::1%eth0]:7000", Address("fe80::1%eth0", 7000)),
    ],
)
def test_address_round_trips(text: str, address: Address) -> None:
    assert parse_address(text) == address
    assert str(address) == text


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("", "the port is missing"),
        ("node1", "the port is missing"),
        (":7000", "the host is missing"),
        ("node1:", "up to 65535, got ''"),
        ("node1:http", "up to 65535, got 'http'"),
        ("node1:65536", "up to 65535, got '65536'"),
        ("node1:-1", "up to 65535, got '-1'"),
        ("node1:٣", "the port must be a number"),
        ("::1:7000", "an IPv6 address needs brackets"),
        ("[::1:7000", "the closing bracket is missing"),
        ("[::1]", "expected :PORT after the closing bracket"),
        ("[node1]:7000", "'node1' is not an IPv6 address"),
        ("10.0.0:7000", "'10.0.0' is not an IPv4 address"),
        ("10.0.0.256:7000", "'10.0.0.256' is not an IPv4 address"),
        ("node 1:7000", "'node 1' is not a valid host name"),
        ("http://node1:7000", "remove `http://`, because an address is not a URL"),
    ],
)
def test_invalid_address_error_gives_reason_and_example(text: str, why: str) -> None:
    with pytest.raises(AddressError) as told:
        parse_address(text)
    assert why in str(told.value)
    assert "[::1]:7000" in str(told.value)


@given(st.text(max_size=30))
def test_arbitrary_text_round_trips_or_raises_bad_address(text: str) -> None:
    try:
        address = parse_address(text)
    except AddressError:
        return
    assert parse_address(str(address)) == address


def test_is_loopback_classifies_addresses() -> None:
    assert [is_loopback(host) for host in ("127.0.0.1", "127.9.9.9", "::1")] == [True] * 3
    assert [is_loopback(host) for host in ("0.0.0.0", "::", "10.0.0.1", "fe80::1%eth0")] == [False] * 4
