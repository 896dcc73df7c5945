"""Host expiring locks on the leader of a group of nodes. The spec is spec/protocols/hosted_lock.elect.

    async with open_node(settings, PROCESS) as node, hosting(node, parse_address("127.0.0.1:7201"), longest=10.0):
        ...

Every node answers requests, but only the leader grants locks. Three rules keep this safe even if another node also
considers itself leader:

- A request takes effect only once a quorum has acknowledged a message that this node sent *after* the request arrived.
  Every lease was therefore requested before the next leader was elected. The spec's `confirmed by` defines what counts
  as an acknowledgement.
- A new leader grants nothing until the longest lease that an earlier leader may have granted has expired.
  Nodes may differ in that limit, so a leader grants at most the lowest one that it knows, and waits for the highest.
  The quorums of a grant and of a later election share a node, whose limit both leaders know from its greeting.
- A node that loses and regains its quorum in the same term continues its count of grants. A restarted node must only
  lead in a later term. That holds in the Raft spec, where no node votes twice in a term.

A client counts its lease from the time of its request, and gives up early enough to allow for clock drift.
"""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Final, assert_never
from weakref import WeakKeyDictionary

import msgspec

from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.coordination.drivers.hosted_table import MAX_TERM, Table
from oneleader.runtime.coordination.drivers.hosted_wire import MAX_LINE_BYTES, Answer, Request
from oneleader.runtime.node.api import Node
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.renewal import create_server_context
from oneleader.runtime.transport.sockets import listen
from oneleader.runtime.transport.tls import TlsFiles

log = logging.getLogger("oneleader")

POLL_INTERVAL_SECONDS: Final = 0.002
"""Seconds between two checks of whether a quorum has acknowledged."""
CONFIRM_TIMEOUT_SECONDS: Final = 5.0
MAX_WATCH_SECONDS: Final = 20.0
"""The maximum number of seconds for which a watch request is held open."""


class CannotHostError(ValueError):
    """The node cannot host locks, because it already does or because its spec does not confirm leadership."""


@dataclass
class _GrantHistory:
    """What must be remembered about a node's grants across successive `Host` objects."""

    longest: float = 0.0
    table: Table | None = None
    """The table of the last term in which the node was leader."""
    hosts: bool = False


_HISTORIES: WeakKeyDictionary[Node, _GrantHistory] = WeakKeyDictionary()


