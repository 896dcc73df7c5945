"""Run simulations until one fails, and then shrink the failing run."""

import time
from collections.abc import Mapping

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.trace_validation.causal_order import StepNotAllowedError
from oneleader.modelcheck.trace_validation.mismatch import explain_rejection
from oneleader.modelcheck.trace_validation.monitor import PropertyViolatedError
from oneleader.modelcheck.trace_validation.shrink import build_violation_trace
from oneleader.runtime.simulation.schedule import Schedule
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.tools.simulate.as_json import FailingRun
from oneleader.tools.simulate.runs import (
    Run,
    RunStatistics,
    load_processes,
    open_upgrade_setup,
    run_seeds,
    shrink_failing_run,
)
from oneleader.tools.simulate.world import World


@immutable
class CampaignResult:
    """The statistics of each run, in seed order, and any failure. `seconds` is the real time that the runs took."""

    world: World
    counted: tuple[RunStatistics, ...]
    seconds: float
    wrong: FailingRun | None


def run_campaign(
    protocol: Protocol,
    files: Mapping[str, str],
    world: World,
    seeds: range,
    context: RunContext,
    on: str | None = None,
) -> CampaignResult:
    """Simulate the generated package `files` once per seed, stopping at the first failure.

    The runs use the cores of `context`, or the compute cluster `on`.

    Raises:
        ClusterError: The compute cluster is unavailable.
    """
    start_time = time.monotonic()
    counted: list[RunStatistics] = []
    for stats in run_seeds(protocol, files, world, seeds, context, on):
        counted.append(stats)
        context.report(f"{len(counted)} of {len(seeds)} runs")
        if stats.failed:
            context.keep("failure", f"the run with seed {stats.seed} has failed")
            break
        context.keep("runs", f"{len(counted)} of {len(seeds)} runs have passed")
    elapsed = time.monotonic() - start_time
    failure = None
    if counted[-1].failed:
        context.report(f"seed {counted[-1].seed} failed; shrinking the run")
        with load_processes(protocol, files) as processes, open_upgrade_setup(world, protocol) as upgrade:
            failure = _describe_failure(*shrink_failing_run(protocol, processes, world, counted[-1].seed, upgrade))
    return CampaignResult(world, tuple(counted), elapsed, failure)


def _describe_failure(drawn: int, schedule: Schedule, failed_run: Run) -> FailingRun:
    problem = failed_run.problem
    trace = refusal = None
    if isinstance(problem, PropertyViolatedError):
        trace = build_violation_trace(failed_run.monitor.replay, problem)
    elif isinstance(problem, StepNotAllowedError):
        refusal = explain_rejection(failed_run.monitor.replay, problem)
    return FailingRun(failed_run, schedule, drawn, trace, refusal)
