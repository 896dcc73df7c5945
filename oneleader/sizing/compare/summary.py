"""The default output of `compare`: a short table with the evidence for each row, and a recommendation.

The table has two parts, so that the fault tolerance can be shown while the simulations are still running.
"""

import math
import textwrap
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.fault_tolerance.scenarios import SURVIVED, ScenarioResult
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.liveness.results import Handover
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.modelcheck.render.outages import summarize_handover
from oneleader.modelcheck.render.verdict_table import format_differences
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.model import Model
from oneleader.sizing.compare.advice import describe_condition, describe_safety, is_refuted_by_trials, recommend
from oneleader.sizing.compare.as_table import NOTHING, format_runs, format_violations, wrap
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.commentary import describe_constants, describe_unmodelled_options, list_warnings
from oneleader.sizing.compare.evidence import describe_safety_evidence, describe_tolerance_evidence, list_evidence_notes
from oneleader.sizing.compare.facts import ELECTIONS
from oneleader.sizing.compare.number_format import (
    format_confidence_interval,
    format_crashes,
    format_downtime,
    format_rough_availability,
    format_rough_time,
    join_words,
)
from oneleader.sizing.compare.result import NOT_ASKED, OUT_OF_TIME, Comparison
from oneleader.sizing.compare.timer_advice import format_timer_advice
from oneleader.sizing.compare.trials import Elections
from oneleader.sizing.compare.unaided import WITHOUT_INPUTS, list_forbidden_inputs, list_input_needs, withhold_inputs
from oneleader.sizing.compare.zones import Layout, Placement, Zone
from oneleader.sizing.trials.distributions import Constant, Distribution
from oneleader.sizing.uncalled_inputs import describe_uncalled_inputs
from oneleader.spec.protocol import PropertyKind

TITLE_WIDTH = 23
MIN_COLUMN_WIDTH = 14
NARROW_TITLE_WIDTH = 20
ROOMY_EVIDENCE_WIDTH = 26
"""If the evidence has less room than this, the other columns move closer together."""
MAX_EVIDENCE_LINES = 3
TOLERATED = "tolerated"
MORE = "Use --verbose for the methods, partitions, message counts and confidence intervals."


class Row(NamedTuple):
    """A row of the table. `cell` formats its figure for a column."""

    title: str
    cell: Callable[[Column], str]
    evidence: str


def format_tolerance(comparison: Comparison, table_width: int | None = None) -> Iterator[str]:
    """Yield the header and the rows that need no simulated election."""
    header = Row(comparison.protocol.title, lambda column: column.title, "evidence")
    return (_format_row(comparison, *row, table_width) for row in (header, *list_tolerance_rows(comparison)))


def list_tolerance_rows(comparison: Comparison) -> Iterator[Row]:
    assumptions = comparison.assumptions

    def list_rows(title: str, cell: Callable[[Column], str], evidence: str, condition: str = "") -> Iterator[Row]:
        """Yield a figure with and without inputs. The second comes first if the spec rules out their help."""

        def format_unaided(column: Column) -> str:
            return cell(column.unaided or column)

        if list_forbidden_inputs(comparison):
            yield Row(title, format_unaided, f"{evidence}, without inputs")
            yield Row("  with inputs", cell, condition or "if they are called after the failure")
        else:
            yield Row(title, cell, ", ".join(filter(None, (evidence, condition))))
            if list_input_needs(comparison):
                yield Row(WITHOUT_INPUTS, format_unaided, "if none is called after the failure")

    tolerance = describe_tolerance_evidence(comparison), describe_condition(comparison)
    uptime = f"assuming {100 * assumptions.each:.10g} % node uptime"
    yield Row("quorum", _format_quorum, "from the spec")
    if len(kinds := comparison.protocol.kinds) == 1:
        yield from list_rows(
            "failures tolerated",
            lambda column: format_crashes(column.size.tolerance.largest, column.size.tolerance.is_exact),
            *tolerance,
        )
    if len(kinds) > 1:
        for kind in kinds:
            title = (
                kind.name if kind.name in find_singleton_kinds(comparison.protocol) else f"{kind.name}s that can fail"
            )
            yield from list_rows(title, partial(_count_crashes, kind.name), *tolerance)
    if comparison.placements:
        yield from list_rows("survives any zone loss", partial(_judge_zones, _describe_loss), *tolerance)
        yield from list_rows("  or isolation", partial(_judge_zones, _describe_isolation), *tolerance)
        uptime += f", {100 * comparison.placements[0].layout.uptime:.10g} % per zone"
    safety = describe_safety_evidence(comparison)
    yield Row("safety", lambda column: describe_safety(column.size), safety)
    yield from list_rows("availability", lambda column: format_rough_availability(column.availability), uptime)
    yield from list_rows("downtime per year", lambda column: format_downtime(column.availability), "without failovers")
    if comparison.placements:
        yield Row("write latency, mean", lambda column: _format_writes(column, min), "simulated, best leader zone")
        yield Row("", lambda column: _format_writes(column, max), "simulated, worst leader zone")
    else:
        yield Row("write latency, mean", lambda column: _format_writes(column, min), "simulated")


