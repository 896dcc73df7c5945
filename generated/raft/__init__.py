"""raft: Leader election of the Raft consensus algorithm (Ongaro and Ousterhout 2014, section 5.2).

Generated from raft.elect by Oneleader."""

from typing import Any

from oneleader.runtime.config import ConfigError
from oneleader.runtime.election import BaseAsyncElection, BaseElection
from oneleader.runtime.node import Node, NodeFailedError
from oneleader.runtime.process import Process
from oneleader.runtime.term import Term
from oneleader.runtime.threads import Leading

from . import node

__all__ = ["AsyncElection", "ConfigError", "Election", "Leading", "Node", "NodeFailedError", "Term"]

_PROCESSES: dict[str, Process[Any, Any]] = {"node": node.PROCESS}


class AsyncElection(BaseAsyncElection):
    """Run a node in the current event loop, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES


class Election(BaseElection):
    """Run a node in a background thread, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
