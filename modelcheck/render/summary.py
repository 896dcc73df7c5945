"""The default output of `check`: one table of properties by model, the assumptions, the limits and the verdict.

The engine statistics of each search are in `report.py`, which `--verbose` prints."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.outcome import Status, bound_omission_probability, describe_probability
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    LeadsToResult,
    LivenessResult,
    StaysResult,
)
from oneleader.modelcheck.liveness.violations import describe_network_assumption
from oneleader.modelcheck.render.blocked_run import format_blocked_run, suggest_for_bound
from oneleader.modelcheck.render.conditions import describe_conditions, describe_risk
from oneleader.modelcheck.render.labels import (
    describe_timers,
    format_property_list,
    has_unique_description,
    label_property,
    quote_description,
)
from oneleader.modelcheck.render.layout import COLUMNS, count, format_heading, format_section, format_table, join_words
from oneleader.modelcheck.render.report import (
    describe_bounds,
    describe_coverage_gaps,
    describe_model_faults,
    describe_network,
    time_to_json,
    warn_of_small_sizes,
)
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.models import describe_fixed_constants, describe_sizes
from oneleader.modelcheck.search.verdict import (
    STANDARD,
    Answer,
    Exploration,
    PropertyResult,
    Result,
    Verdict,
    collect_needs,
)
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.constants import describe_assumptions
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind, Protocol
from oneleader.spec.time_assumptions import suggest_smaller_tick

SAFETY, LIVENESS, SANITY = GROUPS = ("safety", "liveness", "sanity")
CELLS = {
    Result.VIOLATED: "violated",
    Result.UNDECIDED: "unknown",
    Result.WITNESSED: "reached",
    Result.NOT_WITNESSED: "not reached",
    Result.HOLDS: "holds",
}
"""The text of each result. If several searches share a cell, the first result in this order is shown."""
NOT_CHECKED = "-"
MIN_LABEL_COLUMNS = 40
"""A description is wrapped so that the table fits on a line, but never to fewer columns than this."""

NEXT_STEPS = {
    Status.TIME: "Allow more time with --time or --total-time, or check less with --within or --property.",
    Status.MEMORY: "Allow more memory with --memory, spill to disk with --disk, or lower the bounds with --within.",
    Status.DEPTH: "Raise or remove --depth.",
    Status.DISK: "Free some disk space, or pass another directory to --disk.",
    Status.LOST: "Check the Ray cluster, and run again with --resume.",
    Status.CANCELLED: "Run again. With --resume, an interrupted search continues where it stopped.",
}


@immutable
class Column:
    """What distinguishes one column of the table. Searches that differ only in `given` constants share a column."""

    sizes: str
    bounds: str
    network: str
    faults: str


def summarize(
    verdicts: Sequence[Verdict], answer: Answer, beyond: Sequence[str] = (), printed_remarks: Collection[str] = ()
) -> list[str]:
    """Return the summary of the verdicts for one spec.

    `beyond` describes what `--for` found. The user has already seen `printed_remarks`, so they are not repeated.
    """
    protocol = verdicts[0].protocol
    columns = _group_by_column(verdicts)
    explorations = [exploration for verdict in verdicts for exploration in verdict.explorations]
    decisive = next(verdict for verdict in verdicts if verdict.answer is answer)
    blocked = _select_blocked_results(explorations)
    caveat = describe_conditions(explorations)
    if explorations and (chosen := describe_fixed_constants(explorations[0].model)):
        caveat = "; ".join(filter(None, (f"only for {chosen}", caveat)))
    reason = caveat if answer is Answer.HOLDS else decisive.reason
    if answer is Answer.VIOLATED:
        reason = format_violation(reason)
    details = [
        *format_section("Assumptions", _list_assumptions(columns)),
        *format_section("Timers", describe_timers(protocol)),
        *format_section("Results", _list_measurements(columns)),
        *format_section("Caveats", _list_caveats(explorations)),
        *format_section("Not covered", _list_gaps(verdicts, explorations)),
        *format_section("Larger bounds", beyond),
        *format_section("Notes", (note for note in _list_notes(columns, answer) if note not in printed_remarks)),
        *format_section("Not reached", (line for verdict in verdicts for line in describe_coverage_gaps(verdict))),
        *(line for model, result in blocked for line in format_blocked_run(model, result)),
        *format_section("Next step", _list_next_steps(verdicts, blocked) if answer is not Answer.HOLDS else ()),
        f"{protocol.name}: {answer.value}" + (f" ({reason})" if reason else ""),
    ]
    # A description replaces a name only if it is unique, the property is not violated, and nothing refers to the name.
    named = set(re.findall(r"\w+", " ".join(details))).union(*(search.model.only or () for search in explorations))
    named |= _find_properties(explorations, Result.VIOLATED)
    named |= {claim.name for claim in protocol.properties if not has_unique_description(protocol, claim.name)}
    table, legend = _format_results(protocol, columns, named)
    return [format_heading(protocol), *table, "", *format_section("Models", legend), *details]


def classify(result: PropertyResult) -> str:
    """Return whether a property is a safety property, a liveness property or a sanity check of the spec."""
    if result.kind == STANDARD:
        return SANITY if result.name == FAILURE else SAFETY
    kind = PropertyKind(result.kind)
    if kind in LIVENESS_KINDS:
        return LIVENESS
    return SANITY if kind is PropertyKind.REACHABLE else SAFETY


def _group_by_column(verdicts: Sequence[Verdict]) -> dict[Column, list[Exploration]]:
    columns: dict[Column, list[Exploration]] = {}
    for verdict in verdicts:
        column = None
        for exploration in verdict.explorations:
            model = exploration.model
            own = Column(
                _describe_sizes_without_given(model),
                describe_bounds(model),
                describe_network(model.network),
                describe_model_faults(model),
            )
            # Properties that are stated without some faults get their own search, right after the main one.
            results = [result for result in exploration.properties if result.name != FAILURE]
            is_restricted = bool(results) and all(result.without for result in results)
            if column is None or not is_restricted or replace(own, faults=column.faults) != column:
                column = own
            columns.setdefault(column, []).append(exploration)
    return columns


def _format_results(
    protocol: Protocol, columns: dict[Column, list[Exploration]], named: set[str]
) -> tuple[list[str], list[str]]:
    """Return the lines of the table, and a legend if the columns are too many or too long to head it themselves."""
    environments = {(column.network, column.faults) for column in columns}
    header = [[column.sizes for column in columns], [column.bounds for column in columns]]
    table = _format_rows(protocol, columns, header, named)
    if len(environments) == 1 and max(map(len, table)) <= COLUMNS:
        return table, []
    legend = [
        f"{number}: {column.sizes}, {column.bounds}"
        + ("" if len(environments) == 1 else f"; network: {column.network}; faults: {column.faults}")
        for number, column in enumerate(columns, 1)
    ]
    return _format_rows(protocol, columns, [[f"model {number + 1}" for number in range(len(columns))]], named), legend


def _format_rows(
    protocol: Protocol, columns: dict[Column, list[Exploration]], header: list[list[str]], named: set[str]
) -> list[str]:
    """Return the lines of the table. A description replaces a property's name, unless the name is in `named`."""
    properties = {
        result.name: result for searches in columns.values() for search in searches for result in search.properties
    }
    cells = {name: [_format_cell(name, searches) for searches in columns.values()] for name in properties}
    result_columns = sum(max(map(len, column)) + 2 for column in zip(*header, *cells.values(), strict=True))
    room = max(COLUMNS - len(LIVENESS) - 2 - result_columns, MIN_LABEL_COLUMNS)
    rows = [["", "", *titles] for titles in header]
    if any(quote_description(protocol, name) for name in properties.keys() - named):
        rows[-1][1] = 'property name or "description"'
    for group in GROUPS:
        members = [result for result in properties.values() if classify(result) == group]
        members.sort(key=lambda result: (result.kind == STANDARD) == (result.name == FAILURE))
        for number, result in enumerate(members):
            first, *more = _wrap_label(protocol, result, result.name in named, room)
            rows.append([group if number == 0 else "", first, *cells[result.name]])
            rows += [["", line, *[""] * len(columns)] for line in more]
    return format_table(rows)


