"""Say how the fault tolerance and the safety of each size are known."""

from collections.abc import Callable, Iterator

from oneleader.sizing.compare.check_results import SafetyScope
from oneleader.sizing.compare.number_format import join_words
from oneleader.sizing.compare.result import OUT_OF_TIME, PROVED, Comparison, SizeResult
from oneleader.spec.analysis.founders import find_founder_variables

UNDECIDED = "not decided in time"


def describe_tolerance_evidence(comparison: Comparison) -> str:
    def describe(size: SizeResult) -> str:
        if size.tolerance.crashes[0].reason == OUT_OF_TIME:
            return UNDECIDED
        if states := size.tolerance.tested_states:
            return f"tested in {states:,} random states"
        parts = (size.tolerance.restrict(kind.name) for kind in comparison.protocol.kinds)
        is_proved = size.tolerance.is_proved and all(part.is_proved for part in parts)
        return PROVED if is_proved else _describe_check(comparison.assumptions.within)

    return _merge(comparison, describe)


def describe_safety_evidence(comparison: Comparison) -> str:
    def describe(size: SizeResult) -> str:
        if size.is_proved:
            return PROVED
        if size.safety is None and size.reason == OUT_OF_TIME:
            return UNDECIDED
        return describe_scope(size.safety or SafetyScope(), comparison.assumptions.within)

    return _merge(comparison, describe)


def describe_scope(scope: SafetyScope, within: str) -> str:
    """Say in which runs safety was checked. `within` has the bounds of the comparison."""
    checked = _describe_check(scope.lower_bounds or within)
    return checked if scope.steps is None else f"{checked}, up to {scope.steps} steps"


def list_evidence_notes(comparison: Comparison) -> Iterator[str]:
    """Yield what the evidence leaves open, and what is proved about recovery where the fault tolerance is not."""
    if tested := sorted({str(size.nodes) for size in comparison.all_sizes if size.tolerance.tested_states}):
        sizes = f"size{'s' if len(tested) > 1 else ''} {join_words(tested)}"
        yield f"For {sizes}, fault tolerance is only tested on random states, which can miss a rare dead end."
    if find_founder_variables(comparison.protocol):
        yield (
            "Failover is simulated with every node as a founder. The same applies to a checked or tested result, "
            "unless its bounds name a number of founders."
        )
    unproved = [size for size in comparison.of_sizes if not size.tolerance.is_proved]
    for name in dict.fromkeys(name for size in unproved for name in size.proved_goals):
        proved = [str(size.nodes) for size in unproved if name in size.proved_goals]
        yield (
            f"It is proved for {join_words(proved)} nodes that every quorum can reach the goal of {name}, but that "
            "goal need not involve a new leader with a higher token."
        )


def _describe_check(bounds: str) -> str:
    return f"checked with {bounds}" if bounds else "checked"


def _merge(comparison: Comparison, describe: Callable[[SizeResult], str]) -> str:
    """Join the evidence of all sizes, as in `proved for 3 and 4; otherwise checked`."""
    sizes: dict[str, list[str]] = {}
    for size in sorted(comparison.all_sizes, key=lambda size: (describe(size) != PROVED, size.nodes)):
        layouts = (str(each.layout) for each in comparison.placements if comparison.get_size(each) is size)
        label = next(layouts, size.nodes) if comparison.placed_sizes else size.nodes
        sizes.setdefault(describe(size), []).append(str(label))
    *first, last = sizes
    parts = [f"{text} for {join_words(sizes[text])}" for text in first]
    return "; ".join((*parts, f"otherwise {last}")) if parts else last
