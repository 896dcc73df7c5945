"""`Lock` and `Once` leave the rest of the process alone: its signals, its children, its threads and its greenlets."""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import psycopg
import pytest

from oneleader import Lock, Once
from oneleader.locks import background
from oneleader.locks.termination import _get_handler
from oneleader.runtime.coordination.common.sharing import POOL_SIZE
from oneleader.runtime.coordination.file import FileRecord
from tests.locks.stores_support import STORES, Store, start_python
from tests.support.processes import wait_until_blocked
from tests.support.waiting import TIMEOUT_SECONDS, eventually, eventually_async

pytestmark = pytest.mark.slow

NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
PROLOGUE = "import asyncio, os, signal, sys, threading, time, oneleader\nurl, name = sys.argv[1:3]\n"


@pytest.fixture
def default_sigterm():
    previous = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGTERM, previous)


def has_default_sigterm() -> bool:
    return signal.getsignal(signal.SIGTERM) is signal.SIG_DFL and _get_handler(signal.SIGTERM) is None


@pytest.mark.usefixtures("default_sigterm")
def test_sigterm_is_handled_only_while_a_block_is_open(file_url: str) -> None:
    first, second = Lock(file_url, "a"), Lock(file_url, "b")
    assert has_default_sigterm()
    with ThreadPoolExecutor(1) as thread:
        with first:
            thread.submit(second.__enter__).result()
        assert not has_default_sigterm()
        thread.submit(second.__exit__, None, None, None).result()
    assert has_default_sigterm()


@pytest.mark.usefixtures("default_sigterm")
@pytest.mark.parametrize("is_in_main_thread", [True, False])
def test_handler_that_is_installed_during_a_block_is_kept(file_url: str, is_in_main_thread: bool) -> None:
    lock, received = Lock(file_url, "a"), []
    with ThreadPoolExecutor(1) as thread:
        call = (lambda function: function()) if is_in_main_thread else lambda function: thread.submit(function).result()
        call(lock.__enter__)
        signal.signal(signal.SIGTERM, lambda number, _: received.append(number))
        call(lambda: lock.__exit__(None, None, None))
    assert _get_handler(signal.SIGTERM) is not None
    signal.raise_signal(signal.SIGTERM)
    assert received == [signal.SIGTERM]


def test_terminating_children_of_a_holder_affects_only_them(file_url: str) -> None:
    program = """
with oneleader.Lock(url, name) as lease:
    for _ in range(30):
        if (child := os.fork()) == 0:
            sum(range(10**12))
        os.kill(child, signal.SIGTERM)
        assert os.waitpid(child, 0)[1] == signal.SIGTERM
    print(lease.wait(0.1))
"""
    with start_python("-W", "ignore", "-c", PROLOGUE + program, file_url, "a") as process:
        assert (process.stdout.read(), process.wait()) == ("True\n", 0)


FORK_WITHOUT_HOOKS = """
import ctypes, oneleader.locks.lock
def is_running(thread):
    try:
        return ") S " not in open(f"/proc/self/task/{thread}/stat").read()
    except (FileNotFoundError, ProcessLookupError):  # The thread has ended since it was listed.
        return False
def fork():
    while any(is_running(thread) for thread in os.listdir("/proc/self/task") if int(thread) != os.getpid()):
        time.sleep(0.01)
    sys.setswitchinterval(1000)  # a thread that asks for the GIL during the fork would block the child
    return ctypes.PyDLL(None).fork()
"""


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_child_of_a_fork_without_hooks_has_its_own_locks(file_url: str) -> None:
    program = """
with oneleader.Lock(url, name, ttl="1h") as lease:
    for takes_lock in (True, False):
        if (child := fork()) == 0:
            if takes_lock:
                with oneleader.Lock(url, "child") as own:
                    print(own.held(), lease.held())
            signal.raise_signal(signal.SIGTERM)
        print(os.waitpid(child, 0)[1])
print("survived")
"""
    with start_python("-c", PROLOGUE + FORK_WITHOUT_HOOKS + program, file_url, "a") as process:
        assert (process.communicate(timeout=TIMEOUT_SECONDS)[0], process.wait()) == (
            "True False\n15\n15\nsurvived\n",
            0,
        )


