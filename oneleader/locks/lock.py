"""A distributed lock with a fencing token, for threads and for asyncio."""

import asyncio
import contextlib
import os
import socket
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from functools import partial
from types import TracebackType
from typing import Any, overload

from oneleader.locks import termination
from oneleader.locks.blocks import OpenBlocks
from oneleader.locks.durations import Duration, convert_to_seconds
from oneleader.locks.leading import LockLoop
from oneleader.locks.lease_client import LeaseClient, compute_call_timeout
from oneleader.locks.reentry import identify_store, record_hold, would_wait_for_itself
from oneleader.locks.standing import get_standing
from oneleader.runtime.coordination.addresses import ClientSettings
from oneleader.runtime.coordination.urls import parse_lock_url
from oneleader.runtime.hosting.supervision.service import AsyncService, Service, is_async
from oneleader.runtime.transport.tls import TlsFiles

DEFAULT_TTL_SECONDS = 10.0
MIN_TTL_SECONDS = 0.1


class LockLostError(Exception):
    """The lock was lost before its block ended, so another holder may have overlapped with the block."""


class ReentryWithinTimeoutError(RuntimeError, TimeoutError):
    """A lock with a timeout would wait for its own holder. Its caller may catch only `TimeoutError`."""


class Lease:
    """One period of holding a `Lock`."""

    def __init__(self, client: LeaseClient, token: int) -> None:
        self.token = token
        """The fencing token to send with every write. It is higher than that of every earlier holder."""
        self._client = client

    def held(self) -> bool:
        """Return whether the block may go on working: the lease is valid, and the process is not terminating."""
        return self._client.holds() and not self._client.ended.is_done

    def wait(self, seconds: float) -> bool:
        """Block for `seconds` or until the lock is lost, and return `held()`."""
        if self.held():
            self._client.ended.wait(seconds)
        return self.held()

    def read_deadline(self) -> float:
        """Return the `time.monotonic()` at which the lease ends unless it is renewed. It is past once it has ended."""
        return self._client.read_deadline()


