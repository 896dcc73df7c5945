"""The base classes of `AsyncElection` and `Election`, which a generated package exports for its own protocol."""

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar, Self

from oneleader.runtime.base.loop_calls import await_in_loop, call_in_loop, require_loop
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.configuration.sources import ConfigSource
from oneleader.runtime.hosting.supervision.service import AsyncService, await_work, is_async
from oneleader.runtime.hosting.supervision.standby import NodeRunner, SimulatedConfig
from oneleader.runtime.hosting.supervision.work_backoff import WorkBackoff
from oneleader.runtime.hosting.threads import Election, check_not_forked
from oneleader.runtime.node.api import Node
from oneleader.runtime.node.application.errors import NodeFailedError, NotParticipatingError
from oneleader.runtime.node.application.register import Entry
from oneleader.runtime.node.application.snapshots import PlainSnapshot, Snapshot, refuse_awaitable
from oneleader.runtime.node.leadership.progress import validate_limit
from oneleader.runtime.node.term import Term
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.register.errors import NotLeaderError, OutcomeUnknownError, RegisterError


class BaseAsyncInputs:
    """The inputs of an `AsyncElection`. A generated subclass adds a typed method for each."""

    def __init__(self, submit: Callable[[str, Sequence[object]], Awaitable[bool]]) -> None:
        self._submit = submit

    async def __call__(self, name: str, *arguments: object) -> bool:
        """Take the step of an input or action, wait until it is on disk, and return whether its guard was true.

        Raises:
            ValueError: The spec has no such input, or it does not accept the arguments. Nothing was changed.
            NotParticipatingError: The node takes no steps at present, or is overloaded. Nothing was changed.
            NodeFailedError: The node or its disk stopped during the call, so the step may or may not be stored.
        """
        return await self._submit(name, arguments)


class BaseInputs:
    """The inputs of an `Election`. A generated subclass adds a typed method for each."""

    def __init__(self, submit: Callable[[str, Sequence[object]], bool]) -> None:
        self._submit = submit

    def __call__(self, name: str, *arguments: object) -> bool:
        """Call an input or action as `BaseAsyncInputs` does, but block the calling thread."""
        return self._submit(name, arguments)


class _ElectionInterface[OutputsT]:
    """What both kinds of election have in common."""

    processes: ClassVar[Mapping[str, Process[Any, Any]]]
    outputs_type: type[OutputsT]

    def _configure(self, config: ConfigSource, node: str | None) -> None:
        self._simulated = config if isinstance(config, SimulatedConfig) else None
        self.settings = load_settings(self._simulated.document if self._simulated else config, self.processes, node)

    def _create_runner(self) -> NodeRunner:
        if self._simulated is not None:
            return self._simulated.create_runner(self.settings)
        return NodeRunner(self.settings, self.processes[self.settings.me.kind], stands_by=True)

    def snapshot(self) -> Snapshot[OutputsT]:
        """Return the latest snapshot. Raise `NotParticipatingError` if the node does not run in this process."""
        if (latest := self._get_runner().snapshots.latest) is None:
            raise self._describe_absence()
        return self._add_types(latest)

    def confirm_restored(self, /, **values: object) -> bool:
        """Call `Node.confirm_restored`. Raise `NotParticipatingError` if the node does not run in this process."""
        return self._get_node().confirm_restored(**values)

    def _get_runner(self) -> NodeRunner:
        raise NotImplementedError

    def _get_node(self) -> Node:
        if (node := self._get_runner().node) is None:
            raise self._describe_absence()
        return node

    @contextlib.contextmanager
    def _use_register(self, interruption: type[RegisterError]) -> Iterator[Node]:
        """Provide the node, and raise `interruption` if its event loop stops during the `with` block."""
        try:
            node = self._get_node()
        except NotParticipatingError as error:
            raise NotLeaderError(str(error)) from None
        try:
            yield node
        except RuntimeError as error:
            raise interruption(f"{self.settings.me} was closed during the call") from error

    def _describe_absence(self) -> NotParticipatingError:
        return NotParticipatingError(f"{self.settings.me} is not running in this process")

    def _add_types(self, plain: PlainSnapshot) -> Snapshot[OutputsT]:
        fields: dict[str, Any] = vars(plain) | {"outputs": self.outputs_type(**plain.outputs)}
        return Snapshot(**fields)


