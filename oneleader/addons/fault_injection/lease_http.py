"""Serve the mock Lease API over HTTP, with a separate address and separate faults for each copy."""

import asyncio
import contextlib
import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from statistics import median
from urllib.parse import parse_qsl, unquote, urlsplit

import h11
import msgspec

from oneleader.addons.fault_injection.discovery import DISCOVERY
from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.lease_api import (
    Answer,
    Key,
    Request,
    Store,
    delete_all_leases,
    handle_request,
    is_lease_request,
    list_watch_events,
    make_error_answer,
)
from oneleader.addons.fault_injection.listeners import CHUNK_BYTES, Endpoint, LaunchSettings
from oneleader.addons.fault_injection.schedules import API_TIMEOUT_SECONDS
from oneleader.addons.fault_injection.write_order import Order, Turn

IN_A_POD = ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT")
"""The variables that would lead a program in a pod to its real cluster."""
HEALTH = ("/healthz", "/livez", "/readyz")
BUSY = b"Too many requests, please try again later.\n"
TIMED_OUT = make_error_answer(500, "InternalError", "Internal error occurred: etcdserver: request timed out")
INVALID_REQUEST_CODES = (400, 405, 415, 422)
DEFAULT_WATCH_SECONDS = 1800
POLL_INTERVAL_SECONDS = 0.02
"""The poll interval of a watch, in seconds."""


class Api:
    """The Lease store that all copies share."""

    def __init__(self, order: Sequence[Turn] = ()) -> None:
        """Create an empty store. `order`, if given, fixes the order of the first writes."""
        self.store = Store()
        self.order = Order(order)
        self.copies = 0
        self.writes: list[float] = []
        """The times of all Lease writes."""

    def handle(self, request: Request) -> Answer:
        self.store, answer = handle_request(self.store, request)
        return answer

    def delete(self) -> None:
        self.store = delete_all_leases(self.store)

    def create_endpoint(self) -> Endpoint:
        self.copies += 1
        return LeaseEndpoint(api=self, copy=self.copies)

    def median_renewal_seconds(self) -> float | None:
        """Return the median renewal interval in seconds, or None with fewer than two writes."""
        lengths = [later - sooner for sooner, later in pairwise(self.writes)]
        return median(lengths) if lengths else None

    def build_launch_settings(self, front: Endpoint, command: tuple[str, ...], folder: Path) -> LaunchSettings:
        config = folder / f"{front.port}.kubeconfig"
        config.write_text(json.dumps(build_kubeconfig(front.port)), encoding="utf-8")
        return LaunchSettings(command, {"KUBECONFIG": str(config)}, IN_A_POD)

    def get_lease_seconds(self) -> int | None:
        """Return the lease duration that the program has written, if any."""
        durations = [lease["spec"].get("leaseDurationSeconds") for lease in self.store.leases.values()]
        return max((duration for duration in durations if duration), default=None)


