"""Export a comparison as CSV, with one row per cluster size."""

import csv
import io
import math

from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.sizing.compare.number_format import partition
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.unaided import withhold_inputs
from oneleader.sizing.trials.estimates import Estimate
from oneleader.spec.protocol import Protocol

Cell = str | int | float | None


def comparison_to_csv(comparison: Comparison) -> str:
    """Return the CSV text. Times are in seconds, fractions are in [0, 1], and unknown or infinite values are empty."""
    pairs = zip(comparison.of_sizes, (withhold_inputs(comparison) or comparison).of_sizes, strict=True)
    rows = [_build_row(comparison.protocol, size) | _build_unaided_cells(unaided) for size, unaided in pairs]
    text = io.StringIO()
    writer = csv.DictWriter(text, list(rows[0]), lineterminator="\n")
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue()


def _build_row(protocol: Protocol, result: SizeResult) -> dict[str, Cell]:
    tolerance, elections, idle, writes = result.tolerance.without_tests(), result.elections, result.idle, result.writes
    is_tested = bool(result.tolerance.tested_states)
    return {
        "nodes": result.nodes,
        **{f"{kind.name}_processes": size for kind, size in zip(protocol.kinds, result.sizes, strict=True)},
        "smallest_quorum": result.quorum.smallest if result.quorum is not None else None,
        "crashes_survived": tolerance.largest,
        "crashes_survived_exact": str(tolerance.is_exact).lower(),
        "partitions_survived": len(tolerance.survived_partitions),
        "partitions": len(tolerance.partitions),
        "partitions_survived_shapes": "; ".join(
            partition(protocol, outcome) for outcome in tolerance.survived_partitions
        ),
        "availability_least": result.availability.without_tests().least,
        "availability_most": result.availability.most,
        "acknowledgements": result.quorum.acknowledgements if result.quorum is not None else None,
        **_estimate_cells("write_mean_seconds", writes.mean if writes is not None else None),
        **_estimate_cells("write_percentile_99_seconds", writes.percentile_99 if writes is not None else None),
        "election_trials": elections.trials if elections is not None else None,
        "election_without_leader": elections.limited if elections is not None else None,
        **_estimate_cells("election_median_seconds", elections.median if elections is not None else None),
        **_estimate_cells("election_percentile_99_seconds", elections.percentile_99 if elections is not None else None),
        "election_worst_seconds": _finite_or_none(elections.worst) if elections is not None else None,
        **_estimate_cells("election_split_rate", elections.split if elections is not None else None),
        **_estimate_cells("election_messages", elections.messages if elections is not None else None),
        **_estimate_cells("idle_messages_per_second", idle.messages_per_second if idle is not None else None),
        "states": result.explored.states,
        "check": result.answer.value,
        "proof": result.proof_status,
        "tolerance_condition": describe_needs(result.tolerance.needs),
        "tolerance_evidence": result.tolerance.evidence,
        "crashes_survived_tested": result.tolerance.largest if is_tested else None,
        "availability_tested": _get_availability(result) if is_tested else None,
    }


def _build_unaided_cells(result: SizeResult) -> dict[str, Cell]:
    """Return the figures without inputs, which count tests too."""
    return {
        "crashes_survived_without_inputs": result.tolerance.largest,
        "availability_without_inputs": _get_availability(result),
    }


def _get_availability(result: SizeResult) -> float | None:
    return None if result.availability.is_unknown else result.availability.least


def _estimate_cells(name: str, estimate: Estimate | None) -> dict[str, Cell]:
    values = (None, None, None) if estimate is None else (estimate.value, estimate.low, estimate.high)
    return {
        f"{name}{suffix}": _finite_or_none(value) for suffix, value in zip(("", "_low", "_high"), values, strict=True)
    }


def _finite_or_none(value: float | None) -> float | None:
    return value if value is not None and math.isfinite(value) else None
