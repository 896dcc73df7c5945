"""`Lock` and `Once` on a Redis or Valkey server that the application also uses."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import redis

from bench.support.servers import RedisServer, Server
from oneleader import Lock, LockLostError, Once, RejectedError
from oneleader.locks.redis_claims import RedisRecord
from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.drivers.redis_server import DURABLE_SETTINGS, Endpoint
from oneleader.runtime.coordination.redis import MAX_RENEWAL_INTERVAL_SECONDS, MIN_RESTART_WAIT_SECONDS, RedisLock
from oneleader.runtime.transport.addresses import Address
from tests.locks.stores_support import start_python
from tests.runtime.coordination.servers import started
from tests.runtime.coordination.worlds import answered, closing, granted_in_time
from tests.runtime.transport.certificates import authority
from tests.support.commands import run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
PROGRAMS = [pytest.param(name, marks=pytest.mark.external(name)) for name in ("redis", "valkey")]


@pytest.fixture(params=PROGRAMS)
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    class ServerWithSocket(RedisServer):
        def command(self) -> list[str]:
            return [f"{request.param}-server", *super().command()[1:], "--unixsocket", str(self.folder / "socket")]

    yield from started(ServerWithSocket, tmp_path_factory.mktemp("r"))


@pytest.fixture
def client(server: Server) -> Iterator[redis.Redis]:
    with redis.Redis("127.0.0.1", server.port, decode_responses=True) as client:
        yield client


def forget_everything(server: Server) -> None:
    server.kill()
    server.keeps = ()
    server.start()


def test_keys_of_the_application_are_not_changed(server: Server, client: redis.Redis) -> None:
    client.hset("profile", "name", "Ada")
    client.hset("session", "token", 5)
    client.hset("loan", mapping={"holder": "Ada", "token": 5, "until": 2020})
    client.set("text", "x")
    client.rpush("list", "x")
    client.set("oneleader:job:report", '{"mine": 1}')
    before = {key: client.dump(key) for key in client.scan_iter()}
    url = f"redis://{server.hosts}"
    for guard in (*(Lock(url, key) for key in before), Once(url, "report", per="1h")):
        with pytest.raises(RejectedError, match="prefix"), guard:
            pytest.fail("used a key of the application")
    with Lock(f"{url}?prefix=app:", "profile"), Once(f"{url}?prefix=app:", "report", per="1h"):
        assert set(client.keys()) - before.keys() == {"app:profile", "app:oneleader:job:report"}
    assert {key: client.dump(key) for key in before} == before


def test_every_form_of_the_url_reaches_the_same_lock(server: Server) -> None:
    with Lock(f"redis://{server.hosts}/3", "a"):
        for url in (
            f"valkey://default@{server.hosts}/3?socket_timeout=5&health_check_interval=30",
            f"unix://{server.folder}/socket?db=3",
            f"redis+socket://{server.folder}/socket?virtual_host=3",
        ):
            with pytest.raises(TimeoutError, match="another client"), Lock(url, "a", timeout=0):
                pytest.fail("two holders")


def test_at_most_once_job_refuses_a_slot_that_a_restart_may_have_lost(server: Server) -> None:
    def run(at: datetime, guarantee: str = "at-most-once") -> datetime | None:
        job = Once(f"redis://{server.hosts}", "a", per="1s", at=at, guarantee=guarantee)
        return job(lambda: datetime.now(UTC))()

    forget_everything(server)
    slot = datetime.now(UTC).replace(microsecond=0) + timedelta(seconds=2)
    assert run(slot) >= slot
    assert run(slot) is None
    forget_everything(server)
    with pytest.raises(RejectedError, match="may have run already"):
        run(slot)
    assert run(slot, "at-least-once") is not None
    assert run(slot) is None
    assert run(datetime.now(UTC) + timedelta(seconds=2)) is not None


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_slot_stays_refused_when_the_server_is_made_durable(server: Server, has_snapshot: bool) -> None:
    def run(name: str) -> bool | None:
        return Once(f"redis://{server.hosts}", name, per="1h", at=NOON)(lambda: True)()

    forget_everything(server)
    with pytest.raises(RejectedError, match="may have run already"):
        run("a")
    with redis.Redis(port=server.port, host="127.0.0.1") as client:
        if has_snapshot:
            client.set("oneleader:job:", "1+")  # as it was noted before the restart
        for setting in DURABLE_SETTINGS.items():
            client.config_set(*setting)
        client.client_kill_filter(_type="normal", skipme=True)
    for name in "ab":
        with pytest.raises(RejectedError, match="may have run already"):
            run(name)


def test_restart_may_have_lost_the_claim_of_a_replica_with_other_time_zone_data(server: Server) -> None:
    forget_everything(server)
    slot = datetime.now(UTC).replace(second=0, microsecond=0) + timedelta(minutes=1)
    per = f"{slot.minute} {slot.hour} * * *"
    job = Once(f"redis://{server.hosts}", "a", per=per, timezone="Africa/Abidjan", at=slot, guarantee="at-most-once")
    with pytest.raises(RejectedError, match="may have run already"):
        job(lambda: pytest.fail("ran in a slot that may have been claimed"))()


def test_claims_that_were_read_before_a_restart_are_read_again(server: Server) -> None:
    async def scenario() -> None:
        record = RedisRecord(Endpoint(Address("127.0.0.1", server.port)), "", "a")
        stale = await record.read()
        forget_everything(server)
        assert not await answered(lambda: record.swap(stale, "claimed"))
        assert await record.swap(await record.read(), "claimed")
        record.disconnect()

    asyncio.run(scenario())


def test_job_tokens_rise_after_a_loss_of_data(server: Server, client: redis.Redis) -> None:
    job = Once(f"redis://{server.hosts}", "a", per="1h", at=NOON)(lambda claim: claim.token)
    first = job()
    client.flushall()
    assert job() > first


@pytest.mark.parametrize(
    ("setting", "suffix", "message"),
    [
        (("requirepass", "right"), "", "NOAUTH"),
        (("maxmemory-policy", "allkeys-lru", "maxmemory", "1gb"), "", "evict"),
        (("timeout", "0"), "/99", "out of range"),
        (("requirepass", "right"), "?password=wrong", "WRONGPASS"),
    ],
)
def test_permanent_error_exits_with_status_2(
    server: Server, client: redis.Redis, setting: tuple[str, ...], suffix: str, message: str
) -> None:
    client.config_set(*setting)
    for flags in ((), ("--once-per", "1h")):
        ended = run_cli("run", f"redis://{server.hosts}{suffix}", "--name", "a", *flags, "--", "true")
        assert ended.returncode == 2 and message in ended.stderr


def test_name_of_a_user_does_not_make_a_refusal_temporary(server: Server, client: redis.Redis) -> None:
    client.execute_command("ACL SETUSER timeout-OOM on >pw ~other +@all")
    with pytest.raises(RejectedError, match="NOPERM"), Lock(f"redis://timeout-OOM:pw@{server.hosts}", "READONLY"):
        pytest.fail("acquired without permission")


@pytest.mark.parametrize("program", PROGRAMS)
def test_cluster_node_is_rejected(tmp_path: Path, program: str) -> None:
    class ClusterNode(RedisServer):
        def command(self) -> list[str]:
            cluster = "--cluster-enabled", "yes", "--cluster-port", str(self.other_port)
            return [f"{program}-server", *super().command()[1:], *cluster]

    with contextlib.contextmanager(started)(ClusterNode, tmp_path) as server:
        for flags in (("--timeout", "60s"), ("--once-per", "1h")):
            ended = run_cli("run", f"redis://{server.hosts}", "--name", "a", *flags, "--", "true")
            assert ended.returncode == 2 and "Sentinel and Cluster" in ended.stderr


def test_outage_is_retried(server: Server, client: redis.Redis) -> None:
    client.config_set("maxmemory", "1")
    with pytest.raises(TimeoutError), Lock(f"redis://{server.hosts}", "a", timeout=0.5):
        pytest.fail("acquired without memory")


def test_short_blocks_need_no_background_task_and_long_ones_are_renewed(server: Server, client: redis.Redis) -> None:
    lock = Lock(f"redis://{server.hosts}", "a", ttl=2)
    with Lock(f"redis://{server.hosts}", "keeps the connections open"):

        def is_direct() -> bool:
            with lock as lease:
                assert client.hget("a", "holder")
            assert not client.hget("a", "holder") and not lease.held()
            return lease._client._replica is None

        eventually(is_direct)
        with pytest.raises(LockLostError), lock as lease:  # noqa: PT012
            assert lease.wait(2.5) and int(client.hget("a", "token")) == lease.token
            client.hset("a", mapping={"holder": "", "token": lease.token + 1, "until": 0})
            assert not lease.wait(600)


@pytest.mark.parametrize("is_direct", [True, False])
def test_grant_counts_from_its_request_on_both_paths(
    server: Server, monkeypatch: pytest.MonkeyPatch, is_direct: bool
) -> None:
    """Hold the direct path to the spec's `reset deadline since asked`, as the generated client follows it."""
    acquire, sent_at = RedisLock._acquire, []

    async def acquire_slowly(*args, **kwargs):
        sent_at.append(time.monotonic())
        grant = await acquire(*args, **kwargs)
        time.sleep(0.05)  # the direct path has no event loop
        return grant

    async def never_answer(*_):
        await asyncio.Event().wait()

    def check_deadline() -> bool:
        sent_at.clear()
        began_at = time.monotonic()
        with Lock(url, "a", ttl=1000) as lease:
            assert began_at - 0.01 <= lease.read_deadline() - 700 <= sent_at[-1] + 0.01
            return (lease._client._first_grant is not None) == is_direct

    with Lock(url := f"redis://{server.hosts}", "keeps the connections open", ttl="1h"):
        monkeypatch.setattr(RedisLock, "_acquire", acquire_slowly)
        monkeypatch.setattr(RedisLock, "renew", never_answer)
        if not is_direct:
            monkeypatch.setattr(RedisLock, "acquire_blocking", lambda *_: None)
        eventually(check_deadline)


