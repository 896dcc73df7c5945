"""Measure the overhead of searching on Ray.

    python -m bench.checker.cluster [--runs N] [--save FILE] [--shown FILE] [--document]

Requires Ray and Linux. The Ray cluster runs locally.
"""

import argparse
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager, suppress
from functools import cache, partial
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import msgspec
import numpy

from bench.checker.cluster_model import (
    Costs,
    Shape,
    predict_bytes_sent,
    predict_cpu_seconds,
)
from bench.checker.disk import MODELS
from bench.checker.search import Task
from bench.support.measure import ROOT, describe_machine, run_interleaved
from bench.support.tables import document, markdown_table
from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.base.ray_cluster import LOCAL, connect_to_cluster
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, compile_model
from oneleader.modelcheck.native.bindings.shard import add_sharding
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.sharded.ray_pool import RayPool
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.checker.cluster"
WORKERS = (1, 2, 4)
MAX_CPU_RATIO = 1.3
"""The maximum CPU time of one worker, including Ray's processes, relative to the in-memory search."""
SMALL, LARGE = 128 << 10, 8 << 20
"""The batch sizes, in bytes, that calibrate the cost model. Both go through Ray's object store."""


class Run(msgspec.Struct, frozen=True):
    """The cost of one search. Zero `workers` means the in-memory search, and `threads` is per worker.

    `seconds` is the CPU time of the coordinator and all workers, and `busiest` is that of the busiest worker. `of_ray`
    is the CPU time of Ray's own processes, which grows with the duration of the search. `bytes` were sent in `batches`
    batches.
    """

    workers: int
    threads: int
    seconds: float
    busiest: float
    of_ray: float
    wall: float
    batches: int
    bytes: int

    @property
    def in_all(self) -> float:
        return self.seconds + self.of_ray


class SearchBenchmark(msgspec.Struct, frozen=True):
    name: str
    shape: Shape
    runs: list[Run]
    in_turns: list[list[float]]
    """Each run's CPU ratio of one worker to the in-memory search: first with one thread, then with all cores."""
    side_by_side: list[list[float]]

    def find_run(self, workers: int, threads: int = 1) -> Run:
        return next(run for run in self.runs if (run.workers, run.threads) == (workers, threads))


class Results(msgspec.Struct, frozen=True):
    machine: str
    runs: int
    costs: Costs
    searched: list[SearchBenchmark]