@dataclass(kw_only=True)
class LeaseEndpoint(Endpoint):
    """The endpoint at which one copy reaches the Lease API."""

    api: Api
    copy: int = 1

    async def end(self, kind: FaultKind) -> None:
        """End a fault. After a partition, the copy's old connections are reset."""
        await super().end(kind)
        if kind is FaultKind.SILENT:
            self.reset_connections()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(h11.ProtocolError):
            await self._converse(reader, writer)

    async def _converse(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connection = h11.Connection(h11.SERVER)
        while (request := await _read_request(connection, reader, writer)) is not None:
            if not await self._answer(request, connection, writer):
                return
            if connection.our_state is not h11.DONE or connection.their_state is not h11.DONE:
                return
            connection.start_next_cycle()

    async def _answer(self, request: Request, connection: h11.Connection, writer: asyncio.StreamWriter) -> bool:
        """Answer a request under the current fault, and return whether the connection stays open."""
        health = request.path in HEALTH
        if is_lease_request(request):
            self.requests += 1
        elif not health and request.path not in DISCOVERY:
            self.others.add(request.path)
        kind, late = self.kind, self.late
        if kind is FaultKind.SILENT:
            await asyncio.Event().wait()  # until the connection is reset
        if kind is FaultKind.BUSY:
            await _send_response(
                connection, writer, 429, BUSY, {"Content-Type": "text/plain; charset=utf-8", "Retry-After": "1"}
            )
            return True
        if health and kind is not FaultKind.ERROR:
            await asyncio.sleep(late if kind is FaultKind.LATE else 0)
            await _send_response(connection, writer, 200, b"ok", {"Content-Type": "text/plain; charset=utf-8"})
            return True
        if kind is FaultKind.ERROR:
            answer = TIMED_OUT
        elif is_lease_request(request) and request.watches:
            answer = self.api.handle(request)  # as a list request, to check the selectors
            if answer.code == 200:
                await self._watch(request, connection, writer)
                return False
        elif is_lease_request(request) and request.writes:
            answer = await self._handle_write(request)
        else:
            answer = self.api.handle(request)
        if kind is FaultKind.LOST and request.writes:
            return False
        if kind is FaultKind.LATE:
            await asyncio.sleep(late)
        text = msgspec.json.encode(answer.body)
        await _send_response(connection, writer, answer.code, text, {"Content-Type": "application/json"})
        return True

    async def _handle_write(self, request: Request) -> Answer:
        if not await self.api.order.may_write(self.copy):
            return TIMED_OUT
        before = self.api.store
        answer = self.api.handle(request)
        if answer.code in INVALID_REQUEST_CODES:
            self.rejected = f"{request.method} with status {answer.code}: {answer.body['message']}"
        if self.api.store is not before and request.method != "DELETE":
            self._record_identity(answer, before)
            self.api.writes.append(time.monotonic())
            if self.api.order.consume_write(self.copy) and not await self.api.order.may_answer(
                self.copy, API_TIMEOUT_SECONDS
            ):
                return make_error_answer(504, "Timeout", "request did not complete within the allotted timeout")
        return answer

    def _record_identity(self, answer: Answer, store: Store) -> None:
        """Record the identity with which this copy acquired or renewed a Lease. Other writes do not count."""
        key = Key(answer.body["metadata"]["namespace"], answer.body["metadata"]["name"])
        spec, before = answer.body["spec"], store.leases.get(key, {"spec": {}})["spec"]
        if spec.get("holderIdentity") and any(
            spec.get(name) != before.get(name) for name in ("holderIdentity", "renewTime")
        ):
            self.identities.add((key, spec["holderIdentity"]))

    async def _watch(self, request: Request, connection: h11.Connection, writer: asyncio.StreamWriter) -> None:
        """Stream events, one per line, until the client's timeout."""
        headers = [("Content-Type", "application/json"), ("Connection", "close")]
        writer.write(connection.send(h11.Response(status_code=200, headers=headers)))
        until = time.monotonic() + (_parse_positive(request.query.get("timeoutSeconds")) or DEFAULT_WATCH_SECONDS)
        since = None if request.has_flag("sendInitialEvents") else _parse_positive(request.query.get("resourceVersion"))
        while time.monotonic() < until and not writer.is_closing():
            if self.kind not in (FaultKind.SILENT, FaultKind.LATE):
                events = list_watch_events(self.api.store, request, since)
                lines = [msgspec.json.encode({"type": event.type, "object": event.lease}) + b"\n" for event in events]
                writer.write(b"".join(connection.send(h11.Data(data=line)) for line in lines))
                since = self.api.store.version
                await writer.drain()
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        writer.write(connection.send(h11.EndOfMessage()))
        await writer.drain()


def build_kubeconfig(port: int) -> Mapping[str, object]:
    """Return a kubeconfig whose only cluster is the mock. It can be written as JSON, which is valid YAML."""
    name = "oneleader-try"
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": {"server": f"http://127.0.0.1:{port}"}}],
        "users": [{"name": name, "user": {}}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name, "namespace": "default"}}],
        "current-context": name,
    }


async def _read_request(
    connection: h11.Connection, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> Request | None:
    """Read the next complete request, or return None at the end of the connection."""
    head: h11.Request | None = None
    body = b""
    while True:
        event = connection.next_event()
        if event is h11.NEED_DATA:
            if connection.they_are_waiting_for_100_continue:
                writer.write(connection.send(h11.InformationalResponse(status_code=100, headers=[])) or b"")
            connection.receive_data(await reader.read(CHUNK_BYTES))
        elif isinstance(event, h11.Request):
            head = event
        elif isinstance(event, h11.Data):
            body += event.data
        elif isinstance(event, h11.EndOfMessage) and head is not None:
            url = urlsplit(head.target.decode("latin-1"))
            headers = {name: value.decode("latin-1") for name, value in head.headers}
            kind = headers.get(b"content-type", "").partition(";")[0].strip().lower() or "application/json"
            query = dict(parse_qsl(url.query, keep_blank_values=True))
            return Request(
                head.method.decode("latin-1"), unquote(url.path), query, kind, body, headers.get(b"user-agent", "")
            )
        else:
            return None


async def _send_response(
    connection: h11.Connection, writer: asyncio.StreamWriter, code: int, text: bytes, headers: dict[str, str]
) -> None:
    whole = [*headers.items(), ("Content-Length", str(len(text)))]
    parts = (h11.Response(status_code=code, headers=whole), h11.Data(data=text), h11.EndOfMessage())
    writer.write(b"".join(connection.send(part) or b"" for part in parts))
    await writer.drain()


def _parse_positive(text: str | None) -> int | None:
    """Return a positive integer parameter, or None if it is absent, zero or malformed."""
    try:
        number = int(text or 0)
    except ValueError:
        return None
    return number if 0 < number < 2**63 else None
