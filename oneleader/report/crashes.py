"""Find out how many crashes the clusters of a report tolerate, with the engines and the limits of `compare`."""

from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.time_limit import REQUIRED_SHARE, TimeLimit
from oneleader.modelcheck.fault_tolerance.engines import EngineSettings, open_engines
from oneleader.modelcheck.fault_tolerance.excuses import Excuse
from oneleader.modelcheck.fault_tolerance.scenarios import Answer
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.report.evidence import Evidence
from oneleader.report.subject import MAX_COMPARED_NODES, Cluster
from oneleader.sizing.compare.result import Comparison
from oneleader.sizing.compare.tolerance import Tolerance, count_crashes
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Row

BRIEFLY_COUNTED_NODES = 3
"""The largest cluster whose crashes are counted if the user has limited the time."""


def evaluate_crashes(
    evidence: Evidence,
    row: Row,
    comparison: Comparison | None,
    run: RunContext,
    *,
    is_brief: bool = False,
    excuses: tuple[Excuse, ...] = (),
    limit: TimeLimit | None = None,
) -> dict[Cluster, Tolerance]:
    """Return the tolerance of each cluster whose constants are known, from the `comparison` if that has it.

    If the time `limit` ends a search, random states are tested instead. If it ends that test, no larger size follows.

    Raises:
        KeyboardInterrupt: A search was interrupted.
    """
    subject, largest = evidence.subject, BRIEFLY_COUNTED_NODES if is_brief else MAX_COMPARED_NODES
    if comparison is not None and row != subject.row:  # Its clusters have to be counted again.
        comparison, largest = None, MAX_COMPARED_NODES
    compared = {
        Cluster(size.sizes, size.model.given): size.tolerance for size in (comparison.of_sizes if comparison else ())
    }
    results: dict[Cluster, Tolerance] = {}
    is_too_large = False
    is_out_of_time = False
    limit = limit or TimeLimit()
    if evidence.protocol.leader is not None:
        for cluster in subject.list_clusters():
            if cluster in compared:
                results[cluster] = compared[cluster]
            elif (cluster.given or not subject.has_constants) and max(cluster.counts) <= largest and not is_out_of_time:
                run.report(f"size {max(cluster.counts)}: counting the crashes that are tolerated")
                is_too_large = is_too_large or any(smaller.tested_states for smaller in results.values())
                evaluate = partial(_evaluate_cluster, evidence, row, cluster, excuses)
                subject_name = f"crashes of {max(cluster.counts)} nodes"
                with suppress(SpecError):  # The bounds of the first check may not suit this size.
                    search = partial(evaluate, is_too_large=False)
                    test = partial(evaluate, is_too_large=True)
                    found = None if is_too_large else limit.attempt(f"search for the {subject_name}", search, run)
                    found = found or limit.attempt(f"test of the {subject_name}", test, run, REQUIRED_SHARE)
                    is_out_of_time = found is None
                    if found is not None:
                        results[cluster], is_too_large = found
    return results


def _evaluate_cluster(
    evidence: Evidence, row: Row, cluster: Cluster, excuses: tuple[Excuse, ...], run: RunContext, *, is_too_large: bool
) -> tuple[Tolerance, bool]:
    """Return the tolerance of a cluster, and whether its state graph is too large to search."""
    protocol, sizes = evidence.protocol, cluster.counts
    settings = EngineSettings(protocol, row, cluster.given, excuses=excuses)
    proofs = [replace(proof, size=proof.size or max(sizes[0], 2)) for proof in evidence.recovery]
    with open_engines(settings, sizes, proofs, run, is_too_large=is_too_large) as engines:
        return recall_or_compute(
            ("crashes", engines.identity),
            lambda: (count_crashes(protocol, sizes, engines.survives), engines.is_too_large),
            lambda found: engines.is_repeatable and _is_decided(found[0]),
            run,
        )


def _is_decided(tolerance: Tolerance) -> bool:
    return not tolerance.unknown and all(result.answer is not Answer.UNKNOWN for result in tolerance.further)
