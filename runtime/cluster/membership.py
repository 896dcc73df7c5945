"""Add and remove members while the cluster runs, if the spec supports it.

Such a spec has a variable that starts as `founders`, and inputs `add(KIND)` and `remove(KIND)` that the leader takes
when it is safe. The node that is asked for a change repeats the request until the leader has made the change and a
quorum has heard of it. Nothing is lost if the leader dies partway, and an abandoned request leaves the cluster with
either the old members or the new ones.

Addresses are not part of the protocol. Nodes gossip and persist them, and the last writer wins.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, Protocol

import msgspec

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.process import Name, Process
from oneleader.runtime.replica import Replica
from oneleader.runtime.storage import DurableStore, StorageError
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address

ROW: Final = "where members are"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
ADD, REMOVE = "add", "remove"
RETRY_SECONDS = 0.1
"""Seconds between two requests for a change that has not been made yet."""
MAX_MEMBER_NUMBER = 999
"""The highest number in a member's name."""
MIN_MEMBERS = 2
"""The fewest members that a removal may leave, because it needs a quorum without the leaving member."""
STATUS_REPORT_SECONDS = 3.0
"""Seconds after which the requester receives a report of what the change is waiting for."""
WRITE_POLL_SECONDS = 0.005
FAREWELL_SECONDS = 1.0
"""Seconds for which a removed member still receives messages."""

log = logging.getLogger("oneleader")


class MemberAddress(msgspec.Struct, frozen=True, array_like=True):
    """A member's address as of `since`, in nanoseconds since the Unix epoch. None if the member has left."""

    kind: str
    number: int
    address: str | None
    since: int


class AddressBook(msgspec.Struct, frozen=True, array_like=True, tag="places"):
    """The addresses that a node stores and sends to its peers."""

    known: tuple[MemberAddress, ...]


class ChangeRequest(msgspec.Struct, frozen=True, array_like=True, tag="wish"):
    """A request for a membership change, which is sent to all peers."""

    number: int
    stays: bool
    """True to add the member, and False to remove it."""


class ChangeConfirmation(msgspec.Struct, frozen=True, array_like=True, tag="granted"):
    """The leader's confirmation that a change has been made and that a quorum knows of it."""

    number: int
    stays: bool


NOTES = msgspec.msgpack.Decoder(AddressBook | ChangeRequest | ChangeConfirmation)
PLACES = msgspec.msgpack.Decoder(AddressBook)


class MembershipChangeError(Exception):
    """The requested membership change is not possible. The message says why."""


class MembershipTransport(Protocol):
    """The part of the transport that membership changes use."""

    def add(self, peer: Name, where: Address) -> None: ...

    def drop(self, peer: Name) -> None: ...

    def trouble(self, peer: Name) -> str | None: ...


def lets_members_change(process: Process[Any, Any]) -> bool:
    """Return whether the spec has the variable and the inputs that membership changes need."""
    signature = ((process.kind,),)
    inputs = process.arguments
    return process.founders is not None and inputs.get(ADD) == signature and inputs.get(REMOVE) == signature


def restore_addresses(
    fields: Mapping[str, bytes], addresses: dict[Name, Address], me: Name
) -> dict[Name, MemberAddress]:
    """Return the member addresses in the stored `fields`, and let them override the configured `addresses` in place."""
    known = (
        {Name(entry.kind, entry.number): entry for entry in PLACES.decode(fields[ROW]).known} if ROW in fields else {}
    )
    for name, entry in known.items():
        if name != me:
            _apply_address(addresses, name, entry)
    return known


def _apply_address(addresses: dict[Name, Address], name: Name, entry: MemberAddress) -> None:
    if entry.address is None:
        addresses.pop(name, None)
    else:
        addresses[name] = parse_address(entry.address)


def _is_valid_entry(entry: MemberAddress) -> bool:
    try:
        _apply_address({}, Name(entry.kind, entry.number), entry)
    except AddressError:
        return False
    return 0 <= entry.number < MAX_MEMBER_NUMBER


def _format_members(members: Iterable[Name]) -> str:
    return ", ".join(map(str, sorted(members)))


def _describe_plan(change: str, members: set[Name]) -> str:
    return f"{change}: the members will be {_format_members(members)}"


