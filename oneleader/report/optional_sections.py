"""Convert the results of the slower, optional analyses into report sections."""

import importlib.util
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.trace_validation.monitor import PropertyViolatedError, list_unchecked_properties
from oneleader.report.model import ComparisonSection, Row, StepDuration
from oneleader.report.model import SimulationSection as SimulatedPart
from oneleader.report.mutations import MutationResults
from oneleader.report.phrases import describe_sizes, join_statements, quote_names
from oneleader.report.wording import load_wording
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

# The comparison and the simulator are slow to import, and most reports have neither.
if TYPE_CHECKING:
    from oneleader.sizing.compare.result import Comparison
    from oneleader.tools.simulate.campaign import CampaignResult

type ProgressCallback = Callable[[str], None]


@immutable
class Node:
    """The sizes for which the generated node was proved equivalent to the spec, and the solver that proved it."""

    sizes: str
    solver: str
    seconds: float


@immutable
class Extras:
    """The results of the optional analyses. Each is None if it was not run. The options repeat two of them."""

    node: Node | None = None
    comparison: Comparison | None = None
    simulation: CampaignResult | None = None
    mistakes: MutationResults | None = None
    comparison_options: tuple[str, ...] = ()
    simulation_options: tuple[str, ...] = ()


def iter_violations(extras: Extras) -> Iterator[Refuted]:
    """Yield the violations that the comparison and the simulation found."""
    if extras.comparison is not None:
        for size in extras.comparison.of_sizes:
            if size.answer is Answer.VIOLATED and size.violation is None:
                yield replace(
                    size.violations[0], name=size.violated_in_trial, scope=Scope.of_model(size.model), run=None
                )
    failure = extras.simulation.wrong if extras.simulation is not None else None
    if failure is not None and failure.trace is not None:
        problem = failure.run.problem
        name = problem.item.name if isinstance(problem, PropertyViolatedError) else ""
        scope = Scope.of_model(failure.trace.model)
        yield Refuted(name, scope, Method.SIMULATION, f"{problem}, in a simulated run", failure.trace)


def list_compared_violations(extras: Extras) -> tuple[Refuted, ...]:
    """Return the violations for which `compare` itself would fail."""
    if extras.comparison is None:
        return ()
    from oneleader.sizing.compare.facts import collect_facts

    return tuple(collect_facts(extras.comparison).violations)


def list_simulation_failures(extras: Extras) -> tuple[str, ...]:
    """Return the simulation failures that are not runs of the spec, which show that the node deviates from it."""
    failure = extras.simulation.wrong if extras.simulation is not None else None
    return () if failure is None or failure.trace is not None else (str(failure.run.problem),)


def list_durations(extras: Extras) -> Iterator[StepDuration]:
    """Return the duration of each optional analysis."""
    parts = (
        ("validation of the generated code", extras.node),
        ("comparison of sizes", extras.comparison),
        ("simulation", extras.simulation),
        ("mutation testing", extras.mistakes),
    )
    return (StepDuration(what=what, seconds=round(part.seconds, 2)) for what, part in parts if part is not None)


def _describe_idle_actions(names: tuple[str, ...]) -> Iterator[str]:
    if names:
        listed = load_wording().format(join_statements("and", quote_names(names)))
        yield f"These results ignore the configuration's `actions`: the configured nodes do not run {listed}."


def build_comparison_section(comparison: Comparison, idle_actions: tuple[str, ...]) -> ComparisonSection:
    from oneleader.sizing.compare.as_table import PARTITIONS, describe_partitions, list_footnotes, list_rows
    from oneleader.sizing.compare.commentary import build_commentary
    from oneleader.sizing.compare.number_format import format_size

    svg = ""
    if importlib.util.find_spec("matplotlib") is not None:
        from oneleader.sizing.compare.plot import render_figure

        svg = render_figure(comparison, "svg").decode()
    return ComparisonSection(
        columns=tuple(format_size(comparison.protocol, size) for size in comparison.of_sizes),
        rows=tuple(
            Row(
                title=line.title.strip(),
                figures=tuple(line.figure(size) for size in comparison.of_sizes),
                intervals=tuple(line.interval(size) for size in comparison.of_sizes),
            )
            for line in list_rows(comparison)
        ),
        remarks=(*_describe_idle_actions(idle_actions), *(f"{line}." for line in build_commentary(comparison))),
        notes=(
            f"{PARTITIONS[:1].upper()}{PARTITIONS[1:]}:",
            *describe_partitions(comparison),
            *list_footnotes(comparison),
        ),
        figure=svg,
    )


def build_simulation_section(
    protocol: Protocol, result: CampaignResult, idle_actions: tuple[str, ...]
) -> SimulatedPart:
    failure = result.wrong
    return SimulatedPart(
        summary=(*_summarize_simulation(protocol, result), *_describe_idle_actions(idle_actions)),
        wrong="" if failure is None else f"Seed {failure.run.statistics.seed}: {failure.run.problem}.",
    )


def _summarize_simulation(protocol: Protocol, simulation: CampaignResult) -> Iterator[str]:
    from oneleader.given_values import convert_for_nodes, describe_given_values
    from oneleader.tools.simulate.as_json import sum_statistics

    wording = load_wording()
    total = sum_statistics(simulation.counted)
    world = simulation.world
    runs = f"{len(simulation.counted):,} runs of {wording.format(describe_sizes(protocol, [world.sizes]))}"
    yield f"{runs}, {total.seconds:,.0f} simulated seconds in total, starting at seed {total.seed}."
    if world.given:
        yield f"The constants were {describe_given_values(convert_for_nodes(world.given))}."
    yield f"{total.faults:,} faults: {wording.format(join_statements('and', list(world.faults))) or 'none'}."
    yield f"{total.messages:,} messages; {total.elections:,} leaders elected."
    if simulation.wrong is not None:
        return
    yield f"All {total.steps:,} steps conform to the spec, and no property was violated."
    if unchecked := list_unchecked_properties(protocol):
        yield f"Not checked in these runs: {wording.format(join_statements('and', quote_names(unchecked)))}."
    if protocol.leader is not None and not total.elections:
        yield "No leader was elected: elections either fail or take longer than a run."
    yield "These runs are random samples, not a proof."
