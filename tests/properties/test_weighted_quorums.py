"""Where it is shown by counting that quorums of any number of processes meet, they do at each number that is tried."""

from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.semantics.properties import find_disjoint_quorums, is_quorum
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.support.profiles import examples

SPEC = """protocol weights

process node ordered:
    x: bool = false

define first(): {{n in node if forall m in node: n <= m}}
define others(): {{n in node if exists m in node: m < n}}
define weight(s: set of node): {all} * size(s) + {first} * size(s & first()) + {others} * size(others() & s)
define quorum(s: set of node): {condition}

action a if quorum({{self}}): x := true
"""
SIZES = (1, 2, 3, 4, 5)
few = st.integers(0, 3)


@settings(max_examples=examples(20), deadline=None)
@given(
    few,
    few,
    few,
    st.sampled_from(["2 * weight(s) > weight(node)", "2 * weight(s) >= weight(node)", "weight(s) > 2"])
    | st.builds("2 * weight(s) > size(node) + {}".format, few),
)
def test_weighted_quorum_intersection_proof_is_sound(all_weigh: int, first: int, others: int, condition: str) -> None:
    text = SPEC.format(all=all_weigh, first=first, others=others, condition=condition)
    protocol = check(Source("weights.elect", text))[0]
    models = {size: make_untimed_setting(protocol, size).model for size in SIZES}
    there_are_some = all(is_quorum(model, "node", frozenset(range(size))) for size, model in models.items())
    try:
        files = build_quorum_obligations(make_untimed_setting(protocol, None))
    except UnprovableError:
        assert not there_are_some
        return
    answers = {name: z3_answer(shown, 60.0) for name, _, shown in files}
    assert set(answers.values()) <= {"sat", "unsat"}
    if answers["quorums-of-node-exist"] == "unsat":
        assert there_are_some
    if answers["quorums-of-node-intersect"] == "unsat":
        assert all(find_disjoint_quorums(model) is None for model in models.values())
