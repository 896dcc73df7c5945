"""Give a spec's own constant for zones the values that a placement describes."""

import re
from collections.abc import Mapping, Sequence

from oneleader.given_values import GivenValuesError, format_given
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.sizing.compare.zones import Layout
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import GivenConstraint, Protocol, Variable
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import EnumType, IntType, NatType, Value

ZONE_NAME = re.compile(r"(^|_)(zone|az)(_id|_name)?$")


def derive_zone_values(
    protocol: Protocol, layout: Layout, stated: Mapping[str, str], current: Beginning, limits: Mapping[str, int]
) -> dict[str, str]:
    """Return the further values of `--given` that a placement needs.

    Args:
        protocol: A spec with one process type.
        layout: The placement.
        stated: The user's values of `--given`.
        current: The values of all constants without the placement, for at least as many nodes.
        limits: The largest value of the `nat` constants that have a bound.

    Raises:
        GivenValuesError: The spec reads a constant that the placement does not determine, or
            the user's values contradict the placement.
    """
    zones, derived, missing = layout.list_zones(), {}, {}
    for (kind, name), values in current:
        variable = protocol.kind(kind).variable(name)
        if not _count_reads(protocol, variable):  # Its values cannot change any result.
            continue
        is_zone, is_alike = _names_zone(variable), _groups_alike(values[: len(zones)], zones)
        labels = _list_labels(variable, len(layout.counts), limits) if is_zone else []
        if name in stated:
            if is_zone and not is_alike:
                raise GivenValuesError(
                    f"{name}={stated[name]} does not group the nodes as --zones {layout} does; the zones receive the "
                    "nodes in order"
                )
        elif len(labels) < len(layout.counts) or _has_special_values(protocol, variable):
            example = ",".join(labels[zone % len(labels)] for zone in zones) if labels else None
            missing[name] = f"{name}={example}" if example else format_given((((kind, name), values),))[0]
        elif not is_alike:
            derived[name] = ",".join(labels[zone] for zone in zones)
    if missing:
        names = " and ".join(f"`{name}`" for name in missing)
        options = " ".join(f"--given {value}" for value in missing.values())
        raise GivenValuesError(
            f"the figures depend on {names}, which --zones {layout} does not determine; the zones receive the nodes in "
            f"order, so pass one value for each node, as in {options}"
        )
    return derived


def _names_zone(variable: Variable) -> bool:
    is_label = variable.given is not GivenConstraint.DISTINCT and isinstance(
        variable.type, EnumType | IntType | NatType
    )
    return is_label and ZONE_NAME.search(variable.name) is not None


def _groups_alike(values: Sequence[Value], zones: Sequence[int]) -> bool:
    return len(set(values)) == len(set(zones)) == len(set(zip(values, zones, strict=True)))


def _list_labels(variable: Variable, count: int, limits: Mapping[str, int]) -> list[str]:
    """Return up to `count` values of a constant."""
    type_ = variable.type
    if isinstance(type_, EnumType):
        return list(type_.values[:count])
    low, high = (type_.low, type_.high) if isinstance(type_, IntType) else (0, limits.get(variable.name, count))
    return [str(number) for number in range(low, high + 1)[:count]]


def _has_special_values(protocol: Protocol, variable: Variable) -> bool:
    """Return whether it may matter which value a zone gets, and not only which nodes share one."""
    if isinstance(variable.type, EnumType):
        initial = (item.initial for kind in protocol.kinds for item in kind.variables if item.given is None)
        literals = (node.value for node in find_nodes(protocol, ir.Constant))
        return any(value in variable.type.values for value in (*initial, *literals))
    return _count_reads(protocol, variable) > _count_paired_reads(protocol, variable)


def _count_reads(protocol: Protocol, variable: Variable) -> int:
    return sum(read.variable == variable.name for read in find_nodes(protocol, ir.Read))


def _count_paired_reads(protocol: Protocol, variable: Variable) -> int:
    """Count the reads of a constant that only ask whether two nodes have the same value."""
    return 2 * sum(
        test.comparison in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT)
        and all(isinstance(side, ir.Read) and side.variable == variable.name for side in (test.left, test.right))
        for test in find_nodes(protocol, ir.Compare)
    )