@pytest.mark.parametrize("fault", ["stolen", "paused"])
def test_direct_grant_is_lost_without_a_renewal(server: Server, client: redis.Redis, fault: str) -> None:
    url = f"redis://{server.hosts}"
    with Lock(url, "keeps the connections open", ttl="1h"):
        with pytest.raises(LockLostError), Lock(url, "a", ttl=2) as lease:  # noqa: PT012
            if fault == "stolen":
                client.hset("a", mapping={"holder": "", "token": lease.token + 1, "until": 0})
            else:
                server.pause()
            assert lease.read_deadline() <= time.monotonic() + 0.7 * 2 and not lease.wait(600)
            server.resume()
        assert not client.hget("a", "holder")


def test_forgotten_holder_keeps_others_out_until_its_block_ends(server: Server) -> None:
    url = f"redis://{server.hosts}"
    with contextlib.suppress(LockLostError), Lock(url, "a", ttl="1h") as lease:
        (server.folder / "appendonlydir").rename(server.folder / "lost")
        forget_everything(server)
        assert not lease.wait(600)
        with pytest.raises(TimeoutError), Lock(url, "a", ttl=1, timeout=3.5):
            pytest.fail("overlapped with the holder")
    with Lock(url, "a", ttl=1) as successor:
        assert successor.token > lease.token


