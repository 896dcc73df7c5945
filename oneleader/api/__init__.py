"""The public Python API of Oneleader.

    from oneleader import api

    result = api.check(api.load("my.elect"))
    assert result, result.to_text()

The functions never print and never exit. A violated or undecided property is a result, not an exception. Only the
names in `__all__` are public; the submodules are shared with the command line and can change in any release."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from oneleader.addons.export.exporting import ExportResult, export
    from oneleader.addons.logs.api import LogResult, validate_logs
    from oneleader.api.checking import CheckResult, check
    from oneleader.api.comparing import CompareResult, compare
    from oneleader.api.errors import (
        CancelledError,
        CodeValidationError,
        InputError,
        MissingDependencyError,
        OneleaderError,
        TranslationError,
        UndecidedSpecError,
        UnsafeSpecError,
    )
    from oneleader.api.finding import FindResult, find
    from oneleader.api.generating import GenerateResult, generate
    from oneleader.api.loading import load, parse
    from oneleader.api.proving import ProofResult, prove
    from oneleader.api.rechecking import RecheckResult, recheck
    from oneleader.api.replaying import ReplayResult, replay_events
    from oneleader.api.results import Counterexample, Result, Run
    from oneleader.spec.diagnostics import Diagnostic, SpecError
    from oneleader.spec.protocol import Protocol

__all__ = [
    "CancelledError",
    "CheckResult",
    "CodeValidationError",
    "CompareResult",
    "Counterexample",
    "Diagnostic",
    "ExportResult",
    "FindResult",
    "GenerateResult",
    "InputError",
    "LogResult",
    "MissingDependencyError",
    "OneleaderError",
    "ProofResult",
    "Protocol",
    "RecheckResult",
    "ReplayResult",
    "Result",
    "Run",
    "SpecError",
    "TranslationError",
    "UndecidedSpecError",
    "UnsafeSpecError",
    "check",
    "compare",
    "export",
    "find",
    "generate",
    "load",
    "parse",
    "prove",
    "recheck",
    "replay_events",
    "validate_logs",
]

_NAMES_BY_MODULE = {
    "api.checking": ("CheckResult", "check"),
    "api.comparing": ("CompareResult", "compare"),
    "api.errors": (
        "CancelledError",
        "CodeValidationError",
        "InputError",
        "MissingDependencyError",
        "OneleaderError",
        "TranslationError",
        "UndecidedSpecError",
        "UnsafeSpecError",
    ),
    "addons.export.exporting": ("ExportResult", "export"),
    "api.finding": ("FindResult", "find"),
    "api.generating": ("GenerateResult", "generate"),
    "api.loading": ("load", "parse"),
    "addons.logs.api": ("LogResult", "validate_logs"),
    "api.proving": ("ProofResult", "prove"),
    "api.rechecking": ("RecheckResult", "recheck"),
    "api.replaying": ("ReplayResult", "replay_events"),
    "api.results": ("Counterexample", "Result", "Run"),
    "spec.diagnostics": ("Diagnostic", "SpecError"),
    "spec.protocol": ("Protocol",),
}

if not TYPE_CHECKING:

    def __getattr__(name):
        """Import each name on first use, so that `check` does not wait for the prover and the simulator to load."""
        for module, names in _NAMES_BY_MODULE.items():
            if name in names:
                return getattr(import_module(f"oneleader.{module}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__():
        return __all__