def _wrap_label(protocol: Protocol, result: PropertyResult, is_named: bool, room: int) -> list[str]:
    description = quote_description(protocol, result.name)
    restriction = f" (without {', '.join(result.without)})" if result.without else ""
    if description and not is_named:
        return textwrap.wrap(description + restriction, room, subsequent_indent="  ", break_on_hyphens=False)
    below = textwrap.wrap(description, room, initial_indent="  ", subsequent_indent="  ", break_on_hyphens=False)
    return [label_property(result.name) + restriction, *below]


def _format_cell(name: str, explorations: list[Exploration]) -> str:
    results = {entry.result for search in explorations for entry in search.properties if entry.name == name}
    return next((text for result, text in CELLS.items() if result in results), NOT_CHECKED)


def _list_assumptions(columns: dict[Column, list[Exploration]]) -> Iterator[str]:
    first = next(iter(columns))
    if all((column.network, column.faults) == (first.network, first.faults) for column in columns):
        yield f"network: {first.network}"
        yield f"faults: {first.faults}"
    yield from describe_assumptions(columns[first][0].model.protocol)
    timings = [time_to_json(search.model.protocol.clocks, search.model.faults) for search, *_ in columns.values()]
    for timing, (column, explorations) in zip(timings, columns.items(), strict=True):
        numbers = [str(number) for number, other in enumerate(timings, 1) if other == timing]
        scope = f"model{'s' * (len(numbers) > 1)} {join_words(numbers)}: " if len(numbers) < len(timings) else ""
        yield from (scope + line for line in timing)
        for result in (result for exploration in explorations for result in exploration.liveness):
            if isinstance(result, LeadsToResult):
                yield f"fairness: {result.fairness.describe() or 'none'}"
            elif isinstance(result, BoundedResponseResult | StaysResult):
                yield from _list_own_assumptions(result, timing, column.sizes)


