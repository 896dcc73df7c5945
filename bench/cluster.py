"""What it costs a search to be on Ray, and what that promises of many machines.

    python -m bench.cluster [--runs N] [--save FILE] [--shown FILE] [--document]

Needs Ray, and Linux. The cluster is a local one."""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from bench.cluster_model import CORES, Costs, Shape, cpu, moved, wall
from bench.disk import MODELS
from bench.measure import ROOT, in_turns, machine
from bench.tables import document, markdown_table
from oneleader.modelcheck.analysis.reductions import reductions_of
from oneleader.modelcheck.native.emit import emit
from oneleader.modelcheck.native.engine import Explorer, NativeSearch, compiled
from oneleader.modelcheck.native.part import in_parts
from oneleader.modelcheck.parts.ray_cluster import LOCAL, connected
from oneleader.modelcheck.parts.ray_team import RayTeam
from oneleader.modelcheck.parts.search import PartedSearch, Spread
from oneleader.modelcheck.search.checks import Options, models_of
from oneleader.modelcheck.search.outcome import Limits, Outcome
from oneleader.spec.overrides import check_from
from oneleader.spec.typecheck import load

COMMAND = "python -m bench.cluster"
NAMES = tuple(MODELS)[:2]
WORKERS = (1, 2, 4)
GOAL = 1.3
"""One worker takes at most so many times the CPU of the search in one table."""
MACHINES = (1, 3, 10, 30, 100)
STATES = 1e11
SMALL, LARGE = 128 << 10, 8 << 20
"""Batches by which costs are measured; both go through the object store."""


class Run(msgspec.Struct, frozen=True):
    """Seconds of CPU: of the leader and all workers, of the worker that took most, and of Ray's own processes, which
    take theirs as long as the search lasts. `bytes` are in `batches`."""

    workers: int
    seconds: float
    busiest: float
    of_ray: float
    wall: float
    batches: int
    bytes: int


class Searched(msgspec.Struct, frozen=True):
    name: str
    in_one_table: float
    shape: Shape
    runs: list[Run]


class Results(msgspec.Struct, frozen=True):
    machine: str
    runs: int
    costs: Costs
    searched: list[Searched]


