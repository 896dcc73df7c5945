"""SIGTERM ends a command without leaving processes or temporary directories behind."""

import signal
import subprocess

import pytest

from tests.compiler import needs_compiler
from tests.modelcheck.native.compilation.blocked_compiler import BlockedCompiler
from tests.support.commands import cli_command, cli_environment

TERMINATED = 128 + signal.SIGTERM


def start(*arguments, **environment):
    command = cli_command(*arguments, "--progress")
    return subprocess.Popen(command, env=cli_environment(**environment), stderr=subprocess.PIPE, text=True)


def terminate_after(process, words):
    assert any(words in line for line in process.stderr)
    process.terminate()
    assert "Traceback" not in process.stderr.read()
    assert process.wait() == TERMINATED


def test_sigterm_stops_the_compiler_and_removes_its_directory(tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    with start("check", "vote_forgotten") as process, compiler.started() as pipe:
        terminate_after(process, "")
        assert pipe.read() == b""
    assert not list(compiler.cache.glob("compiling-*"))


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@needs_compiler
def test_sigterm_during_a_search_removes_the_temporary_cache(tmp_path):
    unusable = {"ONELEADER_CACHE": "/dev/null/cache", "TMPDIR": str(tmp_path)}
    with start("check", "raft", "--within", "9 nodes, term <= 9", **unusable) as process:
        terminate_after(process, " states")
    assert not list(tmp_path.iterdir())
