"""Run a simulated cluster for one seed or for many in parallel, and shrink a failing schedule."""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from oneleader.codegen.python.in_memory import load_modules
from oneleader.given_values import convert_for_nodes
from oneleader.modelcheck.base.executor import open_workers
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.trace_validation.causal_order import StepNotAllowedError
from oneleader.modelcheck.trace_validation.mixed_versions import Side, build_sides, map_switch_actions
from oneleader.modelcheck.trace_validation.monitor import Monitor, PropertyViolatedError, create_monitor
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster, build_unchecked_cluster
from oneleader.runtime.cluster.membership import ADD, REMOVE
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.simulation.cluster import (
    Cluster,
    ImpossibleStepError,
    LeaseSettings,
    TwoLeadersError,
    cluster_of,
)
from oneleader.runtime.simulation.record import Lines
from oneleader.runtime.simulation.schedule import RECOVERY_EVENTS, Schedule, inject_fault, shrink_schedule
from oneleader.spec.analysis.upgrade import parse_initializers
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.simulate.world import World, list_operations, schedule_of

SHRINK_SLACK_SECONDS = 1.0
"""How many seconds later than the original a shrunk run may fail."""

type Problem = PropertyViolatedError | StepNotAllowedError | TwoLeadersError
type Processes = Mapping[str, Process[Any, Any]]


@immutable
class RunStatistics:
    """The statistics of one run. `steps` counts the steps that were validated against the model."""

    seed: int
    steps: int = 0
    elections: int = 0
    messages: int = 0
    faults: int = 0
    seconds: float = 0.0
    failed: bool = False
    changed: int = 0
    """The number of times that a leader added or removed a member."""
    upgraded: int = 0
    """The number of times that a process restarted with a different spec."""
    blocks: int = 0
    """The number of leadership blocks that were checked for overlap."""


@immutable
class UpgradeSetup:
    """The setup for a rolling upgrade: the mixed model of both specs, and the processes of the old one."""

    both: MixedCluster
    old: Processes
    sides: tuple[Side, Side]


@immutable
class Run:
    """A completed run and its failure, if any."""

    statistics: RunStatistics
    monitor: Monitor
    problem: Problem | None


def run(
    protocol: Protocol,
    processes: Processes,
    world: World,
    seed: int,
    schedule: Schedule,
    earlier: Monitor | None = None,
    upgrade: UpgradeSetup | None = None,
) -> Run:
    """Simulate one run until it ends or fails. `earlier` is a previous run's validator, whose results are reused."""
    whole, changes = (protocol, None) if upgrade is None else (upgrade.both.protocol, map_switch_actions(upgrade.both))
    monitor = create_monitor(whole, world.sizes, earlier, _initial_members(world), changes, world.given)
    lines = Lines()
    changed = upgraded = 0
    ran_new: set[Name] = set()

    def on_step(name: Name, took: TakenStep) -> None:
        nonlocal changed, upgraded, ran_new
        process, side = cluster.members[name].process, None
        changed += process.founders is not None and took.event in (ADD, REMOVE)
        if upgrade is not None:
            is_new = process.start is processes[name.kind].start
            side = upgrade.sides[is_new]
            if is_new != (name in ran_new):
                upgraded, ran_new = upgraded + 1, ran_new ^ {name}
        monitor.validate_step((name.kind, name.number), lines.line(took), side)

    problem: Problem | None = None
    faults = 0
    cluster = _build_cluster(protocol, processes, world, seed, on_step, upgrade)
    try:
        cluster.start_all()
        for event in schedule:
            cluster.run(event.at - cluster.loop.time())
            inject_fault(cluster, event)
            faults += event.fault in RECOVERY_EVENTS
        cluster.run(world.seconds - cluster.loop.time())
    except (PropertyViolatedError, StepNotAllowedError, TwoLeadersError) as error:
        problem = error
    except ImpossibleStepError as error:
        problem = _explain_failure(monitor, error)
    statistics = RunStatistics(
        seed,
        monitor.steps,
        sum(member.elected for member in cluster.members.values()),
        cluster.network.carried,
        faults,
        cluster.loop.time(),
        problem is not None,
        changed,
        upgraded,
        len(cluster.block_log.blocks),
    )
    return Run(statistics, monitor, problem)


def _get_mixed_model(upgrade: UpgradeSetup | None) -> MixedCluster | None:
    return None if upgrade is None else upgrade.both


def _initial_members(world: World) -> frozenset[int] | None:
    return None if world.founders is None else frozenset(range(world.founders))


def _explain_failure(monitor: Monitor, error: ImpossibleStepError) -> Problem:
    try:
        monitor.report_failure((error.name.kind, error.name.number), str(error.problem))
    except (PropertyViolatedError, StepNotAllowedError) as problem:
        return problem
    raise AssertionError("a failure is explained or is none of the model")


class ShrunkRun(NamedTuple):
    """A failing run after its schedule was shrunk."""

    original_event_count: int
    schedule: Schedule
    run: Run


