"""Format a protocol state for display, with processes named as they are in the configuration."""

from collections.abc import Iterable, Mapping
from typing import Any

from oneleader.runtime.protocol.process import Name, Named, Process


def display_state(
    process: Process[Any, Any], state: Any, members: Iterable[Name] = (), only: Iterable[str] | None = None
) -> dict[str, Any]:
    """Return the variables of `state` by name, with process numbers replaced by names, including in map keys."""
    labels = {member: str(member) for member in members}
    return {
        name: _replace_numbers(getattr(state, name), process.names.get(name), labels)
        for name in (state.__struct_fields__ if only is None else only)
    }


def _replace_numbers(value: Any, named: Named | None, labels: Mapping[Name, str]) -> Any:
    def label(kind: str, number: int) -> str:
        return labels.get(Name(kind, number)) or str(Name(kind, number))

    match named, value:
        case (None, _) | (_, None):
            return value
        case (keys, entries), tuple():
            return {label(keys, number): _replace_numbers(entry, entries, labels) for number, entry in enumerate(value)}
        case str(), frozenset():
            return [label(named, number) for number in sorted(value)]
        case str(), int():
            return label(named, value)
        case _:
            return value