def test_master_of_uwsgi_keeps_no_thread_after_a_block(file_url: str) -> None:
    program = """
import types
sys.modules["uwsgi"] = types.SimpleNamespace(worker_id=lambda: 0)
with oneleader.Lock(url, name):
    oneleader.locks.background.CLEANUP_SECONDS = 600
print("oneleader" in [thread.name for thread in threading.enumerate()])
"""
    with start_python("-c", PROLOGUE + program, file_url, "a") as process:
        assert process.stdout.read() == "False\n"


def test_sigterm_terminates_a_block_that_is_in_a_c_call(file_url: str) -> None:
    program = """
import ctypes
lock, libc, mutex = oneleader.Lock(url, name), ctypes.CDLL(None), ctypes.create_string_buffer(128)
oneleader.locks.termination.GRACE_SECONDS = 0.2
with lock:
    libc.pthread_mutex_lock(mutex)
    print("held")
    libc.pthread_mutex_lock(mutex)
"""
    with start_python("-c", PROLOGUE + program, file_url, "a") as process:
        assert process.stdout.readline() == "held\n"
        wait_until_blocked(process.pid)
        process.terminate()
        assert process.wait() == -signal.SIGTERM


FORKS = """
import gc
guarantee, ending = sys.argv[3:]
guard = oneleader.Lock(url, name)
if guarantee != "lock":
    guard = oneleader.Once(url, name, per="270000h", guarantee=guarantee)
with guard as held:
    if guarantee == "exactly-once":
        held.connection.execute("CREATE TEMPORARY TABLE effects ON COMMIT DROP AS SELECT 1")
    if (child := os.fork()) == 0:
        with oneleader.Lock(url, name + " of the child"):
            gc.collect()
        if ending == "raise":
            sys.exit()
    else:
        print(os.waitpid(child, 0)[1])
        if guarantee == "exactly-once":
            held.connection.execute("SELECT * FROM effects")
        input()
"""


