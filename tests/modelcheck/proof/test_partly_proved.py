"""A proof for some sizes is reported even if other sizes fail."""

import pytest

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

ONE_VOTE = """
protocol counted

process node:
    voted: bool = false
    votes: set of node = {}
    leads: bool = false

message vote()

network: reordering

input vote_for(n: node) if not voted:
    voted := true
    send vote() to n

on vote() from who:
    votes := votes + {who}
    if 3 * size(votes) > 2 * size(node):
        leads := true

safety one_leads: forall a, b in node: a.leads and b.leads implies a == b

check small: 2 nodes, channel <= 1
"""


@pytest.mark.slow
def test_search_stops_when_remaining_sizes_are_unsupported() -> None:
    told: list[str] = []
    proof = prove(check(Source("counted", ONE_VOTE))[0], ProofOptions((3, None)), RunContext(report=told.append))
    three, any_number = proof.sizes
    assert three.proved
    assert any_number.refused
    assert len([line for line in told if "not covered" in line]) == 1
