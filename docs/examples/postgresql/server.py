"""Start, stop, copy and promote one PostgreSQL server. Nothing here knows about the election."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

USER = "nobody" if os.geteuid() == 0 else None
"""PostgreSQL refuses to run as root."""


def spawn(*command: object) -> subprocess.Popen[str]:
    words, pipe = [str(word) for word in command], subprocess.PIPE
    english = os.environ | {"LANGUAGE": "en"}
    return subprocess.Popen(
        words, stdout=pipe, stderr=pipe, errors="replace", env=english, user=USER, cwd="/", start_new_session=True
    )


def run(*command: object, is_wanted: Callable[[], bool] = lambda: True) -> str:
    """Return the output of a command. Kill it as soon as `is_wanted` returns false."""
    with spawn(*command) as process:
        try:
            while is_wanted():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    output, errors = process.communicate(timeout=0.1)
                    if process.returncode:
                        raise subprocess.CalledProcessError(process.returncode, process.args, output, errors)
                    return output
            raise subprocess.SubprocessError(f"{command[0]} was cancelled")
        finally:
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)  # pg_basebackup has a child process.


def format_conninfo(port: int) -> str:
    return f"host=127.0.0.1 port={port} user=postgres dbname=postgres connect_timeout=2"


def query(conninfo: str, sql: str, is_wanted: Callable[[], bool]) -> str:
    return run("psql", "-XAtq", "-c", sql, conninfo, is_wanted=is_wanted).strip()


def read_last_lsn(data: Path) -> int:
    """Return the LSN of the last complete WAL record of a stopped server."""
    redo = dict(re.findall(r"REDO (location|WAL file): +(\S+)", run("pg_controldata", data)))
    wal, last = data / "pg_wal", None
    segments = redo["WAL file"], max(wal.glob("[0-9A-F]" * 24)).name
    with spawn("pg_waldump", "--path", wal, "--start", redo["location"], *segments) as dump:
        assert dump.stdout is not None and dump.stderr is not None
        for line in dump.stdout:
            last = re.match(r"rmgr: .*? lsn: (\w+)/(\w+)", line) or last
        errors = dump.stderr.read()
    # An invalid record is the normal end of the WAL. After any other error, there may be further commits.
    if last is None or (dump.returncode and "error in WAL record" not in errors):
        raise subprocess.SubprocessError(f"cannot read the WAL: {errors}")
    return int(last[1], 16) << 32 | int(last[2], 16)


class Server:
    """One of the servers in `ports`. The link `epoch.N` in its `home` leads to the data of epoch N.

    The node's stored epoch selects the link, so that one input switches to new data atomically.
    """

    def __init__(self, name: str, home: Path, ports: dict[str, int]) -> None:
        self.name, self.home, self.ports = name, home, ports
        self._process: subprocess.Popen[bytes] | None = None
        home.mkdir(exist_ok=True)
        if USER is not None:
            shutil.chown(home, USER)

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def initialize(self) -> None:
        shutil.rmtree(data := self.home / "data.0", ignore_errors=True)
        password = self.home.parent / "password"
        run("initdb", "-D", data, "-U", "postgres", "-A", "scram-sha-256", "--pwfile", password, "--wal-segsize=1")
        self.link(0, data)

    def link(self, epoch: int, data: Path) -> None:
        (link := self.home / f"epoch.{epoch}").unlink(missing_ok=True)
        link.symlink_to(data)
        descriptor = os.open(self.home, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)

    def locate(self, epoch: int) -> Path:
        return (self.home / f"epoch.{epoch}").resolve(strict=True)

    def detach(self, epoch: int) -> int:
        """Stop the server, and return the LSN of its last WAL record.

        A brief start as a standby of nobody syncs the WAL, and fails if the server is broken or an old process remains.
        SQL cannot supply the position, because a hot standby may need further WAL before it accepts connections.
        """
        self._start(epoch, "hot_standby=off")
        self._wait_for_status(epoch, "standby")
        # Only a standby can complete the recovery of a fresh copy. Until it has, `promote` would fail.
        while not re.search(r"Backup start location: +0/0\n", run("pg_controldata", self.locate(epoch))):
            time.sleep(0.1)
            self._wait_for_status(epoch, "standby")
        self.stop()
        return read_last_lsn(self.locate(epoch))

    def promote(self, term: int, is_wanted: Callable[[], bool]) -> None:
        """Make a detached server the primary. Only its slots let a replica connect, and their names have the term."""
        slots = [f"{name}_{term}" for name in self.ports if name != self.name]
        quorum = f"synchronous_standby_names=ANY {len(self.ports) // 2} ({','.join(slots)})"
        self._start(term, quorum, is_standby=False)  # Crash recovery replays all of the WAL, and keeps the timeline.
        self._wait_for_status(term, "ready", is_wanted)
        creations = (f"SELECT pg_create_physical_replication_slot('{slot}');" for slot in slots)
        self._query(self.name, "".join(creations), is_wanted)

    def copy(self, primary: str, term: int, is_wanted: Callable[[], bool]) -> bool:
        """Copy the primary of `term` beside the current data, and return False if it is not ready."""
        slot = f"{self.name}_{term}"
        if not self._query(primary, f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{slot}'", is_wanted):
            return False
        shutil.rmtree(data := self.home / f"data.{term}", ignore_errors=True)
        source = format_conninfo(self.ports[primary])
        run("pg_basebackup", "-D", data, "-d", source, "--slot", slot, "--checkpoint=fast", is_wanted=is_wanted)
        self.link(term, data)
        return True

    def follow(self, primary: str, term: int) -> None:
        slot = f"{self.name}_{term}"
        source = f"{format_conninfo(self.ports[primary])} application_name={slot}"
        self._start(term, f"primary_conninfo={source}", f"primary_slot_name={slot}")
        for old in set(self.home.glob("data.*")) - {self.locate(term)}:
            shutil.rmtree(old)

    def stop(self) -> None:
        """Stop the server, even one that an earlier agent has left. Commits that are still waiting fail."""
        if self._process is not None:
            self._process.send_signal(signal.SIGQUIT)
            self._process.wait()
        for lock in self.home.glob("data.*/postmaster.pid"):
            with contextlib.suppress(subprocess.CalledProcessError):
                run("pg_ctl", "stop", "-D", lock.parent, "-m", "immediate")

    def _query(self, name: str, sql: str, is_wanted: Callable[[], bool]) -> str:
        """Run SQL over a replication connection, because clients that wait for a replica can hold all the others."""
        return query(f"{format_conninfo(self.ports[name])} replication=database", sql, is_wanted)

    def _start(self, epoch: int, *settings: str, is_standby: bool = True) -> None:
        self.stop()
        data = self.locate(epoch)
        for slot in (data / "pg_replslot").iterdir():
            shutil.rmtree(slot)
        if is_standby:
            (data / "standby.signal").touch()
        else:
            (data / "standby.signal").unlink(missing_ok=True)
        common = f"port={self.ports[self.name]}", "listen_addresses=127.0.0.1", "unix_socket_directories="
        small = "shared_buffers=16MB", "dynamic_shared_memory_type=mmap"
        options = [f"--{setting}" for setting in (*common, *small, *settings)]
        self._process = subprocess.Popen(["postgres", "-D", data, *options], user=USER, cwd="/")

    def _wait_for_status(self, epoch: int, status: str, is_wanted: Callable[[], bool] = lambda: True) -> None:
        assert self._process is not None
        while self.is_running and is_wanted():
            with contextlib.suppress(FileNotFoundError):
                words = (self.locate(epoch) / "postmaster.pid").read_text().split()
                if words and (words[0], words[-1]) == (str(self._process.pid), status):
                    return
            time.sleep(0.05)
        raise subprocess.SubprocessError("the start was cancelled" if self.is_running else "the server has exited")
