"""A safety property whose premise is never true fails a check, unless another check may meet it."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.check import make_stopped_result
from oneleader.modelcheck.search.advice import premises
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, plan_models
from oneleader.modelcheck.search.schedule.stages import liveness
from tests.recipes.recipes_support import RECIPES, edit_production
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol p
process node:
    asked: bool = false
    away: bool = false
input go():
    asked := true
    away := size(node) > 2
{}
check quick: 2 nodes
"""
VACUOUS = SPEC.format("safety s: away implies asked")
PYTHON = Options(choice=EngineOptions(EngineKind.PYTHON))


def find_unmet(text, options=PYTHON, seconds=60):
    spec = api.parse(text)
    models = [model for check in spec.checks for model in plan_models(spec, check, options)]
    return premises.find_unmet_premises(models, options, seconds)


@pytest.mark.parametrize(
    ("claim", "unmet"),
    [
        ("forall a, b in node: a.away and b.away implies a == b", ["a.away and b.away"]),
        ("asked implies (away implies asked)", ["away"]),
        ("(asked implies not away) and (away implies asked)", ["away"]),
        ("(asked or away) and away implies asked", ["(asked or away) and away"]),
        ("not away or asked", ["away"]),
        ("forall a in {n in node if n.away}: a.asked", ["n.away"]),
        ("is_fine()\ndefine is_fine(): away implies asked", ["away"]),
        ("asked implies not away", []),
        ("not away", []),
        ("away implies false", []),
    ],
)
def test_unmet_premise_is_quoted(claim, unmet, monkeypatch):
    monkeypatch.setattr(premises, "WALKS", 0)
    assert [item.premise.text for item in find_unmet(SPEC.format(f"safety s: {claim}"))] == unmet


def test_witness_in_any_check_suffices():
    assert not find_unmet(VACUOUS + "check full: 3 nodes\n")


def test_unfinished_search_claims_nothing():
    (unmet,) = find_unmet(VACUOUS, PYTHON.with_limits(max_depth=1))
    assert (unmet.clusters, unmet.is_certain) == ((), False)


@pytest.mark.parametrize("recipes", [(), *((recipe,) for recipe in RECIPES)], ids=["production", *RECIPES])
def test_premises_of_recipe_are_met_without_a_search(recipes):
    assert not find_unmet(edit_production(*recipes), PYTHON.with_limits(max_depth=1))


@pytest.mark.parametrize(
    ("options", "status"), [((), VIOLATED), (("--no-strict",), HOLDS), (("--within", "2 nodes"), HOLDS)]
)
def test_only_a_whole_and_strict_check_fails(tmp_path, options, status):
    (tmp_path / "p.elect").write_text(VACUOUS)
    result = run_cli("check", "p.elect", "--json", *options, cwd=tmp_path)
    assert result.returncode == status
    unmet = json.loads(result.stdout)["coverage"]["unmet_premises"]
    assert unmet == [{"property": "s", "premise": "away", "line": 8, "certain": True}]


@pytest.mark.parametrize(
    ("item", "named"),
    [
        ("safety asks_first: away implies asked", "asks_first"),
        ("reachable leaves: away", "leaves"),
        ("action come_back if away: away := false", "line 8"),
    ],
    ids=["premise", "reachable", "code"],
)
def test_proof_is_judged_by_checks_of_requested_sizes(item, named):
    result = api.prove(api.parse(SPEC.format(item) + "check full: 3 nodes\n"), sizes=[2])
    assert result.exit_status == HOLDS
    assert named in " ".join(result.warnings)


def test_proof_fails_if_no_check_meets_a_premise():
    assert [cell.name for cell in api.prove(api.parse(VACUOUS), sizes=[2]).table.violations] == ["s"]


def test_open_liveness_does_not_hide_an_unmet_premise(tmp_path, monkeypatch):
    monkeypatch.setattr(
        liveness, "check_liveness", lambda *_, claims, **__: [make_stopped_result(claims[0], Status.MEMORY)]
    )
    for claim, status in (("away implies asked", VIOLATED), ("asked implies not away", UNKNOWN)):
        (tmp_path / "p.elect").write_text(SPEC.format(f"safety s: {claim}\nleads_to r: asked ~> not away"))
        assert run_cli("check", "p.elect", "--jobs", "1", cwd=tmp_path).returncode == status
