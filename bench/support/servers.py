"""Run standalone coordination servers on loopback, for benchmarks and tests."""

import contextlib
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path

from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.transport.tls import TlsFiles
from tests.support.ports import free_ports

JARS = tuple(Path("/usr/share/java") / name for name in ("zookeeper.jar", "slf4j-simple.jar"))
"""The paths in Debian's package. The manifests of these jars name their other dependencies."""
STARTUP_TIMEOUT_SECONDS = 60.0


class Server:
    """A server process with a data directory. A restart uses the same port and the same data."""

    needs: str
    user: str | None = None
    """The user to run as, if not the current one."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.port, self.other_port = free_ports(2)
        self.process: subprocess.Popen[bytes] | None = None
        self._paused: set[subprocess.Popen[bytes]] = set()

    @property
    def hosts(self) -> str:
        return f"127.0.0.1:{self.port}"

    def start(self) -> None:
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL, user=self.user
            )
        deadline = time.monotonic() + STARTUP_TIMEOUT_SECONDS
        while not self.ready():
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.kill()
                raise RuntimeError((self.folder / "log").read_text(errors="replace")[-2000:])
            time.sleep(0.02)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def pause(self) -> None:
        """Stop the server with SIGSTOP, and return once it can no longer answer."""
        for process in self._list_processes():
            if process not in self._paused:  # a stop is reported only once, so a second wait would block
                _stop_process(process)
                self._paused.add(process)

    def resume(self) -> None:
        for process in self._list_processes():
            process.send_signal(signal.SIGCONT)
        self._paused.clear()

    def _list_processes(self) -> list[subprocess.Popen[bytes]]:
        assert self.process is not None
        return [self.process]

    def command(self) -> list[str]:
        raise NotImplementedError

    def ready(self) -> bool:
        raise NotImplementedError


class EtcdServer(Server):
    """An etcd server with an election timeout of 0.2 s, so that it grants leases as short as 1 s."""

    needs = "etcd (Debian: etcd-server)"

    @staticmethod
    def installed() -> bool:
        return shutil.which("etcd") is not None

    election = 200
    scheme = "http"

    def command(self) -> list[str]:
        client, peer = f"{self.scheme}://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.other_port}"
        return [
            *(
                "etcd",
                "--name",
                "one",
                "--data-dir",
                str(self.folder / "data"),
                "--logger",
                "zap",
                "--log-level",
                "error",
            ),
            *("--heartbeat-interval", str(self.election // 10), "--election-timeout", str(self.election)),
            *("--listen-client-urls", client, "--advertise-client-urls", client),
            *("--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"one={peer}"),
        ]

    def ready(self) -> bool:
        return b'"health":"true"' in send_request(self.port, b"GET /health HTTP/1.0\r\n\r\n")


class SlowEtcdServer(EtcdServer):
    """An etcd server with the default election timeout."""

    election = 1000


class TlsEtcdServer(EtcdServer):
    """An etcd server that requires client certificates."""

    scheme = "https"

    def __init__(self, folder: Path, files: TlsFiles) -> None:
        super().__init__(folder)
        self.files = files

    def command(self) -> list[str]:
        own = ("--cert-file", str(self.files.certificate), "--key-file", str(self.files.key))
        return [*super().command(), *own, "--client-cert-auth", "--trusted-ca-file", str(self.files.authority)]

    def ready(self) -> bool:
        return b'"health":"true"' in send_request(self.port, b"GET /health HTTP/1.0\r\n\r\n", context_for(self.files))


class ZooKeeperServer(Server):
    """A ZooKeeper server with a tick of 0.1 s, so that it grants sessions as short as 0.2 s."""

    needs = "ZooKeeper and java (Debian: zookeeper)"
    tick = 0.1

    @staticmethod
    def installed() -> bool:
        return shutil.which("java") is not None and all(jar.exists() for jar in JARS)

    def command(self) -> list[str]:
        config = self.folder / "zoo.cfg"
        config.write_text(
            f"tickTime={round(self.tick * 1000)}\nminSessionTimeout=200\nmaxSessionTimeout=60000\n"
            f"dataDir={self.folder / 'data'}\nclientPort={self.port}\nclientPortAddress=127.0.0.1\nmaxClientCnxns=0\n"
            "admin.enableServer=false\n4lw.commands.whitelist=ruok,srvr,wchs\n"
        )
        return [
            *("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, JARS))),
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            *("org.apache.zookeeper.server.quorum.QuorumPeerMain", str(config)),
        ]

    def ready(self) -> bool:
        return b"Mode: standalone" in send_request(self.port, b"srvr")


class RedisServer(Server):
    """A Redis server that syncs every write to disk before it replies."""

    needs = "redis-server"
    keeps = ("--appendonly", "yes", "--appendfsync", "always")

    @staticmethod
    def installed() -> bool:
        return shutil.which("redis-server") is not None

    def command(self) -> list[str]:
        where = ("--bind", "127.0.0.1", "--port", str(self.port), "--dir", str(self.folder))
        return ["redis-server", *where, "--save", "", *self.keeps]

    def ready(self) -> bool:
        return b"+PONG" in send_request(self.port, b"PING\r\nQUIT\r\n")


class HostingGroup(Server):
    """Three Oneleader nodes whose leader hosts locks."""

    needs = "nothing"
    longest = "250 ms"
    elections = ("150 ms .. 300 ms",) * 3
    """The election timeout of each node."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        ports = free_ports(6)
        self.members, self.locks = ports[:3], ports[3:]
        self.port = self.locks[0]
        self.processes: list[subprocess.Popen[bytes]] = []

    @staticmethod
    def installed() -> bool:
        return True

    @property
    def hosts(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.locks)

    def start(self) -> None:
        members = "\n".join(f'node{i + 1} = "127.0.0.1:{port}"' for i, port in enumerate(self.members))
        for number in range(3):
            config = self.folder / f"node{number + 1}.toml"
            config.write_text(
                f'cluster = "group"\nnode = "node{number + 1}"\nstate = "{self.folder}/{{node}}.state"\n'
                'bootstrap = "disposable"\n'
                f'locks = "127.0.0.1:{self.locks[number]}"\nlongest-lease = "{self.longest}"\n'
                f'[timers]\nelection = "{self.elections[number]}"\nheartbeat = "20 ms"\n[members]\n{members}\n',
                encoding="utf-8",
            )
            with (self.folder / "log").open("ab") as log:
                command = [sys.executable, "-m", "oneleader.generated.raft", str(config)]
                self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL))

    def _list_processes(self) -> list[subprocess.Popen[bytes]]:
        return self.processes

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        self.processes.clear()