class Lock:
    """A lock in the service at `url`. Use it with `with` or `async with`, which wait for it and yield a `Lease`.

    A background thread renews the lease. If the lock is lost, an `async with` block is cancelled, whereas a `with`
    block has to check `Lease.held()` or `Lease.wait()`. Both then raise `LockLostError`. Threads and tasks may share a
    `Lock`, and exclude each other as processes do.

    Args:
        url: The lock service, such as `postgresql://db/app`, `redis://cache/0` or `file:///var/lib/app/locks`.
        name: The name of the lock.
        ttl: How long the lock outlives a holder that has crashed.
        timeout: How long to wait for the lock before raising `TimeoutError`. 0 tries once, and None waits forever.
        tls: The CAs to trust, and an optional client certificate.
        insecure: Allow a password to be sent to another machine without TLS.

    Raises:
        ValueError: An argument is invalid.
        ModuleNotFoundError: The service needs a library that is not installed.

    Entering raises `RejectedError` if the service cannot be used as it is configured. An outage is retried, and so
    is a brief refusal by a service that has accepted this process before. A lock is not reentrant: code that enters
    this object twice, or would wait for a `with` statement around it, gets a `RuntimeError`.
    """

    def __init__(
        self,
        url: str,
        name: str,
        *,
        ttl: Duration = DEFAULT_TTL_SECONDS,
        timeout: Duration | None = None,
        tls: TlsFiles | None = None,
        insecure: bool = False,
    ) -> None:
        self.name = name
        self._url = parse_lock_url(url, name)
        self._identity = identify_store(self._url), self._url.key
        self._ttl = convert_to_seconds(ttl, "ttl", MIN_TTL_SECONDS)
        self._timeout = None if timeout is None else convert_to_seconds(timeout, "timeout", 0)
        self._tls, self._insecure = tls, insecure
        self._standing = get_standing(Lock, url, name, tls)
        self._blocks: OpenBlocks[contextlib.AbstractContextManager[Lease]] = OpenBlocks(are_exclusive=True)
        self._async_blocks: OpenBlocks[contextlib.AbstractAsyncContextManager[Lease]] = OpenBlocks(are_exclusive=True)
        self._create_settings().create_client()  # validates the URL's options without connecting

    def __enter__(self) -> Lease:
        self._require_not_entered(blocks_thread=True)
        block = self._hold()
        lease = block.__enter__()
        self._blocks.add(block)
        return lease

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._blocks.pop().__exit__(kind, error, trace)

    async def __aenter__(self) -> Lease:
        self._require_not_entered(blocks_thread=False)
        block = self._hold_async()
        lease = await block.__aenter__()
        self._async_blocks.add(block)
        return lease

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._async_blocks.pop().__aexit__(kind, error, trace)

    @overload
    def lead(self, work: Callable[[int], Coroutine[Any, Any, object]]) -> AsyncService: ...

    @overload
    def lead(self, work: Callable[[Lease], None]) -> Service: ...

    def lead(self, work: Callable[[Any], Any]) -> AsyncService | Service:
        """Return a service that calls `work` whenever it holds the lock. Enter it, or call its method `run`.

        An `async def` function receives the fencing token, and is cancelled when the lock is lost. Any other function
        runs in a thread, and receives the `Lease`, which it has to check. If `work` returns or fails, the service
        releases the lock, and competes again after a pause.
        """
        loop = LockLoop(self.name, self._identity, LockLostError)
        if is_async(work):
            return AsyncService(partial(loop.serve_async, self._hold_async, work))
        latest: Lease | None = None

        def record_and_work(lease: Lease) -> object:
            nonlocal latest
            latest = lease
            return work(lease)

        def abandon() -> None:
            if latest is not None:
                latest._client.abandon()

        return Service(partial(loop.serve, self._hold, record_and_work), loop, abandon)

    def _require_not_entered(self, *, blocks_thread: bool) -> None:
        for blocks in (self._blocks, self._async_blocks):
            blocks.require_not_entered(f"the lock {self.name!r}")
        if self._timeout != 0 and would_wait_for_itself(self._identity, blocks_thread=blocks_thread):
            raise (RuntimeError if self._timeout is None else ReentryWithinTimeoutError)(
                f"the lock {self.name!r} is not reentrant, and this thread or task already holds it; pass the lease to "
                "the inner code, or use `async with` if another task of this event loop holds it"
            )

    def _create_settings(self) -> ClientSettings:
        identity = f"{socket.gethostname()}.{os.getpid()}"
        return ClientSettings.from_url(self._url, identity, compute_call_timeout(self._ttl), self._tls, self._insecure)

    def _create_client(self) -> LeaseClient:
        service = self._create_settings().create_client()
        return LeaseClient(service, self._url, self.name, self._ttl, self._timeout, self._standing)

    @contextlib.contextmanager
    def _hold(self, create_block: termination.CreateBlock = termination.Block) -> Iterator[Lease]:
        client = self._create_client()

        def interrupt() -> None:
            client.ended.set(None)
            if not client.obtained.is_done:
                client.stop()

        with create_block(interrupt, may_exit=True) as block:
            try:
                block.watch_from(client.start(may_block=True))
                lease = Lease(client, client.take())
                with record_hold(self._identity, client.holds):
                    yield lease
                self._require_not_lost(client, lease)
            finally:
                block.must_exit = False
                client.close()

    @contextlib.asynccontextmanager
    async def _hold_async(self, create_block: termination.CreateBlock = termination.Block) -> AsyncIterator[Lease]:
        client = self._create_client()
        loop = asyncio.get_running_loop()
        task = asyncio.current_task()
        assert task is not None
        earlier_cancellations = task.cancelling()
        is_running, cancelled_for_loss = True, False

        def cancel_for_loss() -> None:
            nonlocal cancelled_for_loss
            if is_running:
                cancelled_for_loss = task.cancel("the lock was lost")

        def report_loss() -> None:
            with contextlib.suppress(RuntimeError):  # the loop has closed
                loop.call_soon_threadsafe(cancel_for_loss)

        def interrupt() -> None:
            client.ended.set(None)
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(lambda: is_running and task.cancel("SIGTERM"))

        client.on_loss = report_loss
        with create_block(interrupt, may_exit=False) as block:
            try:
                block.watch_from(client.start())
                lease = Lease(client, await client.take_async())
                with record_hold(self._identity, client.holds):
                    yield lease
                self._require_not_lost(client, lease)
            except asyncio.CancelledError:
                if cancelled_for_loss and task.cancelling() <= earlier_cancellations + 1:
                    raise LockLostError(f"lost the lock {self.name!r} (token {client.obtained.get()})") from None
                raise
            finally:
                is_running = False
                if cancelled_for_loss:
                    task.uncancel()
                await client.aclose()

    def _require_not_lost(self, client: LeaseClient, lease: Lease) -> None:
        if not client.holds() and not client.is_forked:
            raise LockLostError(f"lost the lock {self.name!r} (token {lease.token})")
