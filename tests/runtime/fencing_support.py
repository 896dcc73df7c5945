"""Specs and helpers that `test_fencing.py` shares with other test modules."""

import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.ports import free_ports


class Psql:
    """A DB-API connection, and its cursor, that talks to a server through `psql`. Parameters are plain words."""

    def __init__(self, folder: Path, proxy: int | None = None) -> None:
        """To the server that has its socket in this folder, or to a port where a proxy listens."""
        port = (folder / "port").read_text() if proxy is None else str(proxy)
        where = ["-h", str(folder) if proxy is None else "127.0.0.1", "-p", port]
        arguments = ["psql", "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=0", *where, "postgres", "postgres"]
        self._psql = subprocess.Popen(
            arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        self._begun = False
        self._rows: list[str] = []

    def send(self, statement: str) -> None:
        assert self._psql.stdin is not None
        self._psql.stdin.write(f"{statement};\n\\echo done\n")
        self._psql.stdin.flush()

    def answer(self) -> list[str]:
        assert self._psql.stdout is not None
        lines: list[str] = []
        while (line := self._psql.stdout.readline().rstrip("\n")) != "done":
            assert line and "ERROR" not in line, line
            lines.append(line)
        return lines

    def ask(self, statement: str) -> list[str]:
        self.send(statement)
        return self.answer()

    def cursor(self) -> Psql:
        return self

    def execute(self, statement: str, parameters: tuple[object, ...] = (), /) -> None:
        if not self._begun:
            self.ask("BEGIN")
            self._begun = True
        assert all(re.fullmatch(r"\w+", str(parameter)) for parameter in parameters)
        self._rows = self.ask(statement % tuple(f"'{parameter}'" for parameter in parameters))

    def fetchone(self) -> tuple[int] | None:
        return (int(self._rows.pop(0)),) if self._rows else None

    def close(self) -> None: ...

    def commit(self) -> None:
        self.ask("COMMIT")
        self._begun = False

    def rollback(self) -> None:
        self.ask("ROLLBACK")
        self._begun = False

    def end(self) -> None:
        self._psql.communicate("\\q\n")


@pytest.fixture(scope="module")
def server() -> Iterator[Path]:
    """The folder with the sockets of a server that lives as long as the tests here. `port` says where it listens on
    loopback, too."""
    folder = Path(tempfile.mkdtemp())
    user = None
    if os.getuid() == 0:
        user = "nobody"  # a server does not run with the rights of root
        shutil.chown(folder, user)

    def run(*arguments: str) -> None:
        subprocess.run(arguments, user=user, cwd=folder, check=True, stdout=subprocess.DEVNULL)

    (port,) = free_ports(1)
    (folder / "port").write_text(str(port))
    options = f"-k {folder} -p {port} -c listen_addresses=127.0.0.1 -c fsync=off -c wal_level=logical"
    data = str(folder / "data")
    try:
        run("initdb", "-N", "-A", "trust", "-U", "postgres", data)
        run("pg_ctl", "-w", "-D", data, "-l", str(folder / "log"), "-o", options, "start")
        yield folder
        run("pg_ctl", "-w", "-D", data, "-m", "immediate", "stop")
    finally:
        shutil.rmtree(folder)
