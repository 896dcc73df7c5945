"""`oneleader.Lock` in threads, in asyncio and in processes that are signalled."""

import asyncio
import contextlib
import contextvars
import os
import shutil
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

import pytest

from oneleader import Lock, LockLostError, Once
from oneleader.locks.background import Keeper
from tests.locks.stores_support import Store, start_python
from tests.support.ports import free_ports
from tests.support.processes import wait_until_blocked
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow


def test_threads_that_share_a_lock_exclude_each_other(store: Store, name: str) -> None:
    lock, events = Lock(store.url, name), []

    def work(_: int) -> None:
        with lock as lease:
            events.append(lease.token)
            assert lease.wait(0.02)
            events.append(lease.token)
        assert not lease.held()

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(work, range(6)))
    assert events == sorted(events) and len(set(events)) == 6


def test_tasks_that_share_a_lock_exclude_each_other(store: Store, name: str) -> None:
    lock, events = Lock(store.url, name), []

    async def work() -> None:
        async with lock as lease:
            events.append(lease.token)
            await asyncio.sleep(0.02)
            events.append(lease.token)

    async def scenario() -> None:
        await asyncio.gather(work(), work(), work())

    asyncio.run(scenario())
    assert events == sorted(events) and len(set(events)) == 3


@pytest.mark.parametrize("timeout", [0, "50 ms"])
def test_timeout_raises_while_lock_is_held(file_url: str, timeout: int | str) -> None:
    with Lock(file_url, "a"), ThreadPoolExecutor(1) as thread, pytest.raises(TimeoutError, match="did not acquire"):
        thread.submit(Lock(file_url, "a", timeout=timeout).__enter__).result()


def test_exception_releases_lock(file_url: str, first_token: int) -> None:
    with pytest.raises(KeyError), Lock(file_url, "a", ttl="1h"):
        raise KeyError
    with Lock(file_url, "a", ttl="1h", timeout=0) as lease:
        assert lease.token == first_token + 2


def test_unreachable_service_times_out() -> None:
    with pytest.raises(TimeoutError), Lock(f"redis://127.0.0.1:{free_ports(1)[0]}", "a", timeout=0.1):
        pytest.fail("acquired without a server")


def test_reentry_raises_instead_of_waiting(file_url: str) -> None:
    lock = Lock(file_url, "a")
    with lock, pytest.raises(RuntimeError, match="reentrant"), lock:
        pytest.fail("entered twice")


@pytest.mark.parametrize(("timeout", "error"), [(None, RuntimeError), ("1h", RuntimeError), ("1h", TimeoutError)])
def test_second_object_for_a_held_lock_raises(
    file_url: str, first_token: int, timeout: str | None, error: type[Exception]
) -> None:
    inner = Lock(f"{file_url}/", "a", timeout=timeout)
    with Lock(file_url, "a"), Lock(file_url, "b"), Lock(f"{file_url}/other", "a"):  # noqa: SIM117
        with pytest.raises(error, match="reentrant"), inner:
            pytest.fail("entered twice")
    with inner as lease:
        assert lease.token == first_token + 2


def test_task_that_would_block_the_holder_raises(file_url: str) -> None:
    async def enter() -> None:
        async with Lock(file_url, "a"):
            pass

    async def block_loop() -> None:
        with Lock(file_url, "a"):
            pytest.fail("two holders")

    async def scenario() -> None:
        async with Lock(file_url, "a"):
            for inner in (enter(), asyncio.create_task(block_loop())):
                with pytest.raises(RuntimeError, match="reentrant"):
                    await inner
            child = asyncio.create_task(enter())
            await asyncio.sleep(0)
        await child

    asyncio.run(scenario())
    with Lock(file_url, "a"), pytest.raises(RuntimeError, match="reentrant"):
        asyncio.run(enter())


def test_pooled_thread_may_wait_for_the_block_of_another_request(file_url: str) -> None:
    """FastAPI enters a dependency in a thread of its pool, with a copy of the request's context."""
    first = Lock(file_url, "a")
    contextvars.copy_context().run(first.__enter__)
    with pytest.raises(TimeoutError, match="did not acquire"):
        contextvars.copy_context().run(Lock(file_url, "a", timeout=0.01).__enter__)
    first.__exit__(None, None, None)


def test_one_object_cannot_be_entered_twice_through_a_stack(file_url: str) -> None:
    lock = Lock(file_url, "a", timeout=TIMEOUT_SECONDS)
    with contextlib.ExitStack() as stack:
        stack.enter_context(lock)
        with pytest.raises(RuntimeError, match="reentrant"):
            stack.enter_context(lock)


def test_reentry_through_a_context_manager_function_raises(file_url: str) -> None:
    @contextlib.contextmanager
    def locked():
        with Lock(file_url, "a", timeout=TIMEOUT_SECONDS):
            yield

    @contextlib.asynccontextmanager
    async def locked_async():
        async with Lock(file_url, "a", timeout=TIMEOUT_SECONDS):
            yield

    async def scenario() -> None:
        async with locked_async(), locked_async():
            pytest.fail("entered twice")

    with locked(), pytest.raises(RuntimeError, match="reentrant"), locked():
        pytest.fail("entered twice")
    with pytest.raises(RuntimeError, match="reentrant"):
        asyncio.run(scenario())


