"""Evidence answers a question only if it is about the same system and the same claim."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import Reason, RecoversResult
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.schedule.checks import Options, explore, plan_models
from oneleader.modelcheck.search.schedule.evidence import (
    FinishedSearch,
    LivenessCheck,
    PartialSearch,
    answers,
)
from oneleader.modelcheck.search.schedule.record import Record
from oneleader.modelcheck.search.verdict import Result
from oneleader.spec.protocol import Fault, FaultKind
from tests.modelcheck.search.schedule.proofs_support import make_safety_proof

SPEC = """protocol dial
process node:
    given is_spare: bool
    position: nat = 0
network: reliable
faults: none
input turn(): position := position + 1
action clear: position := 0
safety is_low: position < 9
recovers is_cleared: position == 0
check quick: 1 node, position <= 1
"""
PYTHON = Options(choice=EngineOptions(EngineKind.PYTHON))


def build(old="", new="", index=0):
    protocol = api.parse(SPEC.replace(old, new))
    return plan_models(protocol, protocol.checks[0], PYTHON)[index]


def edit_spec(field, old, new):
    return replace(MODEL, protocol=replace(MODEL.protocol, **{field: getattr(build(old, new).protocol, field)}))


MODEL = build()
CLAIM = MODEL.protocol.properties[1]
CLAIMS = frozenset({"failure", "is_low"})
PROOF = make_safety_proof(api.parse(SPEC), (1,), CLAIMS)
RECOVERY = LivenessCheck(MODEL, RecoversResult(CLAIM, Reason.RECOVERABLE))
DEAD_END = LivenessCheck(MODEL, RecoversResult(CLAIM, Reason.DEAD_END))
OTHER_MODELS = {
    "bounds": lambda: replace(MODEL, caps=build("<= 1", "<= 2").caps),
    "channel": lambda: replace(MODEL, channel=3),
    "constants": lambda: build(index=1),
    "sizes": lambda: replace(MODEL, sizes=(2,)),
    "faults": lambda: replace(MODEL, faults=(Fault(FaultKind.RESTART),)),
    "network": lambda: replace(MODEL, network=build("reliable", "loss").network),
    "inputs": lambda: edit_spec("handlers", "+ 1", "+ 2"),
    "properties": lambda: edit_spec("properties", "< 9", "< 1"),
}


@pytest.fixture(scope="module")
def search():
    return FinishedSearch(explore(MODEL, PYTHON))


@pytest.fixture
def record():
    record = Record([MODEL], PYTHON)
    record.add(PartialSearch(explore(MODEL, PYTHON.with_limits(max_depth=0))))
    return record


def test_each_kind_answers_only_its_own_claim(search):
    questions = [Question(build()), Question(build(), CLAIM), Question(MODEL, replace(CLAIM, one_is_enough=True))]
    kinds = (search, PartialSearch(search.exploration), RECOVERY, PROOF)
    assert [[answers(evidence, question) for question in questions] for evidence in kinds] == [
        [True, True, False],
        [False, False, False],
        [False, True, False],
        [True, False, False],
    ]


@pytest.mark.parametrize("difference", OTHER_MODELS)
def test_evidence_about_another_model_is_refused(search, difference):
    other = OTHER_MODELS[difference]()
    assert not answers(search, Question(other))
    assert not answers(RECOVERY, Question(other, CLAIM))
    assert answers(PROOF, Question(other)) == (difference in ("bounds", "channel", "constants"))


@pytest.mark.parametrize("name", sorted(CLAIMS))
def test_evidence_must_have_every_safety_property(name):
    assert not answers(make_safety_proof(PROOF.protocol, (1,), CLAIMS - {name}), Question(MODEL))
    assert not answers(FinishedSearch(explore(replace(MODEL, only=CLAIMS - {name}), PYTHON)), Question(MODEL))


def test_recovery_does_not_count_until_safety_holds(record):
    record.add(RECOVERY)
    record.stop(entry := record.get_entry(MODEL), Status.CANCELLED, DEFAULT_RUN)
    assert (entry.result.answer, entry.is_safe) == (Answer.UNKNOWN, False)
    assert {item.result for item in entry.result.properties} == {Result.UNDECIDED}


def test_early_dead_end_claims_no_safety_and_is_never_replaced(record, search):
    record.add(DEAD_END)
    record.add(search)
    entry = record.get_entry(MODEL)
    assert (entry.is_violated, entry.is_safe) == (True, False)
    assert {item.result for item in entry.result.properties} == {Result.UNDECIDED, Result.VIOLATED}


def test_check_with_a_skipped_model_does_not_hold(search):
    assert build_verdict(MODEL.protocol, "quick", [search.exploration], (build(index=1),)).answer is Answer.UNKNOWN