@pytest.mark.parametrize("ending", ["return", "raise"])
@pytest.mark.parametrize(
    ("store", "guarantee"),
    [
        ("file", "at-least-once"),
        *(pytest.param("redis", kind, marks=STORES["redis"].marks) for kind in ("lock", "at-most-once")),
        *(pytest.param("postgresql", kind, marks=STORES["postgresql"].marks) for kind in ("lock", "exactly-once")),
    ],
    indirect=["store"],
)
def test_forked_child_ends_nothing_of_its_parent(store: Store, name: str, guarantee: str, ending: str) -> None:
    arguments = "-W", "ignore", "-c", PROLOGUE + FORKS, store.url, name, guarantee, ending
    with start_python(*arguments, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout.readline() == "0\n"
        if guarantee == "lock":
            with pytest.raises(TimeoutError), Lock(store.url, name, timeout=0):
                pytest.fail("the child released the lock")
        elif guarantee != "at-most-once":
            with Once(store.url, name, per="1h", at=NOON, skip_if_running=True).claim_or_none() as claim:
                assert claim is None
        assert (process.communicate("\n")[1], process.wait()) == ("", 0)


@pytest.mark.parametrize("kind", ["lock", "at-most-once", "at-least-once"])
def test_task_cancelled_during_its_write_leaves_nothing(
    file_url: str, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    create, writing, may_write = FileRecord._create, threading.Event(), threading.Event()

    def create_slowly(*arguments: object) -> bool:
        writing.set()
        may_write.wait()
        return create(*arguments)

    async def enter() -> int | None:
        once = {"per": "1h", "at": NOON, "guarantee": kind, "ttl": "1h"}
        async with Lock(file_url, "a", ttl="1h") if kind == "lock" else Once(file_url, "a", **once) as held:
            return held and held.token

    async def scenario() -> int | None:
        task = asyncio.create_task(enter())
        await eventually_async(writing.is_set)
        task.cancel()
        await asyncio.sleep(0.05)
        may_write.set()
        await asyncio.wait({task})
        await eventually_async(lambda: not background._process.get().worker.keepers)
        return await enter()

    monkeypatch.setattr(FileRecord, "_create", create_slowly)
    assert asyncio.run(scenario()) is not None


@pytest.mark.parametrize("store", [STORES["postgresql"], STORES["redis"]], indirect=True)
def test_locks_share_one_thread_and_a_few_connections(store: Store, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGAPPNAME", "many locks")

    def count_descriptors() -> int:
        return len(os.listdir("/dev/fd"))  # noqa: PTH208

    async def hold(number: int) -> None:
        async with Lock(store.url, f"{name}{number}", ttl=60):
            await asyncio.sleep(600)

    async def scenario() -> None:
        async with contextlib.AsyncExitStack() as stack:
            threads, descriptors = threading.active_count(), count_descriptors()
            for number in range(100):
                await stack.enter_async_context(Lock(store.url, f"{name}{number}", ttl=60))
            waiters = [asyncio.create_task(hold(number)) for number in range(100)]
            await asyncio.sleep(0.5)
            assert threading.active_count() <= threads + 1
            assert count_descriptors() <= descriptors + POOL_SIZE + 6  # a subscription, the loop's three and a pipe
            for waiter in waiters:
                waiter.cancel()
            await asyncio.wait(waiters)

    asyncio.run(scenario())
    eventually(lambda: "oneleader" not in [thread.name for thread in threading.enumerate()], "the thread to end")
    if store.url.startswith("postgresql"):
        with psycopg.connect(store.url, autocommit=True, application_name="test") as connection:
            query = "SELECT FROM pg_stat_activity WHERE application_name = 'many locks'"
            eventually(lambda: not connection.execute(query).rowcount, "the connections to close")


def test_lookup_thread_imports_no_module() -> None:
    """gevent replaces the import locks with locks at which a thread of the operating system can wait forever."""
    program = """
import sys
from oneleader.runtime.base.portable_threads import BackgroundLoop
loop = BackgroundLoop()
before = set(sys.modules)
loop.run_until_complete(loop.getaddrinfo("localhost", 1))
loop.close()
print(sorted(set(sys.modules) - before))
"""
    with start_python("-c", program) as process:
        assert process.communicate()[0] == "[]\n"


@pytest.mark.parametrize("order", ["patch first", "import first"])
def test_greenlets_exclude_each_other_and_a_busy_one_keeps_its_lock(store: Store, name: str, order: str) -> None:
    steps = ["from gevent import monkey; monkey.patch_all()", "from oneleader import Lock, Once"]
    program = """
import gevent
tokens = []
def hold():
    with Lock(url, name) as lease, Once(url, name, per="270000h").claim_or_none() as claim:
        assert asyncio._get_running_loop() is None
        tokens.append(lease.token)
        gevent.sleep(0.02)
        tokens.append(lease.token)
    return claim is not None
runs = [each.value for each in gevent.joinall([gevent.spawn(hold) for _ in range(4)], raise_error=True)]
with Lock(url, name, ttl=2) as lease:
    monkey.get_original("time", "sleep")(2)
print(sum(runs), len(set(tokens)), tokens == sorted(tokens))
"""
    url = store.url.replace("127.0.0.1", "localhost")
    start = "\n".join(steps if order == "patch first" else reversed(steps))
    with start_python(
        "-W", "ignore", "-c", f"{start}\n{PROLOGUE}{program}", url, name, stderr=subprocess.PIPE
    ) as process:
        assert process.communicate() == ("1 4 True\n", "")
