"""`check` tries each cheap stage before any expensive one, and a spent budget decides nothing."""

import json
import math
import os
from concurrent.futures import wait
from dataclasses import replace
from functools import partial

import pytest

from oneleader import api
from oneleader.api import checking
from oneleader.cli.output.stages import format_stages
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.checked_models import prove_models
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import CHECK_ENGINE
from oneleader.modelcheck.search.schedule import runner
from oneleader.modelcheck.search.schedule.attempts import try_stages
from oneleader.modelcheck.search.schedule.background import BackgroundExplorer
from oneleader.modelcheck.search.schedule.plan import CHEAPEST_FIRST, REFUTATION
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.stages import walks
from oneleader.modelcheck.search.schedule.tasks import Request, Round
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

# The queues rule out a recovery proof and any reduced search. Only the model with one node is small.
DIALS = """protocol dials
process node:
    position: int 0..4 = 0
network: reliable
action turn if position < 4: position := position + 1
action clear if position < 4 or size(node) != 9: position := 0
safety is_low: position < 5
recovers is_cleared: position == 0
check quick: 3, 1 nodes
"""
COUNTERS = """protocol counters
process node:
    count: nat = 0
    copy: nat = 0
    spare: nat = 0
network: reliable
action add: count := count + 1
action save: spare := count
action move: copy := spare
safety behind: copy <= count
check quick: 4 nodes, count <= 1, copy <= 1, spare <= 1
"""


@pytest.fixture(autouse=True)
def _few_samples(monkeypatch):
    monkeypatch.setattr(budgets, "SAMPLE_COUNT", 100)
    set_budgets(monkeypatch, walk_steps=10_000)


def check(text, *properties, seconds=math.inf, jobs=1, reduced_after=5, **changes):
    """Return the verdict and the stages. Every CPU budget of a model's stage is replaced with `seconds`."""

    def set_budgets(row):
        if not isinstance(row, Round):
            return replace(row, cpu_seconds=math.inf)
        stages = (item if item.cpu_seconds == math.inf else replace(item, cpu_seconds=seconds) for item in row.stages)
        return replace(row, stages=tuple(stages))

    stages, plan = [], checking.plan_checks(api.parse(text), properties=properties)
    options = replace(plan.options, choice=replace(CHECK_ENGINE, reduced_after=reduced_after))
    options = options.with_limits(threads=jobs, run=RunContext(jobs=jobs, on_stage=stages.append))
    request = replace(Request(plan.protocol, plan.checks, options, walks=plan.walks), **changes)
    *_, verdict = Runner(request).run(tuple(map(set_budgets, CHEAPEST_FIRST)))
    return verdict, stages


def test_order_matches_golden():
    verdict, stages = check(DIALS)
    assert verdict.answer is Answer.HOLDS
    assert_golden(
        ROOT / "tests/cli/golden/check_stages.txt", format_stages([replace(item, cpu_seconds=0) for item in stages])
    )


@pytest.mark.parametrize(("size", "last"), [(3, "sampled recovery"), (1, "short liveness check")])
def test_dead_end_is_found_before_the_long_search(size, last):
    verdict, stages = check(DIALS.replace("!= 9", f"!= {size}"))
    (search,) = verdict.explorations
    assert (verdict.answer, search.model.sizes, len(search.trace), search.is_safe) == (
        Answer.VIOLATED,
        (size,),
        4,
        size == 1,
    )
    assert stages[-1].name == last and "exact search" not in [item.name for item in stages]


@pytest.mark.exhaustive_cases("3-sampled recovery")
@pytest.mark.parametrize(("size", "last"), [(3, "sampled recovery"), (1, "short liveness check")])
def test_worker_finds_the_same_dead_end_beside_the_walks(size, last, monkeypatch):
    def start_and_note(workers):
        start(workers)
        futures.extend(workers._futures.values())
        wait(futures)

    text, futures = DIALS.replace("!= 9", f"!= {size}"), []
    (expected,) = check(text)[0].explorations
    start = BackgroundExplorer.start
    monkeypatch.setattr("threading.enumerate", list)  # The test runner has threads.
    monkeypatch.setattr(BackgroundExplorer, "start", start_and_note)
    monkeypatch.setattr(runner, "try_stages", partial(try_stages_before, futures, os.getpid()))
    verdict, stages = check(text, jobs=2)
    assert futures and stages[-1].name == last
    assert (verdict.answer, verdict.explorations[-1].trace) == (Answer.VIOLATED, expected.trace)


