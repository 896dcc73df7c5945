"""Socket setup for the transport: listening, and the TCP options that detect a dead link."""

import errno
import ipaddress
import socket
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.transport.addresses import ANY_HOST, Address, is_loopback

TCP_RTO_MIN_US = 45
"""A Linux socket option for which Python has no constant."""
SENT_AGAIN_MICROSECONDS = 30_000
"""The minimum retransmission timeout. Linux's default is 200 ms, by which time a follower may have timed out."""


class InsecureAddressError(ValueError):
    """Other machines can reach the address, and nothing keeps them from impersonating a peer."""

    def __init__(self, address: Address, host: str) -> None:
        self.address = address
        self.host = host
        super().__init__(self.format_message("pass TLS files", "pass insecure=True"))

    def format_message(self, secure: str, insecure: str) -> str:
        """Return the error message, with the two remedies phrased for the caller's interface."""
        return (
            f"{self.address} is reachable from other machines ({self.host}), and without TLS anyone can "
            f"impersonate a peer: {secure}, listen on 127.0.0.1, or {insecure} if the network is trusted"
        )


async def look_up(address: Address) -> Sequence[tuple[Any, ...]]:
    """Call `getaddrinfo` outside the loop's thread pool, which the application can fill, and which delays its exit."""
    if address.host == ANY_HOST:
        hosts = ("0.0.0.0", "::") if _has_ipv6() else ("0.0.0.0",)
        return [result for host in hosts for result in await look_up(Address(host, address.port))]
    call = partial(socket.getaddrinfo, address.host, address.port, type=socket.SOCK_STREAM)
    if _is_numeric(address.host):
        return call()
    try:
        lookup = run_in_daemon_thread(call, "oneleader lookup")
    except RuntimeError as error:
        raise OSError(errno.EAGAIN, str(error)) from error
    return await lookup


def _has_ipv6() -> bool:
    with suppress(OSError), socket.socket(socket.AF_INET6) as trial:
        trial.bind(("::", 0))
        return True
    return False


def _is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


async def addresses_of(address: Address, loopback_only: bool) -> dict[tuple[int, str], None]:
    """Resolve `address` to the address family and IP address of each of its hosts.

    Raises:
        OSError: The host name cannot be resolved.
        InsecureAddressError: `loopback_only` is true, and one of the addresses is not a loopback address.
    """
    try:
        results = await look_up(address)
    except (OSError, UnicodeError) as error:  # UnicodeError means an invalid host name
        raise OSError(f"cannot listen on {address}: {getattr(error, 'strerror', None) or error}") from error
    hosts = dict.fromkeys((int(family), str(sockaddr[0])) for family, _, _, _, sockaddr in results)
    if loopback_only:
        for _, host in hosts:
            if not is_loopback(host):
                raise InsecureAddressError(address, host)
    return hosts


async def resolve(address: Address) -> list[str]:
    """Return the IP addresses at which to try to connect to `address`. May raise `OSError` or `UnicodeError`."""
    if _is_numeric(address.host):
        return [address.host]
    results = await look_up(address)
    # The fourth part of an IPv6 address is its scope, which a link-local address needs.
    hosts = (f"{host}%{rest[-1]}" if rest and rest[-1] else str(host) for *_, (host, _, *rest) in results)
    return list(dict.fromkeys(hosts))


async def listen(address: Address, loopback_only: bool) -> list[socket.socket]:
    """Listen on every IP address of the host, all on the same port.

    Raises:
        OSError: The host name cannot be resolved, or a socket cannot be bound.
        InsecureAddressError: See `addresses_of`.
    """
    hosts = await addresses_of(address, loopback_only)
    opened: list[socket.socket] = []
    port = address.port
    try:
        for family, host in hosts:
            opened.append(_open_listener(family, host, port))
            port = opened[0].getsockname()[1]
    except OSError as error:
        for listener in opened:
            listener.close()
        raise OSError(error.errno, f"cannot listen on {address}: {error.strerror or error}") from error
    return opened


def tune(connected: socket.socket, dead_link_seconds: float) -> None:
    """Disable Nagle's algorithm, and have the kernel break the connection when the other machine is gone.

    Options that the platform lacks are skipped.
    """
    connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connected.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    probe = max(1, round(dead_link_seconds / 3))
    for name, value in (
        ("TCP_KEEPIDLE", probe),
        ("TCP_KEEPALIVE", probe),  # the name on macOS
        ("TCP_KEEPINTVL", probe),
        ("TCP_KEEPCNT", 2),
        ("TCP_USER_TIMEOUT", max(1, round(dead_link_seconds * 1000))),
    ):
        option = getattr(socket, name, None)
        if option is not None:
            with suppress(OSError):
                connected.setsockopt(socket.IPPROTO_TCP, option, value)
    if sys.platform == "linux":
        with suppress(OSError):  # unsupported before Linux 6.11
            connected.setsockopt(socket.IPPROTO_TCP, TCP_RTO_MIN_US, SENT_AGAIN_MICROSECONDS)


def is_itself(connected: socket.socket) -> bool:
    """Return whether the socket is connected to itself.

    This happens when an unused local port is dialled and the kernel picks the same one as the source port. Such a
    connection would keep the peer from listening there.
    """
    return bool(connected.getsockname() == connected.getpeername())


def _open_listener(family: int, host: str, port: int) -> socket.socket:
    listener = socket.socket(family, socket.SOCK_STREAM)
    try:
        close_on_fork(listener)
        listener.setblocking(False)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_INET6:
            listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        listener.bind((host, port))
        listener.listen(64)
    except BaseException:
        listener.close()
        raise
    return listener
