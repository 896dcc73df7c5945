"""Specs and helpers that `test_try_libraries.py` shares with other test modules."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from bench.support.servers import Server
from tests.paths import ROOT
from tests.support.commands import cli_command


@pytest.fixture
def server(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Server]:
    kind: type[Server] = request.param
    started = kind(tmp_path)
    started.start()
    yield started
    started.kill()


def run_try(server: str, options: list[str], command: list[str]) -> list[dict[str, Any]]:
    line = cli_command("try", server, "--json", *options, "--", *command)
    done = subprocess.run(line, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1), done.stderr
    return json.loads(done.stdout)["tried"]


def clean(found: list[dict[str, Any]]) -> bool:
    return not any(one["two_at_once"] or one["nobody_at_the_end"] for one in found)