class MembershipManager:
    """One node's manager of membership changes. Use it only from the node's event loop.

    `tell` sends a note to all peers, and `hand_over` makes this node step down. `everyone` is shared with the replica,
    and is updated as members join and leave.
    """

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: MembershipTransport,
        store: DurableStore,
        known: dict[Name, MemberAddress],
        everyone: dict[str, frozenset[int]],
        tell: Callable[[bytes], None],
        hand_over: Callable[[], None],
    ) -> None:
        self._settings, self._replica, self._transport, self._store = settings, replica, transport, store
        self._known, self._everyone = known, everyone
        self._tell, self._hand_over = tell, hand_over
        self._changed_at = 0.0
        self._awaited: dict[ChangeConfirmation, asyncio.Event] = {}

    # Public API

    def members(self) -> tuple[Name, ...]:
        """Return the current members, as far as this node knows."""
        numbers: frozenset[int] = getattr(self._replica.state, self._replica.process.founders or "")
        return tuple(Name(self._settings.me.kind, number) for number in sorted(numbers))

    def count_nodes(self) -> int:
        """Return how many nodes are or have been part of the cluster, as far as this node knows."""
        kind = self._settings.me.kind
        names = (*self._known, *self.members())
        return len({*self._settings.founders, *self._everyone[kind], *(name.number for name in names)})

    async def add(
        self,
        name: str,
        address: str | None = None,
        notify: Callable[[str], None] = lambda _: None,
        instead_of: str | None = None,
    ) -> None:
        """Add a member, and wait until it is running, has caught up and has joined.

        Args:
            name: The new member, such as `node4`.
            address: Its `host:port`. Required if it is not known yet.
            notify: Called with progress messages about what will be done and what is being waited for.
            instead_of: A stopped member that the new one replaces, and whose address it may reuse.

        Raises:
            MembershipChangeError: The name or address is invalid or in use, or this node has failed.
        """
        member = self._parse_name(name)
        replaced = None if instead_of is None else self._parse_name(instead_of)
        self._check_not_failed()
        if replaced is not None and replaced not in self.members() and member not in self.members():
            raise MembershipChangeError(
                f"{replaced} is not a member according to this node, which knows {_format_members(self.members())}"
            )
        if address is not None:
            try:
                where = parse_address(address)
            except AddressError as problem:
                raise MembershipChangeError(str(problem)) from None
            owner = next(
                (other for other, other_address in self._settings.addresses.items() if other_address == where), member
            )
            if owner == replaced == self._settings.me:
                raise MembershipChangeError(
                    f"{replaced} is the node that you asked, and it is still running at {where}: stop it, and ask "
                    "another node"
                )
            if owner == replaced and self._is_reachable(owner):
                raise MembershipChangeError(
                    f"{replaced} is still running at {where}: stop it, and start {member} there first"
                )
            old_address = self._settings.addresses.get(member, where)
            if member in self.members() and old_address != where:
                if member == self._settings.me or self._is_reachable(member):
                    raise MembershipChangeError(
                        f"{member} is already a member and is running at {old_address}: to move it, stop it there first"
                    )
                notify(f"moving {member} from {old_address} to {where}")
            if owner == replaced or (owner != member and self._is_gone(owner)):
                self._set_address(owner, None)
            elif owner != member:
                raise MembershipChangeError(f"{where} is the address of {owner}: remove or replace that member first")
            self._set_address(member, str(where))
            await self._wait_until_written()
        elif member not in self._settings.addresses:
            raise MembershipChangeError(f"the address of {member} is unknown: pass it as HOST:PORT")
        notify(_describe_plan(f"adding {member}", {*self.members(), member}))
        confirmation = self._replica.process.confirmation
        if (
            confirmation is not None
            and not confirmation.unmet
            and (unmet := confirmation.find_unmet(self.count_nodes()))
        ):
            notify(f"one leader at a time is not guaranteed: counting former members, it is not proved that {unmet}")
        await self._request_change(member, stays=True, told=notify)

    async def remove(self, name: str, notify: Callable[[str], None] = lambda _: None) -> None:
        """Remove a member, which does not have to be running.

        Args:
            name: The member to remove.
            notify: Called with progress messages.

        Raises:
            MembershipChangeError: The name is invalid, too few members would remain, or this node has failed.
        """
        member = self._parse_name(name)
        self._check_not_failed()
        remaining = set(self.members()) - {member}
        is_member = member in self.members()
        if is_member and len(remaining) < MIN_MEMBERS:
            raise MembershipChangeError(
                f"removing {member} would leave too few members to hold an election: add a member first"
            )
        notify(
            _describe_plan(
                f"removing {member}" if is_member else f"{member} is not a member according to this node", remaining
            )
        )
        await self._request_change(member, stays=False, told=notify)
        if self._is_reachable(member):  # it learns of its removal last, and never once its address is forgotten
            await asyncio.sleep(FAREWELL_SECONDS)
        self._set_address(member, None)
        await self._wait_until_written()

    async def _wait_until_written(self) -> None:
        """Wait until the addresses are on disk. Raise `MembershipChangeError` if that write has failed."""
        while self._replica.is_writing and self._replica.failure is None:
            await asyncio.sleep(WRITE_POLL_SECONDS)
        self._check_not_failed()

    def _is_reachable(self, member: Name) -> bool:
        return member in self._settings.peers and self._transport.trouble(member) is None

    def _is_gone(self, member: Name) -> bool:
        """Return whether `member` is an unreachable non-member, which either never joined or has left."""
        return (
            member != self._settings.me and member not in self.members() and self._transport.trouble(member) is not None
        )

    def _check_not_failed(self) -> None:
        if self._replica.failure is not None:
            raise MembershipChangeError(f"{self._settings.me} has failed, so ask another node: {self._replica.failure}")

    def _parse_name(self, text: str) -> Name:
        kind = self._settings.me.kind
        number = text.removeprefix(kind)
        if not text.startswith(kind) or not number.isdecimal() or not number.isascii() or number.startswith("0"):
            raise MembershipChangeError(f"invalid member name {text!r}: expected {kind}1, {kind}2 and so on")
        if len(number) > len(str(MAX_MEMBER_NUMBER)):
            raise MembershipChangeError(
                f"{text}: member numbers go up to {MAX_MEMBER_NUMBER}; use the next number that has never been used"
            )
        return Name(kind, int(number) - 1)

    async def _request_change(self, member: Name, *, stays: bool, told: Callable[[str], None]) -> None:
        confirmation = ChangeConfirmation(member.number, stays)
        granted = self._awaited.setdefault(confirmation, asyncio.Event())
        granted.clear()
        loop = asyncio.get_running_loop()
        report_at = loop.time() + STATUS_REPORT_SECONDS
        while not granted.is_set():
            self._check_not_failed()
            wish = ChangeRequest(member.number, stays)
            self._grant(wish)
            self._tell(msgspec.msgpack.encode(wish))
            if loop.time() >= report_at:
                report_at = loop.time() + 10 * STATUS_REPORT_SECONDS
                told(self._describe_wait(member, stays=stays))
            try:
                async with asyncio.timeout(RETRY_SECONDS):
                    await granted.wait()
            except TimeoutError:
                pass

    def _describe_wait(self, member: Name, *, stays: bool) -> str:
        """Describe what a pending change may be waiting for."""
        trouble = self._transport.trouble(member) if stays and member in self._settings.peers else None
        if trouble is not None:
            return f"{member} must be running before it can join: {trouble}"
        if stays:
            return f"waiting for a leader, and for {member} to catch up"
        return f"waiting for a leader, and for a majority of the members other than {member} to respond"

    # Notes from peers

    def strangers(self) -> frozenset[Name]:
        """Return the names of the nodes that may have joined without this node's knowledge.

        Address updates are accepted from them, because all the peers that this node knows may have left in the
        meantime.
        """
        me = self._settings.me
        return frozenset(Name(me.kind, number) for number in range(MAX_MEMBER_NUMBER)) - {me, *self._known}

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection."""
        return msgspec.msgpack.encode(AddressBook(tuple(self._known.values())))

    def handle_note(self, text: bytes) -> None:
        """Handle a note from a peer, ignoring notes of other types."""
        try:
            note = NOTES.decode(text)
        except (msgspec.MsgspecError, ValueError):
            return
        match note:
            case AddressBook(known):
                self._merge_addresses(known)
            case ChangeRequest():
                self._grant(note)
            case ChangeConfirmation():
                if note == ChangeConfirmation(self._settings.me.number, stays=False):
                    log.warning("%s was removed from the cluster and should be stopped", self._settings.me)
                if note in self._awaited:
                    self._awaited[note].set()

    def _grant(self, wish: ChangeRequest) -> None:
        """Make the requested change if this node is leader and the spec allows it, and confirm it once it is done."""
        replica, me = self._replica, self._settings.me
        if replica.leading() is None:  # a deposed leader may have an outdated member list
            return
        if (Name(me.kind, wish.number) in self.members()) != wish.stays:
            if wish.number == me.number:  # the next leader removes this node
                self._hand_over()
                return
            if wish.stays and Name(me.kind, wish.number) not in self._settings.addresses:
                return
            self._everyone[me.kind] |= {wish.number}  # a member that is gone may have no address left
            requested_at = asyncio.get_running_loop().time()
            if replica.ask(ADD if wish.stays else REMOVE, wish.number):
                self._changed_at = requested_at
        elif replica.heard_since(self._changed_at):
            granted = ChangeConfirmation(wish.number, wish.stays)
            self._tell(msgspec.msgpack.encode(granted))
            if granted in self._awaited:
                self._awaited[granted].set()

    # Member addresses

    def _set_address(self, member: Name, address: str | None) -> None:
        """Set a member's address, with a timestamp that wins even if the previous writer's clock is ahead."""
        since = max(time.time_ns(), self._known[member].since + 1 if member in self._known else 0)
        self._merge_addresses((MemberAddress(member.kind, member.number, address, since),))

    def _merge_addresses(self, entries: Iterable[MemberAddress]) -> None:
        """Merge the entries that are newer than the known ones, persist them, and pass them on."""
        me = self._settings.me
        updates: dict[Name, MemberAddress] = {}
        for entry in entries:
            name = Name(entry.kind, entry.number)
            previous = self._known.get(name)
            if entry.kind == me.kind and (previous is None or previous.since < entry.since) and _is_valid_entry(entry):
                updates[name] = self._known[name] = entry
        if not updates:
            return
        try:
            self._store.store({ROW: self.greeting()})
        except StorageError as problem:
            self._replica.stop(problem)
            return
        addresses = self._settings.addresses
        for name in updates.keys() - {me}:
            old_address = addresses.get(name)
            _apply_address(addresses, name, updates[name])
            if addresses.get(name) != old_address:
                self._transport.drop(name)
                if name in addresses:
                    self._transport.add(name, addresses[name])
        self._everyone.update(self._settings.everyone)
        self._tell(msgspec.msgpack.encode(AddressBook(tuple(updates.values()))))
