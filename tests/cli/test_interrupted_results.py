"""After Ctrl-C, a command prints the results that it has."""

import pytest

from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
CASES = {
    "simulate": ("simulate._report_and_exit", "nodes", ("raft", "--runs", "2", "--seconds", "1")),
    "refines": ("refines.prove_recovery", "proving", ("raft", "--core", "raft", "--nodes", "2", "--recovery")),
    "upgrade": ("upgrade.prove_upgrade", "nodes", ("raft", "raft", "--within", "2 nodes, term <= 1", "--prove")),
}


def interrupt(*_):
    raise KeyboardInterrupt


@pytest.mark.parametrize("command", CASES)
def test_finished_part_is_printed(command, monkeypatch):
    function, package, arguments = CASES[command]
    monkeypatch.setattr(f"oneleader.cli.{package}.{function}", interrupt)
    result = run_cli(command, *arguments, "--jobs", "1", "--no-progress")
    assert (result.returncode, result.stdout) == (130, "")
    assert_golden(ROOT / "tests" / "cli" / "golden" / f"{command}_interrupted.txt", result.stderr)