def lose_files(server: Server) -> None:
    server.kill()
    (server.folder / "appendonlydir").rename(server.folder / "lost")
    server.start()


@pytest.mark.parametrize("loss", ["files", "flush"])
def test_holder_gets_time_to_notice_that_a_durable_server_has_lost_data(
    server: Server, client: redis.Redis, loss: str
) -> None:
    async def scenario() -> None:
        holder, rival = (service_at(f"redis://{server.hosts}", "test", 5, None, lock="a") for _ in range(2))
        async with closing(holder, rival):
            await granted_in_time(holder, 4)
            while loss == "flush" and client.info()["uptime_in_seconds"] < 6:  # so that its start explains no wait
                await asyncio.sleep(0.1)
            if loss == "flush":
                await granted_in_time(holder, 4)
                assert await rival.acquire(60) is None
            lost_at = time.monotonic()
            client.flushall() if loss == "flush" else lose_files(server)
            await granted_in_time(rival, 60)
            assert time.monotonic() - lost_at >= MIN_RESTART_WAIT_SECONDS > MAX_RENEWAL_INTERVAL_SECONDS

    asyncio.run(scenario())


@pytest.mark.parametrize("forget", [forget_everything, lose_files])
def test_waiter_waits_for_the_ttl_of_a_holder_that_is_cut_off(server: Server, forget: Callable[[Server], None]) -> None:
    async def scenario() -> None:
        holder, waiter = (service_at(f"redis://{server.hosts}", "test", 5, None, lock="a") for _ in range(2))
        async with closing(holder, waiter):
            grant = await granted_in_time(holder, 4)
            asked_at = time.monotonic()
            assert await holder.renew(grant.token) and await answered(lambda: waiter.acquire(0.5)) is None
            forget(server)
            await granted_in_time(waiter, 0.5)
            assert time.monotonic() - asked_at >= 4

    asyncio.run(scenario())


LATE_PATCH = """
import sys
from oneleader import Lock
early = Lock(sys.argv[1], "early")
from gevent import monkey
monkey.patch_all()
with early, Lock(sys.argv[1] + "&ssl_cert_reqs=required", "late") as lease:
    print(lease.held())
"""


@pytest.mark.external("redis")
def test_tls_options_of_redis_py(tmp_path: Path) -> None:
    files = authority(tmp_path, "authority").sign("redis", "localhost")

    class TlsServer(RedisServer):
        def command(self) -> list[str]:
            own = ("--tls-cert-file", str(files.certificate), "--tls-key-file", str(files.key))
            return [*super().command(), "--tls-port", str(self.other_port), *own, "--tls-ca-cert-file", files.authority]

    login, trust = f"ssl_certfile={files.certificate}&ssl_keyfile={files.key}", f"ssl_ca_certs={files.authority}"
    with contextlib.contextmanager(started)(TlsServer, tmp_path) as server:
        for host, query, is_accepted in (
            ("localhost", f"ssl_cert_reqs=CERT_REQUIRED&{trust}", True),
            ("localhost", "ssl_cert_reqs=required", False),
            ("127.0.0.1", trust, False),
            ("127.0.0.1", f"{trust}&ssl_check_hostname=false", True),
            ("127.0.0.1", "ssl_cert_reqs=none", True),
        ):
            outcome = contextlib.nullcontext() if is_accepted else pytest.raises(RejectedError, match="certificate")
            url = f"rediss://{host}:{server.other_port}/0?{login}&{query}"
            with outcome, Lock(url, "a"), Lock(url, "on a blocking connection") as lease:
                assert lease.held()
        url = f"redis://localhost:{server.other_port}/0?ssl=on&{login}&{trust}"
        with start_python("-W", "ignore", "-c", LATE_PATCH, url) as process:
            assert process.stdout.read() == "True\n"
