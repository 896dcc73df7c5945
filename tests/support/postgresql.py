"""PostgreSQL and PgBouncer servers on loopback that a test can kill and pause."""

import atexit
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import psycopg

from bench.support.servers import Server

USER = "nobody" if os.getuid() == 0 else None
"""Neither server runs as root."""
POOL_SIZE = 8
PASSWORD = "of-the-superuser"
"""Only a pooler that looks up passwords checks it."""

# A forked worker clears its exit handlers. If one held the last reference, the worker would delete the directory.
_TEMPLATES = contextlib.ExitStack()
atexit.register(_TEMPLATES.close)


class _DatabaseServer(Server):
    user = USER

    @property
    def url(self) -> str:
        return f"postgresql://postgres@127.0.0.1:{self.port}/postgres"

    def ready(self) -> bool:
        with (
            contextlib.suppress(psycopg.OperationalError),
            psycopg.connect(self.url, connect_timeout=5, password=PASSWORD) as connection,
        ):
            return connection.execute("SELECT 1").fetchone() == (1,)
        return False


class PostgresServer(_DatabaseServer):
    """A server with `synchronous_commit` off, so that a kill loses every write that did not ask to be durable."""

    needs = "PostgreSQL"

    def command(self) -> list[str]:
        settings = ("listen_addresses=127.0.0.1", "synchronous_commit=off", "wal_writer_delay=10s", "fsync=off")
        options = [word for setting in settings for word in ("-c", setting)]
        return ["postgres", "-D", str(self.folder / "data"), "-k", str(self.folder), "-p", str(self.port), *options]

    def pause(self) -> None:
        super().pause()
        for pid in self._signal_children(signal.SIGSTOP):
            _wait_for_state(pid, "TZ")

    def resume(self) -> None:
        self._signal_children(signal.SIGCONT)
        super().resume()

    def kill(self) -> None:
        if self.process is not None and self.process.poll() is None:
            super().pause()  # so that it starts no more children
            for pid in self._signal_children(signal.SIGKILL):
                _wait_for_state(pid, "Z")
        super().kill()
        self._paused.clear()

    def _signal_children(self, number: signal.Signals) -> list[int]:
        """Signal the server's own child processes, each of which has its own process group."""
        assert self.process is not None
        children = []
        for entry in Path("/proc").glob("[0-9]*"):
            if _read_status(int(entry.name))[1:2] == [str(self.process.pid)]:
                children.append(int(entry.name))
                os.kill(children[-1], number)
        return children


class PgBouncerServer(_DatabaseServer):
    """A pooler in transaction mode, whose clients take turns on a few server connections."""

    needs = "PgBouncer"

    def __init__(self, folder: Path, target_port: int, *, looks_up_passwords: bool = False) -> None:
        super().__init__(folder)
        user, login = " user=postgres", "auth_type = any"
        if looks_up_passwords:
            (folder / "users").write_text(f'"postgres" "{PASSWORD}"\n')
            user, login = "", f"auth_type = scram-sha-256\nauth_user = postgres\nauth_file = {folder / 'users'}"
        (folder / "pgbouncer.ini").write_text(
            f"[databases]\npostgres = host=127.0.0.1 port={target_port}{user}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.port}\nunix_socket_dir =\n{login}\n"
            f"pool_mode = transaction\ndefault_pool_size = {POOL_SIZE}\n"
            "server_round_robin = 1\nserver_login_retry = 1\n"
        )

    def command(self) -> list[str]:
        return ["pgbouncer", str(self.folder / "pgbouncer.ini")]


@contextlib.contextmanager
def run_postgresql() -> Iterator[PostgresServer]:
    with _create_directory() as folder:
        subprocess.run(["cp", "-pR", _create_template(), folder / "data"], user=USER, cwd=folder, check=True)
        server = PostgresServer(folder)
        try:
            server.start()
            yield server
        finally:
            if server.process is not None:  # unlike a kill, this frees the shared memory
                server.resume()
                server.process.send_signal(signal.SIGQUIT)
                server.process.wait()


@contextlib.contextmanager
def run_pgbouncer(target: PostgresServer, *, looks_up_passwords: bool = False) -> Iterator[PgBouncerServer]:
    with _create_directory() as folder:
        server = PgBouncerServer(folder, target.port, looks_up_passwords=looks_up_passwords)
        try:
            server.start()
            yield server
        finally:
            server.kill()


@cache
def _create_template() -> Path:
    """Return an empty data directory. Copying it is much cheaper than running `initdb` for every server."""
    folder = _TEMPLATES.enter_context(_create_directory())
    initdb = ("initdb", "-N", "-A", "trust", "-U", "postgres", "-E", "UTF8", str(folder / "data"))
    subprocess.run(initdb, user=USER, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return folder / "data"


@contextlib.contextmanager
def _create_directory() -> Iterator[Path]:
    """Yield a directory that `USER` can reach, which those of pytest are not."""
    with tempfile.TemporaryDirectory() as name:
        if USER is not None:
            shutil.chown(name, USER)
        yield Path(name)


def _read_status(pid: int) -> list[str]:
    """Return the fields of a process's status, starting with its state and its parent. Empty if it is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()
    except OSError:
        return []


def _wait_for_state(pid: int, states: str) -> None:
    while (status := _read_status(pid)) and status[0] not in states:
        time.sleep(0.001)
