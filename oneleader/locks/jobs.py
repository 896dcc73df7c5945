"""Run a job once per time slot, however many replicas call it."""

import asyncio
import contextlib
import functools
import inspect
import logging
import time
from annotationlib import Format
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, tzinfo
from typing import Any, Literal, get_args, overload

from oneleader.locks.blocks import SharedContext
from oneleader.locks.claim_chain import ClaimChain
from oneleader.locks.claim_client import ClaimRequest
from oneleader.locks.claim_names import CallNamer, ClaimNames
from oneleader.locks.claims import MAX_CLAIMS, SlotStatus
from oneleader.locks.durations import Duration, convert_to_seconds
from oneleader.locks.lease_client import compute_call_timeout
from oneleader.locks.lock import DEFAULT_TTL_SECONDS, MIN_TTL_SECONDS
from oneleader.locks.redis_claims import RedisRecord
from oneleader.locks.reentry import identify_store
from oneleader.locks.schedules import choose_tolerance, parse_schedule
from oneleader.locks.standing import get_standing
from oneleader.runtime.coordination.addresses import ClientSettings
from oneleader.runtime.coordination.common.records import Record
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.service import RejectedError
from oneleader.runtime.coordination.urls import POSTGRESQL, CoordinationUrlError, parse_lock_url
from oneleader.runtime.transport.tls import TlsFiles

log = logging.getLogger("oneleader")

Guarantee = Literal["at-most-once", "at-least-once", "exactly-once"]
DEFAULT_TIMEOUT_SECONDS = 30.0
type SkipReason = Literal["claimed", "running"]
SKIPS: Mapping[SlotStatus, tuple[SkipReason, int, str]] = {
    SlotStatus.COMPLETED: ("claimed", logging.INFO, "another call has claimed it"),
    SlotStatus.RUNNING: ("claimed", logging.INFO, "another call has claimed it"),
    SlotStatus.BLOCKED: ("running", logging.WARNING, "the run of another slot is still active"),
}
"""The reason, log level and explanation for each status that skips a call."""
TOO_OLD = (
    f"a job remembers only its latest {MAX_CLAIMS} slots, so it is unknown whether this one has run. If this host's "
    "clock is right and you want to run past slots, give that job another name, and run the oldest slot first"
)
SIMILAR_CALL = (
    "a call with equal values, but with other parameters or in another form, has claimed it. That is expected after a "
    "change of the function. If two different functions share the job's name, give each its own"
)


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
    """`claimed` if another call has the slot, or `running` if another slot's run is active."""


class JobSkippedError(Exception):
    """A `with` block of `Once` did not run, because this call has no claim. `skip` says why."""

    def __init__(self, skip: Skip) -> None:
        super().__init__(skip)
        self.skip = skip

    def __str__(self) -> str:
        cause = "another call has claimed it" if self.skip.reason == "claimed" else "another slot is still running"
        return (
            f"skipped the slot {self.skip.slot.isoformat()} of the job {self.skip.job!r}, because {cause}. Catch "
            "JobSkippedError or, if the block tests its claim, write `with Once(...).claim_or_none() as claim`"
        )