class BaseAsyncElection[AsyncInputsT: BaseAsyncInputs, OutputsT](_ElectionInterface[OutputsT]):
    """A node that runs in the current event loop during an `async with` block.

    If another process already runs the node, this one stands by, and takes the node over when the other one exits.

    Args:
        config: The path of a TOML file, or a mapping with the same keys. By default, environment variables are read.
        node: The name of this node, which overrides the configuration.

    Raises:
        ConfigError: The configuration is invalid.
    """

    inputs_type: type[AsyncInputsT]

    def __init__(self, config: ConfigSource = None, *, node: str | None = None) -> None:
        self._configure(config, node)
        self._runner: NodeRunner | None = None
        self._pid: int | None = None
        self._stack = contextlib.AsyncExitStack()
        self._backoff = WorkBackoff()

    @cached_property
    def inputs(self) -> AsyncInputsT:
        """The inputs of the spec, as methods."""
        return self.inputs_type(self._submit)

    async def __aenter__(self) -> Self:
        check_not_forked(self._pid)
        if self._runner is not None:
            raise RuntimeError("this election is already open")
        self._runner = self._create_runner()
        self._pid = os.getpid()
        try:
            await self._stack.enter_async_context(self._runner.open())
        except BaseException:
            self._runner = self._pid = None
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._runner is not None:
            require_loop(self._runner.loop, "close it")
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

    def lead(self, work: Callable[[int], Awaitable[object]]) -> AsyncService:
        """Return a service that opens this election, and awaits `work(token)` at each leadership.

        Use the service with `async with`, or call its method `run`. `work` is cancelled when the leadership ends. If it
        returns or fails, the node hands over, and campaigns again later.
        """
        if not is_async(work):
            raise TypeError(
                "expected an `async def` function, or a `functools.partial` of one; to run a plain function in a "
                "thread, use `Election`"
            )

        async def serve(stopping: asyncio.Event) -> None:
            async for term in self.leadership():
                term.warns, term.ends_first, term.is_repeated = False, True, True
                with contextlib.suppress(Exception):  # The node logs it.
                    async with term as token:
                        await await_work(work, token)
                if stopping.is_set():
                    return

        return AsyncService(serve, self)

    def report_progress(self, *, within: float) -> None:
        """Call `Node.report_progress`, unless this process is standing by."""
        validate_limit(within)
        if (node := self.node) is not None:
            node.report_progress(within=within)

    async def watch(self) -> AsyncIterator[Snapshot[OutputsT]]:
        """Yield the current snapshot, and then the latest one whenever it has changed, until the election is closed.

        Raises:
            NodeFailedError: The node has stopped permanently.
        """
        async with contextlib.aclosing(self._get_runner().snapshots.watch_async()) as snapshots:
            async for snapshot in snapshots:
                yield self._add_types(snapshot)

    async def wait_for(self, condition: Callable[[Snapshot[OutputsT]], object] = bool) -> Snapshot[OutputsT]:
        """Wait until the node takes part and its snapshot meets `condition`, and return that snapshot.

        Raises:
            NodeFailedError: The node has stopped permanently, or the election was closed.
        """
        async with contextlib.aclosing(self._get_runner().snapshots.watch_async()) as snapshots:
            async for plain in snapshots:
                if plain.unavailable is None and refuse_awaitable(condition(snapshot := self._add_types(plain))):
                    return snapshot
        raise NodeFailedError(f"{self.settings.me} was closed")

    async def read(self, token: int | None) -> Entry:
        """Return the current entry of the spec's register, such as `Entry(version=3, value=1200)`.

        Args:
            token: The fencing token of the leadership to which the call belongs.

        Raises:
            NotLeaderError: The node does not lead with `token`.
            ValueError: The spec has no register.
        """
        with self._use_register(NotLeaderError) as node:
            return await node.await_call(lambda: node.register.read(token))

    async def write(self, token: int | None, *values: object, version: int | None = None) -> int:
        """Write the spec's register, and return the new version once a quorum has stored it.

        Args:
            token: The fencing token of the leadership to which the call belongs.
            *values: The new content, which is one number in `production_register`.
            version: If given, write only if this is the current version.

        Raises:
            RefusedError: Nothing was written. This is a `NotLeaderError` if the node does not lead with `token`.
            OutcomeUnknownError: The leadership ended during the write, which may or may not be committed.
            ValueError: The values are invalid, or the spec has no register.
        """
        with self._use_register(OutcomeUnknownError) as node:
            return await node.await_call(lambda: node.register.write(token, values, version))

    def _get_runner(self) -> NodeRunner:
        check_not_forked(self._pid)
        if (runner := self._runner) is None:
            raise NotParticipatingError("this election is not open; use it inside `async with election:`")
        return runner

    async def _submit(self, name: str, arguments: Sequence[object]) -> bool:
        node = self._get_node()
        node.prepare_input()
        return await await_in_loop(node.loop, lambda: node.exchange.call(name, arguments))


