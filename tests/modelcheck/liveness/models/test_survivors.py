"""Who may be gone, where each process says by its own members what a quorum is."""

from pathlib import Path

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.models.stays_model import iter_protected_quorums
from oneleader.modelcheck.liveness.models.survivors import is_least_quorum, list_crashable_groups
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, edit_spec, model, recovered, run_leads_to

pytestmark = pytest.mark.slow

CALLS = """\
protocol calls
process node:
    durable members: set of node = founders
    heard: set of node = {}
    timer again: 1 s
message call()
network: loss
define quorum(s: set of node): 2 * size(s & members) > size(members)
on start:
    reset again
on timeout again:
    heard := heard + {self}
    broadcast call()
    reset again
on call() from other:
    heard := heard + {other}
recovers most with a quorum: exists n in node: n.quorum(n.heard)
recovers all with a quorum: exists n in node: n.members <= n.heard
stays heard_stays with a quorum within 1 s: self in heard
"""

SHRINKS = """\
protocol shrinks
process node:
    durable members: set of node = founders
    done: bool = false
define quorum(s: set of node): 2 * size(s & members) > size(members)
action finish if not done:
    done := true
input go_alone():
    members := {self}
recovers two_finish with a quorum: size({n in node if n.done and up(n)}) >= 2
"""
"""No step reads `members`: only who asks who may be gone does."""

JOINS = """\
protocol joins
process node:
    durable members: set of node = founders
    durable version: nat = 0
    backers: set of node = {}
message config(version: nat, members: set of node)
message ask(version: nat)
message yes()
network: loss, duplication, reordering
define quorum(s: set of node): 2 * size(s & members) > size(members)
input add(n: node) if self in members and not (n in members) and version == 0:
    for old in members - {self}:
        send config(1, members + {n}) to old
    members := members + {n}
    version := 1
on config(v, m) from sender if v > version:
    version := v
    members := m
action stand if version == 1:
    broadcast ask(version)
on ask(v) from candidate if v >= version:
    send yes() to candidate
on yes() from voter:
    backers := {self, voter}
recovers elects with a quorum: (forall n in node: n.version == 0) or exists n in node: up(n) and n.quorum(n.backers)
"""
"""A node may be added without knowing it."""

engines = pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])


def left_at_first(text: str, row: str) -> list[list[int]]:
    of = model(text, row)
    claim, start = claim_of(of, "most"), take_initial_step(of).state
    groups = (gone for gone in list_crashable_groups(of, claim) if is_least_quorum(of, claim, start, gone))
    return sorted([name.number for name in of.names[0] if name not in gone] for gone in groups)


def test_survivors_exclude_non_members() -> None:
    assert left_at_first(CALLS, "4 nodes, 3 founders, channel <= 1") == [[0, 1], [0, 2], [1, 2]]
    assert left_at_first(CALLS, "3 nodes, 1 founders, channel <= 1") == [[0]]


def test_all_nodes_survive_if_no_quorum_exists() -> None:
    assert left_at_first(edit_spec(CALLS, ("2 * size(s", "0 * size(s")), "3 nodes, channel <= 1") == [[0, 1, 2]]


OLD, GROWN, SHRUNK = frozenset({0, 1, 2}), frozenset({0, 1, 2, 3}), frozenset({0, 1})


@pytest.mark.parametrize(
    ("views", "survivors", "is_covered"),
    [
        pytest.param([(OLD, 1), (OLD, 1), (SHRUNK, 0), (SHRUNK, 0)], {1, 2}, True, id="added member is behind"),
        pytest.param([(OLD, 1), (OLD, 1), (GROWN, 0), (GROWN, 0)], {1, 2}, True, id="member misses a removal"),
        pytest.param([(OLD, 0), (OLD, 0), (GROWN, 1), (GROWN, 1)], {1, 2}, False, id="member is ahead"),
        pytest.param([(SHRUNK, 0), (OLD, 1), (SHRUNK, 0), (SHRUNK, 0)], {1, 2}, False, id="change is not committed"),
        pytest.param([(OLD, 1), (OLD, 1), (GROWN, 1), (GROWN, 1)], {1, 2}, False, id="order is unknown"),
        pytest.param([(OLD, 1), (OLD, 1), (SHRUNK, 0), (SHRUNK, 0)], {1, 3}, False, id="minority survives"),
    ],
)
def test_only_outdated_survivors_may_disagree(
    views: list[tuple[frozenset[int], int]], survivors: set[int], is_covered: bool
) -> None:
    of = model(JOINS, "4 nodes, version <= 1")
    start = take_initial_step(of).state
    nodes = tuple(
        node._replace(values=(*view, *node.values[2:])) for node, view in zip(start.processes[0], views, strict=True)
    )
    gone = [name for name in of.names[0] if name.number not in survivors]
    assert is_least_quorum(of, claim_of(of, "elects"), start._replace(processes=(nodes,)), gone) is is_covered


