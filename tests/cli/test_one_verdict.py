"""With no option, no command and no function passes a spec that has a violation."""

import os
from pathlib import Path

import pytest

from bench.checker.counterexamples import LIVENESS_BUGS, SPECS
from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.search.verdict import EXIT_STATUS, Answer
from oneleader.tools.explorer.settings import Settings
from oneleader.tools.explorer.verdict import check_spec
from tests.cli.elections import BROKEN, SOUND
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

COSTLY = ("never-elects", "livelock")
KNOWN_BUGS = [*sorted((ROOT / "spec/broken").glob("*.elect")), *SPECS, *sorted(LIVENESS_BUGS.glob("*.elect"))]


def run_command(*arguments):
    return run_cli(*arguments).returncode


def call(function, *arguments, **options):
    try:
        result = function(api.load("spec.elect"), *arguments, **options)
    except api.UnsafeSpecError:
        return 1
    except api.InputError:
        return 2
    return getattr(result, "exit_status", 0)


def collect_statuses(text, *, nodes=None):
    """Return the status of every entry point. `nodes` keeps the proofs and the comparison small."""
    Path("spec.elect").write_text(text)
    Path("node.toml").write_text("")
    size = () if nodes is None else ("--nodes", str(nodes))
    return {
        "check": run_command("check", "spec.elect"),
        "api.check": call(api.check),
        "prove": run_command("prove", "spec.elect", *size),
        "report": run_command("report", "spec.elect", "--out", "report.html", *size),
        "compare": run_command("compare", "spec.elect", "--trials", "20", "--samples", "2", *size),
        "generate": run_command("generate", "spec.elect", "--out", "elector"),
        "api.generate": call(api.generate, "package"),
        "bundle": run_command("bundle", "spec.elect", "--out", "dist"),
        "explorer": EXIT_STATUS[Answer(check_spec(Settings(name="spec.elect", text=text), lambda _: None).answer)],
        "run": run_command("run", "node.toml", "--spec", "spec.elect", "--", "true"),
    }


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "execve", lambda *_: None)  # `run` would replace this process with the node.


@pytest.fixture
def few_steps(monkeypatch):
    monkeypatch.setattr(budgets, "TIMELY_STEPS", 12_000)
    monkeypatch.setattr(budgets, "WALK_STEPS", 20_000)


@pytest.mark.usefixtures("few_steps", "reused_results")
def test_every_entry_point_passes_a_correct_spec():
    statuses = collect_statuses(SOUND, nodes=3)
    assert statuses == dict.fromkeys(statuses, 0)


@pytest.mark.usefixtures("few_steps", "reused_results")
@pytest.mark.parametrize(
    "kind", [pytest.param(kind, marks=pytest.mark.exhaustive) if kind in COSTLY else kind for kind in BROKEN]
)
def test_every_entry_point_fails_for_each_kind_of_violation(kind):
    statuses = collect_statuses(BROKEN[kind], nodes=3)
    # A comparison measures no coverage, and cannot rule out an election beyond its bounds.
    assert statuses == dict.fromkeys(statuses, 1) | ({"compare": 3} if kind == "never-elects" else {})
    assert not any(Path(name).exists() for name in ("elector", "package", "dist"))


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "text",
    [
        pytest.param(BROKEN["two-leaders"], id="two-leaders"),
        *(pytest.param(path.read_text("utf-8"), id=path.stem, marks=pytest.mark.exhaustive) for path in KNOWN_BUGS),
    ],
)
def test_no_entry_point_passes_a_known_bug(text):
    assert [name for name, status in collect_statuses(text).items() if status == 0] == []