@pytest.mark.parametrize("kind", ["lock", "job"])
@pytest.mark.parametrize("entry", ["direct", "stack", "stack in a task", "executor", "generator"])
def test_thread_waits_for_a_hold_that_another_thread_ends(
    file_url: str, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest, kind: str, entry: str
) -> None:
    at = datetime(2020, 1, 1, tzinfo=UTC)
    create: Callable[[], contextlib.AbstractContextManager[object]] = {
        "lock": lambda: Lock(file_url, "a"),
        "job": lambda: Once(file_url, "a", per="1h", at=at, guarantee="at-least-once").claim_or_none(),
    }[kind]
    first, second, stack, start = create(), create(), contextlib.ExitStack(), Keeper.start
    closer = threading.Thread(target=stack.close)
    request.addfinalizer(stack.close)

    def start_and_end_first(*args: object, **kwargs: object) -> object:
        closer.start()
        return start(*args, **kwargs)

    @contextlib.contextmanager
    def wrap():
        with first:
            yield

    def enter_both(call: Callable[[Callable[[], object]], object] = lambda function: function()) -> None:
        if entry == "direct":
            first.__enter__()
            stack.push(first)
        elif entry == "executor":
            call(first.__enter__)
            stack.push(first)
        else:
            stack.enter_context(wrap() if entry == "generator" else first)
        monkeypatch.setattr(Keeper, "start", start_and_end_first)
        call(second.__enter__)
        second.__exit__(None, None, None)

    async def enter_in_task() -> None:
        enter_both()

    if entry == "executor":
        with ThreadPoolExecutor(1) as pool:
            enter_both(lambda function: pool.submit(function).result())
    elif entry == "stack in a task":
        asyncio.run(enter_in_task())
    else:
        enter_both()
    closer.join()


def break_lock(tmp_path: Path) -> None:
    (tmp_path / "locks").rename(tmp_path / "moved")
    shutil.copy(__file__, tmp_path / "locks")


def test_loss_wakes_thread_and_raises(file_url: str, tmp_path: Path) -> None:
    with pytest.raises(LockLostError), Lock(file_url, "a", ttl=1) as lease:  # noqa: PT012
        break_lock(tmp_path)
        assert not lease.wait(600)


def test_loss_cancels_task_and_raises(file_url: str, tmp_path: Path) -> None:
    async def scenario() -> int:
        with pytest.raises(LockLostError):  # noqa: PT012
            async with Lock(file_url, "a", ttl=1):
                break_lock(tmp_path)
                await asyncio.sleep(600)
        await asyncio.sleep(0)
        return asyncio.current_task().cancelling()

    assert asyncio.run(scenario()) == 0


def test_cancellation_propagates_and_releases(file_url: str, first_token: int) -> None:
    async def hold(entered: asyncio.Event) -> None:
        async with Lock(file_url, "a", ttl="1h"):
            entered.set()
            await asyncio.sleep(600)

    async def scenario() -> None:
        entered = asyncio.Event()
        holder = asyncio.create_task(hold(entered))
        await entered.wait()
        waiter = asyncio.create_task(hold(entered))
        await asyncio.sleep(0.05)
        for task in (waiter, holder):
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(scenario())
    with Lock(file_url, "a", ttl="1h", timeout=0) as lease:
        assert lease.token == first_token + 2


