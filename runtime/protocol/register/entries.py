"""Carry a register's entry in the answers to a rejoining node, and compare it with the one that a person has typed."""

from collections.abc import Mapping
from typing import Any

import msgspec

from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.register.layout import Layout

EncodedEntry = tuple[int, int, bytes]
"""The term, the version and the encoded content of a register's entry. A newer entry is greater."""


class EntryCodec:
    """Converts between the durable variables of an entry and the form in which nodes exchange it."""

    def __init__(self, process: Process[Any, Any], layout: Layout) -> None:
        self.variables = layout.variables
        types = {field.name: field.type for field in msgspec.structs.fields(process.state_type)}
        self._types = {name: types[name] for name in self.variables[2:]}

    def encode(self, values: Mapping[str, Any]) -> EncodedEntry:
        term, version, *content = (values[name] for name in self.variables)
        return term, version, msgspec.msgpack.encode(content, order="deterministic")

    def read_state(self, state: object) -> EncodedEntry:
        return self.encode({name: getattr(state, name) for name in self.variables})

    def decode(self, entry: EncodedEntry | None) -> dict[str, Any] | None:
        """Return the variables of an entry, or None if it is missing or comes from a spec with other fields."""
        if entry is None:
            return None
        try:
            parts = zip(self._types.values(), msgspec.msgpack.decode(entry[2], type=list), strict=True)
            content = [msgspec.convert(part, type_) for type_, part in parts]
        except msgspec.MsgspecError, ValueError:
            return None
        return dict(zip(self.variables, (*entry[:2], *content), strict=True))

    def format(self, entry: EncodedEntry) -> str:
        return " ".join(f"{name}={value}" for name, value in (self.decode(entry) or {}).items())

    def describe_contradiction(self, typed: EncodedEntry, newest: EncodedEntry) -> str:
        return f"{self.format(typed)} contradicts the other members, whose newest entry is {self.format(newest)}"


def contradicts(typed: EncodedEntry, newest: EncodedEntry, term: int, *, is_complete: bool) -> bool:
    """Return whether no member can have held the `typed` entry before `newest` and `term` were collected.

    An older entry may have been overwritten since, and a newer one may be on a member that reported none, unless the
    collection `is_complete`. Only one write at a time is uncommitted, so at most one version is ever overwritten.
    """
    if typed[:2] == newest[:2]:
        return typed != newest
    return typed[0] > term or (is_complete and (typed > newest or typed[1] > newest[1] + 1))
