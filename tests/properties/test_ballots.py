"""Formulas about numbers that depend on the cluster size and the order of processes agree with the reference semantics
at each size.
"""

import random

import pytest
from hypothesis import event, given, reject
from hypothesis import strategies as st

from oneleader.modelcheck.proof.trusted.encode.ballots import iter_ballot_axioms
from oneleader.modelcheck.proof.trusted.encode.claims import claim_from_expression
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import NUMBER
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import DOMAINS
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import make_blank_state, perturb
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.properties.relation_support import Encoded, drawn, reference_holds

RANKED = """protocol ranked

process node ordered:
    round: nat = 0

define rank(): size({{m in node if m < self}})
define place(n: node): size({{m in node if n >= m}})

action go: round := round + 1

safety said: forall a, b in node: {said}

check small: 2 nodes, round <= 1
"""

SIMPLE = ["0", "1", "2", "size(node)", "a.rank()", "b.rank()", "place(a)", "place(b)", "a.round", "b.round"]
"""Numbers of which others are made."""


def sums(inner: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    ballots = st.tuples(inner, st.sampled_from(["a.rank()", "b.rank()", "place(a)"])).map(
        lambda parts: f"(({parts[0]}) * size(node) + {parts[1]})"
    )
    return ballots | st.tuples(inner, st.sampled_from("+*"), inner).map(lambda parts: f"({' '.join(parts)})")


numbers = st.recursive(st.sampled_from(SIMPLE), sums, max_leaves=4)


@drawn
@given(numbers, st.sampled_from(["<", "<=", "==", "!="]), numbers, st.integers(0, 1 << 30))
def test_ballot_comparison_encoding_matches_reference(left: str, comparison: str, right: str, seed: int) -> None:
    protocol, _ = check(Source("ranked.elect", RANKED.format(said=f"{left} {comparison} {right}")))
    (said,) = protocol.properties
    anyone = make_untimed_setting(protocol, None)
    try:
        formula = claim_from_expression(anyone, said.name, said.expression, said.about).holds(base_view(anyone))
    except UnprovableError:
        event("not covered")
        reject()
    event("covered")
    for size in (1, 2, 3):
        setting = make_untimed_setting(protocol, size)
        start = take_initial_step(setting.model).state
        assert start is not None
        state = perturb(setting.model, start, random.Random(seed))
        assert Encoded(setting, seed, anyone).is_true(formula, state) == reference_holds(setting.model, said, state), (
            size,
            state,
        )


@pytest.mark.parametrize("size", [1, 2, 3, 4])
def test_ballot_axioms_hold_for_integers(size: int) -> None:
    protocol, _ = check(Source("ranked.elect", RANKED.format(said="a.rank() <= place(b)")))
    found = Encoded(make_untimed_setting(protocol, size), 0, make_untimed_setting(protocol, None))
    domains = {DOMAINS: lambda sort: range(7 if sort == NUMBER else size)}
    assert all(found.is_true(axiom, make_blank_state(found.model), domains) for axiom in iter_ballot_axioms("node"))


WRONG = [
    "rank() + round",
    "round * size(node) + 2 * rank()",
    "round * rank()",
    "size(node) - rank()",
    "rank() + rank()",
]


@pytest.mark.parametrize("computed", WRONG)
def test_unsupported_ballot_arithmetic_is_rejected(computed: str) -> None:
    protocol, _ = check(Source("ranked.elect", RANKED.format(said=f"a.round == b.round or {computed} == 7")))
    (said,) = protocol.properties
    anyone = make_untimed_setting(protocol, None)
    with pytest.raises(UnprovableError):
        claim_from_expression(anyone, said.name, said.expression, said.about).holds(base_view(anyone))
