"""What processes are given, in proofs: whatever it is, and no two the same where the spec says so."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.proof.bmc.search import Limits, search
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import (
    assert_invariant_refuted,
    assert_refuted,
    assert_refuted_for_any_size,
)
from tests.modelcheck.proof.idioms.literal_tokens_support import ELECTION, INVARIANT

RANKED = """protocol ranked
process node:
    given rank: distinct int 1..4
    leads: bool = false
faults: restart, disk loss
action stand if rank == 2: leads := true
leader if leads with token 1
check small: 2 nodes
invariant only_the_second: forall n in node: n.leads implies n.rank == 2
invariant ever: forall n led with t: n.rank == 2 and t == 1
"""


def proof_of(text: str, *sizes: int | None) -> Proof:
    return prove(check(Source("p.elect", text))[0], ProofOptions(sizes, search=False, seconds=60.0))


def test_proof_uses_distinctness_of_given_constants() -> None:
    assert proof_of(RANKED, 3, 4).proved
    assert_refuted(proof_of(RANKED.replace("distinct ", ""), 3), "one_leader_per_token")


def test_proof_covers_all_assignments_of_given_constants() -> None:
    """Each way to begin has some node with some rank: that the first has the first is true of one beginning only."""
    claim = "safety nobody: forall n in node: n.rank != 4\n"
    assert_refuted(proof_of(RANKED + claim, 3), "nobody")


@pytest.mark.parametrize("size", [5, None])
def test_more_processes_than_distinct_values_are_rejected(size: int | None) -> None:
    """They cannot begin, so everything would be true of them."""
    (only,) = proof_of(RANKED + "safety wrong: forall n in node: not n.leads\n", size).sizes
    assert_refuted(only, refusal="distinct values")


def test_statement_lists_properties_for_rejected_sizes() -> None:
    protocol = check(Source("p.elect", RANKED))[0]
    assert not make_unattempted_proof(protocol, ProofOptions((3, 5, None))).proved
    assert "one_leader_per_token" in " ".join(describe_proof_claims(proof_of(RANKED, 5, None)))


@pytest.mark.exhaustive_cases("None")
@pytest.mark.parametrize("size", [3, None])
def test_given_witness_role_is_proved_never_to_lead(size: int | None) -> None:
    """With a control: who may not lead does where nothing keeps it from that."""
    said = "".join(f"invariant {name}: {clause}\n" for name, clause in INVARIANT.items())
    witness = ELECTION.replace("process proposer:\n", "process proposer:\n    given is_witness: bool\n")
    witness += f"{said}safety witnesses_never_lead: forall p in proposer: p.is_leader implies not p.is_witness\n"
    assert "if quorum(promises)" in witness
    guarded = witness.replace("if quorum(promises)", "if quorum(promises) and not is_witness")
    if size is None:
        assert_refuted_for_any_size(api.parse(witness), api.parse(guarded), "witnesses_never_lead")
    else:
        assert proof_of(guarded, size).proved
        assert_refuted(proof_of(witness, size), "witnesses_never_lead")


def test_bmc_rejects_given_constants() -> None:
    protocol = check(Source("p.elect", RANKED))[0]
    with pytest.raises(UnprovableError, match="`given` constants"):
        search(Setting(protocol, (2,), protocol.network, protocol.faults), Limits(2))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_ring_with_arbitrary_ids_is_proved_for_any_size() -> None:
    text = (Path("bench/specs/ported") / "ring_ids.elect").read_text(encoding="utf-8")
    proof = prove(api.parse(text), ProofOptions((3, None)))
    assert_invariant_refuted(api.parse(text.replace("elif i > id:", "else:")), proof)


PRIORITIES = """protocol priorities
process node:
    given priority: distinct int 1..4
    heard: set of node = {}
    leads: bool = false
message hello(priority: int 1..4)
network: loss, duplication, reordering
action greet: broadcast hello(priority)
on hello(p) from who if p <= priority: heard := heard + {who}
action win if node - {self} <= heard: leads := true
safety one_leader: forall a, b in node: a.leads and b.leads implies a == b
check small: 3 nodes
"""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_invariant_over_given_constants_is_inferred() -> None:
    proof = prove(api.parse(PRIORITIES), ProofOptions((3, 4)))
    assert_invariant_refuted(api.parse(PRIORITIES.replace("distinct ", "")), proof)


def test_fact_true_of_one_assignment_is_not_proved() -> None:
    """That a later node has a higher priority holds where the first of all ways to begin is looked at alone."""
    text = PRIORITIES.replace("process node:", "process node ordered:").replace("if p <= priority", "if who < self")
    text += "safety the_first: forall a, b in node: a.leads and a != b implies a.priority > b.priority\n"
    text += "invariant heard_earlier: forall a, b in node: b in a.heard implies b < a\n"
    text += "invariant last_leads: forall a, b in node: a.leads implies b <= a\n"
    proof = proof_of(text, 3)
    assert_refuted(proof, "the_first")
    assert proof.unproved == ("the_first",)
