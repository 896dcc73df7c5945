"""Shared measurement code for all benchmarks.

A whole process, including its threads, is measured by the resource usage that the kernel reports (`os.wait4`). For the
native explorer, only the search is timed, in a child process (`bench.checker.search`), just as other verifiers are
timed without their build.
"""

import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import tee
from pathlib import Path
from typing import NamedTuple

from oneleader.cli.output.status_line import LOGGED_STATUS

ROOT = Path(__file__).parents[2]
"""The root of the repository."""
ONELEADER = (sys.executable, "-m", "oneleader")


@dataclass(frozen=True)
class Measurement:
    """One run of one engine, or the medians of several."""

    engine: str
    setting: str
    version: str
    model: str
    """Sizes and bounds, as in `3 nodes, term <= 4`."""
    states: int
    cpu_seconds: float
    wall_seconds: float
    memory: int
    """Peak resident bytes of the whole process, or the amount by which the search raised them."""
    runs: int = 1
    """The number of runs that the medians summarize."""


@dataclass(frozen=True)
class Job:
    """A measurement and its number of repetitions."""

    measure: Callable[[], Measurement]
    runs: int


@dataclass(frozen=True)
class FinishedProcess:
    """A process that has ended."""

    exit_status: int
    """Negative if a signal ended the process."""
    output: str
    """Standard output and standard error, interleaved, without the periodic status of a slow command."""
    cpu_seconds: float
    wall_seconds: float
    memory: int
    """Peak resident bytes. On Linux, this is at least the parent's size when the process started."""


def run_process(
    command: Sequence[str],
    folder: Path = ROOT,
    environment: Mapping[str, str] | None = None,
    seconds: float | None = None,
) -> FinishedProcess:
    """Run a command and return its output and resource usage. Kill it after `seconds`, if given."""
    with tempfile.TemporaryFile("w+") as output:
        started = time.perf_counter()
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            cwd=folder,
            # Cache bytecode as a normal installation does, regardless of the caller's environment.
            # A repeated check must search again, unless the benchmark asks for reuse.
            env={**os.environ, "PYTHONDONTWRITEBYTECODE": "", "ONELEADER_REUSE": "0", **(environment or {})},
        )
        limit = threading.Timer(seconds, process.kill) if seconds is not None else None
        if limit is not None:
            limit.start()
        # getrusage(RUSAGE_CHILDREN) would sum all children and report only the largest one's memory.
        _, status, usage = os.wait4(process.pid, 0)
        wall = time.perf_counter() - started
        if limit is not None:
            limit.cancel()
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        return FinishedProcess(
            process.returncode,
            LOGGED_STATUS.sub("", output.read()),
            usage.ru_utime + usage.ru_stime,
            wall,
            usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024),
        )


class Timing(NamedTuple):
    """The time until a command answered, ended or was stopped. In the last two cases, `answer` is empty."""

    answer: str
    wall_seconds: float
    cpu_seconds: float


def wait_for_answer(
    command: Sequence[str],
    text: str,
    read: Callable[[str], str],
    limit_seconds: float,
    earlier: tuple[Sequence[str], str] | None = None,
) -> Timing:
    """Run a command on a spec with an empty cache, until `read` finds an answer in a line. Exit if the spec is invalid.

    An `earlier` command first runs on another version of the spec, to fill the cache. It is not timed.
    SIGTERM lets the command collect its children, whose CPU time then counts too.
    """
    with tempfile.TemporaryDirectory() as folder:
        python = {"PYTHONUNBUFFERED": "1", "PYTHONUTF8": "1", "PYTHONPATH": "", "PYTHONDONTWRITEBYTECODE": ""}
        environment = {**os.environ, **python, "ONELEADER_CACHE": f"{folder}/cache", "ONELEADER_REUSE": "1"}
        if earlier is not None:
            Path(folder, "my.elect").write_text(earlier[1], encoding="utf-8")
            subprocess.run([*earlier[0], "my.elect"], cwd=folder, env=environment, stdout=sys.__stderr__, check=True)
        Path(folder, "my.elect").write_text(text, encoding="utf-8")
        start = time.perf_counter()
        with subprocess.Popen(
            [*command, "my.elect"],
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            env=environment,
        ) as process:
            assert process.stdout is not None
            lines, output = tee(process.stdout)
            limit = threading.Timer(limit_seconds, os.kill, (process.pid, signal.SIGTERM))
            limit.start()
            try:
                answer = next(filter(None, map(read, lines)), "")
                seconds = time.perf_counter() - start
            finally:
                limit.cancel()
                os.kill(process.pid, signal.SIGTERM)
            printed = "".join(output)
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode == 2:
        sys.exit(printed)
    cpu_seconds = usage.ru_utime + usage.ru_stime
    return Timing(answer if seconds < limit_seconds else "", round(seconds, 1), round(cpu_seconds, 1))


def median_of(runs: Sequence[Measurement]) -> Measurement:
    """Summarise runs of one engine: the median of each figure."""
    return replace(
        runs[0],
        cpu_seconds=statistics.median(run.cpu_seconds for run in runs),
        wall_seconds=statistics.median(run.wall_seconds for run in runs),
        memory=int(statistics.median(run.memory for run in runs)),
        runs=len(runs),
    )


def measure_all(jobs: Sequence[Job]) -> list[Measurement]:
    """Run the jobs and return the medians of each."""
    return [median_of(results) for results in run_interleaved([(job.measure, job.runs) for job in jobs])]


def run_interleaved[ResultT](jobs: Sequence[tuple[Callable[[], ResultT], int]]) -> list[list[ResultT]]:
    """Return the results of all runs of each job. The runs are interleaved, so that noise affects all jobs alike."""
    measured: list[list[ResultT]] = [[] for _ in jobs]
    for turn in range(max((runs for _, runs in jobs), default=0)):
        for (measure, runs), results in zip(jobs, measured, strict=True):
            if turn < runs:
                results.append(measure())
    return measured


def describe_machine() -> str:
    """Describe the CPU, the operating system, Python and the C compiler."""
    system = f"{os.uname().sysname} on {os.uname().machine}"
    python = f"Python {sys.version_info.major}.{sys.version_info.minor}"
    return f"{os.cpu_count()} cores ({_describe_processor()}), {system}, {python}, {_describe_compiler()}"


def _describe_processor() -> str:
    try:
        text = Path("/proc/cpuinfo").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return os.uname().machine
    match = re.search(r"^model name\s*:\s*(.+)$", text, re.MULTILINE)
    return match[1].strip() if match else os.uname().machine


def _describe_compiler() -> str:
    try:
        process = subprocess.run([os.environ.get("CC", "cc"), "--version"], capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return "no C compiler"
    first = process.stdout.partition("\n")[0]
    match = re.search(r"(gcc|clang|cc)\b.*?(\d+\.\d+)", first, re.IGNORECASE)
    name = "clang" if "clang" in first else "gcc"
    return f"{name} {match[2]}" if match else "an unknown C compiler"
