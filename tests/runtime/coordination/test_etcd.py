"""etcd, a real server: what is its own."""

import base64
import contextlib
import urllib.error
import urllib.request
from collections.abc import AsyncGenerator, Iterator
from pathlib import Path

import pytest

from bench.support.servers import EtcdServer, Server, SlowEtcdServer, TlsEtcdServer
from oneleader.runtime.coordination import etcd
from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.coordination.etcd import EtcdLock
from oneleader.runtime.coordination.service import Grant, RejectedError, UnavailableError
from oneleader.runtime.transport.tls import TlsFiles
from tests.runtime.coordination.servers import EtcdCluster, ask, started, with_users
from tests.runtime.coordination.standins.http import Asked, Said, Standin
from tests.runtime.coordination.worlds import PATIENCE, answered, closing, granted, granted_in_time
from tests.runtime.transport.certificates import authority
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

MEMBERS = "/v3/cluster/member/list"


def url(port: int) -> str:
    return f"http://127.0.0.1:{port}"


@contextlib.asynccontextmanager
async def before(server: Server, first: dict[str, Said]) -> AsyncGenerator[int]:
    """Answers by itself when it is asked for one of these paths for the first time, and hands on the rest."""

    class Before(Standin):
        def answer(self, asked: Asked) -> Said:
            if asked.path in first:
                return first.pop(asked.path)
            request = urllib.request.Request(url(server.port) + asked.path, asked.body or None)
            try:
                with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                    return Said(answer.status, answer.read())
            except urllib.error.HTTPError as refused:
                with refused:
                    return Said(refused.code, refused.read())

    standin = Before()
    try:
        yield standin.port
    finally:
        standin.kill()


@pytest.fixture(scope="module")
def slow_etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(SlowEtcdServer, tmp_path_factory.mktemp("slow"))


@pytest.fixture
def own_etcd(tmp_path: Path) -> Iterator[Server]:
    """A server that a test may change permanently."""
    yield from started(EtcdServer, tmp_path)


async def test_ttl_is_raised_to_etcd_minimum(slow_etcd: Server) -> None:
    lock = EtcdLock([url(slow_etcd.port)], "rounded")
    async with closing(lock):
        assert (await granted(lock, 1.0)).time_to_live == 2.0


async def test_a_time_to_live_is_rounded_up_to_whole_seconds(etcd_server: Server) -> None:
    lock = EtcdLock([url(etcd_server.port)], "whole")
    async with closing(lock):
        grant = await granted(lock, 4.2)
        assert grant.time_to_live == 5.0
        assert await granted(lock, 7.0) == Grant(grant.token, 7.0)
        assert await lock.renew(grant.token) == 7.0


async def test_deleted_key_ends_grant_despite_live_lease(etcd_server: Server) -> None:
    """Somebody deletes the key. Keeping the lease alive alone would not tell."""
    lock, other = (EtcdLock([url(etcd_server.port)], "deleted") for _ in range(2))
    async with closing(lock, other):
        grant = await granted(lock, 60)
        ask(etcd_server, "/v3/kv/deleterange", {"key": "ZGVsZXRlZA=="})
        assert await lock.renew(grant.token) is None
        second = await granted(other, 60)
        assert second.token > grant.token
        assert await lock.renew(grant.token) is None
        await lock.close()
        assert await other.renew(second.token) is not None


async def test_unreachable_endpoint_falls_back_to_next(etcd_server: Server) -> None:
    lock = EtcdLock([url(free_ports(1)[0]), url(etcd_server.port)], "endpoints")
    async with closing(lock):
        grant = await granted(lock, 60)
        assert await lock.renew(grant.token) == 60


async def test_lock_works_with_authentication(own_etcd: Server) -> None:
    with_users(own_etcd)
    endpoint = [url(own_etcd.port)]
    lock, waiting, nobody, wrong = (
        EtcdLock(endpoint, "key", user=("root", "geheim")),
        EtcdLock(endpoint, "another key", user=("root", "geheim")),
        EtcdLock(endpoint, "key"),
        EtcdLock(endpoint, "key", user=("root", "falsch")),
    )
    async with closing(lock, waiting, nobody, wrong):
        grant = await granted(lock, 60)
        with pytest.raises(UnavailableError, match="user name is empty"):
            await nobody.acquire(60)
        with pytest.raises(UnavailableError, match="authentication failed"):
            await wrong.acquire(60)
        async with contextlib.aclosing(waiting.freed()) as hints:
            await anext(hints)
            own_etcd.kill()
            own_etcd.start()  # it forgets the tokens that it gave out
            assert await granted_in_time(lock, 60) == grant
            await anext(hints)