class FirstHostingGroup(HostingGroup):
    """A group whose first node always leads, even after all were paused, because the others time out much later.

    Its leases can outlast a test.
    """

    longest = "20 s"
    elections = ("3 s .. 3.5 s", "20 s .. 30 s", "20 s .. 30 s")


class KubernetesStandIn(Server):
    """The test suite's fake of the Kubernetes API, written from the documentation. It measures only the client."""

    needs = "nothing"
    name = "kubernetes"
    path = "/apis/coordination.k8s.io/v1/namespaces/default/leases/none"
    """The path that the readiness probe requests."""

    @staticmethod
    def installed() -> bool:
        return True

    def command(self) -> list[str]:
        return [sys.executable, "-m", "tests.runtime.coordination.standins.serve", self.name, str(self.port)]

    def ready(self) -> bool:
        return send_request(self.port, f"GET {self.path} HTTP/1.0\r\n\r\n".encode()) != b""


class ConsulStandIn(KubernetesStandIn):
    """A fake of Consul. Its clock runs ten times as fast, because Consul grants no session shorter than 10 s."""

    name = "consul"
    path = "/v1/kv/none"


def _stop_process(process: subprocess.Popen[bytes]) -> None:
    """Send SIGSTOP and wait until all threads have stopped, or the process has exited."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        # os.waitpid reaps a process that exits, so record its status.
        _, status = os.waitpid(process.pid, os.WUNTRACED)
        if not os.WIFSTOPPED(status):
            process.returncode = os.waitstatus_to_exitcode(status)


def send_request(port: int, asked: bytes, tls: ssl.SSLContext | None = None) -> bytes:
    """Send a request and read the response until the connection closes. Return b"" if the connection fails."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as plain, contextlib.ExitStack() as stack:
            connection = plain
            if tls is not None:
                connection = stack.enter_context(tls.wrap_socket(plain, server_hostname="localhost"))
            connection.sendall(asked)
            answer = b""
            while more := connection.recv(4096):
                answer += more
            return answer
    except OSError:
        return b""
