"""Two systems of quorums, and an invariant by hand: what any number of nodes needs is seen at a fixed size."""

from functools import cache

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.clauses import append_user_clauses
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted
from tests.paths import ROOT

pytestmark = pytest.mark.slow

HERE = ROOT / "bench/specs/ported"
SPEC = (HERE / "flexible_paxos.elect").read_text(encoding="utf-8")
CLAUSES = (HERE / "flexible_paxos.invariant").read_text(encoding="utf-8")


@cache
def proof_of(spec: str, clauses: str, *sizes: int | None) -> Proof:
    protocol = append_user_clauses(check(Source("paxos.elect", spec))[0], Source("by_hand", clauses))
    return prove(protocol, ProofOptions(sizes, search=False, seconds=60.0))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_agreement_is_proved_for_any_size() -> None:
    assert proof_of(SPEC, CLAUSES, 4, None).proved


def test_proof_fails_without_required_clause() -> None:
    begun = CLAUSES.index("invariant counted_tells:")
    end = CLAUSES.index("invariant ", begun + 1)
    (size,) = proof_of(SPEC, CLAUSES[:begun] + CLAUSES[end:], 4).sizes
    assert_refuted(size, "older_is_not_chosen")
