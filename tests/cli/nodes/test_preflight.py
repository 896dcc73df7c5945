"""The check of a spec before nodes are generated from it."""

import pytest

from oneleader import api
from oneleader.cli.nodes.preflight import vet_or_exit
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.template import new_spec
from oneleader.spec.typechecking.typecheck import check, load
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

BROKEN = ROOT / "spec" / "broken"


def list_warnings(protocol, spec, refuse_unsafe=True):
    return list(vet_or_exit(protocol, spec, refuse_unsafe=refuse_unsafe).warnings)


@pytest.mark.exhaustive_cases("lease")
@needs_compiler
@pytest.mark.parametrize("name", ["production", "raft", "lease"])
def test_preflight_has_no_warnings_for_deployable_specs(name: str) -> None:
    protocol, _ = load(list_builtin_specs()[name])
    assert list_warnings(protocol, name) == []


@needs_compiler
def test_preflight_warns_about_violated_spec() -> None:
    protocol, _ = load(BROKEN / "vote_forgotten.elect")
    refuted = list_warnings(protocol, "vote_forgotten", refuse_unsafe=False)[-1]
    assert refuted.startswith("vote_forgotten is violated (one_leader_per_token fails after 7 steps with 3 nodes)")
    assert "`oneleader check vote_forgotten`" in refuted


@needs_compiler
def test_preflight_warns_that_partitioned_leader_may_stay_active() -> None:
    protocol, _ = load(list_builtin_specs()["prevote"])
    (doubt,) = list_warnings(protocol, "prevote")
    assert doubt.startswith("a partitioned leader of prevote may keep acting as leader")
    assert doubt.endswith('(see "Heartbeats" in docs/reference/language.md)')


@needs_compiler
def test_preflight_has_no_warnings_for_starter_spec() -> None:
    protocol, _ = check(Source("lighthouse.elect", new_spec("lighthouse")))
    assert list_warnings(protocol, "lighthouse.elect") == []


UNSAFE_WITH_TWO_NODES = """protocol production
process node:
    leads: bool = false

action lead if not leads:
    leads := true

leader if leads with token 1
"""


@pytest.mark.parametrize("command", ["generate", "bundle"])
def test_output_for_allowed_unsafe_spec_ends_with_the_violation(command, tmp_path):
    (tmp_path / "mine.elect").write_text(f"{UNSAFE_WITH_TWO_NODES}check quick: 2 nodes\n")
    result = run_cli(command, "mine.elect", "--out", "elector", "--allow-unsafe", cwd=tmp_path)
    assert result.returncode == 0
    assert "generated from mine.elect" in result.stdout
    assert "mine.elect is violated (one_leader_per_token" in result.stderr.splitlines()[-1]


@pytest.mark.parametrize("command", ["generate", "bundle"])
@pytest.mark.parametrize("checks", ["check quick: 1 node\ncheck full: 2 nodes\n", ""], ids=["later-check", "no-check"])
def test_violation_writes_nothing(command, checks, tmp_path):
    (tmp_path / "mine.elect").write_text(UNSAFE_WITH_TWO_NODES + checks)
    assert run_cli(command, "mine.elect", "--out", "elector", cwd=tmp_path).returncode == 1
    assert not (tmp_path / "elector").exists()


FRAGILE = """protocol fragile
process node:
    has_asked: bool = false
    durable asked: int 0..2 = 0
    is_answered: bool = false
message ask()
action begin if not has_asked and asked < 2:
    has_asked := true
    asked := asked + 1
    broadcast ask()
on ask() from other: is_answered := true
"""
ONCE, ANSWERED = "safety once: asked < 2\n", "recovers answered: exists n in node: n.is_answered\n"


@pytest.mark.parametrize(
    ("text", "violated"),
    [
        (f"network: loss\nfaults: none\n{ONCE}check quick: 2 nodes\n", "once"),
        (f"network: loss\nfaults: restart\n{ONCE}check quick: 2 nodes, without restart\n", "once"),
        (f"network: reliable\n{ANSWERED}check quick: 2 nodes\n", "answered"),
    ],
    ids=["restart", "excluded-restart", "loss"],
)
def test_generate_adds_the_faults_of_real_nodes(text, violated, tmp_path):
    protocol = api.parse(FRAGILE + text)
    assert api.check(protocol)
    with pytest.raises(api.UnsafeSpecError) as refusal:
        api.generate(protocol, tmp_path / "elector")
    assert refusal.value.counterexample.violated_property == violated
    assert not (tmp_path / "elector").exists()


def test_refusal_does_not_blame_the_added_faults():
    protocol = api.parse(f"{UNSAFE_WITH_TWO_NODES}network: reliable\nfaults: none\ncheck quick: 2 nodes\n")
    problem = list_warnings(protocol, "mine.elect", refuse_unsafe=False)[-1]
    assert "with 2 nodes); this check added restarts and lost messages," in problem


def replace_checks(checks):
    spec = list_builtin_specs()["production"].read_text(encoding="utf-8")
    return spec[: spec.index("check quick")] + checks


def test_generate_refuses_a_check_that_cannot_run(tmp_path):
    (tmp_path / "mine.elect").write_text(replace_checks("check unbounded: 3 nodes\n"))
    result = run_cli("generate", "mine.elect", "--out", "elector", cwd=tmp_path)
    assert result.returncode == 2
    assert "oneleader check mine.elect" in result.stderr
    assert not (tmp_path / "elector").exists()
