"""Extend a passing check beyond its bounds by iterative deepening within a time budget.

Each bound is raised separately. The bounds take turns, and the cheapest goes first.
"""

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import NamedTuple

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL, configure
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Bound, Check, Fault, Protocol, Row
from oneleader.spec.typechecking.settings import MAX_SIZE

DEFAULT_GROWTH_FACTOR = 10.0
"""The assumed growth factor of the search time per increment, until two searches have been timed."""
MAX_OVERRUN_FACTOR = 2.0
"""A search is not started if its expected duration is at least this multiple of the remaining time."""


class RaisedLimit(NamedTuple):
    """A check row and its faults after one limit was raised."""

    description: str
    row: Row
    faults: tuple[Fault, ...]


Raise = Callable[[int], RaisedLimit]
"""A function that raises a bound by an increment, and returns its description, the new row and the new faults."""


class DimensionKind(Enum):
    NUMBER = auto()
    CHANNEL = auto()
    COUNT = auto()
    """A number of faults or of processes."""


@dataclass
class Dimension:
    """A bound that can be raised.

    `at` describes the number of processes with which it is raised. `seconds` holds the duration of each search so far,
    starting with the original check.
    """

    kind: DimensionKind
    name: str
    at: str
    higher: Raise
    seconds: list[float]
    reached: str
    """The highest bound for which the search was exhaustive."""
    ended: str = ""
    """The reason why the bound is no longer raised, or empty if it still can be."""

    @property
    def expected(self) -> float:
        """The expected duration of the next search in seconds, extrapolated from the previous ones."""
        if len(self.seconds) < 2:
            return self.seconds[-1] * DEFAULT_GROWTH_FACTOR
        return self.seconds[-1] * max(self.seconds[-1] / max(self.seconds[-2], 1e-3), 1.5)


@immutable
class DeepeningResult:
    """How far each bound of a check was raised, and the verdict with a violation if one was found."""

    check: str
    dimensions: tuple[Dimension, ...]
    violated: Verdict | None = None
    at: str = ""
    seconds: float = 0.0
    interrupted: bool = False


def raise_bounds(
    protocol: Protocol,
    base: Verdict,
    check: Check,
    options: Options,
    seconds: float,
) -> DeepeningResult:
    """Raise the bounds of a passing check, starting from its last row, for up to `seconds`.

    Liveness properties are not checked beyond the original bounds. A search that is running at the deadline is
    stopped; only the reconstruction of a counterexample may take longer.
    """
    start = time.monotonic()
    run = options.run.within(seconds)
    safety_only = replace(
        protocol, properties=tuple(item for item in protocol.properties if item.kind not in LIVENESS_KINDS)
    )
    if options.only is not None:
        options = replace(options, only=options.only | {FAILURE})  # Runtime errors are always checked.
    durations = [0.1 + item.outcome.seconds for item in base.explorations if item.outcome is not None]
    dimensions = tuple(iter_raisable_bounds(protocol, check.rows[-1], options, durations))

    def make_result(violated: Verdict | None = None, at: str = "", *, interrupted: bool = False) -> DeepeningResult:
        return DeepeningResult(check.name, dimensions, violated, at, time.monotonic() - start, interrupted)

    while True:
        remaining = run.seconds_left
        candidates = [
            dimension
            for dimension in dimensions
            if not dimension.ended and dimension.expected < remaining * MAX_OVERRUN_FACTOR
        ]
        if not candidates:
            return make_result()
        # The bounds take turns, because some can be raised forever at almost no cost.
        dimension = min(candidates, key=lambda candidate: (len(candidate.seconds), candidate.expected))
        bound, row, faults = dimension.higher(len(dimension.seconds))
        if max(row.sizes[0]) > MAX_SIZE:
            dimension.ended = "that is the largest supported size"
            continue
        search_options = replace(options.with_limits(seconds=remaining, run=run.labelled(bound)), faults=faults)
        dimension.ended = f"the search with {bound} did not finish"
        search_start = time.monotonic()
        try:
            verdict = run_check(safety_only, Check(bound, (row,)), search_options)
        except KeyboardInterrupt:
            return make_result(interrupted=True)
        except (EngineUnavailableError, SpecError) as problem:
            reason = problem.diagnostics[0].message if isinstance(problem, SpecError) else problem
            dimension.ended = f"{bound} cannot be searched: {reason}"
            continue
        dimension.seconds.append(time.monotonic() - search_start)
        if any(exploration.answer is Answer.VIOLATED for exploration in verdict.explorations):
            return make_result(verdict, bound)
        if verdict.is_interrupted:
            return make_result(interrupted=True)
        if any(exploration.answer is Answer.UNKNOWN for exploration in verdict.explorations):
            continue
        dimension.ended = ""
        dimension.reached = bound
        if dimension.kind is not DimensionKind.COUNT and not _is_bound_exceeded(dimension.kind, verdict):
            dimension.ended = "no run exceeds this bound"


