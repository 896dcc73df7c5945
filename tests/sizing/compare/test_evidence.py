"""A proof that calls an input, or that has another goal, counts only for what it shows."""

import pytest

from oneleader import api
from oneleader.modelcheck.fault_tolerance.proved import ProvedTolerance
from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult, iter_crash_scenarios
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.report.evidence import Evidence
from oneleader.report.verify import _adopt_weaker_figures
from oneleader.report.wording import load_wording
from tests.report.made import build_claims, make_proofs

AIDED = "quorum-can-elect-with-resume"


@pytest.mark.parametrize(
    ("goal", "needed", "is_proved"),
    [(AIDED, ["resume"], True), (AIDED, [], False), (AIDED, ["other"], False), ("a_leader_emerges", [], False)],
)
def test_proof_replaces_only_a_test_with_the_same_inputs(goal: str, needed: list[str], is_proved: bool) -> None:
    protocol = api.load("raft")
    scenario, needs = next(iter_crash_scenarios(protocol, (3,))), tuple(Need(frozenset({name})) for name in needed)
    tested = ScenarioResult(scenario, Answer.SURVIVES, (0,), 10, 0.0, "", needs=needs, is_tested=True)
    reference = ReferenceEngine(protocol, protocol.checks[0].rows[0])
    result = ProvedTolerance([RecoveryProof(goal, 3, ())], reference, lambda *_: tested)(protocol, (3,), scenario)
    assert (result.is_proved, result.is_tested, result.needs) == (is_proved, not is_proved, needs)


def test_report_names_the_input_of_a_proof() -> None:
    protocol = api.load("raft")
    safety = make_proofs(protocol, (3,))
    evidence = Evidence(protocol, proved=safety, recovery=(RecoveryProof(AIDED, 3, ()),))
    assert "`resume`" in load_wording().format(build_claims(evidence, "1")[-1].text)


def test_earlier_report_may_say_less_but_not_more() -> None:
    computed = [("1", "1", "1", "1")]
    _adopt_weaker_figures([("unknown", "at least 1", "at least 2", "2")], computed, overlooks_leader=False)
    assert computed == [("unknown", "at least 1", "1", "1")]