def shrink_failing_run(
    protocol: Protocol, processes: Processes, world: World, seed: int, upgrade: UpgradeSetup | None = None
) -> ShrunkRun:
    """Shrink the failing run of `seed`.

    Returns:
        The number of events before the original failure, the shrunk schedule that fails in the same way, and its run.
    """
    whole = schedule_of(protocol, world, seed, _get_mixed_model(upgrade))
    first = run(protocol, processes, world, seed, whole, None, upgrade)
    kind = _classify_problem(first.problem)

    end = first.statistics.seconds
    shorter = replace(world, seconds=end + SHRINK_SLACK_SECONDS)

    def fails(schedule: Schedule) -> bool:
        return (
            _classify_problem(run(protocol, processes, shorter, seed, schedule, first.monitor, upgrade).problem) == kind
        )

    happened = tuple(event for event in whole if event.at <= end)
    schedule = shrink_schedule(happened, fails)
    return ShrunkRun(len(happened), schedule, run(protocol, processes, world, seed, schedule, first.monitor, upgrade))


def _classify_problem(problem: Problem | None) -> tuple[type, str]:
    return type(problem), problem.item.name if isinstance(problem, PropertyViolatedError) else ""


def _build_cluster(
    protocol: Protocol,
    processes: Processes,
    world: World,
    seed: int,
    seen: Callable[[Name, TakenStep], None],
    upgrade: UpgradeSetup | None,
) -> Cluster:
    sizes = {kind.name: size for kind, size in zip(protocol.kinds, world.sizes, strict=True)}
    deployed = (*processes.values(), *(() if upgrade is None else upgrade.old.values()))
    is_guaranteed = not any(
        process.confirmation is not None and process.confirmation.find_unmet(sizes[process.kind])
        for process in deployed
    )
    return cluster_of(
        processes if upgrade is None else upgrade.old,
        sizes,
        seed,
        world.link,
        world.timers,
        lambda random: random.uniform(*world.store),
        lambda random: 1 + random.uniform(-world.drift, world.drift),
        seen,
        lies="lie" in world.faults,
        started=False,
        founders=world.founders,
        others=None if upgrade is None else processes,
        lease=LeaseSettings(world.cleanup, world.drift, runs_blocks=is_guaranteed),
        given=convert_for_nodes(world.given),
        bootstrap="all" if list_operations(protocol, world.faults) else None,
    )


# Parallel runs -------------------------------------------------------------------------------------------------------


@contextmanager
def load_processes(protocol: Protocol, files: Mapping[str, str]) -> Iterator[Processes]:
    """Load the processes of a generated package. Logging is disabled, because the validator reports failures."""
    logger = logging.getLogger("oneleader")
    before = logger.disabled
    logger.disabled = True
    try:
        with load_modules(protocol, files) as modules:
            yield {kind: module.PROCESS for kind, module in modules.items()}
    finally:
        logger.disabled = before


@contextmanager
def open_upgrade_setup(world: World, new: Protocol) -> Iterator[UpgradeSetup | None]:
    """Yield the setup for a rolling upgrade, or None if all nodes run the same spec."""
    if world.before is None:
        yield None
        return
    old, _ = check(world.before.source)
    both = build_unchecked_cluster(old, new, parse_initializers(world.before.begin, old, new))
    with load_processes(old, world.before.files) as processes:
        yield UpgradeSetup(both, processes, build_sides(both, world.sizes, _initial_members(world)))


def run_seeds(
    protocol: Protocol, files: Mapping[str, str], world: World, seeds: range, context: RunContext, on: str | None = None
) -> Iterator[RunStatistics]:
    """Yield the statistics of one run per seed, in order, using the cores of `context` or the compute cluster `on`.

    Raises:
        ClusterError: The compute cluster is unavailable.
    """
    open_worker = partial(_open_worker, protocol.source.name, protocol.source.text, dict(files), world)

    def simulate(remaining: Sequence[int]) -> Iterator[RunStatistics]:
        with open_workers(open_worker, replace(context, jobs=min(context.jobs, len(remaining))), on) as work:
            yield from work(remaining)

    return context.cache.map(("a simulated run", protocol.source.text, files, world), seeds, simulate)


@contextmanager
def _open_worker(
    name: str, text: str, files: Mapping[str, str], world: World
) -> Iterator[Callable[[int], RunStatistics]]:
    protocol, _ = check(Source(name, text))
    monitor: Monitor | None = None  # Each run reuses the validator of the previous one.
    with load_processes(protocol, files) as processes, open_upgrade_setup(world, protocol) as upgrade:

        def run_seed(seed: int) -> RunStatistics:
            nonlocal monitor
            schedule = schedule_of(protocol, world, seed, _get_mixed_model(upgrade))
            result = run(protocol, processes, world, seed, schedule, monitor, upgrade)
            monitor = result.monitor
            return result.statistics

        yield run_seed
