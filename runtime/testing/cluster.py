"""The base classes of `Cluster` and `AsyncCluster`, which a generated package exports from its module `testing`."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, ClassVar, Self

from oneleader.runtime.protocol.process import Process
from oneleader.runtime.testing.nodes import Machine
from oneleader.runtime.testing.operations import run_async, run_blocking
from oneleader.runtime.testing.simulation import Simulation


class _Nodes:
    """Real nodes on a simulated network. Their time passes only while the test waits through the cluster.

    Args:
        nodes: The number of nodes, or their names.
        settings: Further configuration keys for all nodes, such as `given` or `timers`.
        timeout: The real seconds after which a wait raises `TimeoutError` with the state of each node.
    """

    processes: ClassVar[Mapping[str, Process[Any, Any]]]

    def __init__(
        self, nodes: int | Sequence[str] = 3, settings: Mapping[str, Any] | None = None, *, timeout: float = 10.0
    ) -> None:
        if isinstance(nodes, int) and len(self.processes) == 1:
            nodes = [f"{kind}{number + 1}" for kind in self.processes for number in range(nodes)]
        if isinstance(nodes, int | str) or not nodes:
            raise ValueError(f"nodes: expected a list of names, such as {[f'{kind}1' for kind in self.processes]}")
        self.names = tuple(nodes)
        self._settings, self._timeout = settings or {}, timeout
        self._running: Simulation | None = None

    def config(self, name: str) -> Mapping[str, Any]:
        """Return the configuration with which an `AsyncElection` or an `Election` uses a node of this cluster."""
        return self._simulation.create_config(name)

    @property
    def _simulation(self) -> Simulation:
        if self._running is None:
            raise RuntimeError("this cluster is not open; use it as a context manager")
        return self._running

    def _open(self) -> Self:
        if self._running is not None:
            raise RuntimeError("this cluster is already open")
        self._running = Simulation(self.processes, self.names, self._settings, self._timeout)
        return self

    def _close(self) -> None:
        self._simulation.close()
        self._running = None


class BaseCluster(_Nodes):
    """A cluster whose methods block, for a service that runs in other threads than its test."""

    def __enter__(self) -> Self:
        return self._open()

    def __exit__(self, *_: object) -> None:
        self._close()

    def elect(self, name: str) -> int:
        """Make a node the leader, by steps that the spec allows, and return its fencing token."""
        return run_blocking(self._simulation.elect(name))

    def wait_for_leader(self) -> str:
        """Let time pass until all nodes that are not down, paused or isolated have one leader, and return its name."""
        return run_blocking(self._simulation.wait_for_leader())

    def wait_until[Result](self, condition: Callable[[], Result | None]) -> Result:
        """Let time pass until `condition` returns a true value, and return that."""
        return run_blocking(self._simulation.wait_until(condition, "the condition"))

    def advance(self, seconds: float) -> None:
        """Let some time pass for the nodes. The application's own clock is not affected."""
        run_blocking(self._simulation.advance(seconds))

    def isolate(self, name: str) -> None:
        """Cut a node off from all others."""
        run_blocking(self._simulation.change(name, Machine.isolate))

    def heal(self) -> None:
        """End all isolation."""
        self._simulation.heal()

    def pause(self, name: str) -> None:
        """Freeze a node and its clock. Its application keeps running, and keeps any token that it has."""
        run_blocking(self._simulation.change(name, Machine.pause))

    def resume(self, name: str) -> None:
        """Let a paused node notice how much time has passed."""
        run_blocking(self._simulation.change(name, Machine.resume))

    def crash(self, name: str) -> None:
        """Stop a node without a hand-over, and cancel its leadership blocks."""
        run_blocking(self._simulation.change(name, Machine.crash))

    def restart(self, name: str) -> None:
        """Start a node from its disk, after crashing it if it is running."""
        run_blocking(self._simulation.change(name, Machine.restart))

    def slow_disk(self, name: str, seconds: float) -> None:
        """Let each write of a node take this long, so that its inputs return only while time passes. 0 undoes that."""
        run_blocking(self._simulation.slow_disk(name, seconds))

    def lose_disk(self, name: str) -> None:
        """Crash a node and erase its state. `restart` then starts it with an empty disk."""
        run_blocking(self._simulation.change(name, Machine.lose_disk))


class BaseAsyncCluster(_Nodes):
    """A cluster whose methods are awaited, for a service that shares the event loop of its test."""

    async def __aenter__(self) -> Self:
        return self._open()

    async def __aexit__(self, *_: object) -> None:
        self._close()

    async def elect(self, name: str) -> int:
        """Make a node the leader, by steps that the spec allows, and return its fencing token."""
        return await run_async(self._simulation.elect(name))

    async def wait_for_leader(self) -> str:
        """Let time pass until all nodes that are not down, paused or isolated have one leader, and return its name."""
        return await run_async(self._simulation.wait_for_leader())

    async def wait_until[Result](self, condition: Callable[[], Result | None]) -> Result:
        """Let time pass until `condition` returns a true value, and return that."""
        return await run_async(self._simulation.wait_until(condition, "the condition"))

    async def advance(self, seconds: float) -> None:
        """Let some time pass for the nodes. The application's own clock is not affected."""
        await run_async(self._simulation.advance(seconds))

    async def isolate(self, name: str) -> None:
        """Cut a node off from all others."""
        await run_async(self._simulation.change(name, Machine.isolate))

    async def heal(self) -> None:
        """End all isolation."""
        self._simulation.heal()

    async def pause(self, name: str) -> None:
        """Freeze a node and its clock. Its application keeps running, and keeps any token that it has."""
        await run_async(self._simulation.change(name, Machine.pause))

    async def resume(self, name: str) -> None:
        """Let a paused node notice how much time has passed."""
        await run_async(self._simulation.change(name, Machine.resume))

    async def crash(self, name: str) -> None:
        """Stop a node without a hand-over, and cancel its leadership blocks."""
        await run_async(self._simulation.change(name, Machine.crash))

    async def restart(self, name: str) -> None:
        """Start a node from its disk, after crashing it if it is running."""
        await run_async(self._simulation.change(name, Machine.restart))

    async def slow_disk(self, name: str, seconds: float) -> None:
        """Let each write of a node take this long, so that its inputs return only while time passes. 0 undoes that."""
        await run_async(self._simulation.slow_disk(name, seconds))

    async def lose_disk(self, name: str) -> None:
        """Crash a node and erase its state. `restart` then starts it with an empty disk."""
        await run_async(self._simulation.change(name, Machine.lose_disk))
