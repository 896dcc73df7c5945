"""Run a `check` declaration: build a model for each configuration, explore it, and combine the results.

Each model gets a safety search, followed by its liveness checks. Coverage is computed over all models, so that a
vacuous check is detected.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import PARTIAL_ORDER
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.outcome import (
    Hit,
    Limits,
    Outcome,
    Progress,
    Status,
    bound_omission_probability,
    describe_probability,
)
from oneleader.modelcheck.base.timeout import suspend_alarms
from oneleader.modelcheck.checkpoint.result_cache import CacheEntry, is_keeping
from oneleader.modelcheck.liveness import bounded_response_model
from oneleader.modelcheck.liveness.check import CheckpointSettings, check_liveness
from oneleader.modelcheck.liveness.recovers import RecoveryProver
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.native.checkpoint import OF_ITS_BEGINNING
from oneleader.modelcheck.native.precompile import allow_precompilation
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.answers import (
    decide_exploration,
    describe_exhaustive_search,
    iter_property_results,
    with_futures,
)
from oneleader.modelcheck.search.engines import Choice, EngineKind, prepare_engine
from oneleader.modelcheck.search.lookahead import LARGE_SEARCH_STATES, SHORT_SEARCH_STATES, precompile_ahead
from oneleader.modelcheck.search.reuse import reuse_or_explore
from oneleader.modelcheck.search.sampling import Sampling, prepare_sampling_engine
from oneleader.modelcheck.search.verdict import Answer, Coverage, Exploration, Verdict
from oneleader.modelcheck.semantics.initial_states import bounds_of_given, enumerate_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import (
    QUORUMS_INTERSECT,
    CheckedProperty,
    find_disjoint_quorums,
)
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults, with_time
from oneleader.modelcheck.traces.explain import explain, explain_failure, explain_standard
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.fairness import Fairness
from oneleader.spec.founders import assign_founders, expand_founder_choices, kind_of
from oneleader.spec.immutable import immutable
from oneleader.spec.names import STANDARD_PROPERTIES
from oneleader.spec.protocol import Protocol
from oneleader.spec.show import show_value
from oneleader.spec.size_limits import check_loop_cost

if TYPE_CHECKING:
    from oneleader.modelcheck.sharded.search import Distribution

DEFAULT_CHANNEL = 2
"""The default link capacity in messages. It does not apply to a monotonic message set."""
REACHABLE = ir.PropertyKind.REACHABLE.value
PROOF_INVARIANT_SECONDS = 5.0
"""The time limit in seconds for proof-only invariants, unless twice the time spent so far is longer."""


@immutable
class Options:
    """The settings of a check.

    `network`, `faults`, `fairness` and `timing` override the spec's declarations unless they are None. `only` names the
    properties to check.
    """

    limits: Limits = field(default_factory=Limits)
    choice: Choice = field(default_factory=Choice)
    network: ir.Network | None = None
    faults: tuple[ir.Fault, ...] | None = None
    only: frozenset[str] | None = None
    fairness: Fairness | None = None
    timing: ir.Timing | None = None
    sampling: Sampling | None = None
    """The settings for random walks, if they replace the exhaustive search."""
    kept: Path | None = None
    """The checkpoint directory, where unfinished searches are saved and from which they resume."""
    spread: Distribution | None = None
    """The workers of a sharded search, which can keep states on disk or on other machines."""
    recovery_prover: RecoveryProver | None = None
    """An alternative to the search for `recovers` properties."""
    python_states: int = 0
    """The states that the Python engine has already explored in this command. See `no_compiler`."""


Watch = Callable[[Model, Progress], None]
"""A callback that periodically receives the progress of a search."""
ExplorationCallback = Callable[[Exploration], None]
"""A callback that receives each finished exploration."""
SearchResult = tuple[Outcome, Trace | None, tuple[str, ...]]
"""The outcome of a search, the trace of its first violation, and its remarks."""
RemarkCallback = Callable[[str], None]
"""A callback that receives each remark about the chosen engine before the search starts."""


def build_model(
    protocol: Protocol, row: ir.Row, sizes: tuple[int, ...], options: Options, claims: frozenset[str] | None = None
) -> Model:
    """Build the model for one size under a row's bounds, with the properties in `claims` (by default all).

    Raises:
        SpecError: A `nat` has no bound, or there are too many processes.
    """
    if problems := tuple(check_loop_cost(protocol, max(sizes))):
        raise SpecError(protocol.source, problems)
    network = options.network or row.network_of(protocol.network)
    faults = protocol.faults if options.faults is None else options.faults
    protocol = assign_founders(protocol, sizes, row.founders)
    fair = protocol if options.fairness is None else replace(protocol, fairness=options.fairness)
    if options.timing is not None:
        fair = replace(fair, timing=options.timing)
    timed = with_time(fair, network, faults)  # Clock ranges must not depend on which properties are selected.
    properties = tuple(claim for claim in timed.properties if claims is None or claim.name in claims)
    model_caps = compute_caps(protocol, sizes, row.bounds)
    return Model(
        replace(timed, properties=properties),
        sizes,
        model_caps,
        network,
        faults,
        row.channel or DEFAULT_CHANNEL,
        only=options.only,
        given=enumerate_given_values(protocol, sizes, model_caps)[0],
    )


def build_models(protocol: Protocol, check: ir.Check, options: Options) -> list[Model]:
    """Return the models of a check, in order.

    There is one model for each combination of row, size, initial members, `given` constants, and set of faults that
    some property excludes with `without`.

    Raises:
        SpecError: A model cannot be built, for example because a `nat` has no bound.
    """
    selected = options.only
    models = []
    for row in check.rows:
        # Faults from the command line also override the row's `without` clause.
        faults = tuple(f for f in protocol.faults if f.kind not in row.without)
        faults = faults if options.faults is None else options.faults
        for sizes, founded_row in (
            (row_sizes, variant)
            for row_sizes in row.sizes
            for variant in expand_founder_choices(protocol, row, row_sizes)
        ):
            for without, claims in group_by_excluded_faults(protocol, faults).items():
                active_faults = tuple(fault for fault in faults if fault.kind not in without)
                stated = frozenset(claim.name for claim in claims)
                names = stated if without else stated | set(STANDARD_PROPERTIES)
                if selected is not None and not names & selected:
                    continue
                if not without:
                    only = selected
                elif selected is None:
                    only = names
                else:
                    only = names & selected
                model = build_model(
                    protocol, founded_row, sizes, replace(options, faults=active_faults, only=only), stated
                )
                models += [
                    replace(model, given=given) for given in enumerate_given_values(model.protocol, sizes, model.caps)
                ]
    for model in models:
        if problems := tuple(
            bounded_response_model.find_unsupported_properties(protocol, model.network, _select_properties(model))
        ):
            raise SpecError(protocol.source, problems)
    return _restrict_stays_to_smallest(models)


def _select_properties(model: Model) -> tuple[ir.Property, ...]:
    return tuple(claim for claim in model.protocol.properties if model.only is None or claim.name in model.only)


def _restrict_stays_to_smallest(models: list[Model]) -> list[Model]:
    """Keep `stays` properties only in the smallest models, because their graphs lack symmetry and grow steeply.

    Models with one or two processes do not count as the smallest, because they have no process outside the quorum.
    """
    fewest = min((count for model in models if (count := sum(model.sizes)) > 2), default=2)
    restricted = []
    for model in models:
        claims = model.protocol.properties
        omitted = {claim.name for claim in claims if claim.kind is ir.PropertyKind.STAYS and sum(model.sizes) > fewest}
        if model.only is None or not model.only <= omitted:
            properties = tuple(claim for claim in claims if claim.name not in omitted)
            restricted.append(replace(model, protocol=replace(model.protocol, properties=properties)))
    return restricted


def _split_proof_invariants(models: list[Model]) -> list[Model]:
    """Move the invariants that read in-flight messages into separate models, which are checked last.

    Such an `invariant` only supports a proof. Checking it prevents dead messages from being dropped, which can multiply
    the number of states by fifty.
    """
    main_models: list[Model] = []
    proof_models: list[Model] = []
    for model in models:
        claims = model.protocol.properties
        proof_names = {
            claim.name for claim in claims if claim.kind is ir.PropertyKind.INVARIANT and observes_network((claim,))
        }
        if not proof_names or not model.network.is_growing_set:
            main_models.append(model)
            continue
        others, own = ([claim for claim in claims if (claim.name in proof_names) is own] for own in (False, True))
        main_models.append(replace(model, protocol=replace(model.protocol, properties=tuple(others))))
        proof_protocol = replace(model.protocol, properties=tuple(own))
        proof_models.append(replace(model, protocol=proof_protocol, only=frozenset(proof_names), for_proofs=True))
    return main_models + proof_models


def run_check(
    protocol: Protocol,
    check: ir.Check,
    options: Options,
    watch: Watch | None = None,
    notify: ExplorationCallback | None = None,
    remarked: RemarkCallback | None = None,
    known: Mapping[int, Exploration] = MappingProxyType({}),
    *,
    reuse: bool = False,
    next_check: ir.Check | None = None,
) -> Verdict:
    """Run a check, stopping at the first violation or when interrupted.

    Args:
        protocol: The spec to check.
        check: The configurations to explore.
        options: The limits, the engine, and overrides of the spec.
        watch: Called periodically with the progress of the current search.
        notify: Called with each finished exploration.
        remarked: Called with each remark about the engine before a search starts.
        known: The results of an earlier run, by model index. These models are not explored again.
        reuse: Whether explorations that hold are stored in the cache directory, and taken from there.
        next_check: The check that the caller runs next, whose models may be compiled in the background.

    Returns:
        The combined verdict of all explorations.

    Raises:
        SpecError: The check does not bound the spec, or is otherwise invalid for it.
        EngineUnavailableError: The requested engine cannot search a model.
    """
    models = build_models(protocol, check, options)
    models = models if options.only is not None else _split_proof_invariants(models)
    # A checkpoint refers to the models by their positions.
    if options.choice.engine is EngineKind.AUTO and not is_keeping() and not no_compiler.has_compiler():
        models = no_compiler.sort_by_size(models)
    later_models: list[Model] = []
    if next_check is not None:
        with suppress(SpecError):  # The next check reports its own errors.
            later_models = build_models(protocol, next_check, options)
    explorations: list[Exploration] = []
    start = time.monotonic()
    with allow_precompilation():
        for number, model in enumerate(models):
            limits = options.limits
            if model.for_proofs:
                proof_seconds = max(PROOF_INVARIANT_SECONDS, 2 * (time.monotonic() - start))
                limits = replace(limits, seconds=min(proof_seconds, limits.seconds or proof_seconds))
            remaining = [later for index, later in enumerate(models) if index > number and index not in known]
            try:
                used_states = options.python_states + no_compiler.count_python_states(explorations)
                limited = replace(options, limits=limits, python_states=used_states)
                search = partial(explore, model, limited, watch, remarked, remaining + later_models)
                if reuse and options.sampling is None and options.kept is None and options.spread is None:
                    search = partial(reuse_or_explore, model, options, search, remarked)
                explorations.append(known.get(number) or search())
            except KeyboardInterrupt:
                explorations.append(_report_interrupted(model))
            if notify is not None:
                notify(explorations[-1])
            if explorations[-1].answer is Answer.VIOLATED or explorations[-1].is_interrupted:
                break
            if explorations[-1].reason == no_compiler.TOO_MANY_STATES:
                break
    with suspend_alarms():
        return _summarize(protocol, check, models, explorations)


def build_interrupted_verdict(protocol: Protocol, check: ir.Check, options: Options) -> Verdict:
    """Return the verdict of a check that was interrupted before its first search."""
    models = build_models(protocol, check, options)
    return _summarize(protocol, check, models, [_report_interrupted(model) for model in models[:1]])


def _summarize(protocol: Protocol, check: ir.Check, models: list[Model], explorations: list[Exploration]) -> Verdict:
    skipped = tuple(describe_sizes(model) for model in models[len(explorations) :])
    coverage = _compute_coverage(
        protocol, [exploration for exploration in explorations if not exploration.model.for_proofs]
    )
    answer, reason = combine_answers(explorations, coverage)
    reported_names = {result.name for exploration in explorations for result in exploration.properties}
    skipped_results = (
        result for model in models[len(explorations) :] for result in _report_interrupted(model).properties
    )
    undecided = {result.name: result for result in skipped_results if result.name not in reported_names}
    verdict = Verdict(protocol, check.name, tuple(explorations), coverage, skipped, answer, reason)
    return replace(verdict, undecided=tuple(undecided.values()), skipped_models=tuple(models[len(explorations) :]))


@allow_precompilation()
def explore(
    model: Model,
    options: Options,
    watch: Watch | None = None,
    remarked: RemarkCallback | None = None,
    later_models: Sequence[Model] = (),
) -> Exploration:
    """Check one model. The `later_models` may be compiled in the background meanwhile."""
    disjoint = find_disjoint_quorums(model) if model.only is None or QUORUMS_INTERSECT in model.only else None
    start = take_initial_step(model)
    if start.state is None or start.beyond is not None:
        return _report_bad_initial_state(model)
    state_limit = no_compiler.compute_state_limit(options.python_states)
    try:
        if options.sampling is None:
            engine = prepare_engine(
                model, options.choice, options.limits.seconds, options.kept, options.spread, state_limit
            )
        else:
            engine = prepare_sampling_engine(model, options.choice, options.sampling)
    except KeyboardInterrupt:
        return _report_interrupted(model)
    if remarked is not None:
        for remark in engine.remarks:
            remarked(remark)
    limits = replace(options.limits, memory_bytes=options.limits.memory_bytes or get_default_memory_limit())
    report_progress = None if watch is None else partial(watch, model)

    def run_search() -> SearchResult:
        with engine.search(limits if options.spread is None else options.limits) as search:
            search_outcome = search.run(report_progress)
            with suspend_alarms():
                counterexample = search.trace(search_outcome.violations[0]) if search_outcome.violations else None
        return search_outcome, counterexample, search.remarks

    is_cached = options.kept is not None and any(claim.kind in ir.LIVENESS_KINDS for claim in _select_properties(model))
    cache_key = "a search", model, options.choice, limits.max_depth
    outcome, trace, remarks = _run_cached_search(cache_key, run_search) if is_cached else run_search()
    outcome = replace(outcome, reached=outcome.reached | bounds_of_given(model.protocol, model.caps))
    hit = next(iter(outcome.violations), None)
    if hit is not None and trace is not None:
        trace = replace(trace, violation=_explain_violation(trace, hit.checked))
    answer, reason = decide_exploration(model, outcome, hit, trace, disjoint is not None)
    if (
        engine.is_limited
        and answer is not Answer.VIOLATED
        and (stop_reason := no_compiler.reason_to_stop(model, outcome, state_limit))
    ):
        answer, reason = Answer.UNKNOWN, stop_reason
    liveness: tuple[LivenessResult, ...] = ()
    liveness_remarks: list[str] = []
    if answer is Answer.HOLDS:
        native = options.choice.engine is not EngineKind.PYTHON
        keeping = None if options.kept is None else CheckpointSettings(options.kept, liveness_remarks.append)
        precompile = partial(_precompile, model, outcome, later_models, options) if engine.name == "native" else None
        is_large = outcome.reduced_after is not None or outcome.states >= LARGE_SEARCH_STATES
        liveness = tuple(
            check_liveness(
                model,
                limits,
                options.choice.reductions,
                native=native,
                keeping=keeping,
                watch=report_progress,
                before=precompile,
                # A proof assumes the safety properties, which hash compaction verifies only with high probability.
                prover=options.recovery_prover if options.choice.fingerprints is None else None,
                is_large=is_large,
                has_short_searches=outcome.reduced_after is None and outcome.states <= SHORT_SEARCH_STATES,
            )
        )
        answer, reason = with_futures(liveness, answer, reason, options.spread is not None)
        trace = next((search_outcome.trace for search_outcome in liveness if search_outcome.is_violated), None)
    return Exploration(
        model,
        engine.name,
        limits.threads if engine.name == "native" else 1,
        engine.symmetric,
        engine.symmetry,
        engine.reductions + (() if outcome.reduced_after is None else (PARTIAL_ORDER,)),
        outcome,
        answer,
        reason,
        tuple(iter_property_results(model, outcome, disjoint is not None, liveness)),
        trace,
        (
            *engine.remarks,
            *remarks,
            *liveness_remarks,
            *_quorum_remark(model, disjoint),
            *_invariant_remark(model, hit),
        ),
        liveness,
    )


def _precompile(model: Model, outcome: Outcome, later_models: Sequence[Model], options: Options) -> None:
    """Compile ahead if the options allow it. This follows the safety search, so that a violation is not delayed."""
    # A compiler would take time from a search with a time limit, and a checkpoint may make it unnecessary.
    if options.limits.seconds or options.kept is not None or is_keeping():
        return
    if options.spread is None and options.choice.fingerprints is None:
        precompile_ahead(model, outcome, later_models, options.choice)


def _run_cached_search(key: object, run_search: Callable[[], SearchResult]) -> SearchResult:
    """Return the cached result for `key`, or run the search and cache it if it is exhaustive.

    Remarks about resuming are not cached, because they apply only to the run that resumed.
    """
    entry = CacheEntry[SearchResult](key)
    if entry.found:
        return entry.found[0]
    outcome, trace, remarks = run_search()
    if outcome.status is Status.EXHAUSTED:
        entry.keep((outcome, trace, tuple(remark for remark in remarks if not remark.startswith(OF_ITS_BEGINNING))))
    return outcome, trace, remarks


def _explain_violation(trace: Trace, item: CheckedProperty) -> Violation:
    """Explain which condition is false at the end of a trace, and for which processes."""
    last = trace.steps[-1] if trace.steps else None
    if last is not None and last.failure is not None:
        return explain_failure(trace.model, last.failure)
    if item.declared is None:
        return explain_standard(trace.model, item.name, trace.states[-1])
    if item.in_step:
        return explain(trace.model, item.declared, trace.states[-2], trace.states[-1])
    return explain(trace.model, item.declared, trace.states[-1])


def _invariant_remark(model: Model, hit: Hit | None) -> tuple[str, ...]:
    """Return a remark if the violated property is an `invariant`, because the safety properties may still hold."""
    if hit is None or hit.checked.declared is None or hit.checked.declared.kind is not ir.PropertyKind.INVARIANT:
        return ()
    safety_names = [
        claim.name
        for claim in model.protocol.properties
        if claim.kind in (ir.PropertyKind.SAFETY, ir.PropertyKind.STEP)
    ]
    options = " ".join(f"--property {name}" for name in safety_names)
    hint = f"; to check only those, pass {options}" if safety_names else ""
    return (f"{hit.checked.name} is an `invariant`, a lemma for proofs, so the safety properties may still hold{hint}",)


def _report_bad_initial_state(model: Model) -> Exploration:
    """Return the exploration of a model whose initial step fails or exceeds a bound."""
    start = take_initial_step(model)
    if start.failure is not None:
        reason = f"initialization fails: {start.failure.reason} (line {start.failure.span.line})"
    else:
        reason = f"the initial state exceeds the bound {start.beyond}"
    answer = Answer.VIOLATED if start.failure is not None else Answer.UNKNOWN
    return Exploration(model, "none", 1, False, "off: nothing was searched", (), None, answer, reason, (), None)


def _report_interrupted(model: Model) -> Exploration:
    """Return a placeholder for a model that was interrupted before its search, so earlier results are reported."""
    outcome = Outcome(Status.CANCELLED, 0, 0, (0,), (), frozenset(), frozenset(), 0.0, 0)
    results = tuple(iter_property_results(model, outcome, False, ()))
    reason = "interrupted before the search"
    return Exploration(
        model, "none", 1, False, "off: nothing was searched", (), outcome, Answer.UNKNOWN, reason, results, None
    )


def _quorum_remark(model: Model, disjoint: tuple[str, frozenset[int], frozenset[int]] | None) -> Iterator[str]:
    if disjoint is not None:
        kind, first, second = disjoint
        formatted = [", ".join(f"{kind}{number + 1}" for number in sorted(members)) for members in (first, second)]
        yield f"two quorums of {model.size(kind)} {kind}s do not intersect: {{{formatted[0]}}} and {{{formatted[1]}}}"


def _compute_coverage(protocol: Protocol, explorations: list[Exploration]) -> Coverage:
    outcomes = [exploration.outcome for exploration in explorations if exploration.outcome is not None]
    taken = frozenset(point for outcome in outcomes for point in outcome.covered)
    expected = [(number, point) for number, point in enumerate(protocol.points) if not point.unreachable]
    complete = bool(outcomes) and all(outcome.status is Status.EXHAUSTED for outcome in outcomes)
    complete = complete and len(outcomes) == len(explorations)
    witnessed = {hit.checked.name for outcome in outcomes for hit in outcome.witnesses}
    reachable = list(dict.fromkeys(p.name for e in explorations for p in e.properties if p.kind == REACHABLE))
    missing = tuple((point.label, point.span.line) for number, point in expected if number not in taken)
    return Coverage(
        sum(number in taken for number, _ in expected),
        len(expected),
        missing if complete else (),
        tuple(name for name in reachable if name not in witnessed) if complete else (),
        complete,
        missing if any(outcome.sampled is not None for outcome in outcomes) else (),
    )


def combine_answers(explorations: list[Exploration], coverage: Coverage) -> tuple[Answer, str]:
    """Return the worst answer of all explorations, with its reason. A vacuous check counts as violated."""
    for answer in (Answer.VIOLATED, Answer.UNKNOWN):
        for exploration in explorations:
            if exploration.answer is answer and not (answer is Answer.UNKNOWN and exploration.model.for_proofs):
                return answer, f"{describe_sizes(exploration.model)}: {exploration.reason}"
    outcomes = [item.outcome for item in explorations if item.outcome is not None]
    if coverage.missing or coverage.unwitnessed:
        chance = bound_omission_probability(outcomes)
        caveat = "" if chance is None else f", unless hash compaction missed it: {describe_probability(chance)}"
        return (
            Answer.VIOLATED,
            f"vacuous: a handler, branch or `reachable` property is never reached within the bounds{caveat}",
        )
    reason = describe_exhaustive_search(outcomes)
    if any(item.answer is Answer.UNKNOWN for item in explorations):
        reason += ", but the search for the proof-only invariants is incomplete"
    return Answer.HOLDS, reason


def describe_sizes(model: Model) -> str:
    """Describe the size of a model.

    Examples: `3 nodes`; `2 clients, 1 service`; `3 nodes with id 1, 3, 2`; `5 nodes, 3 founders`.
    """
    parts = [
        f"{size} {kind.name}{'' if size == 1 else 's'}{describe_given_constants(model, kind)}"
        for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)
    ]
    founding = next(
        (variable for kind in model.protocol.kinds for variable in kind.variables if variable.founders), None
    )
    if founding is not None and 0 < (count := len(founding.initial)) < model.size(kind_of(founding)):
        kind = kind_of(founding)
        names = ", ".join(f"{kind}{number + 1}" for number in sorted(founding.initial))
        parts.append(f"{count} founder{'' if count == 1 else 's'}" + (f" ({names})" * model.kinds[kind].ordered))
    return ", ".join(parts)


def describe_given_constants(model: Model, kind: ir.ProcessKind) -> str:
    parts = [
        f"{variable} {', '.join(show_value(value, model.kinds[kind.name].variable(variable).type) for value in values)}"
        for (kind_name, variable), values in model.given
        if kind_name == kind.name
    ]
    return f" with {' and '.join(parts)}" if parts else ""
