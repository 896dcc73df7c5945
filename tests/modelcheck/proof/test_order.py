"""`prove` gives the useful answer first, and says why something is missing from it."""

import json
from pathlib import Path

import pytest

from oneleader import api
from oneleader.api import proving
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.decide import proof_plan, refutation
from oneleader.modelcheck.proof.search import searches
from oneleader.modelcheck.proof.trusted.result import RecoveryGap
from tests.golden import assert_golden
from tests.support.commands import HOLDS, run_cli

pytestmark = pytest.mark.slow

ELECTION = """protocol election
process node:
    voted: bool = false
    votes: set of node = {}
message ask()
message vote()
action stand: broadcast ask()
on ask() from candidate if not voted:
    voted := true
    send vote() to candidate
on vote() from voter: votes := votes + {voter}
leader if quorum(votes) with token 1
check small: 3 nodes
"""
FLAGS = """protocol flags
process node:
    raised: bool = false
action lift: raised := true
safety few: size({n in node if n.raised}) < 3
check small: 2 nodes
"""
SUM = """protocol sums
process node:
    lowest: nat = 0
    low: nat = 0
    high: nat = 0
    skip: nat = 1
action widen: skip := 2
action jump: high := high + skip
action follow: low := high
action trail: lowest := low
safety in_order: lowest <= high
"""


@pytest.fixture
def without_inference(monkeypatch):
    monkeypatch.setattr(searches, "InvariantSearch", lambda *_: pytest.fail("the search for an invariant started"))


@pytest.mark.usefixtures("without_inference")
def test_bug_with_one_more_node_is_found_before_inference():
    result = api.prove(api.parse(FLAGS), jobs=1)
    assert (result.answer, len(result.counterexample)) == ("violated", 3)


@pytest.mark.usefixtures("without_inference")
def test_sum_is_proved_without_templates():
    assert api.prove(api.parse(SUM), sizes=[2]).answer == "proved"


@pytest.mark.usefixtures("without_inference", "without_learned_clauses")
def test_unsupported_sum_is_reported_without_a_search():
    result = api.prove(api.parse(SUM), sizes=[2])
    assert result.answer == "unknown"
    assert not result.proof.is_searchable
    assert "--search-time" not in result.to_text()


def test_liveness_violation_does_not_withhold_the_safety_proof():
    dead_end = FLAGS.replace("< 3", ">= 0") + "recovers lowered: exists n in node: not n.raised\n"
    result = api.prove(api.parse(dead_end), sizes=[2])
    assert (result.exit_status, result.counterexample.violated_property) == (1, "lowered")
    assert [size["proved"] for size in result.to_json()["sizes"]] == [True]
    assert "few" not in result.not_decided


@pytest.mark.exhaustive_cases("out of time", "split vote")
@pytest.mark.parametrize(
    ("options", "gap", "advice"),
    [
        ({"recovery_seconds": 1e-9}, RecoveryGap.OUT_OF_TIME, "--recovery-time"),
        ({"network": "loss"}, RecoveryGap.UNSUPPORTED, "message order"),
        ({}, RecoveryGap.NO_SCHEDULE, "dead end"),
    ],
    ids=["out of time", "unsupported", "split vote"],
)
def test_unproved_recovery_has_a_reason_and_keeps_the_verdict(options, gap, advice):
    result = api.prove(api.parse(ELECTION), sizes=[3], **options)
    assert (result.answer, result.proof.recovery, result.proof.recovery_gap) == ("proved", (), gap)
    assert advice in " ".join(result.to_text().split())


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_safety_is_announced_before_recovery_starts(tmp_path):
    (tmp_path / "election.elect").write_text(ELECTION)
    result = run_cli("prove", tmp_path / "election.elect", "--sizes", "3", "--progress", "--jobs", "1")
    assert result.returncode == HOLDS
    assert result.stderr.index("proved the safety") < result.stderr.index("can recover")


def test_later_check_runs_after_the_proof_and_still_decides_the_verdict(monkeypatch):
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    text = (
        FLAGS.replace("< 3", ">= 0") + "recovers few_raised: size({n in node if n.raised}) < 3\ncheck large: 3 nodes\n"
    )
    lines = []
    result = api.prove(api.parse(text), sizes=[2, 3], progress=lines.append)
    assert (result.exit_status, result.counterexample.violated_property) == (1, "few_raised")
    assert [size["proved"] for size in result.to_json()["sizes"]] == [True, True]
    assert lines.index("proving the safety properties") < lines.index(proof_plan.PROVE.steps[-1].name)


def test_checks_that_never_finish_leave_time_for_the_proof(monkeypatch):
    limits = []

    def run_out_of_time(_proof, _sizes, run, _on_verdict):
        limits.append(run.seconds_left)
        raise OutOfTimeError

    monkeypatch.setattr(refutation, "seek_violation", run_out_of_time)
    assert api.prove(api.parse(FLAGS.replace("< 3", ">= 0")), sizes=[3], search_seconds=4000, jobs=1).answer == "proved"
    assert len(limits) == 1 and limits[0] <= 1000


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_incomplete_clauses_do_not_wait_for_the_large_checks(monkeypatch):
    monkeypatch.setattr(
        refutation, "explore_requested_sizes", lambda *_, **__: pytest.fail("a whole check has started")
    )
    lines, spec = [], api.parse(ELECTION + "check large: 5 nodes\n")
    assert api.prove(spec, sizes=[3], search=False, progress=lines.append).exit_status == 3
    assert lines.count(proof_plan.SEEK_VIOLATION.name) == 1


def test_whole_result_is_shown_before_a_long_check_and_ctrl_c_keeps_it(monkeypatch, tmp_path):
    def interrupt(_proof, _sizes, _seconds, run, *_):
        run.check()
        raise KeyboardInterrupt

    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    monkeypatch.setattr(proving, "SHOW_PROOF_AFTER_SECONDS", 0.0)
    monkeypatch.setattr(refutation, "explore_requested_sizes", interrupt)
    (tmp_path / "my.elect").write_text(ELECTION)
    result = run_cli("prove", "my.elect", "--nodes", "3", "--jobs", "1", "--json", cwd=tmp_path)
    assert (result.returncode, json.loads(result.stdout)["sizes"][0]["proved"]) == (130, True)
    assert_golden(Path(__file__).parent / "golden" / "proof_before_checks.txt", result.stderr)