def _list_own_assumptions(
    result: BoundedResponseResult | StaysResult, common: Sequence[str], sizes: str
) -> Iterator[str]:
    """Yield what one property assumes about time and the network, beyond the assumptions of its model."""
    name = result.claim.name
    yield from (f"for {name}: {line}" for line in result.timing if line not in common)
    if isinstance(result, StaysResult) and result.spared:
        yield f"for {name} with {sizes}: {describe_network_assumption(result.spared, result.claim)}"


def _list_measurements(columns: dict[Column, list[Exploration]]) -> Iterator[str]:
    """Yield the worst-case time of each property with a deadline, over all values of the `given` constants."""
    for column, explorations in columns.items():
        by_name: dict[str, list[BoundedResponseResult]] = {}
        for result in (result for exploration in explorations for result in exploration.liveness):
            if isinstance(result, BoundedResponseResult):
                by_name.setdefault(result.claim.name, []).append(result)
        for name, results in by_name.items():
            if all(result.holds for result in results):
                slowest = max(results, key=lambda result: result.latest or 0)
                bounds = sorted({bound for result in results for bound in result.bounds})
                caveat = f"; runs beyond {join_words(bounds)} may take longer" if bounds else ""
                yield f"{name}, {column.sizes}: {slowest.describe()}{caveat}"


def _list_notes(columns: dict[Column, list[Exploration]], answer: Answer) -> Iterator[str]:
    explorations = [exploration for searches in columns.values() for exploration in searches]
    yield from (remark for exploration in explorations for remark in exploration.remarks)
    names = _find_properties(explorations, Result.NOT_WITNESSED)
    cells = {_format_cell(name, searches) for name in names for searches in columns.values()}
    if answer is Answer.HOLDS and CELLS[Result.NOT_WITNESSED] in cells:
        yield "A sanity check does not have to be reached in every column."


def _list_caveats(explorations: Sequence[Exploration]) -> Iterator[str]:
    needs_by_name = collect_needs(explorations)
    deadlines = {
        result.claim.name for search in explorations for result in search.liveness if result.claim.within is not None
    }
    for name, needs in needs_by_name.items():
        for need in needs:
            if need.is_certain:
                risk = describe_risk(need, has_deadline=name in deadlines)
                yield f"{name} holds {need.describe()}. {risk.capitalize()}."
            else:
                without = "such a call" if need.inputs and not need.has_old_messages else "them"
                yield f"{name} holds if {need.describe_aids()}. Whether it holds without {without} is unknown."
    all_needs = [need for needs in needs_by_name.values() for need in needs]
    if any(need.run for need in all_needs):
        yield "To see a run to such a dead end, pass --verbose."
    elif any(not need.inputs for need in all_needs):
        yield "To look for such a dead end, pass --network 'loss, reordering', under which a lost message is gone."