class Host:
    """Grants locks while one node is leader.

    `longest` is the longest time to live that is granted, in seconds. It should be the node's `longest-lease`, which
    is what the peers allow for.
    """

    def __init__(self, node: Node, longest: float) -> None:
        confirmation = node.replica.process.confirmation
        if confirmation is None:
            raise CannotHostError(
                f"a {node.replica.process.kind} of {node.replica.process.protocol} has no `confirmed by`"
            )
        if not longest > 0:
            raise ValueError(f"the longest time to live must be a positive number of seconds, got {longest}")
        self._node = node
        self._longest = longest
        self._history = _HISTORIES.setdefault(node, _GrantHistory())
        self._history.longest = max(longest, self._history.longest)
        self._leader_lease_seconds = node.settings.timers[confirmation.within].shortest
        self._loop = asyncio.get_running_loop()
        self._table: Table | None = None
        self._is_hosting = False
        self._freed = asyncio.Event()
        self.requests = 0

    def begin(self) -> None:
        """Start granting locks whenever the node is leader. Raise `CannotHostError` if the node already hosts locks."""
        if self._history.hosts:
            raise CannotHostError(f"{self._node.settings.me} already hosts locks; a node can run only one lock server")
        self._history.hosts = self._is_hosting = True
        self._node.on_change(self.handle_leadership_change)
        self.handle_leadership_change(self._node.token())

    def end(self) -> None:
        """Stop granting locks."""
        self._history.hosts = self._is_hosting = False
        self.handle_leadership_change(None)

    def handle_leadership_change(self, token: int | None) -> None:
        """Handle a change of leadership. A new term starts with an empty table and a waiting period."""
        if token is None or not self._is_hosting:
            self._table = None
        elif self._table is None or self._table.term != token:
            previous = self._history.table
            count = previous.count if previous is not None and previous.term == token else 0
            wait_seconds = max((self._history.longest, *self._node.peers_longest_leases.values()))
            self._table = Table(token, self._loop.time() + wait_seconds, count=count)
            self._history.table = self._table
            if token > MAX_TERM:
                log.error(
                    "%s cannot grant locks, because its term %d exceeds %d. Grant them from a new "
                    "cluster that has `locks` from its first start",
                    self._node.settings.me,
                    token,
                    MAX_TERM,
                )
            log.info(
                "%s will start granting locks in %g s, when any earlier leases have expired",
                self._node.settings.me,
                wait_seconds,
            )
        self._wake()

    async def answer(self, request: Request) -> Answer:
        arrived_at = self._loop.time()
        table = self._table
        if table is None or self._node.token() != table.term:
            return Answer(is_host=False)
        if request.what == "watch":
            await self._watch(table, request.lock)
            return Answer(is_host=self._table is table)
        if not await self._wait_for_quorum(table, arrived_at):
            return Answer(is_host=False)
        self.requests += 1
        ttl = min(request.time_to_live, self._longest, *self._node.peers_longest_leases.values())
        now = self._loop.time()
        match request.what:
            case "acquire":
                held = table.acquire(request.lock, request.client, ttl, now)
                return Answer(True, held is not None, held.token if held is not None else 0, ttl)
            case "renew":
                return Answer(True, table.renew(request.lock, request.client, request.token, ttl, now), 0, ttl)
            case "release":
                released = table.release(request.lock, request.client, request.token, now)
                if released:
                    self._wake()
                return Answer(True, released)
            case _:
                assert_never(request.what)

    async def _wait_for_quorum(self, table: Table, since: float) -> bool:
        """Wait until a quorum acknowledges a message sent at `since` or later. Return whether it did in this term."""
        deadline = since + CONFIRM_TIMEOUT_SECONDS
        while self._table is table and self._node.token() == table.term:
            if self._node.replica.leads_until() - self._leader_lease_seconds >= since:
                return True
            if self._loop.time() > deadline:
                return False
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        return False

    async def _watch(self, table: Table, lock: str) -> None:
        """Wait until `lock` is available, the term ends, or `MAX_WATCH_SECONDS` seconds have passed."""
        until = self._loop.time() + MAX_WATCH_SECONDS
        while self._table is table and (now := self._loop.time()) < until:
            free = table.free_at(lock, now)
            if free <= now:
                return
            freed = self._freed
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(min(free, until) - now):
                    await freed.wait()

    def _wake(self) -> None:
        self._freed.set()
        self._freed = asyncio.Event()


@contextlib.asynccontextmanager
async def hosting(
    node: Node, where: Address, longest: float, tls: TlsFiles | None = None, *, insecure: bool = False
) -> AsyncIterator[tuple[Host, Address]]:
    """Serve lock requests during an `async with` block, granting them whenever the node is leader.

    Args:
        node: The running node.
        where: The address to listen on.
        longest: The longest time to live to grant, in seconds. See `Host`.
        tls: The files for mutual TLS. Both sides must present a certificate from the same CA.
        insecure: Allow listening on a non-local address without TLS.

    Yields:
        The host, and the address that was bound.

    Raises:
        CannotHostError: The node cannot host locks.
        OSError: The server cannot listen on `where`.
        InsecureAddressError: Other machines could connect without TLS, and `insecure` is false.
        TlsFilesError: The TLS files cannot be loaded.
    """
    host = Host(node, longest)
    context = None if tls is None else create_server_context(tls, node.transport.own)
    host.begin()
    writers: set[asyncio.StreamWriter] = set()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.add(writer)
        close_on_fork(writer.get_extra_info("socket"))
        try:
            while line := await reader.readline():
                answer = await host.answer(msgspec.json.decode(line, type=Request))
                writer.write(msgspec.json.encode(answer) + b"\n")
                await writer.drain()
        except OSError, ValueError, msgspec.MsgspecError:
            pass  # the client has gone, or sent an invalid request
        finally:
            writers.discard(writer)
            writer.close()

    servers: list[asyncio.Server] = []
    try:
        sockets = await listen(where, tls is None and not insecure)
        servers += [await asyncio.start_server(serve, sock=sock, limit=MAX_LINE_BYTES, ssl=context) for sock in sockets]
        yield host, Address(where.host, servers[0].sockets[0].getsockname()[1])
    finally:
        host.end()
        for server in servers:
            server.close()
        for writer in tuple(writers):
            writer.transport.abort()
