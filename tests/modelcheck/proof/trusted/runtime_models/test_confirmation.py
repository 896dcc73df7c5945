"""A guarantee of the runtime does not depend on the search for its basis being correct."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.guarantees import houdini, prove
from oneleader.modelcheck.proof.trusted.runtime_models import confirmation
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import INCOMPATIBLE, confirm_guarantees
from oneleader.modelcheck.proof.trusted.solvers import open_z3_pool
from tests.modelcheck.proof.controls_support import find_budget
from tests.modelcheck.proof.trusted.runtime_models.guarantees_support import decide_guarantees

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", ["candidate_votes_again", "half_is_enough"])
def test_search_that_overlooks_every_gap_proves_nothing(name, monkeypatch):
    assert all(result.unmet for result in decide_guarantees(api.load(name)).values())
    monkeypatch.setattr(houdini, "iter_gaps", lambda *_: iter(()))
    monkeypatch.setattr(prove, "_check_spec", prove._check_spec.__wrapped__)

    def list_proved(spec, seconds):
        monkeypatch.setattr(confirmation, "SECONDS", seconds)
        return [not result.unmet for result in prove.prove_guarantees(api.load(spec), with_models=False)]

    # A false obligation for any number of nodes only times out.
    assert set(list_proved(name, find_budget(lambda seconds: all(list_proved("raft", seconds))))) == {False}


def test_rejoining_is_withdrawn_if_the_lease_needs_the_disk():
    protocol = api.load("production")
    lease, rejoin = prove.prove_guarantees(protocol, with_models=False)
    assert not lease.unmet and not rejoin.unmet
    with open_z3_pool() as pool:
        results = confirm_guarantees(
            pool, protocol, [replace(lease, basis=replace(lease.basis, needs_disk=True)), rejoin]
        )
    assert [result.unmet for result in results] == ["", INCOMPATIBLE]
