"""Wrap the functions that run a solver on a script, so that they store its answers and reuse them.

The store is a folder with one file for each key, and one line for each answer. Lines are only appended, so processes
need no lock. A file's modification time is that of its last use.

Child processes load this file by its path, so it must not import the package `tests`.
"""

import hashlib
import inspect
import json
import math
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from time import monotonic, thread_time
from types import ModuleType
from typing import NamedTuple

STORE_VARIABLE = "ONELEADER_TEST_ANSWERS"
"""Names the store. Without it, the wrappers only call the solver."""
LOG_VARIABLE = "ONELEADER_TEST_ANSWERS_LOG"
"""Names a file that gets a line for each script, with `reused`, `stored` or `discarded` and the solver's CPU time."""

KEY_HEX_DIGITS = 24
FULL_CORE_SHARE = 0.8
"""The share of its limit that a query must have spent on a core for a timeout to count, as in the prover."""
UNDECIDED_WORDS = ("unknown", "timeout", "canceled", "interrupted", "out of memory")


class Answer(NamedTuple):
    """A solver's output, and the range of time limits for which it stands."""

    min_seconds: float
    max_seconds: float
    output: str


def judge_run(output: str, limit: float, wall_seconds: float, cpu_seconds: float) -> Answer | None:
    """Return what a run shows about an idle machine, or None if it shows nothing.

    The solvers' limits count wall time, so a timeout stands only for the CPU time that the query really got. All the
    time that a script spent waiting for a core is deducted from its undecided queries.
    """
    lines = output.splitlines()
    undecided = sum(_is_undecided(line) for line in lines)
    if wall_seconds < limit:
        # No limit was reached. Only cvc5 tells a query that it gave up from one that was interrupted.
        is_final = undecided == lines.count("unknown (INCOMPLETE)")
    else:
        is_final = not undecided and "sat" not in lines  # Z3 can print `sat` if it times out at the wrong moment.
    if is_final:
        return Answer(min(round(cpu_seconds, 2), limit), math.inf, output)
    granted = limit - max(wall_seconds - cpu_seconds, 0) / max(undecided, 1)
    if wall_seconds < limit or granted <= 0:
        return None
    return Answer(0, round(granted / FULL_CORE_SHARE, 4), output)


def _is_undecided(line: str) -> bool:
    """Ignore cores and values, because they can contain any name from the spec."""
    is_error = line.startswith(("(error", "error"))
    return line.startswith(UNDECIDED_WORDS) or (is_error and any(word in line for word in UNDECIDED_WORDS))


def read_answers(path: Path) -> list[Answer]:
    """Return the answers in a file, oldest first. Skip a line that a killed process has left incomplete."""
    answers = []
    with suppress(OSError):
        for line in path.read_bytes().splitlines():
            with suppress(ValueError, TypeError):
                answers.append(Answer(*json.loads(line)))
    return answers


def add_answer(path: Path, answer: Answer) -> None:
    _append(path, "\n" + json.dumps(answer))


def _append(path: Path, text: str) -> None:
    with suppress(OSError), path.open("ab", buffering=0) as file:
        file.write(text.encode())


def _log(event: str, cpu_seconds: float) -> None:
    if log := os.environ.get(LOG_VARIABLE):
        _append(Path(log), f"{event} {cpu_seconds:.4f}\n")


def _measure_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def recall(
    query: str,
    limit: float,
    solve: Callable[[], str],
    was_interrupted: Callable[[], bool] = bool,
    measure_other_cpu: Callable[[], float] = float,
) -> str:
    """Return the newest stored output for a query and a time limit, or else call `solve`."""
    if not (directory := os.environ.get(STORE_VARIABLE)):
        return solve()
    path = Path(directory, hashlib.sha256(query.encode()).hexdigest()[:KEY_HEX_DIGITS])
    for known in reversed(read_answers(path)):
        if known.min_seconds <= limit <= known.max_seconds:
            with suppress(OSError):
                os.utime(path)
            _log("reused", 0)
            return known.output
    started, cpu_started = monotonic(), thread_time() + measure_other_cpu()
    output = solve()
    cpu_seconds = thread_time() + measure_other_cpu() - cpu_started
    answer = None if was_interrupted() else judge_run(output, limit, monotonic() - started, cpu_seconds)
    if answer is not None:
        add_answer(path, answer)
    _log("discarded" if answer is None else "stored", cpu_seconds)
    return output


def wrap_solvers(solvers: ModuleType) -> None:
    """Install the wrappers in the prover's module `solvers`, unless it has them already."""
    run_z3, run_cvc5 = solvers._run_z3, solvers._run_cvc5

    def was_interrupted() -> bool:
        return solvers._thread.stopped is not None and solvers._thread.stopped.is_set()

    def recall_z3(text: str, seconds: float, reuses_context: bool = False) -> str:
        query = f"{solvers.z3_version()}\n{text}"
        return recall(query, seconds, lambda: run_z3(text, seconds, reuses_context), was_interrupted)

    def recall_cvc5(text: str, options: dict[str, str], seconds: float) -> tuple[list[str], bytes]:
        if "produce-proofs" in options:  # Proofs are too large to keep.
            return run_cvc5(text, options, seconds)
        query = f"{solvers.cvc5_version()}\n{json.dumps(options)}\n{text}"
        output = recall(
            query,
            seconds,
            lambda: "\n".join(map(_escape, run_cvc5(text, options, seconds)[0])),
            measure_other_cpu=_measure_children,
        )
        return [json.loads(f'"{line}"') for line in output.splitlines()], b""

    if run_z3.__name__ != recall_z3.__name__:
        solvers._run_z3, solvers._run_cvc5 = recall_z3, recall_cvc5
        solvers.cvc5_answers = _recall_decided(solvers)


def _recall_decided(solvers: ModuleType) -> Callable[[str, float], list[str]]:
    """Wrap `cvc5_answers`. Which of its brief attempts time out depends on the load, but a decided result does not."""
    solve, run_cvc5 = solvers.cvc5_answers, solvers._run_cvc5
    source = inspect.getsource(solve)

    def recall_answers(text: str, seconds: float) -> list[str]:
        if not (directory := os.environ.get(STORE_VARIABLE)) or solvers._run_cvc5 is not run_cvc5:
            return solve(text, seconds)
        # With the source in the key, a stored result cannot hide a new fault in that function.
        query = f"{solvers.cvc5_version()}\n{source}\n{solvers.CVC5_STRATEGIES}\n{seconds}\n{text}"
        path = Path(directory, hashlib.sha256(query.encode()).hexdigest()[:KEY_HEX_DIGITS])
        if known := read_answers(path):
            with suppress(OSError):
                os.utime(path)
            _log("reused", 0)
            return known[-1].output.splitlines()
        answers = solve(text, seconds)
        if set(answers) <= {"sat", "unsat"}:
            add_answer(path, Answer(0, math.inf, "\n".join(answers)))
        return answers

    return recall_answers


def _escape(answer: str) -> str:
    """Put an answer on one line. An error message can have several."""
    return json.dumps(answer)[1:-1]