@pytest.mark.external("etcd")
async def test_lock_survives_etcd_leader_failure_and_user_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(etcd, "_revokes_early", lambda _: False)  # Debian's release is refused, but nothing pauses it.
    password = tmp_path / "password"
    password.write_text("geheim\n")
    cluster = EtcdCluster(tmp_path)
    try:
        cluster.start()
        may_write = {"permType": "READWRITE", "key": "b3JkZXJz"}
        root = with_users(
            cluster.members[0],
            ("user/add", {"name": "locks", "password": "geheim"}),
            ("role/add", {"name": "locks"}),
            ("role/grant", {"name": "locks", "perm": may_write}),
            ("user/grant", {"user": "locks", "role": "locks"}),
        )
        where = f"etcd://{cluster.hosts}/orders?user=locks&password-file={password}"
        one, other = (service_at(where, "client.test", 20.0, None) for _ in range(2))
        async with closing(one, other):
            grant = await granted(one, 60)
            assert await other.acquire(60) is None
            ask(cluster.members[0], "/v3/auth/user/add", {"name": "somebody", "password": "else"}, root)
            assert await one.renew(grant.token) == 60
            cluster.leader().kill()
            assert await answered(lambda: one.renew(grant.token)) == 60
            await answered(lambda: one.release(grant.token))
            assert (await granted_in_time(other, 60)).token > grant.token
    finally:
        cluster.kill()


@pytest.mark.parametrize(
    ("release", "count", "is_refused"),
    [
        ("3.4.30", 3, True),
        ("3.4.30", 1, False),
        ("3.4.31", 3, False),
        ("3.5.12", 2, True),
        ("3.5.13", 3, False),
        ("3.6.0", 3, False),
    ],
)
async def test_cluster_that_revokes_leases_early_is_refused(
    release: str, count: int, is_refused: bool, etcd_server: Server
) -> None:
    """A stand-in says which release it is, and how many members there are, and hands the rest to the real one."""
    members = {"members": [{"ID": str(number)} for number in range(count)]}
    async with before(
        etcd_server, {"/version": Said(200, {"etcdserver": release}), MEMBERS: Said(200, members)}
    ) as port:
        lock = EtcdLock([url(port)], f"release {release}")
        async with closing(lock):
            with pytest.raises(RejectedError, match="Upgrade") if is_refused else contextlib.nullcontext():
                await granted(lock, 60)


@pytest.mark.parametrize("is_down_at_first", [False, True])
async def test_every_endpoint_is_asked_for_its_release(
    etcd_server: Server, monkeypatch: pytest.MonkeyPatch, is_down_at_first: bool
) -> None:
    monkeypatch.setattr(etcd, "RELEASE_CHECK_INTERVAL_SECONDS", 0)
    monkeypatch.setattr(etcd, "VERSION_GRACE_SECONDS", PATIENCE)
    old = Standin()
    upgraded = {"/version": Said(200, {"etcdserver": "3.5.13"}), MEMBERS: Said(200, {"members": [{}, {}]})}
    async with (
        before(etcd_server, upgraded) as port,
        closing(lock := EtcdLock([url(port), url(old.port)], "mixed", timeout=PATIENCE)),
    ):
        if is_down_at_first:
            old.instead = Said(503, "starting")
            await granted(lock, 60)
            upgraded["/version"] = Said(200, {"etcdserver": "3.5.13"})
        old.instead = Said(200, {"etcdserver": "3.5.12"})
        with pytest.raises(RejectedError, match="Upgrade"):
            await lock.acquire(60)
    old.kill()


async def test_learner_endpoint_is_skipped(etcd_server: Server) -> None:
    """A stand-in says what one of etcd 3.6 says; one of 3.5 said that it was unavailable."""
    learner = Standin()
    learner.instead = Said(400, {"code": 9, "message": "etcdserver: rpc not supported for learner", "details": []})
    lock = EtcdLock([url(learner.port), url(etcd_server.port)], "learner")
    async with closing(lock):
        assert await lock.renew((await granted(lock, 60)).token) == 60
    learner.kill()


