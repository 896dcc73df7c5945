"""Simulate the elections of a comparison in the background, while its sizes are proved or searched."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.source_check.background import check_source
from oneleader.sizing.compare.record import Record
from oneleader.sizing.compare.request import Request
from oneleader.sizing.compare.sizes import sizes_of
from oneleader.sizing.compare.trials import SimulationResult, aggregate_results, plan_tasks
from oneleader.sizing.trials.compiled_cluster import build_simulator, precompile_simulator
from oneleader.sizing.trials.pool import start_workers
from oneleader.spec.protocol import Protocol

TRIALS_NICENESS = 10
"""The trials are needed last, so they yield the cores to the rest of the comparison."""


def start_trials(record: Record, run: RunContext) -> str:
    record.wait_for_trials = record.cleanup.enter_context(_open_trials(record.request, run))
    return "done"


def finish_trials(record: Record, _: RunContext) -> str:
    record.simulations = record.wait_for_trials()
    return "done"


@contextmanager
def _open_trials(request: Request, run: RunContext) -> Iterator[Callable[[], list[SimulationResult]]]:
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
        if isinstance(files := request.generate_node(run.jobs), str):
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


def _name_sizes(protocol: Protocol, nodes: int) -> dict[str, int]:
    return {kind.name: size for kind, size in zip(protocol.kinds, sizes_of(protocol, nodes), strict=True)}
