"""Leaders who all lead with one number. Negative controls: what is supposed of it proves nothing that is wrong."""

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.idioms.literal_tokens_support import ELECTION, INVARIANT


def proof_of(text: str, clauses: dict[str, str], *sizes: int | None) -> Proof:
    said = "".join(f"invariant {name}: {clause}\n" for name, clause in clauses.items())
    protocol = check(Source("election.elect", f"{text}\n{said}"))[0]
    return prove(protocol, ProofOptions(sizes, search=False, seconds=0.5))


def test_literal_token_election_is_proved_for_any_size() -> None:
    """What is known of all tokens is used for the one that there is."""
    assert proof_of(ELECTION, INVARIANT, 3, None).proved


CHANGES = {
    "a second promise": ("if promised == none", "if true"),
    "a promise that is not kept": ("    promised := p\n", ""),
    "a promise that is forgotten": ("durable promised", "promised"),
    "no quorum": ("if quorum(promises)", "if true"),
    "another token than the one that is spoken of": ("with token 1", "with token 2"),
}


@pytest.mark.parametrize("change", CHANGES)
def test_mutated_election_is_not_proved(change: str) -> None:
    old, new = CHANGES[change]
    assert old in ELECTION
    text = ELECTION.replace(old, new).replace("network:", "faults: restart\nnetwork:")
    clauses = INVARIANT
    if "token" in change:
        clauses = INVARIANT | {"a_quorum_is_behind_it": f"forall n led with t: t == 1 implies {QUORUM}"}
    fixed, any_number = proof_of(text, clauses, 3, None).sizes
    assert not fixed.proved
    assert not any_number.proved


QUORUM = "quorum({a in acceptor if a.promised == n})"


@pytest.mark.parametrize("clause", INVARIANT)
def test_no_clause_can_be_left_out(clause: str) -> None:
    fewer = {name: said for name, said in INVARIANT.items() if name != clause}
    fixed, any_number = proof_of(ELECTION, fewer, 3, None).sizes
    assert not fixed.proved
    assert not any_number.proved
