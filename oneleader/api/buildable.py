"""Find out quickly whether a spec yields a package whose nodes start, before any search or proof."""

from collections.abc import Mapping
from typing import Any

from oneleader.api.errors import InputError
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.configuration.durations import TimerConflictError
from oneleader.runtime.configuration.reading import ConfigError
from oneleader.runtime.configuration.timing import check_defaults
from oneleader.runtime.protocol.process import Process
from oneleader.spec.analysis.upgrade import SpecChange
from oneleader.spec.protocol import Protocol


def require_buildable(protocol: Protocol, change: SpecChange | None = None) -> list[str]:
    """Return the warnings that every node of the spec logs at startup, unless its configuration overrides the timers.

    Args:
        protocol: The spec.
        change: The upgrade to this spec that the package has to support, if any.

    Raises:
        InputError: Code generation does not support the spec or the upgrade, or the nodes would refuse to start.
    """
    try:
        modules = generate_package(protocol, follows=None if change is None else (change, True))
    except UnsupportedConstructError as problem:
        raise InputError(f"{protocol.source.name}: code generation does not support {problem}") from None
    with load_modules(protocol, {module.name: module.text for module in modules}) as loaded:
        return _check_startup(protocol, {kind: module.PROCESS for kind, module in loaded.items()})


def _check_startup(protocol: Protocol, processes: Mapping[str, Process[Any, Any]]) -> list[str]:
    try:
        return check_defaults(processes)
    except TimerConflictError as conflict:
        line = next(timer.span.line for kind in protocol.kinds for timer in kind.timers if timer.name == conflict.timer)
        raise InputError(
            f"{protocol.source.name}:{line}: a node would refuse to start: {conflict.problem}. Change the durations "
            "in the spec"
        ) from None
    except ConfigError as problem:
        raise InputError(f"{protocol.source.name}: a node would refuse to start: {problem}") from None
