"""Links that are cut: covered where messages may be lost, and refused elsewhere."""

import pytest

from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.spec.diagnostics import SpecError
from tests.modelcheck.liveness.specs import RAFT, model


def test_link_cut_is_subsumed_by_message_loss() -> None:
    for network in ("", "loss"):
        of = model(RAFT, "3 nodes, term <= 1", network=network, faults="restart, cut")
        assert describe_model_faults(of).endswith("cut (already modelled, because any message may be lost)")


def test_link_cut_is_rejected_on_reliable_network() -> None:
    with pytest.raises(SpecError) as problem:
        model(RAFT, "3 nodes, term <= 1", network="reliable", faults="cut")
    assert problem.value.diagnostics[0].message == "links cannot be cut in a network without message loss"


def test_link_cut_rejects_up_to_limit() -> None:
    with pytest.raises(SpecError) as problem:
        model(RAFT, "3 nodes, term <= 1", faults="cut up to 1")
    assert problem.value.diagnostics[0].message == "`cut` can happen at any time and cannot be counted"
