"""Quorums by their definition, and what a protocol is checked for."""

import pytest

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import find_disjoint_quorums
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check

SPEC = """
protocol quorums

process nodeORDERED:
    backers: set of node = {}

DEFINITION

action take if not quorum(backers):
    backers := backers + {self}

safety nothing: size(backers) <= 1
"""


def model(definition: str, nodes: int, ordered: str = "") -> Model:
    protocol, _ = check(Source("quorums.elect", SPEC.replace("DEFINITION", definition).replace("ORDERED", ordered)))
    return build_models(protocol, check_from(f"{nodes} nodes", protocol, "test"), Options())[0]


@pytest.mark.parametrize("nodes", [1, 2, 3, 4, 5, 8, 15])
def test_majorities_intersect(nodes: int) -> None:
    assert find_disjoint_quorums(model("", nodes)) is None


@pytest.mark.parametrize(("nodes", "intersect"), [(3, True), (4, False), (5, True), (15, True), (14, False)])
def test_half_quorums_intersect_only_for_odd_sizes(nodes: int, intersect: bool) -> None:
    found = find_disjoint_quorums(model("define quorum(s: set of node): 2 * size(s) >= size(node)", nodes))
    assert (found is None) is intersect
    if found is not None:
        _, one, other = found
        assert not one & other
        assert len(one) == len(other) == nodes // 2


def test_empty_quorum_is_reported_as_disjoint() -> None:
    found = find_disjoint_quorums(model("define quorum(s: set of node): true", 3))
    assert found == ("node", frozenset(), frozenset())


@pytest.mark.parametrize(
    ("definition", "intersect"),
    [
        ("define quorum(s: set of node): exists n in s: forall m in node: n <= m", True),
        ("define quorum(s: set of node): exists n in s: successor(n) in s", False),
        ("define quorum(s: set of node): exists n in s: successor(n) in s and successor(successor(n)) in s", True),
    ],
)
def test_quorums_of_ordered_processes_are_checked_individually(definition: str, intersect: bool) -> None:
    assert (find_disjoint_quorums(model(definition, 4, " ordered")) is None) is intersect
