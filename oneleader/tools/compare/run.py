"""Run a comparison: simulate elections in the background while each size is proved or searched."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.proved import ProvedTolerance
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import Survives
from oneleader.modelcheck.fault_tolerance.stored import StoredTolerance
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import RECOVERY_BUDGET_STATES
from oneleader.modelcheck.search.verdict import Answer
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol, Row
from oneleader.tools.compare.check_results import check_size, precompile_check
from oneleader.tools.compare.proofs import Proofs, prove_sizes
from oneleader.tools.compare.result import Assumptions, Comparison, ProofStatus, SizeResult
from oneleader.tools.compare.safety import has_held_before
from oneleader.tools.compare.sizes import analyze_size, check_after, sizes_of
from oneleader.tools.compare.trials import Plan, SimulationResult, aggregate_results, plan_tasks
from oneleader.tools.compare.zones import Layout, Placement, analyze_placement
from oneleader.tools.tune.pool import start_workers
from oneleader.tools.tune.world import World

DEFAULT_MEMORY_BYTES = 2**28
DEFAULT_STATES = 1_000_000
"""The limits of a search if the user sets none. Unlike a time limit, they give the same result on every machine."""
SEARCHES_PER_SIZE = 3
"""The scenarios of one size may together explore as many states as this many searches."""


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


def run_comparison(
    request: Request, files: Mapping[str, str] | str, run: RunContext, on_tolerance: Callable[[Comparison], None]
) -> Comparison:
    """Compare the sizes. `on_tolerance` receives the results before the trials.

    `files` is the generated node, or the reason why there is none. Only the trials need it.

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
    sampled = SampledTolerance(search.plain, search, run)
    with search, sampled, _open_simulator(request, files, run) as simulate:
        pending = {size: simulate(size, assumptions.world, assumptions.plan) for size in nodes}
        failovers_only = replace(assumptions.plan, stretches=0)
        pending_layouts = [
            simulate(sum(layout.counts), layout.spread(assumptions.world), failovers_only) for layout in request.layouts
        ]
        for size in nodes:  # The compilers then run during the proofs.
            precompile_check(protocol, row, sizes_of(protocol, size), run)

        @cache
        def collect_trials(size: int) -> SimulationResult:
            run.report(f"size {size}: simulating {assumptions.plan.trials:,} leader crashes")
            return pending[size]()

        for size in nodes if run.cache.is_active else ():
            collect_trials(size)  # a trial is checkpointed only when its result is collected
        proofs = _prove(request, options)
        engine = ProvedTolerance(proofs.recovery, search.plain, StoredTolerance(search, sampled, run))
        replayed = ReplayedTolerance(engine, row, assumptions.given, run)
        sizes = _analyze_sizes(request, proofs, replayed, search, options)
        any_number_goal = next(
            (proof.goal for proof in proofs.recovery if proof.size is None and proof.goal in ELECTION_GOALS), None
        )
        placements = tuple(
            _place(sizes[nodes.index(sum(layout.counts))], layout, assumptions) for layout in request.layouts
        )
        comparison = Comparison(protocol, assumptions, tuple(sizes), 0.0, placements, any_number_goal)
        on_tolerance(comparison)
        complete = tuple(_add_trials(size, collect_trials(size.nodes)) for size in sizes)
        simulations = [wait() for wait in pending_layouts]
        placements = tuple(
            replace(placement, elections=trials.elections, problem=trials.problem)
            for placement, trials in zip(placements, simulations, strict=True)
        )
    return replace(comparison, of_sizes=complete, placements=placements, seconds=time.monotonic() - start_time)


@contextmanager
def _open_simulator(
    request: Request, files: Mapping[str, str] | str, run: RunContext
) -> Iterator[Callable[[int, World, Plan], Callable[[], SimulationResult]]]:
    """Provide a function that starts the trials of a size, and returns a function that waits for their result."""
    if isinstance(files, str):
        yield lambda *_: partial(SimulationResult, None, None, files)
        return
    with start_workers(request.protocol, files, run, request.cluster) as work:

        def start(nodes: int, world: World, plan: Plan) -> Callable[[], SimulationResult]:
            tasks = plan_tasks(_name_sizes(request.protocol, nodes), world, request.assumptions.timers, plan)
            return partial(aggregate_results, work(tasks), plan)

        yield start


def _analyze_sizes(
    request: Request, proofs: Proofs, engine: Survives, search: NativeEngine, options: Options
) -> list[SizeResult]:
    """Analyze the sizes from the smallest upward, and return them in the requested order."""
    protocol, row = request.protocol, request.row
    results, checked = {}, None
    for nodes in sorted(request.nodes):
        proof = proofs.safety.get(nodes, ProofStatus())
        checked = check_after(checked, protocol, row, nodes, options, proof)
        if checked.states > search.graph_states > 0:
            search.rule_out(sizes_of(protocol, nodes))
        results[nodes] = analyze_size(protocol, row, nodes, request.assumptions, engine, options, proof, checked)
    return [results[nodes] for nodes in request.nodes]


def _require_bounds(request: Request, options: Options) -> None:
    try:
        for size in request.nodes:
            build_model(request.protocol, request.row, sizes_of(request.protocol, size), options)
    except SpecError as problem:
        problem.add_note(
            "`compare` uses the bounds of the spec's first check; to override them, pass --bounds 'term <= 2'"
        )
        raise


def _prove(request: Request, options: Options) -> Proofs:
    if request.prove is False:
        return Proofs({})
    stage = "proving safety and fault tolerance"

    def is_violated() -> bool:
        sizes = sizes_of(request.protocol, min(request.nodes))
        if has_held_before(request.protocol, replace(request.row, sizes=(sizes,))):
            return False
        answer = check_size(request.protocol, request.row, sizes, options).answer
        options.run.report(stage)
        return answer is Answer.VIOLATED

    options.run.report(stage)
    return prove_sizes(
        request.protocol, request.nodes, options.run.quiet(), is_required=bool(request.prove), is_violated=is_violated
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


def _name_sizes(protocol: Protocol, nodes: int) -> dict[str, int]:
    return {kind.name: size for kind, size in zip(protocol.kinds, sizes_of(protocol, nodes), strict=True)}
