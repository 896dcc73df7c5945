"""With no option, no command and no function passes a spec that has a violation."""

import csv
import re
import shlex

import pytest

from oneleader import api
from oneleader.api import comparing
from oneleader.modelcheck.base import budgets
from oneleader.sizing.compare.as_csv import comparison_to_csv
from tests.cli.elections import BROKEN, SOUND, TINY, TINY_BROKEN, edit
from tests.cli.entry_points import collect_statuses
from tests.compiler import needs_compiler
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

LARGER = pytest.mark.exhaustive


@pytest.fixture
def few_steps(monkeypatch):
    set_budgets(monkeypatch, timely_steps=12_000, walk_steps=20_000)


@pytest.mark.usefixtures("few_steps", "reused_results")
@pytest.mark.parametrize("text", [pytest.param(TINY, id="tiny"), pytest.param(SOUND, id="small", marks=LARGER)])
def test_every_entry_point_passes_a_correct_spec(text, tmp_path):
    statuses = collect_statuses(text, tmp_path, nodes=3)
    assert statuses == dict.fromkeys(statuses, 0)


@pytest.mark.usefixtures("few_steps", "reused_results")
@pytest.mark.parametrize(
    "text",
    [
        *(pytest.param(text, id=f"tiny-{kind}") for kind, text in TINY_BROKEN.items()),
        *(pytest.param(text, id=kind, marks=LARGER) for kind, text in BROKEN.items()),
    ],
)
def test_every_entry_point_fails_for_each_kind_of_violation(text, tmp_path):
    statuses = collect_statuses(text, tmp_path, nodes=3)
    # A comparison measures no coverage, and cannot rule out an election beyond its bounds.
    assert statuses == dict.fromkeys(statuses, 1) | ({"compare": 3} if text == BROKEN["never-elects"] else {})
    assert not any((tmp_path / name).exists() for name in ("elector", "package", "dist"))


CROWDED = TINY + "safety small: leading implies size(node) != 6\n"
CROWDED_RUN = "6 nodes\nnode6: timeout retry\nnode1 receives request() from node6\nnode6 receives vote() from node1\n"
FINDERS = {
    "check": ("--nodes", "6"),
    "prove": ("--nodes", "6"),
    "report": ("--nodes", "6", "--out", "report.html"),
    "compare": ("--nodes", "6", "--trials", "2", "--samples", "2"),
    "bmc": ("--nodes", "6"),
    "replay": ("six.scenario", "--events"),
    "simulate": ("--nodes", "6", "--runs", "1", "--seconds", "2"),
}


@pytest.mark.usefixtures("few_steps", "reused_results")
@pytest.mark.parametrize("command", [None, *FINDERS])
def test_no_node_is_built_after_any_command_has_shown_a_violation(command, tmp_path):
    (tmp_path / "spec.elect").write_text(CROWDED)
    (tmp_path / "six.scenario").write_text(CROWDED_RUN)
    if command is not None:
        assert run_cli(command, "spec.elect", *FINDERS[command], cwd=tmp_path).returncode == 1
    built = run_cli("generate", "spec.elect", "--out", "elector", cwd=tmp_path)
    assert built.returncode == (0 if command is None else 1)


@pytest.mark.usefixtures("few_steps", "reused_results")
def test_run_within_a_check_stops_generation_after_an_unrelated_edit(tmp_path, monkeypatch):
    spec = tmp_path / "spec.elect"
    spec.write_text(CROWDED + "check large: 6 nodes\n")
    assert run_cli("check", "spec.elect", cwd=tmp_path).returncode == 1
    spec.write_text(edit(("300 ms", "400 ms"), text=spec.read_text()))
    for budget in ("TOTAL", "GLANCE", "CHECK", "PROOF"):  # The large check does not get its turn.
        monkeypatch.setattr(budgets, f"GENERATION_{budget}_SECONDS", 0.0)
    assert run_cli("generate", "spec.elect", "--out", "elector", cwd=tmp_path).returncode == 1


def test_simulation_prints_a_command_that_repeats_its_failure(tmp_path):
    (tmp_path / "spec.elect").write_text(CROWDED)
    failed = run_cli("simulate", "spec.elect", *FINDERS["simulate"], "--timer", "retry=200ms", cwd=tmp_path)
    command = re.search(r"oneleader (simulate .*?)\n\S", failed.stdout, re.DOTALL)[1]
    assert {"--nodes", "--timer", "--seconds"} <= set(words := shlex.split(command))
    assert run_cli(*words, cwd=tmp_path).returncode == 1


@pytest.mark.usefixtures("few_steps", "reused_results")
def test_a_plain_comparison_fails_for_a_checked_size_that_it_does_not_compare(monkeypatch):
    monkeypatch.setattr(comparing, "DEFAULT_NODES", (3,))
    text = edit(("check quick: 3 nodes", "check quick: 2, 3 nodes"))
    protocol = api.parse(text + "safety crowded: role == leader implies size(node) > 2\n")
    plain, requested = (api.compare(protocol, nodes=nodes, trials=20, samples=2, prove=False) for nodes in (None, [3]))
    assert [(cell.name, cell.size) for cell in plain.table.violations] == [("crowded", (2,))]
    assert (plain.exit_status, plain.to_json()["exit_status"], requested.exit_status) == (1, 1, 0)


@pytest.mark.usefixtures("few_steps", "reused_results")
def test_a_violation_of_the_first_check_marks_the_compared_size(monkeypatch):
    monkeypatch.setattr(comparing, "DEFAULT_NODES", (3,))
    protocol = api.parse(SOUND + "safety unused: role == leader and term == 0 implies voted_for == self\n")
    result = api.compare(protocol, trials=20, samples=2, prove=False)
    rows = csv.DictReader(comparison_to_csv(result.comparison).splitlines())
    assert (result.exit_status, [row["check"] for row in rows]) == (1, ["violated"])


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.usefixtures("few_steps", "reused_results")
def test_a_comparison_with_its_own_bounds_does_not_need_the_first_check(monkeypatch):
    monkeypatch.setattr(comparing, "DEFAULT_NODES", (3,))
    protocol = api.parse(edit(("check quick: 3 nodes, term <= 1", "check quick: 3 nodes")))
    result = api.compare(protocol, bounds="term <= 1", trials=20, samples=2, prove=False, memory_bytes=2**28)
    assert result.exit_status == 0
    assert "cannot be checked" in result.to_text()


@pytest.mark.usefixtures("few_steps")
def test_a_comparison_says_that_the_first_check_is_unfinished(monkeypatch):
    monkeypatch.setattr(comparing, "DEFAULT_NODES", (3,))
    monkeypatch.setattr(budgets, "COMPARISON_CHECK_SECONDS", 1e-9)
    result = api.compare(api.parse(SOUND), trials=20, samples=2, prove=False)
    assert result.exit_status == 0
    assert "oneleader check" in result.comparison.check_problem


@pytest.mark.usefixtures("few_steps")
def test_a_comparison_names_the_faults_that_a_property_excludes():
    protocol = api.parse(SOUND + "safety modest without restart: term <= 1 or role != leader or voted_for == self\n")
    result = api.compare(protocol, nodes=[3], trials=2, samples=2, prove=False)
    assert result.table.get_cell("modest", (3,)).conditions == ("without restart",)
