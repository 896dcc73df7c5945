"""Run one process of a generated protocol on a real network, disk and clock. This is the API for applications.

    async with open_node(settings, PROCESS) as node:
        async for term in node.leadership():
            async with term as token:
                ...  # We are the leader. Cancelled when leadership is lost.

The lease layer keeps two blocks from running at once, unless a process is paused or a block ends too late. A paused
leader only learns that it was deposed when it resumes, so send the fencing token with every write, and have the
receiver reject older tokens (see `runtime.fencing`).
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from typing import Any

from oneleader.runtime.base.loop_calls import await_in_loop, awaits_in_loop, block_on_loop, require_loop, runs_in_loop
from oneleader.runtime.cluster.address_reload import read_members
from oneleader.runtime.cluster.rejoin.rejoiner import RejoinStatus
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.node.application.errors import NodeFailedError as NodeFailedError
from oneleader.runtime.node.application.errors import NotParticipatingError as NotParticipatingError
from oneleader.runtime.node.application.snapshots import Snapshot as Snapshot
from oneleader.runtime.node.leadership.blocks import find_first_cleanup
from oneleader.runtime.node.leadership.change_notifier import Changed
from oneleader.runtime.node.leadership.progress import validate_limit
from oneleader.runtime.node.lifecycle.connecting import tls_files as tls_files
from oneleader.runtime.node.lifecycle.host import Host
from oneleader.runtime.node.lifecycle.node_core import NodeCore
from oneleader.runtime.node.lifecycle.opening import assemble_node
from oneleader.runtime.node.observability.readiness import Readiness, assess_readiness
from oneleader.runtime.node.observability.state_display import display_state
from oneleader.runtime.node.observability.status import Status as Status
from oneleader.runtime.node.term import Term as Term
from oneleader.runtime.persistence.disk_watch import HANG_SECONDS
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.replica.step_down import CannotStepDownError as CannotStepDownError


class Node(NodeCore):
    """A running node. Create it with `open_node`. Its application API works from any thread, except `leadership`."""

    async def leadership(self, ends_process_after: float | None = None) -> AsyncIterator[Term]:
        """Yield a `Term` each time this node becomes leader, for as long as the node is open.

        If an exception ends a leadership block or the calling task, the node logs it. The node then stays out of
        leadership until the application waits for the next term.

        Args:
            ends_process_after: If given, exit the process when a leadership block is still running this many seconds
                after leadership was lost.

        Raises:
            NodeFailedError: The node has stopped permanently.
        """
        require_loop(self.loop, "wait for leadership")
        self.withdrawal.watch_current_task(self.report_exception)
        while True:
            while self.get_work_token() is None:
                await self.changed()
            term = Term(self, ends_process_after, self.get_work_token)
            yield term
            # The term was kept, or other blocks use it. A lease that lapsed and was renewed needs a new block instead.
            while self.token() == term.token and not term.is_lost:
                await self.changed()

    def report_progress(self, *, within: float) -> None:
        """Report that the leader's work is making progress. The next report is due in `within` seconds.

        The first call turns the watchdog on, and each later leadership starts with the latest limit. If a report is
        late, the node leaves the leadership to any healthy peer, until the work has ended or reports again.

        Raises:
            ValueError: `within` is not a positive number.
        """
        validate_limit(within)
        self.loop.call_soon_threadsafe(self.progress.report, within)

    def on_change(self, callback: Changed) -> None:
        """Register a callback for when this node gains leadership, loses it, or gets a new token.

        Args:
            callback: Called in the event loop with the new fencing token, or with None if leadership was lost.
        """
        self._notifier.callbacks.append(callback)

    @runs_in_loop
    def ask(self, name: str, *arguments: Any) -> bool:
        """Invoke one of the protocol's inputs or actions.

        If the step changes a durable variable, this blocks until the change is on disk, because the caller may rely on
        it. It returns sooner if a leadership block on this event loop has to end, or if the disk hangs. The write then
        goes on in the background.

        Args:
            name: Name of the input or action in the spec.
            *arguments: Its arguments.

        Returns:
            True if the step was enabled and was taken.

        Raises:
            ValueError: The protocol does not accept these arguments.
        """
        self.prepare_input()
        self.exchange.queue.flush()
        replica = self.replica
        store_count = replica.store_count
        if not replica.ask(name, *arguments):
            return False
        if replica.store_count != store_count:
            self.disk.block_until_written(min(find_first_cleanup(self.loop), self.loop.time() + HANG_SECONDS))
        return replica.failure is None

    @runs_in_loop
    def confirm_restored(self, /, **values: object) -> bool:
        """Confirm that the data of a node that has lost its state is restored, and let the node rejoin.

        The node stores the values before it takes another step. If it stops before it has rejoined, confirm again.

        Args:
            **values: The value of each variable in `status().unrestored`, in the form that `status().state` has. They
                must include everything that the node had acknowledged before the loss.

        Returns:
            True if the node is now rejoining or has rejoined by itself, and False if it was not waiting for values.
            A register whose peers then contradict the values discards them, and lists them as `unrestored` again.

        Raises:
            ValueError: A variable is missing or unknown, or a value is invalid. Nothing was changed.
        """
        is_rejoining = self.admission is not None and self.admission.confirm_restored(values)
        self.exchange.publish()
        return is_rejoining

    def status(self) -> Status:
        """Return a snapshot of this node's state, connections and message counts."""
        process = self.replica.process
        return Status(
            process.protocol,
            process.spec_sha256,
            self.settings.config.cluster,
            str(self.settings.me),
            self.token(),
            display_state(process, self.replica.stored.latest.state, self._list_names()),
            {str(name): self.transport.connected(name) for name in self.settings.peers},
            dict(self.replica.counts.sent),
            dict(self.replica.counts.received),
            self.explain_failure(),
            time.monotonic() - self._started_at,
            process.spec[0],
            self.announcer.leader(),
            self.announcer.leaders.change,
            len(self.terms.overdue),
            self.transport.certificate,
            exclusive=self.describe_exclusivity(),
            rejoining=self.describe_rejoining(),
            readiness=self.assess_readiness(),
            unrestored=self._list_unrestored(),
            scope=None if process.scope is None else process.scope.describe(process.kinds),
        )

    def assess_readiness(self) -> Readiness:
        """Return whether this node can vote and grant and knows of a leader, and if not, why and for how long."""
        return assess_readiness(self, self.disk.monitor.explain_unfitness(self.disk.measure_current_write()))

    def describe_rejoining(self) -> RejoinStatus | None:
        """Return what this node needs in order to rejoin or to found the cluster, or None if it waits for neither."""
        if self.rejoiner is not None:
            return self.rejoiner.describe()
        return None if self.admission is None else self.admission.describe_wait()

    def explain_failure(self) -> str | None:
        """Return why this node cannot become the leader, or None if it can."""
        failure = self.replica.failure
        return (self.tasks.explain_failure() or self.withdrawal.reason) if failure is None else str(failure)

    @property
    def overdue_block_count(self) -> int:
        """The number of leadership blocks that kept running long after they were cancelled."""
        return self.terms.overdue_total

    def led_seconds(self) -> float:
        """Return the total time for which this node has had confirmed leadership, in seconds."""
        self._led.update(self.loop.time(), self.replica.leads_until())
        return self._led.seconds

    @runs_in_loop
    def reload(self) -> None:
        """Reload the TLS certificates.

        Raises:
            TlsFilesError: The new files are unusable. The old certificates stay in use.
            ValueError: The node does not use TLS.
        """
        self.transport.reload()

    @runs_in_loop
    def reload_addresses(self, members: Mapping[str, str] | None = None) -> None:
        """Dial the peers at new addresses, without a restart.

        Args:
            members: A table like `[members]`. By default, it is read from the node's configuration file.

        Raises:
            ConfigError: The table is invalid, has other fixed members, or moves this node. Nothing was changed.
        """
        if self.reloader is None:
            raise ConfigError("members: a client of a lock service has no members")
        self.reloader.reload(read_members(self.settings) if members is None else members)

    @awaits_in_loop
    async def failed(self) -> None:
        """Wait until the node fails, and then raise `NodeFailedError`."""
        await asyncio.shield(self._failed)

    async def await_call[Result](self, start: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        """Await a call that needs the peers, from any event loop. A test cluster lets time pass meanwhile."""
        return await await_in_loop(self.loop, start)

    def block_on_call[Result](self, start: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        """Do what `await_call` does, but block the calling thread."""
        return block_on_loop(self.loop, start)


@contextlib.asynccontextmanager
async def open_node(
    settings: Settings,
    process: Process[Any, Any],
    recording: contextlib.AbstractContextManager[Callable[[TakenStep], None]] | None = None,
    service: LockService | None = None,
    *,
    has_services: bool = False,
    reopens: Node | None = None,
    creates_state: bool = True,
    host: Host | None = None,
    create_node: Callable[..., Node] = Node,
) -> AsyncIterator[Node]:
    """Run a node for the duration of an `async with` block.

    On exit, a leader hands over, and waits for its leadership blocks to end before it lets its successor act.

    Args:
        settings: The validated configuration.
        process: The generated process type to run.
        recording: A context manager that yields a callback for each step. It stays entered while the node runs.
        service: A lock service for a lease client to use instead of the one at the configured address.
        has_services: Whether the caller serves `http` and `locks`. If not, a warning says that they have no effect.
        reopens: A closed node with the same settings, which runs again instead of a new one.
        creates_state: False if the node has run before, so that a missing state file is an error.
        host: The simulated machine of a test cluster.
        create_node: The constructor of a subclass of `Node`.

    Yields:
        The running node.

    Raises:
        ForeignStateError: The state file does not belong to this node.
        StorageError: The state file cannot be read or written.
        OSError: The node cannot listen on its address or cannot record its trace.
        TlsFilesError: The certificate, key or CA file is unusable.
        InsecureAddressError: A non-local address is used without TLS, and `insecure` is not set.
    """
    async with assemble_node(
        settings,
        process,
        recording,
        service,
        host or Host(),
        create_node,
        reopens,
        has_services=has_services,
        creates_state=creates_state,
    ) as node:
        yield node
