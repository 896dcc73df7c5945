"""`check` takes nothing from a flooded network but that safety holds."""

import json
from dataclasses import replace
from unittest.mock import Mock

import msgspec
import pytest

from oneleader import api
from oneleader.api import checking
from oneleader.cli.checking import check as command
from oneleader.modelcheck.analysis.flooding import can_flood
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide import search_plans
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.native.partial_order import flooded
from oneleader.modelcheck.render.verdict_schema import VerdictFile
from oneleader.modelcheck.search.options import CHECK_ENGINE
from oneleader.modelcheck.search.random_runs import witnesses
from oneleader.modelcheck.search.safety import flooded_search
from oneleader.modelcheck.search.schedule import conclusions
from oneleader.modelcheck.search.schedule.checks import Options, plan_models
from oneleader.report import checker
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

# Nobody sends `hello(0)` or `bye(0)`, but a flooded network has them.
GREETINGS = """protocol greetings
process node:
    round: nat = 0
    is_greeted: bool = false
    is_fooled: bool = false
message hello(round: nat)
message bye(round: nat)
action greet:
    round := round + 1
    broadcast hello(round)
action leave:
    round := round + 1
    broadcast bye(round)
on hello(r) from peer: is_greeted := true
on bye(r) from peer: is_fooled := r == 0
safety is_sane: is_greeted or is_fooled or round < 9
reachable all_are_done: forall n in node: n.round == 2 and n.is_greeted
check quick: 3 nodes, round <= 2
"""
FOOLED = GREETINGS.replace("is_fooled := r == 0", "\n    if r == 0: is_fooled := true")


@pytest.fixture(autouse=True)
def _flood_at_once(monkeypatch):
    monkeypatch.setattr(command, "CHECK_THRESHOLD_STATES", 1)
    monkeypatch.setattr(budgets, "STATES_BEFORE_FLOODING", 1)
    set_budgets(monkeypatch, walk_steps=10_000, witness_walk_steps=10_000)
    monkeypatch.setattr(search_plans, "judge_coverage", lambda _spec, _check, verdict, _: verdict)
    flooded_search._get_choice_cell.cache_clear()


@pytest.fixture
def run(tmp_path):
    def run(text, *options):
        (tmp_path / "greetings.elect").write_text(text)
        return run_cli("check", "greetings.elect", "--jobs", "1", *options, cwd=tmp_path)

    return run


@pytest.fixture
def check(run):
    return lambda text, *options: json.loads(run(text, "--json", *options).stdout)


def list_flooded(verdict):
    return [search["search"].get("flooded") for search in verdict["explorations"]]


def interrupt(*_, **__):
    raise KeyboardInterrupt


def test_verdict_names_the_method_and_has_real_witnesses(check):
    verdict = check(GREETINGS)
    msgspec.convert(verdict, VerdictFile)
    assert (verdict["exit_status"], verdict["not_decided"], verdict["coverage"]["complete"]) == (0, [], True)
    assert (verdict["explorations"][0]["method"], list_flooded(verdict)) == ("flooding", [["hello"]])


def test_pilot_is_decided_by_its_first_trial_that_finishes(check, monkeypatch):
    monkeypatch.setattr(flooded_search, "search_flooded", search := Mock(wraps=flooded_search.search_flooded))
    assert list_flooded(check(GREETINGS)) == [["hello"]]
    assert [call.args[3] for call in search.call_args_list].count(budgets.FLOOD_TRIAL_STATES) == 1
    assert list_flooded(check(GREETINGS, "--nodes", "4")) == [["bye", "hello"]]


def test_summary_matches_golden(run, default_walks):
    assert_golden(ROOT / "tests/cli/golden/check_flooded.txt", run(GREETINGS).stdout)
    assert "safety by flooding for 3 nodes" in run(GREETINGS, "--verbose").stdout


@pytest.mark.parametrize("options", [("--without", "flooding"), ("--reduce-after", "1"), ("--memory", "64M")])
def test_options_keep_the_search_exact(check, options):
    (search,) = check(GREETINGS, *options)["explorations"]
    assert "method" not in search and "partial order" in search["reductions"]


def test_type_that_is_harmful_only_in_a_large_cluster_is_dropped(check):
    verdict = check(GREETINGS + "safety few: size({n in node if n.is_fooled}) < 4\n", "--nodes", "3,4")
    assert (verdict["exit_status"], list_flooded(verdict)) == (0, [["hello"], ["hello"]])


def test_walks_name_the_harmful_type_before_a_long_search(check, reused_results, monkeypatch):
    def record(source, limits, types, max_states, *others):
        outcome = search(source, limits, types, max_states, *others)
        if source.layout.model.sizes != (4,):
            return outcome
        tried.append(sorted(types))
        is_brief = max_states == budgets.BRIEF_FLOODED_STATES
        return replace(outcome, status=Status.DEPTH, hits=()) if is_brief else outcome

    tried, search = [], flooded_search.search_flooded
    monkeypatch.setattr(flooded_search, "search_flooded", record)
    monkeypatch.setattr(budgets, "FLOOD_SCREENING_STEPS", 100_000)
    text = GREETINGS + "safety few: size({n in node if n.is_fooled}) < 4\n"
    for edit in (text, text.replace("< 9", "< 8")):
        assert list_flooded(check(edit, "--nodes", "4")) == [["hello"]]
    assert tried == [["bye", "hello"], *[["hello"]] * 3]


