"""Search one model exactly for its safety properties, and describe the result of any such search.

For safety, the application may call any input at any time, or never. The verdict names the bounds on the arguments.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

from oneleader.modelcheck.analysis.flooding import FLOODING
from oneleader.modelcheck.analysis.reductions import PARTIAL_ORDER
from oneleader.modelcheck.base.budgets import WITNESS_SEARCH_STATES
from oneleader.modelcheck.evidence.outcome import Hit, Outcome, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.answers import (
    PROVED_REASON,
    decide_exploration,
    iter_property_results,
    report_no_search,
)
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import Engine, prepare_engine
from oneleader.modelcheck.search.safety.exact_search import search_exactly
from oneleader.modelcheck.search.safety.sampling import prepare_walker
from oneleader.modelcheck.search.safety.searcher import Searcher, SearchResult
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.initial_states import bounds_of_given
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.spec.protocol import PropertyKind

type RemarkCallback = Callable[[str], None]
"""A callback that receives each remark about the chosen engine before the search starts."""


def search_safety(model: Model, options: Options, on_remark: RemarkCallback) -> Exploration:
    """Search the real states of a model for a safety violation. Its liveness properties are left undecided.

    A search that is stopped returns what it has explored. Its preparation raises like `options.run.check` instead.
    """
    return search_with_engine(model, choose_engine(model, options), options, on_remark)


def search_witnesses(model: Model, options: Options, on_remark: RemarkCallback, model_count: int = 1) -> Exploration:
    """Return the result of a model whose safety is proved. Its figures do not depend on when the proof has ended.

    The search shares its budget with other models if `model_count` is more than 1.
    """
    plain = replace(options, choice=replace(options.choice, reduced_after=None))
    brief = search_safety(model, plain.with_limits(max_states=max(WITNESS_SEARCH_STATES // model_count, 1)), on_remark)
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


def choose_engine(model: Model, options: Options) -> Engine:
    """Prepare the engine of an exhaustive search, or the walks that the user has asked for instead."""
    if options.sampling is None:
        return prepare_engine(model, options)
    return prepare_walker(model, options.choice, options.run)(options.sampling)


def search_with_engine(model: Model, engine: Engine, options: Options, on_remark: RemarkCallback) -> Exploration:
    """Run one safety search with a prepared engine."""
    for remark in engine.remarks:
        on_remark(remark)
    searcher = Searcher(model, engine)
    return describe_search(searcher, search_exactly(searcher, options), options)


def describe_search(searcher: Searcher, result: SearchResult, options: Options) -> Exploration:
    """Return what a safety search says about its model."""
    model, engine, run = searcher.model, searcher.engine, options.run
    outcome, trace, remarks = result.outcome, result.trace, (*result.resume_remarks, *result.remarks)
    disjoint = find_disjoint_quorums(model) if model.only is None or QUORUMS_INTERSECT in model.only else None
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
        return report_no_search(model, Answer.VIOLATED, reason)
    if start.beyond is not None:
        return report_no_search(model, Answer.UNKNOWN, f"the initial state exceeds the bound {start.beyond}")
    return None
