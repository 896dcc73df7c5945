"""Recommend a cluster size, or a placement in zones."""

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import describe_needs, merge_needs
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.number_format import format_count, format_rough_availability, format_size, join_words
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.unaided import list_forbidden_inputs, list_input_needs, withhold_inputs

RECOMMENDATION = "Recommendation: "
UNKNOWN_WITHOUT_INPUTS = "It is unknown which failures are tolerated without inputs."


def describe_safety(size: SizeResult) -> str:
    if size.is_proved or size.answer is Answer.HOLDS:
        return "holds"
    if size.answer is Answer.VIOLATED:
        return "see below"
    return "unknown" if size.safety is None else "holds"


def recommend(comparison: Comparison) -> str:
    """Return advice on the placement or the size, or an empty string if the results do not support any."""
    sizes = comparison.all_sizes
    if not all(size.tolerance.is_exact and size.has_safety_answer for size in sizes):
        return ""
    if comparison.is_violated or any(size.tolerance.split_brain for size in sizes):
        return ""
    if is_refuted_by_trials(comparison):
        return ""
    advice, unaided = _choose(comparison), withhold_inputs(comparison)
    if not advice:
        return ""
    if unaided is not None:
        advice = _recommend_without_inputs(comparison, unaided, advice)
    if any(size.tolerance.tested_states for size in sizes):
        advice += " This relies on tests of random states."
    condition = describe_condition(unaided or comparison)
    return f"{advice} A leader can be elected {condition}." if condition else advice


def is_refuted_by_trials(comparison: Comparison) -> bool:
    """Return whether a trial elected nobody in a cluster that should have survived the crash of its leader."""
    return any(column.has_failed_trials and column.tolerated for column in list_columns(comparison))


def list_choices(comparison: Comparison) -> list[Column]:
    """Return the smallest column for each number of tolerated failures. A placement must tolerate any zone."""
    columns, choices, best = list_columns(comparison), [], 0
    if _is_about_placements(comparison):
        columns, best = [column for column in columns if column.placement and column.placement.tolerates_any_zone], -1
    for column in sorted(columns, key=_rank):
        if column.tolerated > best:
            choices.append(column)
            best = column.tolerated
    return choices


def _is_about_placements(comparison: Comparison) -> bool:
    return len(comparison.placements) >= min(len(comparison.of_sizes), 2)


def _choose(comparison: Comparison) -> str:
    if _is_about_placements(comparison):
        return _recommend_placement(comparison)
    return _recommend_size(comparison) if len(comparison.of_sizes) > 1 else ""


def _recommend_without_inputs(comparison: Comparison, unaided: Comparison, aided_advice: str) -> str:
    """Return the advice without inputs, followed by the other advice unless the spec rules out their help."""
    advice = _choose(unaided) if all(size.tolerance.is_exact for size in unaided.all_sizes) else ""
    if advice == aided_advice:
        return advice
    parts = [
        f"{advice} That assumes that the application calls no input after the failure."
        if advice
        else UNKNOWN_WITHOUT_INPUTS
    ]
    if aided_advice.startswith(RECOMMENDATION) and not list_forbidden_inputs(comparison):
        calls = " and ".join(need.describe_aids() for need in list_input_needs(comparison))
        parts.append(f"If {calls}, {aided_advice.removeprefix(RECOMMENDATION)}")
    return " ".join(parts)


def describe_condition(comparison: Comparison) -> str:
    """Return the condition on which the fault tolerance of any size relies, or an empty string."""
    return describe_needs(merge_needs(need for size in comparison.all_sizes for need in size.tolerance.needs))


def _recommend_size(comparison: Comparison) -> str:
    protocol, choices = comparison.protocol, list_choices(comparison)
    assert protocol.leader is not None
    kind = protocol.leader.kind
    if not choices:
        if not all(size.tolerance.largest_of(kind)[1] for size in comparison.of_sizes):
            return ""
        noun = "node" if len(protocol.kinds) == 1 else kind
        return f"None of these sizes tolerates the failure of an arbitrary {noun}."
    noun = "failure" if len(protocol.kinds) == 1 else f"failed {kind}"
    options = [
        f"{format_size(protocol, each.size)} to tolerate {format_count(each.tolerated, noun)}" for each in choices
    ]
    needed = [
        f"the {other.name}" if choices[0].size.sizes[index] == 1 else f"every {other.name}"
        for index, other in enumerate(protocol.kinds)
        if all(each.size.tolerance.needs_every(other.name) for each in choices)
    ]
    sentences = [
        f"{RECOMMENDATION}use {', or '.join(options)}{f'; {join_words(needed)} must be up' if needed else ''}."
    ]
    for size in sorted(comparison.of_sizes, key=lambda size: size.nodes):
        smaller = [each.size.nodes for each in choices if each.size.nodes <= size.nodes]
        _, is_exact = size.tolerance.largest_of(kind)
        if smaller and smaller[-1] != size.nodes and is_exact:
            sentences.append(f"{format_size(protocol, size)} tolerate no more {noun}s than {smaller[-1]}.")
    return " ".join(sentences)


def _recommend_placement(comparison: Comparison) -> str:
    if any(comparison.get_size(placement).tolerance.unknown for placement in comparison.placements):
        return ""
    if choices := list_choices(comparison):
        options = (
            f"{each.title.removeprefix('zones ')} to tolerate the loss of any zone or of "
            + format_count(each.tolerated, "node")
            for each in choices
        )
        return f"{RECOMMENDATION}use zones {', or '.join(options)}."
    if len(comparison.placements) == 1:
        return "This placement has a zone whose loss or isolation it does not tolerate. Try others with --zones."
    most_available = max(comparison.placements, key=lambda placement: placement.availability.least)
    verdict = "None of these placements tolerates the loss and the isolation of every zone."
    if most_available.availability.is_unknown:
        return verdict
    figure = format_rough_availability(most_available.availability)
    return f"{verdict} The most available one is {most_available.layout}, with {figure}."


def _rank(column: Column) -> tuple[int, float, float]:
    """Prefer fewer nodes, then a higher availability, then faster writes."""
    latency = sum(zone.nodes * zone.writes.mean.value for zone in column.zones if zone.writes is not None)
    return column.size.nodes, -round(column.availability.least, 12), latency
