"""What one command has established reaches the next one, whatever happens in between."""

import json
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN, ORIGIN_VARIABLE, OutOfTimeError
from oneleader.modelcheck.decide import checked_models, known_runs
from oneleader.modelcheck.decide.inquiry import decide, judge, plan_method
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Method, Proved
from oneleader.modelcheck.evidence.scopes import list_safety_questions
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.search import reuse
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs import timely_runs, walks
from tests.cli.elections import TINY
from tests.compiler import needs_compiler
from tests.modelcheck.upgrades.test_walks import FIRST, LAST_OF_FOUR
from tests.support.budgets import set_budgets
from tests.support.commands import HOLDS, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("reused_results", "quickly_compiled")]

LATE = """protocol late
process node:
    count: nat = 0
action add: count := count + 1
safety low: count != 5
check quick: 1 node, count <= 1
"""
"""The bug lies beyond the random walks, so that only a stored run can fail a plain check."""
DEEP = "1 node, count <= 5"
FIXED = LATE.replace("count + 1", "min(count + 1, 2)")


@pytest.fixture(autouse=True)
def _work_in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_comparison_takes_a_proof_that_was_announced_before_ctrl_c(monkeypatch):
    def prove_and_interrupt(protocol, options, run, *others, original=prove.prove):
        options.observer.on_proof(original(protocol, options, run, *others))
        raise KeyboardInterrupt

    Path("my.elect").write_text(TINY)
    with monkeypatch.context() as patch:
        patch.setattr(prove, "prove", prove_and_interrupt)
        assert run_cli("prove", "my.elect", "--nodes", "2", "--fresh", "--jobs", "1").returncode == 130
    monkeypatch.setattr("oneleader.sizing.compare.stages.is_election_promising", lambda *_: False)
    compared = run_cli("compare", "my.elect", "--nodes", "2", "--trials", "2", "--samples", "2", "--json")
    assert json.loads(compared.stdout)["sizes"][0]["proof"]["status"] == "proved"


def test_check_takes_a_proof_for_any_number_without_the_prover(monkeypatch):
    protocol = api.parse(FIXED)
    assert api.prove(protocol, sizes=["any"]).answer == "proved"
    monkeypatch.delattr(checked_models, "prove_safety")
    model = build_model(protocol, protocol.checks[0].rows[0], (5,), Options())
    assert checked_models.prove_models(protocol, [model], DEFAULT_RUN, False)


def test_stored_proof_is_distrusted_once_a_run_contradicts_it():
    protocol = api.parse(LATE)
    wrong = [Proved(name, scope, Method.INDUCTION) for name, scope in list_safety_questions(protocol, (None,))]
    judge(protocol, wrong, DEFAULT_RUN)
    assert recall_proofs(protocol, DEFAULT_RUN) == wrong
    assert api.check(protocol, within=DEEP).exit_status == VIOLATED
    assert recall_proofs(protocol, DEFAULT_RUN) == []


def test_run_outlasts_an_upgrade_of_oneleader(monkeypatch):
    protocol = api.parse(LATE)
    assert api.check(protocol, within=DEEP).exit_status == VIOLATED
    monkeypatch.setattr(reuse, "build_id", lambda: "another build")
    monkeypatch.setattr(known_runs, "__version__", "99.0")
    assert api.check(protocol).exit_status == VIOLATED


@pytest.mark.usefixtures("default_walks")
def test_violation_that_a_lenient_check_has_shown_is_stored():
    protocol = api.parse(LATE.replace("!= 5", "!= 2"))
    result = api.check(protocol, strict=False)
    assert (result.exit_status, result.beyond_bounds is None) == (HOLDS, False)
    assert known_runs.find_run(protocol, DEFAULT_RUN) is not None


def test_copy_of_an_editor_sees_the_runs_of_its_file_and_forgets_none(monkeypatch):
    def check_copy(text):
        Path("copy.elect").write_text(text)
        with monkeypatch.context() as patch:
            patch.setenv(ORIGIN_VARIABLE, "my.elect")
            return run_cli("check", "copy.elect").returncode

    Path("my.elect").write_text(LATE)
    assert run_cli("check", "my.elect", "--within", DEEP).returncode == VIOLATED
    assert check_copy(FIXED) == HOLDS
    assert check_copy(LATE + "safety other: true\n") == VIOLATED


@pytest.mark.usefixtures("default_walks")
def test_brief_walks_after_a_stall_still_find_a_safety_violation(monkeypatch):
    text = """protocol stall
process node:
    count: nat = 0
    done: bool = false
    timer short: 10 ms
    timer long: 1 s
on start:
    reset short
    reset long
on timeout short:
    reset short
    reset long
on timeout long: done := true
input add(): count := count + 1
safety low: count != 2
recovers ends: exists n in node: n.done
check quick: 1 node, count <= 1
"""

    def leave_unclassified(*arguments, original=timely_runs.iter_timely_results):
        """Let the stall look like a possible dead end, for which the other searches get their turn."""
        return ((replace(result, has_untimely_escape=False), found) for result, found in original(*arguments))

    monkeypatch.setattr(timely_runs, "iter_timely_results", leave_unclassified)
    monkeypatch.setattr(walks, "recall_or_walk", walked := Mock(wraps=walks.recall_or_walk))
    set_budgets(monkeypatch, after_stall_walk_steps=10_000, timely_steps=12_000, walk_steps=10_000_000)
    result = api.check(api.parse(text), jobs=1)
    assert [cell.name for cell in result.table.violations] == ["low"]
    assert 0 < sum(call.args[0][0].steps for call in walked.call_args_list) <= 10_000


def test_violation_of_one_spec_that_an_upgrade_has_shown_is_stored():
    Path("old.elect").write_text(FIRST)
    Path("new.elect").write_text(FIRST.replace("self <= n:", "self <= n or size(node) == 8:"))
    upgraded = run_cli("upgrade", "old.elect", "new.elect", "--within", "8 nodes", "--no-back", "--json")
    assert (upgraded.returncode, json.loads(upgraded.stdout)["wrong_alone"]) == (VIOLATED, "new")
    assert "problem_of_new" not in json.loads(upgraded.stdout)
    assert run_cli("generate", "new.elect", "--out", "elector").returncode == VIOLATED


def test_upgrade_stores_no_fact_about_its_mixed_cluster():
    Path("old.elect").write_text(FIRST)
    Path("new.elect").write_text(LAST_OF_FOUR)
    assert run_cli("upgrade", "old.elect", "new.elect").returncode == VIOLATED
    assert not any(known_runs.may_have_runs(api.load(name), DEFAULT_RUN) for name in ("old.elect", "new.elect"))


def test_method_that_runs_out_of_time_does_not_pass_with_an_empty_ledger():
    def give_up(_):
        raise OutOfTimeError

    with pytest.raises(OutOfTimeError):
        decide(Request(api.parse(LATE)), plan_method(give_up), DEFAULT_RUN)
