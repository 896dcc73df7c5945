"""Validate the values with which a node rejoins. The proof of rejoining covers every value of a variable's type."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

import msgspec

from oneleader.runtime.protocol.process import Name, Named, Process


def parse_values(
    process: Process[Any, Any], members: Iterable[Name], values: Mapping[str, object], supplied: Collection[str] = ()
) -> dict[str, Any]:
    """Convert values from the form in which `/status` shows them to the form that the state has.

    The `supplied` variables need no value.

    Raises:
        ValueError: A variable is missing or unknown, or a value does not have its variable's type.
    """
    assert process.rejoining is not None
    rejoining = process.rejoining
    ranges = {
        name: allowed
        for name, allowed in rejoining.restored.items()
        if name in values or name not in (*rejoining.optional, *supplied)
    }
    return convert_values(process, members, values, ranges, rejoining.list_requested())


def convert_values(
    process: Process[Any, Any],
    members: Iterable[Name],
    values: Mapping[str, object],
    ranges: Mapping[str, range | None],
    requested: Iterable[str],
) -> dict[str, Any]:
    """Convert a value for exactly the variables in `ranges`, as `parse_values` does. An error names the `requested`."""
    problems = [f"`{name}` is missing" for name in ranges if name not in values]
    problems += [f"`{name}` is not one of them" for name in values if name not in ranges]
    if problems:
        raise ValueError(f"expected a value for each of these variables: {', '.join(requested)}; {problems[0]}")
    numbers = {str(member): member.number for member in sorted(members)}
    types = {field.name: field.type for field in msgspec.structs.fields(process.state_type)}
    parsed = {}
    for name, allowed in ranges.items():
        try:
            parsed[name] = msgspec.convert(_replace_names(values[name], process.names.get(name), numbers), types[name])
            _check_range(parsed[name], allowed)
        except (ValueError, msgspec.ValidationError) as problem:
            raise ValueError(f"{name}: invalid value {values[name]!r} ({problem})") from None
    return parsed


def _replace_names(value: object, named: Named | None, numbers: Mapping[str, int]) -> object:
    if named is None or value is None:
        return value
    if isinstance(named, tuple):
        if not isinstance(value, Mapping) or value.keys() != numbers.keys():
            raise ValueError(f"expected a map with the keys {', '.join(numbers)}")
        return [_replace_names(value[key], named[1], numbers) for key in numbers]
    if isinstance(value, list | tuple | set | frozenset):
        return [_replace_names(item, named, numbers) for item in value]
    if not isinstance(value, str) or value not in numbers:
        raise ValueError(f"the members are {', '.join(numbers)}")
    return numbers[value]


def _check_range(value: object, allowed: range | None) -> None:
    for item in value if isinstance(value, tuple) else (value,):
        if allowed is not None and isinstance(item, int) and not allowed.start <= item < allowed.stop:
            raise ValueError(f"expected a number from {allowed.start} to {allowed.stop - 1}")
