"""Choose the values of a spec's `given` constants for a simulated cluster, which has no configuration file."""

from __future__ import annotations

from collections.abc import Mapping

from oneleader.modelcheck.semantics.initial_states import Beginning, pick_given_values
from oneleader.runtime.given import GivenValue, GivenValues
from oneleader.runtime.process import Name
from oneleader.spec.protocol import GivenConstraint, Protocol, Variable
from oneleader.spec.types import BoolType, EnumType, IntType, Value

MAX_NAT = 2**63 - 1


class GivenValuesError(Exception):
    """The values are not valid for the spec."""


def choose_given_values(
    protocol: Protocol, sizes: tuple[int, ...], lists: Mapping[str, str], limits: Mapping[str, int] | None = None
) -> Beginning:
    """Return a value of each constant for each process.

    Args:
        protocol: The spec.
        sizes: The number of processes of each type.
        lists: The comma-separated values of some constants. The other constants get consecutive values.
        limits: The largest value of the `nat` constants that have a bound.

    Raises:
        GivenValuesError: A name or a value is invalid, or a list has the wrong length.
    """
    defaults = pick_given_values(protocol, sizes)
    declared = sorted({name for (_, name), _ in defaults})
    for name in lists:
        if name not in declared:
            raise GivenValuesError(f"unknown constant `{name}`; the spec has {', '.join(declared) or 'none'}")
    assignment = []
    for (kind, name), default in defaults:
        variable, limit = protocol.kind(kind).variable(name), (limits or {}).get(name, MAX_NAT)
        values = default
        if name in lists:
            values = tuple(_parse_value(variable, word.strip(), limit) for word in lists[name].split(","))
        elif limit < MAX_NAT and not isinstance(variable.type, BoolType | EnumType | IntType):
            values = tuple(number % (limit + 1) for number in range(len(default)))
        if len(values) != len(default):
            raise GivenValuesError(f"{name}: expected {len(default)} values, one for each {kind}, not {len(values)}")
        if variable.given is GivenConstraint.DISTINCT and len(set(values)) < len(values):
            advice = "" if name in lists else "; allow more values, or use fewer processes"
            raise GivenValuesError(f"`{name}` needs a distinct value for each of {len(values)} {kind}s{advice}")
        assignment.append(((kind, name), values))
    return tuple(assignment)


def _parse_value(variable: Variable, word: str, limit: int) -> Value:
    type_ = variable.type
    if isinstance(type_, BoolType | EnumType):
        words: dict[str, Value] = (
            {"true": True, "false": False} if isinstance(type_, BoolType) else {value: value for value in type_.values}
        )
        if word in words:
            return words[word]
        expected = f"one of {', '.join(words)}"
    else:
        low, high = (type_.low, type_.high) if isinstance(type_, IntType) else (0, limit)
        if word.removeprefix("-").isdecimal() and len(word) <= len(str(MAX_NAT)) + 1 and low <= int(word) <= high:
            return int(word)
        expected = f"an integer from {low} to {high}"
    raise GivenValuesError(f"{variable.name}: invalid value {word[:40]!r}; expected {expected}")


def convert_for_nodes(given: Beginning) -> GivenValues:
    """Return the values in the form in which a node's configuration holds them."""
    converted: GivenValues = {}
    for (kind, constant), values in given:
        for number, value in enumerate(values):
            assert isinstance(value, GivenValue)
            converted.setdefault(constant, {})[Name(kind, number)] = value
    return converted


def convert_for_json(given: GivenValues | None) -> dict[str, dict[str, GivenValue]]:
    """Return the value of each constant for each process, by their names."""
    return {
        constant: {str(name): value for name, value in values.items()} for constant, values in (given or {}).items()
    }


def describe_given_values(given: GivenValues) -> str:
    """Return the values in the syntax of `--given`, such as `priority=1,2,3 and witness=false,false,true`."""
    return " and ".join(f"{name}={','.join(map(_format_value, values.values()))}" for name, values in given.items())


def _format_value(value: GivenValue) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
