"""`check` takes random walks within and beyond the bounds."""

import json
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs import walks
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_walks
from oneleader.modelcheck.traces.shrink import Shrinker
from tests.cli.walks_support import LATE_BUG, write_spec
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

CROWD_BUG = LATE_BUG.replace("term < 3", "size({n in node if n.term > 0}) < 5")


def check(folder, text, *options):
    result = run_cli("check", write_spec(folder, text), "--json", *options)
    return result.returncode, json.loads(result.stdout)


def test_violation_beyond_the_bounds_matches_golden(tmp_path):
    write_spec(tmp_path, LATE_BUG)
    plain, strict = (run_cli("check", "late.elect", *options, cwd=tmp_path) for options in (("--no-strict",), ()))
    assert (plain.returncode, strict.returncode) == (0, 1)
    assert_golden(Path(__file__).parents[1] / "golden/beyond_bounds.txt", f"{plain.stdout}\n{strict.stdout}")


@pytest.mark.parametrize(
    ("text", "within"),
    [
        (LATE_BUG, "3 nodes, term <= 3"),
        (CROWD_BUG, "5 nodes, term <= 2"),
        (
            (
                "protocol late\nprocess node:\n    is_high: bool = false\ninput put(value: nat):\n"
                "    is_high := value > 2\nsafety low: not is_high\ncheck quick: 1 node, put.value <= 2\n"
            ),
            "1 node, put.value <= 3",
        ),
        (
            (
                "protocol late\ntype grant = (term: nat, held: bool)\n"
                "process node:\n    slot: grant = (0, false)\naction advance:\n"
                "    slot := (slot.term + 1, true)\nsafety low: slot.term < 3\ncheck quick: 1 node, slot.term <= 2\n"
            ),
            "1 node, slot.term <= 3",
        ),
    ],
    ids=["term", "size", "argument", "field"],
)
def test_suggested_check_covers_the_violation(tmp_path, text, within):
    status, verdict = check(tmp_path, text, "--no-strict")
    assert (status, verdict["answer"], verdict["beyond_bounds"]["within"]) == (0, "holds within bounds", within)
    assert check(tmp_path, text, "--within", within)[0] == 1


def test_violation_beyond_the_bounds_is_saved_and_replays(tmp_path):
    status, verdict = check(tmp_path, LATE_BUG, "--trace", tmp_path / "run.json")
    assert (status, verdict["exit_status"], verdict["beyond_bounds"]["property"]) == (1, 1, "low")
    assert run_cli("replay", tmp_path / "late.elect", tmp_path / "run.json", "--events").returncode == 1


@pytest.mark.parametrize(
    ("text", "options", "status"),
    [
        (LATE_BUG, ("--within", "3 nodes, term <= 2"), 0),
        (LATE_BUG, ("--depth", "2"), 3),
        (LATE_BUG, ("--nodes", "3"), 1),
        (CROWD_BUG, ("--nodes", "3"), 0),
    ],
    ids=["within", "depth", "nodes-raises-bounds", "nodes"],
)
def test_options_limit_the_walks(tmp_path, text, options, status):
    assert check(tmp_path, text, "--strict", *options)[0] == status


def test_violation_in_a_later_check_ends_a_large_search(tmp_path):
    text = CROWD_BUG + "check full: 4, 5 nodes, term <= 2\n"
    status, (skipped, verdict) = check(tmp_path, text, "--reduce-after", "2")
    assert (skipped["check"], skipped["answer"], skipped["not_explored"]) == ("quick", "unknown", ["3 nodes"])
    assert (status, verdict["check"], verdict["not_explored"]) == (1, "full", ["4 nodes"])
    assert "beyond_bounds" not in verdict
    assert [item["length"] for item in verdict["explorations"][0]["properties"] if item["name"] == "low"] == [5]


def test_small_searches_keep_the_smallest_counterexample():
    result = api.check(api.parse(CROWD_BUG.replace("< 5", "< 4") + "check full: 4, 5 nodes, term <= 2\n"))
    assert (result.counterexample.trace.model.sizes, result.beyond_bounds) == ((4,), None)


