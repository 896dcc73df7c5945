"""Render the detailed table of a comparison for the terminal. See `summary` for the default output."""

import re
from collections.abc import Callable, Iterator, Sequence
from textwrap import wrap as broken

from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.fault_tolerance.scenarios import SURVIVED
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT
from oneleader.modelcheck.render.chart import render_chart
from oneleader.sizing.compare.advice import describe_safety
from oneleader.sizing.compare.commentary import build_commentary, describe_constants, describe_unmodelled_options
from oneleader.sizing.compare.evidence import describe_safety_evidence, list_evidence_notes
from oneleader.sizing.compare.number_format import (
    format_availability,
    format_confidence_interval,
    format_crashes,
    format_number,
    format_rate,
    format_size,
    format_time,
    partition,
)
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.trials import Elections, IdleStatistics
from oneleader.sizing.compare.unaided import WITHOUT_INPUTS, withhold_inputs
from oneleader.sizing.compare.write_latency import Writes
from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.uncalled_inputs import describe_uncalled_inputs
from oneleader.spec.immutable import immutable

MAX_LISTED_PARTITIONS = 24
"""The maximum number of partitions listed per size and outcome. The JSON output lists all of them."""
NOTHING = "-"
PARTITIONS = "network partitions (group sizes; a group in brackets can elect a leader)"


@immutable
class Line:
    """A table row: its title, and functions that format the figure and the confidence interval for a size."""

    title: str
    figure: Callable[[SizeResult], str]
    interval: Callable[[SizeResult], str] = lambda _: ""


def render_table(comparison: Comparison, width: int) -> RenderableType:
    """Render the table, the partitions and the notes. Prose is wrapped at `width`, but the table is not."""
    prose = [
        *map(Text, format_runs(comparison, width)),
        *_render_commentary(comparison, width),
        *_render_notes(comparison, width),
    ]
    return Group(_render_figures(comparison), *_render_partitions(comparison, width), *prose)


def _render_figures(comparison: Comparison) -> Table:
    grid = Table(box=None, padding=(0, 2, 0, 0), show_edge=False, header_style="bold")
    grid.add_column(comparison.protocol.title, no_wrap=True)
    for size in comparison.of_sizes:
        grid.add_column(format_size(comparison.protocol, size), justify="right", no_wrap=True)
    for line in list_rows(comparison):
        grid.add_row(line.title, *(line.figure(size) for size in comparison.of_sizes))
        intervals = [line.interval(size) for size in comparison.of_sizes]
        if any(intervals):
            grid.add_row("", *(Text(text, "dim") for text in intervals))
    return grid


def list_rows(comparison: Comparison) -> Sequence[Line]:
    """Return the rows of the table."""
    assumptions = comparison.assumptions
    has_tests = any(size.tolerance.tested_states for size in comparison.of_sizes)
    timed = "time", format_time
    unaided = withhold_inputs(comparison)

    def pair(title: str, figure: Callable[[SizeResult], str]) -> Iterator[Line]:
        yield Line(title, figure)
        if unaided is not None:
            sizes = {size.nodes: size for size in unaided.of_sizes}
            yield Line(WITHOUT_INPUTS, lambda size: figure(sizes[size.nodes]))

    return (
        Line("smallest quorum", lambda size: _format_count(size.quorum.smallest if size.quorum else None)),
        *pair("crashes tolerated", lambda size: format_crashes(size.tolerance.largest, size.tolerance.is_exact)),
        *(
            _build_process_type_row(kind.name)
            for kind in comparison.protocol.kinds
            if len(comparison.protocol.kinds) > 1
        ),
        *pair("partitions tolerated", _format_tolerated_partitions),
        *([Line("  evidence", lambda size: size.tolerance.evidence)] if has_tests else []),
        *pair(
            f"availability (node uptime {100 * assumptions.each:.10g} %)",
            lambda size: format_availability(size.availability),
        ),
        Line(
            "acknowledgements per write",
            lambda size: _format_count(size.quorum.acknowledgements if size.quorum else None),
        ),
        _build_estimate_row("write latency, mean", _select_from_writes(lambda result: result.mean), *timed),
        _build_estimate_row("  p99", _select_from_writes(lambda result: result.percentile_99), *timed),
        _build_estimate_row(
            "messages per election", _select_from_elections(lambda result: result.messages), "number", format_number
        ),
        _build_estimate_row(
            "messages per second when idle",
            _select_from_idle(lambda result: result.messages_per_second),
            "number",
            format_number,
        ),
        _build_estimate_row("failover time, median", _select_from_elections(lambda result: result.median), *timed),
        _build_estimate_row("  p99", _select_from_elections(lambda result: result.percentile_99), *timed),
        Line("  maximum", lambda size: format_time(size.elections.worst) if size.elections else NOTHING),
        _build_estimate_row(
            "elections with split votes", _select_from_elections(lambda result: result.split), "rate", format_rate
        ),
        Line("states explored", lambda size: f"{size.explored.states:,}{'' if size.explored.is_whole else ' +'}"),
        Line(f"model check ({assumptions.within})" if assumptions.within else "model check", _format_verdict),
        Line("proof without bounds", lambda size: size.proof_status),
    )


