"""Simulate the generated nodes of seeded random combinations of the recipes, with crashes and a lossy network."""

from random import Random

import pytest

from oneleader import api
from oneleader.api.buildable import require_buildable
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.world import Link
from oneleader.spec.recipe import CONFLICTS
from tests.recipes.recipes_support import RECIPES, edit_production, read_settings

pytestmark = pytest.mark.slow

MEMBERS = [f"node{number}=127.0.0.1:{number}" for number in (1, 2, 3)]


def draw_recipes(random):
    recipes = []
    for recipe in random.sample(RECIPES, random.randint(3, len(RECIPES))):
        if not any(tuple(sorted((recipe, other))) in CONFLICTS for other in recipes):
            recipes.append(recipe)
    return recipes


@pytest.mark.parametrize("seed", range(12))
def test_combination_elects_again_after_every_crash(seed):
    random = Random(seed)
    recipes = draw_recipes(random)
    spec = api.parse(edit_production(*recipes))
    assert require_buildable(spec) == []
    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        kinds = {"node": modules["node"].PROCESS}
        config = {"cluster": "c", "state": "state", "members": MEMBERS, **read_settings(*recipes)}
        settings = load_settings(config | {"exclusive": False}, kinds, "node1")
        # The cluster raises if two blocks overlap, or if two leaders have the same token.
        cluster = cluster_of(
            kinds,
            {"node": 3},
            seed,
            Link(0.001, 0.01, loss=0.05, duplication=0.05, late=0.02),
            lease=LeaseSettings(runs_blocks=True),
            given=settings.given,
            actions=settings.actions,
        )
        for _ in range(8):
            assert cluster.run(30, cluster.confirmed_leaders), recipes
            (leader,) = cluster.confirmed_leaders()
            cluster.run(random.uniform(0, 6))
            cluster.ask(leader, "transfer", random.randrange(3))
            cluster.run(random.uniform(0, 0.02))
            victim = random.choice([leader, *cluster.members])
            cluster.kill(victim, seen=random.random() < 0.5)
            cluster.run(random.uniform(0, 2))
            cluster.start(victim)
        cluster.close()
    assert len(cluster.led) > 1