def _is_bound_exceeded(kind: DimensionKind, verdict: Verdict) -> bool:
    """Return whether a channel bound or a numeric bound cut off any step.

    A bound on one number implies bounds on others, which are reported under their own names. So any numeric bound
    counts.
    """
    outcomes = (exploration.outcome for exploration in verdict.explorations if exploration.outcome is not None)
    reached = {name for outcome in outcomes for name in outcome.reached}
    links = {name for name in reached if is_channel_bound(name)}
    return bool(links if kind is DimensionKind.CHANNEL else reached - links)


def format_raised_bounds(result: DeepeningResult) -> Iterator[str]:
    """Yield the lines that report how far each bound was raised."""
    if result.violated is not None:
        yield f"  violated at {result.at}, beyond the bounds of check {result.check}"
        return
    until = "until interrupted" if result.interrupted else f"in {result.seconds:.0f} s"
    yield f"  raised each bound of check {result.check} separately {until}; the safety properties hold"
    default_reason = "" if result.interrupted else ": the next search would take too long"
    for dimension in result.dimensions:
        reason = f"; {dimension.ended}" if dimension.ended else ""
        if dimension.reached != dimension.name:
            yield f"    up to {dimension.reached}{dimension.at}{reason}"
        else:
            yield f"    no further than {dimension.name}{dimension.at}{reason or default_reason}"


# Dimensions ----------------------------------------------------------------------------------------------------------


def iter_raisable_bounds(protocol: Protocol, row: Row, options: Options, durations: list[float]) -> Iterator[Dimension]:
    """Yield the bounds of a row that can be raised.

    Numeric, channel and fault bounds are raised at the row's smallest size, where searches are cheapest. Process counts
    are raised from its largest size.
    """
    configuration = configure(protocol, row, row.sizes[0], options)
    network, faults = configuration.network, configuration.faults
    smallest, largest = (replace(row, sizes=(choose(row.sizes, key=sum),)) for choose in (min, max))
    kinds = zip(smallest.sizes[0], protocol.kinds, strict=True)
    at = ", with " + " and ".join(f"{size} {kind.name}{'' if size == 1 else 's'}" for size, kind in kinds)
    for position, bound in enumerate(row.bounds):
        name = _format_bound(bound, protocol)
        yield Dimension(
            DimensionKind.NUMBER,
            name,
            at,
            _make_bound_raiser(protocol, smallest, faults, position),
            [min(durations)],
            name,
        )
    if not network.is_growing_set:
        name = f"channel <= {row.channel or DEFAULT_CHANNEL}"
        yield Dimension(DimensionKind.CHANNEL, name, at, _make_channel_raiser(smallest, faults), [min(durations)], name)
    for position, fault in enumerate(faults):
        if fault.up_to is not None:
            yield Dimension(
                DimensionKind.COUNT,
                str(fault),
                at,
                _make_fault_raiser(smallest, faults, position),
                [min(durations)],
                str(fault),
            )
    for position, (size, kind) in enumerate(zip(largest.sizes[0], protocol.kinds, strict=True)):
        if size > 1:
            name = f"{size} {kind.name}s"
            yield Dimension(
                DimensionKind.COUNT,
                name,
                "",
                _make_size_raiser(largest, faults, position, kind.name),
                [durations[-1]],
                name,
            )


def _make_channel_raiser(row: Row, faults: tuple[Fault, ...]) -> Raise:
    def higher(increment: int) -> RaisedLimit:
        channel = (row.channel or DEFAULT_CHANNEL) + increment
        return RaisedLimit(f"channel <= {channel}", replace(row, channel=channel), faults)

    return higher


def _format_bound(bound: Bound, protocol: Protocol) -> str:
    owners = [kind for kind in protocol.kinds if any(variable.name == bound.variable for variable in kind.variables)]
    kind = f"{bound.kind}." if len(owners) > 1 else ""
    return f"{kind}{bound.variable} <= {bound.limit}"


def _make_bound_raiser(protocol: Protocol, row: Row, faults: tuple[Fault, ...], at: int) -> Raise:
    def higher(increment: int) -> RaisedLimit:
        bound = replace(row.bounds[at], limit=row.bounds[at].limit + increment)
        return RaisedLimit(
            _format_bound(bound, protocol),
            replace(row, bounds=(*row.bounds[:at], bound, *row.bounds[at + 1 :])),
            faults,
        )

    return higher


def _make_size_raiser(row: Row, faults: tuple[Fault, ...], at: int, kind: str) -> Raise:
    def higher(increment: int) -> RaisedLimit:
        sizes = row.sizes[0]
        size = sizes[at] + increment
        return RaisedLimit(f"{size} {kind}s", replace(row, sizes=((*sizes[:at], size, *sizes[at + 1 :]),)), faults)

    return higher


def _make_fault_raiser(row: Row, faults: tuple[Fault, ...], at: int) -> Raise:
    def higher(increment: int) -> RaisedLimit:
        before = faults[at]
        assert before.up_to is not None
        fault = replace(before, up_to=before.up_to + increment)
        return RaisedLimit(str(fault), row, (*faults[:at], fault, *faults[at + 1 :]))

    return higher
