"""Recommend a cluster size, or a placement in zones."""

from __future__ import annotations

from oneleader.modelcheck.liveness.models.needs import describe_needs, merge_needs
from oneleader.modelcheck.search.verdict import Answer
from oneleader.tools.compare.number_format import format_count, format_rough_availability, format_size
from oneleader.tools.compare.result import PROVED, Comparison, SizeResult
from oneleader.tools.compare.unaided import list_forbidden_inputs, list_input_needs, withhold_inputs
from oneleader.tools.compare.zones import Placement

RECOMMENDATION = "Recommendation: "
UNKNOWN_WITHOUT_INPUTS = "It is unknown which failures are tolerated without inputs."


def describe_safety(size: SizeResult) -> str:
    if size.proof.status == PROVED or size.explored.answer is Answer.HOLDS:
        return "holds"
    if size.explored.answer is Answer.VIOLATED:
        return "see below"
    return "unknown" if size.explored.safety is None else "holds"


def recommend(comparison: Comparison) -> str:
    """Return advice on the placement or the size, or an empty string if the results do not support any."""
    sizes = comparison.of_sizes
    if not all(size.tolerance.is_exact and size.has_safety_answer for size in sizes):
        return ""
    if any(size.explored.answer is Answer.VIOLATED or size.tolerance.split_brain for size in sizes):
        return ""
    if any(result.trace is not None and not result.is_stall for size in sizes for result in size.timely):
        return ""  # A dead end is a violation, which the model check may have missed.
    advice, unaided = _choose(comparison), withhold_inputs(comparison)
    if not advice:
        return ""
    if unaided is not None:
        advice = _recommend_without_inputs(comparison, unaided, advice)
    if any(size.tolerance.tested_states for size in sizes):
        advice += " This relies on tests of random states."
    condition = describe_condition(unaided or comparison)
    return f"{advice} A leader can be elected {condition}." if condition else advice


def _choose(comparison: Comparison) -> str:
    if len(comparison.placements) > 1:
        return _recommend_placement(comparison)
    return _recommend_size(comparison) if len(comparison.of_sizes) > 1 else ""


def _recommend_without_inputs(comparison: Comparison, unaided: Comparison, aided_advice: str) -> str:
    """Return the advice without inputs, followed by the other advice unless the spec rules out their help."""
    advice = _choose(unaided) if all(size.tolerance.is_exact for size in unaided.of_sizes) else ""
    if advice == aided_advice:
        return advice
    parts = [f"{advice} This counts no election that needs an input." if advice else UNKNOWN_WITHOUT_INPUTS]
    if aided_advice.startswith(RECOMMENDATION) and not list_forbidden_inputs(comparison):
        calls = " and ".join(need.describe_aids() for need in list_input_needs(comparison))
        parts.append(f"If {calls}, {aided_advice.removeprefix(RECOMMENDATION)}")
    return " ".join(parts)


def describe_condition(comparison: Comparison) -> str:
    """Return the condition on which the fault tolerance of any size relies, or an empty string."""
    return describe_needs(merge_needs(need for size in comparison.of_sizes for need in size.tolerance.needs))


def _recommend_size(comparison: Comparison) -> str:
    choices, remarks = [], []
    best: SizeResult | None = None
    for size in sorted(comparison.of_sizes, key=lambda size: size.nodes):
        tolerated = size.tolerance.largest or 0
        name = format_size(comparison.protocol, size)
        if tolerated > (best.tolerance.largest or 0 if best else 0):
            choices.append(f"{name} to tolerate {format_count(tolerated, 'failure')}")
            best = size
        elif best is not None:
            remarks.append(f"{name} tolerate no more failures than {best.nodes}.")
    if not choices:
        return "None of these sizes tolerates the failure of an arbitrary node."
    return " ".join((f"{RECOMMENDATION}use {', or '.join(choices)}.", *remarks))


def _recommend_placement(comparison: Comparison) -> str:
    """Recommend the smallest placement that tolerates any zone, for each number of tolerated node failures."""
    if any(comparison.get_size(placement).tolerance.unknown for placement in comparison.placements):
        return ""
    choices, best = [], -1
    for placement in sorted(comparison.placements, key=_rank_placement):
        tolerated = comparison.get_size(placement).tolerance.largest or 0
        if placement.tolerates_any_zone and tolerated > best:
            choices.append(
                f"{placement.layout} to tolerate the loss of any zone or of {format_count(tolerated, 'node')}"
            )
            best = tolerated
    if choices:
        return f"{RECOMMENDATION}use zones {', or '.join(choices)}."
    most_available = max(comparison.placements, key=lambda placement: placement.availability.least)
    return (
        "None of these placements tolerates the loss and the isolation of every zone. The most available one is "
        f"{most_available.layout}, with {format_rough_availability(most_available.availability)}."
    )


def _rank_placement(placement: Placement) -> tuple[int, float, float]:
    """Prefer fewer nodes, then a higher availability, then faster writes."""
    latency = sum(zone.nodes * zone.writes.mean.value for zone in placement.zones if zone.writes is not None)
    return sum(placement.layout.counts), -round(placement.availability.least, 12), latency