class BaseElection[InputsT: BaseInputs, OutputsT](Election, _ElectionInterface[OutputsT]):
    """A node that runs in a background thread. It is configured and stands by as `BaseAsyncElection` does."""

    inputs_type: type[InputsT]

    def __init__(self, config: ConfigSource = None, *, node: str | None = None) -> None:
        self._configure(config, node)
        super().__init__(self.settings, self.processes[self.settings.me.kind])

    def _build_runner(self, process: Process[Any, Any]) -> NodeRunner:
        self.settings = self._settings  # These allow for the delays of a thread.
        return self._create_runner()

    @cached_property
    def inputs(self) -> InputsT:
        """The inputs of the spec, as methods."""
        return self.inputs_type(self._submit)

    def watch(self) -> Iterator[Snapshot[OutputsT]]:
        """Yield snapshots as `BaseAsyncElection.watch` does, but block the calling thread."""
        self._refuse_own_thread()
        return map(self._add_types, self._get_runner().snapshots.watch())

    def wait_for(
        self, condition: Callable[[Snapshot[OutputsT]], object] = bool, timeout: float | None = None
    ) -> Snapshot[OutputsT]:
        """Wait as `BaseAsyncElection.wait_for` does, but raise `TimeoutError` after `timeout` seconds."""
        self._refuse_own_thread()
        for plain in self._get_runner().snapshots.watch(timeout):
            if plain.unavailable is None and refuse_awaitable(condition(snapshot := self._add_types(plain))):
                return snapshot
        raise NodeFailedError(f"{self.settings.me} was closed")

    def read(self, token: int | None) -> Entry:
        """Read the register as `BaseAsyncElection.read` does, but block the calling thread."""
        self._refuse_own_thread()
        with self._use_register(NotLeaderError) as node:
            return node.block_on_call(lambda: node.register.read(token))

    def write(self, token: int | None, *values: object, version: int | None = None) -> int:
        """Write the register as `BaseAsyncElection.write` does, but block the calling thread."""
        self._refuse_own_thread()
        with self._use_register(OutcomeUnknownError) as node:
            return node.block_on_call(lambda: node.register.write(token, values, version))

    def _get_runner(self) -> NodeRunner:
        check_not_forked(self._pid)
        if self._thread is None:
            raise NotParticipatingError("this election was not started; use it inside `with election:`")
        return self._runner

    def _submit(self, name: str, arguments: Sequence[object]) -> bool:
        self._refuse_own_thread()
        node = self._get_node()
        node.prepare_input()
        try:
            stored = call_in_loop(node.loop, lambda: node.exchange.submit(name, arguments))
        except RuntimeError:
            self._get_node()  # Another thread may have closed the election.
            raise
        return stored.result()
