"""Take each recipe through every command, and then run, fail over and upgrade real nodes."""

import json
import re
import sys

import pytest

from oneleader.modelcheck.base import budgets
from tests.cli.nodes.nodes_support import Nodes
from tests.recipes.recipes_support import RECIPES, edit_production, read_settings
from tests.support.commands import run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

WARNINGS = {"action": "actions = ", "up_to_date": "confirm-restored"}
UPGRADE_WARNINGS = {**WARNINGS, "full_disk": "`disk_used`", "preferred": "`bench`"}


def run_step(directory, *arguments):
    done = run_cli(*arguments, cwd=directory)
    assert done.returncode == 0, done.output
    return done


def build(directory, recipe, spec, *options):
    """Bundle a spec, and return the command of its nodes. Only the warnings that the guide mentions may appear."""
    out = directory / f"{spec}-dist"
    done = run_step(directory, "bundle", f"{spec}.elect", "--name", "elector", "--out", out, *options)
    warnings = [line for line in done.stderr.splitlines() if "warning" in line]
    expected = UPGRADE_WARNINGS if "--upgrades" in options else WARNINGS
    assert [expected.get(recipe, "") in line for line in warnings] == ([True] if recipe in expected else []), warnings
    (wheel,) = out.iterdir()
    return ["env", f"PYTHONPATH={wheel}", sys.executable, "-m", "elector"], done.stdout


def configure(cluster, number, template, recipes):
    settings = read_settings(*recipes)
    lines = [f"actions = {json.dumps(settings['actions'])}", 'bootstrap = "disposable"']
    for constant, values in settings["given"].items():
        lines += [f"given.{constant}.{member} = {json.dumps(value)}" for member, value in values.items()]
    cluster.file(number).write_text("\n".join([*lines, template]))


def await_guaranteed_leader(cluster, above=-1):
    number, token = eventually(lambda: cluster.leader(above), "a leader")
    assert cluster.status(number)["exclusive"]["enabled"]
    return number, token


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
@pytest.mark.parametrize("recipe", RECIPES)
def test_recipe_is_verified_deployed_and_upgraded(tmp_path, recipe, reused_results, monkeypatch):
    following = (recipe, "witness" if recipe == "tenure" else "tenure")
    (tmp_path / "my.elect").write_text(edit_production(recipe))
    run_step(tmp_path, "check", "my.elect", "--check", "quick")
    run_step(tmp_path, "prove", "my.elect", "--sizes", "3,4,5")
    run_step(tmp_path, "compare", "my.elect", "--nodes", "3", "--trials", "20", "--samples", "100")
    run_step(tmp_path, "report", "my.elect", "--out", "report.html")
    # A check that runs out of time before a build warns, so the builds get only the quick one, and all the time.
    monkeypatch.setattr(budgets, "GENERATION_CHECK_SECONDS", 3600.0)
    monkeypatch.setattr(budgets, "GENERATION_TOTAL_SECONDS", 3600.0)
    for name, recipes in (("my", [recipe]), ("next", following)):
        (tmp_path / f"{name}.elect").write_text(re.sub(r"check full:.*\n( .*\n)*", "", edit_production(*recipes)))
    first, _ = build(tmp_path, recipe, "my")
    second, advice = build(tmp_path, recipe, "next", "--upgrades", "my.elect")
    assert "rolling upgrade" in advice

    cluster = Nodes(first, tmp_path)
    templates = {number: cluster.file(number).read_text() for number in (1, 2, 3)}
    try:
        for number, template in templates.items():
            configure(cluster, number, template, [recipe])
            cluster.start(number)
        leader, token = await_guaranteed_leader(cluster)
        identity = cluster.status(leader)["spec_identity"]
        cluster.kill(leader)
        if (recipe, leader) != ("weights", 1):  # The light nodes are no quorum.
            _, token = await_guaranteed_leader(cluster, above=token)
        cluster.start(leader)

        cluster.command = second
        for number, template in templates.items():
            cluster.kill(number)
            configure(cluster, number, template, following)
            cluster.start(number)
            eventually(lambda: is_connected(cluster), "the connections of the mixed cluster")
            _, token = await_guaranteed_leader(cluster, above=token - 1)
        assert identity not in {cluster.status(number)["spec_identity"] for number in templates}

        if recipe != "up_to_date":
            cluster.kill(2)
            (tmp_path / "node2.state").unlink()
            cluster.start(2)
            eventually(lambda: has_rejoined(cluster.status(2), token), "the rejoining of node2")
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)


def is_connected(cluster):
    statuses = map(cluster.status, cluster.running)
    return all(status is not None and all(status["connected"].values()) for status in statuses)


def has_rejoined(status, token):
    return status is not None and not status["rejoining"] and not status["failure"] and status["state"]["term"] >= token
