"""What the solver refutes the checker accepts."""

import importlib.util
import sys

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.explain import write_certificate
from oneleader.modelcheck.proof.search.drup.refutations import refute
from oneleader.modelcheck.proof.trusted.certificate.drup import (
    Clause,
    ProofError,
    ProofStep,
    check_refutation,
    read_drup,
    write_drup,
)
from oneleader.modelcheck.proof.trusted.certificate.manifest import read_manifest
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from tests.modelcheck.proof.controls_support import prove_as_written
from tests.modelcheck.proof.trusted.certificate.formulas import accepts, has_model, pigeons, random_formula
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC, rechecked

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "clauses",
    [
        ((),),
        ((1,), (-1,)),
        ((1, 2), (1, -2), (-1, 2), (-1, -2)),
        ((1, 2, 2), (1, -2), (-1, 2), (-1, -2, -1), (1, -1)),
        ((999_999_999, 5), (999_999_999, -5), (-999_999_999,)),
        ((1,), (-1, 2), (-2, 3), (-3, -1)),
    ],
)
def test_refute_proves_small_unsat_formulas(clauses: tuple[Clause, ...]) -> None:
    steps = refute(clauses)
    assert steps is not None
    check_refutation(clauses, steps)
    assert accepts(clauses, steps)


@pytest.mark.parametrize("clauses", [(), ((1,),), ((1, 2), (-1, -2)), ((999_999_999, -7), (7,))])
def test_refute_returns_none_for_satisfiable_formula(clauses: tuple[Clause, ...]) -> None:
    assert refute(clauses) is None


@pytest.mark.parametrize("holes", [2, 3, 4, 5, 6])
def test_refute_proves_pigeonhole_formulas(holes: int) -> None:
    clauses = pigeons(holes)
    steps = refute(clauses)
    assert steps is not None
    check_refutation(clauses, steps)
    check_refutation(clauses, [step for step in steps if not step.deletes])
    assert read_drup(write_drup(steps)) == steps
    assert refute(clauses[1:]) is None


@pytest.mark.parametrize("seed", range(6))
def test_refute_proves_random_unsat_formulas(seed: int) -> None:
    clauses = random_formula(variables=100, clauses=550, seed=seed)
    steps = refute(clauses)
    assert steps is not None
    check_refutation(clauses, steps)
    with pytest.raises(ProofError):
        check_refutation(clauses, steps[:-1])
    with pytest.raises(ProofError):
        check_refutation(clauses[:300], steps)


@pytest.mark.parametrize("seed", range(60))
def test_refute_matches_brute_force(seed: int) -> None:
    clauses = random_formula(variables=7, clauses=34, seed=seed)
    steps = refute(clauses)
    assert (steps is None) == has_model(clauses)
    if steps is not None:
        check_refutation(clauses, steps)
        assert accepts(clauses, steps)


def test_checkers_agree_on_proofs_with_one_step_removed() -> None:
    """Each step of a trimmed proof may be needed, and the slow checker says when it is."""
    clauses = random_formula(variables=20, clauses=130, seed=1)
    steps = refute(clauses)
    assert steps is not None
    for left_out in range(len(steps)):
        rest = steps[:left_out] + steps[left_out + 1 :]
        if accepts(clauses, rest):
            check_refutation(clauses, rest)
        else:
            with pytest.raises(ProofError):
                check_refutation(clauses, rest)


def test_refute_handles_large_formula_with_small_core() -> None:
    """Most of which has nothing to do with the contradiction; a chain of implications leads to it."""
    core = random_formula(variables=80, clauses=480, seed=2)
    far = 5000
    chain = ((far,), *((-name, name + 1) for name in range(far, 2 * far)))
    clauses = (*chain, *((*clause, -2 * far) for clause in core))
    steps = refute(clauses)
    assert steps is not None
    check_refutation(clauses, steps)


def test_refute_rejects_zero_literal() -> None:
    if importlib.util.find_spec("pysat") is not None:
        with pytest.raises(ProofError):
            refute([(1, 0)])


def test_refute_needs_pysat_but_checking_does_not(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pysat", None)
    monkeypatch.setitem(sys.modules, "pysat.solvers", None)
    with pytest.raises(MissingSolverError, match="python-sat is not installed"):
        refute([(1,)])
    check_refutation([(1,), (-1,)], [ProofStep(())])


@pytest.mark.exhaustive_cases("MAX_REFUTED_TERMS")
@pytest.mark.parametrize("limit", ["MAX_REFUTED_TERMS", "MAX_REFUTED_CONGRUENCES"])
def test_goal_that_is_too_large_is_left_out_and_the_certificate_still_holds(tmp_path, monkeypatch, limit):
    monkeypatch.setattr(write_certificate, limit, 0)
    proof = prove_as_written(api.parse(SPEC), 2)
    write_certificate.save_certificate(proof, tmp_path / "proof", "0.0", DEFAULT_RUN)
    (size,) = read_manifest(tmp_path / "proof").manifest.sizes
    assert "the propositional encoding would be too large" in size.not_propositional.values()
    assert size.refuted_propositionally  # The goals of the initial state have no hypotheses.
    assert rechecked(tmp_path / "proof").holds
