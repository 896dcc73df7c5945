"""No liveness verdict depends on which arguments of an input a search has left out."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.fault_tolerance.scenarios import Answer
from tests.compiler import needs_compiler
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

ABOVE = "define above(a: nat, b: nat): a > b + 1\ndefine far_above(a: nat, b: nat): above(a, b + 4)\n"
RECOVERS = "recovers back: ok\n"
FAIR_INPUTS = "input idle(): pass\nfairness: weak input\nleads_to back: not ok ~> ok\n"


@pytest.fixture
def run(tmp_path):
    def run_command(command, body, *options, bounds=""):
        head = "protocol p\nprocess node:\n    ok: bool = false\n    busy: bool = false\n"
        (tmp_path / "p.elect").write_text(f"{head}{body}check c: 1 node{bounds and ', '}{bounds}\n")
        return run_cli(command, "p.elect", *options, cwd=tmp_path).returncode

    return run_command


@pytest.mark.parametrize("guard", ["above(x, 8)", "far_above(x, 4)"])
@pytest.mark.parametrize(("bounds", "status"), [("", HOLDS), ("put.x <= 6", UNKNOWN), ("put.x <= 10", HOLDS)])
def test_dead_end_allows_for_a_threshold_that_a_definition_computes(run, guard, bounds, status):
    body = f"{ABOVE}input put(x: nat): ok := {guard}\n{RECOVERS}"
    assert run("check", body, "--engine", "python", bounds=bounds) == status


@pytest.mark.parametrize(("bounds", "status"), [("", VIOLATED), ("put.x <= 6", UNKNOWN), ("put.x <= 10", VIOLATED)])
def test_leads_to_allows_for_a_threshold_that_a_definition_computes(run, bounds, status):
    body = f"{ABOVE}input put(x: nat): busy := not busy and above(x, 8)\naction finish if not busy: ok := true\n"
    body += "fairness: weak action finish\nleads_to ends: true ~> ok\n"
    assert run("check", body, "--engine", "python", bounds=bounds) == status


@pytest.mark.parametrize("test", ["ok := x > n", "let limit = n\n    ok := x > limit"], ids=["variable", "let"])
@pytest.mark.parametrize(("bounds", "status"), [("n <= 1", UNKNOWN), ("n <= 1, put.x <= 11", HOLDS)])
def test_dead_end_allows_for_a_threshold_that_exceeds_its_bound_within_a_step(run, test, bounds, status):
    body = f"    n: nat = 0\ninput put(x: nat):\n    n := n + 10\n    {test}\n    n := 0\n{RECOVERS}"
    assert run("check", body, "--engine", "python", bounds=bounds) == status


def test_replay_judges_the_arguments_at_the_bounds_that_show_the_dead_end(run):
    body = "    n: nat = 0\naction count if {}: n := n + 1\ninput put(x: nat): busy := x > 2 * n\n" + RECOVERS
    bounds = "n <= 1, put.x <= 4"
    assert run("check", body.format("n < 1"), "--engine", "python", "--trace", "run.json", bounds=bounds) == VIOLATED
    assert run("replay", body.format("n == 0"), "run.json", "--events", bounds=bounds) == VIOLATED


@pytest.mark.parametrize(("claim", "status"), [(RECOVERS, HOLDS), (FAIR_INPUTS, UNKNOWN)], ids=["recovers", "leads_to"])
def test_replay_confirms_no_violation_that_a_larger_argument_may_end(run, claim, status):
    """One simulated run that reaches the goal disproves a dead end, but says nothing about all fair runs."""
    assert run("check", claim, "--trace", "run.json") == VIOLATED
    edit = "input free(x: nat) if x >= 10: {} := true\n"
    assert run("replay", edit.format("ok") + claim, "run.json", "--events", bounds="free.x <= 2") == status
    assert run("replay", edit.format("busy") + claim, "run.json", "--events") == VIOLATED


def test_replay_takes_a_saved_argument_that_other_values_now_stand_for(run):
    body = "input used(x: nat) if x >= {}: busy := true\nrecovers back: not busy\n"
    assert run("check", body.format(90), "--trace", "run.json") == VIOLATED
    assert run("replay", body.format(80), "run.json", "--events") == VIOLATED


def test_trace_keeps_the_fairness_of_an_excluded_input(run, tmp_path):
    body = "network: loss\ntimed: tick 1 s\ninput fix(): ok := true\nfairness: weak input\n"
    body += "recovers back within 3 s without input fix: ok\n"
    assert run("check", body, "--trace", "run.json") == VIOLATED
    assert json.loads((tmp_path / "run.json").read_text())["fairness"] == "weak input"
    assert run("replay", body, "run.json", "--events") == VIOLATED
    assert run("replay", f"{body}input retry(): ok := true\n", "run.json", "--events") == UNKNOWN


def test_compare_allows_for_arguments_that_its_raised_bounds_omit(tmp_path):
    (tmp_path / "p.elect").write_text("""protocol p
process node:
    durable term: nat = 0
    leads: bool = false
    given id: distinct int 1..2
