"""The searches for an invariant take turns in the order of the plan."""

import time
from itertools import cycle

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof import data_proofs, induction
from oneleader.modelcheck.proof.fixed_sizes import FixedSizeProver
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions
from oneleader.modelcheck.proof.search.data_properties import has_data_property
from oneleader.modelcheck.proof.search.searches import Search, SearchKind
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from tests.paths import ROOT

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=1)
SEARCH_SECONDS = 1_000_000
FRESHEST = ROOT / "docs/examples/log_store/freshest.elect"
STAGES = """protocol relay
process node:
    first: bool = false
    second: bool = false
    third: bool = false
action one: first := true
action two if first: second := true
action three if second: third := true
safety in_order: third implies first
"""


@pytest.mark.parametrize(
    ("spec", "expected"),
    [("production", False), ("raft", False), ("lease", False), ("production_register", True), (FRESHEST, True)],
    ids=["production", "raft", "lease", "register", "freshest"],
)
def test_only_an_edit_with_data_has_a_data_property(spec, expected):
    assert has_data_property(api.load(spec)) == expected


@pytest.mark.parametrize(
    ("spec", "first"), [(FRESHEST, "without templates"), ("raft", "templates")], ids=["data", "raft"]
)
def test_templates_go_first_unless_the_property_is_about_data(spec, first, monkeypatch):
    monkeypatch.setattr(data_proofs, "prove_data_properties", lambda *_: None)

    def stop_with(name):
        def stop(*_):
            raise KeyboardInterrupt(name)

        return stop

    monkeypatch.setattr(FixedSizeProver, "run", stop_with("without templates"))
    monkeypatch.setattr(Search, "attempt", stop_with("templates"))
    with pytest.raises(KeyboardInterrupt, match=f"^{first}$"):
        induction.prove(api.load(spec), ProofOptions((3,)), RUN)


def test_searches_about_data_leave_time_for_the_templates(monkeypatch):
    shares = []

    def note_share(*arguments):
        shares.append((arguments[-1].deadline - time.monotonic()) / SEARCH_SECONDS)

    def stop(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(data_proofs, "prove_data_properties", note_share)
    monkeypatch.setattr(FixedSizeProver, "run", note_share)
    monkeypatch.setattr(Search, "attempt", stop)
    with pytest.raises(KeyboardInterrupt):
        induction.prove(api.load(FRESHEST), ProofOptions((3,), search_seconds=SEARCH_SECONDS), RUN)
    assert shares == pytest.approx([0.5, 0.5], abs=0.01)


def test_paused_search_finds_the_same_invariant():
    protocol = api.parse(STAGES)
    steady, paused = (Attempts(protocol, ProofOptions((2,)), resolve_assumptions(protocol)) for _ in range(2))
    paused.should_pause = cycle((True, False)).__next__
    search, pause_count = Search(SearchKind.SHORT_TEMPLATES, steady.assumptions), 0
    while (proof := search.attempt(paused, RUN)) is Reason.INCONCLUSIVE and paused.paused is not None:
        pause_count += 1
    assert pause_count > 1
    assert proof.inferred == search.attempt(steady, RUN).inferred
