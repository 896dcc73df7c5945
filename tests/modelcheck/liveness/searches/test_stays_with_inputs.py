"""A `stays` with a quorum starts from the steady states that inputs lead to, and allows no input afterwards."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.decide.inquiry import Inquiry
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.searches import stays
from oneleader.modelcheck.render.conditions import describe_conditions
from oneleader.modelcheck.search.conditions import NO_EARLIER_INPUT
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

SPEC = """protocol p
process node:
    durable lsn: nat = 0
    leads: bool = true
message back()
faults: restart
on start:
    if lsn > {}:
        broadcast back()
on back() from peer: leads := false
input flushed(position: nat) if position > lsn: lsn := position
input resign(): leads := false
stays keeps with a quorum within 10 ms: leads
check quick: 3 nodes, lsn <= 1
"""
"""A node that restarts with enough data deposes the others."""


def check(threshold, native):
    protocol = api.parse(SPEC.format(threshold))
    (model,) = build_models(protocol, protocol.checks[0], Options())
    return stays.check_stays(model, model.protocol.properties[0], Limits(), native=native)


@pytest.mark.parametrize("native", [True, False])
@pytest.mark.parametrize(("threshold", "holds"), [(0, False), (1, True)])
def test_only_earlier_inputs_can_violate_stays(threshold, holds, native):
    result = check(threshold, native)
    assert (result.holds, result.omits_input_states, result.idle_inputs) == (holds, False, ("flushed", "resign"))


def test_replay_accepts_inputs_only_before_steady_state():
    trace = check(0, native=True).trace
    (claim,) = trace.model.protocol.properties
    assert confirm_violation(trace, claim) == trace.violation
    with pytest.raises(InvalidCounterexampleError):
        confirm_violation(replace(trace, settled=0), claim)


def test_verdict_names_assumption_beyond_budget(monkeypatch):
    monkeypatch.setattr(budgets, "STAYS_INPUT_STATES", 1)
    assert check(0, native=False).omits_input_states
    protocol = api.parse(SPEC.format(0))
    verdict = run_check(protocol, protocol.checks[0], Options())
    assert describe_conditions(verdict.explorations) == f"keeps: {NO_EARLIER_INPUT}"
    inquiry = Inquiry(Request(verdict.protocol), Ledger(verdict.protocol), [verdict])
    assert api.CheckResult(inquiry).conditions == {"keeps": NO_EARLIER_INPUT}
