"""The assertions for negative controls accept a refutation, and neither a timeout nor a proof."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted import solvers
from tests.modelcheck.proof.controls_support import (
    assert_invariant_refuted,
    assert_refuted,
    assert_refuted_for_any_size,
    expect_refutation,
    prove_as_written,
)

TEXT = "protocol p\nprocess node:\n    is_set: bool = false\naction go: is_set := {}\nsafety unset: not is_set\n"
CORRECT, BROKEN = (api.parse(TEXT.format(value)) for value in ("false", "true"))


def refute_in_block(protocol):
    with expect_refutation():
        prove_as_written(protocol, 2)


CONTROLS = {
    "fixed size": lambda protocol: assert_refuted(prove_as_written(protocol, 2), "unset"),
    "any size": lambda protocol: assert_refuted_for_any_size(protocol, CORRECT),
    "invariant": lambda protocol: assert_invariant_refuted(protocol, prove_as_written(CORRECT, 2)),
    "block": refute_in_block,
}


@pytest.mark.parametrize("control", CONTROLS.values(), ids=CONTROLS)
def test_control_needs_a_false_claim_and_a_solver_that_refutes_it(control, monkeypatch):
    control(BROKEN)
    with pytest.raises(AssertionError):
        control(CORRECT)
    monkeypatch.setattr(solvers, "_solve", lambda text, *_: "unknown\n" * text.count("(check-sat"))
    with pytest.raises(AssertionError, match=r"not refuted|twin"):
        control(BROKEN)


@pytest.mark.parametrize("reason", [{"goal": "failure"}, {"refusal": "not covered"}], ids=["goal", "refusal"])
def test_control_needs_the_reason_that_it_names(reason):
    with pytest.raises(AssertionError, match="not refuted"):
        assert_refuted(prove_as_written(BROKEN, 2), **reason)


def test_control_for_any_size_needs_a_true_twin(monkeypatch):
    monkeypatch.setattr("tests.modelcheck.proof.controls_support.BUDGETS_SECONDS", (0.01,))
    with pytest.raises(AssertionError, match="twin"):
        assert_refuted_for_any_size(BROKEN, BROKEN)
