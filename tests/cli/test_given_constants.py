"""`compare`, `simulate` and `tune` on specs with `given` constants."""

import json
from pathlib import Path

import pytest

from oneleader import api
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

QUICK = ("--bounds", "term <= 1", "--trials", "20", "--samples", "100", "--no-prove", "--jobs", "1", "--json")


def write_spec(directory: Path, old: str, new: str) -> str:
    """Write `raft` with a constant `may_lead` and one more edit."""
    text = api.load("raft").source.text.replace("process node:\n", "process node:\n    given may_lead: bool\n")
    assert text.count(old) == 1
    text = text.replace(old, new)
    path = directory / "edited.elect"
    path.write_text(text[: text.index("\nsafety ")] + "\ncheck quick: 3 nodes, term <= 1\n", encoding="utf-8")
    return str(path)


def test_compare_evaluates_each_crash_with_given_values(tmp_path: Path) -> None:
    guard = "on timeout election if role != leader"
    spec = write_spec(tmp_path, guard, f"on timeout election if not may_lead:\n    reset election\n\n{guard}")
    done = run_cli("compare", spec, "--nodes", "3", "--given", "may_lead=false,false,true", *QUICK)
    result = json.loads(done.stdout)
    assert result["assumptions"]["given"] == {"may_lead": {"node1": False, "node2": False, "node3": True}}
    (size,) = result["sizes"]
    answers = {tuple(entry["down"]): entry["answer"] for entry in size["crashes"]["scenarios"]}
    assert answers["node3",] == "does not"
    assert answers["node1",] == answers["node2",] == answers[()] != "does not"
    assert size["availability"]["least"] == pytest.approx(0.99 * (1 - 0.01**2))


def test_simulate_finds_and_replays_violation_that_depends_on_values(tmp_path: Path) -> None:
    spec = write_spec(tmp_path, "on start: ", "on start:  ")
    with Path(spec).open("a", encoding="utf-8") as file:
        file.write("\nsafety only_candidates_lead: role == leader implies may_lead\n")
    arguments = ("simulate", spec, "--runs", "2", "--seconds", "3", "--jobs", "1", "--json")
    assert run_cli(*arguments, "--given", "may_lead=true,true,true").returncode == 0
    trace = str(tmp_path / "trace.json")
    done = run_cli(*arguments, "--given", "may_lead=false,false,false", "--trace", trace)
    assert done.returncode == 1
    result = json.loads(done.stdout)
    assert result["wrong"]["property"] == "only_candidates_lead"
    assert result["given"] == {"may_lead": {"node1": False, "node2": False, "node3": False}}
    assert run_cli("replay", spec, trace).returncode == 0


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_tune_reports_default_values() -> None:
    setting = ("--start", "50 ms", "--spread", "50 ms", "--heartbeat", "20 ms")
    done = run_cli("tune", "priority", "--loss", "0", "--pauses", "none", *setting, "--json")
    result = json.loads(done.stdout)
    assert result["world"]["given"] == {"priority": {"node1": 1, "node2": 2, "node3": 3}}
    assert result["recommended"] == 1
    # A takeover by the preferred node is not a spurious election.
    assert {entry["false_elections"]["how"] for entry in result["settings"]} == {"none seen"}


@pytest.mark.parametrize("command", ["compare", "simulate", "tune"])
@pytest.mark.parametrize("text", ["priority", "rank=1,2,3", "priority=1,2", "priority=1,2,4", "priority=1,2,x"])
def test_invalid_values_are_rejected(command: str, text: str) -> None:
    done = run_cli(command, "priority", "--given", text, *(("--nodes", "3") if command == "compare" else ()))
    assert done.returncode == 2
    assert "--given: " in done.stderr


def test_compare_rejects_distinct_constant_with_too_few_values() -> None:
    text = api.load("priority").source.text.replace("given priority: int", "given priority: distinct int")
    with pytest.raises(api.InputError, match="distinct"):
        api.compare(api.parse(text), nodes=[3, 4])
