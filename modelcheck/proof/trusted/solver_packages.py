"""Import the solvers' packages, and tell the user what to install if one is missing or does not start."""

from collections.abc import Callable
from functools import cache
from importlib import import_module
from traceback import walk_tb
from typing import Any, NamedTuple

from oneleader import format_install_command
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.base.signals import defer_interrupts


class _Package(NamedTuple):
    """A solver's module, a version that is known to work, and a function that tries the module's interface."""

    module: str
    tested_version: str
    start: Callable[[Any], object]


def _start_pysat(solvers: Any) -> None:
    solvers.MainThread.check()
    solvers.Solver(name="glucose4").delete()


PACKAGES = {
    "cvc5": _Package("cvc5", "1.5.0", lambda cvc5: cvc5.InputParser(cvc5.Solver(cvc5.TermManager()))),
    "python-sat": _Package("pysat.solvers", "1.9.dev29", _start_pysat),
    "z3-solver": _Package("z3", "5.5.0.0", lambda z3: (z3.get_version_string(), z3.Z3_eval_smtlib2_string)),
}


class MissingSolverError(Exception):
    """A solver is not installed, or it fails to start with the message `failure`."""

    def __init__(self, package: str, failure: str = "") -> None:
        super().__init__(package, failure)  # Keep the arguments unchanged, so that the exception can be unpickled.

    def __str__(self) -> str:
        package, failure = self.args
        if not failure:
            return f"{package} is not installed, but is required: {format_install_command(package)}"
        version = PACKAGES[package].tested_version
        command = f"pip install --prefer-binary --force-reinstall '{package}<={version}'"
        return f"{package} failed to start ({failure}). Version {version} is known to work: {command}"


def import_solver(package: str) -> Any:
    """Return the module of a solver that starts. Raises MissingSolverError."""
    name = PACKAGES[package].module
    try:
        module = import_module(name)
        _start_once(package, module)
    except (*STOP_ERRORS, MemoryError):
        raise
    except Exception as error:
        is_missing = isinstance(error, ModuleNotFoundError) and error.name in (name, name.partition(".")[0])
        raise MissingSolverError(package, "" if is_missing else str(error)) from error
    return module


@cache
def _start_once(package: str, module: Any) -> None:
    with defer_interrupts():  # The finalizer of a half-built solver would print a traceback.
        PACKAGES[package].start(module)


def find_unusable_solver(error: Exception) -> MissingSolverError | None:
    """Return the explanation of an unexpected error, if it comes from a solver that does not start."""
    if isinstance(error, MissingSolverError):
        return error
    origins = {frame.f_globals.get("__name__", "").partition(".")[0] for frame, _ in walk_tb(error.__traceback__)}
    try:
        for name, package in PACKAGES.items():
            if package.module.partition(".")[0] in origins:
                import_solver(name)
    except MissingSolverError as problem:
        return problem
    return None
