"""TCP proxies to the user's own server, one per copy.

Bytes are forwarded unchanged. Data that a fault holds back is delivered later, as TCP does after a network recovers.
"""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from oneleader.addons.fault_injection.detect_client import CAPTURE_BYTES, detect_lease
from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.listeners import CHUNK_BYTES, Endpoint, LaunchSettings
from oneleader.addons.fault_injection.model_faults import TimedModel
from oneleader.spec.immutable import immutable

POLL_INTERVAL_SECONDS = 0.01
"""The poll interval in seconds while data is held back."""
LEASE_TOLERANCE_FACTOR = 1.5
"""The factor by which a requested lease may differ from `--lease` without a warning, since servers clamp leases."""


@immutable
class ServerAddress:
    """The address of the server that the user named. The proxies connect to no other."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"{f'[{self.host}]' if ':' in self.host else self.host}:{self.port}"


@immutable
class ExternalServer:
    """The user's own server."""

    address: ServerAddress
    lease: float | None = None
    """The lease duration that the user specified, in seconds."""
    timed_model: Callable[[bytes, float], TimedModel | None] = lambda _heard, _lease: None
    """Returns the model of the elector for its initial traffic and lease duration, or None if it is unknown."""
    spec: str = ""
    """The spec that the user named."""
    relays: list[Relay] = field(default_factory=list, compare=False)

    def create_endpoint(self) -> Endpoint:
        self.relays.append(Relay(address=self.address))
        return self.relays[-1]

    @property
    def captured(self) -> bytes:
        """The first bytes that the copies sent."""
        return b"".join(relay.captured for relay in self.relays)

    def build_launch_settings(self, front: Endpoint, command: tuple[str, ...], folder: Path) -> LaunchSettings:
        """Substitute the proxy's address for `{server}` and its port for `{port}` in the command."""
        address = f"127.0.0.1:{front.port}"
        port = str(front.port)
        whole = tuple(word.replace("{server}", address).replace("{port}", port) for word in command)
        return LaunchSettings(whole, {"ONELEADER_SERVER": address})

    def get_lease_seconds(self) -> float | None:
        return self.lease or detect_lease(self.captured)

    def warn_of_lease_mismatch(self) -> str:
        """Return a warning if the requested lease differs from the specified one, or else an empty string."""
        asked = detect_lease(self.captured)
        if (
            self.lease is None
            or asked is None
            or 1 / LEASE_TOLERANCE_FACTOR < asked / self.lease < LEASE_TOLERANCE_FACTOR
        ):
            return ""
        return f"the program requests a lease of {asked:g} s, but --lease is {self.lease:g} s"

    def delete(self) -> None:
        raise AssertionError("no schedule of connections deletes anything")


@dataclass(kw_only=True)
class Relay(Endpoint):
    address: ServerAddress
    unreachable: str = ""
    """The reason why connecting to the server failed."""
    captured: bytes = b""
    """The first bytes that this copy sent."""
    asked: asyncio.Event = field(default_factory=asyncio.Event)
    """Set by the first request after `wait_for_request` is called."""
    _awaits: bool = False

    async def wait_for_request(self) -> None:
        """Wait for the program's next request, and hold back its reply and all later requests until `resume`."""
        self.asked.clear()
        self.active_faults.append(FaultKind.LATE)
        self._awaits = True
        await self.asked.wait()

    def resume(self) -> None:
        self._awaits = False
        for kind in (FaultKind.LATE, *([FaultKind.MUTE] if self.asked.is_set() else [])):
            self.active_faults.remove(kind)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.requests += 1
        early = await self._wait_out_partition(reader)
        if early is None:
            return
        try:
            from_server, to_server = await asyncio.open_connection(self.address.host, self.address.port)
        except OSError as problem:
            self.unreachable = str(problem)
            return
        self._record_forwarded(early)
        to_server.write(early)
        self.writers.add(to_server)
        try:
            async with asyncio.TaskGroup() as both:
                both.create_task(self._forward(reader, to_server, (FaultKind.SILENT, FaultKind.MUTE)))
                both.create_task(self._forward(from_server, writer, (FaultKind.SILENT, FaultKind.LATE)))
        except* OSError:
            pass
        finally:
            self.writers.discard(to_server)
            to_server.close()

    def _record_forwarded(self, data: bytes) -> None:
        """Record data that was forwarded to the server."""
        self.captured += data[: CAPTURE_BYTES - len(self.captured)]
        if self._awaits and data:
            self._awaits = False
            self.active_faults.append(FaultKind.MUTE)
            self.asked.set()

    async def _wait_out_partition(self, reader: asyncio.StreamReader) -> bytes | None:
        """Buffer data during a partition. Return None if the client gives up, in which case the server sees nothing."""
        early = b""
        while FaultKind.SILENT in self.active_faults:
            with contextlib.suppress(TimeoutError):
                new = await asyncio.wait_for(reader.read(CHUNK_BYTES), POLL_INTERVAL_SECONDS)
                if not new:
                    return None
                early += new
        return early

    async def _forward(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, held: tuple[FaultKind, ...]
    ) -> None:
        while True:
            data = await reader.read(CHUNK_BYTES)
            while any(kind in self.active_faults for kind in held):
                await asyncio.sleep(POLL_INTERVAL_SECONDS)
            if not data:
                break
            writer.write(data)
            if FaultKind.MUTE in held:
                self._record_forwarded(data)
            await writer.drain()
        if writer.can_write_eof():
            writer.write_eof()