@engines
def test_new_member_must_vote_before_it_learns_of_its_membership(native: bool) -> None:
    row = "3 nodes, 2 founders, version <= 1"
    assert recovered(model(JOINS, row), "elects", native=native).holds
    refuses = edit_spec(JOINS, ("if v >= version:", "if v >= version and self in members:"))
    found = recovered(model(refuses, row), "elects", native=native)
    assert found.is_violated and confirm_violation(found.trace, found.claim).property == "elects"


@engines
def test_goal_that_needs_all_members_is_violated(native: bool) -> None:
    of = model(edit_spec(CALLS, ("network: loss", "network: loss, duplication, reordering")), "3 nodes")
    assert recovered(of, "most", native=native).holds
    found = recovered(of, "all", native=native)
    assert found.failing_states and "down and disconnected" in confirm_violation(found.trace, found.claim).clauses[0]


@engines
def test_survivors_follow_membership_changes(native: bool) -> None:
    assert recovered(model(SHRINKS, "3 nodes"), "two_finish", native=native).failing_states
    fixed = edit_spec(SHRINKS, ("members := {self}", "members := node"))
    assert recovered(model(fixed, "3 nodes"), "two_finish", native=native).holds


@pytest.mark.exhaustive_cases("all-None-False", "most-1000-False")
@engines
@pytest.mark.parametrize(("name", "latest"), [("most", 1000), ("all", None)])
def test_latency_is_measured_with_survivors_only(native: bool, name: str, latest: int | None) -> None:
    text = edit_spec(CALLS, ("with a quorum:", "with a quorum within 5 s:"), ("network:", "timed: tick 1 s\nnetwork:"))
    of = model(text, "3 nodes, channel <= 1")
    found = check_bounded_response(of, claim_of(of, name), Limits(), native=native)
    assert found.latest == latest
    assert latest is not None or not native or confirm_violation(found.trace, found.claim).property == name


def test_protected_quorums_use_initial_members() -> None:
    of = model(CALLS, "3 nodes, 2 founders, channel <= 1")
    spared = [[name.number for name in some] for some in iter_protected_quorums(of, claim_of(of, "heard_stays"))]
    assert spared == [[0, 1], [1, 0], [2, 0, 1]]


def test_stays_rejects_dynamic_quorum_of_other_process_type() -> None:
    text = """\
protocol p
process node:
    durable members: set of node = founders
process client:
    has: bool = false
define quorum(s: set of node) at node: members <= s
stays it_has at client with a quorum of node within 1 s: has
"""
    with pytest.raises(SpecError, match="`quorum` depends on the variables of"):
        model(text, "2 nodes, 1 client")


@engines
def test_initial_members_are_not_symmetric_with_joiners(native: bool) -> None:
    text = SHRINKS.replace("if not done", "if not done and self in members").replace("members := {self}", "pass")
    text += "fairness: weak action finish\nleads_to it_finishes: not done ~> done\n"
    assert run_leads_to(model(text, "2 nodes"), "it_finishes", native=native).holds
    assert run_leads_to(model(text, "2 nodes, 1 founders"), "it_finishes", native=native).holds is False


@needs_compiler
def test_early_removal_notice_blocks_election() -> None:
    text, row = list_builtin_specs()["members"].read_text(encoding="utf-8"), "4 nodes, term <= 1, version <= 1"
    assert recovered(model(text, row), "somebody_leads").holds
    told_at_once = edit_spec(text, ("for n in m - {self}:", "for n in node - {self}:"))
    # Term reports play no part in this bug, and with them the search for its dead end does not fit in memory.
    told_at_once = edit_spec(told_at_once, ("input tell_term(n: node):\n    send newer(term) to n\n", ""))
    found = recovered(model(told_at_once, row), "somebody_leads")
    assert not found.holds and "remove" in str(found.trace.steps)


def test_version_of_type_int_shows_that_a_survivor_is_behind():
    text = (Path(__file__).parent.parent / "cases" / "int_version.elect").read_text(encoding="utf-8")
    of = model(text, "3 nodes, 2 founders, term <= 1")
    assert [read.variable for read in of.progress_numbers] == ["term", "version", "config_term"]
    assert recovered(of, "somebody_leads").is_violated
