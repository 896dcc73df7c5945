"""Oneleader: a model checker, prover and code generator for leader election.

This module exports the API for electing a leader in an application. Each name is imported on first use, so an
application does not load the checker, whose API is in `oneleader.api`."""

import importlib
import time
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from oneleader.generated.production import AsyncElection as AsyncElection
    from oneleader.generated.production import Election as Election
    from oneleader.locks.claim_client import ClaimLostError as ClaimLostError
    from oneleader.locks.claim_client import ClockSkewError as ClockSkewError
    from oneleader.locks.jobs import Claim as Claim
    from oneleader.locks.jobs import JobSkippedError as JobSkippedError
    from oneleader.locks.jobs import Once as Once
    from oneleader.locks.jobs import Skip as Skip
    from oneleader.locks.lock import Lease as Lease
    from oneleader.locks.lock import Lock as Lock
    from oneleader.locks.lock import LockLostError as LockLostError
    from oneleader.runtime.configuration.reading import ConfigError as ConfigError
    from oneleader.runtime.coordination.service import RejectedError as RejectedError
    from oneleader.runtime.coordination.service import UnavailableError as UnavailableError
    from oneleader.runtime.hosting.threads import Leading as Leading
    from oneleader.runtime.node.api import Node as Node
    from oneleader.runtime.node.api import NodeFailedError as NodeFailedError
    from oneleader.runtime.node.api import NotParticipatingError as NotParticipatingError
    from oneleader.runtime.node.api import Snapshot as Snapshot
    from oneleader.runtime.node.term import Term as Term
    from oneleader.runtime.transport.tls import TlsFiles as TlsFiles

__version__ = "0.11.0"

IMPORT_TIME = time.time()
"""A source file that has changed since this time may differ from the code that is running."""

_EXPORTS = {
    "AsyncElection": "oneleader.generated.production",
    "Claim": "oneleader.locks.jobs",
    "ClaimLostError": "oneleader.locks.claim_client",
    "ClockSkewError": "oneleader.locks.claim_client",
    "ConfigError": "oneleader.runtime.configuration.reading",
    "Election": "oneleader.generated.production",
    "JobSkippedError": "oneleader.locks.jobs",
    "Leading": "oneleader.runtime.hosting.threads",
    "Lease": "oneleader.locks.lock",
    "Lock": "oneleader.locks.lock",
    "LockLostError": "oneleader.locks.lock",
    "Node": "oneleader.runtime.node.api",
    "NodeFailedError": "oneleader.runtime.node.api",
    "NotParticipatingError": "oneleader.runtime.node.api",
    "Once": "oneleader.locks.jobs",
    "RejectedError": "oneleader.runtime.coordination.service",
    "Skip": "oneleader.locks.jobs",
    "Snapshot": "oneleader.runtime.node.api",
    "Term": "oneleader.runtime.node.term",
    "TlsFiles": "oneleader.runtime.transport.tls",
    "UnavailableError": "oneleader.runtime.coordination.service",
}
"""The module that defines each exported name. Type checkers read the imports above, so list every name in both."""

CORE_PACKAGES = ("spec", "modelcheck", "codegen", "generated", "runtime")
"""The subpackages that are top-level directories of the repository. A wheel has them inside this package."""

_repository = Path(__file__).parent.parent
if (_repository / "pyproject.toml").is_file() and (_repository / "spec" / "protocol.py").is_file():
    __path__.append(str(_repository))

if not TYPE_CHECKING:  # A visible `__getattr__` would make type checkers accept misspelled names.

    def __getattr__(name: str) -> object:
        if name not in _EXPORTS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        globals()[name] = value = getattr(importlib.import_module(_EXPORTS[name]), name)
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *_EXPORTS})


def format_install_command(requirement: str) -> str:
    """Return the command that installs a missing dependency, which works however Oneleader itself was installed."""
    return f"pip install '{requirement}'" if "[" in requirement else f"pip install {requirement}"
