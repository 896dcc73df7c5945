"""A generated lease client on a lock service that is not a process of its protocol."""

import asyncio
import logging
import re
import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from oneleader.generated.lease.client import PROCESS
from oneleader.generated.raft.node import PROCESS as RAFT
from oneleader.runtime.configuration.reading import Config, ConfigError, settings_of
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.coordination.service import Grant, UnavailableError
from oneleader.runtime.coordination.transport import CoordinationTransport, NotAClientError
from oneleader.runtime.node.api import open_node
from oneleader.runtime.protocol.wire import Letter, codec_of
from oneleader.runtime.transport.stats import DropReason
from tests.runtime.coordination.transport_support import (
    KINDS,
    SECONDS,
    TIMERS,
    InMemory,
    Lock,
    client,
    leading,
    settings,
)
from tests.support.idle_clock import run_on_idle_clock

pytestmark = pytest.mark.slow


def test_second_client_takes_over_when_holder_stops(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock()
        async with client(tmp_path, lock, 2) as second:
            async with client(tmp_path, lock, 1) as first:
                holder = await leading(first, second)
                other = second if holder is first else first
                assert holder.token() == 1
                for _ in range(20):  # renewed again and again, well beyond the lease
                    await asyncio.sleep(0.05)
                    assert (holder.token(), other.token()) == (1, None)
                assert holder.ask("give_up")
                assert holder.token() is None
                await leading(first, second)
                assert lock.token == 2
            await leading(second)
            assert second.token() == lock.token

    run_on_idle_clock(main())


def test_leadership_ends_at_deadline_without_running_a_step(tmp_path: Path) -> None:
    """As after a pause: no handler has run yet, and the clock says that the time is over."""

    async def main() -> None:
        lock = Lock()
        async with client(tmp_path, lock) as node:
            await leading(node)
            time.sleep(0.3)  # Block the event loop.
            assert node.replica.state.holding
            assert node.token() is None

    asyncio.run(main())


def test_lease_deadline_counts_from_request_time(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock()

        class Slow(InMemory):
            async def acquire(self, time_to_live: float) -> Grant | None:
                found = await super().acquire(time_to_live)
                await asyncio.sleep(0.15)  # granted at once, and told late
                return found

            async def renew(self, token: int) -> float | None:
                raise UnavailableError("cut off")

        async with asyncio.timeout(SECONDS):
            async with open_node(settings(tmp_path, 1), PROCESS, service=Slow(lock)) as node:
                await leading(node)
                # This clock can meet the limit exactly, so rounding errors must not decide.
                assert round(node.replica.leads_until() - time.monotonic(), 6) <= 0.1

    run_on_idle_clock(main())


def test_late_grant_is_renewed_before_application_is_notified(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock()
        asked: list[float] = []

        class SlowOnce(InMemory):
            async def acquire(self, time_to_live: float) -> Grant | None:
                asked.append(time.monotonic())
                found = await super().acquire(time_to_live)
                if len(asked) == 1:
                    await asyncio.sleep(0.2)
                return found

        async with asyncio.timeout(SECONDS):
            async with open_node(settings(tmp_path, 1), PROCESS, service=SlowOnce(lock)) as node:
                await leading(node)
                assert node.token() == 1
                assert node.replica.leads_until() > asked[0] + 0.25

    run_on_idle_clock(main())


def test_resign_releases_lock_to_another_client(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "oneleader.runtime.node.leadership.handover.CAMPAIGN_DELAY_FACTOR", 100
    )  # however busy the machine is

    async def main() -> None:
        lock = Lock()
        async with client(tmp_path, lock, 1) as first, client(tmp_path, lock, 2) as second:
            holder = await leading(first, second)
            assert holder.resign()
            assert holder.token() is None
            assert await leading(first, second) is not holder

    run_on_idle_clock(main())


def test_partitioned_client_steps_down_before_lease_expires(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock()
        async with client(tmp_path, lock) as node:
            await leading(node)
            lock.reachable = False
            while node.token() is not None:
                assert lock.held()
                await asyncio.sleep(0.002)
            assert not node.transport.connected(node.settings.peers[0])
            lock.reachable = True
            await leading(node)

    run_on_idle_clock(main())


def test_grant_shorter_than_requested_is_released(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        lock = Lock(grants_for=0.3)
        async with client(tmp_path, lock) as node:
            while lock.calls.count("release") < 2:
                await asyncio.sleep(0.005)
                assert node.token() is None

    run_on_idle_clock(main())
    assert "granted a lease of 0.3 s instead of 0.4 s, so the grant is not used" in caplog.text


def test_shortened_renewal_is_released_only_after_stepping_down(tmp_path: Path) -> None:
    """An earlier release would let another client acquire the lock while this one believes it holds it."""

    async def main() -> None:
        lock = Lock()
        held: list[int | None] = []

        class Watched(InMemory):
            async def release(self, token: int) -> None:
                held.append(node.token())
                await super().release(token)

        async with asyncio.timeout(SECONDS):
            async with open_node(settings(tmp_path, 1), PROCESS, service=Watched(lock)) as node:
                await leading(node)
                lock.grants_for = 0.3
                while "release" not in lock.calls:
                    await asyncio.sleep(0.002)
                assert held[0] is None

    run_on_idle_clock(main())


def test_repeated_acquire_does_not_release_held_grant() -> None:
    """The client holds it by then."""

    async def main() -> None:
        lock = Lock()
        told: list[bytes] = []
        transport = CoordinationTransport(InMemory(lock), PROCESS, 0.4, lambda _, payload: told.append(payload), "x")
        request = codec_of(PROCESS).encode(Letter(1, 0, PROCESS.message_types["acquire"](life=1, round=1)))
        await transport.start()
        for grants_for, answers in ((None, 1), (0.3, 2)):
            lock.grants_for = grants_for
            transport.send(SERVICE, request)
            while len(told) < answers:
                await asyncio.sleep(0.002)
        assert lock.calls == ["acquire", "acquire"]
        await transport.close()

    asyncio.run(main())


def test_unsupported_request_to_lock_service_is_dropped(caplog: pytest.LogCaptureFixture) -> None:
    transport = CoordinationTransport(InMemory(Lock()), PROCESS, 0.4, lambda sender, payload: None, "x")
    transport.send(SERVICE, codec_of(PROCESS).encode(Letter(1, 0, PROCESS.message_types["write"](token=1))))
    assert transport.stats.dropped[DropReason.CLOSED] == 1
    assert "dropped an unsupported request to the lock service at x" in caplog.text


def test_duplicate_queued_request_is_coalesced() -> None:
    async def main() -> None:
        lock = Lock()
        transport = CoordinationTransport(InMemory(lock), PROCESS, 0.4, lambda sender, payload: None, "x")
        encode, types = codec_of(PROCESS).encode, PROCESS.message_types
        for number in range(5):
            transport.send(SERVICE, encode(Letter(number, 0, types["acquire"](life=1, round=1))))
        transport.send(SERVICE, encode(Letter(5, 0, types["release"](token=1))))
        transport.send(SERVICE, encode(Letter(6, 0, types["acquire"](life=1, round=1))))
        await transport.start()
        while len(lock.calls) < 3:
            await asyncio.sleep(0.002)
        assert lock.calls == ["acquire", "release", "acquire"]
        await transport.close()

    asyncio.run(main())


@pytest.mark.parametrize("wrong", [ValueError("no such path"), UnicodeEncodeError("ascii", "é", 0, 1, "no"), None])
def test_client_retries_after_unexpected_errors(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, wrong: Exception | None
) -> None:
    async def main() -> None:
        lock = Lock()
        failed: list[str] = []

        class Wrong(InMemory):
            async def acquire(self, time_to_live: float) -> Grant | None:
                if len(failed) < 2:
                    failed.append("acquire")
                    if wrong is None:
                        return Grant(2**63, time_to_live)
                    raise wrong
                return await super().acquire(time_to_live)

            async def freed(self) -> AsyncIterator[None]:
                if "freed" not in failed:
                    failed.append("freed")
                    raise RecursionError("nested too deeply")
                async for _ in super().freed():
                    yield

        async with asyncio.timeout(SECONDS):
            async with open_node(settings(tmp_path, 1), PROCESS, service=Wrong(lock)) as node:
                await leading(node)

    run_on_idle_clock(main())
    said = "the granted fencing token 9223372036854775808 is out of range" if wrong is None else str(wrong)
    cause = said if wrong is None else f"{type(wrong).__name__}: {said}"
    assert re.search(rf"cannot use the lock service at \S+: {re.escape(cause)}", caplog.text)
    assert "cannot watch the lock at etcd://127.0.0.1:1/test: RecursionError: nested too deeply" in caplog.text


def test_each_cause_of_an_outage_is_logged_once_up_to_a_limit(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    causes = ["connection refused", "connection refused", "WRONGPASS", "connection refused", "a", "b", "c", "d"]

    class Failing(InMemory):
        async def acquire(self, time_to_live: float) -> Grant | None:
            if causes:
                raise UnavailableError(causes.pop(0))
            return await super().acquire(time_to_live)

    async def main() -> None:
        async with asyncio.timeout(SECONDS), open_node(settings(tmp_path, 1), PROCESS, service=Failing(Lock())) as node:
            await leading(node)

    run_on_idle_clock(main())
    logged = [line.rpartition(": ")[2] for line in caplog.messages if line.startswith("cannot use the lock service")]
    assert logged == ["connection refused", "WRONGPASS", "a", "b", "c"]
    assert sum(record.levelname == "WARNING" for record in caplog.records) == len(logged)


def test_node_with_injected_lock_service_requests_configured_lease(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock()
        config = Config(
            cluster="test",
            node="client1",
            state=str(tmp_path / "client1.db"),
            timers=TIMERS,
            members={"client1": "127.0.0.1:1", "lock_service1": "127.0.0.1:2"},
        )
        async with asyncio.timeout(SECONDS):
            async with open_node(settings_of(config, KINDS), PROCESS, service=InMemory(lock)) as node:
                await leading(node)
                assert lock.expires < time.monotonic() + 0.5

    run_on_idle_clock(main())


def test_grant_longer_than_requested_logs_warning(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        lock = Lock(grants_for=2.0)
        async with client(tmp_path, lock) as node:
            await leading(node)
            assert node.replica.leads_until() < time.monotonic() + 0.25

    with caplog.at_level(logging.WARNING):
        run_on_idle_clock(main())
    assert "granted a lease of 2 s instead of 0.4 s, so failover will take that much longer" in caplog.text


def test_freed_lock_is_acquired_immediately(tmp_path: Path) -> None:
    async def main() -> None:
        lock = Lock(holder=object(), expires=time.monotonic() + 3600)
        slow = {"lease": "3800 s", "deadline": "3700 s", "asked": "3700 s", "pace": "3600 s"}
        async with asyncio.timeout(SECONDS):
            async with open_node(settings(tmp_path, 1, slow), PROCESS, service=InMemory(lock)) as node:
                while not lock.calls:
                    await asyncio.sleep(0.002)
                lock.holder = None
                lock.freed.set()
                await leading(node)

    run_on_idle_clock(main())


def test_transport_rejects_spec_that_is_not_a_lease_client() -> None:
    lock = Lock()
    with pytest.raises(NotAClientError, match="raft is not a lease client: the spec has no message `acquire`"):
        CoordinationTransport(InMemory(lock), RAFT, 1.0, lambda sender, payload: None, "nowhere")
    with pytest.raises(NotAClientError, match="lease does not define the duration"):
        CoordinationTransport(InMemory(lock), PROCESS, 0.0, lambda sender, payload: None, "nowhere")


@pytest.mark.parametrize(
    ("changed", "said"),
    [
        ({"members": {"client1": "127.0.0.1:1"}}, "members: a client of a lock service has no members"),
        ({"listen": "127.0.0.1:1"}, "listen: a client of a lock service accepts no connections"),
        ({"locks": "127.0.0.1:1"}, "locks: a client of a lock service cannot grant locks.*set `lock`"),
        ({"http": "nonsense"}, "http: "),
        ({"node": "lock_service1"}, "node: .* clients of a lock_service, and a lock_service is not one"),
        ({"node": "storage1"}, "node: .* clients of a lock_service, and a storage is not one"),
        ({"timers": {"deadline": "10 s", "lease": "10 s"}}, r"deadline \(10 s\) must be shorter than lease"),
    ],
)
def test_invalid_lease_client_config_is_rejected(changed: dict[str, object], said: str) -> None:
    given = {"cluster": "c", "node": "client1", "state": "x.db", "coordination": "etcd://h:1/k", **changed}
    with pytest.raises(ConfigError, match=said):
        settings_of(Config(**given), KINDS)  # type: ignore[arg-type]


def test_coordination_requires_spec_with_lock_service() -> None:
    config = Config(cluster="c", node="node1", state="x.db", coordination="etcd://h:1/k")
    with pytest.raises(ConfigError, match=r"raft cannot use .* no lock_service process with a `lease` timer"):
        settings_of(config, {"node": RAFT})
