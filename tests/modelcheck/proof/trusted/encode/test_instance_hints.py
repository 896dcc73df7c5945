"""A hint can select instances of a hypothesis, but cannot make a false goal provable."""

import random

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode.instance_hints import format_instance_hint
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem

SPEC = """protocol flags
process node:
    flag: bool = false
action clear:
    flag := false
invariant single: forall a, b in node: not (a != b and a.flag and b.flag)
safety rare: forall x in node: x.flag implies exists y in node: not y.flag
safety never: forall x, y in node: not (x != y and x.flag)
"""


def render(goal, size, *instances):
    protocol = api.parse(SPEC)
    problem = SizeProblem(size, make_setting(protocol, size, resolve_assumptions(protocol)), ("single",))
    (obligation,) = (item for item in problem.obligations if item.name == f"implied-{goal}")
    return problem.text(obligation, {goal: [format_instance_hint("single", item) for item in instances]})


def solve(*arguments):
    return z3_answer(render(*arguments), 60)


def test_only_the_named_instances_are_assumed():
    assert solve("rare", 2, {"a": "x", "b": 0}) == "unsat"
    assert solve("rare", 2, {"a": "x"}) == "unsat"
    assert solve("rare", 2, {"a": "x", "b": "x"}) == "sat"


def test_further_process_is_not_assumed_to_exist_in_a_cluster_of_one():
    assert solve("rare", 1, {"a": "x", "b": 0}) == "sat"
    assert render("rare", None, {"a": "x", "b": 0}) == render("rare", None, {})


@pytest.mark.parametrize("size", [2, 3])
def test_no_hints_prove_a_false_goal(size):
    rng, values = random.Random(size), ["x", "y", 0, 1, 2, 3, "", ") (assert false"]
    for count in range(1, 8):
        assert solve("never", size, *({name: rng.choice(values) for name in "abc"} for _ in range(count))) == "sat"
