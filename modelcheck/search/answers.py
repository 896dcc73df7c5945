"""Derive the answer for one exploration, and the result of each property, from the outcomes of its searches."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import assert_never

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.evidence.outcome import Hit, Outcome, Status, bound_omission_probability, describe_probability
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    GoalResult,
    LeadsToResult,
    LivenessResult,
    RecoversResult,
    StaysResult,
)
from oneleader.modelcheck.search.verdict import STANDARD, Exploration, PropertyResult, Result
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import (
    QUORUMS_INTERSECT,
    STANDARD_TEXTS,
    list_checked_properties,
    quorum_definitions,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import protocol as ir

PROVED_REASON = "safety was proved by induction, because the search is large"


def decide_exploration(
    model: Model, outcome: Outcome, hit: Hit | None, trace: Trace | None, has_disjoint_quorums: bool, run: RunContext
) -> tuple[Answer, str]:
    if hit is not None:
        reason = f"{hit.checked.name}: violated after {hit.length} step{'' if hit.length == 1 else 's'}"
        if trace is None:
            reason = reason if hit.is_shortest else f"{hit.checked.name}: violated"
            reason += "; the counterexample could not be reconstructed within the limits"
        elif not hit.is_shortest:
            reason += "; a shorter counterexample may exist"
        return Answer.VIOLATED, reason
    if has_disjoint_quorums:
        return Answer.VIOLATED, f"{QUORUMS_INTERSECT}: violated"
    depth = outcome.depth
    if outcome.sampled is not None:
        summary = f"no violation found in {outcome.sampled.walks:,} random walks, which are not exhaustive"
        is_cut_short = outcome.status is Status.CANCELLED or (outcome.status is Status.TIME and run.is_expired)
        return Answer.UNKNOWN, f"{describe_stop(outcome.status, run)}; {summary}" if is_cut_short else summary
    match outcome.status:
        case Status.MEMORY | Status.TIME | Status.CANCELLED:
            return Answer.UNKNOWN, f"{describe_stop(outcome.status, run)} at depth {depth}"
        case Status.DISK:
            return Answer.UNKNOWN, f"the disk filled up or failed at depth {depth}"
        case Status.LOST:
            return Answer.UNKNOWN, f"workers failed repeatedly at depth {depth}"
        case Status.DEPTH:
            return Answer.UNKNOWN, f"not explored beyond depth {depth}"
        case Status.EXHAUSTED:
            return Answer.HOLDS, describe_exhaustive_search([outcome])
        case Status.VIOLATION | Status.WALKS:
            raise AssertionError("a search that ends at a violation says which, and does not walk")
        case _:
            assert_never(outcome.status)


def iter_property_results(
    model: Model,
    outcome: Outcome,
    has_disjoint_quorums: bool,
    liveness: tuple[LivenessResult, ...],
    *,
    is_proved: bool = False,
) -> Iterator[PropertyResult]:
    complete = outcome.status is Status.EXHAUSTED and not outcome.flooded
    is_safe = is_proved or outcome.status is Status.EXHAUSTED
    hits = {hit.checked.name: hit for hit in outcome.hits}
    for item in list_checked_properties(model):
        if model.for_proofs and item.declared is None:
            continue  # Another exploration reports the standard properties.
        kind = item.declared.kind.value if item.declared is not None else STANDARD
        hit = hits.get(item.name)
        if hit is not None:
            result = Result.VIOLATED if item.is_violation else Result.WITNESSED
        elif not complete and not (is_safe and item.is_violation):
            result = Result.UNDECIDED
        else:
            result = Result.HOLDS if item.is_violation else Result.NOT_WITNESSED
        length = hit.length if hit is not None and hit.is_shortest else None
        yield PropertyResult(item.name, kind, item.text, result, length, _list_excluded_faults(item.declared))
    is_selected = model.only is None or QUORUMS_INTERSECT in model.only
    if is_selected and any(True for _ in quorum_definitions(model)):
        result = Result.VIOLATED if has_disjoint_quorums else Result.HOLDS
        yield PropertyResult(QUORUMS_INTERSECT, STANDARD, STANDARD_TEXTS[QUORUMS_INTERSECT], result)
    liveness_by_name = {liveness_result.claim.name: liveness_result for liveness_result in liveness}
    for declared in model.protocol.properties:
        if declared.kind in ir.CHECKED_BY_EXPLORATION or not (model.only is None or declared.name in model.only):
            continue
        liveness_result = liveness_by_name.get(declared.name)
        result, length = Result.UNDECIDED, None
        if liveness_result is not None and liveness_result.holds:
            result = Result.HOLDS
        elif liveness_result is not None and liveness_result.is_tested:
            result = Result.TESTED
        elif liveness_result is not None and liveness_result.is_violated:
            result = Result.VIOLATED
            is_sampled = isinstance(liveness_result, GoalResult) and liveness_result.is_sampled
            length = None if is_sampled else len(liveness_result.trace or ())
        kind = declared.kind.value
        without = _list_excluded_faults(declared)
        yield PropertyResult(declared.name, kind, declared.description, result, length, without)


def _list_excluded_faults(declared: ir.Property | None) -> tuple[str, ...]:
    return () if declared is None else tuple(sorted(kind.value for kind in declared.without))


def add_liveness_answers(
    liveness: tuple[LivenessResult, ...],
    answer: Answer,
    reason: str,
    is_distributed: bool,
    run: RunContext = DEFAULT_RUN,
) -> tuple[Answer, str]:
    """Combine the safety answer with the liveness results, and return the worst answer with its reason."""
    for result in liveness:
        if result.is_violated:
            return Answer.VIOLATED, f"{result.claim.name}: {_describe_violation(result)}"
    for result in liveness:
        if result.stopped is Status.MEMORY and is_distributed:
            note = "liveness is checked only in this machine's memory"
            return Answer.UNKNOWN, f"{result.claim.name}: {STOPPED[result.stopped]}; {note}"
        if result.stopped is not None:
            return Answer.UNKNOWN, f"{result.claim.name}: {describe_stop(result.stopped, run)}"
        if result.holds is None and not result.is_tested and not result.is_untried:
            limit = "" if result.stopped_later is None else f"; with higher bounds, {STOPPED[result.stopped_later]}"
            return Answer.UNKNOWN, f"{result.claim.name}: {result.describe()}{_format_bounds(result.bounds)}{limit}"
    return answer, reason + describe_tested(result.claim.name for result in liveness if result.is_tested)


def describe_tested(names: Iterable[str]) -> str:
    """Return the clause that exempts the tested properties from a positive answer, or an empty string."""
    distinct = list(dict.fromkeys(names))
    return f"; only tested on random states: {', '.join(distinct)}" if distinct else ""


def _describe_violation(result: LivenessResult) -> str:
    match result:
        case RecoversResult():
            caveat = "; a shorter counterexample may exist" if result.is_sampled else ""
            return f"{result.describe()} after {_format_steps(len(result.trace or ()))}{caveat}"
        case LeadsToResult() if not str(result.fairness):
            return "a run never reaches the goal, and the spec has no fairness assumption"
        case LeadsToResult() | BoundedResponseResult():
            return result.describe()
        case StaysResult():
            return result.describe() + (
                f" after {_format_steps(len(result.trace))}" if result.trace is not None else ""
            )
        case _:
            assert_never(result)


def _format_bounds(bounds: tuple[str, ...]) -> str:
    return f" ({', '.join(bounds)})" if bounds else ""


STOPPED = {
    Status.MEMORY: "the memory limit was reached",
    Status.TIME: "the time limit was reached",
    Status.CANCELLED: "interrupted",
}


def describe_stop(status: Status, run: RunContext) -> str:
    """Say why a search stopped. The deadline of the whole run is distinguished from the time limit of one search."""
    return "the total time limit was reached" if status is Status.TIME and run.seconds_left < 0 else STOPPED[status]


def _format_steps(count: int) -> str:
    return "1 step" if count == 1 else f"{count} steps"


def describe_exhaustive_search(outcomes: list[Outcome]) -> str:
    if any(outcome.flooded for outcome in outcomes):
        scope = "" if all(outcome.flooded for outcome in outcomes) else "for some models, "
        return f"{scope}safety was checked on a flooded network, which has every run within the bounds and more"
    chance = bound_omission_probability(outcomes)
    caveat = "" if chance is None else f", unless hash compaction missed some: {describe_probability(chance)}"
    return f"every reachable state within the bounds was explored{caveat}"


def report_unstarted(model: Model, status: Status = Status.CANCELLED, run: RunContext = DEFAULT_RUN) -> Exploration:
    """Return a placeholder for a model that was stopped without a result, so that earlier results are reported."""
    outcome = Outcome(
        status, states=0, steps=0, levels=(0,), hits=(), covered=frozenset(), reached=frozenset(), seconds=0.0, bytes=0
    )
    placeholder = report_no_search(
        model, Answer.UNKNOWN, f"{describe_stop(status, run)} before the search had a result"
    )
    # Not even the quorums have been compared.
    results = (replace(item, result=Result.UNDECIDED) for item in iter_property_results(model, outcome, False, ()))
    return replace(placeholder, outcome=outcome, properties=tuple(results))


def report_no_search(model: Model, answer: Answer, reason: str) -> Exploration:
    return Exploration(
        model=model,
        engine="none",
        threads=1,
        symmetric=False,
        symmetry="off: nothing was searched",
        reductions=(),
        outcome=None,
        answer=answer,
        reason=reason,
        properties=(),
        trace=None,
    )
