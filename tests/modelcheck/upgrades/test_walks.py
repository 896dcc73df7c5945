"""An upgrade is tested with each size that may be deployed, whatever the sizes of its searches are."""

import json
from pathlib import Path

import pytest

from oneleader import api
from oneleader.cli.nodes.upgrade_options import verify_upgrade
from oneleader.cli.options.nodes import GenerateOptions
from oneleader.modelcheck.upgrades import check, walks
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from tests.compiler import needs_compiler
from tests.modelcheck.upgrades.test_constants import MAJORITY, WEIGHTED
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

FIRST = """protocol p
process node ordered:
    leads: bool = false
action claim if forall n in node: self <= n: leads := true
leader if leads with token 1
faults: restart
check alone: 1 node
"""
LAST_OF_FOUR = FIRST.replace("self <= n:", "(if size(node) == 4 then self >= n else self <= n):")
"""Each spec is safe alone. In a mixed cluster of four, two nodes lead."""
UPGRADE = "upgrade", "old.elect", "new.elect"


@pytest.fixture
def write(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def write_specs(old, new):
        Path("old.elect").write_text(old)
        Path("new.elect").write_text(new)

    return write_specs


def verify(sizes):
    request = GenerateOptions(spec=Path("new.elect"), out=Path("elector"), upgrades=Path("old.elect"), within="1 node")
    return verify_upgrade(request, api.load("new.elect"), [(size,) for size in sizes])


@pytest.mark.parametrize("command", [UPGRADE, ("generate", "new.elect", "--upgrades", "old.elect", "--out", "elector")])
def test_violation_with_a_size_that_is_not_searched_is_found(write, command):
    write(FIRST, LAST_OF_FOUR)
    assert run_cli(*command, "--within", "1 node").returncode == VIOLATED
    passed = run_cli(*command, "--within", "1 node", "--nodes", "3")
    assert (passed.returncode, "checked with 1 node; only tested with 3 nodes" in passed.stdout) == (HOLDS, True)


def test_run_without_a_rollback_refutes_the_upgrade_whichever_walks_find_it(write, monkeypatch):
    def walk_sizes(cluster, verdict, sizes, options):
        return walks.walk_sizes(cluster, verdict, sizes if cluster.mode is UpgradeMode.FREELY else (), options)

    monkeypatch.setattr(check, "walk_sizes", walk_sizes)
    write(FIRST, LAST_OF_FOUR)
    assert json.loads(run_cli(*UPGRADE, "--json").stdout)["out"]["answer"] == "violated"


def test_upgrade_is_unknown_if_its_walks_are_stopped(write, monkeypatch):
    def walk_sizes(cluster, verdict, sizes, options):
        return walks.walk_sizes(cluster, verdict, sizes, options.with_run(options.run.until(0.0)))

    monkeypatch.setattr(check, "walk_sizes", walk_sizes)
    write(FIRST, LAST_OF_FOUR)
    assert run_cli(*UPGRADE).returncode == UNKNOWN


def test_searches_with_the_lowest_bounds_share_their_walks_with_the_others(write, monkeypatch):
    def walk_sizes(cluster, verdict, sizes, options):
        walked.append(cluster.protocol)
        return walks.Walked(verdict, {})

    walked = []
    monkeypatch.setattr(check, "walk_sizes", walk_sizes)
    text = FIRST.replace("    leads", "    runs: nat = 0\n    leads", 1).replace("1 node", "1 node, runs <= 2")
    write(*[text + "action run: runs := runs + 1\n"] * 2)
    assert run_cli(*UPGRADE, "--no-back", "--total-time", "3600").returncode == HOLDS
    lowest, real = walked
    assert lowest == real


def test_size_that_cannot_be_tested_is_refused(write, monkeypatch):
    write(FIRST + "assume few: size(node) <= 2\n", LAST_OF_FOUR)
    upgrade = verify([1, 2, 3])
    assert (upgrade.sizes, list(upgrade.refused)) == (((1,), (2,)), [(3,)])
    monkeypatch.setattr("oneleader.modelcheck.search.random_runs.walks.has_compiler", lambda: False)
    upgrade = verify([1, 2])
    assert (upgrade.sizes, list(upgrade.refused)) == (((1,),), [(2,)])


def test_each_size_with_disjoint_quorums_is_refused(write):
    write(MAJORITY, WEIGHTED)
    upgrade = verify([2, 5])
    assert (upgrade.sizes, sorted(upgrade.refused)) == (((1,), (2,)), [(5,), (7,)])


@pytest.mark.usefixtures("reused_results")
def test_violation_that_a_check_has_found_in_the_new_spec_fails_the_upgrade(write):
    write(FIRST, FIRST + "safety not_six: size(node) != 6\n")
    options = "--nodes", "1", "--json"
    assert run_cli(*UPGRADE, *options).returncode == HOLDS
    assert run_cli("check", "new.elect", "--nodes", "6").returncode == VIOLATED
    result = run_cli(*UPGRADE, *options)
    assert (result.returncode, json.loads(result.stdout)["wrong_alone"]) == (VIOLATED, "new")
