"""Each store as a team would run it, with authorization turned on and a client that has only the documented rights."""

import contextlib
import json
import ssl
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import psycopg

from bench.support.servers import EtcdServer, RedisServer, Server, ZooKeeperServer, send_request
from oneleader import TlsFiles
from oneleader.runtime.coordination.common.tls import context_for
from tests.runtime.coordination.servers import ConsulServer, KubernetesServer, started, with_users
from tests.runtime.coordination.standins.http import Said
from tests.runtime.coordination.standins.kubernetes import KubernetesStandin
from tests.support.postgresql import PostgresServer, run_pgbouncer, run_postgresql
from tests.support.waiting import eventually

PASSWORD = "of-the-application"
ADMINISTRATOR_TOKEN = "of-the-administrator"
run_server = contextlib.contextmanager(started)


@dataclass(frozen=True)
class Deployment:
    template: str
    """The URL, in which `{hosts}` stands for the address."""
    port: int
    restart: Callable[[], None]
    tls: TlsFiles | None = None
    endpoint_count: int = 1
    """How many addresses the URL may list."""
    slow_seconds: float = 0.3
    """A round trip with which the requests of one call still fit into its 3 s, but not into a share of them."""

    def format_url(self, ports: Sequence[int] = ()) -> str:
        host = "127.0.0.1" if self.tls is None else "localhost"
        return self.template.format(hosts=",".join(f"{host}:{port}" for port in ports or [self.port]))


def restart_server(server: Server) -> None:
    server.kill()
    server.start()


@contextlib.contextmanager
def deploy_kubernetes_standin(folder: Path) -> Iterator[Deployment]:
    standin = KubernetesStandin()

    def restart() -> None:
        standin.instead, count = Said(403, {"message": "leases is forbidden"}), len(standin.requests)
        eventually(lambda: len(standin.requests) > count + 8)
        standin.instead = None

    try:
        yield Deployment("kubernetes://{hosts}/default", standin.port, restart, slow_seconds=0.1)
    finally:
        standin.kill()


class _RbacKubernetesServer(KubernetesServer):
    def command(self) -> list[str]:
        tokens = self.folder / "tokens.csv"
        tokens.write_text(f"{ADMINISTRATOR_TOKEN},admin,1,system:masters\n{PASSWORD},app,2\n")
        return [*(word.replace("AlwaysAllow", "RBAC") for word in super().command()), "--token-auth-file", str(tokens)]


@contextlib.contextmanager
def deploy_kubernetes(folder: Path) -> Iterator[Deployment]:
    with run_server(_RbacKubernetesServer, folder) as server:
        assert isinstance(server, KubernetesServer)
        group = "rbac.authorization.k8s.io"
        rule = {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"]}
        role = {"rules": [rule | {"verbs": ["create", "get", "update", "watch"]}]}
        binding = {
            "roleRef": {"apiGroup": group, "kind": "Role", "name": "app"},
            "subjects": [{"apiGroup": group, "kind": "User", "name": "app"}],
        }
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=_trust(server.files.authority))
        )
        for kind, body in (("roles", role), ("rolebindings", binding)):
            url = f"https://localhost:{server.port}/apis/{group}/v1/namespaces/default/{kind}"
            headers = {"Authorization": f"Bearer {ADMINISTRATOR_TOKEN}", "Content-Type": "application/json"}
            content = json.dumps(body | {"metadata": {"name": "app"}}).encode()
            opener.open(urllib.request.Request(url, content, headers), timeout=60).close()
        (folder / "token").write_text(PASSWORD)
        template = f"kubernetes://{{hosts}}/default?token-file={folder / 'token'}"
        tls = TlsFiles(None, None, server.files.authority)
        yield Deployment(template, server.port, partial(restart_server, server), tls)


def _trust(authority: Path) -> ssl.SSLContext:
    return context_for(TlsFiles(None, None, authority))


@contextlib.contextmanager
def deploy_etcd(folder: Path) -> Iterator[Deployment]:
    with run_server(_ProtectedEtcdServer, folder) as server:
        with_users(
            server,
            ("user/add", {"name": "app", "password": PASSWORD}),
            ("role/add", {"name": "app"}),
            ("role/grant", {"name": "app", "perm": {"permType": "READWRITE", "key": "AA==", "range_end": "AA=="}}),
            ("user/grant", {"user": "app", "role": "app"}),
        )
        restart = partial(restart_server, server)
        yield Deployment(f"etcd://app:{PASSWORD}@{{hosts}}", server.port, restart, endpoint_count=7, slow_seconds=0.5)


