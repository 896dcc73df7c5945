"""Describe what is checked as one value, which combines the spec, a row of a check and the command line."""

from typing import NamedTuple

from oneleader.spec.fairness import Fairness
from oneleader.spec.protocol import Bound, Fault, Network, Protocol, Row, Timing
from oneleader.spec.types import Value


class Configuration(NamedTuple):
    """A cluster and its environment.

    An engine unpacks the whole tuple instead of reading some attributes. mypy then rejects an engine that does not know
    about a new part, and ruff rejects one that neither uses a part nor refuses it.

    Attributes:
        sizes: The number of processes of each type.
        founders: The number or the set of initial members, or None if all processes are.
        constants: The chosen values of `given` constants, by process type and name. The others take every value.
        channel: The capacity of a link, if the check states one.
    """

    sizes: tuple[int, ...]
    founders: int | frozenset[int] | None
    constants: tuple[tuple[tuple[str, str], tuple[Value, ...]], ...]
    network: Network
    faults: tuple[Fault, ...]
    fairness: Fairness | None
    timing: Timing | None
    bounds: tuple[Bound, ...]
    channel: int | None


def configure_row(protocol: Protocol, row: Row, sizes: tuple[int, ...]) -> Configuration:
    """Return the configuration that a row of a check describes for one size."""
    return Configuration(
        sizes=sizes,
        founders=row.founders,
        constants=(),
        network=row.network_of(protocol.network),
        faults=tuple(fault for fault in protocol.faults if fault.kind not in row.without),
        fairness=protocol.fairness,
        timing=protocol.timing,
        bounds=row.bounds,
        channel=row.channel,
    )


def format_restrictions(protocol: Protocol, row: Row) -> list[str]:
    """Return every part of a row except its sizes, as the text of a check."""
    count = len(row.founders) if isinstance(row.founders, frozenset) else row.founders
    founders = [] if count is None else [f"{count} founders"]
    excluded = sorted({*(kind.value for kind in row.without), *row.kept})
    return [*founders, *format_bounds(protocol, row), *(f"without {name}" for name in excluded)]


def format_bounds(protocol: Protocol, row: Row) -> list[str]:
    """Return the bounds of a row as the text of a check."""
    has_several_kinds = len(protocol.kinds) > 1
    bounds = dict.fromkeys(
        f"{f'{bound.kind}.' if has_several_kinds and not bound.is_on_input else ''}{bound.variable} <= {bound.limit}"
        for bound in row.bounds
    )
    return [*bounds] + ([] if row.channel is None else [f"channel <= {row.channel}"])
