"""raft: Leader election of the Raft consensus algorithm (Ongaro and Ousterhout 2014, section 5.2).

Generated from raft.elect by Oneleader."""

from dataclasses import dataclass
from typing import Any

from oneleader.runtime.configuration.reading import ConfigError
from oneleader.runtime.hosting.election import BaseAsyncElection, BaseAsyncInputs, BaseElection, BaseInputs
from oneleader.runtime.hosting.threads import Leading
from oneleader.runtime.node.api import Node, NodeFailedError, NotParticipatingError, Snapshot
from oneleader.runtime.node.term import Term
from oneleader.runtime.protocol.process import Process

from . import node

__all__ = [
    "AsyncElection",
    "ConfigError",
    "Election",
    "Leading",
    "Node",
    "NodeFailedError",
    "NotParticipatingError",
    "Outputs",
    "Snapshot",
    "Term",
]

_PROCESSES: dict[str, Process[Any, Any]] = {"node": node.PROCESS}


@dataclass(frozen=True, kw_only=True)
class Outputs:
    """The variables that the spec marks with `output`. A process appears as its name."""


class AsyncInputs(BaseAsyncInputs):
    """The inputs of the spec. Each returns whether its guard was true, once its step is on disk."""


class Inputs(BaseInputs):
    """The inputs of the spec. Each returns whether its guard was true, once its step is on disk."""


class AsyncElection(BaseAsyncElection[AsyncInputs, Outputs]):
    """Run a node in the current event loop, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
    inputs_type = AsyncInputs
    outputs_type = Outputs


class Election(BaseElection[Inputs, Outputs]):
    """Run a node in a background thread, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
    inputs_type = Inputs
    outputs_type = Outputs
