"""Keep track of the addresses of members that can change.

Addresses are not part of the protocol. Nodes gossip and persist them, and the last writer wins.
"""

import time
from collections.abc import Iterable, Mapping
from typing import Final

import msgspec

from oneleader.runtime.cluster.removals import Removals
from oneleader.runtime.configuration.member_names import MAX_MEMBER_NUMBER, HostName, find_member, label_name
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.protocol.notes import AddressBook, Departures, FounderAddresses, MemberAddress
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address
from oneleader.runtime.transport.tcp import TcpTransport

ROW: Final = "where members are"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""


PLACES = msgspec.msgpack.Decoder(AddressBook)


def restore_addresses(fields: Mapping[str, bytes], addresses: dict[Name, Address], me: Name) -> None:
    """Let the member addresses in the stored `fields` override the configured `addresses`, in place."""
    for entry in _load_entries(fields):
        if _get_name(entry) != me:
            _apply_address(addresses, entry)


def _load_entries(fields: Mapping[str, bytes]) -> tuple[MemberAddress, ...]:
    return PLACES.decode(fields[ROW]).known if ROW in fields else ()


def _apply_address(addresses: dict[Name, Address], entry: MemberAddress) -> None:
    if entry.address is None:
        addresses.pop(_get_name(entry), None)
    else:
        addresses[_get_name(entry)] = parse_address(entry.address)


class AddressKeeper:
    """Keeps one node's `settings.addresses`, its transport and `everyone`, which the replica shares, up to date."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: TcpTransport,
        store: DurableStore,
        removals: Removals,
        everyone: dict[str, frozenset[int]],
    ) -> None:
        self.known = {_get_name(entry): entry for entry in _load_entries(store.load())}
        self.everyone = everyone
        self._settings, self._replica, self._transport = settings, replica, transport
        self._store, self._removals = store, removals

    def find_names(self, numbers: Iterable[int]) -> tuple[Name, ...]:
        """Return the nodes with these numbers in order, with their host names if those are known."""
        settings, kind = self._settings, self._settings.me.kind
        named = (*settings.addresses, *(_get_name(entry) for entry in self.known.values()), *settings.founder_names)
        names = {name.number: name for name in named if name.kind == kind}
        return tuple(names.get(number, Name(kind, number)) for number in sorted(numbers))

    def list_strangers(self) -> frozenset[Name]:
        """Return the names of the nodes that may have joined without this node's knowledge.

        Address updates are accepted from them, because all the peers that this node knows may have left in the
        meantime. A removed node cannot know who has returned either.
        """
        me = self._settings.me
        known = () if self._removals.is_removed else self.known
        return frozenset(Name(me.kind, number) for number in range(MAX_MEMBER_NUMBER)) - {me, *known}

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection."""
        return msgspec.msgpack.encode(AddressBook(tuple(self.known.values())))

    def introduce_founders(self) -> bytes:
        """Return the note that lets a peer answer the founders which its own configuration omits."""
        addresses = self._settings.addresses
        founders = (name for name in self._settings.founder_names if name in addresses and name not in self.known)
        return msgspec.msgpack.encode(FounderAddresses({name.number: str(addresses[name]) for name in founders}))

    def add_founders(self, introduced: Mapping[int, str]) -> None:
        """Start calling the founders that have no address here, unless they have left or another node is there."""
        addresses = self._settings.addresses
        for name in self._settings.founder_names:
            if name in addresses or name in self.known or name.number in self._removals.departures.removed:
                continue
            entry = MemberAddress(name.kind, name.number, introduced.get(name.number, ""), since=0)
            if self._is_valid(entry) and entry.address not in {str(where) for where in addresses.values()}:
                self._apply(name, entry)
                self.everyone.update(self._settings.everyone)

    def set_address(self, member: Name, address: Address | None) -> None:
        """Set a member's address, with a timestamp that wins even if the previous writer's clock is ahead."""
        since = max(time.time_ns(), self.known[member].since + 1 if member in self.known else 0)
        host_name = member.label if isinstance(member, HostName) else ""
        self.merge((MemberAddress(*member, None if address is None else str(address), since, host_name),))

    def merge(self, entries: Iterable[MemberAddress]) -> None:
        """Merge the entries that are newer than the known ones, persist them, and pass them on."""
        updates: dict[Name, MemberAddress] = {}
        for entry in entries:
            previous = self.known.get(_get_name(entry))
            if (previous is None or previous.since < entry.since) and self._is_valid(entry):
                updates[_get_name(entry)] = self.known[_get_name(entry)] = entry
        if not updates:
            return
        try:
            self._store.store({ROW: self.greeting()})
        except StorageError as problem:
            self._replica.stop(problem)
            return
        for name, entry in updates.items():
            if name != self._settings.me:
                self._apply(name, entry)
        self.everyone.update(self._settings.everyone)
        self._transport.note(msgspec.msgpack.encode(AddressBook(tuple(updates.values()))))

    def _apply(self, name: Name, entry: MemberAddress) -> None:
        addresses = self._settings.addresses
        old = addresses.get(name)
        _apply_address(addresses, entry)
        if (new := addresses.get(name)) == old:
            return
        if new is None:
            self._transport.drop(name)
            if name.number in self._settings.founders:
                self._removals.record(Departures(founder_addresses=frozenset({(name.number, str(old))})))
        elif old is None:
            self._transport.add(name, new)
        else:
            self._transport.move(name, new)

    def _is_valid(self, entry: MemberAddress) -> bool:
        try:
            _apply_address({}, entry)
        except AddressError:
            return False
        if entry.host_name and find_member(entry.host_name, self._settings.founder_names) != _get_name(entry):
            return False
        return entry.kind == self._settings.me.kind and 0 <= entry.number < MAX_MEMBER_NUMBER


def _get_name(entry: MemberAddress) -> Name:
    return label_name(Name(entry.kind, entry.number), entry.host_name)
