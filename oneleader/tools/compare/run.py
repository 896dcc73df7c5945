"""Run a comparison: simulate elections in the background while each size is proved or searched."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.models import build_scenario_model
from oneleader.modelcheck.fault_tolerance.proved import ProvedTolerance
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.stored import StoredTolerance
from oneleader.modelcheck.proof.explain.saved_violations import load_violation
from oneleader.modelcheck.proof.explain.walk_violations import refute_by_walks
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, split_goal
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import RECOVERY_BUDGET_STATES
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.verdict import Answer
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol, Row
from oneleader.tools.compare.check_results import CheckSummary, check_size, precompile_check
from oneleader.tools.compare.preview import Preview
from oneleader.tools.compare.proofs import Proofs, prove_sizes
from oneleader.tools.compare.result import NOT_PROVED, PROVED, Assumptions, Comparison, ProofStatus, SizeResult
from oneleader.tools.compare.safety import has_held_before
from oneleader.tools.compare.sizes import analyze_size, check_after, sizes_of
from oneleader.tools.compare.tolerance import Tolerance
from oneleader.tools.compare.trials import SimulationResult, aggregate_results, allows_all_trials, plan_tasks
from oneleader.tools.compare.zones import Layout, Placement, analyze_placement
from oneleader.tools.tune.compiled_cluster import build_simulator, precompile_simulator
from oneleader.tools.tune.pool import start_workers

DEFAULT_MEMORY_BYTES = 2**28
DEFAULT_STATES = 1_000_000
"""The limits of a search if the user sets none. Unlike a time limit, they give the same result on every machine."""
SEARCHES_PER_SIZE = 3
"""The scenarios of one size may together explore as many states as this many searches."""
TRIALS_NICENESS = 10
"""The trials are needed last, so they yield the cores to the rest of the comparison."""


@immutable
class Request:
    """The validated arguments of `oneleader.api.compare`."""

    protocol: Protocol
    nodes: tuple[int, ...]
    row: Row
    assumptions: Assumptions
    layouts: tuple[Layout, ...]
    seconds: float | None
    memory_bytes: int | None
    prove: bool | None
    cluster: str | None
    checkpoints: Path | None
    proofs: Proofs | None = None
    is_brief: bool = False
    floods: bool = True


def run_comparison(
    request: Request,
    generate: Callable[[], Mapping[str, str] | str],
    run: RunContext,
    on_tolerance: Callable[[Comparison], None],
    on_size: Callable[[int, str], None] | None = None,
    on_preview: Callable[[Comparison], None] | None = None,
) -> Comparison:
    """Compare the sizes. `on_tolerance` receives the results before the trials, and `on_size` any before that.

    `on_preview` receives preliminary results once every size has some, unless the final ones come first.
    `generate` returns the files of the node, or the reason why there is none. Only the trials need it.

    Raises:
        SpecError: The bounds leave a number unbounded.
        EngineUnavailableError: No engine can search the spec.
    """
    protocol, row, assumptions, nodes = request.protocol, request.row, request.assumptions, request.nodes
    has_own_limit = request.seconds is not None or request.memory_bytes is not None
    memory = request.memory_bytes or (
        get_default_memory_limit() if has_own_limit else min(get_default_memory_limit(), DEFAULT_MEMORY_BYTES)
    )
    seconds = request.seconds or 0.0
    # Without a time limit, a resumed search would stop at the same place, so there is no point in saving it.
    checkpoints = request.checkpoints if seconds else None
    options = Options(
        Limits(run.jobs, memory, seconds, max_states=0 if has_own_limit else DEFAULT_STATES, run=run),
        checkpoint_directory=checkpoints,
        recovery_prover=ScheduleProver(),
        recovery_budget=0 if has_own_limit else RECOVERY_BUDGET_STATES,
    )
    _require_bounds(request, options)
    start_time = time.monotonic()
    search = NativeEngine(
        protocol,
        row,
        states=SEARCHES_PER_SIZE * options.limits.max_states,
        graph_states=options.limits.max_states,
        seconds=seconds,
        memory_bytes=memory,
        given=assumptions.given,
    )
    preview = Preview(search, nodes, assumptions, on_size, on_preview, is_brief=request.is_brief)
    search.run = preview.watch(run)
    options = options.with_run(search.run)
    with search, _start_trials(request, generate, run) as wait_for_trials:
        check_source(protocol)  # All results may be stored ones, and they are about the typed form.
        with closing(preview):
            proofs = request.proofs or _prove(request, options, preview)
            sizes = _recall_or_analyze_sizes(request, proofs, search, options, preview)
        any_number_goal = next(
            (proof.goal for proof in proofs.recovery if proof.size is None and proof.goal in ELECTION_GOALS), None
        )
        placements = tuple(
            _place(sizes[nodes.index(sum(layout.counts))], layout, assumptions) for layout in request.layouts
        )
        comparison = Comparison(protocol, assumptions, tuple(sizes), 0.0, placements, any_number_goal)
        on_tolerance(comparison)
        simulations = wait_for_trials()
        simulated = list(zip((*nodes, *(sum(layout.counts) for layout in request.layouts)), simulations, strict=True))
        complete = tuple(
            _add_unsafe_trial(protocol, size, (trials for count, trials in simulated if count == size.nodes))
            for size in map(_add_trials, sizes, simulations)
        )
        placements = tuple(
            replace(placement, elections=trials.elections, problem=trials.problem)
            for placement, trials in zip(placements, simulations[len(sizes) :], strict=True)
        )
    return replace(comparison, of_sizes=complete, placements=placements, seconds=time.monotonic() - start_time)


@contextmanager
def _start_trials(
    request: Request, generate: Callable[[], Mapping[str, str] | str], run: RunContext
) -> Iterator[Callable[[], list[SimulationResult]]]:
    """Provide a function that returns the trials of each size, followed by those of each placement.

    Their pool runs inside a job, because its thread would keep the prover from starting any job of its own.
    """
    protocol, assumptions = request.protocol, request.assumptions
    plans = [(nodes, assumptions.world, assumptions.plan) for nodes in request.nodes]
    failovers_only = replace(assumptions.plan, stretches=0)
    plans += [(sum(layout.counts), layout.spread(assumptions.world), failovers_only) for layout in request.layouts]
    inputs = "trials", protocol, plans, assumptions.timers
    if request.cluster is None and (stored := recall(inputs, run)) is not None:
        yield lambda: stored
        return
    precompile_simulator(run)

    def simulate(run: RunContext) -> list[SimulationResult]:
        if isinstance(files := generate(), str):
            return [SimulationResult(None, None, files)] * len(plans)
        results = []
        with start_workers(protocol, files, run, request.cluster) as work:
            pending = [
                work(plan_tasks(_name_sizes(protocol, n), world, assumptions.timers, plan)) for n, world, plan in plans
            ]
            for (nodes, _, plan), outcomes in zip(plans, pending, strict=True):
                run.report(f"size {nodes}: simulating {plan.trials:,} leader crashes")
                results.append(aggregate_results(outcomes, plan))
        remember(inputs, results, run)
        return results

    def simulate_beside(emit: Callable[[list[SimulationResult]], None], own: RunContext) -> None:
        os.nice(TRIALS_NICENESS)
        emit(simulate(own))

    for nodes in request.nodes:  # The compilers then run during the proofs.
        precompile_check(protocol, request.row, sizes_of(protocol, nodes), run)
    if run.cache.is_active or request.cluster is not None:  # A job can use neither, and the trials are quick to save.
        yield simulate(run).copy
    elif can_fork(run):
        check_source(protocol)  # Otherwise both processes would do this.
        build_simulator(run)
        with start_job(simulate_beside, run, unwinds=True) as job:
            # If the job has failed, the second attempt raises its error.
            yield lambda: (job and next(job.follow(run), None)) or simulate(run)
    else:
        yield partial(simulate, run)


def _recall_or_analyze_sizes(
    request: Request, proofs: Proofs, search: NativeEngine, options: Options, preview: Preview
) -> list[SizeResult]:
    """Return the results of the sizes in the requested order."""
    protocol, row, run = request.protocol, request.row, options.run
    counts = {nodes: sizes_of(protocol, nodes) for nodes in sorted(request.nodes)}
    unproved = [nodes for nodes in counts if proofs.safety.get(nodes, ProofStatus()).status != PROVED]
    # The reader of a report has its proofs, but not the checks that its author has run before.
    held = [
        n
        for n in unproved
        if request.proofs is None and has_held_before(protocol, replace(row, sizes=(counts[n],)), run.jobs)
    ]
    models = [build_scenario_model(protocol, row, sizes, request.assumptions.given) for sizes in counts.values()]
    goals = frozenset((proof.goal, proof.size) for proof in proofs.recovery)
    question = protocol, row, counts, request.assumptions, request.is_brief, replace(options.limits, threads=1)
    inputs = "compared sizes", question, proofs.safety, goals, held, request.floods and bool(unproved)
    stored: list[SizeResult] | None = recall(inputs, run, models)
    if not (searched := [nodes for nodes in counts if goals.isdisjoint((goal, nodes) for goal in ELECTION_GOALS)]):
        preview.close()
    elif stored is None:
        preview.start(searched, run)
    analyzed, results = [], {}
    sizes = stored or _analyze_sizes(request, proofs, held, search, options, preview)
    for size, model in zip(sizes, models, strict=True):
        analyzed.append(replace(size, model=model))
        earlier = load_violation(protocol, [size.nodes], run) if request.proofs is None else None
        result = _add_violation(size, proofs.violation)
        if request.proofs is None and size.nodes in unproved:  # A report already has the prover's walks.
            result = _add_walks(result, protocol, options)
        result = results[size.nodes] = _add_violation(result, earlier)
        preview.conclude(result)
    is_repeatable = search.is_repeatable and not options.limits.seconds
    if stored is None and is_repeatable and all(size.explored.engine == "native" for size in analyzed):
        remember(inputs, analyzed, run, models)
    return [results[nodes] for nodes in request.nodes]


def _analyze_sizes(
    request: Request, proofs: Proofs, held: Collection[int], search: NativeEngine, options: Options, preview: Preview
) -> Iterator[SizeResult]:
    """Analyze the sizes from the smallest upward. An earlier `check` has covered those that have `held`."""
    protocol, row, assumptions, run = request.protocol, request.row, request.assumptions, options.run
    checks: dict[int, CheckSummary] = {}

    def check_up_to(largest: int) -> None:
        for nodes in sorted(size for size in request.nodes if size <= largest and size not in checks):
            smaller, proof = checks[max(checks)] if checks else None, proofs.safety.get(nodes, ProofStatus())
            checks[nodes] = check_after(
                smaller, protocol, row, nodes, options, proof, has_held=nodes in held, floods=request.floods
            )
            if checks[nodes].states > search.graph_states > 0:
                search.rule_out(sizes_of(protocol, nodes))

    def take_sample(nodes: int) -> Tolerance | None:
        goals = {split_goal(proof.goal)[0] for proof in proofs.recovery if proof.size == nodes}
        if not goals.isdisjoint(ELECTION_GOALS) or not preview.has_started or run.cache.is_active:
            return None
        run.report(f"size {nodes}: exploring the reachable states")
        if not stored.exceeds_limits(sizes_of(protocol, nodes)):
            preview.skip(nodes)
            return None
        if checks[nodes].answer is not Answer.VIOLATED:
            check_up_to(max(request.nodes))  # This process would otherwise be idle.
        sample = preview.wait_for(nodes, run)
        # The job blames an unknown result on the limit on states, even if this search has run out of memory.
        return None if sample is not None and sample.unknown and not search.is_repeatable else sample

    with SampledTolerance(search.plain, search, run) as sampled:
        stored = StoredTolerance(search, sampled, run)
        engine = ProvedTolerance(proofs.recovery, search.plain, stored)
        replayed = ReplayedTolerance(engine, row, assumptions.given, run)
        for nodes in sorted(request.nodes):
            check_up_to(nodes)
            evidence = proofs.safety.get(nodes, ProofStatus()), checks[nodes], take_sample(nodes)
            yield analyze_size(
                protocol, row, nodes, assumptions, replayed, options, *evidence, is_brief=request.is_brief
            )


def _add_walks(size: SizeResult, protocol: Protocol, options: Options) -> SizeResult:
    if size.explored.answer is Answer.VIOLATED:
        return size
    try:
        trace = refute_by_walks(protocol, [size.nodes], options.run.within(options.limits.seconds or None))
    except OutOfTimeError:
        return size
    return _add_violation(size, trace)


def _add_violation(size: SizeResult, trace: Trace | None) -> SizeResult:
    if trace is None or trace.model.sizes != size.sizes or size.explored.answer is Answer.VIOLATED:
        return size
    assert trace.violation is not None
    reason = f"{trace.violation.property}: violated after {len(trace)} steps, in a run that the prover found"
    return replace(_mark_violated(size, reason), violation=trace)


def _mark_violated(size: SizeResult, reason: str) -> SizeResult:
    explored = replace(size.explored, answer=Answer.VIOLATED, reason=reason, safety=None)
    return replace(size, explored=explored, proof=replace(size.proof, status=NOT_PROVED))


def _require_bounds(request: Request, options: Options) -> None:
    try:
        for size in request.nodes:
            build_model(request.protocol, request.row, sizes_of(request.protocol, size), options)
    except SpecError as problem:
        problem.add_note(
            "`compare` uses the bounds of the spec's first check; to override them, pass --bounds 'term <= 2'"
        )
        raise


def _prove(request: Request, options: Options, preview: Preview) -> Proofs:
    if request.prove is False:
        return Proofs({})
    stage = "proving safety and fault tolerance"

    def is_violated() -> bool:
        sizes = sizes_of(request.protocol, min(request.nodes))
        if has_held_before(request.protocol, replace(request.row, sizes=(sizes,)), options.run.jobs):
            return False
        answer = check_size(request.protocol, request.row, sizes, options).answer
        options.run.report(stage)
        return answer is Answer.VIOLATED

    options.run.report(stage)
    return prove_sizes(
        request.protocol,
        request.nodes,
        preview.start_when_slow(options.run.quiet()),
        is_required=bool(request.prove),
        is_violated=is_violated,
        on_search=partial(preview.start, request.nodes, options.run),
    )


def _place(size: SizeResult, layout: Layout, assumptions: Assumptions) -> Placement:
    return analyze_placement(
        size.model,
        size.tolerance,
        layout,
        assumptions.each,
        assumptions.world,
        assumptions.samples,
        assumptions.plan.seed,
    )


def _add_trials(size: SizeResult, trials: SimulationResult) -> SizeResult:
    return replace(size, elections=trials.elections, idle=trials.idle, problem=trials.problem)


def _add_unsafe_trial(protocol: Protocol, size: SizeResult, trials: Iterable[SimulationResult]) -> SizeResult:
    """Mark a size as violated if a trial, which has no bounds, has failed within the spec's assumptions."""
    failed = next((result for result in trials if result.violated), None)
    if failed is None or size.explored.answer is Answer.VIOLATED or not allows_all_trials(protocol):
        return size
    reason = f"{failed.violated}: in a simulated trial, {failed.problem}"
    if size.proof.status == PROVED:
        reason += "; this contradicts the proof, so Oneleader has a bug"
    return replace(_mark_violated(size, reason), violated_in_trial=failed.violated)


def _name_sizes(protocol: Protocol, nodes: int) -> dict[str, int]:
    return {kind.name: size for kind, size in zip(protocol.kinds, sizes_of(protocol, nodes), strict=True)}
