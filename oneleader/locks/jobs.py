"""Run a job once per time slot, however many replicas call it."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from types import TracebackType
from typing import Any, Literal, TypeVar, get_args, overload

from oneleader.locks.background import Duration, OpenBlocks, convert_to_seconds
from oneleader.locks.claim_client import EPOCH, ClaimClient, ClaimRequest
from oneleader.locks.lock import DEFAULT_TTL_SECONDS, MIN_TTL_SECONDS
from oneleader.locks.redis_claims import RedisRecord
from oneleader.runtime.coordination.addresses import ClientSettings
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.records import Record
from oneleader.runtime.coordination.urls import POSTGRESQL, CoordinationUrlError, parse_lock_url
from oneleader.runtime.transport.addresses import parse_address
from oneleader.runtime.transport.tls import TlsFiles

Guarantee = Literal["at-most-once", "at-least-once", "exactly-once"]
DEFAULT_TIMEOUT_SECONDS = 30.0
MILLISECOND = timedelta(milliseconds=1)

ResultT = TypeVar("ResultT")


@dataclass(frozen=True)
class Claim:
    """The right to run a job for one time slot."""

    slot: datetime
    """The start of the slot, in UTC. Together with the job's name, it makes an idempotency key."""
    token: int
    """A fencing token, which is higher than that of every earlier claim of the job."""
    connection: Any = None
    """With `exactly-once`, a psycopg `Connection` or `AsyncConnection` in the transaction that completes the slot."""


