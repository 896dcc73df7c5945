"""The stores that hold locks and claims, and child processes that use them."""

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from bench.support.servers import Server
from tests.paths import PYTHONPATH, ROOT

STORES = {
    "file": pytest.param("file"),
    "postgresql": pytest.param("postgresql", marks=pytest.mark.external("postgresql")),
    "pgbouncer": pytest.param("pgbouncer", marks=pytest.mark.external("postgresql", "pgbouncer")),
    "redis": pytest.param("redis", marks=pytest.mark.external("redis")),
}
with_postgresql = pytest.mark.parametrize("store", [STORES["postgresql"], STORES["pgbouncer"]], indirect=True)
ENVIRONMENT = {**os.environ, "PYTHONPATH": PYTHONPATH, "PYTHONUNBUFFERED": "1"}


@dataclass(frozen=True)
class Store:
    template: str
    servers: tuple[Server, ...] = ()
    """Clients connect to the first one."""

    @property
    def url(self) -> str:
        return self.template.format(port=self.servers[0].port) if self.servers else self.template


@contextlib.contextmanager
def start_python(*arguments: str, cwd: Path = ROOT, **options: Any) -> Iterator[subprocess.Popen[str]]:
    command = (sys.executable, *arguments)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT, cwd=cwd, **options) as process:
        try:
            yield process
        finally:
            process.kill()
