"""The exceptions of the API, and the validation that raises them."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from functools import wraps
from threading import Event

from oneleader.api.results import Counterexample
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol

RUNTIME_TYPES: dict[str, type | tuple[type, ...]] = {
    "Protocol": Protocol,
    "Event": Event,
    "str": str,
    "int": int,
    "float": (int, float),
}
"""The annotations that `public` checks. The functions validate their other arguments themselves."""


class OneleaderError(Exception):
    """The base class of the API's exceptions, except for `SpecError`."""


class InputError(OneleaderError, ValueError):
    """An argument is invalid, or the operation does not support the spec. The command line exits with status 2.

    Attributes:
        argument: The name of the offending argument, or None if the problem is not in one argument.
        message: The description of the problem, without the argument's name.
    """

    def __init__(self, message: str, argument: str | None = None) -> None:
        super().__init__(message if argument is None else f"{argument}: {message}")
        self.argument = argument
        self.message = message


class UnsafeSpecError(OneleaderError):
    """`generate` has found a violation in the spec, and has written nothing. The command line exits with status 1.

    Attributes:
        counterexample: The run, or None if the violation has none, as with code that never runs.
    """

    def __init__(self, message: str, counterexample: Counterexample | None = None) -> None:
        super().__init__(message)
        self.counterexample = counterexample


class UndecidedSpecError(OneleaderError):
    """`generate` could neither prove nor check the spec, and has written nothing. The command line exits with 3."""


class MissingDependencyError(OneleaderError):
    """A solver is not installed. The message names the extra to install. The command line exits with status 3."""


class CancelledError(OneleaderError):
    """The `cancel` event of a call was set. The call has ended its workers and removed its temporary files."""


class TranslationError(OneleaderError):
    """Oneleader has translated the spec into something that means something else, so there is no verdict.

    This is a bug in Oneleader. The message shows the line, the state and both values. The command line exits with
    status 3.
    """


class CodeValidationError(OneleaderError):
    """The generated code could not be proved equivalent to the spec. The command line exits with status 1.

    Attributes:
        differences: One description for each step that differs.
    """

    def __init__(self, differences: tuple[str, ...]) -> None:
        super().__init__("the generated code could not be proved equivalent to the spec")
        self.differences = differences


def require_positive(argument: str, seconds: float | None) -> None:
    """Raise InputError unless a time limit is absent or greater than zero."""
    if seconds is not None and not seconds > 0:
        raise InputError("expected more than 0 seconds", argument)


def make_run(progress: Callable[[str], None], jobs: int | None = None, cancel: Event | None = None) -> RunContext:
    """Return the context of one call of the API. Raises InputError."""
    if jobs is not None and jobs < 1:
        raise InputError("expected 1 or more", "jobs")
    return RunContext(cancellation=cancel, jobs=jobs or DEFAULT_RUN.jobs, report=progress)


def require_child_processes() -> None:
    """Raise OneleaderError if this process is not allowed to start workers."""
    from multiprocessing import current_process  # slow to import, and `check` does not need it

    if current_process().daemon:
        raise OneleaderError(
            "this function starts worker processes, which a worker of multiprocessing.Pool cannot do; "
            "use concurrent.futures.ProcessPoolExecutor instead"
        )


def public[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Make a function of the API reject arguments of the wrong type, and convert the exceptions of the core."""
    signature = inspect.signature(function, annotation_format=Format.STRING)

    @wraps(function)
    def call(*args: P.args, **kwargs: P.kwargs) -> R:
        for name, value in signature.bind(*args, **kwargs).arguments.items():
            annotation = signature.parameters[name].annotation
            expected = RUNTIME_TYPES.get(annotation.removesuffix(" | None"), object)
            if not isinstance(value, expected) and not (value is None and annotation.endswith(" | None")):
                hint = "; pass the result of `load` or `parse`" if expected is Protocol else ""
                raise InputError(f"expected {annotation}, not {type(value).__name__}{hint}", name)
        try:
            return function(*args, **kwargs)
        except KeyboardInterrupt:
            if isinstance(cancel := kwargs.get("cancel"), Event) and cancel.is_set():
                raise CancelledError(f"{function.__name__} was cancelled") from None
            raise
        except SourceMismatchError as problem:
            raise TranslationError(str(problem)) from None
        except SpecError as problem:
            name = problem.source.name
            lines = (
                f"{name}:{diagnostic.span.line}:{diagnostic.span.column}: {diagnostic.code} {diagnostic.message}"
                + (f"; {diagnostic.help}" if diagnostic.help else "")
                for diagnostic in problem.diagnostics
            )
            problem.args = ("\n".join(lines),)
            raise

    return call
