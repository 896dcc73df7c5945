"""Proofs for any number of processes from selected instances of a clause about messages and quorums."""

import random
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.explain.undecided_goals import iter_rewriting_advice
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.instances import (
    HINT_PREFIX,
    NAME_PREFIX,
    GroundQuery,
    Step,
    list_premises,
)
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.proof.trusted.solving import instance_search
from oneleader.modelcheck.proof.trusted.solving.ground_solver import GroundSolver
from oneleader.modelcheck.proof.trusted.solving.instance_search import InstanceResult, find_instances
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from tests.modelcheck.proof.controls_support import SECONDS, assert_refuted, prove_as_written
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol agreement

process node:
    durable has_voted: bool = false
    wanted: nat = 0
    voters: set of node = {}

message vote(value: nat)
message commit(value: nat)

network: loss, duplication, reordering

input propose(value: nat) if not has_voted:
    has_voted := true
    wanted := value
    voters := {}
    broadcast vote(value)

on vote(value) from voter if value == wanted:
    voters := voters + {voter}
    if quorum(voters):
        broadcast commit(value)

on commit(value) from sender:
    voters := {}

invariant votes_are_remembered: forall vote(x) from v to c: v.has_voted

invariant one_vote: forall vote(x) from v to c: forall vote(y) from w to d: v == w implies x == y

invariant votes_were_sent:
    forall n in node: forall v in n.voters: exists vote(x) from w to c: w == v and x == n.wanted

invariant commits_have_a_quorum:
    forall commit(x) from a to b: quorum({v in node if exists vote(y) from w to c: w == v and y == x})

safety commits_agree: forall commit(x) from a to b: forall commit(y) from c to d: x == y
"""
CLAUSES = ("votes_are_remembered", "one_vote", "votes_were_sent", "commits_have_a_quorum")


def build_implication(clauses=CLAUSES):
    protocol = api.parse(SPEC)
    problem = SizeProblem(None, make_setting(protocol, None, resolve_assumptions(protocol)), clauses)
    (obligation,) = (item for item in problem.obligations if item.name == "implied-commits_agree")
    return problem, obligation, obligation.goals[0]


def test_certificate_with_instances_is_confirmed(tmp_path):
    (tmp_path / "agreement.elect").write_text(SPEC)
    proved = run_cli("prove", "agreement.elect", "--no-search", "--nodes", "any", "--out", "proof", cwd=tmp_path)
    assert proved.returncode == 0
    assert HINT_PREFIX in (tmp_path / "proof/manifest.json").read_text()
    assert run_cli("recheck", "proof", cwd=tmp_path).returncode == 0


@pytest.mark.parametrize("size", [5, None])
def test_only_the_requested_size_is_claimed_with_minimal_hypotheses(size):
    (result,) = prove_as_written(api.parse(SPEC), size).sizes
    assert (result.size, result.proved) == (size, True)
    assert set(result.uses["implied-commits_agree"]["commits_agree"]) & set(CLAUSES) == set(CLAUSES[1::2])


def test_commit_without_a_quorum_is_refuted():
    broken = api.parse(SPEC.replace("if quorum(voters)", "if voters != {}"))
    assert_refuted(prove_as_written(broken, None), "commits_have_a_quorum")


def test_search_ends_with_a_model_if_a_clause_is_missing():
    problem, obligation, goal = build_implication(CLAUSES[2:])
    assert find_instances(problem.setting, obligation, goal, SECONDS, DEFAULT_RUN) == InstanceResult()


@pytest.mark.parametrize("seed", range(10))
def test_random_steps_keep_a_false_goal_satisfiable(seed):
    problem, obligation, goal = build_implication(CLAUSES[2:])
    premises = list_premises(problem.setting, None, goal.formula)
    query = GroundQuery(problem.setting, [*premises, *(item.formula for item in obligation.hypotheses)])
    choose = random.Random(seed).choice
    for _ in range(300):
        quantifier = choose(list(query.names))
        options = [[term for term in query.terms if term.sort == item.sort][:4] for item in quantifier.arguments[:-1]]
        query.take(Step(quantifier, tuple(map(choose, options)) if all(options) and choose((0, 1)) else ()))
    solver = GroundSolver(problem.setting)
    for assertion in query.assertions:
        solver.add(assertion)
    assert solver.find_core(list(range(solver.count))) is None


@pytest.mark.parametrize("steps", ["99:", "0:99", "0:0", "0", "x:y", "0:)(assert false"])
def test_hint_that_does_not_fit_is_ignored(steps):
    problem, obligation, goal = build_implication()
    with_hint = problem.text(obligation, {goal.name: ("one_vote", HINT_PREFIX + steps)})
    assert with_hint == problem.text(obligation, {goal.name: ("one_vote",)})


def test_variable_that_is_bound_twice_is_not_substituted():
    x = logic.variable("x!", logic.NUMBER)
    p, q = (logic.apply(name, logic.BOOL, x) for name in "pq")
    formula = logic.for_all([x], logic.disjunction((p, logic.exists([x], q))))
    with pytest.raises(ValueError, match="substituted"):
        GroundQuery(build_implication()[0].setting, [formula]).take(Step(formula, (logic.number(0),)))


def test_undecided_goal_names_the_clause_with_the_most_witnesses(monkeypatch):
    proof = prove_as_written(api.parse(SPEC), None)
    assert list(iter_rewriting_advice(proof)) == []
    problem, obligation, goal = build_implication()
    monkeypatch.setattr(instance_search, "MAX_STEPS", 6)
    result = find_instances(problem.setting, obligation, goal, SECONDS, DEFAULT_RUN)
    assert result == InstanceResult(suspect="commits_have_a_quorum")
    size = replace(proof.sizes[0], answers=(replace(proof.sizes[0].answers[-1], answers=("unknown",)),))
    (advice,) = iter_rewriting_advice(replace(proof, sizes=(size,)))
    assert {"commits_have_a_quorum", "commits_agree,"} <= set(advice.split())


def test_number_that_may_be_negative_is_not_substituted():
    x, zero = logic.variable("x!", logic.NUMBER), logic.number(0)
    count = logic.apply("count", logic.NUMBER)
    difference = logic.arithmetic("-", count, logic.number(1))
    # Both formulas hold if the count is 0, but the instance at the difference would contradict the second.
    formulas = logic.for_all([x], logic.at_most(zero, x)), logic.less(difference, zero)
    query = GroundQuery(build_implication()[0].setting, formulas)
    assert set(query.terms) == {zero, logic.number(1), count}


@pytest.mark.parametrize(
    ("offset", "value"), [(1, "3"), (200, "a.wanted + 200")], ids=["new literal", "sum of offsets is too large"]
)
def test_instance_with_arithmetic_gives_a_valid_script(offset, value):
    protocol = api.parse(
        f"{SPEC}\ninvariant below: forall vote(x) from a to b: x + {offset} <= b.wanted\n"
        f"safety above: forall vote(x) from a to b: x == {value} implies b.wanted > 0\n"
    )
    problem = SizeProblem(None, make_setting(protocol, None, resolve_assumptions(protocol)), ("below",))
    (obligation,) = (item for item in problem.obligations if item.name == "implied-above")
    uses = find_instances(problem.setting, obligation, obligation.goals[0], SECONDS, DEFAULT_RUN).uses
    script = problem.text(obligation, {"above": uses})
    if offset == 1:
        assert NAME_PREFIX in script
        assert z3_answer(script, SECONDS) == "unsat"
    else:
        assert script == problem.text(obligation, {"above": ("below",)})
