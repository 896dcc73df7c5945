"""Measure one search of the native explorer in a separate process.

python -m bench.checker.search '{"spec": "spec/protocols/raft.elect", "within": "3 nodes, term <= 2"}'
"""

import json
import resource
import sys
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from bench.support.measure import ROOT, run_process
from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import NativeSearch, compile_model, compile_tiered
from oneleader.modelcheck.native.bindings.shard import add_sharding
from oneleader.modelcheck.native.compilation.build import build_target
from oneleader.modelcheck.native.compilation.tiers import plan_tiers
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from oneleader.spec.typechecking.overrides import check_from, parse_faults
from oneleader.spec.typechecking.typecheck import load


class SearchError(Exception):
    """The search process did not return a result."""


@dataclass(frozen=True)
class Task:
    """A search to run. `reductions` are names from `modelcheck.analysis.reductions`. A limit of 0 means no limit."""

    spec: str
    within: str
    faults: str | None = None
    """None selects the spec's own faults."""
    reductions: tuple[str, ...] = tuple(sorted(ALL))
    threads: int = 1
    memory_bytes: int = 0
    disk: str | None = None
    """The directory to spill to when memory runs out."""


@dataclass(frozen=True)
class SearchResult:
    """The result and the cost of a search."""

    status: str
    states: int
    steps: int
    depth: int
    cpu_seconds: float
    wall_seconds: float
    memory: int
    """Bytes by which the search raised the peak of the process."""
    packed_bytes: int
    """The size of one state in the table."""
    moved: int = 0
    """Bytes read from and written to files. This is available only on Linux."""


def search(task: Task, environment: Mapping[str, str] | None = None) -> SearchResult:
    """Run a search in a child process. Raises SearchError if it fails."""
    command = [sys.executable, "-m", "bench.checker.search", json.dumps(asdict(task))]
    done = run_process(command, environment=environment)
    if done.exit_status != 0:
        raise SearchError(f"{task.spec}, {task.within}: status {done.exit_status}\n{done.output[-2000:]}")
    return SearchResult(**json.loads(done.output))


def search_here(task: Task) -> SearchResult:
    """Run a search in this process. It continues after a violation, so that the whole state space is measured."""
    protocol, _ = load(ROOT / task.spec)
    faults = parse_faults(task.faults, protocol, "--faults") if task.faults is not None else None
    model = build_models(protocol, check_from(task.within, protocol, "--within"), Options(faults=faults))[0]
    emitted = emit(model, compute_reductions(model, frozenset(task.reductions)))
    if task.disk is None:
        build_target(plan_tiers(emitted.program)[-1].target)  # the build to which a long search switches
    native = compile_tiered(emitted) if task.disk is None else compile_model(add_sharding(emitted))
    limits = Limits(task.threads, task.memory_bytes, stop_at_violation=False)
    resident = _reset_peak()
    moved, before, started = _io_bytes(), _cpu_seconds(), time.perf_counter()
    if task.disk is None:
        with NativeSearch(native, limits) as running:
            outcome = running.run()
    else:
        with (
            LocalPool(task.threads) as team,
            ShardedSearch(native, limits, Distribution(team, Path(task.disk))) as parted,
        ):
            outcome = parted.run()
    wall, cpu = time.perf_counter() - started, _cpu_seconds() - before
    return SearchResult(
        outcome.status.name.lower(),
        outcome.states,
        outcome.steps,
        outcome.depth,
        cpu,
        wall,
        max(_peak_bytes() - resident, 0),
        native.emitted.layout.words * 8,
        _io_bytes() - moved,
    )


def _io_bytes() -> int:
    try:
        lines = Path("/proc/self/io").read_text(encoding="ascii").splitlines()
    except OSError:
        return 0
    return sum(int(line.split()[1]) for line in lines if line.startswith(("rchar", "wchar")))


def _cpu_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_SELF)
    return used.ru_utime + used.ru_stime


def _reset_peak() -> int:
    """Reset the peak memory counter (Linux only), and return the current resident bytes."""
    try:
        Path("/proc/self/clear_refs").write_text("5", encoding="ascii")
    except OSError:
        return _peak_bytes()
    return _read_status_bytes("VmRSS") or _peak_bytes()


def _peak_bytes() -> int:
    """Return the peak resident memory in bytes."""
    reported = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    return _read_status_bytes("VmHWM") or reported


def _read_status_bytes(name: str) -> int | None:
    """Return a field of /proc/self/status in bytes, or None if it is unavailable."""
    try:
        text = Path("/proc/self/status").read_text(encoding="ascii", errors="replace")
    except OSError:
        return None
    lines: list[list[Any]] = [line.split() for line in text.splitlines()]
    return next((int(words[1]) * 1024 for words in lines if words[:1] == [f"{name}:"]), None)


def main() -> None:
    """Run the task that the JSON argument describes, and print the result as JSON."""
    fields = json.loads(sys.argv[1])
    if "reductions" in fields:
        fields["reductions"] = tuple(fields["reductions"])
    print(json.dumps(asdict(search_here(Task(**fields)))))


if __name__ == "__main__":
    main()