@pytest.mark.parametrize("is_strict", [False, True])
def test_walks_on_another_core_find_the_same_run(is_strict, monkeypatch):
    def find_runs(jobs):
        announced = []
        verdict, stages = check(text, jobs=jobs, is_strict=is_strict, on_beyond=announced.append)
        runs = [found.trace for found in (*announced, *verdict.explorations) if found.trace is not None]
        return verdict.answer, runs, [item.result for item in stages if item.name == "random walks"]

    text = DIALS.replace("position < 5", "position < 4 or size(node) < 5")
    answer, (run,), log = expected = find_runs(1)
    assert (answer is Answer.VIOLATED, run.model.sizes, log) == (is_strict, (5,), ["violated beyond the bounds"])
    find_violation, parent = walks.find_walk_violation, os.getpid()
    monkeypatch.setattr("threading.enumerate", list)  # The test runner has threads.
    monkeypatch.setattr(walks, "find_walk_violation", lambda *given: os.getpid() != parent and find_violation(*given))
    assert find_runs(2) == expected


def test_small_cluster_is_decided_before_any_long_search_of_a_large_one():
    verdict, stages = check(DIALS.replace("3, 1 nodes", "4 nodes") + "check later: 3 nodes\n")
    subjects = [item.subject[0] for item in stages if "exact" in item.name or "liveness" in item.name]
    assert (verdict.answer, subjects) == (Answer.HOLDS, ["3", "3", "4", "4"])


def test_first_cluster_is_decided_before_the_walks(monkeypatch):
    monkeypatch.setattr(budgets, "LARGE_SEARCH_STATES", 1)
    _, stages = check(DIALS, reduced_after=None)
    assert [item.name for item in stages][1:4] == ["initial search", "early liveness", "random walks"]


@pytest.mark.parametrize(("model_seconds", "is_found"), [(600.0, True), (math.inf, False)])
def test_refutation_spends_the_budget_of_a_model_on_an_exact_search(model_seconds, is_found):
    text = DIALS.replace("position < 5", "exists n in node: n.position < 4").replace("3, 1 nodes", "3 nodes")
    plan = checking.plan_checks(api.parse(text))
    options = replace(plan.options, choice=replace(CHECK_ENGINE, reduced_after=5))
    request = Request(plan.protocol, plan.checks, options, model_seconds=model_seconds, prover=lambda *_: ())
    assert [verdict.answer for verdict in Runner(request).run(REFUTATION)] == [Answer.VIOLATED] * is_found


def try_stages_before(futures, parent, stages, task, options):
    """Fail if the first process tries a stage after the walks that the workers should have tried."""
    if os.getpid() == parent and futures and task.entry.is_open:
        assert "sampled recovery" not in [stage.name for stage in stages]
    return try_stages(stages, task, options)


def test_named_liveness_property_comes_before_safety():
    verdict, stages = check(DIALS, "is_cleared")
    names = [item.name for item in stages]
    assert verdict.answer is Answer.HOLDS
    assert names.index("liveness") < names.index("exact search")


@pytest.mark.parametrize(("size", "answer"), [(9, Answer.HOLDS), (3, Answer.VIOLATED), (1, Answer.VIOLATED)])
def test_last_stages_decide_what_the_budgets_leave_open(size, answer):
    verdict, stages = check(DIALS.replace("!= 9", f"!= {size}"), seconds=0)
    assert verdict.answer is answer and "out of time" in [item.result for item in stages]


@pytest.mark.exhaustive_cases("3")
@pytest.mark.parametrize("size", [3, 4])
def test_stored_invariant_is_proved_again_after_an_edit(size, reused_results):
    def check_edit(old, new):
        text = COUNTERS.replace(old, new).replace("4 nodes", f"{size} nodes")
        verdict, stages = check(
            text, seconds=0, walks=None, prover=lambda *given: prove_models(api.parse(text), *given)
        )
        return verdict.answer, ("known invariants", "proved") in [(item.name, item.result) for item in stages]

    assert check_edit("add:", "add if count < 7:") == (Answer.HOLDS, False)
    assert api.prove(api.parse(COUNTERS), sizes=[3], jobs=1)
    assert check_edit("add:", "add if count < 7:") == (Answer.HOLDS, True)
    assert check_edit("add: count := count + 1", "add: count := 1 - count") == (Answer.VIOLATED, False)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("limit", [("--memory", "32M"), ("--time", "60")], ids=["memory", "time"])
def test_limit_keeps_the_proof(limit, reused_results, tmp_path):
    (tmp_path / "my.elect").write_text(COUNTERS)
    assert run_cli("prove", "my.elect", "--nodes", "3", "--jobs", "1", cwd=tmp_path).returncode == 0
    (tmp_path / "my.elect").write_text(COUNTERS.replace("<= 1", "<= 200"))
    result = run_cli("check", "my.elect", "--jobs", "1", "--json", *limit, cwd=tmp_path)
    assert (result.returncode, json.loads(result.stdout)["explorations"][0]["method"]) == (0, "proof")
