"""A proof that leaves out an obligation gets no verdict."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted import scope
from oneleader.modelcheck.proof.trusted.accounting.guarantees import GuaranteeClaim, find_guarantee_gaps
from oneleader.modelcheck.proof.trusted.accounting.recovery import find_recovery_gaps
from oneleader.modelcheck.proof.trusted.accounting.safety import SafetyClaim, find_safety_gaps
from oneleader.modelcheck.proof.trusted.encode import obligations
from oneleader.modelcheck.proof.trusted.encode.outlines import list_scripts
from oneleader.modelcheck.proof.trusted.encoding_check import compare
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import TooMuchWorkError
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip, describe_skips
from oneleader.modelcheck.proof.trusted.recovery.obligation import list_sides
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT
from oneleader.modelcheck.proof.trusted.runtime_models import spec_queries
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import (
    BUILDERS,
    Guarantee,
    build_queries,
    build_spec_queries,
)
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.proof.trusted.solving import size_problem
from oneleader.modelcheck.source_check import background
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.builtin import list_builtin_specs
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

FLAG = """protocol flag

process node:
    durable count: nat = 0
    is_set: bool = false

faults: restart

action bump:
    count := count + 1
    is_set := true

safety counted: is_set implies count > 0
step grows: next(count) >= count
"""


def load(name, old="", new=""):
    text = list_builtin_specs()[name].read_text()
    assert old in text
    return api.parse(text.replace(old, new, 1))


def iter_omissions(scripts):
    """Yield the scripts without one of them, and without one goal."""
    for script in scripts:
        others = [other for other in scripts if other is not script]
        yield script.name, others
        for goal in script.outline.goals if script.outline else ():
            goals = {name: symbols for name, symbols in script.outline.goals.items() if name != goal}
            yield f"{script.name} {goal}", [*others, script._replace(outline=script.outline._replace(goals=goals))]


def prepare_safety(spec, size, clauses=()):
    setting = scope.make_proof_setting(spec, scope.expand_size(spec, size), scope.resolve_assumptions(spec))
    claim = SafetyClaim(size, spec.network, spec.faults, frozenset())
    scripts = list_scripts(size_problem.render_obligation_files(setting, clauses, {}))
    return scripts, lambda scripts: any(find_safety_gaps(spec, spec, claim, clauses, scripts))


@pytest.mark.parametrize(("name", "size"), [("raft", 2), ("raft", None), ("lock_service", None)])
def test_every_obligation_and_goal_of_safety_is_required(name, size):
    scripts, has_gap = prepare_safety(load(name), size, ("one_leader_per_token",))
    assert not has_gap(scripts)
    assert [omitted for omitted, rest in iter_omissions(scripts) if not has_gap(rest)] == []


def test_every_step_of_a_membership_change_is_required():
    scripts, has_gap = prepare_safety(load("members"), 2, (MEMBERSHIP_THEOREM,))
    names = [script.name for script in scripts if script.name.startswith("membership-spec-")]
    assert names and not has_gap(scripts)
    assert all(has_gap([script for script in scripts if script.name != name]) for name in names)


@pytest.mark.parametrize("name", ["raft", "lease", "lock_service"])
def test_every_kind_of_step_is_required(name):
    spec = load(name)
    scripts, has_gap = prepare_safety(spec, 2)
    (initial,) = (script for script in scripts if script.name == "initial")
    others, steps = [script for script in scripts if script is not initial], initial.outline.steps
    for step in (step for step in steps if (step.point or 0) < len(spec.points)):
        outline = initial.outline._replace(steps=tuple(other for other in steps if other != step))
        assert has_gap([initial._replace(outline=outline), *others]), step.title


@pytest.mark.parametrize(
    ("name", "guarantee"),
    [
        ("production", Guarantee.EXCLUSIVE),
        pytest.param("production_members", Guarantee.EXCLUSIVE, marks=pytest.mark.exhaustive),
        ("raft", Guarantee.REJOIN),
    ],
)
def test_every_obligation_and_rule_of_a_guarantee_is_required(name, guarantee):
    spec = load(name, "    durable term", "    durable spare: nat = 0\n    durable term")
    claim = GuaranteeClaim(guarantee is Guarantee.REJOIN, None, (), needs_disk=False)
    scripts = list_scripts(query.file for query in build_queries(spec, BUILDERS[guarantee], PLAIN, [None]))
    assert list(find_guarantee_gaps(spec, claim, scripts)) == []
    spared = [omitted for omitted, rest in iter_omissions(scripts) if not any(find_guarantee_gaps(spec, claim, rest))]
    # A step that cannot fail needs no goal for that, and the rule `majority` is a whole obligation.
    idle = {script.name for script in scripts if script.outline and list(script.outline.goals) == ["failure"]}
    assert [
        item
        for item in spared
        if item not in idle and not item.endswith((" failure", " requirement", "-are-majorities"))
    ] == []
    assert any(find_guarantee_gaps(spec, replace(claim, largest=5), scripts))


def test_guessed_axiom_needs_its_obligation(monkeypatch):
    spec = load("production_members", "on start:", "define is_small(s: set of node): size(s) <= 15\n\non start:")
    assert build_spec_queries(spec, Guarantee.EXCLUSIVE, None, PLAIN)
    monkeypatch.setattr(spec_queries, "build_axiom_obligations", lambda _: ())
    with pytest.raises(SourceMismatchError, match="is_small-of-node-exist"):
        build_spec_queries(spec, Guarantee.EXCLUSIVE, None, PLAIN)


@pytest.mark.parametrize(("order", "count"), [("", 1), (" ordered", 3)])
def test_every_group_of_survivors_is_required(order, count):
    setting = scope.make_untimed_setting(load("raft", "\nprocess node", f"\nprocess node{order}"), 3)
    sides = set(list_sides(setting, CAN_ELECT))
    assert (len(sides), list(find_recovery_gaps(setting.model, 3, CAN_ELECT, sides, ()))) == (count, [])
    assert all(any(find_recovery_gaps(setting.model, 3, CAN_ELECT, sides - {side} | {(0, 1, 2)}, ())) for side in sides)
    assert any(find_recovery_gaps(setting.model, 3, CAN_ELECT, sides, ["resume()"]))


@pytest.fixture
def prove_flag(tmp_path):
    (tmp_path / "flag.elect").write_text(FLAG)
    return lambda *options: run_cli(
        "prove", "flag.elect", "--nodes", "any", "--no-search", "--jobs", "1", *options, cwd=tmp_path
    )


@pytest.mark.parametrize("omitted", ["initial", "step-02", "step-property-grows-01", "the faults"])
def test_commands_give_no_verdict_for_an_incomplete_proof(omitted, prove_flag, tmp_path, monkeypatch):
    assert prove_flag("--out", "proof").returncode == 0
    build = obligations.build_obligations
    monkeypatch.setattr(
        size_problem, "build_obligations", lambda *given: tuple(item for item in build(*given) if item.name != omitted)
    )
    if omitted == "the faults":
        monkeypatch.setattr(scope.Assumptions, "left", ())
    for result in (prove_flag(), run_cli("recheck", tmp_path / "proof", "--jobs", "1")):
        assert (result.returncode, "does not cover" in result.stderr) == (3, True)


def test_commands_say_what_the_encoding_check_skipped(prove_flag, tmp_path, monkeypatch):
    def give_up(*_):
        raise TooMuchWorkError

    monkeypatch.setattr(background, "_passed", {})
    monkeypatch.setattr(compare, "compare_initial_state", give_up)
    for result in (prove_flag("--verbose", "--out", "proof"), run_cli("recheck", tmp_path / "proof", "--jobs", "1")):
        assert result.returncode == 0
        assert describe_skips({Skip.INITIAL})[0] in " ".join(result.stdout.split())