class Once:
    """A job that runs once per time slot. Use it as a decorator, or with `with` or `async with`.

    A decorated function returns None when it is skipped, and receives the `Claim` if it has a parameter called `claim`.
    A `with` block always runs, and receives None instead of a `Claim` if it must skip the job.

    Args:
        url: A `postgresql://`, `redis://` or `file://` URL.
        name: The name of the job.
        per: The length of a slot. Slots are counted from the Unix epoch, in UTC.
        guarantee: With `at-most-once`, a job that fails or crashes is not retried. With `at-least-once`, the other
            callers wait, and one of them retries it. `exactly-once` also retries, and commits the writes to
            `Claim.connection` only once.
        at: A time in the slot to claim. By default, each call reads this host's clock.
        ttl: How long an unfinished claim outlives a caller that has crashed.
        timeout: How long to keep retrying while the store is unreachable.
        tls: The CAs to trust, and an optional client certificate.
        insecure: Allow a Redis password to be sent to another machine without TLS.

    Raises:
        ValueError: An argument is invalid, or the service cannot store claims.
        ModuleNotFoundError: The service needs a library that is not installed.

    A call can raise `UnavailableError`, `ClockSkewError` and `ClaimLostError`.
    """

    def __init__(
        self,
        url: str,
        name: str,
        *,
        per: Duration,
        guarantee: Guarantee = "at-most-once",
        at: datetime | None = None,
        ttl: Duration = DEFAULT_TTL_SECONDS,
        timeout: Duration = DEFAULT_TIMEOUT_SECONDS,
        tls: TlsFiles | None = None,
        insecure: bool = False,
    ) -> None:
        if guarantee not in get_args(Guarantee):
            raise ValueError(f"guarantee: expected one of {', '.join(get_args(Guarantee))}, got {guarantee!r}")
        if at is not None and at.utcoffset() is None:
            raise ValueError("at: expected a datetime with a time zone, such as datetime.now(UTC)")
        self.name = name
        self._guarantee, self._at = guarantee, at
        self._period_ms = round(1000 * convert_to_seconds(per, "per", 0.001))
        self._ttl = convert_to_seconds(ttl, "ttl", MIN_TTL_SECONDS)
        self._timeout = convert_to_seconds(timeout, "timeout", 0)
        self._settings = ClientSettings.from_url(parse_lock_url(url, name), name, self._timeout, tls, insecure)
        self._blocks: OpenBlocks[contextlib.AbstractContextManager[Claim | None]] = OpenBlocks()
        self._async_blocks: OpenBlocks[contextlib.AbstractAsyncContextManager[Claim | None]] = OpenBlocks()
        _create_record(self._settings)  # validates the URL without connecting
        if guarantee == "exactly-once" and (scheme := self._settings.parsed_url.scheme) not in POSTGRESQL:
            raise ValueError(f"guarantee: exactly-once needs a PostgreSQL transaction, which {scheme}:// cannot offer")

    @overload
    def __call__(
        self, job: Callable[..., Coroutine[Any, Any, ResultT]]
    ) -> Callable[..., Coroutine[Any, Any, ResultT | None]]: ...

    @overload
    def __call__(self, job: Callable[..., ResultT]) -> Callable[..., ResultT | None]: ...

    def __call__(self, job: Callable[..., Any]) -> Callable[..., Any]:
        if inspect.isgeneratorfunction(job) or inspect.isasyncgenfunction(job):
            raise TypeError(f"the job {self.name!r} is a generator, whose body would run after the claim has ended")
        signature = inspect.signature(job)
        visible = signature.replace(parameters=[each for each in signature.parameters.values() if each.name != "claim"])
        takes_claim = "claim" in signature.parameters
        if self._guarantee == "exactly-once" and not takes_claim:
            raise TypeError(f"the job {self.name!r} needs a parameter `claim`, to write through claim.connection")

        def bind(args: tuple[Any, ...], kwargs: dict[str, Any]) -> Callable[[Claim], Any]:
            bound = visible.bind(*args, **kwargs)  # before claiming, so that a wrong call does not use up the slot
            bound.apply_defaults()

            def call(claim: Claim) -> Any:
                full = inspect.BoundArguments(signature, {**bound.arguments, "claim": claim})
                return job(*full.args, **full.kwargs) if takes_claim else job(*args, **kwargs)

            return call

        def run(*args: Any, **kwargs: Any) -> Any:
            call = bind(args, kwargs)
            with self._claim() as claim:
                result = None if claim is None else call(claim)
                if inspect.iscoroutine(result):
                    result.close()
                    raise TypeError(
                        f"the job {self.name!r} returned a coroutine, which would run after the claim has ended; "
                        "apply Once directly to an `async def` function"
                    )
                return result

        async def run_async(*args: Any, **kwargs: Any) -> Any:
            call = bind(args, kwargs)
            async with self._claim_async() as claim:
                return None if claim is None else await call(claim)

        wrapper = functools.update_wrapper(run_async if inspect.iscoroutinefunction(job) else run, job)
        wrapper.__dict__["__signature__"] = visible  # schedulers and web frameworks check the parameters
        return wrapper

    def __enter__(self) -> Claim | None:
        self._blocks.require_not_entered(f"the job {self.name!r}")
        block = self._claim()
        claim = block.__enter__()
        self._blocks.add(block)
        return claim

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._blocks.pop().__exit__(kind, error, trace)

    async def __aenter__(self) -> Claim | None:
        self._async_blocks.require_not_entered(f"the job {self.name!r}")
        block = self._claim_async()
        claim = await block.__aenter__()
        self._async_blocks.add(block)
        return claim

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._async_blocks.pop().__aexit__(kind, error, trace)

    def _create_client(self) -> ClaimClient:
        # The slot comes from the clock that fired the scheduler, so replicas agree on it however much they differ.
        milliseconds = ((self._at or datetime.now(UTC)) - EPOCH) // MILLISECOND
        slot = milliseconds - milliseconds % self._period_ms
        request = ClaimRequest(self.name, slot, self._guarantee == "at-most-once", self._ttl, self._timeout)
        return ClaimClient(_create_record(self._settings), request)

    @contextlib.contextmanager
    def _claim(self) -> Iterator[Claim | None]:
        client = self._create_client()
        try:
            client.start()
            token = client.obtained.result()
            if token is not None and self._guarantee == "exactly-once":
                from oneleader.locks.postgresql_claims import complete_in_transaction

                with complete_in_transaction(self._settings.libpq_url(), client.request, token) as connection:
                    yield Claim(client.request.start, token, connection)
                client.committed = True
            else:
                yield None if token is None else Claim(client.request.start, token)
                client.succeeded = True
        finally:
            client.close()
        if client.completion_error is not None:
            raise client.completion_error

    @contextlib.asynccontextmanager
    async def _claim_async(self) -> AsyncIterator[Claim | None]:
        client = self._create_client()
        try:
            client.start()
            token = await asyncio.wrap_future(client.obtained)
            if token is not None and self._guarantee == "exactly-once":
                from oneleader.locks.postgresql_claims import complete_in_async_transaction

                url = self._settings.libpq_url()
                async with complete_in_async_transaction(url, client.request, token) as connection:
                    yield Claim(client.request.start, token, connection)
                client.committed = True
            else:
                yield None if token is None else Claim(client.request.start, token)
                client.succeeded = True
        finally:
            await client.aclose()
        if client.completion_error is not None:
            raise client.completion_error


def _create_record(settings: ClientSettings) -> Record:
    match settings.parsed_url.scheme:
        case "file":
            return FileRecord(settings.directory(), settings.key, "job")
        case "redis" | "rediss":
            server = parse_address(settings.host())
            return RedisRecord(server, settings.key, settings.context(), settings.user(""), settings.database)
        case "postgresql" | "postgres":
            from oneleader.locks.postgresql_claims import PostgresRecord

            return PostgresRecord(settings.libpq_url(), settings.key)
        case scheme:
            raise CoordinationUrlError(
                f"{scheme}:// cannot store the claims of a job; use postgresql://, redis:// or file://"
            )
