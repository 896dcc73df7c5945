"""lease: A lease (a lock that expires) with fencing tokens.

Generated from lease.elect by Oneleader."""

from dataclasses import dataclass
from typing import Any

from oneleader.runtime.configuration.reading import ConfigError
from oneleader.runtime.hosting.election import BaseAsyncElection, BaseAsyncInputs, BaseElection, BaseInputs
from oneleader.runtime.hosting.threads import Leading
from oneleader.runtime.node.api import Node, NodeFailedError, NotParticipatingError, Snapshot
from oneleader.runtime.node.term import Term
from oneleader.runtime.protocol.process import Process

from . import client, lock_service, storage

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

_PROCESSES: dict[str, Process[Any, Any]] = {
    "client": client.PROCESS,
    "lock_service": lock_service.PROCESS,
    "storage": storage.PROCESS,
}


@dataclass(frozen=True, kw_only=True)
class Outputs:
    """The variables that the spec marks with `output`. A process appears as its name."""


class AsyncInputs(BaseAsyncInputs):
    """The inputs of the spec. Each returns whether its guard was true, once its step is on disk."""

    async def give_up(self) -> bool:
        return await self("give_up")

    async def save(self) -> bool:
        return await self("save")


class Inputs(BaseInputs):
    """The inputs of the spec. Each returns whether its guard was true, once its step is on disk."""

    def give_up(self) -> bool:
        return self("give_up")

    def save(self) -> bool:
        return self("save")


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