action prepare if term < 3 and id == 1: term := term + 1
input put(x: nat) if term == 3 and x > 2 * term: leads := true
leader if leads with token term
check c: 2 nodes, term <= 1, put.x <= 3
""")
    result = run_cli("compare", "p.elect", "--nodes", "2", "--trials", "1", "--json", cwd=tmp_path)
    (size,) = json.loads(result.stdout)["sizes"]
    assert (result.returncode, size["crashes"]["scenarios"][0]["answer"]) == (UNKNOWN, "unknown")


@pytest.mark.parametrize(("guard", "status"), [("x - 5 > 1", UNKNOWN), ("above(x, 8)", HOLDS)])
def test_replay_confirms_no_false_dead_end_of_an_unchanged_spec(run, tmp_path, guard, status):
    assert run("check", RECOVERS, "--engine", "python", "--trace", "run.json") == VIOLATED
    body = f"{ABOVE}input put(x: nat) if {guard}: ok := true\n{RECOVERS}"
    assert run("replay", body, "run.json", "--events") == status
    saved = json.loads((tmp_path / "run.json").read_text())
    saved["spec"]["sha256"] = api.parse((tmp_path / "p.elect").read_text()).source.sha256
    (tmp_path / "run.json").write_text(json.dumps(saved))
    assert run("replay", body, "run.json", "--events") == status
    assert run("replay", body, "run.json") == HOLDS


def test_run_to_a_number_that_only_the_goal_names_can_be_replayed(run, tmp_path):
    body = "    lag: nat = 0\ninput put(x: nat): lag := x\naction stand if lag < 300: ok := true\n"
    assert run("check", body, "--find", "lag >= 600", "--engine", "python", "--trace", "run.json") == HOLDS
    assert json.loads((tmp_path / "run.json").read_text())["steps"][0]["arguments"] == [600]
    assert run("replay", body, "run.json") == HOLDS


@pytest.mark.parametrize(("bounds", "status"), [("", HOLDS), ("put.x <= 601", VIOLATED)])
def test_verdict_names_the_bound_that_an_untried_number_needs(run, tmp_path, bounds, status):
    body = "    lag: nat = 0\ninput put(x: nat): lag := x\naction stand if lag < 3: ok := true\n"
    assert run("check", f"{body}safety fresh: lag + 1 < 600\n", "--engine", "python", bounds=bounds) == status
    output = " ".join(run_cli("check", "p.elect", "--engine", "python", cwd=tmp_path).stdout.split())
    assert ("`put.x <= 601`" in output) == (status == HOLDS)


@pytest.mark.parametrize("faults", ["restart", "crash"], ids=["compiled", "reference"])
def test_compare_finds_dead_end_despite_unrelated_input(tmp_path, faults):
    (tmp_path / "p.elect").write_text(f"""protocol p
process node ordered:
    durable gave_up: bool = false
    leads: bool = false
    output late: bool = false
faults: {faults}
action give_up if not leads: gave_up := true
define is_first(): forall n in node: self <= n
action stand if not gave_up and is_first(): leads := true
input put(x: nat): late := x - 1 > 0
leader if leads with token 1
check c: 2 nodes, put.x <= 2
""")
    result = run_cli("compare", "p.elect", "--nodes", "2", "--trials", "1", "--no-prove", "--json", cwd=tmp_path)
    (size,) = json.loads(result.stdout)["sizes"]
    assert size["crashes"]["scenarios"][0]["answer"] == Answer.DOES_NOT.value


RELAY = """message job(amount: nat)
input submit(amount: nat) if not ok:
    busy := true
    send job(amount) to self
on job(amount) from sender: ok := true
leads_to served: busy ~> ok
"""
ONCE = RELAY.replace("if not ok", "if not busy")


@pytest.mark.parametrize(
    ("body", "network", "fairness"),
    [
        (ONCE, "reliable", "weak delivery"),
        (ONCE, "reordering", "strong delivery, weak input"),
        (RELAY, "loss, duplication, reordering", "weak delivery"),
    ],
)
def test_leads_to_holds_although_a_message_carries_an_unread_number(run, body, network, fairness):
    body += f"network: {network}\nfairness: {fairness}\n"
    assert run("check", body, "--engine", "python", bounds="submit.amount <= 1") == HOLDS


@pytest.mark.parametrize(
    ("guard", "can_help"), [("x > n", False), ("x > n and x < 90", True)], ids=["any number", "limited by its guard"]
)
def test_larger_bound_is_advised_only_if_it_can_help(tmp_path, guard, can_help):
    text = f"""protocol p
process node:
    ok: bool = false
    n: nat = 0
    timer t: 1 s
network: reliable
timed: tick 1 s
on start: reset t
on timeout t: ok := true
input put(x: nat) if {guard} and not ok:
    n := x
recovers soon within 5 s: ok and n + 1 > 0
check c: 1 node, put.x <= 1
"""
    (tmp_path / "p.elect").write_text(text)
    result = run_cli("check", "p.elect", "--engine", "python", cwd=tmp_path)
    assert (result.returncode, "--within" in result.stdout) == (UNKNOWN, can_help)
