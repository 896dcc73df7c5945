"""State the model checker's results as facts."""

from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.evidence.facts import (
    Fact,
    Method,
    Open,
    Proved,
    Refuted,
    Scope,
    Searched,
    Tested,
    choose_method,
)
from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Answer
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.combine import REACHABLE
from oneleader.modelcheck.search.conditions import collect_conditions
from oneleader.modelcheck.search.models import describe_bounds, describe_fixed_constants, describe_sizes
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties


def state_verdicts(verdicts: Sequence[Verdict], walked: Iterable[Model] = ()) -> list[Fact]:
    """Return a fact for each property in each model of some checks.

    Random walks have found no violation in the `walked` models. They count only where a check has asked.
    """
    facts: list[Fact] = []
    for verdict in verdicts:
        own = list(_state_verdict(verdict))
        facts += own
        is_explained = any(isinstance(fact, Open) and not fact.is_optional for fact in own)
        if verdict.answer is Answer.UNKNOWN and not is_explained:
            facts.append(state_unfinished(verdict))
    return [*facts, *_state_walks(walked, facts)]


def state_proofs(proofs: Iterable[Proved], verdicts: Sequence[Verdict]) -> list[Fact]:
    """Return what the prover has added to some checks without a violation. An unfinished check remains open."""
    facts: list[Fact] = [fact for fact in proofs if fact.method is Method.INDUCTION]
    if not facts or any(verdict.answer is Answer.VIOLATED for verdict in verdicts):
        return []
    return [*facts, *(state_unfinished(verdict) for verdict in verdicts if verdict.answer is Answer.UNKNOWN)]


def state_unfinished(verdict: Verdict) -> Open:
    """Return the fact that keeps a check open as a whole. It belongs to no cell, so no proof can close it."""
    sizes = (None,) * len(verdict.protocol.kinds)
    return Open("", Scope.of_spec(verdict.protocol, sizes), Method.SEARCH, verdict.reason)


def state_searches(searches: Sequence[Exploration], walked: Iterable[Model] = ()) -> list[Fact]:
    """Return the facts of only some searches of a check, as `state_verdicts` does."""
    facts = list(_state_searches(searches, is_required=True))
    return [*facts, *_state_walks(walked, facts)]


def _state_walks(walked: Iterable[Model], facts: Sequence[Fact]) -> Iterator[Tested]:
    asked = {(fact.name, fact.scope.sizes) for fact in facts}
    for model in walked:
        names = (item.name for item in list_checked_properties(model) if item.is_violation)
        yield from (Tested(name, Scope.of_model(model), Method.WALKS) for name in names if (name, model.sizes) in asked)


def state_violations(search: Exploration) -> Iterator[Refuted]:
    """Yield the properties that one search has refuted. Each has its run, which shows at least one of them."""
    names = [entry.name for entry in search.properties if entry.result is Result.VIOLATED]
    if search.answer is Answer.VIOLATED and not names:
        violation = None if search.trace is None else search.trace.violation
        names = [FAILURE if violation is None else violation.property]
    reason = f"{describe_sizes(search.model)}: {search.reason}"
    for name in names:
        method = choose_method(search.trace, Method.SEARCH)
        yield Refuted(name, Scope.of_model(search.model), method, reason, search.trace, detail=search)


def _state_verdict(verdict: Verdict) -> Iterator[Fact]:
    is_required = verdict.answer is not Answer.VIOLATED
    witnessed = _list_witnessed(verdict.explorations)
    yield from _state_searches(verdict.explorations, is_required=is_required)
    for model in verdict.skipped_models:
        yield from _state_results(report_unstarted(model), "not explored", witnessed, is_required=is_required)
    if verdict.answer is Answer.VIOLATED and all(item.answer is not Answer.VIOLATED for item in verdict.explorations):
        yield from state_vacuity(verdict)


def _state_searches(searches: Sequence[Exploration], *, is_required: bool) -> Iterator[Fact]:
    witnessed = _list_witnessed(searches)
    for search in searches:
        yield from _state_results(search, search.reason, witnessed, is_required=is_required)
        yield from state_violations(search)


def _list_witnessed(searches: Sequence[Exploration]) -> set[str]:
    return {entry.name for search in searches for entry in search.properties if entry.result is Result.WITNESSED}


def _state_results(search: Exploration, why: str, witnessed: set[str], *, is_required: bool) -> Iterator[Fact]:
    model, conditions = search.model, collect_conditions([search])
    scope = Scope.of_model(model, describe_bounds(model))
    chosen = [f"only for {values}" for values in filter(None, [describe_fixed_constants(model)])]
    for entry in search.properties or report_unstarted(model).properties:
        # One witness is enough for a whole check, so another size need not have one.
        is_excused = entry.result is Result.NOT_WITNESSED or entry.name in witnessed or search.is_optional(entry)
        if entry.kind == REACHABLE and entry.result is not Result.WITNESSED and is_excused:
            continue
        if entry.result is Result.UNDECIDED:
            reason = f"{describe_sizes(model)}: {why}"
            if untried := [item for item in search.liveness if item.is_untried and item.claim.name == entry.name]:
                reason = f"{describe_sizes(model)}: {untried[0].describe()}"
            is_optional = model.for_proofs or not is_required or bool(untried)
            yield Open(entry.name, scope, Method.SEARCH, reason, is_optional=is_optional)
        elif entry.result is not Result.VIOLATED:
            excluded = [f"without {' or '.join(entry.without)}"] if entry.without else []
            own = (*chosen, *excluded, *conditions.get(entry.name, ()), *conditions.get(None, ()))
            kind = Tested if entry.result is Result.TESTED else Searched
            yield kind(entry.name, scope, Method.SEARCH, own, detail=search)


def state_vacuity(verdict: Verdict) -> Iterator[Refuted]:
    """Yield the violations of a check that has a gap in its coverage, or a premise that is never true."""
    names = [*verdict.coverage.unwitnessed, *(item.premise.name for item in verdict.unmet_premises if item.is_certain)]
    if verdict.coverage.missing or not names:
        names.append(NO_DEAD_CODE)
    for search in verdict.explorations:
        yield from (Refuted(name, Scope.of_model(search.model), Method.COVERAGE, verdict.reason) for name in names)