@pytest.mark.parametrize(
    ("url", "options", "message"),
    [
        ("mysql://127.0.0.1/app", {}, "postgresql://"),
        ("file://locks", {}, "three slashes"),
        ("/locks", {}, "put file:// before"),
        (Path("/locks"), {}, "expected a string, got PosixPath"),
        (None, {}, "expected a string, got NoneType"),
        ("file:///locks?mode=1", {}, "unknown option"),
        ("postgresql://127.0.0.1/app?sslmod=require", {}, "sslmod"),
        ("file:///locks", {"ttl": 0}, "ttl"),
        ("file:///locks", {"ttl": "10"}, "no unit"),
        ("file:///locks", {"timeout": float("nan")}, "timeout"),
    ],
)
def test_constructor_rejects_invalid_arguments(url: str, options: dict[str, object], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        Lock(url, "a", **options)


def test_constructor_rejects_a_name_that_is_not_a_string(file_url: str) -> None:
    with pytest.raises(ValueError, match="invalid lock name 5"):
        Lock(file_url, 5)


PROLOGUE = (
    "import asyncio, os, signal, sys, threading, time, oneleader\nlock = oneleader.Lock(sys.argv[1], 'a', ttl='1h')\n"
)
HOLDERS = {
    "main_thread": """
with lock:
    try:
        print("held")
        time.sleep(600)
    finally:
        print("stopped")
""",
    "other_thread": """
def work():
    with lock as lease:
        print("held")
        lease.wait(600)
        print("stopped")
threading.Thread(target=work).start()
time.sleep(600)
""",
    "task": """
async def work():
    async with lock:
        try:
            print("held")
            await asyncio.sleep(600)
        finally:
            print("stopped")
asyncio.run(work())
""",
}


@pytest.mark.parametrize("holder", HOLDERS)
def test_sigterm_ends_block_releases_lock_and_terminates(file_url: str, first_token: int, holder: str) -> None:
    with start_python("-c", PROLOGUE + HOLDERS[holder], file_url) as process:
        assert process.stdout.readline() == "held\n"
        if holder != "task":
            wait_until_blocked(process.pid)
        process.terminate()
        assert (process.stdout.read(), process.wait()) == ("stopped\n", -signal.SIGTERM)
    with Lock(file_url, "a", ttl="1h", timeout=0) as lease:
        assert lease.token == first_token + 2


SIGNAL_OTHER_THREAD = """
def receive_sigterm():
    os.read(signal_request, 1)
    signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
threading.Thread(target=receive_sigterm, daemon=True).start()
"""
WAITERS = {
    "task_in_block": HOLDERS["task"],
    "main_thread_in_wait": HOLDERS["main_thread"]
    .replace("lock:", "lock as lease:")
    .replace("time.sleep", "lease.wait"),
    "main_thread_acquiring": """
print("held")
oneleader.Lock(sys.argv[1], "b").__enter__()
""",
}


@pytest.mark.parametrize("waiter", WAITERS)
def test_sigterm_that_interrupts_no_system_call_is_handled(file_url: str, tmp_path: Path, waiter: str) -> None:
    # A signal to another thread has the same effect as one that arrives just before the main thread blocks.
    request = tmp_path / "request"
    os.mkfifo(request)
    program = PROLOGUE + "signal_request = os.open(sys.argv[2], os.O_RDWR)" + SIGNAL_OTHER_THREAD + WAITERS[waiter]
    with Lock(file_url, "b", ttl="1h"), start_python("-c", program, file_url, str(request)) as process:
        assert process.stdout.readline() == "held\n"
        wait_until_blocked(process.pid)
        request.write_bytes(b"x")
        assert process.wait(TIMEOUT_SECONDS) == -signal.SIGTERM


def test_own_handler_runs_during_a_wait_if_another_thread_gets_the_signal(file_url: str, tmp_path: Path) -> None:
    os.mkfifo(request := tmp_path / "request")
    setup = "signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))\nsignal_request = os.open(sys.argv[2], os.O_RDWR)"
    program = PROLOGUE + setup + SIGNAL_OTHER_THREAD + WAITERS["main_thread_in_wait"]
    with start_python("-c", program, file_url, str(request)) as process:
        assert process.stdout.readline() == "held\n"
        wait_until_blocked(process.pid)
        request.write_bytes(b"x")
        assert process.wait(TIMEOUT_SECONDS) == 7


def test_own_sigterm_handler_is_kept_and_exit_releases_lock(file_url: str, first_token: int) -> None:
    program = "import signal, sys\nsignal.signal(signal.SIGTERM, lambda *_: sys.exit(7))\n" + PROLOGUE
    with start_python(
        "-c", program + HOLDERS["other_thread"].replace("=work", "=work, daemon=True"), file_url
    ) as process:
        assert process.stdout.readline() == "held\n"
        wait_until_blocked(process.pid)
        process.terminate()
        assert process.wait() == 7
    with Lock(file_url, "a", ttl="1h", timeout=0) as lease:
        assert lease.token == first_token + 2


def test_sigterm_terminates_block_that_ignores_it_and_keeps_lock(file_url: str) -> None:
    program = PROLOGUE + "oneleader.locks.termination.GRACE_SECONDS = 0.1"
    with start_python("-c", program + HOLDERS["other_thread"].replace("lease.wait", "time.sleep"), file_url) as process:
        assert process.stdout.readline() == "held\n"
        wait_until_blocked(process.pid)
        process.terminate()
        assert process.wait() == -signal.SIGTERM
    with pytest.raises(TimeoutError), Lock(file_url, "a", timeout=0):
        pytest.fail("released while its block was running")


def test_forked_child_neither_holds_nor_releases(file_url: str) -> None:
    program = """
with lock as lease:
    if os.fork() == 0:
        print(lease.held())
        sys.exit()
    os.wait()
    print(lease.held())
    time.sleep(600)
"""
    with start_python("-W", "ignore", "-c", PROLOGUE + program, file_url) as process:
        assert [process.stdout.readline() for _ in range(2)] == ["False\n", "True\n"]
        with pytest.raises(TimeoutError), Lock(file_url, "a", timeout=0):
            pytest.fail("the child released the lock")


def test_lease_is_renewed_while_event_loop_is_blocked(file_url: str) -> None:
    async def scenario() -> bool:
        async with Lock(file_url, "a", ttl=3) as lease:
            time.sleep(3.5)
            return lease.held()

    assert asyncio.run(scenario())