def format_refusal(comparison: Comparison, width: int) -> Iterator[str]:
    """Yield the whole output of a comparison that has stopped at a safety violation."""
    yield f"{comparison.protocol.title} is unsafe, so its sizes were not compared."
    yield from format_violations(comparison)
    if all(size.violation is None for size in comparison.of_sizes):  # They only say where to find a chart.
        for warning in list_warnings(comparison):
            yield from ("", *wrap(f"{warning}.", width))


def describe_recommendation(comparison: Comparison) -> str:
    if is_refuted_by_trials(comparison):
        return "No recommendation: some simulated elections found no leader. See the warnings below the table."
    return recommend(comparison)


def format_recommendation(comparison: Comparison, width: int) -> list[str]:
    """Return the lines that advise on the size, the placement and the timers."""
    advice = describe_recommendation(comparison)
    timers = [] if comparison.timers is None else format_timer_advice(comparison.timers, width)
    handovers = (line for pair in comparison.handovers for line in wrap(_describe_handover(*pair), width))
    return [*(wrap(advice, width) if advice else ()), *timers, *handovers]


def _describe_handover(model: Model, handover: Handover) -> str:
    advice = " `oneleader check` shows such a run." if handover.is_slow else ""
    return f"Hand-over with {describe_sizes(model)}: {summarize_handover(handover)} (tested).{advice}"


def list_failover_rows(comparison: Comparison) -> Iterator[Row]:
    has_trials = any(column.elections for column in list_columns(comparison))
    # The advice above the table has a failover time too, which includes the pauses and can be for other timers.
    trials = comparison.assumptions.plan.trials
    method = f"{trials:,} trials" if comparison.timers is None else "current timers, no pauses"
    yield Row(
        "failover time, p50",
        lambda column: format_rough_time(column.elections.median.value) if column.elections else NOTHING,
        f"simulated, {method}" if has_trials else "not measured",
    )
    yield Row(
        "failover time, p99",
        lambda column: _format_tail(column.elections) if column.elections else NOTHING,
        "95 % confidence interval" if has_trials else "not measured",
    )
    if any(size.violated_in_trial for size in comparison.all_sizes):
        yield Row(
            "safety in trials",
            lambda column: "violated" if column.size.violated_in_trial else NOTHING,
            "simulated without bounds",
        )


def list_remarks(comparison: Comparison, first: str = "", last: str = "", *, merges_sizes: bool = False) -> list[str]:
    """Return the paragraphs below the table. The final one is enclosed in the sentences `first` and `last`."""
    paragraphs = [
        *(f"{warning}." for warning in list_warnings(comparison, merges_sizes=merges_sizes)),
        " ".join(_list_zone_notes(comparison)),
        " ".join(filter(None, (first, *_list_notes(comparison), last))),
    ]
    return list(filter(None, paragraphs))


def format_conclusion(
    comparison: Comparison, table: Table, width: int, table_width: int | None = None
) -> Iterator[str]:
    """Yield the failover rows, the evidence for each property if that depends on the size, and the remarks."""
    yield from (_format_row(comparison, *row, table_width) for row in list_failover_rows(comparison))
    if not table.violations and (differences := list(format_differences(table, width, own_rows=[ELECTIONS]))):
        yield from ("", *differences)
    yield from format_runs(comparison, width)
    for paragraph in list_remarks(comparison, _describe_network(comparison), MORE, merges_sizes=True):
        yield from ("", *wrap(paragraph, width))


