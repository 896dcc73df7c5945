"""Start three PostgreSQL servers on loopback, write rows, fail over, and look for every acknowledged row."""

import argparse
import contextlib
import itertools
import json
import os
import secrets
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from server import USER, format_conninfo, query

HERE = Path(__file__).resolve().parent
NAMES = ("node1", "node2", "node3")
FAULTS = ("kill the primary while a replica lags", "pause the primary", "pause only its agent", "kill the primary")


def find_postgresql() -> None:
    """Put the programs of the server's own version first on the PATH, or exit."""
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if found is None or shutil.which("pgrep") is None:
        print("This needs PostgreSQL 13 or later, and pgrep. Install them with one of these commands:", file=sys.stderr)
        print("  apt install postgresql procps\n  conda install -c conda-forge postgresql procps-ng", file=sys.stderr)
        sys.exit(2)
    os.environ["PATH"] = f"{Path(found).resolve().parent}{os.pathsep}{os.environ['PATH']}"


def send_signal(number: int, *pids: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def pause_tree(*pids: int) -> list[int]:
    """Pause some processes and all their descendants, and return them all."""
    send_signal(signal.SIGSTOP, *pids)
    children = subprocess.run(["pgrep", "-P", ",".join(map(str, pids))], capture_output=True).stdout.split()
    return [*pids, *(pause_tree(*map(int, children)) if children else ())]


class Cluster:
    """Three agents, and for each server a client that keeps trying to write to it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.agents: dict[str, subprocess.Popen[bytes]] = {}
        self.acknowledged: list[tuple[int, str]] = []
        self._rows, self._is_closed = itertools.count(), False
        with contextlib.ExitStack() as stack:
            ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in NAMES * 2]
        self.ports = {name: ports.pop() for name in NAMES}
        members = json.dumps([f"{name}=127.0.0.1:{ports.pop()}" for name in NAMES])
        state = json.dumps(f"{directory}/{{node}}.state")
        first_start = (
            'bootstrap = "disposable"\ntokens-above = 0'  # A real cluster omits these keys, and waits for `init`.
        )
        (directory / "node.toml").write_text(f'cluster = "demo"\nstate = {state}\nmembers = {members}\n{first_start}\n')
        (directory / "ports.json").write_text(json.dumps(self.ports))
        os.environ["PGPASSWORD"] = secrets.token_hex()
        (directory / "password").write_text(os.environ["PGPASSWORD"])
        if USER is not None:
            shutil.chown(directory, USER)

    def start(self, name: str) -> None:
        with (self.directory / f"{name}.log").open("a") as log:
            command = [sys.executable, "-B", str(HERE / "agent.py"), str(self.directory), name]
            environment = os.environ | {"PYTHONPATH": str(self.directory)}
            self.agents[name] = subprocess.Popen(command, stderr=log, env=environment, start_new_session=True)

    def kill(self, name: str) -> None:
        send_signal(signal.SIGKILL, *pause_tree(self.agents[name].pid))
        self.agents.pop(name).wait()
        for lock in self.directory.glob(f"{name}/data.*/postmaster.pid"):  # A reboot would clear these too.
            for segment in lock.read_text().split("\n")[6:7]:
                subprocess.run(["ipcrm", "-m", *segment.split()[1:]], capture_output=True)
            lock.unlink()

    def close(self) -> None:
        self._is_closed = True
        for name in list(self.agents):
            self.kill(name)

    def write_rows(self, name: str) -> None:
        command, pipe = ["psql", "-XAtq", "-v", "VERBOSITY=terse", format_conninfo(self.ports[name])], subprocess.PIPE
        while not self._is_closed:
            client = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, bufsize=0)
            with contextlib.suppress(BrokenPipeError), client:
                assert client.stdin is not None and client.stdout is not None
                for row in self._rows:
                    client.stdin.write(b"INSERT INTO numbers VALUES (%d) RETURNING number;\n" % row)
                    if (reply := client.stdout.readline()) == b"%d\n" % row:
                        self.acknowledged.append((row, name))
                    elif not reply.startswith(b"ERROR"):
                        break
                    time.sleep(0.02)
            time.sleep(0.2)

    def wait_for(self, probe: Callable[[], str | None], pause: float) -> str:
        deadline = time.monotonic() + 180
        while not (result := probe()):
            if time.monotonic() > deadline or any(agent.poll() is not None for agent in self.agents.values()):
                logs = (f"{name}:\n{(self.directory / f'{name}.log').read_text()[-2000:]}" for name in NAMES)
                sys.exit("\n".join([*logs, "The cluster has not recovered. The ends of its logs are above."]))
            time.sleep(pause)
        return result

    def query(self, name: str, sql: str) -> str:
        deadline = time.monotonic() + 60
        return query(format_conninfo(self.ports[name]), sql, lambda: time.monotonic() < deadline)

    def ask_primary(self, sql: str) -> list[str]:
        """Wait for a primary with two replicas, and return its name followed by the result of a query."""

        def ask() -> str | None:
            for name in NAMES:
                with contextlib.suppress(subprocess.SubprocessError):
                    if self.query(name, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") == "2":
                        return f"{name} {self.query(name, sql)}"
            return None

        return self.wait_for(ask, 0.5).split()

    def fail_over(self, fault: str) -> float:
        """Inject a fault, undo it once another server acknowledges writes, and return the seconds until then."""
        old, *senders = self.ask_primary("SELECT pid FROM pg_stat_replication")
        if "lags" in fault:
            send_signal(signal.SIGSTOP, *map(int, senders[:1]))
        time.sleep(0.5)
        paused, began_at, count = [self.agents[old].pid], time.monotonic(), len(self.acknowledged)
        if "kill" in fault:
            self.kill(old)
        elif "agent" in fault:
            send_signal(signal.SIGSTOP, *paused)
        else:
            paused = pause_tree(*paused)
        new = self.wait_for(lambda: next((name for _, name in self.acknowledged[count:] if name != old), None), 0.02)
        seconds = time.monotonic() - began_at
        print(f"{fault}: writes moved from {old} to {new} in {seconds:.1f} s", flush=True)
        if "kill" in fault:
            self.start(old)
        else:
            send_signal(signal.SIGCONT, *paused)
        return seconds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--failovers", type=int, default=1, help="the number of faults to inject (default: 1)")
    parser.add_argument("--spec", type=Path, default=HERE / "failover.elect", help="another spec, such as a broken one")
    options = parser.parse_args()
    if options.failovers < 1:
        parser.error("--failovers must be at least 1")
    find_postgresql()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory() as directory, contextlib.closing(Cluster(Path(directory))) as cluster:
        print("Generating the election", flush=True)
        command = [sys.executable, "-m", "oneleader", "generate", options.spec, "--out", f"{directory}/elector"]
        if (generated := subprocess.run(command, capture_output=True, text=True)).returncode:
            print(generated.stderr, end="", file=sys.stderr)
            return 2
        print("Starting three servers", flush=True)
        for name in NAMES:
            cluster.start(name)
        cluster.ask_primary("CREATE TABLE IF NOT EXISTS numbers (number bigint)")
        for name in NAMES:
            threading.Thread(target=cluster.write_rows, args=(name,), daemon=True).start()
        times = [cluster.fail_over(FAULTS[number % len(FAULTS)]) for number in range(options.failovers)]
        acknowledged = {str(row) for row, _ in cluster.acknowledged}
        lost = acknowledged - set(cluster.ask_primary("SELECT number FROM numbers"))
    print(f"Writes resumed after {statistics.median(times):.1f} s in the median, and {max(times):.1f} s at most.")
    print(f"{len(lost)} of {len(acknowledged)} acknowledged rows were lost.")
    return 1 if lost else 0


if __name__ == "__main__":
    sys.exit(main())
