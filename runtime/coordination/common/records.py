"""A lock on top of a record that supports compare-and-swap."""

import asyncio
import math
import secrets
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress
from typing import NamedTuple, Protocol

import msgspec
from msgspec.structs import replace

from oneleader.runtime.coordination.common.client import Calls, validate_time_to_live
from oneleader.runtime.coordination.service import Grant, UnavailableError, UnusableStoreError

POLL_INTERVAL_SECONDS = 0.1
RESERVATION_SECONDS = 2.0
"""How long a waiter keeps its turn without renewing it. A waiter that crashes delays the others by at most this."""
SHORT_TURN_SECONDS = 3 * POLL_INTERVAL_SECONDS
"""How long a client that is about to give up leaves a free lock to the waiter that has reserved it."""


class Snapshot(NamedTuple):
    """The contents of a record at one instant."""

    text: str
    """Empty if the record has never been written."""
    now: float
    """The Unix time on the store's clock."""
    version: str = ""
    """Identifies the write, for a store that does not compare `text`."""
    min_token: int = 0
    """A lower bound for a new token, from the clock of a store that may have lost the earlier ones."""
    repair: str = "delete it"
    """How to repair the record if it is damaged."""
    restarted_at: float | None = None
    """The Unix time of the last restart in which the store may have lost writes, if there was one."""

    def decode[ValueT](self, kind: type[ValueT]) -> ValueT:
        """Parse the record as JSON. An empty one gives the defaults. Raise `RejectedError` if it is damaged."""
        try:
            return msgspec.json.decode(self.text or "{}", type=kind)
        except msgspec.DecodeError as error:
            raise UnusableStoreError(
                f"the stored record is damaged ({error}); stop its clients and {self.repair}"
            ) from None


class Record(Protocol):
    """One durable text value. Calls have no time limit, must not overlap, and raise `UnavailableError` on failure."""

    async def read(self) -> Snapshot:
        """Return the current contents."""
        ...

    async def swap(self, expected: Snapshot, text: str) -> bool:
        """Store `text` if the record is still as in `expected`, and return whether it was.

        A call that fails or is cancelled may have taken effect, or may still do so.
        """
        ...

    def disconnect(self) -> None:
        """Give up the connections to the store, if there are any."""
        ...


class _Reservation(msgspec.Struct, frozen=True):
    """The turn of the client that has waited longest. Exclusion does not depend on it, so a client may ignore it."""

    waiter: str
    waiting_since: float
    renewed_at: float


class _LockState(msgspec.Struct, frozen=True):
    holder: str = ""
    token: int = 0
    expires_at: float = 0.0
    reservation: _Reservation | msgspec.UnsetType = msgspec.UNSET

    def get_reservation(self, now: float) -> _Reservation | None:
        """Return the reservation unless it has lapsed, which it also does if the clock is set back."""
        reservation = self.reservation
        if reservation is msgspec.UNSET or abs(now - reservation.renewed_at) >= RESERVATION_SECONDS:
            return None
        return reservation

    def is_free_for(self, client: str, now: float) -> bool:
        reservation = self.get_reservation(now)
        return self.expires_at <= now and (reservation is None or reservation.waiter == client)


