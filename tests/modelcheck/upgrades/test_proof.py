"""That a cluster of two specs keeps one leader for each token, for any number of nodes."""

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.upgrades.mixed_cluster import World, build_mixed_cluster
from oneleader.modelcheck.upgrades.proof import prove_upgrade
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.spec.analysis.upgrade import parse_initializers
from oneleader.spec.protocol import Protocol
from tests.modelcheck.proof.invariants.counters.specs import ONE_REQUEST
from tests.modelcheck.upgrades.specs import CHOICES, VOTES, protocol

pytestmark = pytest.mark.slow


def provable(text: str) -> Protocol:
    """Who votes for itself sends that vote, too."""
    return protocol(
        text.replace("    broadcast request_vote", "    send vote(term) to self\n    broadcast request_vote")
    )


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_shared_invariants_prove_mixed_cluster() -> None:
    old, new = provable(VOTES), provable(CHOICES)
    world = World(begun=parse_initializers(["choice = voted_for", "voted_for = choice"], old, new))
    found = prove_upgrade(build_mixed_cluster(old, new, world, UpgradeMode.FREELY))
    assert found.reason == ""
    assert prove(found.protocol, ProofOptions(sizes=(None,), search=False)).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_mixed_cluster_with_vote_counters_is_proved() -> None:
    old, new = protocol(ONE_REQUEST), protocol(ONE_REQUEST.replace("protocol counted", "protocol renamed"))
    found = prove_upgrade(build_mixed_cluster(old, new, World(), UpgradeMode.FREELY))
    assert found.reason == ""
    assert found.protocol.kind("node").variable("votes") == new.kind("node").variable("votes")
