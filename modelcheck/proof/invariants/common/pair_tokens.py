"""Reduce a fencing token `(number, self)` to its number for the duration of the search.

The encoded pairs do not fit into a small world. They also make `one_leader_per_token` hold by construction, so the only
fact about past leaders that a proof needs is that none had a higher token than it would have now.
"""

from dataclasses import replace
from typing import Any

from oneleader.modelcheck.proof.invariants.relational.fact import Form, list_fact_types
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, map_children, substitute_self
from oneleader.spec.typechecking.order import compare_pairs, decode_pair


def reduce_pair_token(protocol: Protocol) -> Protocol | None:
    """Return the protocol with the number of its token as the token, or None if the token is not such a pair."""
    leader = protocol.leader
    if leader is None or (pair := decode_pair(leader.token)) is None or not isinstance(pair[1], ir.Self):
        return None
    return replace(protocol, leader=replace(leader, token=pair[0]), properties=_split_tokens(protocol.properties, {}))


def _split_tokens(tree: Any, pairs: dict[ir.Expression, tuple[ir.Expression, ir.Expression]]) -> Any:
    """Rewrite the comparisons of past tokens as comparisons of their numbers and processes."""
    if isinstance(tree, ir.LeaderQuantification):
        pairs = {**pairs, tree.token: (tree.token, tree.process)}
    elif isinstance(tree, ir.Compare) and pairs:
        left, right = (pairs.get(side) or decode_pair(side) for side in (tree.left, tree.right))
        if left and right:
            return compare_pairs(tree.comparison, left, right)
    return map_children(tree, lambda part: _split_tokens(part, pairs))


def make_token_bound(original: Protocol, reduced: Protocol) -> Lemma:
    """Build the lemma that tokens never decrease. It is searched for `reduced`, and printed for `original`."""
    (led,) = (fact for fact in list_fact_types(original) if fact.form is Form.LED)

    def state_for(protocol: Protocol) -> ir.Expression:
        assert protocol.leader is not None
        current = substitute_self(protocol.leader.token, led.bound[0])
        return led.quantified(ir.Quantifier.FORALL, ir.Compare(ir.Comparison.LESS_EQUAL, led.bound[1], current))

    role = "no past leader had a higher token than it would have now"
    return Lemma(state_for(reduced), "tokens only rise", role, printed=state_for(original))


def mentions_past_leaders(expression: ir.Expression) -> bool:
    return contains_node(expression, ir.LeaderQuantification)
