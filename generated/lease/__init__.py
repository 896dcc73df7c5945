"""lease: A lease (a lock that expires) with fencing tokens.

Generated from lease.elect by Oneleader."""

from typing import Any

from oneleader.runtime.config import ConfigError
from oneleader.runtime.election import BaseAsyncElection, BaseElection
from oneleader.runtime.node import Node, NodeFailedError
from oneleader.runtime.process import Process
from oneleader.runtime.term import Term
from oneleader.runtime.threads import Leading

from . import client, lock_service, storage

__all__ = ["AsyncElection", "ConfigError", "Election", "Leading", "Node", "NodeFailedError", "Term"]

_PROCESSES: dict[str, Process[Any, Any]] = {
    "client": client.PROCESS,
    "lock_service": lock_service.PROCESS,
    "storage": storage.PROCESS,
}


class AsyncElection(BaseAsyncElection):
    """Run a node in the current event loop, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES


class Election(BaseElection):
    """Run a node in a background thread, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