def test_real_violation_comes_from_the_exact_search(check):
    verdict = check(GREETINGS + "safety few: size({n in node if n.is_greeted}) < 4\n", "--nodes", "4")
    lengths = {entry["name"]: entry["length"] for entry in verdict["explorations"][0]["properties"]}
    assert (verdict["exit_status"], list_flooded(verdict), lengths["few"]) == (1, [None], 6)


def test_what_only_an_invented_message_reaches_is_unreachable(check):
    verdict = check(FOOLED + "reachable fooled: is_fooled\n")
    assert (verdict["exit_status"], list_flooded(verdict)) == (1, [None])
    assert (verdict["coverage"]["unwitnessed"], len(verdict["coverage"]["missing"])) == (["fooled"], 2)


def test_each_assignment_is_flooded_with_its_own_constants(check):
    text = GREETINGS.replace("nat = 0", "nat = 0\n    given is_shy: bool")
    verdict = check(text + "safety some_talk: exists n in node: not n.is_shy or n.round < 2\n")
    assert (verdict["exit_status"], list(map(bool, list_flooded(verdict)))) == (1, [True, True, True, False])


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("safety was_sent: is_greeted implies exists bye(r) from a to b: true", False),
        ("reachable is_sent: exists bye(r) from a to b: true", True),
        ("network: loss, reordering", False),
        ("faults: restart up to 1", True),
    ],
)
def test_conditions_of_soundness(line, expected):
    protocol = api.parse(f"{GREETINGS}{line}\n")
    assert can_flood(plan_models(protocol, protocol.checks[0], Options())[0]) is expected


@pytest.mark.parametrize("fault", ["start", "property", "step"])
def test_compilation_check_rejects_a_wrong_flooded_model(run, monkeypatch, fault):
    def emit_wrongly(model, context):
        if fault == "property":
            return flooded.emit_floodable(replace(model, only=frozenset()), context)
        source = flooded.emit_floodable(model, context)
        program = source.program
        if fault == "start":  # The first node begins in round 1.
            return replace(source, program=replace(program, start=(program.start[0] | 1, *program.start[1:])))
        # No step is taken once a node has sent all of its messages, which no real run does.
        code = program.model.replace(
            "steps_of(w, rows, p, p + 1);", "if (~rows[0] & sent_bits[0][0]) steps_of(w, rows, p, p + 1);"
        )
        return replace(source, program=replace(program, model=code))

    monkeypatch.setattr(flooded_search, "emit_floodable", emit_wrongly)
    result = run(GREETINGS, "--nodes", "4")
    assert (result.returncode, "--without flooding" in " ".join(result.stderr.split())) == (3, True)


def test_edited_spec_keeps_its_types(check, reused_results, monkeypatch):
    expected = list_flooded(check(GREETINGS, "--nodes", "4"))
    monkeypatch.delattr(flooded_search, "choose_types")
    assert list_flooded(check(GREETINGS.replace("< 9", "< 8"), "--nodes", "4")) == expected


def test_ctrl_c_in_a_flooded_search_decides_nothing(check, monkeypatch):
    monkeypatch.setattr(flooded_search, "search_flooded", interrupt)
    verdict = check(GREETINGS)
    assert (verdict["exit_status"], "is_sane" in verdict["not_decided"]) == (3, True)


@pytest.mark.parametrize(
    ("module", "name"),
    [(witnesses, "recall_or_walk"), (conclusions, "wait_for_checks"), (conclusions, "complete_coverage")],
)
def test_ctrl_c_keeps_an_announced_size(check, monkeypatch, module, name):
    monkeypatch.setattr(module, name, interrupt)
    verdict = check(GREETINGS)
    assert (verdict["answer"], verdict["explorations"][0]["answer"]) == ("unknown", "holds within bounds")


def test_slow_check_says_what_is_decided(monkeypatch, default_walks):
    calls, lines = [], []

    def record(line):
        lines.append(line)
        if len(lines) == 2:
            calls.pop()()

    monkeypatch.setattr(budgets, "LARGE_SEARCH_STATES", 1)  # The walks then follow the first model.
    monkeypatch.setattr(checking, "call_once_after", lambda _, call, context: calls.append(call) or context)
    plan = checking.plan_checks(
        api.parse(GREETINGS.replace("3 nodes", "2 nodes") + "check more: 1, 3 nodes, round <= 2\n")
    )
    checking.run_checks(plan, RunContext(jobs=1), announce=record)
    assert_golden(ROOT / "tests/cli/golden/check_interim.txt", "\n".join((*lines, "")))


def test_report_with_a_flooded_search_verifies(tmp_path, monkeypatch):
    monkeypatch.setattr(checker, "CHECK_ENGINE", replace(CHECK_ENGINE, reduced_after=1))
    monkeypatch.setattr("oneleader.report.certificates.build_certificate", lambda *_: None)
    (tmp_path / "greetings.elect").write_text(GREETINGS)
    assert run_cli("report", "greetings.elect", "--out", "out.html", cwd=tmp_path).returncode == 0
    assert "flooded network" in (tmp_path / "out.html").read_text()
    assert run_cli("report", "--check", "out.html", cwd=tmp_path).returncode == 0
