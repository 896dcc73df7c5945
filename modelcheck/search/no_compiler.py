"""Limits for a check that falls back to the Python engine because no C compiler works.

That engine explores a few thousand states a second, without reductions, so it would never finish most checks. The
limits count states, so that the verdict is the same on every machine. A time limit or `--engine python` replaces them.
"""

from collections.abc import Iterable

from oneleader import format_install_command
from oneleader.modelcheck.evidence.outcome import Outcome, Status
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.native.compilation.build import (
    CompilationError,
    CompilerNotFoundError,
    build,
    find_compilers,
    get_requested_compiler,
)
from oneleader.modelcheck.native.errors import BuildError
from oneleader.modelcheck.search.verdict import Exploration, PythonLimit
from oneleader.modelcheck.semantics.model import Model

MAX_STATES = 30_000
MAX_STATES_FOR_LIVENESS = 1_000
"""A liveness check raises the bounds and crashes nodes, and takes about ten times as long as the safety search."""


def describe_fallback(problem: BuildError) -> str:
    """Explain why the Python engine is used, what it leaves out, and how to get the native engine."""
    return (
        f"using the slower Python engine: {problem}. By default it skips sizes once it has explored {MAX_STATES:,} "
        f"states in all, and liveness properties above {MAX_STATES_FOR_LIVENESS:,} states; {_suggest_fix(problem)}"
    )


def diagnose_compiler() -> str | None:
    """Return why C code cannot be compiled and how to fix that, or None if it can."""
    try:
        build("int probe;")
    except BuildError as problem:
        return f"{problem}; {_suggest_fix(problem)}"
    return None


def _suggest_fix(problem: BuildError) -> str:
    fix = f"install gcc or clang, or ziglang: {format_install_command('ziglang')}"
    if isinstance(problem, CompilationError) and problem.is_disk_full:
        fix = "free some disk space, or set ONELEADER_CACHE to a directory on another disk"
    elif requested := get_requested_compiler():
        fix = f"set {requested[0]} to a working C compiler, or unset it and {fix}"
    elif isinstance(problem, CompilationError):
        fix = f"set CC to a working C compiler, or {fix}"
    return fix


def count_python_states(explorations: Iterable[Exploration]) -> int:
    outcomes = (exploration.outcome for exploration in explorations if exploration.engine == "python")
    return sum(outcome.states for outcome in outcomes if outcome is not None)


def compute_state_limit(used_states: int) -> int:
    """Return the limit of the next search. All searches of a command share `MAX_STATES`, but small ones always run."""
    return max(MAX_STATES - used_states, MAX_STATES_FOR_LIVENESS)


def has_compiler() -> bool:
    try:
        find_compilers()
    except CompilerNotFoundError:
        return False
    return True


def sort_by_size(models: list[Model]) -> list[Model]:
    """Sort models by their number of processes. Those that only support a proof stay last."""
    return sorted(models, key=lambda model: (model.for_proofs, sum(model.sizes)))


def find_reached_limit(model: Model, outcome: Outcome, used_states: int) -> PythonLimit | None:
    """Return why a model is left undecided after a limited safety search, or None if the limits do not affect it."""
    if outcome.status is Status.DEPTH and outcome.states > compute_state_limit(used_states):
        return PythonLimit.STATES
    if outcome.status is Status.EXHAUSTED and outcome.states > MAX_STATES_FOR_LIVENESS and liveness_properties(model):
        return PythonLimit.LIVENESS_STATES
    return None


def describe_limit(limit: PythonLimit) -> str:
    purpose = " to check liveness" if limit is PythonLimit.LIVENESS_STATES else ""
    next_step = "use a C compiler, or pass --engine python to search without this limit"
    return f"too many states for the Python engine{purpose}; {next_step}"
