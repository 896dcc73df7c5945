"""Decide whether a gap in the coverage of a check makes it vacuous, and find the bounds that block it.

A handler, branch or `reachable` property is no gap if another of the spec's checks reaches it. Each bound is also
raised by one in turn. That excuses a gap if the user has narrowed the check, and otherwise explains it.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import groupby

from oneleader.modelcheck.analysis.flooding import keep_only_safety
from oneleader.modelcheck.base.budgets import BLOCKING_BOUNDS_SECONDS
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.evidence.outcome import Outcome, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import has_deadline
from oneleader.modelcheck.liveness.models.bounded_response_model import adapt_timing, exclude_faults
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.advice.iterative_bounds import iter_raisable_bounds
from oneleader.modelcheck.search.combine import combine_answers
from oneleader.modelcheck.search.models import DERIVED_CHECK
from oneleader.modelcheck.search.options import has_own_assumptions
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_walks, spread_assignments
from oneleader.modelcheck.search.random_runs.walks import can_walk, recall_or_walk
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.safety.exploration import search_witnesses
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import LIVENESS_KINDS, Check, PropertyKind, Protocol, Row


def judge_coverage(protocol: Protocol, check: Check, verdict: Verdict, options: Options) -> Verdict:
    """Return the verdict without the gaps that are excused, and with the bounds under which the others are reached."""
    gaps = verdict.coverage.gaps
    if not gaps or options.given or verdict.is_interrupted:  # The chosen constants fit only one size.
        return verdict
    is_narrowed = bool(protocol.checks) and not (check in protocol.checks and has_own_assumptions(protocol, options))
    if (
        check.name == DERIVED_CHECK and not protocol.checks
    ):  # Nobody has chosen its size and bounds, so it need not reach everything.
        return _remove_gaps(verdict, dict.fromkeys(gaps, "with other sizes or bounds, if at all"), {})
    elsewhere: dict[tuple[str, int], str] = {}
    blocking_bounds: dict[tuple[str, int], str] = {}
    run = replace(options.run, cache=NO_CACHE).quiet()
    options = replace(options.with_run(run), checkpoint_directory=None, distribution=None)
    probes = list(_iter_probes(protocol, gaps, options))
    is_sampled = False
    with suppress(*STOP_ERRORS):  # The verdict is returned with whatever has been found so far.
        for probed, wanted, own in probes:
            for name, outcome in _sample_declared_checks(probed, verdict, own):
                reached = wanted - elsewhere.keys() - _find_uncovered(protocol, [outcome])
                elsewhere |= dict.fromkeys(reached, f"in the check `{name}`")
                if wanted <= elsewhere.keys():
                    break
        is_sampled = not run.is_expired
        brief = run.within_cpu(BLOCKING_BOUNDS_SECONDS).limit_optimization(QUICKLY_COMPILED)
        for probed, wanted, own in probes:
            for row in check.rows:
                _probe_row(probed, row, own.with_run(brief), wanted - elsewhere.keys(), blocking_bounds)
    if is_narrowed:
        judged = _remove_gaps(verdict, elsewhere | {item: f"with {text}" for item, text in blocking_bounds.items()}, {})
        return judged if is_sampled and not run.is_expired else _withdraw_gaps(judged)
    judged = _remove_gaps(verdict, elsewhere, blocking_bounds)
    return judged if is_sampled or len(protocol.checks) < 2 else _withdraw_gaps(judged)


def _withdraw_gaps(verdict: Verdict) -> Verdict:
    """Return a verdict that is unknown instead of vacuous, because the search for an excuse was stopped."""
    is_violated = any(search.answer is Answer.VIOLATED for search in verdict.explorations)
    if is_violated or verdict.answer is not Answer.VIOLATED:
        return verdict
    coverage = replace(verdict.coverage, missing=(), unwitnessed=(), stopped_by=(), complete=False)
    reason = "a part of the spec is never reached, and the search for it with other sizes or bounds did not finish"
    return replace(verdict, coverage=coverage, answer=Answer.UNKNOWN, reason=reason)


def _remove_gaps(
    verdict: Verdict, elsewhere: Mapping[tuple[str, int], str], blocking_bounds: Mapping[tuple[str, int], str]
) -> Verdict:
    coverage = replace(
        verdict.coverage,
        missing=tuple(item for item in verdict.coverage.missing if item not in elsewhere),
        unwitnessed=tuple(name for name in verdict.coverage.unwitnessed if (name, 0) not in elsewhere),
        stopped_by=tuple(sorted(blocking_bounds.items())),
        elsewhere=tuple(sorted(elsewhere.items())),
    )
    if coverage.gaps or verdict.answer is not Answer.VIOLATED:
        return replace(verdict, coverage=coverage)
    answer, reason = combine_answers(list(verdict.explorations), coverage)
    return replace(verdict, coverage=coverage, answer=answer, reason=reason)


def _iter_probes(
    protocol: Protocol, gaps: set[tuple[str, int]], options: Options
) -> Iterator[tuple[Protocol, set[tuple[str, int]], Options]]:
    """Yield each spec in which to look for some of the gaps, with those gaps and the options.

    The left side of a deadline counts only in the runs that the deadline covers, which have no faults.
    """
    deadlines = [claim for claim in protocol.properties if has_deadline(claim) and (claim.name, 0) in gaps]
    premises = {(claim.name, 0) for claim in deadlines}
    if others := gaps - premises:
        yield _state_as_reachable(protocol, others), others, options
    if deadlines:
        timing = None if protocol.timing is None else adapt_timing(protocol.timing)
        assumed = replace(exclude_faults(protocol, deadlines[0]), timing=timing)
        yield _state_as_reachable(assumed, premises), premises, replace(options, faults=None, network=None)


def _state_as_reachable(protocol: Protocol, gaps: set[tuple[str, int]]) -> Protocol:
    """Replace each `leads_to` among the gaps by the claim that its left side is reachable."""
    claims = (
        replace(claim, kind=PropertyKind.REACHABLE, then=None) if (claim.name, 0) in gaps else claim
        for claim in protocol.properties
    )
    return replace(protocol, properties=tuple(claims))


def _sample_declared_checks(protocol: Protocol, verdict: Verdict, options: Options) -> Iterator[tuple[str, Outcome]]:
    """Yield brief searches of the spec's own models that the verdict has not searched, each with its check.

    Their budgets count states and steps, so the result does not depend on the machine.
    """
    own = Options(options.limits, options.choice, only=options.only)
    searched = [keep_only_safety(search.model) for search in verdict.explorations]
    for check in protocol.checks:
        with suppress(EngineUnavailableError, SpecError, *NATIVE_ERRORS):
            planned = (model for model in plan_models(protocol, check, own) if not model.for_proofs)
            models = [model for model in planned if keep_only_safety(model) not in searched]
            for _, alike in groupby(models, lambda model: replace(model, given=())):
                for model in spread_assignments(list(alike)):
                    search = search_witnesses(model, own, lambda _: None)
                    raise_if_interrupted(search)
                    yield from ((check.name, outcome) for outcome in filter(None, [search.outcome]))
            if models and can_walk(own):
                scope = WalkScope(tuple(model.sizes for model in models), raises_bounds=False)
                for target in plan_walks(protocol, [check], scope, own):
                    if keep_only_safety(target.model) not in searched:
                        yield check.name, recall_or_walk([target], own)[0]


def _probe_row(
    protocol: Protocol,
    row: Row,
    options: Options,
    uncovered: set[tuple[str, int]],
    blocking_bounds: dict[tuple[str, int], str],
) -> None:
    """Raise the bounds of one row, and record in `blocking_bounds` the items that become covered."""
    safety_only = replace(
        protocol, properties=tuple(item for item in protocol.properties if item.kind not in LIVENESS_KINDS)
    )
    raised: tuple[str, ...] = ()
    made_progress = True
    while made_progress and uncovered - blocking_bounds.keys():
        made_progress = False
        for item in iter_raisable_bounds(protocol, row, options, [0.0]):
            bound, higher, faults = item.higher(1)
            probe_options = replace(options.with_limits(stop_at_violation=False), faults=faults)
            try:
                probe_verdict = run_check(safety_only, Check(bound, (higher,)), probe_options)
            except EngineUnavailableError, SpecError:
                continue  # The raised bound is invalid, or too large for the engine.
            outcomes = [search.outcome for search in probe_verdict.explorations if search.outcome is not None]
            newly_covered = uncovered - blocking_bounds.keys() - _find_uncovered(protocol, outcomes)
            blocking_bounds |= dict.fromkeys(newly_covered, ", ".join((*raised, bound)))
            raise_if_interrupted(probe_verdict)
            options.run.check()
            if newly_covered:
                # Keep this bound raised, so that items that depend on two bounds are found too.
                raised += (bound,)
                row = higher
                options = replace(options, faults=faults)
                made_progress = True
                break


def _find_uncovered(protocol: Protocol, outcomes: Sequence[Outcome]) -> set[tuple[str, int]]:
    """Return the items that some searches did not cover, even if they ended early."""
    taken = {point for outcome in outcomes for point in outcome.covered}
    witnessed = {hit.checked.name for outcome in outcomes for hit in outcome.witnesses}
    points = {(point.label, point.span.line) for index, point in enumerate(protocol.points) if index not in taken}
    return points | {(item.name, 0) for item in protocol.properties if item.name not in witnessed}
