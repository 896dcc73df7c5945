"""After Ctrl-C, a command prints the results that it has."""

from pathlib import Path

import pytest

from oneleader.api import rechecking
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
CASES = {
    "simulate": ("cli.nodes.simulate._report", ("raft", "--runs", "2", "--seconds", "1")),
    "refines": ("addons.refines.command.prove_recovery", ("raft", "--core", "raft", "--nodes", "2", "--recovery")),
    "upgrade": ("cli.nodes.upgrade.prove_upgrade", ("raft", "raft", "--within", "2 nodes, term <= 1", "--prove")),
}


def interrupt(*_, **__):
    raise KeyboardInterrupt


@pytest.mark.parametrize("command", CASES)
def test_finished_part_is_printed(command, monkeypatch):
    function, arguments = CASES[command]
    monkeypatch.setattr(f"oneleader.{function}", interrupt)
    result = run_cli(command, *arguments, "--jobs", "1", "--no-progress")
    assert (result.returncode, result.stdout) == (130, "")
    assert_golden(ROOT / "tests" / "cli" / "golden" / f"{command}_interrupted.txt", result.stderr)


COUNTERS = """protocol counters
process node:
    count: nat = 0
    copy: nat = 0
network: reliable
action add: count := count + 1
action save: copy := count
safety behind: copy <= count
check quick: 2 nodes, count <= 1
"""


def assert_interrupted(name, *arguments):
    result = run_cli(*arguments, "--jobs", "1", "--no-progress")
    assert result.returncode == 130
    assert_golden(ROOT / "tests" / "cli" / "golden" / f"{name}_interrupted.txt", result.stderr)


@pytest.mark.parametrize(("function", "is_written"), [("emit", False), ("warn_about_guarantees", True)])
def test_generate_prints_its_warnings_and_what_it_has_written(function, is_written, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(f"oneleader.cli.nodes.generate.{function}", interrupt)
    assert_interrupted(
        f"generate_{'late' if is_written else 'early'}", "generate", "vote_forgotten", "--out", "node", "--allow-unsafe"
    )
    assert Path("node").exists() == is_written


@pytest.mark.parametrize(
    ("command", "function"),
    [
        ("generate", "generate.read"),
        ("generate", "generate.require_buildable"),
        ("generate", "generate.verify_upgrade"),
        ("bundle", "bundle.read"),
    ],
)
def test_interrupt_outside_the_long_phases_says_that_nothing_was_written(command, function, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(f"oneleader.cli.nodes.{function}", interrupt)
    result = run_cli(command, "raft", "--out", "node", "--jobs", "1", "--no-progress")
    assert (result.returncode, result.stderr.count("nothing was written"), Path("node").exists()) == (130, 1, False)


def test_tune_prints_the_settings_that_it_has_measured(monkeypatch):
    monkeypatch.setattr("oneleader.cli.sizing.tune.choose_and_validate", interrupt)
    setting = ("--start", "50 ms", "--spread", "50 ms", "--heartbeat", "20 ms")
    assert_interrupted("tune", "tune", "raft", "--loss", "0", "--pauses", "none", *setting)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_recheck_prints_the_confirmed_sizes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("spec.elect").write_text(COUNTERS)
    assert run_cli("prove", "spec.elect", "--nodes", "2", "--out", "proof", "--jobs", "1").returncode == 0
    recheck = rechecking.recheck_directory
    monkeypatch.setattr(rechecking, "recheck_directory", lambda *arguments: interrupt(recheck(*arguments)))
    assert_interrupted("recheck", "recheck", "proof")


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_report_check_says_that_the_certificate_is_valid(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("spec.elect").write_text(COUNTERS)
    assert run_cli("report", "spec.elect", "--nodes", "2", "--out", "out.html", "--jobs", "1").returncode == 0
    monkeypatch.setattr("oneleader.cli.reporting.verify._compute_again", interrupt)
    assert_interrupted("report_check", "report", "--check", "out.html")
