"""The base classes of `AsyncElection` and `Election`, which a generated package exports for its own protocol."""

from __future__ import annotations

import contextlib
import os
from collections.abc import AsyncIterator, Mapping
from typing import Any, ClassVar, Self

from oneleader.runtime.config import load_settings
from oneleader.runtime.configuration.sources import ConfigSource
from oneleader.runtime.node import Node
from oneleader.runtime.process import Process
from oneleader.runtime.supervision.standby import NodeRunner
from oneleader.runtime.supervision.work_backoff import WorkBackoff
from oneleader.runtime.term import Term
from oneleader.runtime.threads import Election, check_not_forked


class BaseAsyncElection:
    """A node that runs in the current event loop during an `async with` block.

    If another process already runs the node, this one stands by, and takes the node over when the other one exits.

    Args:
        config: The path of a TOML file, or a mapping with the same keys. By default, environment variables are read.
        node: The name of this node, which overrides the configuration.

    Raises:
        ConfigError: The configuration is invalid.
    """

    processes: ClassVar[Mapping[str, Process[Any, Any]]]

    def __init__(self, config: ConfigSource = None, *, node: str | None = None) -> None:
        self.settings = load_settings(config, self.processes, node)
        self._runner: NodeRunner | None = None
        self._pid: int | None = None
        self._stack = contextlib.AsyncExitStack()
        self._backoff = WorkBackoff()

    async def __aenter__(self) -> Self:
        check_not_forked(self._pid)
        if self._runner is not None:
            raise RuntimeError("this election is already open")
        self._runner = NodeRunner(self.settings, self.processes[self.settings.me.kind], stands_by=True)
        self._pid = os.getpid()
        try:
            await self._stack.enter_async_context(self._runner.open())
        except BaseException:
            self._runner = self._pid = None
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self._stack.aclose()
        finally:
            self._runner = self._pid = None

    @property
    def node(self) -> Node | None:
        """The node, or None if this process is standing by or the election is not open."""
        check_not_forked(self._pid)
        return None if self._runner is None else self._runner.node

    def token(self) -> int | None:
        """Return the fencing token if this process is the leader right now, otherwise None."""
        return None if (node := self.node) is None else node.token()

    def leadership(
        self, ends_process_after: float | None = None, *, raise_on_disk_error: bool = False
    ) -> AsyncIterator[Term]:
        """Yield a `Term` each time this process becomes the leader, as `Node.leadership` does.

        If the work fails repeatedly, the node pauses for up to five seconds before it campaigns again. After a
        disk error, this waits until the disk works again, or with `raise_on_disk_error`, raises `NodeFailedError`.
        """
        check_not_forked(self._pid)
        if self._runner is None:
            raise RuntimeError("this election is not open; use it inside `async with election:`")
        return self._backoff.leadership(self._runner, ends_process_after, raise_on_disk_error=raise_on_disk_error)


class BaseElection(Election):
    """A node that runs in a background thread. It is configured and stands by as `BaseAsyncElection` does."""

    processes: ClassVar[Mapping[str, Process[Any, Any]]]
    _stands_by = True

    def __init__(self, config: ConfigSource = None, *, node: str | None = None) -> None:
        self.settings = load_settings(config, self.processes, node)
        super().__init__(self.settings, self.processes[self.settings.me.kind])
