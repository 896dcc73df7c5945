"""What comes of processes that are given different things: none of them stands for the others."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.stays_model import build_stays_model, iter_protected_quorums
from oneleader.modelcheck.liveness.searches import stays
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler

pytestmark = pytest.mark.slow

SPEC = """protocol one_of_two
process node:
    busy: bool = false
    given id: distinct int 0..1
fairness: eventually calm, weak action
action begin if id == 0: busy := true
CLAIM
check small: 2 nodes
"""


def protocol_with(claim: str) -> Protocol:
    return check(Source("p.elect", SPEC.replace("CLAIM", claim)))[0]


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize("claim", ["not busy ~> busy", "true ~> forall n in node: not n.busy"])
def test_violation_for_one_given_value_is_found(claim: str) -> None:
    protocol = protocol_with(f"leads_to ends: {claim}")
    verdict = run_check(protocol, protocol.checks[0], Options())
    (exploration,) = verdict.explorations
    assert exploration.answer is Answer.VIOLATED, exploration.reason
    assert exploration.trace is not None and is_behaviour(exploration.trace)


def test_stays_tries_each_process_as_protected_leader() -> None:
    protocol = protocol_with("stays busy_for_good with a quorum within 50 ms: busy")
    (model,) = build_models(protocol, protocol.checks[0], Options())
    (claim,) = protocol.properties
    spared = list(iter_protected_quorums(model, claim))
    assert [first.number for first, *_ in spared] == [0, 1]
    assert build_stays_model(model, claim, spared[0]).given == model.given


FRAGILE = """protocol fragile
process node:
    given weight: int 1..2
    heard: set of node = {}
    timer beat: 20 ms
message bye()
network: loss
faults: restart
on start:
    reset beat
    broadcast bye()
on timeout beat:
    reset beat
    heard := node
on bye() from sender if weight == 2:
    heard := {}
stays steady with a quorum within 20 ms: heard == node
check small: 3 nodes
"""


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize(("weights", "searches", "is_violated"), [((1, 1, 1), 1, False), ((1, 1, 2), 3, True)])
def test_stays_searches_symmetric_quorums_once(weights, searches, is_violated, monkeypatch):
    protocol = check(Source("p.elect", FRAGILE))[0]
    model = next(item for item in build_models(protocol, protocol.checks[0], Options()) if item.given[0][1] == weights)
    monkeypatch.setattr(stays, "_check_natively", searched := Mock(wraps=stays._check_natively))
    merged = stays.check_stays(model, protocol.properties[0], Limits())
    assert (searched.call_count, merged.is_violated) == (searches, is_violated)
    monkeypatch.setattr(stays, "_permute_choice", lambda spared, _: spared)
    separate = stays.check_stays(model, protocol.properties[0], Limits())
    assert replace(merged, seconds=0) == replace(separate, seconds=0)
