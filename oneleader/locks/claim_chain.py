"""Claim one slot under each name of a call, one name after the other.

Until all are claimed, none counts as used, so a call that is skipped or interrupted withdraws those that it has.
"""

import contextlib
from collections.abc import Callable, Iterator, Sequence

from oneleader.locks.claim_client import ClaimClient, ClaimRequest
from oneleader.locks.claims import SlotStatus
from oneleader.locks.reentry import record_hold, would_wait_for_itself
from oneleader.locks.standing import Standing
from oneleader.runtime.coordination.common.records import Record


class ClaimChain:
    """The claims of one call in the store with the identity `store`. Use it with `with` or `async with`."""

    def __init__(
        self,
        store: object,
        create_record: Callable[[str], Record],
        requests: Sequence[ClaimRequest],
        standing: Standing,
    ) -> None:
        self.claims: list[tuple[ClaimClient, int]] = []
        """Each claim with its token. The last token is at least as high as the others."""
        self.skipped: tuple[ClaimRequest, SlotStatus] | None = None
        self._store, self._create_record, self._requests = store, create_record, requests
        self._standing = standing
        self._clients: list[ClaimClient] = []
        self._holds = contextlib.ExitStack()

    def __enter__(self) -> ClaimChain:
        try:
            for client in self._start_clients(blocks_thread=True):
                client.obtained.wait()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.ExitStack() as stack, self._holds:
            for client in self._clients:
                stack.callback(client.close)

    async def __aenter__(self) -> ClaimChain:
        try:
            for client in self._start_clients(blocks_thread=False):
                await client.obtained.wait_async()
        except BaseException:
            await self.__aexit__()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        async with contextlib.AsyncExitStack() as stack:
            for client in self._clients:
                stack.push_async_callback(client.aclose)
            self._holds.close()

    def mark_succeeded(self) -> None:
        """Complete the slot when the block ends. Otherwise it is left to another replica."""
        for client, _ in self.claims:
            client.succeeded = True

    def require_completed(self) -> None:
        """Raise the error because of which the slot was not completed, if there is one. Call this after the block."""
        for client, _ in self.claims:
            if client.completion_error is not None:
                raise client.completion_error

    def _start_clients(self, *, blocks_thread: bool) -> Iterator[ClaimClient]:
        """Start each client, and yield it. The caller must wait for its `obtained`."""
        min_token = 0
        for request in self._requests:
            if not request.final and would_wait_for_itself(self._identify(request), blocks_thread=blocks_thread):
                raise RuntimeError(f"a job is not reentrant, and this thread or task is already running {request}")
            client = ClaimClient(self._create_record(request.job), request, min_token, self._standing)
            self._clients.append(client)
            client.start()
            yield client
            if not isinstance(outcome := client.obtained.get(), SlotStatus):
                self.claims.append((client, min_token := outcome))
            elif client.take() is not SlotStatus.FREE:
                self.skipped = request, outcome
                return
        for client, _ in self.claims:
            client.take()
            if not client.request.final:
                self._holds.enter_context(record_hold(self._identify(client.request), lambda: True))

    def _identify(self, request: ClaimRequest) -> tuple[object, str, int]:
        return self._store, request.job, request.slot
