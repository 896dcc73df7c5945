"""Derive the figures of a comparison for an application that calls no input after a failure.

Each tolerated scenario names the inputs that it needs, so this takes no further search.
"""

from dataclasses import replace

from oneleader.modelcheck.liveness.models.needs import Need, merge_needs
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.tolerance import compute_availability
from oneleader.sizing.compare.zones import Placement, apply_tolerance

WITHOUT_INPUTS = "  without inputs"
"""The title of a row that follows the one with the conditional figures."""


def list_input_needs(comparison: Comparison) -> tuple[Need, ...]:
    return merge_needs(need for size in comparison.all_sizes for need in size.tolerance.needs if need.inputs)


def list_forbidden_inputs(comparison: Comparison) -> list[str]:
    """Return the inputs that a tolerated failure needs, although the spec rules out their help with `without input`.

    Only a `recovers ... with a quorum` is about the same failures as a comparison.
    """
    claims = (claim for claim in comparison.protocol.properties if claim.quorum_of and not claim.one_is_enough)
    forbidden = frozenset[str]().union(*(claim.without_inputs for claim in claims))
    needs = (need for size in comparison.all_sizes for need in size.tolerance.needs)
    return sorted({name for need in needs if need.aids <= forbidden for name in need.inputs})


def withhold_inputs(comparison: Comparison) -> Comparison | None:
    """Return the results without inputs, or None if no figure needs any."""
    if not list_input_needs(comparison):
        return None
    uptime = comparison.assumptions.each

    def convert_size(size: SizeResult) -> SizeResult:
        tolerance = size.tolerance.without_inputs()
        availability = compute_availability(comparison.protocol, size.sizes, tolerance, uptime)
        return replace(size, tolerance=tolerance, availability=availability)

    def convert_placement(placement: Placement) -> Placement:
        size = comparison.get_size(placement)
        return apply_tolerance(placement, size.model, size.tolerance.without_inputs(), uptime)

    converted = {id(size): convert_size(size) for size in comparison.all_sizes}
    return replace(
        comparison,
        of_sizes=tuple(converted[id(size)] for size in comparison.of_sizes),
        placed_sizes=tuple(converted[id(size)] for size in comparison.placed_sizes),
        placements=tuple(map(convert_placement, comparison.placements)),
    )
