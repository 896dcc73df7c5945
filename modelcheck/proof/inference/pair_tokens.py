"""Reduce a fencing token `(number, self)` to its number for the duration of the search.

The encoded pairs do not fit into a small world. They also make `one_leader_per_token` hold by construction, so the only
fact about past leaders that a proof needs is that none had a higher token than it would have now.
"""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.proof.inference.atom import substitute_self
from oneleader.modelcheck.proof.inference.relational.fact import Form, list_fact_types
from oneleader.modelcheck.proof.inference.relational.lemmas import Lemma
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import (
    Arithmetic,
    Compare,
    Comparison,
    Comprehension,
    Everyone,
    Expression,
    LeaderQuantification,
    Operator,
    Protocol,
    Quantifier,
    Self,
    Size,
)


def reduce_pair_token(protocol: Protocol) -> Protocol | None:
    """Return the protocol with the number of its token as the token, or None if the token is not such a pair."""
    leader = protocol.leader
    match None if leader is None else leader.token:
        case Arithmetic(
            Operator.PLUS,
            Arithmetic(Operator.TIMES, number, Size(Everyone())),
            Size(Comprehension(_, Everyone(), Compare(Comparison.LESS, _, Self()))),
        ) if leader is not None:
            return replace(protocol, leader=replace(leader, token=number))
    return None


def make_token_bound(original: Protocol, reduced: Protocol) -> Lemma:
    """Build the lemma that tokens never decrease. It is searched for `reduced`, and printed for `original`."""
    (led,) = (fact for fact in list_fact_types(original) if fact.form is Form.LED)

    def state_for(protocol: Protocol) -> Expression:
        assert protocol.leader is not None
        current = substitute_self(protocol.leader.token, led.bound[0])
        return led.quantified(Quantifier.FORALL, Compare(Comparison.LESS_EQUAL, led.bound[1], current))

    role = "no past leader had a higher token than it would have now"
    return Lemma(state_for(reduced), "tokens only rise", role, printed=state_for(original))


def mentions_past_leaders(expression: Expression) -> bool:
    return any(isinstance(part, LeaderQuantification) for part in walk_nodes(expression))
