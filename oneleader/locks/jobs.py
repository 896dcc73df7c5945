"""Run a job once per time slot, however many replicas call it."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
import logging
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from types import TracebackType
from typing import Any, Literal, TypeVar, get_args, overload

import msgspec

from oneleader.locks.blocks import OpenBlocks
from oneleader.locks.claim_client import ClaimClient, ClaimRequest
from oneleader.locks.claims import SlotStatus
from oneleader.locks.durations import Duration, convert_to_seconds
from oneleader.locks.lease_client import compute_call_timeout
from oneleader.locks.lock import DEFAULT_TTL_SECONDS, MIN_TTL_SECONDS
from oneleader.locks.redis_claims import RedisRecord
from oneleader.locks.schedules import parse_schedule
from oneleader.runtime.coordination.addresses import ClientSettings
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.records import Record
from oneleader.runtime.coordination.urls import POSTGRESQL, CoordinationUrlError, parse_lock_url
from oneleader.runtime.transport.tls import TlsFiles

log = logging.getLogger("oneleader")

Guarantee = Literal["at-most-once", "at-least-once", "exactly-once"]
DEFAULT_TIMEOUT_SECONDS = 30.0
SkipReason = Literal["claimed", "running", "too-old"]
SKIPS: Mapping[SlotStatus, tuple[SkipReason, int, str]] = {
    SlotStatus.COMPLETED: ("claimed", logging.INFO, "another call has claimed it"),
    SlotStatus.RUNNING: ("claimed", logging.INFO, "another call has claimed it"),
    SlotStatus.BLOCKED: ("running", logging.WARNING, "the run of another slot is still active"),
    SlotStatus.REMOVED: ("too-old", logging.WARNING, "it is older than the claims that are kept. Check the clock"),
}
"""The reason, log level and explanation for each status that skips a call."""
SHARED_CLAIMS = (
    "the job %r is called with different arguments, but runs only once per slot for all of them. Pass "
    "by_arguments=True to run it once for each set of arguments, or by_arguments=False to silence this warning"
)

ResultT = TypeVar("ResultT")


@dataclass(frozen=True)
class Claim:
    """The right to run a job for one time slot."""

    slot: datetime
    """The start of the slot, in the job's time zone. Together with the job's name, it makes an idempotency key."""
    token: int
    """A fencing token, which is higher than that of every earlier claim of the job, as for a lock in this store."""
    connection: Any = None
    """With `exactly-once`, a psycopg `Connection` or `AsyncConnection` in the transaction that completes the slot."""


@dataclass(frozen=True)
class Skip:
    """A call that did not run its job."""

    job: str
    slot: datetime
    reason: SkipReason
    """`claimed` if another call has the slot, `running` if another slot's run is active, or `too-old`."""


