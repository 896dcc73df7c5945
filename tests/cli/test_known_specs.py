"""With the budgets that users have, no entry point passes a known bug, and none rejects a correct spec."""

import pytest

from bench.checker.counterexamples import LIVENESS_BUGS, SPECS, find_fix
from oneleader import api
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs import walks
from oneleader.modelcheck.search.random_runs.timely_runs import iter_timely_results
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_timely_runs
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from tests.cli.elections import BROKEN, SOUND
from tests.cli.entry_points import collect_statuses
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.recipes.recipes_support import RECIPES, edit_production

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.timeout(3600), pytest.mark.usefixtures("full_walks")]

BUGS = [*sorted((ROOT / "spec/broken").glob("*.elect")), *SPECS, *sorted(LIVENESS_BUGS.glob("*.elect"))]
FIXES = sorted(filter(None, map(find_fix, [*SPECS, *LIVENESS_BUGS.rglob("*.elect")])))
EXAMPLES = sorted(ROOT.glob("docs/examples/*/*.elect"))
CORRECT = {
    **{path.stem: path.read_text("utf-8") for path in (*list_builtin_specs(PROTOCOLS).values(), *EXAMPLES, *FIXES)},
    **{f"recipe-{name}": edit_production(name) for name in RECIPES},
}
BUILDERS = ("generate", "api.generate", "bundle", "run")
FRAGILE = ("ring", "bully_timed", "curator_selector", "hosted_lock", "viewstamped", "rewrite_loop_fix")
"""These specs do not survive the restarts and the lost messages that a real node has, so no node is built from them."""
SHORT_QUEUES = ("etcd_election", "curator_latch")
"""These specs model one waiting client, so they support only two."""
FINITE = ("job_claim", "hosted_lock")
"""These specs stop granting on purpose, and `compare` is right to say that they cannot always elect a leader."""


def list_cases(texts, *arguments):
    return [pytest.param(text, *arguments, id=name, marks=pytest.mark.exhaustive) for name, text in texts.items()]


@pytest.mark.usefixtures("reused_results")
@pytest.mark.parametrize(
    "text",
    [
        pytest.param(BROKEN["two-leaders"], id="two-leaders"),
        *list_cases({path.stem: path.read_text("utf-8") for path in BUGS}),
    ],
)
def test_no_entry_point_passes_a_known_bug(text, tmp_path):
    """If three nodes show the bug, the other sizes would only add minutes of proofs and simulations."""
    found = api.check(api.parse(text)).counterexample
    nodes = 3 if found is not None and found.trace.model.sizes == (3,) else None
    assert [name for name, status in collect_statuses(text, tmp_path, nodes=nodes).items() if status == 0] == []


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.usefixtures("reused_results")
@pytest.mark.parametrize("name", CORRECT)
def test_no_entry_point_rejects_a_correct_spec(name, tmp_path):
    """An entry point may not support a spec, and a proof may be unfinished, but `check` supports and decides all."""
    statuses = collect_statuses(CORRECT[name], tmp_path, nodes=2 if name in SHORT_QUEUES else 3)
    assert [statuses[entry] for entry in ("check", "api.check", "explorer")] == [0, 0, 0]
    justified = {*(BUILDERS if name in FRAGILE else ()), *(["compare"] if name in FINITE else ())}
    assert {entry for entry, status in statuses.items() if status == 1} <= justified


@pytest.mark.parametrize(("text", "seeds"), [pytest.param(SOUND, [2], id="small"), *list_cases(CORRECT, range(1, 6))])
def test_no_seed_finds_a_violation_in_a_correct_spec(text, seeds, monkeypatch):
    protocol, options = api.parse(text), Options()
    for seed in seeds:
        monkeypatch.setattr(walks, "SEED", seed)
        assert walks.find_walk_violation(protocol, protocol.checks, WalkScope(), options) is None, seed
        targets = plan_timely_runs(protocol, protocol.checks, WalkScope(), options)
        results = iter_timely_results(protocol, targets, options, seed=seed)
        assert [result.claim.name for result, _ in results if result.fails_strictly or result.needs] == [], seed
