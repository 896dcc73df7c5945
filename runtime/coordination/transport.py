"""Adapt a generated lease client to an external lock service.

The client is the one that was model checked, and behaves exactly as its spec says. Its messages to the spec's lock
service become calls of a `LockService`, and the results become that service's messages to the client. A call that gets
no reply counts as a lost message.

    acquire(..)         -> granted(token, ..) or refused(..)
    renew(token, ..)    -> granted(token, ..) or refused(..)
    release(token)      -> no reply
                           freed(), whenever the lock may have become free

The other fields of a request (`..`) are echoed in its reply, so that the client can match the two.
"""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Callable
from typing import Any, Final

from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.coordination.service import MAX_TOKEN, Grant, LockService, UnavailableError
from oneleader.runtime.coordination.urls import redact
from oneleader.runtime.persistence.write_queue import NO_PENDING_WRITES, WriteBarrier
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.wire import Letter, MessageDecodeError, codec_of, codec_reading
from oneleader.runtime.transport import Received
from oneleader.runtime.transport.stats import DropReason, Stats

log = logging.getLogger("oneleader")

REQUESTS: Final = ("acquire", "renew", "release")
ANSWERS: Final = ("granted", "refused", "freed")
MAX_QUEUED_REQUESTS: Final = 16
"""The maximum number of queued requests. Further ones are dropped."""
RETRY_SECONDS: Final = 1.0
"""Seconds before retrying after an unexpected error."""
TTL_TOLERANCE_SECONDS: Final = 1e-3
"""The tolerance, in seconds, between a requested and a granted time to live. Services round to milliseconds."""
MAX_LOGGED_FAILURES: Final = 5
"""The number of distinct causes that are logged during one outage."""


class NotAClientError(ValueError):
    """The process is not a lease client, or its lock service uses different messages."""


