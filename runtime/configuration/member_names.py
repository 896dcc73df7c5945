"""Map the names in a configuration, such as `node1` or `web-0`, to the processes of a protocol."""

import ipaddress
import os
import re
import socket
import zlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from string import digits

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import AddressError, parse_address

HOST_NAME = re.compile("[a-z0-9][a-z0-9._-]{0,62}")
MAX_MEMBER_NUMBER = 999
"""The highest number in a member's name."""


class HostName(Name):
    """A process that the configuration calls by a host name. It equals the `Name` with the same type and number."""

    label: str

    def __str__(self) -> str:
        return self.label


def parse_name(text: str, kinds: Collection[str], where: str) -> Name:
    """Parse a process type followed by a number that starts at 1, or raise `ConfigError` for the key `where`."""
    if (name := _match_name(text, kinds)) is None:
        raise ConfigError(
            f"{where}: invalid node name {text!r}; expected a name such as {' or '.join(f'{k}1' for k in kinds)}"
        )
    return name


def _match_name(text: str, kinds: Collection[str]) -> Name | None:
    for kind in sorted(kinds, key=len, reverse=True):
        number = text.removeprefix(kind)
        if text.startswith(kind) and re.fullmatch("[1-9][0-9]{0,2}", number):
            return Name(kind, int(number) - 1)
    return None


def label_name(name: Name, label: str) -> Name:
    """Return `name` with a host name, unless `label` is empty."""
    if not label:
        return name
    host = HostName(*name)
    host.label = label
    return host


def number_members(members: Collection[str], kinds: Collection[str], where: str = "members") -> dict[str, Name]:
    """Return the process that each fixed or initial member is. Host names are numbered in sorted order.

    Raises:
        ConfigError: A name under the key `where` is invalid.
    """
    counts_from_zero = any(f"{kind}0" in members for kind in kinds)
    if not members or (not counts_from_zero and any(_match_name(text, kinds) is not None for text in members)):
        return {text: parse_name(text, kinds, where) for text in members}
    kind = next(iter(kinds))
    if len(kinds) > 1:
        raise ConfigError(
            f"{where}: the spec has several process types, so its members cannot have host names; use names such as "
            f"{kind}1"
        )
    names: dict[str, Name] = {}
    for number, text in enumerate(sorted(set(members), key=lambda member: (len(member), member))):
        if not HOST_NAME.fullmatch(text):
            raise ConfigError(
                f"{where}: invalid node name {text!r}; expected {kind}1, or a lowercase host name such as web-0"
            )
        names[text] = label_name(Name(kind, number), text)
    return names


def find_member(text: str, founders: Sequence[Name]) -> Name | None:
    """Return the process called `text` in a cluster with these founders, or None if no member can have that name.

    A node needs its number before it has met the cluster, so that of a later host name follows from the name alone.
    Two names can have the same number, but not if they differ only in a small number at their end.
    """
    first = founders[0]
    if not isinstance(first, HostName):
        return _match_name(text, (first.kind,))
    if not HOST_NAME.fullmatch(text):
        return None
    if founder := next((name for name in founders if str(name) == text), None):
        return founder
    stem = text.rstrip(digits)
    start = 0 if stem == first.label.rstrip(digits) else zlib.crc32(stem.encode())
    offset = (start + int(text.removeprefix(stem) or -1)) % (MAX_MEMBER_NUMBER - len(founders))
    return label_name(Name(first.kind, len(founders) + offset), text)


def describe_valid_names(founders: Sequence[Name]) -> str:
    """Describe the names that `find_member` accepts."""
    first = founders[0]
    if isinstance(first, HostName):
        return f"a lowercase host name such as {first}"
    return f"{first.kind}1, {first.kind}2 and so on, as in `founders`; numbers go up to {MAX_MEMBER_NUMBER}"


def number_changing_members(members: Collection[str], first_members: Collection[str], kind: str) -> dict[str, Name]:
    """Return the process that each member of a cluster with these founders is. May raise `ConfigError`."""
    if members and f"{kind}0" not in first_members and all(_match_name(text, (kind,)) for text in members):
        founders = [parse_name(text, (kind,), "founders") for text in first_members]
    else:
        founders = list(number_members(first_members, (kind,), "founders").values())
    texts: dict[Name, str] = {}
    for text in members:
        if (name := find_member(text, founders)) is None:
            raise ConfigError(f"members: invalid node name {text!r}; expected {describe_valid_names(founders)}")
        if (other := texts.setdefault(name, text)) != text:
            raise ConfigError(f"members: {other} and {text} map to the same member number; rename the new node")
    return {text: name for name, text in texts.items()}


def name_addresses(entries: Iterable[object]) -> dict[str, str]:
    """Convert a list of members to a table. An entry is `NAME=HOST:PORT`, or `HOST:PORT` to name it after its host."""
    members: dict[str, str] = {}
    for position, entry in enumerate(entries, 1):
        name, _, address = (part.strip() for part in str(entry).rpartition("="))
        if not name:
            host = _parse_host(address)
            if not host or _parse_ip_address(host) is not None:
                shown = f"number {position}" if "@" in str(entry) else repr(entry)  # It may hold a password.
                raise ConfigError(f"members: invalid entry {shown}; expected NAME=HOST:PORT or HOSTNAME:PORT")
            name = _first_label(host)
        if name in members:
            raise ConfigError(f"members: {name} is listed twice; give each member a name, as in NAME=HOST:PORT")
        members[name] = address
    return members


def find_own_name(members: Mapping[str, str]) -> str:
    """Return the name of this node if the configuration does not state it, or raise `ConfigError`."""
    if name := os.environ.get("ONELEADER_NODE"):
        return name
    hosts = {name: _parse_host(address) for name, address in members.items()}
    own = socket.gethostname().lower()
    for matches in (
        [name for name in hosts if name in (own, _first_label(own))],
        [name for name, host in hosts.items() if own in (host, _first_label(host)) or host == _first_label(own)],
        # A sole member at another host's address is not this node, or every replica would lead a cluster of its own.
        [name for name, host in hosts.items() if len(hosts) == 1 and _is_loopback(host)],
    ):
        if len(matches) == 1:
            return matches[0]
    for name, address in members.items():  # An invalid address may be the reason why no member matches.
        try:
            parse_address(address)
        except AddressError as problem:
            raise ConfigError(f"members.{name}: {problem}") from None
    reason = f", and the host name {own!r} does not identify one of {', '.join(members)}" if members else ""
    raise ConfigError(f"missing required key `node`{reason}; set `node` or ONELEADER_NODE, or pass --node")


def _parse_host(address: str) -> str:
    try:
        return parse_address(address).host.lower()
    except AddressError:
        return ""


def _first_label(host: str) -> str:
    return host if _parse_ip_address(host) is not None else host.partition(".")[0]


def _is_loopback(host: str) -> bool:
    address = _parse_ip_address(host)
    return host == "localhost" if address is None else address.is_loopback


def _parse_ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None