def _format_row(
    comparison: Comparison, title: str, cell: Callable[[Column], str], evidence: str, width: int | None
) -> str:
    """Format a row. Evidence that exceeds `width` is wrapped in its column, or else below the figures."""
    columns, name = list_columns(comparison), comparison.protocol.title
    widths = [
        max(
            MIN_COLUMN_WIDTH,
            len(column.title),
            *(len(format_rough_availability(own.availability)) for own in (column, column.unaided or column)),
        )
        for column in columns
    ]
    cells = [cell(column).rjust(own) for column, own in zip(columns, widths, strict=True)]
    title_width = max(TITLE_WIDTH, len(name))
    figures = "  ".join((title.ljust(title_width), *cells, " "))
    if width is None:
        return figures + evidence
    if title_width + sum(own + 2 for own in widths) + 3 + ROOMY_EVIDENCE_WIDTH > width:
        figures = " ".join((title.ljust(max(NARROW_TITLE_WIDTH, len(name))), *cells, " "))
    room = width - len(figures)
    lines = textwrap.wrap(evidence, max(room, 1), break_long_words=False)
    if len(lines) <= MAX_EVIDENCE_LINES and all(len(line) <= room for line in lines):
        return figures + f"\n{' ' * len(figures)}".join(lines)
    below = textwrap.wrap(f"({evidence})", width, initial_indent="    ", subsequent_indent="    ")
    return "\n".join((figures.rstrip(), *below))


def _format_quorum(column: Column) -> str:
    return str(column.size.quorum.smallest or NOTHING) if column.size.quorum else NOTHING


def _format_writes(column: Column, choose: Callable[[Sequence[float]], float]) -> str:
    results = [zone.writes for zone in column.zones] or [column.size.writes]
    means = [writes.mean.value for writes in results if writes is not None]
    return format_rough_time(choose(means)) if means else NOTHING


def _format_tail(elections: Elections) -> str:
    """Format the p99 as an interval. About 1 % of failovers need a second round, so a single figure jumps by seed."""
    tail = elections.percentile_99
    if 0.1 <= tail.low <= tail.high < 1:
        return f"{math.floor(1000 * tail.low)} .. {math.ceil(1000 * tail.high)} ms"
    if tail.low < 1 <= tail.high < 100:
        # Two units do not fit the column, whose width is fixed before the trials end.
        return f"{math.floor(100 * tail.low) / 100:.2f} .. {tail.high:.3g} s"
    return format_confidence_interval(tail, "rough time")


def _count_crashes(kind: str, column: Column) -> str:
    largest, is_exact = column.size.tolerance.largest_of(kind)
    if largest is None or not is_exact:
        return format_crashes(largest, is_exact)
    count = column.size.model.size(kind)
    if count == 1:
        return "can fail" if largest else "must be up"
    if largest:
        return f"any {largest} of {count}"
    return "none" if column.size.tolerance.needs_every(kind) else "not every one"


def _judge_zones(describe: Callable[[Zone], str], column: Column) -> str:
    outcomes = {describe(zone) for zone in column.zones}
    if outcomes - {TOLERATED, "unknown"}:
        return "no"
    return "unknown" if "unknown" in outcomes else "yes" if outcomes else NOTHING


def _group_faults(zone: Zone) -> dict[str, str]:
    """Return the faults of a zone by their outcome."""
    loss = _describe_loss(zone)
    isolation = _describe_isolation(zone)
    return {loss: "down or cut off"} if loss == isolation else {loss: "down", isolation: "cut off"}


def _list_zone_notes(comparison: Comparison) -> Iterator[str]:
    consequences = {
        "no leader": "no leader can be elected",
        "leads alone": "only that zone has a leader",
        "split brain": "both sides can elect a leader",
    }
    for placement in comparison.placements:
        problems = [
            f"if zone {number} is {fault}, {consequences[outcome]}"
            for number, zone in enumerate(placement.zones, 1)
            for outcome, fault in _group_faults(zone).items()
            if outcome in consequences
        ]
        if problems:
            yield f"Zones {placement.layout}: {'; '.join(problems)}."


def _describe_network(comparison: Comparison) -> str:
    world = comparison.assumptions.world
    loss = f", and {100 * world.loss:g} % of the messages are lost" if world.loss else ""
    placements = comparison.placements
    zones = f", and {_format_round_trips(placements[0].layout)} more between zones" if placements else ""
    return f"A round trip takes {_describe_round_trip(world.delay)}{zones}{loss}."


def _list_notes(comparison: Comparison) -> Iterator[str]:
    yield from list_evidence_notes(comparison)
    yield from describe_unmodelled_options(comparison)
    yield from describe_constants(comparison)
    yield from describe_uncalled_inputs(comparison.protocol)
    yield from _describe_exceeded_deadlines(comparison)
    sizes = comparison.all_sizes
    if any(size.quorum is None for size in sizes):
        yield "The quorum and the write latency are shown only if the spec uses one `quorum(...)` for all nodes."
    reasons = {result.reason for size in sizes for result in size.tolerance.unknown}
    reasons |= {size.reason for size in sizes if not size.has_safety_answer}
    stuck = [size for size in sizes if size.tolerance.crashes[0].answer is Survival.DOES_NOT]
    if stuck:
        yield "The availability of a cluster that can get stuck without any crash is unknown."
    reasons.discard(OUT_OF_TIME)  # A warning has the advice for that.
    if reasons and len(stuck) < len(sizes) and all(size.answer is not Answer.VIOLATED for size in sizes):
        could_prove = any(not size.has_safety_answer and size.proof_status == NOT_ASKED for size in sizes)
        options = f"{'--prove, ' if could_prove else ''}--time, --memory or other --bounds"
        yield f"Some results are unknown: {'; '.join(sorted(reasons)[:3])}. Try {options}."


