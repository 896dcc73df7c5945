"""Quorums and acknowledgements by the spec's own definition. The formulas of majorities stand here and nowhere else."""

import pytest

from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.sizing.compare.quorums import Quorum, compute_quorum
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from tests.sizing.compare.made import LOCKS, RAFT

SPEC = """
protocol votes

process nodeORDERED:
    backers: set of node = {}
    leads: bool = false

DEFINITION

action take if not leads:
    backers := backers + {self}
    leads := quorum(backers)

leader if leads with token 1
"""


def quorum(protocol: Protocol, row: str) -> Quorum | None:
    bounds = check_from(row, protocol, "test").rows[0]
    return compute_quorum(build_model(protocol, bounds, bounds.sizes[0], Options()))


def votes(definition: str, ordered: bool = False) -> Protocol:
    text = SPEC.replace("DEFINITION", definition).replace("ORDERED", " ordered" if ordered else "")
    return check(Source("votes.elect", text))[0]


@pytest.mark.parametrize("nodes", range(2, 10))
def test_majority_quorum_size_and_required_acks(nodes: int) -> None:
    assert quorum(RAFT, f"{nodes} nodes, term <= 1") == Quorum("node", nodes // 2 + 1, nodes // 2)


@pytest.mark.parametrize(
    ("definition", "nodes", "smallest", "acknowledgements"),
    [
        ("define quorum(s: set of node): 2 * size(s) >= size(node)", 4, 2, 1),
        ("define quorum(s: set of node): size(s) == size(node)", 4, 4, 3),
        ("define quorum(s: set of node): size(s) >= 1", 4, 1, 0),
        ("define quorum(s: set of node): true", 3, 0, 0),
        ("define quorum(s: set of node): size(s) > size(node)", 3, None, None),
    ],
)
def test_custom_quorum_size_and_required_acks(
    definition: str, nodes: int, smallest: int | None, acknowledgements: int | None
) -> None:
    assert quorum(votes(definition), f"{nodes} nodes") == Quorum("node", smallest, acknowledgements)


def test_required_acks_are_worst_case_over_leaders() -> None:
    """The greatest node is a quorum by itself: it waits for nobody, and all others for it."""
    greatest = votes("define quorum(s: set of node): exists n in s: forall m in node: m <= n", ordered=True)
    assert quorum(greatest, "4 nodes") == Quorum("node", 1, 1)


def test_spec_without_quorums_has_no_quorum_size() -> None:
    assert quorum(LOCKS, "2 clients, 1 lock_service, 1 storage, last_token <= 1, channel <= 1") is None