def _cpu_of_each() -> dict[int, float]:
    """Return the CPU seconds of this process and its descendants, by process id."""
    parents, used = {}, {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            fields = file.read_text(encoding="utf-8", errors="replace").rpartition(")")[2].split()
            parents[int(file.parent.name)], used[int(file.parent.name)] = int(fields[1]), sum(map(int, fields[11:13]))
    ours = {os.getpid()}
    while more := {child for child, parent in parents.items() if parent in ours} - ours:
        ours |= more
    return {pid: used[pid] / os.sysconf("SC_CLK_TCK") for pid in ours}


def _cpu_since(before: dict[int, float]) -> dict[int, float]:
    return {pid: seconds - before.get(pid, 0.0) for pid, seconds in _cpu_of_each().items()}


def _call_remote(actor: Any, function: Callable[..., object], *arguments: object) -> Any:
    return actor.__ray_call__.remote(function, *arguments)


def _search_in_memory(explorer: Explorer, threads: int) -> tuple[Outcome, Run]:
    start_time = time.process_time()
    with NativeSearch(explorer, Limits(threads)) as search:
        outcome = search.run()
    seconds = time.process_time() - start_time
    return outcome, Run(0, threads, seconds, seconds, 0.0, outcome.seconds, 0, 0)


@contextmanager
def _start_team(explorer: Explorer, workers: int, threads: int) -> Iterator[RayPool]:
    """Yield a team of workers that have started and loaded the model."""
    with RayPool(workers, threads) as team:
        with ShardedSearch(explorer, Limits(max_depth=3), Distribution(team)) as search:
            search.run()
        yield team


def _search_with_team(team: RayPool, explorer: Explorer) -> tuple[Outcome, Run]:
    import ray

    pids = ray.get([_call_remote(actor, lambda _: os.getpid()) for actor in team.actors])
    before = _cpu_of_each()
    with ShardedSearch(explorer, Limits(), Distribution(team)) as search:
        outcome = search.run()
    ray.get([actor.is_there.remote() for actor in team.actors])  # wait until they have freed their memory
    used = _cpu_since(before)
    worker_seconds = [used.pop(pid) for pid in pids]
    seconds, sent, threads = sum(worker_seconds) + used.pop(os.getpid()), search.traffic, team.places[0].threads
    run = Run(
        len(worker_seconds),
        threads,
        seconds,
        max(worker_seconds),
        sum(used.values()),
        outcome.seconds,
        sent.batches,
        sent.bytes,
    )
    return outcome, run


def _search_on_ray(explorer: Explorer, workers: int, threads: int) -> tuple[Outcome, Run]:
    with _start_team(explorer, workers, threads) as team:
        return _search_with_team(team, explorer)


def _compare_concurrently(task: Task, threads: int, runs: int) -> list[float]:
    """Return each run's CPU ratio of one worker plus its coordinator to the in-memory search.

    Both run at the same time on the same cores, so that noise affects them equally.
    """
    import ray

    cores, ratios = sorted(os.sched_getaffinity(0))[:threads], []
    with ProcessPoolExecutor(1, get_context("spawn"), os.sched_setaffinity, (0, cores)) as other:
        other.submit(_time_in_memory, task, 0).result()
        for _ in range(runs):
            with _start_team(_explorer(task), 1, threads) as team:
                ray.get(_call_remote(team.actors[0], lambda _: os.sched_setaffinity(0, cores)))
                table = other.submit(_time_in_memory, task, threads)
                ratios.append(_search_with_team(team, _explorer(task))[1].seconds / table.result())
    return ratios


def _time_in_memory(task: Task, threads: int) -> float:
    """Return the CPU seconds of an in-memory search. With zero threads, only compile the model."""
    explorer = _explorer(task)
    return threads and _search_in_memory(explorer, threads)[1].seconds


def _calibrate_costs(sender: Any, receiver: Any) -> Costs:
    import ray

    def spent(act: Callable[[], object], times: int) -> tuple[float, float]:
        """Return the CPU seconds per call: of all processes, and of this one."""
        act()
        before = _cpu_of_each()
        for _ in range(times):
            act()
        used = _cpu_since(before)
        return sum(used.values()) / times, used[os.getpid()] / times

    def hand(size: int, count: int) -> None:
        """Send batches between the workers, writing every byte and reading every cache line."""
        make = sender.__ray_call__.options(num_returns=count)
        batches = make.remote(lambda _: tuple(numpy.full(size, 1, numpy.uint8) for _ in range(count)))
        ray.get(_call_remote(receiver, lambda _, *got: [int(batch[::64].max()) for batch in got], *batches))

    small, of_leader = (seconds / 100 for seconds in spent(partial(hand, SMALL, 100), 15))
    large = spent(partial(hand, LARGE, 4), 40)[0] / 4
    call = spent(lambda: ray.get(receiver.is_there.remote()), 500)[0]
    byte = (large - small) / (LARGE - SMALL)
    return Costs(byte, small - SMALL * byte, of_leader, call)


@cache
def _explorer(task: Task) -> Explorer:
    protocol, _ = load(ROOT / task.spec)
    model = build_models(protocol, check_from(task.within, protocol, "row"), Options())[0]
    return compile_model(add_sharding(emit(model, compute_reductions(model, frozenset(task.reductions)))))


def _benchmark_model(name: str, task: Task, runs: int) -> SearchBenchmark:
    explorer, cores = _explorer(task), os.cpu_count() or 1
    teams = dict.fromkeys([(0, 1), *((workers, 1) for workers in WORKERS), (0, cores), (1, cores)])
    searches = [
        partial(_search_on_ray, explorer, workers, threads)
        if workers
        else partial(_search_in_memory, explorer, threads)
        for workers, threads in teams
    ]
    measured = run_interleaved([(search, runs) for search in searches])
    first = measured[0][0][0]
    if any(
        (outcome.levels, outcome.steps) != (first.levels, first.steps) for repeats in measured for outcome, _ in repeats
    ):
        raise SystemExit(f"{name}: the searches produced different counts")
    medians = [_median([run for _, run in repeats]) for repeats in measured]
    shape = Shape(first.levels, first.steps, 8 * explorer.emitted.layout.words, medians[1].in_all)
    runs_of = {team: [run for _, run in repeats] for team, repeats in zip(teams, measured, strict=True)}
    ratios = [
        [worker.in_all / table.in_all for worker, table in zip(runs_of[1, threads], runs_of[0, threads], strict=True)]
        for threads in (1, cores)
    ]
    # The CPU time of Ray's processes grows with wall time, so take their share from a search that ran alone.
    with_ray = {run.threads: run.in_all / run.seconds for run in medians if run.workers == 1}
    together = [
        [ratio * with_ray[threads] for ratio in _compare_concurrently(task, threads, runs)] for threads in (1, cores)
    ]
    return SearchBenchmark(name, shape, medians, ratios, together)


def _median(runs: list[Run]) -> Run:
    seconds = statistics.median_low(run.seconds for run in runs)
    return next(run for run in runs if run.seconds == seconds)


def measure(runs: int) -> Results:
    with connect_to_cluster(LOCAL):
        searched = [_benchmark_model(name, task, runs) for name, task in MODELS.items()]
        with RayPool(2, 1) as team:
            return Results(describe_machine(), runs, _calibrate_costs(*team.actors), searched)


def _runs_table(results: Results) -> str:
    titles = (
        *("model", "workers", "threads", "wall s", "CPU s", "Ray overhead", "busiest worker", "predicted CPU s"),
        *("MiB sent", "predicted MiB", "KiB per batch"),
    )
    rows = []
    for benchmark in results.searched:
        for run in benchmark.runs:
            seconds = [run.wall, run.in_all, *((run.of_ray, run.busiest) if run.workers else ())]
            cells = [str(run.workers or "-"), str(run.threads), *(f"{s:.1f}" for s in seconds)]
            if run.workers > 1:
                copies = sum(benchmark.shape.levels) * benchmark.shape.state_bytes
                sent = (run.bytes / 2**20, (predict_bytes_sent(benchmark.shape, run.workers) - copies) / 2**20)
                cells.append(f"{predict_cpu_seconds(benchmark.shape, results.costs, run.workers):.1f}")
                cells += (f"{amount:,.0f}" for amount in (*sent, run.bytes / run.batches / 2**10))
            rows.append(
                (benchmark.name if run is benchmark.runs[0] else "", *cells, *"-" * (len(titles) - 1 - len(cells)))
            )
    return markdown_table(titles, rows)


def _ratio_table(results: Results) -> str:
    def spread(ratios: list[float]) -> str:
        return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"

    titles = ("one worker / single process", "concurrent: 1 thread", "all cores", "sequential: 1 thread", "all cores")
    return markdown_table(
        titles,
        [
            (benchmark.name, *map(spread, (*benchmark.side_by_side, *benchmark.in_turns)))
            for benchmark in results.searched
        ],
    )


def shown(of: Results) -> str:
    costs = (
        f"Forwarding a batch costs {of.costs.batch * 1e3:.2f} ms of CPU time "
        f"({of.costs.batch_of_leader * 1e3:.2f} ms on the coordinator), plus {of.costs.byte * 1e9:.2f} ns per byte. "
        f"A call costs {of.costs.call * 1e3:.2f} ms."
    )
    runs = "One run each" if of.runs == 1 else f"Medians of {of.runs} runs"
    return f"{runs}. {of.machine}.\n\n{_runs_table(of)}\n{_ratio_table(of)}\n{costs}\n"


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the tables."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="runs of each search")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    results = (
        results_from(options.shown.read_text(encoding="utf-8")) if options.shown is not None else measure(options.runs)
    )
    if options.save is not None:
        options.save.write_bytes(msgspec.json.encode(results) + b"\n")
    if options.document:
        document(COMMAND, shown(results))
    notify(shown(results))
    every = (ratios for benchmark in results.searched for ratios in (*benchmark.side_by_side, *benchmark.in_turns))
    return int(any(statistics.median(ratios) > MAX_CPU_RATIO for ratios in every))


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    return msgspec.json.decode(text, type=Results)


if __name__ == "__main__":
    sys.exit(main())
