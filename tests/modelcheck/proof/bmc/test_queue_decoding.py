"""The limit on decoded message arguments does not apply to the positions of messages in a queue."""

from oneleader import api
from oneleader.modelcheck.decide import explanations
from oneleader.modelcheck.proof.bmc import counterexample

SPEC = """protocol queue
process node:
    has_sent: bool = false
    has_heard: bool = false
message ping()
network: loss
action speak:
    has_sent := true
    broadcast ping()
on ping() from peer:
    has_heard := true
safety someone_spoke: has_heard implies exists n in node: n.has_sent
"""


def test_message_is_decoded_at_any_position(monkeypatch):
    monkeypatch.setattr(counterexample, "MAX_CANDIDATE_NUMBERS", 0)
    # Look only for the counterexample to induction.
    monkeypatch.setattr(explanations, "EXPLANATIONS", explanations.EXPLANATIONS[-1:])
    (delivery,) = api.prove(api.parse(SPEC), sizes=[2], search=False).failure.trace.steps
    assert delivery.step.packet.message == "ping"
