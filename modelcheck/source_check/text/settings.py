"""Define what a spec assumes about the network, faults and time, and which models its checks stand for."""

import math
from collections.abc import Collection
from fractions import Fraction
from itertools import product
from typing import NamedTuple

from oneleader.modelcheck.source_check.text.declarations import Declarations
from oneleader.modelcheck.source_check.text.process_types import find_fitting_kinds
from oneleader.spec import syntax

NETWORK_FAULTS = frozenset({"loss", "duplication", "reordering"})
MILLISECONDS = {"ms": 1, "s": 1_000, "min": 60_000}


class Fault(NamedTuple):
    """A fault, the most times that it occurs, and the process type that it is limited to."""

    name: str
    up_to: int | None
    kind: str | None


class Timing(NamedTuple):
    """The settings of `timed`. Durations are in milliseconds, and None means unbounded."""

    tick: int
    drift: Fraction
    offset: int
    delay: int | None
    pause: int | None
    free: frozenset[str]


class Row(NamedTuple):
    """One line of a check. `bounds` holds the process type, the variable or part, and the limit."""

    sizes: frozenset[tuple[int, ...]]
    bounds: frozenset[tuple[str, str, int]]
    channel: int | None
    without: frozenset[str]
    founders: int | None


def to_milliseconds(duration: syntax.Duration) -> int:
    return duration.amount * MILLISECONDS[duration.unit.text]


def read_timer(timer: syntax.TimerMember) -> tuple[int, int]:
    """Return the shortest and the longest duration of a timer in milliseconds."""
    return to_milliseconds(timer.low), to_milliseconds(timer.high or timer.low)


def read_network(spec: Declarations) -> frozenset[str]:
    """Return the faults of the network. By default, it has all of them."""
    declared = [{word.text for word in item.words} for item in spec.select(syntax.NetworkItem)]
    return NETWORK_FAULTS.intersection(*declared)


def read_faults(spec: Declarations) -> list[Fault]:
    parts = (part for item in spec.select(syntax.FaultsItem) for part in item.faults)
    return [Fault(" ".join(map(str, part.words)), part.up_to, part.kind.text if part.kind else None) for part in parts]


def read_fairness(spec: Declarations) -> frozenset[str]:
    parts = (part for item in spec.select(syntax.FairnessItem) for part in item.assumptions)
    return frozenset(" ".join(map(str, part.words)) for part in parts)


def read_timing(spec: Declarations) -> Timing | None:
    """Return the settings of `timed`, or None. The default tick is the greatest common divisor of all durations."""
    items = spec.select(syntax.TimedItem)
    if not items:
        return None
    values = [(part.word.text, part.value) for part in items[0].parts]
    lengths = {word: to_milliseconds(value) for word, value in values if isinstance(value, syntax.Duration)}
    drift = next((Fraction(*value) for _, value in values if isinstance(value, tuple)), Fraction(0))
    free = frozenset(value.text for _, value in values if isinstance(value, syntax.Word))
    timers = (timer for of_kind in spec.timers.values() for name, timer in of_kind.items() if name not in free)
    tick = lengths.get("tick") or math.gcd(*lengths.values(), *(end for timer in timers for end in read_timer(timer)))
    return Timing(tick or 1, drift, lengths.get("offset", 0), lengths.get("delay"), lengths.get("pause"), free)


def can_happen(name: str, kind: str, faults: Collection[Fault]) -> bool:
    return any(fault.name == name and fault.kind in (None, kind) and fault.up_to != 0 for fault in faults)


def count_ticks(timer: syntax.TimerMember, timing: Timing, drifts: bool) -> tuple[int, int]:
    """Return the fewest and the most ticks of real time that a timer takes, rounded outward."""
    low, high = read_timer(timer)
    rate, offset = (timing.drift, timing.offset) if drifts else (Fraction(0), 0)
    shortest, longest = max(low - offset, 0) / (1 + rate), (high + offset) / (1 - rate)
    return math.floor(shortest / timing.tick), max(math.ceil(longest / timing.tick), 1)


def round_up(limit: int | None, timing: Timing) -> int | None:
    """Return the ticks of a `delay` or a `pause`."""
    return None if limit is None else math.ceil(Fraction(limit, timing.tick))


def read_row(spec: Declarations, row: syntax.CheckRow) -> Row:
    counts: dict[str, list[int]] = {kind: [] for kind in spec.kinds}
    bounds: set[tuple[str, str, int]] = set()
    without: set[str] = set()
    channel = founders = None
    for part in row.parts:
        if isinstance(part, syntax.ExcludedFaultPart):
            without.add(part.fault.text)
        elif isinstance(part, syntax.SizePart):
            kind = next((kind for kind in counts if str(part.kind) in (kind, f"{kind}s", f"{kind}es")), None)
            if kind is None:
                (founders,) = part.counts
            else:
                counts[kind] += part.counts
        elif part.kind is None and part.variable.text == "channel":
            channel = part.limit
        else:
            places = _list_bounded(spec, part) or _list_bounded_parameters(spec, part)
            bounds |= {(kind, name, part.limit) for kind, name in places}
    return Row(frozenset(product(*counts.values())), frozenset(bounds), channel, frozenset(without), founders)


def _list_bounded(spec: Declarations, bound: syntax.BoundPart) -> list[tuple[str, str]]:
    """Return the `nat` variables and parts that a bound names, as in `term`, `node.term` or `promised.round`."""
    is_kind = str(bound.kind) in spec.kinds
    name = f"{bound.kind}_{bound.variable}" if bound.kind and not is_kind else bound.variable.text
    return [
        (kind, variable + suffix)
        for kind in ([str(bound.kind)] if bound.kind and is_kind else spec.kinds)
        for variable, member in spec.variables[kind].items()
        for suffix, type_ in spec.list_parts(member.type)
        if name in (variable, variable + suffix) and holds_nat(type_)
    ]


def _list_bounded_parameters(spec: Declarations, bound: syntax.BoundPart) -> list[tuple[str, str]]:
    """Return the `nat` parameters and their parts that a bound such as `flushed.position` names."""
    return [
        (kind, f"{item.name}.{parameter.name}{suffix}")
        for item in spec.select(syntax.HandlerItem)
        if item.event == "input" and str(item.name) == str(bound.kind)
        for kind in find_fitting_kinds(spec)[id(item)]
        for parameter in item.parameters
        if isinstance(parameter, syntax.Parameter)
        for suffix, type_ in spec.list_parts(parameter.type)
        if bound.variable.text in (parameter.name.text, parameter.name.text + suffix) and holds_nat(type_)
    ]


def holds_nat(type_: syntax.TypeExpression) -> bool:
    if isinstance(type_, syntax.OptionOf | syntax.MapFrom):
        return holds_nat(type_.of if isinstance(type_, syntax.OptionOf) else type_.value)
    return isinstance(type_, syntax.NamedType) and type_.word.text == "nat"
