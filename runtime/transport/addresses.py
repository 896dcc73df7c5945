"""Parse node addresses: `host:port`, or `[::1]:7000` for IPv6."""

import ipaddress
import re
from typing import NamedTuple

ANY_HOST = "*"
"""For listening, all IPv4 and IPv6 addresses of this machine."""
_PORT = re.compile(r"[0-9]{1,5}")
_NUMERIC = re.compile(r"[0-9.]+")
_HOST = re.compile(r"[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?")


class AddressError(ValueError):
    """An address is malformed. The message says what is wrong and gives examples."""


class Address(NamedTuple):
    """A host name or IP address (without brackets) and a TCP port. For listening, port 0 means any free port."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_address(text: str) -> Address:
    """Parse `host:port`. Raise `AddressError` if it is malformed."""
    scheme, separator, _ = text.partition("://")
    if separator:
        raise _address_error(text, f"remove `{scheme}://`, because an address is not a URL")
    if text.startswith("["):
        host, bracket, rest = text[1:].partition("]")
        if not bracket:
            raise _address_error(text, "the closing bracket is missing")
        if not rest.startswith(":"):
            raise _address_error(text, "expected :PORT after the closing bracket")
        return Address(_parse_ipv6(text, host), _parse_port(text, rest[1:]))
    host, colon, port = text.rpartition(":")
    if not colon:
        raise _address_error(text, "the port is missing")
    if ":" in host:
        raise _address_error(text, "an IPv6 address needs brackets")
    return Address(_parse_host(text, host), _parse_port(text, port))


def parse_listen_address(text: str) -> Address:
    """Parse an address like `parse_address`, but also accept `*:port`."""
    host, _, port = text.rpartition(":")
    return Address(host, _parse_port(text, port)) if host == ANY_HOST else parse_address(text)


def is_loopback(host: str) -> bool:
    """Return whether the IP address `host` is reachable only from this machine."""
    return ipaddress.ip_address(host.partition("%")[0]).is_loopback


def _address_error(text: str, reason: str) -> AddressError:
    return AddressError(f"invalid address {text!r}: {reason} (examples: node1.example:7000, 10.0.0.1:7000, [::1]:7000)")


def _parse_ipv6(text: str, host: str) -> str:
    try:
        ipaddress.IPv6Address(host)
    except ValueError:
        raise _address_error(text, f"{host!r} is not an IPv6 address") from None
    return host


def _parse_host(text: str, host: str) -> str:
    if not host:
        raise _address_error(text, "the host is missing")
    if _NUMERIC.fullmatch(host):
        try:
            ipaddress.IPv4Address(host)
        except ValueError:
            raise _address_error(text, f"{host!r} is not an IPv4 address") from None
    elif not _HOST.fullmatch(host):
        raise _address_error(text, f"{host!r} is not a valid host name")
    return host


def _parse_port(text: str, port: str) -> int:
    if not _PORT.fullmatch(port) or int(port) > 65535:
        raise _address_error(text, f"the port must be a number up to 65535, got {port!r}")
    return int(port)