def _build_estimate_row(title: str, get_estimate: Figure, form: str, format_value: Callable[[float], str]) -> Line:
    def figure(size: SizeResult) -> str:
        estimate = get_estimate(size)
        return NOTHING if estimate is None else format_value(estimate.value)

    def format_interval(size: SizeResult) -> str:
        estimate = get_estimate(size)
        return "" if estimate is None or estimate.low == estimate.high else format_confidence_interval(estimate, form)

    return Line(title, figure, format_interval)


type Figure = Callable[[SizeResult], Estimate | None]


def _select_from_writes(select: Callable[[Writes], Estimate]) -> Figure:
    return lambda size: None if size.writes is None else select(size.writes)


def _select_from_elections(select: Callable[[Elections], Estimate | None]) -> Figure:
    return lambda size: None if size.elections is None else select(size.elections)


def _select_from_idle(select: Callable[[IdleStatistics], Estimate]) -> Figure:
    return lambda size: None if size.idle is None else select(size.idle)


def _build_process_type_row(kind: str) -> Line:
    return Line(f"  if only {kind}s crash", lambda size: format_crashes(*size.tolerance.largest_of(kind)))


def _format_count(value: int | None) -> str:
    return NOTHING if value is None else str(value)


def _format_tolerated_partitions(size: SizeResult) -> str:
    text = f"{len(size.tolerance.survived_partitions)} of {len(size.tolerance.partitions)}"
    unknown = sum(outcome.answer is Survival.UNKNOWN for outcome in size.tolerance.partitions)
    return f"{text}, {unknown} unknown" if unknown else text


def _format_verdict(size: SizeResult) -> str:
    if size.violated_in_trial:
        return "VIOLATED in a trial"
    return {Answer.HOLDS: "holds", Answer.VIOLATED: "VIOLATED", Answer.UNKNOWN: "unknown"}[size.answer]


def wrap(text: str, width: int, subsequent_indent: str = "") -> list[str]:
    """Wrap text into lines without separating a number from the word that follows it."""
    glued = re.sub(r"(\d) (?=\S)", "\\1\N{NO-BREAK SPACE}", text)
    lines = broken(glued, width, subsequent_indent=subsequent_indent, break_on_hyphens=False)
    return [line.replace("\N{NO-BREAK SPACE}", " ") for line in lines]


# Below the table -----------------------------------------------------------------------------------------------------


def _render_partitions(comparison: Comparison, width: int) -> Iterator[RenderableType]:
    yield Text()
    yield Text(PARTITIONS, "bold")
    for line in describe_partitions(comparison):
        yield from (Text(part) for part in wrap(line, width, subsequent_indent="  "))


def describe_partitions(comparison: Comparison) -> Iterator[str]:
    for size in comparison.of_sizes:
        name = format_size(comparison.protocol, size)
        for title, answers in (
            ("tolerated:", SURVIVED),
            ("not tolerated:", (Survival.DOES_NOT,)),
            ("unknown:", (Survival.UNKNOWN,)),
        ):
            shapes = [
                partition(comparison.protocol, outcome)
                for outcome in size.tolerance.partitions
                if outcome.answer in answers
            ]
            if shapes:
                more = f" and {len(shapes) - MAX_LISTED_PARTITIONS} more" if len(shapes) > MAX_LISTED_PARTITIONS else ""
                yield f"{name}, {title} {'; '.join(shapes[:MAX_LISTED_PARTITIONS])}{more}"


