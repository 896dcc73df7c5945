"""Validate the configured values of a spec's `given` constants, and pass them to a process."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.protocol.process import Everyone, Given, Name, Process

GivenValue = bool | int | str
GivenValues = dict[str, dict[Name, GivenValue]]
"""The value of each constant for each member that has it."""


def parse_given(
    tables: Mapping[str, Mapping[str, GivenValue]], members: Mapping[str, Name], kinds: Mapping[str, Process[Any, Any]]
) -> GivenValues:
    """Return the values in the `[given]` tables, or raise `ConfigError` unless they are as the spec declares."""
    constants = sorted({constant for member in members.values() for constant in kinds[member.kind].given})
    for constant in tables:
        if constant not in constants:
            declared = ", ".join(constants) or "none"
            raise ConfigError(f"given.{constant}: the spec has no such `given` constant; it declares {declared}")
    return {constant: _parse_table(constant, tables.get(constant, {}), members, kinds) for constant in constants}


def check_assumptions(process: Process[Any, Any], everyone: Everyone, *, has_constants: bool) -> None:
    """Raise `ConfigError` unless a cluster satisfies the spec's assumptions, outside which nothing was verified."""
    for name, text in process.assumptions.items():
        if process.meets_assumption is None or not process.meets_assumption(everyone, name):
            subject = "given: the members and their constants" if has_constants else "members: the members"
            raise ConfigError(
                f"{subject} violate the spec's assumption `{name}` ({text}). "
                "Change the configuration, or weaken the assumption and verify the spec again"
            )


def _parse_table(
    constant: str, table: Mapping[str, GivenValue], members: Mapping[str, Name], kinds: Mapping[str, Process[Any, Any]]
) -> dict[Name, GivenValue]:
    owners = {text: member for text, member in members.items() if constant in kinds[member.kind].given}
    for text in table:
        if text not in owners:
            raise ConfigError(f"given.{constant}: {text!r} is not one of {', '.join(owners)}")
    values: dict[Name, GivenValue] = {}
    for text, member in sorted(owners.items(), key=lambda entry: entry[1]):
        declared = kinds[member.kind].given[constant]
        if text not in table:
            raise ConfigError(
                f"given.{constant}: {text} has no value; under [given.{constant}], set every member to "
                f"{_describe_values(declared)}"
            )
        value = table[text]
        if not _accepts(declared, value):
            raise ConfigError(
                f"given.{constant}.{text}: invalid value {value!r}; expected {_describe_values(declared)}"
            )
        for other, other_value in values.items():
            if declared.distinct and (other.kind, other_value) == (member.kind, value):
                raise ConfigError(f"given.{constant}: {other} and {member} both have {value!r}, but must be distinct")
        values[member] = value
    return values


def _accepts(declared: Given, value: GivenValue) -> bool:
    match declared.values:
        case range() as numbers:
            return type(value) is int and value in numbers
        case frozenset() as words:
            return value in words
        case _:
            return isinstance(value, bool)


def _describe_values(declared: Given) -> str:
    match declared.values:
        case range() as numbers:
            return f"an integer from {numbers.start} to {numbers.stop - 1}"
        case frozenset() as words:
            return f"one of {', '.join(sorted(words))}"
        case _:
            return "true or false"


def bind_given(process: Process[Any, Any], values: GivenValues, me: Name) -> Process[Any, Any]:
    """Return `process` with the constants of `me` in its initial state."""
    if not process.given:
        return process
    own = {constant: values[constant][me] for constant in process.given}
    return replace(process, initial=lambda everyone: msgspec.structs.replace(process.initial(everyone), **own))
