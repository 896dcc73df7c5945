"""`Lock.lead` in asyncio, in threads and in a process that is signalled."""

import asyncio
import contextlib
import signal
import threading

import pytest

from oneleader import Lease, Lock
from oneleader.locks import leading, termination
from oneleader.runtime.base import watchdog
from tests.locks.stores_support import start_python
from tests.support.waiting import eventually, eventually_async

pytestmark = pytest.mark.slow

PROGRAM = """
import asyncio, sys, oneleader

def in_thread(lease):
    print("started")
    while lease.wait(60):
        pass
    print("ended")

async def in_task(token):
    print("started")
    try:
        await asyncio.Event().wait()
    finally:
        await asyncio.sleep(0.01)
        print("ended")

oneleader.Lock(sys.argv[1], "reports", ttl="1h").lead(globals()[sys.argv[2]]).run(handle_signals=True)
"""


@pytest.fixture(autouse=True)
def short_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leading, "PAUSE_SECONDS", 0.01)


def test_task_runs_again_after_a_failure_and_ends_before_the_release(
    file_url: str, caplog: pytest.LogCaptureFixture
) -> None:
    tokens, is_held_at_end = [], []

    async def is_held() -> bool:
        try:
            async with Lock(file_url, "reports", timeout=0):
                return False
        except TimeoutError:
            return True

    async def work(token: int) -> None:
        tokens.append(token)
        if len(tokens) == 1:
            raise OSError("the database is down")
        try:
            await asyncio.Event().wait()
        finally:
            is_held_at_end.append(await is_held())

    async def scenario() -> None:
        async with Lock(file_url, "reports", ttl="1h").lead(work):
            await eventually_async(lambda: len(tokens) == 2)
            assert not termination._state.get().blocks
        assert not await is_held()

    asyncio.run(scenario())
    assert tokens[0] < tokens[1] and is_held_at_end == [True]
    assert "the database is down" in caplog.text


def test_thread_runs_again_after_a_loss_and_a_standby_stops(file_url: str, caplog: pytest.LogCaptureFixture) -> None:
    leases = []

    def work(lease: Lease) -> None:
        leases.append(lease)
        while lease.wait(60):
            pass

    with Lock(file_url, "reports", ttl="1h").lead(work):
        eventually(lambda: bool(leases))
        with Lock(file_url, "reports").lead(work):
            pass
        leases[0]._client._is_lost = True
        eventually(lambda: len(leases) == 2)
    assert leases[0].token < leases[1].token and not leases[1].held()
    assert "still running" not in caplog.text


def test_lock_of_a_busy_thread_outlasts_its_service(file_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.runtime.hosting.supervision.service.OVERDUE_SECONDS", 0.01)
    has_begun, may_end = threading.Event(), threading.Event()

    def work(_: Lease) -> None:
        has_begun.set()
        may_end.wait()

    try:
        with Lock(file_url, "reports", ttl="1h").lead(work):
            eventually(has_begun.is_set)
        with pytest.raises(TimeoutError), Lock(file_url, "reports", timeout=0):
            pass
    finally:
        may_end.set()
    with Lock(file_url, "reports", timeout=60):
        pass


def test_lock_of_a_hung_thread_expires_when_the_service_stops(file_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.runtime.hosting.supervision.service.OVERDUE_SECONDS", 0.01)
    leases, may_end = [], threading.Event()

    def hang(lease: Lease) -> None:
        leases.append(lease)
        may_end.wait()

    try:
        with Lock(file_url, "reports", ttl=1).lead(hang):
            eventually(lambda: bool(leases))
        with Lock(file_url, "reports", timeout=60):
            assert not leases[0].held()
    finally:
        may_end.set()


@pytest.mark.parametrize("work", [asyncio.sleep, print])
def test_run_raises_a_permanent_error(file_url: str, work: object) -> None:
    with Lock(file_url, "reports", ttl="1h"), pytest.raises(TimeoutError):
        Lock(file_url, "reports", timeout=0).lead(work).run()


@pytest.mark.parametrize("work", ["in_thread", "in_task"])
def test_signal_ends_the_work_and_releases_the_lock(file_url: str, work: str) -> None:
    with start_python("-c", PROGRAM, file_url, work) as process:
        assert process.stdout.readline() == "started\n"
        process.send_signal(signal.SIGTERM)
        assert (process.stdout.read(), process.wait()) == ("ended\n", 0)
    with Lock(file_url, "reports", timeout=0) as lease:
        assert lease.held()


def test_task_stops_although_its_work_has_leaked_a_cancellation(
    file_url: str, caplog: pytest.LogCaptureFixture
) -> None:
    events = []

    async def work(token: int) -> None:
        asyncio.current_task().cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0)
        events.append("started")
        try:
            await asyncio.Event().wait()
        finally:
            events.append("ended")

    async def scenario() -> None:
        async with Lock(file_url, "reports", ttl="1h").lead(work):
            await eventually_async(lambda: bool(events))
        assert events == ["started", "ended"]

    asyncio.run(scenario())
    assert "still running" not in caplog.text


def test_task_cannot_wait_for_its_own_lock(file_url: str, caplog: pytest.LogCaptureFixture) -> None:
    async def work(token: int) -> None:
        async with Lock(file_url, "reports"):
            pass

    async def scenario() -> None:
        async with Lock(file_url, "reports", ttl="1h").lead(work):
            await eventually_async(lambda: "not reentrant" in caplog.text)

    asyncio.run(scenario())


HUNG_PROGRAM = """
import asyncio, sys, time, oneleader
from oneleader.runtime.hosting.supervision import service

service.OVERDUE_SECONDS = float(sys.argv[3])

def in_thread(lease=None):
    print("started", flush=True)
    while True:
        time.sleep(0.05)

async def in_executor(token):
    await asyncio.to_thread(in_thread)

async def in_loop(token):
    in_thread()

oneleader.Lock(sys.argv[1], "reports", ttl="1h").lead(globals()[sys.argv[2]]).run(handle_signals=True)
"""


@pytest.mark.parametrize("work", ["in_executor", "in_loop"])
def test_stop_of_hung_async_work_has_a_time_limit(file_url: str, work: str) -> None:
    with start_python("-c", HUNG_PROGRAM, file_url, work, "0.2") as process:
        assert process.stdout.readline() == "started\n"
        process.send_signal(signal.SIGTERM)
        assert process.wait() == watchdog.EXIT_STATUS


@pytest.mark.parametrize("work", ["in_thread", "in_executor", "in_loop"])
def test_second_signal_ends_the_process(file_url: str, work: str) -> None:
    with start_python("-c", HUNG_PROGRAM, file_url, work, "3600") as process:
        assert process.stdout.readline() == "started\n"
        # The system merges signals that are pending at once.
        eventually(lambda: process.send_signal(signal.SIGTERM) or process.poll() is not None)
        assert process.returncode == 128 + signal.SIGTERM


def test_function_that_returns_a_coroutine_stops_the_service(file_url: str) -> None:
    with pytest.raises(TypeError, match="partial"):
        Lock(file_url, "reports").lead(lambda _: asyncio.sleep(0)).run()