def format_violations(comparison: Comparison) -> Iterator[str]:
    for trace in (size.violation for size in comparison.of_sizes if size.violation is not None):
        yield from ("", *render_chart(trace).splitlines())


def format_runs(comparison: Comparison, width: int) -> Iterator[str]:
    """Yield the prover's counterexample, and the run to a dead end with the fewest crashed processes, if any."""
    yield from format_violations(comparison)
    cases = (
        (size, case)
        for size in comparison.of_sizes
        for case in (*size.tolerance.crashes, *size.tolerance.partitions)
        if case.run
    )
    if found := min(cases, key=lambda entry: (len(entry[1].scenario.sides), len(entry[1].scenario.down)), default=None):
        size, case = found
        yield from ("", f"With {format_size(comparison.protocol, size)}, no leader can be elected after this run:")
        for number, step in enumerate(case.run, 1):
            yield from wrap(f"  {number}. {step}", width, subsequent_indent="     ")


def _render_commentary(comparison: Comparison, width: int) -> Iterator[RenderableType]:
    for line in build_commentary(comparison):
        yield Text()
        yield from (Text(part) for part in wrap(f"{line}.", width))


def _render_notes(comparison: Comparison, width: int) -> Iterator[RenderableType]:
    footer = f"spec {comparison.protocol.source.sha256[:12]}; {comparison.seconds:.1f} s"
    yield Text()
    for note in (*list_footnotes(comparison), footer):
        yield from (Text(f"  {part}", "dim") for part in wrap(note, width - 2))


def _describe_any_number(comparison: Comparison) -> list[str]:
    if comparison.any_number_goal is None:
        return []
    exception = "" if comparison.any_number_goal == CAN_ELECT else ", unless one of its nodes already leads"
    return [f"A connected majority can always elect a leader{exception} (proved for 2 or more nodes)."]


def _describe_shared_sizes(comparison: Comparison) -> Iterator[str]:
    """Name each placement whose constants differ from those in the column of its size."""
    for placement in comparison.placements:
        size = comparison.get_size(placement)
        if all(size is not shown for shown in comparison.of_sizes):
            crashes = format_crashes(size.tolerance.largest, size.tolerance.is_exact)
            yield (
                f"The figures for {format_size(comparison.protocol, size)} do not apply to zones {placement.layout}, "
                f"which has other constants (crashes tolerated: {crashes})."
            )


def list_footnotes(comparison: Comparison) -> list[str]:
    """Return the footnotes that explain how the figures were obtained."""
    assumptions, plan = comparison.assumptions, comparison.assumptions.plan
    seeds = f"seeds {plan.seed} to {plan.seed + plan.trials - 1}"
    timers = ", ".join(
        f"{name} {format_time(low)} .. {format_time(high)}" for name, (low, high) in assumptions.timers.items()
    )
    unknown = {outcome.reason for size in comparison.of_sizes for outcome in size.tolerance.unknown}
    is_proved = all(size.tolerance.is_proved for size in comparison.of_sizes)
    bounds = f" within {assumptions.within}" if assumptions.within and not is_proved else ""
    has_separate_safety = any(
        size.safety is not None and size.answer is Answer.UNKNOWN for size in comparison.of_sizes
    ) and all(describe_safety(size) == "holds" for size in comparison.of_sizes)
    elections = f"{plan.trials:,} simulated leader crashes ({seeds}), each with a time limit of {plan.limit:g} s"
    return [
        f"A crash or partition is tolerated if a new leader can be elected from every reachable state{bounds}.",
        *list_evidence_notes(comparison),
        *_describe_any_number(comparison),
        *_describe_shared_sizes(comparison),
        *describe_unmodelled_options(comparison),
        *([f"Safety holds: {describe_safety_evidence(comparison)}."] if has_separate_safety else []),
        *(f"Unknown: {reason}." for reason in sorted(unknown)[:3]),
        (
            f"Failover: {elections}. Idle load: {plan.stretches * plan.seconds:g} simulated seconds. Write "
            f"latency: {assumptions.samples:,} samples."
        ),
        (
            f"Message latency: {assumptions.world.delay}. Disk write latency: {assumptions.world.store}. Timers: "
            f"{timers or 'as in the spec'}."
        ),
        *describe_constants(comparison),
        *describe_uncalled_inputs(comparison.protocol),
        "The range below a sampled figure is its 95 % confidence interval.",
    ]