def _list_gaps(verdicts: Sequence[Verdict], explorations: list[Exploration]) -> Iterator[str]:
    outcomes = [exploration.outcome for exploration in explorations if exploration.outcome is not None]
    is_bounded = any(outcome.reached for outcome in outcomes) or any(
        result.bounds for exploration in explorations for result in exploration.liveness
    )
    yield "other cluster sizes" + (", and runs that exceed the bounds" if is_bounded else "")
    if explorations and (chosen := describe_fixed_constants(explorations[0].model)):
        yield f"values other than {chosen} (see --given)"
    gaps: dict[str, str] = {}
    for exploration in explorations:
        if exploration.model.for_proofs and exploration.answer is Answer.UNKNOWN:
            sizes = _describe_sizes_without_given(exploration.model)
            gaps.setdefault(sizes, f"proof-only invariants with {sizes}: {exploration.reason}")
    yield from gaps.values()
    violated = _find_properties(explorations, Result.VIOLATED)
    if violated and _find_properties(explorations, Result.UNDECIDED) - violated:
        yield "properties marked unknown: the search stops at the first violation"
    checked = {result.name for exploration in explorations for result in exploration.properties}
    columns = _group_by_column(verdicts).values()
    if any(_format_cell(name, searches) == NOT_CHECKED for name in checked for searches in columns):
        yield f'properties marked "{NOT_CHECKED}": they were not checked in that column'
    if unchecked := [name for verdict in verdicts for name in verdict.not_decided if name not in checked]:
        properties = format_property_list(verdicts[0].protocol, dict.fromkeys(unchecked))
        yield f"properties that were not checked: {properties}"
    if skipped := [sizes for verdict in verdicts for sizes in _describe_skipped_models(verdict)]:
        yield f"models that were not explored: {'; '.join(dict.fromkeys(skipped))}"
    if walks := sum(outcome.sampled.walks for outcome in outcomes if outcome.sampled is not None):
        yield f"every state that {count(walks, 'random walk')} did not visit"
    if (chance := bound_omission_probability(outcomes)) is not None:
        yield f"states that hash compaction may have missed: {describe_probability(chance)}"
    yield from (warning for verdict in verdicts for warning in warn_of_small_sizes(verdict))


def _describe_sizes_without_given(model: Model) -> str:
    return describe_sizes(replace(model, given=()))


def _describe_skipped_models(verdict: Verdict) -> Iterator[str]:
    started = {_describe_sizes_without_given(search.model) for search in verdict.explorations}
    for model in verdict.skipped_models:
        sizes = _describe_sizes_without_given(model)
        names = join_words(dict.fromkeys(name for (_, name), _ in model.given))
        yield f"{sizes} with other values of {names}" if model.given and sizes in started else sizes


def _find_properties(explorations: Sequence[Exploration], wanted: Result) -> set[str]:
    return {result.name for search in explorations for result in search.properties if result.result is wanted}


def _select_blocked_results(explorations: Sequence[Exploration]) -> list[tuple[Model, LivenessResult]]:
    """Return the first result of each property that is unknown because of a bound, unless another model violates it."""
    violated = _find_properties(explorations, Result.VIOLATED)
    first: dict[str, tuple[Model, LivenessResult]] = {}
    for exploration in explorations:
        for result in exploration.liveness:
            if result.stopped is None and result.bounds and not result.holds and result.claim.name not in violated:
                first.setdefault(result.claim.name, (exploration.model, result))
    return list(first.values())


def _list_next_steps(verdicts: Sequence[Verdict], blocked: Sequence[tuple[Model, LivenessResult]]) -> Iterator[str]:
    for _, result in blocked:
        yield from suggest_for_bound(result)
    for verdict in verdicts:
        if verdict.coverage.missing or verdict.coverage.unwitnessed:
            yield "Raise the bounds, or mark code that can never run as `unreachable`."
        for exploration in verdict.explorations:
            yield from _suggest_next_steps(exploration)


def _suggest_next_steps(exploration: Exploration) -> Iterator[str]:
    outcome = exploration.outcome
    for result in exploration.liveness:
        if isinstance(result, LeadsToResult) and result.is_violated and not str(result.fairness):
            example = "`fairness: eventually calm, weak delivery, weak timeout`"
            yield f"The spec has no fairness assumption, so a run may stop at any time. Add one, such as {example}."
    if exploration.answer is Answer.VIOLATED and exploration.trace is not None:
        yield from suggest_smaller_tick(exploration.model.protocol, exploration.model.faults)
    if exploration.answer is not Answer.UNKNOWN:
        return
    if outcome is None:
        yield "Raise the bound that the initial state exceeds."
    elif outcome.sampled is not None:
        yield "Random walks cannot show that a property holds. Run without --sample, or use `oneleader prove`."
    elif exploration.python_limit is not None:
        yield "Install a C compiler, or pass --engine python to search without a limit."
    elif outcome.status in NEXT_STEPS:
        yield NEXT_STEPS[outcome.status]
    for result in exploration.liveness:
        if result.stopped is Status.MEMORY:
            yield "Liveness is checked in memory. Allow more with --memory, or lower the bounds with --within."
        elif result.stopped is not None:
            yield NEXT_STEPS[result.stopped]
