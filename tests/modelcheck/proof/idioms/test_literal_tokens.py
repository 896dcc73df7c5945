"""Leaders who all lead with one number. Negative controls: what is supposed of it proves nothing that is wrong."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.spec.protocol import Protocol
from tests.modelcheck.proof.controls_support import assert_refuted_for_any_size
from tests.modelcheck.proof.idioms.literal_tokens_support import ELECTION, INVARIANT

pytestmark = pytest.mark.slow


def parse(text: str, clauses: dict[str, str]) -> Protocol:
    return api.parse(text + "\n" + "".join(f"invariant {name}: {clause}\n" for name, clause in clauses.items()))


def test_literal_token_election_is_proved_for_any_size() -> None:
    """What is known of all tokens is used for the one that there is."""
    assert prove(parse(ELECTION, INVARIANT), ProofOptions((3, None), search=False, seconds=60.0)).proved


CHANGES = {
    "a second promise": ("if promised == none", "if true"),
    "a promise that is not kept": ("    promised := p\n", ""),
    "a promise that is forgotten": ("durable promised", "promised"),
    "no quorum": ("if quorum(promises)", "if true"),
    "another token than the one that is spoken of": ("with token 1", "with token 2"),
}


@pytest.mark.exhaustive_cases(
    "a promise that is forgotten", "a second promise", "another token than the one that is spoken of", "no quorum"
)
@pytest.mark.parametrize("change", CHANGES)
def test_mutated_election_is_not_proved(change: str) -> None:
    old, new = CHANGES[change]
    assert old in ELECTION
    correct = ELECTION.replace("network:", "faults: restart of acceptor\nnetwork:")
    clauses = INVARIANT
    if "token" in change:
        clauses = INVARIANT | {"a_quorum_is_behind_it": f"forall n led with t: t == 1 implies {QUORUM}"}
    assert_refuted_for_any_size(parse(correct.replace(old, new), clauses), parse(correct, INVARIANT), size=3)


QUORUM = "quorum({a in acceptor if a.promised == n})"


@pytest.mark.exhaustive_cases("a_quorum_is_behind_it", "counted_was_sent", "who_led_leads")
@pytest.mark.parametrize("clause", INVARIANT)
def test_no_clause_can_be_left_out(clause: str) -> None:
    fewer = {name: said for name, said in INVARIANT.items() if name != clause}
    assert_refuted_for_any_size(parse(ELECTION, fewer), parse(ELECTION, INVARIANT), size=3)
