"""Choose the values of a spec's `given` constants for a cluster that has no configuration file."""

from collections.abc import Mapping, Sequence

from oneleader.modelcheck.semantics.initial_states import (
    Beginning,
    describe_cluster,
    find_violated_assumption,
    iter_candidates,
    make_consecutive_values,
    require_satisfiable,
)
from oneleader.runtime.configuration.given import GivenValue, GivenValues
from oneleader.runtime.protocol.process import Name
from oneleader.spec.protocol import GivenConstraint, Protocol, Variable
from oneleader.spec.types import BoolType, EnumType, IntType, NatType, Value

MAX_NAT = 2**63 - 1


class GivenValuesError(Exception):
    """The values are not valid for the spec."""


def choose_given_values(
    protocol: Protocol,
    sizes: tuple[int, ...],
    lists: Mapping[str, str],
    limits: Mapping[str, int] | None = None,
    smaller: Sequence[tuple[int, ...]] = (),
) -> Beginning:
    """Return a value of each constant for each process, such that the spec's assumptions hold.

    Args:
        protocol: The spec.
        sizes: The number of processes of each type.
        lists: The comma-separated values of some constants. The other constants get consecutive values, unless an
            assumption rules those out.
        limits: The largest value of the `nat` constants that have a bound.
        smaller: Further sizes, which take the first values of each constant and must satisfy the assumptions too.

    Raises:
        GivenValuesError: A name or a value is invalid, a list has the wrong length, or an assumption is violated.
        SpecError: No values satisfy the assumptions for one of the sizes.
    """
    limits = limits or {}
    fixed = parse_given_lists(protocol, sizes, lists, limits)
    first = []
    for (kind, name), values in make_consecutive_values(protocol, sizes):
        variable = protocol.kind(kind).variable(name)
        if name in limits and isinstance(variable.type, NatType):
            values = tuple(number % (limits[name] + 1) for number in range(len(values)))
        values = dict(fixed).get((kind, name), values)
        _require_distinct(variable, kind, values, "; allow more values, or use fewer processes")
        first.append(((kind, name), values))
    for each in (sizes, *smaller):
        require_satisfiable(protocol, each)
    problem = _describe_violation(protocol, (sizes, *smaller), tuple(first))
    if not problem:
        return tuple(first)
    if len(fixed) < len(first):
        for candidate in iter_candidates(protocol, sizes, fixed):
            if _is_within(protocol, candidate, limits) and not _describe_violation(
                protocol, (sizes, *smaller), candidate
            ):
                return candidate
    raise GivenValuesError(problem if lists else f"{problem}; choose other values with --given")


def parse_given_lists(
    protocol: Protocol, sizes: tuple[int, ...], lists: Mapping[str, str], limits: Mapping[str, int]
) -> Beginning:
    """Return the values of the constants in `lists`. The arguments and errors are those of `choose_given_values`."""
    constants = [
        (kind, size, item) for kind, size in zip(protocol.kinds, sizes, strict=True) for item in kind.variables
    ]
    declared = sorted({item.name for _, _, item in constants if item.given})
    for name in lists:
        if name not in declared:
            raise GivenValuesError(f"unknown constant `{name}`; the spec has {', '.join(declared) or 'none'}")
    assignment = []
    for kind, size, variable in constants:
        if variable.given and (name := variable.name) in lists:
            limit = limits.get(name, MAX_NAT)
            values = tuple(_parse_value(variable, word.strip(), limit) for word in lists[name].split(","))
            if len(values) != size:
                raise GivenValuesError(f"{name}: expected {size} values, one for each {kind.name}, not {len(values)}")
            _require_distinct(variable, kind.name, values)
            assignment.append(((kind.name, name), values))
    return tuple(assignment)


def _require_distinct(variable: Variable, kind: str, values: tuple[Value, ...], advice: str = "") -> None:
    if variable.given is GivenConstraint.DISTINCT and len(set(values)) < len(values):
        raise GivenValuesError(f"`{variable.name}` needs a distinct value for each of {len(values)} {kind}s{advice}")


def _is_within(protocol: Protocol, given: Beginning, limits: Mapping[str, int]) -> bool:
    return all(
        max(values) <= limits.get(name, MAX_NAT)
        for (kind, name), values in given
        if isinstance(protocol.kind(kind).variable(name).type, NatType)
    )


def _describe_violation(protocol: Protocol, all_sizes: Sequence[tuple[int, ...]], given: Beginning) -> str:
    """Say which assumption the first values violate for one of the sizes, or return an empty string."""
    for sizes in all_sizes:
        counts = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}
        own = tuple(((kind, name), values[: counts[kind]]) for (kind, name), values in given)
        if (violated := find_violated_assumption(protocol, sizes, own)) is not None:
            cluster = f"{describe_cluster(protocol, sizes)} with {describe_given_values(convert_for_nodes(own))}"
            place = f"{protocol.source.name}:{violated.span.line}"
            return f"a cluster of {cluster} violates the assumption `{violated.name}` ({place})"
    return ""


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


def format_given(given: Beginning) -> tuple[str, ...]:
    """Return the arguments of `--given` for some constants."""
    return tuple(f"{name}={','.join(map(_format_value, values))}" for (_, name), values in given)
