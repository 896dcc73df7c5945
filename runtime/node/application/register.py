"""Read and write a register on behalf of one leadership, by means of the input `write` and the output `committed`."""

import asyncio
import contextlib
import math
from collections.abc import Callable, Mapping, Sequence
from types import SimpleNamespace
from typing import Any, Final, Protocol

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.node.application.errors import NodeFailedError, NotParticipatingError
from oneleader.runtime.node.application.exchange import Exchange
from oneleader.runtime.node.application.snapshots import SnapshotFeed
from oneleader.runtime.protocol.register.errors import NotLeaderError, OutcomeUnknownError, RefusedError, RegisterError
from oneleader.runtime.protocol.register.layout import COMMITTED, WRITE, Layout, describe_missing_register, find_layout
from oneleader.runtime.replica.input_arguments import number_processes
from oneleader.runtime.replica.lease.mode import Exclusivity
from oneleader.runtime.replica.replica import Replica

RECHECK_SECONDS: Final = 1.0
"""A waiting call looks at the token this often, even if no snapshot reports a change."""
DISK_RECHECK_SECONDS: Final = 0.05
"""The same for a write that waits for the disk, which can take longer than the leadership lasts."""
QUORUM_RECHECK_SECONDS: Final = 0.001
"""The same for a read that waits for acknowledgements, which change no snapshot."""


class Entry(SimpleNamespace):
    """A committed entry. It has the attribute `version`, and one for each field of the content, such as `value`."""

    version: int


class RegisterNode(Protocol):
    """The part of `Node` that its register uses."""

    settings: Settings
    replica: Replica
    exchange: Exchange
    feeds: list[SnapshotFeed]

    def describe_exclusivity(self) -> Exclusivity | None: ...

    def token(self) -> int | None: ...

    def check_leadership(self) -> None: ...


class Register:
    """The reads and writes of one node. Use it only from the node's event loop."""

    def __init__(self, node: RegisterNode) -> None:
        self._node, self._layout = node, find_layout(node.replica.process)
        self._turn = asyncio.Lock()
        """The spec allows one uncommitted write, so the others wait in the order of their arrival."""

    @property
    def layout(self) -> Layout:
        """The names of the register's parts. Raises `ValueError` if the spec has no register."""
        if self._layout is None:
            raise ValueError(describe_missing_register(self._node.replica.process.protocol))
        return self._layout

    async def read(self, token: int | None) -> Entry:
        """Implement `AsyncElection.read`."""
        fields = ("version", *self.layout.fields)
        outputs = await self._wait_while_leading(token, lambda _: True)
        if (exclusivity := self._node.describe_exclusivity()) is None or not exclusivity.in_force:
            await self._confirm_leadership(token)
        return Entry(**{field: outputs[f"{COMMITTED}_{field}"] for field in fields})

    async def write(self, token: int | None, values: Sequence[object], version: int | None) -> int:
        """Implement `AsyncElection.write`."""
        node, parameters = self._node, self.layout.parameters
        if len(values) != len(parameters):
            raise ValueError(
                f"expected {len(parameters)} value(s) to write ({', '.join(parameters)}), got {len(values)}"
            )
        arguments = (0 if version is None else version, *values)
        names = node.settings.me, *node.settings.addresses
        number_processes(node.replica.process, WRITE, arguments, names, hidden_count=1 if version is None else 0)
        async with self._turn:
            while True:
                await self._wait_while_leading(token, lambda committed: committed == self._get_stored_version())
                current = self._get_stored_version()
                if version not in (None, current):
                    raise RefusedError(f"nothing was written, because the version is {current} instead of {version}")
                if await self._propose(token, current, values):
                    break
                if self._node.token() == token and self._get_stored_version() == current:
                    raise RefusedError(f"nothing was written, because the guard of `{WRITE}` is false")
            await self._wait_for_commit(token, current + 1)
        return current + 1

    async def _confirm_leadership(self, token: int | None) -> None:
        """Wait until a quorum acknowledges a new message, which shows that no successor had been elected until now."""
        replica = self._node.replica
        asked_at = math.nextafter(
            replica.clock.time(), math.inf
        )  # A coarse clock gives earlier messages the same time.
        replica.hasten_heartbeat()
        while self._node.token() == token:
            if replica.heard_since(asked_at):
                return
            await asyncio.sleep(QUORUM_RECHECK_SECONDS)
        raise await self._prepare_refusal(token)

    def _get_stored_version(self) -> int:
        version: int = getattr(self._node.replica.state, f"{self.layout.stored}_version")
        return version

    async def _propose(self, token: int | None, version: int, values: Sequence[object]) -> bool:
        """Return whether the node has stored the write. An input can be held back until a later term, so check then."""
        node, has_ended = self._node, asyncio.Event()
        try:
            result = node.exchange.submit(WRITE, (version, *values), lambda: node.token() == token)
            result.add_done_callback(lambda _: has_ended.set())
            while not result.done():
                if node.token() != token:
                    raise await self._prepare_unknown_outcome()
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(DISK_RECHECK_SECONDS):
                        await has_ended.wait()
            return result.result()
        except NotParticipatingError as error:
            raise await self._prepare(NotLeaderError(str(error))) from None
        except NodeFailedError as error:
            raise await self._prepare(OutcomeUnknownError(str(error))) from None

    async def _wait_for_commit(self, token: int | None, version: int) -> None:
        """Wait until the leader with `token` has committed `version`, which counts even if it leads no longer."""
        async with contextlib.aclosing(self._node.feeds[0].watch_async(RECHECK_SECONDS)) as snapshots:
            async for snapshot in snapshots:
                outputs = snapshot.outputs
                if self._is_committed_with(token, outputs) and outputs[f"{COMMITTED}_version"] >= version:
                    return
                if self._node.token() != token:
                    break
        raise await self._prepare_unknown_outcome()

    async def _wait_while_leading(self, token: int | None, accepts: Callable[[int], bool]) -> Mapping[str, Any]:
        """Return the outputs once the leader with `token` has committed a version that it `accepts`."""
        if token is not None and self._node.token() == token:
            async with contextlib.aclosing(self._node.feeds[0].watch_async(RECHECK_SECONDS)) as snapshots:
                async for snapshot in snapshots:
                    outputs = snapshot.outputs
                    if self._node.token() != token:
                        break
                    if self._is_committed_with(token, outputs) and accepts(outputs[f"{COMMITTED}_version"]):
                        return outputs
        raise await self._prepare_refusal(token)

    def _is_committed_with(self, token: int | None, outputs: Mapping[str, Any]) -> bool:
        term: int = outputs[f"{COMMITTED}_term"]
        return term + self._node.replica.token_offset == token

    async def _prepare_refusal(self, token: int | None) -> RegisterError:
        detail = "" if token is None else f" with token {token}"
        return await self._prepare(NotLeaderError(f"{self._node.settings.me} is not the leader{detail}"))

    async def _prepare_unknown_outcome(self) -> RegisterError:
        me = self._node.settings.me
        return await self._prepare(
            OutcomeUnknownError(f"the write may or may not be committed, because {me} lost its leadership")
        )

    async def _prepare(self, error: RegisterError) -> RegisterError:
        """Return `error` once a lost leadership has cancelled its blocks, which end by that instead of an error."""
        self._node.check_leadership()
        await asyncio.sleep(0)
        return error