class _ProtectedEtcdServer(EtcdServer):
    def command(self) -> list[str]:
        return [*super().command(), "--bcrypt-cost", "4"]

    def ready(self) -> bool:
        return b'"leader"' in send_request(
            self.port, b"POST /v3/maintenance/status HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}"
        )


class _ProtectedRedisServer(RedisServer):
    def command(self) -> list[str]:
        commands = "+eval +time +exists +hmget +hset +publish +subscribe +unsubscribe +info +config|get"
        application = ("--user", "app", "on", f">{PASSWORD}", "~*", "&*", *commands.split())
        return [*super().command(), *application, "--user", "default", "on", "nopass", "+ping", "+quit"]


@contextlib.contextmanager
def deploy_redis(folder: Path) -> Iterator[Deployment]:
    with run_server(_ProtectedRedisServer, folder) as server:
        yield Deployment(f"redis://app:{PASSWORD}@{{hosts}}", server.port, partial(restart_server, server))


@contextlib.contextmanager
def deploy_zookeeper(folder: Path) -> Iterator[Deployment]:
    with run_server(ZooKeeperServer, folder) as server:
        template = f"zookeeper://app:{PASSWORD}@{{hosts}}?tick={ZooKeeperServer.tick}"
        yield Deployment(template, server.port, partial(restart_server, server), endpoint_count=3)


class _ProtectedConsulServer(ConsulServer):
    def command(self) -> list[str]:
        acl = f'acl {{ enabled = true default_policy = "deny" tokens {{ master = "{ADMINISTRATOR_TOKEN}" }} }}'
        return [*super().command(), "-hcl", acl, "-hcl", "performance { raft_multiplier = 1 }"]


@contextlib.contextmanager
def deploy_consul(folder: Path) -> Iterator[Deployment]:
    with run_server(_ProtectedConsulServer, folder) as server:

        def create(kind: str, body: object) -> dict[str, str] | None:
            url, headers = f"http://{server.hosts}/v1/acl/{kind}", {"X-Consul-Token": ADMINISTRATOR_TOKEN}
            request = urllib.request.Request(url, json.dumps(body).encode(), headers, method="PUT")
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as reply:
                    return dict(json.load(reply))
            except urllib.error.HTTPError as error:  # The agent has not turned its ACLs on yet.
                error.close()
                return None

        rules = 'key_prefix "" { policy = "write" }\nsession_prefix "" { policy = "write" }'
        eventually(lambda: create("policy", {"Name": "app", "Rules": rules}))
        token = eventually(lambda: create("token", {"Policies": [{"Name": "app"}]}))
        (folder / "token").write_text(token["SecretID"])
        template = f"consul://{{hosts}}?token-file={folder / 'token'}"
        yield Deployment(template, server.port, partial(restart_server, server))


@contextlib.contextmanager
def _run_protected_postgresql() -> Iterator[PostgresServer]:
    with run_postgresql() as server:
        with psycopg.connect(server.url) as connection:
            connection.execute("SET synchronous_commit = on")
            connection.execute(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'; GRANT CREATE ON SCHEMA public TO app")
        rules = server.folder / "data" / "pg_hba.conf"
        rules.write_text(f"host all app 127.0.0.1/32 scram-sha-256\n{rules.read_text()}")
        restart_server(server)
        yield server


@contextlib.contextmanager
def deploy_postgresql(folder: Path) -> Iterator[Deployment]:
    with _run_protected_postgresql() as server:
        restart = partial(restart_server, server)
        yield Deployment(f"postgresql://app:{PASSWORD}@{{hosts}}/postgres", server.port, restart, endpoint_count=3)


@contextlib.contextmanager
def deploy_pgbouncer(folder: Path) -> Iterator[Deployment]:
    with _run_protected_postgresql() as server, run_pgbouncer(server, looks_up_passwords=True) as pooler:
        yield Deployment(
            f"postgresql://app:{PASSWORD}@{{hosts}}/postgres", pooler.port, partial(restart_server, server)
        )