class Once:
    """A job that runs once per time slot. Use it as a decorator, or with `with` or `async with`.

    A decorated function returns None when it is skipped, and receives the `Claim` if it has a parameter called `claim`.
    A `with` block always runs, and receives None instead of a `Claim` if it must skip the job.

    Args:
        url: A `postgresql://`, `redis://` or `file://` URL.
        name: The name of the job.
        per: The length of a slot, counted from the Unix epoch. For slots that follow the calendar, pass `day`, `week`,
            `month` or a cron expression.
        timezone: The time zone of that calendar, such as `Europe/Berlin`. The default is UTC.
        guarantee: With `at-most-once`, a job that fails or crashes is not retried. With `at-least-once`, the other
            callers wait, and one of them retries it. `exactly-once` also retries, and commits the writes to
            `Claim.connection` only once.
        by_arguments: Give each set of arguments of a decorated function its own claims. Pass True for all parameters,
            or their names. False shares the claims, as the default does, but without a warning.
        skip_if_running: Skip a call while the run of another slot is active on any replica.
        on_skip: Called with a `Skip` when a call is skipped.
        at: A time in the slot to claim. By default, each call reads this host's clock.
        ttl: How long an unfinished claim outlives a caller that has crashed.
        timeout: How long to keep retrying while the store is unreachable.
        tls: The CAs to trust, and an optional client certificate.
        insecure: Allow a Redis password to be sent to another machine without TLS.

    Raises:
        ValueError: An argument is invalid, or the service cannot store claims.
        ModuleNotFoundError: The service needs a library that is not installed.

    A call can raise `UnavailableError`, `RejectedError`, `ClockSkewError` and `ClaimLostError`.
    """

    def __init__(
        self,
        url: str,
        name: str,
        *,
        per: Duration,
        timezone: str | tzinfo | None = None,
        guarantee: Guarantee = "at-most-once",
        by_arguments: bool | Sequence[str] | None = None,
        skip_if_running: bool = False,
        on_skip: Callable[[Skip], object] | None = None,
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
        self._by_arguments = [by_arguments] if isinstance(by_arguments, str) else by_arguments
        self._skip_if_running, self._on_skip = skip_if_running, on_skip
        self._schedule = parse_schedule(per, timezone)
        self._ttl = convert_to_seconds(ttl, "ttl", MIN_TTL_SECONDS)
        self._timeout = convert_to_seconds(timeout, "timeout", 0)
        call_timeout = compute_call_timeout(self._ttl)
        self._settings = ClientSettings.from_url(parse_lock_url(url, name), name, call_timeout, tls, insecure)
        self._blocks: OpenBlocks[contextlib.AbstractContextManager[Claim | None]] = OpenBlocks()
        self._async_blocks: OpenBlocks[contextlib.AbstractAsyncContextManager[Claim | None]] = OpenBlocks()
        _create_record(self._settings, name)  # validates the URL without connecting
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

        choose_name = self._create_namer(visible)

        def bind(args: tuple[Any, ...], kwargs: dict[str, Any]) -> tuple[str, Callable[[Claim], Any]]:
            bound = visible.bind(*args, **kwargs)  # before claiming, so that a wrong call does not use up the slot
            bound.apply_defaults()

            def call(claim: Claim) -> Any:
                full = inspect.BoundArguments(signature, {**bound.arguments, "claim": claim})
                return job(*full.args, **full.kwargs) if takes_claim else job(*args, **kwargs)

            return choose_name(bound.arguments), call

        def run(*args: Any, **kwargs: Any) -> Any:
            name, call = bind(args, kwargs)
            with self._claim(name) as claim:
                result = None if claim is None else call(claim)
                if inspect.iscoroutine(result):
                    result.close()
                    raise TypeError(
                        f"the job {self.name!r} returned a coroutine, which would run after the claim has ended; "
                        "apply Once directly to an `async def` function"
                    )
                return result

        async def run_async(*args: Any, **kwargs: Any) -> Any:
            name, call = bind(args, kwargs)
            async with self._claim_async(name) as claim:
                return None if claim is None else await call(claim)

        wrapper = functools.update_wrapper(run_async if inspect.iscoroutinefunction(job) else run, job)
        wrapper.__dict__["__signature__"] = visible  # schedulers and web frameworks check the parameters
        return wrapper

    def __enter__(self) -> Claim | None:
        self._blocks.require_not_entered(f"the job {self.name!r}")
        block = self._claim(self._get_block_name())
        claim = block.__enter__()
        self._blocks.add(block)
        return claim

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._blocks.pop().__exit__(kind, error, trace)

    async def __aenter__(self) -> Claim | None:
        self._async_blocks.require_not_entered(f"the job {self.name!r}")
        block = self._claim_async(self._get_block_name())
        claim = await block.__aenter__()
        self._async_blocks.add(block)
        return claim

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._async_blocks.pop().__aexit__(kind, error, trace)

    def _get_block_name(self) -> str:
        if self._by_arguments:
            raise TypeError(f"a block of the job {self.name!r} has no arguments; put them into the job's name")
        return self.name

    def _create_namer(self, signature: inspect.Signature) -> Callable[[Mapping[str, Any]], str]:
        """Return a function that gives the name under which a call with some arguments is claimed."""
        selected = list(signature.parameters) if self._by_arguments is True else self._by_arguments or []
        if unknown := [name for name in selected if name not in signature.parameters]:
            raise TypeError(f"by_arguments: the job {self.name!r} has no parameter {unknown[0]!r}")
        seen: set[str] = set()

        def choose_name(arguments: Mapping[str, Any]) -> str:
            if selected:
                return f"{self.name}:{_hash_arguments({name: arguments[name] for name in selected})}"
            if self._by_arguments is None and len(seen) < 2:
                plain = {name: value for name, value in arguments.items() if name not in ("self", "cls")}
                try:
                    seen.add(_hash_arguments(plain))
                except TypeError:  # `repr` could be slow or make a query, and only a warning depends on this
                    seen.add(str([id(value) for value in plain.values()]))
                if len(seen) == 2:
                    log.warning(SHARED_CLAIMS, self.name)
            return self.name

        return choose_name

    def _create_client(self, name: str) -> ClaimClient:
        # The slot comes from the clock that fired the scheduler, so replicas agree on it however much they differ.
        start = self._schedule.find_slot(self._at or datetime.now(UTC))
        is_final = self._guarantee == "at-most-once"
        request = ClaimRequest(name, start, is_final, self._skip_if_running, self._ttl, self._timeout)
        return ClaimClient(_create_record(self._settings, name), request)

    def _report_skip(self, request: ClaimRequest, status: SlotStatus) -> None:
        reason, level, explanation = SKIPS[status]
        log.log(level, "skipped %s, because %s", request, explanation)
        if self._on_skip is not None:
            self._on_skip(Skip(request.job, request.start, reason))

    @contextlib.contextmanager
    def _claim(self, name: str) -> Iterator[Claim | None]:
        client = self._create_client(name)
        try:
            client.start()
            token = client.take()
            if isinstance(token, SlotStatus):
                self._report_skip(client.request, token)
                yield None
            elif self._guarantee == "exactly-once":
                from oneleader.locks.transactions import complete_in_transaction

                with complete_in_transaction(client, token) as connection:
                    yield Claim(client.request.start, token, connection)
            else:
                yield Claim(client.request.start, token)
                client.succeeded = True
        finally:
            client.close()
        if client.completion_error is not None:
            raise client.completion_error

    @contextlib.asynccontextmanager
    async def _claim_async(self, name: str) -> AsyncIterator[Claim | None]:
        client = self._create_client(name)
        try:
            client.start()
            token = await client.take_async()
            if isinstance(token, SlotStatus):
                self._report_skip(client.request, token)
                yield None
            elif self._guarantee == "exactly-once":
                from oneleader.locks.transactions import complete_in_async_transaction

                async with complete_in_async_transaction(client, token) as connection:
                    yield Claim(client.request.start, token, connection)
            else:
                yield Claim(client.request.start, token)
                client.succeeded = True
        finally:
            await client.aclose()
        if client.completion_error is not None:
            raise client.completion_error


def _hash_arguments(arguments: Mapping[str, Any]) -> str:
    """Return a digest that every replica computes alike, and that keeps secret arguments out of the store."""
    try:
        encoded = msgspec.json.encode(arguments, order="sorted")
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(
            f"by_arguments: {error}; list only parameters with plain values, such as by_arguments=['customer_id']"
        ) from None
    return hashlib.sha256(encoded).hexdigest()[:32]


def _create_record(settings: ClientSettings, name: str) -> Record:
    match settings.parsed_url.scheme:
        case "file":
            return FileRecord(settings.directory(), name, "job")
        case "redis" | "rediss" | "unix":
            return RedisRecord(settings.redis_endpoint(), settings.options.get("prefix", ""), name)
        case "postgresql" | "postgres":
            from oneleader.locks.postgresql_claims import PostgresRecord

            return PostgresRecord(settings.libpq_url(), name, settings.timeout)
        case scheme:
            raise CoordinationUrlError(
                f"{scheme}:// cannot store the claims of a job; use postgresql://, redis:// or file://"
            )
