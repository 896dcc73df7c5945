"""What all back ends share: calls with a deadline, hints, libraries that are not there, endpoints in turn."""

import asyncio
import contextlib
import sys
from collections.abc import AsyncGenerator, Callable
from pathlib import Path

import pytest

from oneleader.runtime.coordination.common.client import Calls, import_optional
from oneleader.runtime.coordination.common.http import Endpoints
from oneleader.runtime.coordination.consul import ConsulLock
from oneleader.runtime.coordination.etcd import EtcdLock
from oneleader.runtime.coordination.kubernetes import KubernetesLock
from oneleader.runtime.coordination.service import LockService, UnavailableError
from oneleader.runtime.coordination.zookeeper import ZooKeeperLock
from tests.runtime.coordination.client_support import Answering
from tests.runtime.coordination.standins.http import Said
from tests.support.ports import free_ports

MAKERS: dict[str, Callable[[], LockService]] = {
    "etcd": lambda: EtcdLock(["http://127.0.0.1:1"], "key"),
    "zookeeper": lambda: ZooKeeperLock("127.0.0.1:1", "/path"),
    "kubernetes": lambda: KubernetesLock("http://127.0.0.1:1", "default", "lock"),
    "consul": lambda: ConsulLock("http://127.0.0.1:1", "key"),
}


@pytest.mark.parametrize("name", MAKERS)
async def test_missing_backend_library_error_names_the_extra(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    needed = "kazoo" if name == "zookeeper" else "httpx"
    monkeypatch.setitem(sys.modules, needed, None)
    with pytest.raises(ModuleNotFoundError, match=f"{name} locks need the {needed} library.*`{name}` extra"):
        MAKERS[name]()


def test_missing_transitive_dependency_error_is_preserved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "needy_library.py").write_text("import no_such_library_at_all\n")
    monkeypatch.syspath_prepend(str(tmp_path))
    with pytest.raises(ModuleNotFoundError, match="No module named 'no_such_library_at_all'"):
        import_optional("needy_library", "needy")


@pytest.mark.parametrize("name", MAKERS)
async def test_unused_client_can_be_closed(name: str) -> None:
    await MAKERS[name]().close()


@pytest.mark.parametrize(
    ("make", "said"),
    [
        (lambda: EtcdLock([], "key"), "at least one endpoint"),
        (lambda: EtcdLock(["127.0.0.1:2379"], "key"), "must start with http"),
        (lambda: EtcdLock(["http://127.0.0.1:2379"], ""), "must not be empty"),
        (lambda: EtcdLock(["http://127.0.0.1:2379"], "key", timeout=0), "timeout"),
        (lambda: ZooKeeperLock("127.0.0.1:2181", "locks"), "must start with a slash"),
        (lambda: ZooKeeperLock("127.0.0.1:2181", "/"), "must start with a slash"),
        (lambda: ZooKeeperLock("127.0.0.1:2181", "/locks", tick_time=-1), "tick time"),
        (lambda: ConsulLock("http://127.0.0.1:8500", "/key"), "must not be empty or start with a slash"),
        (lambda: ConsulLock("http://127.0.0.1:8500", "key", lock_delay=61), "lock delay"),
        (lambda: ConsulLock("http://127.0.0.1:8500", "key", behavior="keep"), "behavior"),  # type: ignore[arg-type]
    ],
)
async def test_clients_reject_invalid_arguments(make: Callable[[], LockService], said: str) -> None:
    with pytest.raises(ValueError, match=said):
        make()


# Calls ---------------------------------------------------------------------------------------------------------------


async def test_calls_are_serialized() -> None:
    calls, under_way, most = Calls(10.0), 0, 0

    async def one() -> None:
        nonlocal under_way, most
        async with calls.turn():
            under_way += 1
            most = max(most, under_way)
            await asyncio.sleep(0)
            under_way -= 1

    await asyncio.gather(*(one() for _ in range(10)))
    assert most == 1


async def test_pending_hints_are_coalesced() -> None:
    calls, told = Calls(10.0), asyncio.Event()

    async def watch(tell: Callable[[], None]) -> None:
        for _ in range(5):
            tell()
        told.set()
        await asyncio.Event().wait()

    hints = calls.hints(watch)
    await anext(hints)
    await told.wait()
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0.05):
            await anext(hints)


async def test_unavailable_watch_is_retried() -> None:
    calls, begun = Calls(10.0), 0

    async def watch(tell: Callable[[], None]) -> None:
        nonlocal begun
        begun += 1
        if begun < 3:
            raise UnavailableError
        tell()
        await asyncio.Event().wait()

    await anext(calls.hints(watch))
    assert begun == 3


async def test_unexpected_watch_error_propagates() -> None:
    async def watch(_: Callable[[], None]) -> None:
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        await anext(Calls(10.0).hints(watch))


@contextlib.asynccontextmanager
async def endpoints(*ports: int, timeout: float = 10.0) -> AsyncGenerator[Endpoints]:
    made = Endpoints([f"http://127.0.0.1:{port}" for port in ports], "test", timeout, None, dict)
    try:
        yield made
    finally:
        await made.close()


async def test_failing_endpoint_falls_back_to_next() -> None:
    sick, well = Answering(Said(503, "no leader")), Answering(Said(200, {"a": 1}))
    try:
        async with endpoints(free_ports(1)[0], sick.port, well.port) as servers:
            for _ in range(3):
                assert (await servers.ask("GET", "/")).read(dict[str, int]) == {"a": 1}
        assert len(sick.requests) == 1
        assert len(well.requests) == 3
    finally:
        sick.kill()
        well.kill()


async def test_stalled_endpoint_gets_only_its_share_of_timeout() -> None:
    still, well = Answering(Said(200, {"a": 1})), Answering(Said(200, {"a": 2}))
    still.pause()
    try:
        async with endpoints(still.port, well.port, timeout=0.5) as servers:
            assert (await servers.ask("GET", "/")).read(dict[str, int]) == {"a": 2}
    finally:
        still.kill()
        well.kill()


async def test_error_includes_cause_when_all_endpoints_fail() -> None:
    sick = Answering(Said(503, "no leader"))
    try:
        async with endpoints(sick.port) as servers:
            with pytest.raises(UnavailableError, match=r"503.*no leader"):
                await servers.ask("GET", "/")
    finally:
        sick.kill()


async def test_malformed_response_raises_unavailable() -> None:
    strange = Answering(Said(200, ["what?"]))
    try:
        async with endpoints(strange.port) as servers:
            reply = await servers.ask("GET", "/")
            with pytest.raises(UnavailableError, match="invalid response"):
                reply.read(dict[str, int])
        async with contextlib.AsyncExitStack() as clients:
            for client in (
                EtcdLock([f"http://127.0.0.1:{strange.port}"], "key", timeout=2.0),
                KubernetesLock(f"http://127.0.0.1:{strange.port}", "default", "lock", timeout=2.0),
                ConsulLock(f"http://127.0.0.1:{strange.port}", "key", timeout=2.0),
            ):
                clients.push_async_callback(client.close)
                with pytest.raises(UnavailableError, match="invalid response"):
                    await client.acquire(10)
    finally:
        strange.kill()
