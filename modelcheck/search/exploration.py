"""Search one model, first for its safety properties and then for its liveness properties.

For safety, the application may call any input at any time, or never. The verdict names the bounds on the arguments.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.flooding import FLOODING
from oneleader.modelcheck.analysis.reductions import PARTIAL_ORDER
from oneleader.modelcheck.base.budgets import WITNESS_SEARCH_STATES
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.outcome import Hit, Limits, Outcome, Progress, Status, Watch
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE, CacheEntry
from oneleader.modelcheck.liveness.check import (
    CheckpointSettings,
    check_liveness,
    liveness_properties,
    make_stopped_result,
)
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.answers import (
    PROVED_REASON,
    add_liveness_answers,
    decide_exploration,
    describe_exhaustive_search,
    describe_stop,
    iter_property_results,
)
from oneleader.modelcheck.search.engines import Engine, prepare_engine
from oneleader.modelcheck.search.lookahead import LARGE_SEARCH_STATES, SHORT_SEARCH_STATES, precompile_ahead
from oneleader.modelcheck.search.options import EngineKind, Options
from oneleader.modelcheck.search.reuse import recall_or_prove
from oneleader.modelcheck.search.sampling import prepare_walker
from oneleader.modelcheck.search.shortening import recover_trace
from oneleader.modelcheck.search.verdict import Answer, Exploration
from oneleader.modelcheck.semantics.initial_states import bounds_of_given
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.source_check.pending import wait_for_checks
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import PropertyKind

SearchResult = tuple[Outcome, Trace | None, tuple[str, ...]]
"""The outcome of a search, the trace of its first violation, and its remarks."""
RemarkCallback = Callable[[str], None]
"""A callback that receives each remark about the chosen engine before the search starts."""


def search_safety(model: Model, options: Options, on_remark: RemarkCallback) -> Exploration:
    """Search a model for a violation of its safety properties. Its liveness properties are left undecided.

    A search that is stopped returns what it has explored. Its preparation raises like `options.run.check` instead.
    """
    race = options.race
    if race is None:
        return _search_states(model, options, on_remark)
    try:
        if not race.is_proved(model):
            searched = _search_states(model, options, on_remark)
            if searched.answer is not Answer.UNKNOWN or searched.is_interrupted or not race.is_proved(model):
                return searched
    except OutOfTimeError:
        if not race.is_proved(model):
            raise
    return search_witnesses(model, options, on_remark, race.count_assignments(model))


def search_witnesses(model: Model, options: Options, on_remark: RemarkCallback, model_count: int = 1) -> Exploration:
    """Return the result of a model whose safety is proved. Its figures do not depend on when the proof has ended.

    The search shares its budget with other models if `model_count` is more than 1.
    """
    plain = replace(options, race=None, choice=replace(options.choice, reduced_after=None))
    brief = _search_states(model, plain.with_limits(max_states=max(WITNESS_SEARCH_STATES // model_count, 1)), on_remark)
    outcome = brief.outcome
    if (
        outcome is None
        or outcome.status is not Status.DEPTH
        or brief.answer is Answer.VIOLATED
        or brief.engine != "native"
    ):
        return brief
    properties = tuple(iter_property_results(model, outcome, False, (), is_proved=True))
    return replace(brief, answer=Answer.HOLDS, reason=PROVED_REASON, properties=properties, is_proved=True)


def _search_states(model: Model, options: Options, on_remark: RemarkCallback) -> Exploration:
    if options.sampling is None:
        engine = prepare_engine(model, options)
    else:
        engine = prepare_walker(model, options.choice, options.run)(options.sampling)
    return search_with_engine(model, engine, options, on_remark)


def search_with_engine(model: Model, engine: Engine, options: Options, on_remark: RemarkCallback) -> Exploration:
    """Run one safety search with a prepared engine."""
    run = options.run
    disjoint = find_disjoint_quorums(model) if model.only is None or QUORUMS_INTERSECT in model.only else None
    for remark in engine.remarks:
        on_remark(remark)
    outcome, trace, remarks = _run_search(model, engine, options)
    untried = bounds_of_given(model.protocol, model.caps).union(model.caps.input_bounds)
    outcome = replace(outcome, reached=outcome.reached | untried)
    hit = next(iter(outcome.violations), None)
    if hit is not None and trace is not None:
        trace = replace(trace, violation=explain_violation(trace, hit.checked))
    answer, reason = decide_exploration(model, outcome, hit, trace, disjoint is not None, run)
    python_limit = None
    if engine.is_limited and answer is not Answer.VIOLATED:
        python_limit = no_compiler.find_reached_limit(model, outcome, options.python_states)
    return Exploration(
        model=model,
        engine=engine.name,
        threads=options.limits.threads if engine.name == "native" else 1,
        symmetric=engine.symmetric,
        symmetry=engine.symmetry,
        reductions=engine.reductions + _name_late_reduction(outcome),
        outcome=outcome,
        answer=answer if python_limit is None else Answer.UNKNOWN,
        reason=reason if python_limit is None else no_compiler.describe_limit(python_limit),
        properties=tuple(iter_property_results(model, outcome, disjoint is not None, ())),
        trace=trace,
        has_abandoned_messages=engine.has_abandoned_messages,
        remarks=(*engine.remarks, *remarks, *_quorum_remark(model, disjoint), *_invariant_remark(model, hit)),
        python_limit=python_limit,
    )


def _name_late_reduction(outcome: Outcome) -> tuple[str, ...]:
    if outcome.reduced_after is None:
        return ()
    return (PARTIAL_ORDER, FLOODING) if outcome.flooded else outcome.abstractions or (PARTIAL_ORDER,)


def _run_search(model: Model, engine: Engine, options: Options) -> SearchResult:
    """Run the safety search. Its own checkpoint ends with it, so the result is saved if liveness checks follow."""
    is_saved = options.checkpoint_directory is not None and bool(liveness_properties(model))
    key = "safety search", model, options.choice, options.limits.max_depth
    entry = CacheEntry[SearchResult](options.run.cache if is_saved else NO_CACHE, key)
    if entry.found:
        return entry.found[0]
    limits = _limit_memory(options.limits) if options.distribution is None else options.limits
    run, watch = options.run, watch_search(options.run)
    if options.race is not None and engine.name == "native":
        run, watch = options.race.enter(model, run, watch)
    with engine.search(replace(limits, run=run)) as search:
        outcome, trace = recover_trace(search.run(watch), search.trace)
    if is_saved and outcome.status is Status.EXHAUSTED:
        wait_for_checks(options.run)
        entry.save((outcome, trace, search.remarks))
    return outcome, trace, (*search.resume_remarks, *search.remarks)


def search_liveness(safety: Exploration, options: Options, later_models: Sequence[Model]) -> Exploration:
    """Add the liveness results to an exploration whose safety properties hold.

    The `later_models` may be compiled in the background meanwhile.
    """
    model, outcome, run = safety.model, safety.outcome, options.run
    assert outcome is not None
    remarks: list[str] = []
    directory = options.checkpoint_directory
    # A proof assumes the safety properties, which hash compaction verifies only with high probability.
    prover = options.recovery_prover if options.choice.fingerprints is None else None
    is_reduced = outcome.reduced_after is not None or safety.is_proved
    liveness = tuple(
        check_liveness(
            model,
            _limit_memory(options.limits),
            options.choice.reductions,
            native=options.choice.engine is not EngineKind.PYTHON,
            checkpoints=None if directory is None else CheckpointSettings(directory, remarks.append),
            before=partial(_precompile, model, outcome, later_models, options) if safety.engine == "native" else None,
            prover=None if prover is None else partial(recall_or_prove, prover, run.quiet()),
            is_large=is_reduced or outcome.states >= LARGE_SEARCH_STATES,
            has_short_searches=not is_reduced and outcome.states <= SHORT_SEARCH_STATES,
            may_reduce=PARTIAL_ORDER in safety.reductions or safety.is_proved,
            recovery_budget=options.recovery_budget if max(model.sizes) >= options.min_tested_size else 0,
            may_abstract=options.choice.floods,
        )
    )
    answer, reason = add_liveness_answers(
        liveness,
        Answer.HOLDS,
        PROVED_REASON if safety.is_proved else describe_exhaustive_search([outcome]),
        options.distribution is not None,
        run,
    )
    return replace(
        safety,
        answer=answer,
        reason=reason,
        properties=tuple(iter_property_results(model, outcome, False, liveness, is_proved=safety.is_proved)),
        trace=next((result.trace for result in liveness if result.is_violated), None),
        remarks=(*safety.remarks, *remarks),
        liveness=liveness,
        is_deferred=False,
    )


def _limit_memory(limits: Limits) -> Limits:
    return replace(limits, memory_bytes=limits.memory_bytes or get_default_memory_limit())


def _precompile(model: Model, outcome: Outcome, later_models: Sequence[Model], options: Options) -> None:
    """Compile ahead if the options allow it. This follows the safety search, so that a violation is not delayed."""
    # A compiler would take time from a search with a time limit, and a checkpoint may make it unnecessary.
    if options.limits.seconds or options.checkpoint_directory is not None or options.run.cache.is_active:
        return
    if options.distribution is None and options.choice.fingerprints is None:
        precompile_ahead(model, outcome, later_models, options.choice, options.run)


def watch_search(run: RunContext) -> Watch:
    """Return a callback that reports the progress of a search as one line."""
    first: tuple[float, int] | None = None  # the first time and number of states of the current search

    def watch(search: Progress) -> None:
        nonlocal first
        now = time.monotonic()
        if first is None or search.states < first[1]:
            first = now, search.states
        if search.about:
            position = f"{search.about}: {search.states:,} states"
        else:
            position = f"{search.states:,} states, frontier {search.frontier:,}, depth {search.depth}"
            if now > first[0]:  # A rate needs two samples.
                position += f", {(search.states - first[1]) / (now - first[0]):,.0f} states/s"
        run.report(f"{position}, {search.bytes / 2**20:,.0f} MiB")

    return watch


def _invariant_remark(model: Model, hit: Hit | None) -> tuple[str, ...]:
    """Return a remark if the violated property is an `invariant`, because the safety properties may still hold."""
    if hit is None or hit.checked.declared is None or hit.checked.declared.kind is not PropertyKind.INVARIANT:
        return ()
    safety_names = [
        claim.name for claim in model.protocol.properties if claim.kind in (PropertyKind.SAFETY, PropertyKind.STEP)
    ]
    options = " ".join(f"--property {name}" for name in safety_names)
    hint = f"; to check only those, pass {options}" if safety_names else ""
    return (f"{hit.checked.name} is an `invariant`, a lemma for proofs, so the safety properties may still hold{hint}",)


def _quorum_remark(model: Model, disjoint: tuple[str, frozenset[int], frozenset[int]] | None) -> Iterator[str]:
    if disjoint is not None:
        kind, first, second = disjoint
        formatted = [", ".join(f"{kind}{number + 1}" for number in sorted(members)) for members in (first, second)]
        yield f"two quorums of {model.size(kind)} {kind}s do not intersect: {{{formatted[0]}}} and {{{formatted[1]}}}"


# Models without a search ---------------------------------------------------------------------------------------------


def report_bad_initial_state(model: Model) -> Exploration | None:
    """Return the exploration of a model whose initial step fails or exceeds a bound, or else None."""
    start = take_initial_step(model)
    if start.failure is not None:
        reason = f"initialization fails: {start.failure.reason} (line {start.failure.span.line})"
        return _report_no_search(model, Answer.VIOLATED, reason)
    if start.beyond is not None:
        return _report_no_search(model, Answer.UNKNOWN, f"the initial state exceeds the bound {start.beyond}")
    return None


def report_unstarted(model: Model, status: Status = Status.CANCELLED, run: RunContext = DEFAULT_RUN) -> Exploration:
    """Return a placeholder for a model that was stopped without a result, so that earlier results are reported."""
    outcome = Outcome(
        status, states=0, steps=0, levels=(0,), hits=(), covered=frozenset(), reached=frozenset(), seconds=0.0, bytes=0
    )
    placeholder = _report_no_search(
        model, Answer.UNKNOWN, f"{describe_stop(status, run)} before the search had a result"
    )
    return replace(placeholder, outcome=outcome, properties=tuple(iter_property_results(model, outcome, False, ())))


def report_unstarted_liveness(safety: Exploration, status: Status, run: RunContext) -> Exploration:
    """Return the result of a model that was stopped after its safety search, without any liveness result."""
    liveness = (make_stopped_result(liveness_properties(safety.model)[0], status),)
    answer, reason = add_liveness_answers(liveness, safety.answer, safety.reason, False, run)
    return replace(safety, answer=answer, reason=reason, liveness=liveness, is_deferred=False)


def _report_no_search(model: Model, answer: Answer, reason: str) -> Exploration:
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
