"""`prove`, `compare`, `report` and `generate` fail for the livelock that `check` finds."""

import json

import pytest

from oneleader.report.verify import parse_report
from tests.compiler import needs_compiler
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

# The heartbeats of a jammed first node keep the others from helping out.
SPEC = """\
protocol helpers
process node:
    durable jammed: bool = false
    helps: bool = false
    timer beat: 100 ms
    timer silence: 300 ms .. 500 ms
message alive()
on start:
    reset beat
    reset silence
on timeout beat:
    broadcast alive()
    reset beat
input jam(): jammed := true
on alive() from sender: reset silence
on timeout silence: helps := true
safety keeps_beating: armed(beat)
safety helps_or_waits: helps or armed(silence)
recovers somebody_serves: exists n in node: n.helps or not n.jammed
check quick: 3 nodes
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    set_budgets(monkeypatch, timely_steps=12_000, walk_steps=10_000)
    (tmp_path / "spec.elect").write_text(SPEC)
    return lambda *arguments: run_cli(*arguments, "--jobs", "1", cwd=tmp_path)


@pytest.mark.parametrize("options", [(), ("--no-search",)])
def test_prove_fails_for_the_livelock(run, options):
    result = run("prove", "spec.elect", "--nodes", "3", "--json", *options)
    marks = {row["property"]: row["mark"] for row in json.loads(result.stdout)["table"]}
    assert (result.returncode, marks["somebody_serves"], marks["keeps_beating"]) == (1, "violated", "proved")


def test_compare_fails_for_the_livelock(run, tmp_path):
    (tmp_path / "spec.elect").write_text(SPEC + "leader if node == {self} with token 1\n")
    result = run("compare", "spec.elect", "--nodes", "3", "--no-prove", "--trials", "2", "--json")
    marks = {row["property"]: row["mark"] for row in json.loads(result.stdout)["table"]}
    assert (result.returncode, marks["somebody_serves"]) == (1, "violated")


def test_json_names_a_dead_end_beyond_the_bounds(run, tmp_path):
    text = SPEC.replace("    helps: bool", "    jams: nat = 0\n    helps: bool").replace(
        "3 nodes", "3 nodes, jams <= 1"
    )
    text = text.replace("(): jammed := true", "() if not jammed:\n    jams := jams + 1\n    jammed := jams > 1")
    text = text.replace("n.helps or not n.jammed", "forall other in node: not other.jammed")
    (tmp_path / "spec.elect").write_text(text + "leader if node == {self} with token 1\n")
    proof = json.loads(run("prove", "spec.elect", "--nodes", "3", "--json").stdout)
    comparison = json.loads(
        run("compare", "spec.elect", "--nodes", "3", "--no-prove", "--trials", "2", "--json").stdout
    )
    assert (proof["answer"], proof["not_decided"].count("somebody_serves")) == ("violated", 0)
    assert list(comparison["sizes"][0]["check"]["timely_failures"]) == ["somebody_serves"]


def test_report_fails_for_the_livelock_and_verifies(run, tmp_path):
    assert run("report", "spec.elect", "--nodes", "3", "--out", "report.html").returncode == 1
    report = parse_report((tmp_path / "report.html").read_text(encoding="utf-8")).report
    marks = {row.property: row.mark for row in report.table}
    assert (marks["somebody_serves"], marks["keeps_beating"]) == ("violated", "proved")
    assert run("report", "--check", "report.html").returncode == 0


@pytest.mark.parametrize(("options", "status"), [((), 1), (("--allow-unsafe",), 0)])
def test_generate_names_the_livelock(run, options, status):
    result = run("generate", "spec.elect", "--out", "package", *options)
    assert result.returncode == status
    assert "somebody_serves" in result.stderr