def _describe_exceeded_deadlines(comparison: Comparison) -> Iterator[str]:
    """Keep the reader from taking a deadline that has passed its test for a limit on the failover time."""
    tails = (column.elections.percentile_99.value for column in list_columns(comparison) if column.elections)
    longest = 0.0 if comparison.is_violated or comparison.protocol.timed else max(tails, default=0.0)
    for claim in comparison.protocol.properties:
        if claim.kind is PropertyKind.RECOVERS and claim.quorum_of and claim.within and claim.within < 1000 * longest:
            yield (
                f"The p99 failover time exceeds the deadline of `{claim.name}`. That deadline is tested with fewer "
                "runs, and leaves out any wait for the old leader's lease."
            )


def format_placements(comparison: Comparison, width: int) -> Iterator[str]:
    """Yield the results for each zone of each placement, for the verbose output."""
    unaided = withhold_inputs(comparison) or comparison
    for placement, other in zip(comparison.placements, unaided.placements, strict=True):
        yield from ("", *format_placement(placement, width))
        if other != placement:
            yield from ("", "Without inputs:", *format_placement(other, width))


def format_placement(placement: Placement, width: int) -> Iterator[str]:
    """Yield the results for each zone of a placement."""
    layout, zones = placement.layout, placement.zones
    table = [
        [f"zones {layout}", *(f"zone {number}" for number in range(1, len(zones) + 1))],
        ["nodes", *(str(zone.nodes) for zone in zones)],
        ["zone is down", *map(_describe_loss, zones)],
        ["zone is cut off", *map(_describe_isolation, zones)],
        [
            "write latency, mean",
            *(format_rough_time(zone.writes.mean.value) if zone.writes else NOTHING for zone in zones),
        ],
    ]
    for title, *cells in table:
        yield "  ".join((title.ljust(TITLE_WIDTH), *(cell.rjust(MIN_COLUMN_WIDTH) for cell in cells)))
    outcomes = {result.answer for zone in zones for result in (zone.loss, zone.isolation)}
    if placement.tolerates_any_zone:
        verdict = "This placement can elect a leader after the loss or isolation of any one zone."
        verdict += "" if placement.without_tests().tolerates_any_zone else " That is only tested on random states."
    elif Survival.DOES_NOT in outcomes or any(len(zone.isolation.winners) > 1 for zone in zones):
        verdict = "This placement has a zone whose loss or isolation it does NOT tolerate."
    else:
        verdict = "It is unknown whether this placement tolerates the loss or isolation of any one zone."
    failover = ""
    if (elections := placement.elections) is not None:
        median = format_rough_time(elections.median.value)
        tail = _format_tail(elections)
        failover = f" The median failover time is {median}, and the p99 is {tail}."
    if not placement.availability.is_unknown:
        figure = format_rough_availability(placement.availability)
        verdict += f" Its availability is {figure} if each zone is up {100 * layout.uptime:.10g} % of the time."
    yield from wrap(
        f"{verdict} Each write latency assumes that the leader is in that zone, with round trips of "
        f"{_format_round_trips(layout)} between zones.{failover}",
        width,
    )


def _describe_round_trip(delay: Distribution) -> str:
    return f"{'' if isinstance(delay, Constant) else 'about '}{format_rough_time(2 * delay.quantile(0.5))}"


def _format_round_trips(layout: Layout) -> str:
    times = layout.round_trips if len(set(layout.round_trips)) > 1 else layout.round_trips[:1]
    return join_words([format_rough_time(time) for time in times])


def _describe_loss(zone: Zone) -> str:
    return _describe_outcome(zone.loss)


def _describe_isolation(zone: Zone) -> str:
    return "leads alone" if zone.leads_alone else _describe_outcome(zone.isolation)


def _describe_outcome(result: ScenarioResult) -> str:
    if result.answer in SURVIVED:
        return "split brain" if len(result.winners) > 1 else TOLERATED
    return "no leader" if result.answer is Survival.DOES_NOT else "unknown"