class Once(SharedContext[Claim]):
    """A job that runs once per time slot. Use it as a decorator, or with `with` or `async with`.

    A decorated function returns None when it is skipped, and receives the `Claim` if it has a parameter called `claim`.
    A `with` statement gives its block the `Claim`, or raises `JobSkippedError`. See also `claim_or_none`.

    Args:
        url: A `postgresql://`, `redis://` or `file://` URL.
        name: The name of the job.
        per: The length of a slot, counted from the Unix epoch. For slots that follow the calendar, pass `day`, `week`,
            `month` or a cron expression.
        timezone: The time zone of that calendar, such as `Europe/Berlin`. The default is UTC.
        guarantee: With `at-most-once`, a job that fails or crashes is not retried. With `at-least-once`, the other
            callers wait, and one of them retries it. `exactly-once` also retries, and commits the writes to
            `Claim.connection` only once.
        key: Give each value of this function its own claims. It receives the arguments of a decorated function, and
            returns a plain value such as an ID, or a tuple of them. Unlike `by_arguments`, it does not depend on the
            function's signature. With both, a call is skipped if either says that it has run.
        by_arguments: Give each set of arguments of a decorated function its own claims. Pass True for all parameters,
            or their names. With False, all calls share one claim. A function with parameters other than `claim` needs
            this argument or `key`.
        skip_if_running: Skip a call while the run of another slot is active on any replica.
        on_skip: Called with a `Skip` when a call is skipped.
        at: A time in the slot to claim. By default, each call reads this host's clock.
        tolerance: How far this host's clock may be behind the scheduler's. A call that is at most this early for a slot
            waits for it. The default is 5 s, or a tenth of a slot if that is less. Pass 0 for a job that is
            scheduled at the end of its slot. It does not apply to `at`.
        ttl: How long an unfinished claim outlives a caller that has crashed.
        timeout: How long to keep retrying while the store is unreachable.
        tls: The CAs to trust, and an optional client certificate.
        insecure: Allow a password to be sent to another machine without TLS.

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
        key: Callable[..., object] | None = None,
        by_arguments: bool | Sequence[str] | None = None,
        skip_if_running: bool = False,
        on_skip: Callable[[Skip], object] | None = None,
        at: datetime | None = None,
        tolerance: Duration | None = None,
        ttl: Duration = DEFAULT_TTL_SECONDS,
        timeout: Duration = DEFAULT_TIMEOUT_SECONDS,
        tls: TlsFiles | None = None,
        insecure: bool = False,
    ) -> None:
        if guarantee not in get_args(Guarantee):
            raise ValueError(f"guarantee: expected one of {', '.join(get_args(Guarantee))}, got {guarantee!r}")
        if at is not None and at.utcoffset() is None:
            raise ValueError("at: expected a datetime with a time zone, such as datetime.now(UTC)")
        if not (key is None or callable(key)):
            raise ValueError("key: expected a function of the job's arguments, such as lambda customer: customer.id")
        self.name = name
        self._guarantee, self._at, self._key = guarantee, at, key
        self._by_arguments = [by_arguments] if isinstance(by_arguments, str) else by_arguments
        self._skip_if_running, self._on_skip = skip_if_running, on_skip
        self._schedule = parse_schedule(per, timezone)
        self._tolerance = choose_tolerance(self._schedule, tolerance)
        self._ttl = convert_to_seconds(ttl, "ttl", MIN_TTL_SECONDS)
        self._timeout = convert_to_seconds(timeout, "timeout", 0)
        call_timeout = compute_call_timeout(self._ttl)
        self._settings = ClientSettings.from_url(parse_lock_url(url, name), name, call_timeout, tls, insecure)
        self._standing = get_standing(Once, url, name, tls)
        description = f"the job {name!r}"
        super().__init__(description, self._require_claim, self._require_claim_async)
        self._optional = SharedContext(description, self._try_claim, self._try_claim_async)
        _create_record(self._settings, name)  # validates the URL without connecting
        if guarantee == "exactly-once" and (scheme := self._settings.parsed_url.scheme) not in POSTGRESQL:
            raise ValueError(f"guarantee: exactly-once needs a PostgreSQL transaction, which {scheme}:// cannot offer")

    @overload
    def __call__[ResultT](
        self, job: Callable[..., Coroutine[Any, Any, ResultT]]
    ) -> Callable[..., Coroutine[Any, Any, ResultT | None]]: ...

    @overload
    def __call__[ResultT](self, job: Callable[..., ResultT]) -> Callable[..., ResultT | None]: ...

    def __call__(self, job: Callable[..., Any]) -> Callable[..., Any]:
        if inspect.isgeneratorfunction(job) or inspect.isasyncgenfunction(job):
            raise TypeError(f"the job {self.name!r} is a generator, whose body would run after the claim has ended")
        # The job's annotations may name types that are imported only for the type checker.
        signature = inspect.signature(job, annotation_format=Format.FORWARDREF)
        visible = signature.replace(parameters=[each for each in signature.parameters.values() if each.name != "claim"])
        takes_claim = "claim" in signature.parameters
        if self._guarantee == "exactly-once" and not takes_claim:
            raise TypeError(f"the job {self.name!r} needs a parameter `claim`, to write through claim.connection")

        namer = CallNamer(self.name, job, visible, self._by_arguments, self._key)

        def bind(args: tuple[Any, ...], kwargs: dict[str, Any]) -> tuple[ClaimNames, Callable[[Claim], Any]]:
            bound = visible.bind(*args, **kwargs)  # before claiming, so that a wrong call does not use up the slot
            bound.apply_defaults()

            def call(claim: Claim) -> Any:
                full = inspect.BoundArguments(signature, {**bound.arguments, "claim": claim})
                return job(*full.args, **full.kwargs) if takes_claim else job(*args, **kwargs)

            return namer.name_call(bound.arguments, args, kwargs), call

        def run(*args: Any, **kwargs: Any) -> Any:
            names, call = bind(args, kwargs)
            with self._claim(names) as claim:
                result = None if isinstance(claim, Skip) else call(claim)
                if inspect.iscoroutine(result):
                    result.close()
                    raise TypeError(
                        f"the job {self.name!r} returned a coroutine, which would run after the claim has ended; "
                        "apply Once directly to an `async def` function"
                    )
                return result

        async def run_async(*args: Any, **kwargs: Any) -> Any:
            names, call = bind(args, kwargs)
            async with self._claim_async(names) as claim:
                return None if isinstance(claim, Skip) else await call(claim)

        wrapper = functools.update_wrapper(run_async if inspect.iscoroutinefunction(job) else run, job)
        wrapper.__dict__["__signature__"] = visible  # schedulers and web frameworks check the parameters
        return wrapper

    def claim_or_none(self) -> SharedContext[Claim | None]:
        """Return a context manager whose block always runs, and receives None if it must skip the job."""
        return self._optional

    @contextlib.contextmanager
    def _require_claim(self) -> Iterator[Claim]:
        with self._claim(self._name_block()) as outcome:
            if isinstance(outcome, Skip):
                raise JobSkippedError(outcome)
            yield outcome

    @contextlib.asynccontextmanager
    async def _require_claim_async(self) -> AsyncIterator[Claim]:
        async with self._claim_async(self._name_block()) as outcome:
            if isinstance(outcome, Skip):
                raise JobSkippedError(outcome)
            yield outcome

    @contextlib.contextmanager
    def _try_claim(self) -> Iterator[Claim | None]:
        with self._claim(self._name_block()) as outcome:
            yield None if isinstance(outcome, Skip) else outcome

    @contextlib.asynccontextmanager
    async def _try_claim_async(self) -> AsyncIterator[Claim | None]:
        async with self._claim_async(self._name_block()) as outcome:
            yield None if isinstance(outcome, Skip) else outcome

    def _name_block(self) -> ClaimNames:
        if self._by_arguments or self._key is not None:
            raise TypeError(f"a block of the job {self.name!r} has no arguments; put them into the job's name")
        return ClaimNames([self.name])

    def _choose_slot(self) -> tuple[datetime, float]:
        """Return the start of the slot to claim, and the seconds until then."""
        if self._at is not None:
            return self._schedule.find_slot(self._at), 0.0
        # Schedulers fire at the start of a slot, and their clock may be ahead of this one.
        now = datetime.now(UTC)
        start = self._schedule.find_slot(now + self._tolerance)
        return start, (start - now).total_seconds()

    def _create_chain(self, names: ClaimNames, start: datetime) -> ClaimChain:
        is_final, slack = self._guarantee == "at-most-once", self._schedule.compute_zone_slack(start)
        request = ClaimRequest(self.name, start, is_final, self._skip_if_running, self._ttl, self._timeout, slack)
        requests = [replace(request, job=name, only_reads=True) for name in names.read]
        classes = dict.fromkeys(names.classless, names.classes)
        requests += [replace(request, job=name, classes=classes.get(name, "")) for name in names.claimed]
        create_record = functools.partial(_create_record, self._settings)
        return ClaimChain(identify_store(self._settings.parsed_url), create_record, requests, self._standing)

    def _report_skip(self, names: ClaimNames, request: ClaimRequest, status: SlotStatus) -> Skip:
        if status is SlotStatus.REMOVED:
            raise RejectedError(f"cannot claim {request}: {TOO_OLD}")
        reason, level, explanation = SKIPS[status]
        if reason == "claimed" and request.job in names.inexact:
            level, explanation = logging.WARNING, SIMILAR_CALL
        log.log(level, "skipped %s, because %s", request, explanation)
        skip = Skip(request.job, request.start, reason)
        if self._on_skip is not None:
            self._on_skip(skip)
        return skip

    @contextlib.contextmanager
    def _claim(self, names: ClaimNames) -> Iterator[Claim | Skip]:
        start, seconds_early = self._choose_slot()
        if seconds_early > 0:
            time.sleep(seconds_early)
        with self._create_chain(names, start) as chain:
            if chain.skipped is not None:
                yield self._report_skip(names, *chain.skipped)
            elif self._guarantee == "exactly-once":
                from oneleader.locks.transactions import complete_in_transaction

                with complete_in_transaction(chain.claims) as connection:
                    yield _describe_claim(chain, connection)
            else:
                yield _describe_claim(chain)
                chain.mark_succeeded()
        chain.require_completed()

    @contextlib.asynccontextmanager
    async def _claim_async(self, names: ClaimNames) -> AsyncIterator[Claim | Skip]:
        start, seconds_early = self._choose_slot()
        if seconds_early > 0:
            await asyncio.sleep(seconds_early)
        async with self._create_chain(names, start) as chain:
            if chain.skipped is not None:
                yield self._report_skip(names, *chain.skipped)
            elif self._guarantee == "exactly-once":
                from oneleader.locks.transactions import complete_in_async_transaction

                async with complete_in_async_transaction(chain.claims) as connection:
                    yield _describe_claim(chain, connection)
            else:
                yield _describe_claim(chain)
                chain.mark_succeeded()
        chain.require_completed()


def _describe_claim(chain: ClaimChain, connection: object = None) -> Claim:
    client, token = chain.claims[-1]
    return Claim(client.start_time, token, connection)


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
