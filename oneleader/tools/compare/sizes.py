"""Compute the results for one cluster size that need no simulated elections."""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.fault_tolerance.models import build_scenario_model
from oneleader.modelcheck.fault_tolerance.scenarios import Survives, describe_scenario
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.verdict import Answer
from oneleader.spec.protocol import Protocol, Row
from oneleader.tools.compare.check_results import BRIEF_SEARCH_STATES, CheckSummary, SafetyScope, check_size
from oneleader.tools.compare.quorums import compute_quorum
from oneleader.tools.compare.result import PROVED, Assumptions, ProofStatus, SizeResult
from oneleader.tools.compare.safety import add_safety, try_other_founders
from oneleader.tools.compare.tolerance import Tolerance, compute_availability, evaluate_tolerance
from oneleader.tools.compare.write_latency import writes_of


def sizes_of(protocol: Protocol, nodes: int) -> tuple[int, ...]:
    """Return the process count of each type: 1 if it is 1 in every check of the spec, and otherwise `nodes`."""
    single = find_singleton_kinds(protocol)
    return tuple(1 if kind.name in single else nodes for kind in protocol.kinds)


def analyze_size(
    protocol: Protocol,
    row: Row,
    nodes: int,
    assumptions: Assumptions,
    survives: Survives,
    options: Options,
    proof: ProofStatus,
    checked: CheckSummary,
    known: Tolerance | None = None,
    *,
    is_brief: bool = False,
) -> SizeResult:
    """Compute the quorums, fault tolerance, availability and write latency of one size.

    The fault tolerance is computed only if it is not `known`. `is_brief` is as in `evaluate_tolerance`.
    """
    sizes = sizes_of(protocol, nodes)
    model = build_scenario_model(protocol, row, sizes, assumptions.given)

    def compute_tolerance() -> Tolerance:
        result = evaluate_tolerance(
            protocol,
            sizes,
            survives,
            lambda case: options.run.report(f"size {nodes}: {describe_scenario(protocol, case)}"),
            is_brief=is_brief,
        )
        if any(case.is_interrupted for case in result.unknown):
            raise KeyboardInterrupt
        return result

    # The scenarios of a size share one state space and one set of limits, so they are checkpointed as a unit. Without a
    # time limit, the memory limit is part of the cache key.
    is_timed = bool(options.limits.seconds)
    cache_key = (
        "what is survived",
        protocol,
        row,
        sizes,
        proof.status,
        is_brief,
        assumptions.given,
        None if is_timed else options.limits.memory_bytes,
    )
    tolerance = known or options.run.cache.compute(
        cache_key, compute_tolerance, lambda result: not (is_timed and result.without_tests().unknown)
    )
    options.run.report(f"size {nodes}: sampling {assumptions.samples:,} writes")
    return SizeResult(
        nodes,
        model,
        compute_quorum(model),
        tolerance,
        compute_availability(protocol, sizes, tolerance, assumptions.each),
        writes_of(model, assumptions.world.delay, assumptions.world.store, assumptions.samples, assumptions.plan.seed),
        None,
        None,
        "",
        checked,
        proof,
    )


def check_after(
    smaller: CheckSummary | None,
    protocol: Protocol,
    row: Row,
    nodes: int,
    options: Options,
    proof: ProofStatus,
    *,
    has_held: bool = False,
    floods: bool = False,
) -> CheckSummary:
    """Model check one size, without repeating what has failed for the next `smaller` one. Raises like `check_size`.

    `has_held` tells that an earlier `check` has covered the size.
    """
    sizes, is_proved = sizes_of(protocol, nodes), proof.status == PROVED
    is_hopeless = smaller is not None and smaller.answer is Answer.UNKNOWN and not smaller.is_whole
    is_brief = (is_proved and not options.limits.seconds) or (is_hopeless and options.limits.max_states)
    summary = check_size(
        protocol, row, sizes, options.with_limits(max_states=BRIEF_SEARCH_STATES) if is_brief else options
    )
    if not is_proved and summary.answer is not Answer.VIOLATED:
        summary = try_other_founders(summary, protocol, row, sizes, options)
    if is_proved or summary.answer is not Answer.UNKNOWN or summary.safety is not None:
        return summary
    if has_held:
        return replace(summary, safety=SafetyScope())
    return add_safety(
        summary, protocol, row, sizes, options, (smaller and smaller.safety) or SafetyScope(), floods=floods
    )
