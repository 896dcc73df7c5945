"""Complete the coverage of a check whose safety was shown by flooding or by a proof, which provide no runs.

Random walks usually reach the remaining code and `reachable` properties. Otherwise the models are searched exactly,
from the smallest, because nothing else can show that something is never reached.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.flooding import keep_only_safety
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Outcome, Status, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.answers import add_liveness_answers, iter_property_results
from oneleader.modelcheck.search.combine import REACHABLE, build_verdict, combine_answers, ends_check
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, WalkTarget, plan_walks
from oneleader.modelcheck.search.random_runs.walks import recall_or_walk
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.safety.exploration import search_safety, search_witnesses
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.source_check.pending import call_after_checks
from oneleader.spec.protocol import Check

type _Attempt = Callable[[Exploration, Options], Exploration]


def complete_coverage(verdict: Verdict, check: Check, options: Options) -> Verdict:
    """Look for real runs for as long as a witness or some code is not reached. A stop keeps all other results."""
    if not _lacks_runs(verdict, options):
        return verdict
    searches = list(verdict.explorations)
    for index, attempt in _plan_attempts(verdict, check, options):
        run = options.run.labelled(
            f"{describe_sizes(searches[index].model)}: checking the code coverage and the reachability properties"
        )
        try:
            searches[index] = attempt(searches[index], options.with_run(run))
        except STOP_ERRORS as error:
            searches[index] = replace(searches[index], stopped_after=Status.from_error(error))
        verdict = build_verdict(verdict.protocol, verdict.check, searches, ())
        if not _lacks_runs(verdict, options) or options.run.is_expired:
            break
    return verdict


def borrow_coverage(verdict: Verdict, earlier: Sequence[Verdict]) -> Verdict | None:
    """Complete the coverage of proved sizes with an earlier check that has reached everything.

    That check would excuse any gap, and no bound can make a proof vacuous.
    """
    searches, own = verdict.explorations, verdict.coverage
    if own.complete or verdict.skipped or not all(search.is_safe and search.is_proved for search in searches):
        return None
    covered = {point for search in searches if search.outcome for point in search.outcome.covered}
    names = _list_reachable(verdict) - _list_witnessed(verdict)
    for other in earlier:
        if other.coverage.taken == other.coverage.total and names <= _list_witnessed(other):
            points = (point for number, point in enumerate(verdict.protocol.points) if number not in covered)
            items = {(point.label, point.span.line) for point in points if not point.unreachable}
            items |= {(name, 0) for name in names}
            elsewhere = tuple((item, f"in the check `{other.check}`") for item in sorted(items))
            coverage = replace(own, complete=True, not_yet=(), elsewhere=elsewhere)
            answer, reason = combine_answers(list(searches), coverage)
            return replace(verdict, coverage=coverage, answer=answer, reason=reason)
    return None


def _list_reachable(verdict: Verdict) -> set[str]:
    return {entry.name for search in verdict.explorations for entry in search.properties if entry.kind == REACHABLE}


def _list_witnessed(verdict: Verdict) -> set[str]:
    return {hit.checked.name for search in verdict.explorations if search.outcome for hit in search.outcome.witnesses}


def _lacks_runs(verdict: Verdict, options: Options) -> bool:
    searches = verdict.explorations
    if verdict.coverage.complete or verdict.skipped or any(ends_check(search, options.run) for search in searches):
        return False
    is_safe = all(search.is_safe or search.model.for_proofs for search in searches)
    return is_safe and any(search.is_indirect for search in searches)


def _plan_attempts(verdict: Verdict, check: Check, options: Options) -> Iterator[tuple[int, _Attempt]]:
    models = {index: search.model for index, search in enumerate(verdict.explorations) if search.is_indirect}
    scope = WalkScope(tuple(model.sizes for model in models.values()), raises_bounds=False)
    # The default walks have probably covered the largest size, and stored their result.
    planned = reversed(list(plan_walks(verdict.protocol, [check], scope, options)))
    targets = [
        (index, target)
        for target in planned
        for index, model in models.items()
        if keep_only_safety(model) == keep_only_safety(target.model)
    ]
    for index, target in targets:
        yield index, partial(_walk, target)
    for index, target in targets:
        yield index, partial(_walk, replace(target, steps=options.run.budgets.witness_walk_steps // len(targets)))
    for index in models:
        if verdict.explorations[index].is_proved:  # Its search may have had only a share of the budget.
            yield index, _search_briefly
    if not options.given:  # Chosen constants may rule out a part of the spec.
        yield from ((index, _search_exactly) for index in sorted(models, key=lambda index: sum(models[index].sizes)))


def _walk(target: WalkTarget, known: Exploration, options: Options) -> Exploration:
    options.run.report("in random runs")
    with suppress(*NATIVE_ERRORS):
        outcome, _ = recall_or_walk([target], options)
        assert not outcome.violations, "a random walk violates a property that was shown to hold"
        return _add_runs(known, outcome)
    return known


def _search_briefly(known: Exploration, options: Options) -> Exploration:
    brief = search_witnesses(known.model, options, lambda _: None)
    assert brief.outcome is not None
    raise_if_interrupted(brief)
    return brief if brief.answer is Answer.VIOLATED else _add_runs(known, brief.outcome)


def _add_runs(known: Exploration, real: Outcome) -> Exploration:
    assert known.outcome is not None
    witnessed = {hit.checked.name for hit in known.outcome.hits}
    hits = (*known.outcome.hits, *(hit for hit in real.witnesses if hit.checked.name not in witnessed))
    outcome = replace(known.outcome, hits=hits, covered=known.outcome.covered | real.covered)
    properties = iter_property_results(known.model, outcome, False, known.liveness, is_proved=known.is_proved)
    return replace(known, outcome=outcome, properties=tuple(properties))


def _search_exactly(known: Exploration, options: Options) -> Exploration:
    """Replace the safety search of a model, and keep its liveness results."""
    model, run = known.model, options.run
    options = replace(options, choice=replace(options.choice, over_approximates=False))
    inputs, shared = ("exact search", model, options), (model, model.protocol, *model.protocol.properties)
    exact: Exploration = recall(inputs, run, shared) or search_safety(model, options, lambda _: None)
    assert exact.outcome is not None
    if exact.answer is Answer.VIOLATED:
        return exact
    if exact.answer is Answer.UNKNOWN:
        return replace(_add_runs(known, exact.outcome), stopped_after=exact.outcome.status)
    call_after_checks(partial(remember, inputs, exact, run, shared), run)
    _, reason = add_liveness_answers(known.liveness, exact.answer, exact.reason, False, run)
    return replace(
        exact,
        answer=known.answer,
        reason=reason if known.answer is Answer.HOLDS else known.reason,
        properties=tuple(iter_property_results(model, exact.outcome, False, known.liveness)),
        liveness=known.liveness,
    )
