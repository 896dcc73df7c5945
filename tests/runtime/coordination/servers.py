"""Real servers as only these tests need them."""

import json
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from bench.support.servers import STARTUP_TIMEOUT_SECONDS, EtcdServer, Server, ZooKeeperServer, send_request
from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.coordination.kubernetes import KubernetesLock
from tests.runtime.transport.certificates import authority
from tests.support.ports import free_ports


class SecureZooKeeperServer(ZooKeeperServer):
    """Answers with TLS, too, at its other port, as `localhost`. There it wants a certificate of its clients."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.authority = authority(folder, "authority")
        self.files = self.authority.sign("zookeeper", "localhost")

    def command(self) -> list[str]:
        command = super().command()
        own, config = self.folder / "own.pem", Path(command[-1])
        own.write_text(self.files.key.read_text() + self.files.certificate.read_text())
        with config.open("a") as more:
            more.write(
                "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
                f"secureClientPort={self.other_port}\nsecureClientPortAddress=127.0.0.1\n"
                f"ssl.keyStore.location={own}\nssl.trustStore.location={self.files.authority}\n"
            )
        jars = command.index("-cp") + 1
        command[jars] += ":/usr/share/java/netty-codec.jar"  # which the manifest of Debian's package leaves out
        return command


class ConsulServer(Server):
    """An agent alone, with its data on the disk."""

    needs = "consul"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.gossip = free_ports(1)[0]

    def command(self) -> list[str]:
        ports = {"http": self.port, "server": self.other_port, "serf_lan": self.gossip, "serf_wan": -1, "dns": -1}
        said = "\n".join(f"{name} = {port}" for name, port in {**ports, "grpc": -1}.items())
        alone = ("-server", "-bootstrap-expect", "1", "-bind", "127.0.0.1", "-data-dir", str(self.folder / "data"))
        offline = ("-hcl", "disable_update_check = true")  # By default, the agent contacts its vendor.
        short_sessions = ("-hcl", 'session_ttl_min = "1s"')
        return ["consul", "agent", *alone, *offline, *short_sessions, "-hcl", f"ports {{\n{said}\n}}"]

    def ready(self) -> bool:
        return str(self.other_port).encode() in send_request(self.port, b"GET /v1/status/leader HTTP/1.0\r\n\r\n")


class KubernetesServer(Server):
    """The API server alone, which has its data in etcd. It knows its clients by their certificates."""

    needs = "kube-apiserver and etcd"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        (folder / "etcd").mkdir()
        self.etcd = EtcdServer(folder / "etcd")
        self.authority = authority(folder, "authority")
        self.files = self.authority.sign("api", "localhost")
        self.client = context_for(self.authority.sign("client", "client"))

    def start(self) -> None:
        self.etcd.start()
        super().start()

    def kill(self) -> None:
        super().kill()
        self.etcd.kill()

    def command(self) -> list[str]:
        certificate, key = str(self.files.certificate), str(self.files.key)
        return [
            *("kube-apiserver", "--etcd-servers", f"http://{self.etcd.hosts}", "--authorization-mode", "AlwaysAllow"),
            *("--bind-address", "127.0.0.1", "--secure-port", str(self.port), "--advertise-address", "127.0.0.1"),
            *("--tls-cert-file", certificate, "--tls-private-key-file", key),
            *("--client-ca-file", str(self.files.authority), "--service-cluster-ip-range", "10.0.0.0/24"),
            *("--service-account-issuer", "https://localhost", "--service-account-key-file", certificate),
            *("--service-account-signing-key-file", key),
        ]

    def ready(self) -> bool:
        return send_request(self.port, b"GET /readyz HTTP/1.0\r\n\r\n", self.client).endswith(b"ok")

    def lock(self, port: int, name: str, timeout: float) -> KubernetesLock:
        return KubernetesLock(f"https://localhost:{port}", "default", name, timeout=timeout, tls=self.client)


class EtcdMember(EtcdServer):
    """One of several. A token that a user is given names the revision of users and roles that it was made for."""

    def __init__(self, folder: Path, name: str) -> None:
        folder.mkdir()
        super().__init__(folder)
        self.name = name
        self.all = ""

    def command(self) -> list[str]:
        command, keys = super().command(), self.folder.parent
        command[command.index("--name") + 1] = self.name
        command[command.index("--initial-cluster") + 1] = self.all
        token = f"jwt,pub-key={keys}/public.pem,priv-key={keys}/private.pem,sign-method=ES256,ttl=60s"
        return [*command, "--auth-token", token]

    def leads(self) -> bool:
        with suppress(OSError):
            status = ask(self, "/v3/maintenance/status", {})
            return bool(status.get("leader") == status["header"]["member_id"])
        return False


class EtcdCluster:
    """Three members."""

    def __init__(self, folder: Path) -> None:
        private, public = folder / "private.pem", folder / "public.pem"
        for command in (
            ("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", private),
            ("ec", "-in", private, "-pubout", "-out", public),
        ):
            subprocess.run(["openssl", *map(str, command)], check=True, capture_output=True, timeout=60)
        self.members = [EtcdMember(folder / name, name) for name in ("one", "two", "three")]
        for each in self.members:
            each.all = ",".join(f"{other.name}=http://127.0.0.1:{other.other_port}" for other in self.members)

    @property
    def hosts(self) -> str:
        return ",".join(each.hosts for each in self.members)

    def start(self) -> None:
        with ThreadPoolExecutor() as together:  # none is ready before there are two
            list(together.map(EtcdMember.start, self.members))

    def kill(self) -> None:
        for each in self.members:
            each.kill()

    def leader(self) -> EtcdMember:
        """As soon as one leads."""
        deadline = time.monotonic() + STARTUP_TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            for each in self.members:
                if each.process is not None and each.leads():
                    return each
            time.sleep(0.05)
        raise RuntimeError("no member of etcd leads")


def ask(server: Server, path: str, body: object, token: str = "") -> dict[str, Any]:
    """What etcd answers over its JSON gateway. Raises OSError."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{server.port}{path}", json.dumps(body).encode(), {"Authorization": token} if token else {}
    )
    with urllib.request.urlopen(request, timeout=60) as answer:
        found: dict[str, Any] = json.loads(answer.read())
        return found


def with_users(server: Server, *also: tuple[str, object]) -> str:
    """Switches authentication on, does this besides, and gives a token of `root`, whose password is `geheim`."""
    for path, body in (
        ("user/add", {"name": "root", "password": "geheim"}),
        ("role/add", {"name": "root"}),
        ("user/grant", {"user": "root", "role": "root"}),
        *also,
        ("enable", {}),
    ):
        ask(server, f"/v3/auth/{path}", body)
    return str(ask(server, "/v3/auth/authenticate", {"name": "root", "password": "geheim"})["token"])


def started(kind: type[Server], folder: Path) -> Iterator[Server]:
    server = kind(folder)
    try:
        server.start()
        yield server
    finally:
        server.kill()