def test_run_depends_neither_on_threads_nor_on_the_cache(request, monkeypatch):
    protocol = api.parse(CROWD_BUG)
    expected = api.check(protocol, jobs=1).beyond_bounds.trace
    request.getfixturevalue("reused_results")
    assert api.check(protocol, jobs=3).beyond_bounds.trace == expected
    monkeypatch.delattr(walks, "walk")
    assert api.check(protocol, strict=True).counterexample.trace == expected


def interrupt(*_, **__):
    raise KeyboardInterrupt


def test_ctrl_c_during_shrinking_keeps_the_violation(tmp_path, monkeypatch):
    monkeypatch.setattr(Shrinker, "shrink", interrupt)
    assert check(tmp_path, LATE_BUG, "--strict")[0] == 1


def test_ctrl_c_during_the_walks_leaves_later_checks_unknown(tmp_path, monkeypatch):
    monkeypatch.setattr(walks, "walk", interrupt)
    monkeypatch.setattr(budgets, "LARGE_SEARCH_STATES", 1)  # The walks then follow the first model.
    assert check(tmp_path, LATE_BUG + "check full: 4 nodes, term <= 2\n")[0] == 3


@pytest.mark.parametrize("error", [KeyboardInterrupt, OutOfTimeError])
def test_unfinished_walks_make_only_a_strict_check_unknown(tmp_path, monkeypatch, error):
    def stop(*_, **_options):
        raise error

    monkeypatch.setattr(walks, "compile_walker", stop)
    status, verdict = check(tmp_path, LATE_BUG, "--total-time", "1h")
    assert (status, verdict["exit_status"], verdict["answer"]) == (3, 3, "unknown")
    assert check(tmp_path, LATE_BUG, "--total-time", "1h", "--no-strict")[0] == 0


@pytest.mark.parametrize("compiler", ["missing-compiler", "false"])
def test_walks_are_not_covered_without_a_working_compiler(tmp_path, monkeypatch, compiler):
    monkeypatch.setenv("ONELEADER_CC", compiler)
    status, verdict = check(tmp_path, LATE_BUG)
    assert status == 0
    assert verdict["skipped_tests"]


def test_walks_continue_with_the_time_that_the_searches_leave(tmp_path, monkeypatch):
    compile_walker = walks.compile_walker

    def stop_once(*_, **_options):
        monkeypatch.setattr(walks, "compile_walker", compile_walker)
        raise OutOfTimeError

    monkeypatch.setattr(walks, "compile_walker", stop_once)
    assert check(tmp_path, LATE_BUG, "--total-time", "1h", "--jobs", "1")[0] == 1


def test_size_that_two_checks_share_is_listed_once(tmp_path):
    text = CROWD_BUG.replace("3 nodes", "1 node") + "check full: 1, 5 nodes, term <= 2\n"
    _, (_, full) = check(tmp_path, text, "--reduce-after", "3")
    assert [search["sizes"]["node"] for search in full["explorations"]] == [1, 5]


def test_walks_keep_the_restrictions_of_a_check():
    protocol = api.parse(
        LATE_BUG.replace("nat = 0", "nat = 0\n    given rank: nat\n    durable members: set of node = founders")
        .replace("term <= 2", "2 founders, term <= 2, rank <= 1, without restart, without loss")
        .replace("safety", "faults: restart\nassume ranked: exists n in node: n.rank > 0\nsafety")
    )
    models = [target.model for target in plan_walks(protocol, protocol.checks, WalkScope(), Options())]
    assert {(*model.sizes, model.caps.declared["node", "term"]) for model in models} == {(3, 2), (3, 4), (5, 2), (5, 4)}
    for model in models:
        assert (model.faults, model.network.loss) == ((), False)
        assert len(model.kinds["node"].variable("members").initial) == 2
        assert max(dict(model.given)["node", "rank"]) == 1


def test_each_assignment_is_walked_with_its_own_constants():
    text = LATE_BUG.replace("nat = 0", "nat = 0\n    given eager: bool")
    result = api.check(api.parse(text.replace("term < 3", "term < 3 or exists n in node: not n.eager")))
    assert dict(result.beyond_bounds.trace.model.given) == {("node", "eager"): (True, True, True)}
