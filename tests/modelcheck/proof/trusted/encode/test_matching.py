"""Proofs for messages that carry sets instantiate clauses only for the messages that a step or a goal mentions."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import obligation_to_cnf as propositional
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.unsat_core import find_needed_hypotheses
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.questions import questions

pytestmark = pytest.mark.slow

PASSED_ON = """protocol passed_on

process chief:
    members: set of node = {}
    version: nat = 0
    holders: set of node = {}

process node:
    members: set of node = {}
    version: nat = 0

message now(version: nat, members: set of node) from chief to node
message have(version: nat) from node to chief

define most(s: set of node, of: set of node): 2 * size(s & of) > size(of)

action begin at chief if version == 0:
    version := 1
    members := node
    holders := {}
    broadcast now(1, node)

on now(v, m) from other if v > version:
    version := v
    members := m
    send have(v) to other

on have(v) from other if v == version:
    holders := holders + {other}

input remove(n: node) at chief if n in members and most(holders, members):
    members := members - {n}
    version := version + 1
    holders := {}
    broadcast now(version, members)

invariant sent_before:
    forall now(v, m) from c to n: v <= c.version and (v == c.version implies m == c.members)

invariant one_meaning: forall now(v, m) from a to b: forall now(w, l) from c to d: v == w implies m == l

invariant held_as_sent: forall n in node: forall now(v, m) from c to b: n.version == v implies n.members == m

invariant known_before: forall n in node: forall c in chief: n.version <= c.version

invariant said_to_hold: forall have(v) from n to c: v <= n.version

invariant counted: forall c in chief: forall n in c.holders: n.version >= c.version

safety most_hold_it:
    forall c in chief:
        most(c.holders, c.members) implies most({n in node if n.version >= c.version}, c.members)

check small: 1 chief, 2 nodes, chief.version <= 3
"""

BROKEN = {
    "    holders := {}\n    broadcast now(version": ("    broadcast now(version", "counted"),
    "    broadcast now(version, members)": ("    broadcast now(version, node)", "sent_before"),
    "    members := m\n": ("    members := m + {self}\n", "held_as_sent"),
    "other if v == version:": ("other:", "counted"),
    "    version := version + 1\n": ("", "sent_before"),
    "invariant sent_before:": ("reachable sent_before:", "one_meaning"),
    "invariant said_to_hold:": ("reachable said_to_hold:", "counted"),
}


def _open(text: str, about: str = "") -> set[str]:
    """The goals that the clauses do not refute, of all or of one name."""
    asked = questions(check(Source("passed_on.elect", text))[0], 2)
    found = set()
    for (_, goal), one in asked.asked.items():
        if about in ("", goal):
            with create_sat_solver(propositional(asked.setting, one)[0]) as solver:
                if is_satisfiable(solver):
                    found.add(goal)
    return found


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_matching_discharges_goals_about_sets_in_messages() -> None:
    assert not _open(PASSED_ON)


@pytest.mark.exhaustive_cases("    broadcast now(version, members)", "    version := version + 1\\n")
@pytest.mark.parametrize("old", BROKEN)
def test_matching_leaves_goal_of_broken_spec_open(old: str) -> None:
    new, goal = BROKEN[old]
    assert PASSED_ON.count(old) == 1
    assert _open(PASSED_ON.replace(old, new), goal) == {goal}


def test_hypotheses_used_by_solver_suffice() -> None:
    asked = questions(check(Source("passed_on.elect", PASSED_ON))[0], 2)
    for key, one in asked.asked.items():
        if key[1] in ("counted", "most_hold_it"):
            names = find_needed_hypotheses(asked.setting, one, one.goals[0])
            assert names is not None
            assert asked.answer(key, {held.name for held in one.hypotheses} - set(names)) == "unsat"


def test_goal_is_retried_after_guided_attempt_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.modelcheck.proof.trusted.solving.size_solver.GUIDED_SECONDS", 0.001)
    protocol = check(Source("passed_on.elect", PASSED_ON))[0]
    settings = {size: questions(protocol, size).setting for size in (2, 3)}
    clauses = tuple(one.name for one in protocol.properties if one.kind.value in ("safety", "invariant"))
    assert all(one.proved for one in discharge(settings, clauses, 300.0, DEFAULT_RUN))
