"""Decide with which values of its other durable variables a node rejoins.

They come from a confirmation, except for a register's entry. That is the newest one in the answers of both rounds. A
leader that has counted an acknowledgement of the lost state has stored the entry, so it reports that in round 1. If it
has lost its own disk by then, its commit came before the end of round 1, and round 2 meets a node of that quorum.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from msgspec.structs import replace

from oneleader.runtime.cluster.rejoin.machine import Progress
from oneleader.runtime.cluster.rejoin.restored_values import parse_values
from oneleader.runtime.protocol.notes import Answer
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.register.entries import EncodedEntry, EntryCodec, contradicts
from oneleader.runtime.protocol.register.layout import find_restorable_layout, restores_itself


class Restoration:
    """What one node has been told about its lost data, and what it accepts from its peers."""

    def __init__(self, process: Process[Any, Any]) -> None:
        layout = find_restorable_layout(process)
        self._process, self.codec = process, None if layout is None else EntryCodec(process, layout)
        self.is_automatic = restores_itself(process)
        self.confirmed: Mapping[str, Any] | None = None
        """The values of the last confirmation, unless they were refused. They omit an entry that the peers supply."""
        self.refusal: str | None = None
        """Why the last confirmation was refused after the peers had answered."""
        self.entryless: set[Name] = set()
        """The peers whose latest answers had no entry, because their spec has other fields."""
        self._is_complete = True

    def parse(self, members: Iterable[Name], values: Mapping[str, object], *, from_peers: bool) -> dict[str, Any]:
        """Validate a confirmation. May raise `ValueError`."""
        if not from_peers:
            return parse_values(self._process, members, values)
        if self.codec is None:
            raise ValueError(f"{self._process.protocol} has no register, so the peers cannot supply its values")
        if typed := [name for name in self.codec.variables if name in values]:
            raise ValueError(f"omit `{typed[0]}`, because the peers supply it")
        return parse_values(self._process, members, values, supplied=self.codec.variables)

    def confirm(self, values: Mapping[str, Any]) -> None:
        self.confirmed, self.refusal, self._is_complete = values, None, True

    def find_typed(self, values: Mapping[str, Any] | None) -> EncodedEntry | None:
        """Return the entry among confirmed `values`, if they have one."""
        if self.codec is None or values is None or not values.keys() >= set(self.codec.variables):
            return None
        return self.codec.encode(values)

    @property
    def is_unaided(self) -> bool:
        """Whether a register that has begun to rejoin is restoring itself, without a confirmation."""
        return self.is_automatic and self.confirmed is None

    @property
    def needs_confirmation(self) -> bool:
        """Whether a register that has begun to rejoin cannot finish without a further confirmation."""
        if self.codec is None:
            return False
        if self.confirmed is None and not self.is_automatic:
            return True
        return bool(self.entryless) and self.find_typed(self.confirmed) is None

    def screen(self, sender: Name, reply: Answer) -> Answer:
        """Return `reply`, without its term if it must not count. A typed entry stands in for one that is missing."""
        if self.codec is None or reply.term is None:
            return reply
        if self.codec.decode(reply.entry) is not None:
            self.entryless.discard(sender)
            return reply if self.confirmed is not None or self.is_automatic else replace(reply, term=None)
        self.entryless.add(sender)
        if self.find_typed(self.confirmed) is None:
            return replace(reply, term=None)
        self._is_complete = False
        return replace(reply, entry=None)

    def conclude(self, result: Progress) -> Mapping[str, Any] | None:
        """Return the values to store, or None if the answers refute the confirmation, which is then discarded."""
        values, self.confirmed = self.confirmed or {}, None
        is_complete, self._is_complete = self._is_complete, True
        if self.codec is None:
            return values
        typed, newest = self.find_typed(values), result.entry
        if typed is not None and newest is None and typed[0] > result.term:
            self.refusal = f"{self.codec.format(typed)} contradicts the other members, who are in term {result.term}"
            return None
        if typed is not None and newest and contradicts(typed, newest, result.term, is_complete=is_complete):
            self.refusal = self.codec.describe_contradiction(typed, newest)
            return None
        return {**values, **(self.codec.decode(max(filter(None, (typed, newest)))) or {})}
