"""Without sizes, a proof of the fixed ones is a success, and never claims any number of nodes."""

import json
import math
import time
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.fixed_sizes import FixedSizeProver
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions, make_blank_proof
from oneleader.modelcheck.proof.search.recovery import extend
from oneleader.modelcheck.proof.trusted.result import RecoveryGap
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SMALL_ONLY = """protocol small_only
process node:
    flag: bool = false
action raise_it if size({n in node if n != self}) + 5 > 11: flag := true
safety never: not flag
check small: 3 nodes
"""
RECOVERING = """protocol late
process node:
    flag: bool = false
action go if not flag and size(node) < 40: flag := true
recovers done: exists n in node: n.flag
check small: 3 nodes
"""
STALLING = """protocol stall
process node:
    done: bool = false
    timer short: 100 ms
    timer long: 1 s
on start:
    reset short
    reset long
on timeout short:
    reset short
    reset long
on timeout long: done := true
recovers ends: exists n in node: n.done
safety fine: done or not done
check quick: 3 nodes
"""


@pytest.mark.parametrize(("sizes", "status"), [(None, 0), ([3, 4, 5], 0), ([3, 4, 5, "any"], 3)])
def test_any_number_is_required_only_on_request(sizes, status):
    result = api.prove(api.parse(SMALL_ONLY), sizes=sizes, search=False, jobs=1)
    content = result.to_json()
    assert (result.exit_status, content["not_decided"]) == (status, ["never", "failure"][: 2 * bool(status)])
    assert [size["size"] for size in content["sizes"] if size["proved"]] == ["3", "4", "5"]


def test_violation_at_another_size_is_still_found():
    text = SMALL_ONLY.replace("> 11", "== 6").replace("3 nodes", "2, 3 nodes")
    assert api.prove(api.parse(text), search=False, query_seconds=1, jobs=1).exit_status == 1


def test_recovery_is_open_unless_it_is_proved_for_every_proved_size():
    result = api.prove(api.parse(RECOVERING), search=False, recovery_seconds=600, jobs=1)
    assert (result.exit_status, result.not_decided) == (0, ["done"])


def test_a_fixed_size_stays_required():
    assert api.prove(api.parse(SMALL_ONLY.replace("> 11", "> 8")), search=False, jobs=1).exit_status != 0


@pytest.mark.parametrize(
    ("sizes", "are_given", "has_limit", "is_brief"),
    [
        ((3, None), False, False, True),
        ((3,), True, False, True),
        ((3, None), True, False, False),
        ((3,), True, True, False),
    ],
)
def test_recovery_is_brief_unless_the_user_asks_for_more(sizes, are_given, has_limit, is_brief):
    options = ProofOptions(sizes).with_optional_work(are_sizes_given=are_given, has_recovery_limit=has_limit)
    assert options.recovery_cpu_seconds == (budgets.OPTIONAL_RECOVERY_SECONDS if is_brief else math.inf)


@pytest.mark.parametrize(
    ("words", "is_recovery_proved"), [((), False), (("--nodes", "3"), True), (("--recovery-time", "600"), True)]
)
def test_optional_work_of_a_plain_command_ends_with_its_time(words, is_recovery_proved, monkeypatch, tmp_path):
    spec = tmp_path / "late.elect"
    spec.write_text(RECOVERING.replace(" and size(node) < 40", ""))
    monkeypatch.setattr("oneleader.cli.proving.prove.get_default_seconds", lambda: 0.0)
    result = run_cli("prove", spec, "--json", *words)
    assert (result.returncode, bool(json.loads(result.stdout)["recovery"])) == (0, is_recovery_proved)


def test_search_for_a_violation_is_not_optional_work(default_walks, monkeypatch, tmp_path):
    deadlines = []
    seek_violation = refutation.seek_violation

    def record(proof, sizes, run, *arguments):
        deadlines.append(run.deadline)
        return seek_violation(proof, sizes, run, *arguments)

    spec = tmp_path / "stall.elect"
    spec.write_text(STALLING)
    end = time.monotonic() + 3600
    monkeypatch.setattr(refutation, "seek_violation", record)
    monkeypatch.setattr("oneleader.cli.proving.prove.choose_optional_deadline", lambda _: end)
    assert (run_cli("prove", spec, "--search-time", "86400").returncode, deadlines[0] > end) == (1, True)


def test_goal_that_ends_quietly_with_the_time_is_not_given_up(monkeypatch):
    proof = induction.prove(api.parse(RECOVERING), ProofOptions((3,), search=False))
    monkeypatch.setattr(extend, "add_recovery", lambda proof, *_, **__: proof)
    late = ProofOptions((3,), optional_deadline=-math.inf)
    gaps = [extend.try_recovery(proof, options, DEFAULT_RUN).recovery_gap for options in (late, ProofOptions((3,)))]
    assert gaps == [RecoveryGap.OUT_OF_TIME, RecoveryGap.NO_SCHEDULE]


@pytest.mark.parametrize(("deadline", "attempts"), [(math.inf, [False, True]), (0.0, [False])])
def test_patient_command_searches_the_election_that_a_stored_proof_lacks(deadline, attempts, monkeypatch):
    protocol = api.parse(SMALL_ONLY)
    tried = []
    stored = Attempts(protocol, ProofOptions((3, None), optional_deadline=deadline), resolve_assumptions(protocol))
    monkeypatch.setattr(induction, "repeat_stored_proof", lambda *_: make_blank_proof(stored))
    monkeypatch.setattr(FixedSizeProver, "prove_election", lambda *_, may_search: tried.append(may_search))
    induction._repeat_stored_proof(stored, DEFAULT_RUN)
    assert tried == attempts


def test_plain_proof_of_data_runs_beside_the_checks(monkeypatch):
    for name in ("DATA_SEARCH_SECONDS", "DATA_PROOF_SECONDS"):
        monkeypatch.setattr(budgets, name, 3600.0)
    monkeypatch.setattr("oneleader.modelcheck.proof.induction.has_data_property", lambda _: True)
    monkeypatch.setattr("oneleader.modelcheck.proof.stored_attempt.list_stored_invariants", lambda _: [True])
    spec = Path(__file__).parent / "invariants/data/acked.elect"
    result = api.prove(api.load(spec), query_seconds=600, recovery_seconds=0.001, search_seconds=3600, jobs=2)
    assert (result.exit_status, "latest(" in result.invariant) == (0, True)