class RecordLock:
    """A `LockService` whose lock is stored in `record`. Waiters poll it, and the oldest reserves the next turn."""

    def __init__(self, record: Record, *, timeout: float = 5.0) -> None:
        self.gives_up_at = math.inf
        """The monotonic time at which the caller stops trying. A reservation does not keep it out until then."""
        self._calls = Calls(timeout)
        self._record = record
        self._me = secrets.token_hex(16)
        self._time_to_live = 0.0
        self._min_token = 0
        """The store's lower bound for a new token, as of the latest read."""
        self._waiting_since: float | None = None
        self._granted, self._released = -1, -1
        """The last token granted and the last one released. A released grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        validate_time_to_live(time_to_live)
        if (grant := await self._try_to_acquire(time_to_live)) is not None or not self._is_about_to_give_up():
            return grant
        async with self._calls.turn():
            snapshot = await self._record.read()
        if snapshot.decode(_LockState).expires_at > snapshot.now:
            return None
        # A waiter that is alive takes its turn meanwhile. The pause counts against the lease, so it must be short.
        await asyncio.sleep(min(SHORT_TURN_SECONDS, (self.gives_up_at - time.monotonic()) / 3, time_to_live / 10))
        return await self._try_to_acquire(time_to_live, ignores_reservation=True)

    def _is_about_to_give_up(self) -> bool:
        return self.gives_up_at - time.monotonic() < 2 * RESERVATION_SECONDS

    async def _try_to_acquire(self, time_to_live: float, *, ignores_reservation: bool = False) -> Grant | None:
        def grant(state: _LockState, now: float) -> _LockState | None:
            is_held = state.expires_at > now
            may_take = state.holder == self._me if is_held else ignores_reservation or state.is_free_for(self._me, now)
            if not may_take:
                self._waiting_since = self._waiting_since or now
                return None
            is_current = is_held and state.token > self._released
            token = state.token if is_current else max(state.token, self._granted, self._min_token) + 1
            return _LockState(
                self._me,
                token,
                max(state.expires_at, now + time_to_live),
                state.reservation if is_held else msgspec.UNSET,
            )

        async with self._calls.turn():
            self._time_to_live = time_to_live
            if (granted := await self._update(grant)) is None:
                return None
            self._granted, self._waiting_since = granted.token, None
            return Grant(granted.token, time_to_live)

    async def renew(self, token: int) -> float | None:
        def extend(state: _LockState, now: float) -> _LockState | None:
            if (state.holder, state.token) != (self._me, token) or state.expires_at <= now:
                return None
            return replace(state, expires_at=max(state.expires_at, now + self._time_to_live))

        async with self._calls.turn():
            if token != self._granted or token == self._released:
                return None
            return None if await self._update(extend) is None else self._time_to_live

    async def release(self, token: int) -> None:
        if token == self._granted:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if token == self._released:
                await self._clear(token)

    async def freed(self) -> AsyncGenerator[None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                if self._time_to_live:
                    await self._clear(None)
        self._calls.end()
        self._record.disconnect()

    async def _clear(self, token: int | None) -> None:
        """Free the lock if this client holds it with `token`. If that is None, give up any grant or reservation."""

        def clear(state: _LockState, now: float) -> _LockState | None:
            if state.holder == self._me and token in (None, state.token):
                return _LockState(token=state.token, reservation=state.reservation)
            reservation = state.get_reservation(now)
            is_withdrawn = token is None and reservation is not None and reservation.waiter == self._me
            return replace(state, reservation=msgspec.UNSET) if is_withdrawn else None

        if token is None:
            self._waiting_since = None
        await self._update(clear)

    def _reserve(self, state: _LockState, now: float) -> _LockState | None:
        """Return the state with this client's reservation, if it is time to make or renew one.

        A free lock is never reserved, so a client that watches without acquiring cannot keep the others out.
        """
        if self._waiting_since is None or state.expires_at <= now or state.holder == self._me:
            return None
        if (current := state.get_reservation(now)) is not None:
            is_due = current.waiter == self._me and now - current.renewed_at > RESERVATION_SECONDS / 2
            if not is_due and current.waiting_since <= self._waiting_since:
                return None
        return replace(state, reservation=_Reservation(self._me, self._waiting_since, now))

    async def _update(self, change: Callable[[_LockState, float], _LockState | None]) -> _LockState | None:
        """Apply `change` atomically and return its result. Nothing is written if that is None."""
        while True:
            snapshot = await self._record.read()
            self._min_token = snapshot.min_token
            state = change(snapshot.decode(_LockState), snapshot.now)
            if state is None or await self._record.swap(snapshot, msgspec.json.encode(state).decode()):
                return state

    async def _watch(self, notify: Callable[[], None]) -> None:
        while True:
            async with self._calls.turn():
                snapshot = await self._record.read()
                state = snapshot.decode(_LockState)
                if (reserved := self._reserve(state, snapshot.now)) is not None:
                    await self._record.swap(snapshot, msgspec.json.encode(reserved).decode())
            may_skip_turn = state.expires_at <= snapshot.now and self._is_about_to_give_up()
            if may_skip_turn or state.is_free_for(self._me, snapshot.now):
                notify()
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