class CoordinationTransport:
    """A transport (see `runtime.transport`) whose only peer is a lock service.

    `time_to_live` is the lease to request, in seconds, which is that of the spec's lock service. The constructor may
    raise `NotAClientError`.
    """

    def __init__(
        self, service: LockService, process: Process[Any, Any], time_to_live: float, received: Received, where: str
    ) -> None:
        for name in (*REQUESTS, *ANSWERS):
            if name not in process.message_types:
                raise NotAClientError(
                    f"a {process.kind} of {process.protocol} is not a lease client: the spec has no message `{name}`"
                )
        for name in ANSWERS:
            if process.receives.get(name) != SERVICE.kind:
                raise NotAClientError(
                    f"a {process.kind} of {process.protocol} does not receive `{name}` from a {SERVICE.kind}"
                )
        if not time_to_live > 0:
            raise NotAClientError(f"{process.protocol} does not define the duration of a {SERVICE.kind}'s lease")
        self.address = redact(where)
        self.on_failure: Callable[[Exception], bool] = lambda _: False
        """Called when a request fails. Returns whether it reports the error, which is otherwise logged."""
        self._service = service
        self._time_to_live = time_to_live
        self._received = received
        self._trusted_seconds = process.timers[process.until].shortest if process.until is not None else None
        """How long the client relies on a grant, counted from its request."""
        self._types = process.message_types
        self._codec = codec_of(process)
        self._requests = codec_reading(tuple(process.message_types[name] for name in REQUESTS))
        self._stats = Stats()
        self._waiting: deque[Letter] = deque()
        self._has_requests = asyncio.Event()
        self._tasks: tuple[asyncio.Task[None], ...] = ()
        self._number = 0
        self._granted: Any = None
        """The last granted request. A late duplicate of it may arrive while the client holds the grant."""
        self._pending: tuple[Any, float] | None = None
        """The unanswered request and when it was first sent. The client counts its lease from then."""
        self._withheld = False
        """Whether the last grant was withheld because it arrived too late."""
        self._rests_until = 0.0
        self.has_found_lock_free = False
        """Whether the service granted the last request for the lock. After a refusal or a failure, it may be taken."""
        self.short_grant_seconds: float | None = None
        """The duration of the last grant, if it was too short to use."""
        self._answered: bool | None = None
        self._logged_failures: set[str] = set()
        self._is_busy = False
        self._closed = False
        self.writes: WriteBarrier = NO_PENDING_WRITES
        """The disk writes that requests wait for, because they may depend on them."""
        self._warned = False

    @property
    def stats(self) -> Stats:
        """See `Transport`."""
        return self._stats

    @property
    def running_tasks(self) -> tuple[asyncio.Task[None], ...]:
        return self._tasks

    async def start(self, *, watch: bool = True) -> None:
        """See `Transport`. Without `watch`, the client gets no `freed` hints before `start_watching`."""
        self._tasks = (asyncio.create_task(self._process_requests()),)
        if watch:
            self.start_watching()

    def start_watching(self) -> None:
        if len(self._tasks) == 1:
            self._tasks += (asyncio.create_task(self._watch()),)

    def stop_watching(self) -> None:
        """Stop sending `freed` hints permanently."""
        for task in self._tasks[1:]:
            task.cancel()

    async def finish_request(self, seconds: float | None) -> None:
        """Accept no more requests, and wait at most `seconds` for the one in progress.

        An acquisition that is cancelled instead may take effect after the release that is meant to undo it.
        """
        self._closed = True
        self._waiting.clear()
        self._has_requests.set()
        if self._is_busy:
            await asyncio.wait(self._tasks[:1], timeout=seconds)

    async def close(self) -> None:
        """See `Transport`. A held lock is released if the service is reachable."""
        self._closed = True
        for task in self._tasks:
            task.cancel()
        if self._is_busy or len(self._tasks) > 1:
            await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._service.close()

    def send(self, to: Name, payload: bytes) -> None:
        """Queue a request, unless it repeats the last queued one. See `Transport`.

        Messages to anyone but the lock service are dropped, because an application writes to its storage directly, with
        the fencing token.
        """
        self.writes.run_after_writes(lambda: self._queue_request(to, payload), may_be_lost=True)

    def _queue_request(self, to: Name, payload: bytes) -> None:
        if self._closed or to != SERVICE:
            self._stats.dropped[DropReason.CLOSED] += 1
        elif len(self._waiting) >= MAX_QUEUED_REQUESTS:
            self._stats.dropped[DropReason.QUEUE_FULL] += 1
        else:
            try:
                letter = self._requests.decode(payload)
            except MessageDecodeError as problem:
                log.error("dropped an unsupported request to the lock service at %s: %s", self.address, problem)
                self._stats.dropped[DropReason.CLOSED] += 1
                return
            if self._pending is None or self._pending[0] != letter.message:
                self._pending = letter.message, time.monotonic()
            if not self._waiting or self._waiting[-1].message != letter.message:
                self._waiting.append(letter)
                self._has_requests.set()

    def connected(self, peer: Name) -> bool:
        """Return whether the lock service answered the last request."""
        return peer == SERVICE and self._answered is True

    own: None = None
    """Always None. Lock services authenticate clients in their own way, and certificates are reread per connection."""
    certificate_ends: float | None = None
    certificate: None = None

    def rest(self, seconds: float) -> None:
        """Stop requesting the lock for `seconds`, so that another client can take it."""
        self._rests_until = time.monotonic() + seconds

    def reload(self) -> None:
        """Do nothing, because a lock service client rereads its certificates for each connection."""

    # Requests, handled one at a time

    async def _process_requests(self) -> None:
        while not self._closed:
            if not self._waiting:
                self._has_requests.clear()
                await self._has_requests.wait()
                continue
            letter = self._waiting.popleft()
            self._is_busy = True
            try:
                answer = await self._answer(letter.message)
            except UnavailableError as problem:
                if not self.on_failure(problem):
                    self._report_failure(str(problem))
            except Exception as problem:  # otherwise the client would silently stop making requests
                log.debug("traceback of the lock service error", exc_info=True)
                if not self.on_failure(problem):
                    self._report_failure(f"{type(problem).__name__}: {problem}")
            else:
                if self._answered is False:
                    log.info("the lock service at %s is usable again", self.address)
                self._logged_failures.clear()
                self._answered = True
                if answer is not None:
                    self._pending = None
                    self._deliver(answer, letter.number)
            finally:
                self._is_busy = False

    def _report_failure(self, cause: str) -> None:
        """Log each new cause: a server that was down may come back and reject the password."""
        if cause not in self._logged_failures and len(self._logged_failures) < MAX_LOGGED_FAILURES:
            self._logged_failures.add(cause)
            log.warning("cannot use the lock service at %s: %s", self.address, cause)
        self._answered = False

    async def _answer(self, request: Any) -> Any:
        """Perform `request`, and return the reply of the spec's lock service. May raise `UnavailableError`."""
        match type(request).__struct_config__.tag:
            case "acquire":
                if time.monotonic() < self._rests_until:
                    return self._build_reply("refused", request)
                grant = await self._acquire()
                if grant is None or not await self._accept_grant(grant, request) or self._should_withhold(request):
                    return self._build_reply("refused", request)
                self._granted = request
                return self._build_reply("granted", request, grant.token)
            case "renew":
                renewed = await self._service.renew(request.token)
                # A renewal that is too short is not released, because the client considers itself the holder until it
                # gets a refusal. It then acquires again, and that grant is released if it is too short.
                held = renewed is not None and self._is_long_enough(renewed)
                return self._build_reply("granted" if held else "refused", request, request.token)
            case _:
                await self._service.release(request.token)
                return None

    async def _acquire(self) -> Grant | None:
        grant = None
        try:
            grant = await self._service.acquire(self._time_to_live)
        finally:
            self.has_found_lock_free = grant is not None
        return grant

    def _should_withhold(self, request: Any) -> bool:
        """Return whether to withhold a grant that has less time left than it took to arrive.

        The client might lose such a grant before it can renew it. It is asked to retry instead, and gets the same
        grant with its full duration. That second grant is always delivered, or the client would never hold the lock of
        a slow service.
        """
        elapsed = 0.0 if self._pending is None else time.monotonic() - self._pending[1]
        self._withheld = (
            not self._withheld and self._trusted_seconds is not None and elapsed > self._trusted_seconds / 2
        )
        if self._withheld:
            log.info(
                "the lock service at %s took %.3g s to grant the lock; renewing it before use", self.address, elapsed
            )
            if self._waiting and self._waiting[0].message == request:  # a retry that this reply answers too
                self._waiting.popleft()
            asyncio.get_running_loop().call_soon(self._deliver, self._types["freed"](), 0)  # delivered after the reply
        return self._withheld

    async def _accept_grant(self, grant: Grant, request: Any) -> bool:
        """Return whether a grant is long enough to use. If not, release it, unless the client may be holding it."""
        if not 0 <= grant.token <= MAX_TOKEN:
            raise UnavailableError(f"the granted fencing token {grant.token} is out of range")
        enough = self._is_long_enough(grant.time_to_live)
        self.short_grant_seconds = None if enough else grant.time_to_live
        if not enough and request != self._granted:
            # The release triggers a `freed` hint, which would make the client ask again at once.
            self._rests_until = max(self._rests_until, time.monotonic() + min(RETRY_SECONDS, self._time_to_live))
            await self._service.release(grant.token)
        return enough

    def _is_long_enough(self, granted: float) -> bool:
        """Return whether `granted` seconds cover the lease that the client relies on. Log the first mismatch."""
        wanted = self._time_to_live
        if abs(granted - wanted) > TTL_TOLERANCE_SECONDS and not self._warned:
            self._warned = True
            consequence = "failover will take that much longer" if granted > wanted else "the grant is not used"
            template = "the lock service at %s granted a lease of %g s instead of %g s, so %s"
            log.log(
                logging.WARNING if granted > wanted else logging.ERROR,
                template,
                self.address,
                granted,
                wanted,
                consequence,
            )
        return granted >= wanted - TTL_TOLERANCE_SECONDS

    def _build_reply(self, name: str, request: Any, token: int = 0) -> Any:
        reply_type = self._types[name]
        carried = {"token": token, **{field: getattr(request, field) for field in request.__struct_fields__}}
        return reply_type(
            **{field: (token if field == "token" else carried[field]) for field in reply_type.__struct_fields__}
        )

    # Messages to the client

    async def _watch(self) -> None:
        """Send `freed` to the client whenever the lock may have become free."""
        while not self._closed:
            try:
                async for _ in self._service.freed():
                    self._deliver(self._types["freed"](), 0)
                return
            except Exception as problem:
                log.warning("cannot watch the lock at %s: %s: %s", self.address, type(problem).__name__, problem)
                log.debug("traceback of the lock service error", exc_info=True)
                await asyncio.sleep(RETRY_SECONDS)

    def _deliver(self, message: Any, answers: int) -> None:
        if self._closed:
            return
        self._number += 1
        self._received(SERVICE, self._codec.encode(Letter(self._number, answers, message)))