@pytest.mark.parametrize("code", ["code", "grpc_code"])
async def test_keepalive_recovers_from_expired_auth_token(code: str, etcd_server: Server) -> None:
    """A stand-in refuses the first of these as releases since 3.4.42, 3.5.28 and 3.6.9 do (those of 3.6 say `code`):
    in the answer of a stream, the error is one level further down."""
    refused = Said(401, {"error": {code: 16, "message": "etcdserver: invalid auth token"}})
    async with before(etcd_server, {"/v3/lease/keepalive": refused}) as port:
        lock = EtcdLock([url(port)], f"run out {code}", user=("me", "geheim"))
        async with closing(lock):
            assert await lock.renew((await granted(lock, 60)).token) == 60


@pytest.mark.external("etcd")
async def test_lock_works_with_mutual_tls(tmp_path: Path) -> None:
    """Both sides show one; without, or with no trust in the server's, there is no answer."""
    files = authority(tmp_path, "authority").sign("both", "localhost")
    known, trusting = context_for(files), context_for(TlsFiles(None, None, files.authority))
    server = TlsEtcdServer(tmp_path, files)
    try:
        server.start()
        endpoint = [f"https://localhost:{server.port}"]
        lock, stranger, distrustful = (
            EtcdLock(endpoint, "key", tls=known),
            EtcdLock(endpoint, "key", tls=trusting, timeout=2.0),
            EtcdLock(endpoint, "key", timeout=2.0),
        )
        async with closing(lock, stranger, distrustful):
            grant = await granted(lock, 60)
            async with contextlib.aclosing(lock.freed()) as hints:
                await lock.release(grant.token)
                await anext(hints)
            for other in (stranger, distrustful):
                with pytest.raises(UnavailableError):
                    await other.acquire(60)
    finally:
        server.kill()


class GatewayDisabledServer(EtcdServer):
    def command(self) -> list[str]:
        return [*super().command(), "--enable-grpc-gateway=false"]


async def test_disabled_gateway_is_named_and_skipped(
    tmp_path: Path, etcd_server: Server, caplog: pytest.LogCaptureFixture
) -> None:
    with contextlib.contextmanager(started)(GatewayDisabledServer, tmp_path) as server:
        alone = EtcdLock([url(server.port)], "gateway")
        with_fallback = EtcdLock([url(server.port), url(etcd_server.port)], "gateway")
        async with closing(alone, with_fallback):
            with pytest.raises(UnavailableError, match="enable-grpc-gateway"):
                await alone.acquire(60)
            await granted(with_fallback, 60)
    assert not caplog.records, "a single member cannot revoke leases early"


async def test_missing_version_endpoint_does_not_block_the_lock(etcd_server: Server) -> None:
    async with before(etcd_server, {"/version": Said(404, b"404 page not found")}) as port:
        lock = EtcdLock([url(port)], "no version")
        async with closing(lock):
            await granted(lock, 60)


@pytest.mark.external("etcd")
async def test_client_certificate_with_common_name_is_named(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    with contextlib.contextmanager(started)(EtcdServer, tmp_path) as plain:
        with_users(plain)
    files = authority(tmp_path, "authority").sign("root", "localhost")
    server = TlsEtcdServer(tmp_path, files)  # with the same data, so authentication is enabled
    try:
        server.start()
        for user in (None, ("root", "geheim")):
            lock = EtcdLock([f"https://localhost:{server.port}"], "key", tls=context_for(files), user=user)
            async with closing(lock):
                with pytest.raises(UnavailableError, match="certificate whose subject has no CN"):
                    await lock.acquire(60)
    finally:
        server.kill()
    assert not caplog.records


async def test_lock_name_can_start_with_a_slash(own_etcd: Server) -> None:
    permission = {"permType": "READWRITE", "key": base64.b64encode(b"/locks/orders").decode()}
    with_users(
        own_etcd,
        ("user/add", {"name": "orders", "password": "secret"}),
        ("role/add", {"name": "orders"}),
        ("role/grant", {"name": "orders", "perm": permission}),
        ("user/grant", {"user": "orders", "role": "orders"}),
    )
    with_slash, without_slash, encoded = (
        service_at(f"etcd://orders:secret@{own_etcd.hosts}", "client.test", 20.0, None, lock=name)
        for name in ("/locks/orders", "locks/orders", "%2Flocks/orders")
    )
    async with closing(with_slash, without_slash, encoded):
        await granted(with_slash, 60)
        for client in (without_slash, encoded):
            with pytest.raises(UnavailableError, match=r'permission denied.*set lock = "/locks/orders"'):
                await client.acquire(60)
