"""A long check is postponed only if a proof makes the rest of it unnecessary."""

import pytest

from oneleader import api
from oneleader.api import proving
from oneleader.modelcheck.proof import preflight
from oneleader.modelcheck.proof.prove import ProofOptions, make_unattempted_proof

CLIMBER = """protocol climber
process node:
    height: nat = 0
action climb: height := height + 1
safety natural: height >= 0
check tall: 3 nodes, height <= 1000000
"""


def run_preflight(text, monkeypatch):
    """Run a check that cannot finish, and return the preflight and the time limit of each run."""
    limits, explore = [], preflight.counterexamples.explore_checks

    def explore_briefly(proof, seconds, *arguments):
        limits.append(seconds)
        return explore(proof, 0.5, *arguments)

    monkeypatch.setattr(preflight.counterexamples, "explore_checks", explore_briefly)
    protocol = api.parse(text)
    checks = preflight.Preflight(make_unattempted_proof(protocol, ProofOptions()), 600.0)
    assert checks.run(protocol.checks) is None
    return checks, limits


@pytest.mark.slow
@pytest.mark.parametrize(
    "extra",
    [
        "reachable summit: height == 999999\n",
        "action rest if height == 999999: height := 0\n",
        "recovers rises: exists n in node: n.height > 0\n",
    ],
    ids=["no witness yet", "code that has not run", "liveness"],
)
def test_check_is_not_postponed_if_a_proof_cannot_replace_it(extra, monkeypatch):
    checks, limits = run_preflight(CLIMBER + extra, monkeypatch)
    assert not checks.postponed
    assert limits[-1] == preflight.counterexamples.PREFLIGHT_CHECK_SECONDS


@pytest.mark.slow
@pytest.mark.parametrize(("sizes", "runs"), [((None,), 1), ((2,), 2)], ids=["any size", "one size"])
def test_postponed_check_is_skipped_only_after_a_proof_for_any_size(sizes, runs, monkeypatch):
    monkeypatch.setattr(preflight, "_leaves_only_safety", lambda _: True)
    checks, limits = run_preflight(CLIMBER, monkeypatch)
    assert checks.finish(proving.prove_sizes(api.parse(CLIMBER), ProofOptions(sizes), lambda _: None)) is None
    assert len(limits) == runs


@pytest.mark.slow
@pytest.mark.parametrize("patience", [0.0, 600.0], ids=["during the search", "after the search"])
def test_postponed_check_still_refutes_the_spec(patience, monkeypatch):
    monkeypatch.setattr(preflight.Preflight, "run", lambda self, checks: self.postponed.extend(checks))
    monkeypatch.setattr(proving, "PATIENCE_SECONDS", patience)
    monkeypatch.setattr(proving.counterexamples, "explain_failed_proof", None)
    assert api.prove(api.parse(CLIMBER.replace(">= 0", "< 3")), sizes=(2,), use_stored=False).answer == "violated"
