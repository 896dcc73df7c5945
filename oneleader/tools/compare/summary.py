"""The default output of `compare`: a short table with the evidence for each row, and a recommendation.

The table has two parts, so that the fault tolerance can be printed while the simulations are still running.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.fault_tolerance.scenarios import ScenarioResult
from oneleader.modelcheck.proof.recovery.schedule import CAN_ELECT
from oneleader.modelcheck.search.verdict import Answer
from oneleader.tools.compare.as_table import NOTHING, wrap
from oneleader.tools.compare.commentary import list_warnings
from oneleader.tools.compare.number_format import (
    format_availability,
    format_count,
    format_crashes,
    format_size,
    format_time,
    join_words,
)
from oneleader.tools.compare.result import PROVED, Comparison, SizeResult
from oneleader.tools.compare.tolerance import SURVIVED
from oneleader.tools.compare.zones import Placement

TITLE_WIDTH = 23
MIN_COLUMN_WIDTH = 11


def format_tolerance(comparison: Comparison) -> Iterator[str]:
    """Yield the header and the rows that need no simulated election."""
    protocol, sizes, assumptions = comparison.protocol, comparison.of_sizes, comparison.assumptions
    checked = f"checked with {assumptions.within}" if assumptions.within else "checked"

    def describe_evidence(is_proved: Callable[[SizeResult], bool]) -> str:
        proved = [str(size.nodes) for size in sizes if is_proved(size)]
        if len(proved) == len(sizes):
            return "proved"
        return f"proved for {join_words(proved)}; otherwise {checked}" if proved else checked

    rows: list[tuple[str, Callable[[SizeResult], str], str]] = [
        (protocol.name, lambda size: format_size(protocol, size), "evidence"),
        ("quorum", lambda size: str(size.quorum.smallest or NOTHING) if size.quorum else NOTHING, "from the spec"),
        (
            "failures tolerated",
            lambda size: format_crashes(size.tolerance.largest, size.tolerance.is_exact),
            describe_evidence(lambda size: size.tolerance.is_proved),
        ),
        ("safety", _describe_safety, describe_evidence(lambda size: size.proof.status == PROVED)),
        (
            "availability",
            lambda size: format_availability(size.availability),
            f"assuming {100 * assumptions.each:.10g} % node uptime",
        ),
        (
            "write latency, mean",
            lambda size: format_time(size.writes.mean.value) if size.writes else NOTHING,
            "simulated",
        ),
    ]
    for title, cell, evidence in rows:
        yield _format_row(comparison, title, [cell(size) for size in sizes], evidence)


def format_conclusion(comparison: Comparison, width: int) -> Iterator[str]:
    """Yield the failover rows, the zones, the warnings and the recommendation."""
    elections = [size.elections for size in comparison.of_sizes]
    medians = [format_time(result.median.value) if result else NOTHING for result in elections]
    tails = [format_time(result.percentile_99.value) if result else NOTHING for result in elections]
    evidence = f"simulated, {comparison.assumptions.plan.trials:,} trials"
    yield _format_row(comparison, "failover time, p50", medians, evidence)
    yield _format_row(comparison, "failover time, p99", tails, evidence)
    if comparison.placements:
        yield "The table above ignores zones."
    for placement in comparison.placements:
        yield from ("", *format_placement(placement, width))
    paragraphs = [*(f"{warning}." for warning in list_warnings(comparison)), " ".join(_list_notes(comparison))]
    for paragraph in filter(None, (*paragraphs, recommend(comparison))):
        yield from ("", *wrap(paragraph, width))


def _format_row(comparison: Comparison, title: str, cells: Sequence[str], evidence: str) -> str:
    protocol = comparison.protocol
    widths = [
        max(MIN_COLUMN_WIDTH, len(format_size(protocol, size)), len(format_availability(size.availability)))
        for size in comparison.of_sizes
    ]
    columns = (cell.rjust(width) for cell, width in zip(cells, widths, strict=True))
    return "  ".join((title.ljust(max(TITLE_WIDTH, len(protocol.name))), *columns, f" {evidence}"))


def _describe_safety(size: SizeResult) -> str:
    if size.proof.status == PROVED or size.explored.answer is Answer.HOLDS:
        return "holds"
    return "see below" if size.explored.answer is Answer.VIOLATED else "unknown"


def _list_notes(comparison: Comparison) -> Iterator[str]:
    yield "A failure is tolerated if the other nodes can elect a leader from every reachable state."
    yield "That does not say how long the election takes."
    if comparison.any_number_goal is not None:
        goal = "elect a leader" + (
            "" if comparison.any_number_goal == CAN_ELECT else ", unless one of its nodes already leads"
        )
        yield f"A connected majority can always {goal} (proved for 2 or more nodes)."
    sizes = comparison.of_sizes
    reasons = {result.reason for size in sizes for result in size.tolerance.unknown}
    reasons |= {size.explored.reason for size in sizes if _describe_safety(size) == "unknown"}
    if reasons:
        yield f"Some results are unknown: {'; '.join(sorted(reasons)[:3])}. Try --time, --memory or other --bounds."
    yield "Use --verbose for partitions, message counts and confidence intervals."


def recommend(comparison: Comparison) -> str:
    """Return advice on the cluster size, or an empty string if the results do not support any."""
    sizes = sorted(comparison.of_sizes, key=lambda size: size.nodes)
    if len(sizes) < 2 or not all(size.tolerance.is_exact and _describe_safety(size) == "holds" for size in sizes):
        return ""
    if any(size.explored.answer is Answer.VIOLATED or size.tolerance.split_brain for size in sizes):
        return ""
    choices, remarks = [], []
    best: SizeResult | None = None
    for size in sizes:
        tolerated, name = size.tolerance.largest or 0, format_size(comparison.protocol, size)
        if tolerated > (best.tolerance.largest or 0 if best else 0):
            choices.append(f"{name} to tolerate {format_count(tolerated, 'failure')}")
            best = size
        elif best is not None:
            remarks.append(f"{name} tolerate no more failures than {best.nodes}.")
    if not choices:
        return "None of these sizes tolerates the failure of an arbitrary node."
    return " ".join((f"Recommendation: use {', or '.join(choices)}.", *remarks))


def format_placement(placement: Placement, width: int) -> Iterator[str]:
    layout, zones = placement.layout, placement.zones
    table = [
        [f"zones {layout}", *(f"zone {number}" for number in range(1, len(zones) + 1))],
        ["nodes", *(str(zone.nodes) for zone in zones)],
        ["zone is down", *(_describe_outcome(zone.loss) for zone in zones)],
        ["zone is cut off", *(_describe_outcome(zone.isolation) for zone in zones)],
        [
            "write latency, mean",
            *(format_time(zone.writes.mean.value) if zone.writes else NOTHING for zone in zones),
        ],
    ]
    for title, *cells in table:
        yield "  ".join((title.ljust(TITLE_WIDTH), *(cell.rjust(MIN_COLUMN_WIDTH) for cell in cells)))
    outcomes = {result.answer for zone in zones for result in (zone.loss, zone.isolation)}
    if placement.tolerates_any_zone:
        verdict = "This placement can elect a leader after the loss or isolation of any one zone."
    elif Survival.DOES_NOT in outcomes or any(len(zone.isolation.winners) > 1 for zone in zones):
        verdict = "This placement has a zone whose loss or isolation it does NOT tolerate."
    else:
        verdict = "It is unknown whether this placement tolerates the loss or isolation of any one zone."
    times = layout.round_trips if len(set(layout.round_trips)) > 1 else layout.round_trips[:1]
    round_trips = join_words([format_time(time) for time in times])
    yield from wrap(
        f"{verdict} Its availability is {format_availability(placement.availability)} if each zone is up "
        f"{100 * layout.uptime:.10g} % of the time. "
        f"Each write latency assumes that the leader is in that zone, with round trips of {round_trips} between zones.",
        width,
    )


def _describe_outcome(result: ScenarioResult) -> str:
    if result.answer in SURVIVED:
        return "split brain" if len(result.winners) > 1 else "tolerated"
    return "no leader" if result.answer is Survival.DOES_NOT else "unknown"