def _cpu_of_all() -> float:
    """Of this process and of all that descend from it."""
    parents, used = {}, {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            fields = file.read_text(encoding="utf-8", errors="replace").rpartition(")")[2].split()
            parents[int(file.parent.name)], used[int(file.parent.name)] = int(fields[1]), sum(map(int, fields[11:13]))
    ours = {os.getpid()}
    while more := {child for child, parent in parents.items() if parent in ours} - ours:
        ours |= more
    return sum(used[one] for one in ours) / os.sysconf("SC_CLK_TCK")


def _ask(actor: Any, function: Callable[..., object], *arguments: object) -> Any:
    return actor.__ray_call__.remote(function, *arguments)


def _in_one_table(explorer: Explorer) -> tuple[Outcome, Run]:
    began = time.process_time()
    with NativeSearch(explorer, Limits()) as search:
        outcome = search.run()
    seconds = time.process_time() - began
    return outcome, Run(0, seconds, seconds, 0.0, outcome.seconds, 0, 0)


def _on_ray(explorer: Explorer, team: RayTeam) -> tuple[Outcome, Run]:
    import ray

    def used() -> list[float]:
        return list(ray.get([_ask(actor, lambda _: time.process_time()) for actor in team.actors]))

    with PartedSearch(explorer, Limits(max_depth=1), Spread(team)) as search:
        search.run()  # the workers have started and loaded the model
    before, of_all, own = used(), _cpu_of_all(), time.process_time()
    with PartedSearch(explorer, Limits(), Spread(team)) as search:
        outcome = search.run()
    each = [after - one for after, one in zip(used(), before, strict=True)]
    seconds, sent = sum(each) + time.process_time() - own, search.traffic
    of_ray = max(_cpu_of_all() - of_all - seconds, 0.0)
    return outcome, Run(len(each), seconds, max(each), of_ray, outcome.seconds, sent.batches, sent.bytes)


def _costs(sender: Any, receiver: Any) -> Costs:
    import ray

    def handed(size: int, rounds: int, each: int) -> tuple[float, float]:
        """CPU for a batch: of all, and of this process."""
        began, own = _cpu_of_all(), time.process_time()
        for _ in range(rounds):
            make = sender.__ray_call__.options(num_returns=each)
            batches = make.remote(lambda _: tuple(bytes(bytearray(size)) for _ in range(each)))
            ray.get(_ask(receiver, lambda _, *got: len(got), *batches))
        own = time.process_time() - own
        return (_cpu_of_all() - began) / rounds / each, own / rounds / each

    handed(LARGE, 2, 4)
    (small, of_leader), (large, _) = handed(SMALL, 15, 100), handed(LARGE, 20, 4)
    byte = (large - small) / (LARGE - SMALL)
    return Costs(byte, small - SMALL * byte, of_leader)


def _searched(name: str, teams: Sequence[RayTeam], runs: int) -> Searched:
    task = MODELS[name]
    protocol, _ = load(ROOT / task.spec)
    model = models_of(protocol, check_from(task.within, protocol, "row"), Options())[0]
    explorer = compiled(in_parts(emit(model, reductions_of(model, frozenset(task.reductions)))))
    searches = [partial(_in_one_table, explorer), *(partial(_on_ray, explorer, team) for team in teams)]
    measured = in_turns([(search, runs) for search in searches])
    first = measured[0][0][0]
    if any((outcome.levels, outcome.steps) != (first.levels, first.steps) for some in measured for outcome, _ in some):
        raise SystemExit(f"{name}: the searches do not come to the same counts")
    plain, *on_ray = (_median([run for _, run in some]) for some in measured)
    shape = Shape(first.levels, first.steps, 8 * explorer.emitted.layout.words, on_ray[0].seconds)
    return Searched(name, plain.seconds, shape, on_ray)


def _median(runs: list[Run]) -> Run:
    seconds = statistics.median_low(run.seconds for run in runs)
    return next(run for run in runs if run.seconds == seconds)


def measure(runs: int) -> Results:
    with connected(LOCAL, sum(WORKERS)), ExitStack() as stack:  # cores in name: all teams are there at once
        teams = [stack.enter_context(RayTeam(workers, 1)) for workers in WORKERS]
        searched = [_searched(name, teams, runs) for name in NAMES]
        return Results(machine(), runs, _costs(*teams[1].actors), searched)


def _measured(of: Results) -> str:
    titles = (
        *("model", "workers", "CPU s", "by the model", "busiest worker", "Ray's own", "wall s"),
        *("MiB sent", "by the model", "KiB a batch"),
    )
    rows = []
    for one in of.searched:
        rows.append((one.name, "-", f"{one.in_one_table:.1f}", *"-------"))
        for run in one.runs:
            copies = sum(one.shape.levels) * one.shape.state_bytes if run.workers > 1 else 0
            seconds = (run.seconds, cpu(one.shape, of.costs, run.workers), run.busiest, run.of_ray, run.wall)
            sent = (run.bytes / 2**20, (moved(one.shape, run.workers) - copies) / 2**20)
            size = f"{run.bytes / run.batches / 2**10:,.0f}" if run.batches else "-"
            rows.append(("", str(run.workers), *(f"{s:.1f}" for s in seconds), *(f"{s:,.0f}" for s in sent), size))
    return markdown_table(titles, rows)


def _promised(of: Results) -> str:
    rows = []
    for one in of.searched:
        alone = wall(one.shape, of.costs, 1, STATES)[0]
        for machines in MACHINES:
            seconds, slowest = wall(one.shape, of.costs, machines, STATES)
            name = one.name if machines == 1 else ""
            rows.append((name, str(machines), f"{seconds / 60:,.0f}", f"{alone / seconds:.1f}", slowest))
    return markdown_table(("shaped as", "machines", "minutes", "against one", "waits for"), rows)


def shown(of: Results) -> str:
    costs = (
        f"To hand a batch on costs {of.costs.batch * 1e3:.2f} ms of CPU, of which {of.costs.batch_of_leader * 1e3:.2f} "
        f"are the leader's, and {of.costs.byte * 1e9:.2f} ns a byte."
    )
    promised = f"Not measured, but computed: {STATES:,.0f} states on machines of {CORES} cores."
    runs = "One run each" if of.runs == 1 else f"Medians of {of.runs} runs"
    return f"{runs}. {of.machine}.\n\n{_measured(of)}\n{costs}\n\n{promised}\n\n{_promised(of)}"


def headline(of: Results) -> str:
    rows = [
        (
            one.name,
            f"{one.runs[0].seconds / one.in_one_table:.2f}",
            f"{(one.runs[0].seconds + one.runs[0].of_ray) / one.in_one_table:.2f}",
            f"{one.runs[1].seconds / one.runs[0].seconds:.2f}",
            f"{one.runs[1].busiest / one.runs[0].busiest:.2f}",
        )
        for one in of.searched
    ]
    titles = ("CPU", "one worker against one table", "with Ray's own", "two against one", "the busier of two")
    return f"{of.machine}.\n\n" + markdown_table(titles, rows)


def main(arguments: Sequence[str] | None = None, tell: Callable[[str], None] = print) -> int:
    """Measures or reads, and prints the tables."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="of each search")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="measure nothing: show what was saved")
    parser.add_argument("--document", action="store_true", help="put the tables into bench/results and docs")
    given = parser.parse_args(arguments)
    results = results_from(given.shown.read_text(encoding="utf-8")) if given.shown is not None else measure(given.runs)
    if given.save is not None:
        given.save.write_bytes(msgspec.json.encode(results) + b"\n")
    if given.document:
        document(COMMAND, shown(results), headline(results))
    tell(shown(results))
    return int(any(one.runs[0].seconds > GOAL * one.in_one_table for one in results.searched))


def results_from(text: str) -> Results:
    """Results that were saved as JSON."""
    return msgspec.json.decode(text, type=Results)


if __name__ == "__main__":
    sys.exit(main())
