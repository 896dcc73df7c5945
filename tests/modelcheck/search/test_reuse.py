"""A check reuses a result only if the model, the options and the code are unchanged."""

import math
import shlex
from dataclasses import replace
from functools import partial
from importlib import metadata
from itertools import islice
from unittest.mock import patch

import pytest

from oneleader import api
from oneleader.cli.nodes.unattended import warn_about_requests
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import iter_crash_scenarios
from oneleader.modelcheck.fault_tolerance.stored import SCENARIOS, StoredTolerance
from oneleader.modelcheck.native.compilation.build import find_compilers
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search import reuse
from oneleader.modelcheck.search.options import build_default_options
from oneleader.modelcheck.search.schedule import checks
from oneleader.modelcheck.search.schedule.stages import safety as safety_stages
from oneleader.spec.source import Source
from oneleader.spec.typechecking import typecheck
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol flags

process node:
    ready: bool = false

action go:
    ready := true

safety few_are_ready: size({n in node if n.ready}) <= 3
recovers all_get_ready: forall n in node: n.ready

check quick: 3 nodes
"""

COUNTER = """protocol counter

process node:
    count: nat = 0

action increment:
    count := count + 1

safety is_small: count <= 2

check quick: 1 node, count <= 1
"""

ELECTION = """protocol vote

process node:
    durable has_voted: bool = false
    votes: set of node = {}

message vote()

input choose(candidate: node) if not has_voted:
    has_voted := true
    send vote() to candidate

on vote() from voter:
    votes := votes + {voter}

leader if quorum(votes) with token 1

faults: restart

check quick: 3 nodes
"""


@pytest.fixture
def searches(monkeypatch, tmp_path):
    """Enable reuse with an empty store, and return the list of the models that are searched."""
    searched, explore = [], safety_stages.choose_engine

    def record(model, *arguments):
        searched.append(model)
        return explore(model, *arguments)

    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "1")
    monkeypatch.setattr(earlier_runs, "cache_directory", lambda: tmp_path)
    monkeypatch.setattr(reuse, "IMPORT_TIME", math.inf)
    monkeypatch.setattr(safety_stages, "choose_engine", record)
    return searched


def parse(text):
    return typecheck.check(Source("spec.elect", text))[0]


def check(text=SPEC, **options):
    return api.check(api.parse(text), **options)


def test_identical_check_is_reused_and_says_so(searches, tmp_path):
    (tmp_path / "flags.elect").write_text(SPEC)
    first, second = (run_cli("check", "flags.elect", "--json", cwd=tmp_path) for _ in range(2))
    assert (len(searches), second.stdout) == (1, first.stdout)
    assert reuse.REUSE_REMARK in second.stderr
    assert reuse.REUSE_REMARK not in first.stderr


def test_edited_spec_is_searched_and_its_violation_is_not_stored(searches):
    answers = [check(text).answer for text in (SPEC, *[SPEC.replace("<= 3", "<= 2")] * 2)]
    assert (answers, len(searches)) == (["holds within bounds", "violated", "violated"], 3)


@pytest.mark.parametrize(
    "options",
    [
        ("--within", "2 nodes, count <= 1"),
        ("--within", "1 node, count <= 2"),
        ("--faults", "restart"),
        ("--network", "loss"),
        ("--fairness", "weak delivery"),
        ("--property", "is_small"),
        ("--engine", "python"),
        ("--without", "symmetry"),
        ("--depth", "50"),
        ("--hash-compaction",),
    ],
    ids=" ".join,
)
def test_other_options_are_searched(searches, tmp_path, options):
    (tmp_path / "counter.elect").write_text(COUNTER)
    counts = []
    for arguments in ((), (), options):
        assert run_cli("check", "counter.elect", *arguments, cwd=tmp_path).returncode == 0
        counts.append(len(searches))
    assert counts == [1, 1, 2]


def test_result_for_a_low_bound_does_not_hide_a_violation_at_a_higher_one(searches):
    answers = [check(COUNTER, within=f"1 node, count <= {bound}").answer for bound in (2, 3)]
    assert answers == ["holds within bounds", "violated"]


def test_unknown_result_is_not_stored(searches, tmp_path):
    (tmp_path / "flags.elect").write_text(SPEC)
    statuses = [run_cli("check", "flags.elect", "--depth", "1", cwd=tmp_path).returncode for _ in range(2)]
    assert (statuses, len(searches)) == ([3, 3], 2)


def test_other_compiler_options_do_not_reuse_a_result(searches, monkeypatch):
    check(COUNTER)
    monkeypatch.setenv("ONELEADER_CC", shlex.join((*find_compilers()[0], "-DOTHER")))
    check(COUNTER)
    assert len(searches) == 2


@pytest.mark.parametrize("package", reuse.TRUSTED_PACKAGES)
def test_other_version_of_a_dependency_does_not_reuse_a_result(searches, monkeypatch, package):
    monkeypatch.setattr(reuse, "_list_versions", reuse._list_versions.__wrapped__)
    check(COUNTER)
    version = metadata.version
    monkeypatch.setattr(metadata, "version", lambda name: "0" if name == package else version(name))
    check(COUNTER)
    assert len(searches) == 2


def test_other_code_does_not_reuse_a_result(searches, monkeypatch):
    check()
    monkeypatch.setattr(reuse, "build_id", lambda: "another version")
    check()
    assert len(searches) == 2


def test_code_digest_covers_the_parser_and_the_engines():
    assert {"grammar.lark", "typecheck.py", "search.c", "model.h", "rounds.py"} <= {
        path.name for path in reuse.list_sources().values()
    }


def test_nothing_is_stored_if_the_code_changed_after_its_import(searches, monkeypatch, tmp_path):
    monkeypatch.setattr(reuse, "IMPORT_TIME", 0.0)
    check()
    assert not list(tmp_path.iterdir())


def test_stored_result_is_not_reused_if_the_code_changed_after_its_import(searches, monkeypatch):
    check(COUNTER)
    monkeypatch.setattr(reuse, "IMPORT_TIME", 0.0)
    check(COUNTER)
    assert len(searches) == 2


def test_violation_does_not_read_the_source_files(searches, monkeypatch):
    """Only storing its run does, which comes after the verdict."""
    monkeypatch.setattr("oneleader.modelcheck.decide.known_runs.keep_run", lambda *_: None)
    monkeypatch.setattr(reuse, "list_sources", lambda: pytest.fail("the source files were listed"))
    assert check(COUNTER, within="1 node, count <= 3").answer == "violated"


def test_reuse_can_be_turned_off(searches, monkeypatch):
    check()
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "0")
    check()
    assert len(searches) == 2


def test_damaged_entry_is_ignored(searches, tmp_path):
    check()
    (entry,) = tmp_path.glob("*/*")
    entry.write_bytes(entry.read_bytes().replace(b"few_are_ready", b"few_are_red") + b" ")
    check()
    assert len(searches) == 2


def test_store_is_bounded(searches, tmp_path):
    store = earlier_runs.Store("small", max_entries=2)
    for key in "abc":
        store.save(key, key)
    store.save("long", "x" * (earlier_runs.MAX_ENTRY_BYTES + 1))
    assert (len(list(tmp_path.glob("*/*"))), store.load("long")) == (2, None)


def test_large_store_stays_near_its_bound(searches, tmp_path):
    store = earlier_runs.Store("large", max_entries=300)
    for number in range(400):
        store.save(str(number), "")
    assert 300 <= len(list(tmp_path.glob("*/*"))) <= 320


def test_search_with_a_time_limit_reuses_one_without_but_not_the_reverse(searches):
    counts = []
    for text, limits in ((SPEC, (None, 500)), (COUNTER, (500, None))):
        for seconds in limits:
            check(text, seconds=seconds)
        counts.append(len(searches))
    assert counts == [1, 3]


@pytest.mark.exhaustive_cases("prove")
@pytest.mark.parametrize("command", [("prove", "--sizes", "3"), ("generate", "--out", "package")], ids=lambda c: c[0])
def test_later_command_does_not_repeat_the_search_of_check(searches, tmp_path, command):
    (tmp_path / "vote.elect").write_text(ELECTION)
    assert run_cli("check", "vote.elect", cwd=tmp_path).returncode == 0
    (model,) = searches
    assert run_cli(command[0], "vote.elect", *command[1:], cwd=tmp_path).returncode == 0
    assert [other.caps for other in searches if other.sizes == model.sizes] == [model.caps]


def test_check_does_not_repeat_the_search_of_generate(searches, tmp_path):
    (tmp_path / "vote.elect").write_text(ELECTION)
    assert run_cli("generate", "vote.elect", "--out", "package", cwd=tmp_path).returncode == 0
    assert (count := len(searches)) > 0
    assert (run_cli("check", "vote.elect", cwd=tmp_path).returncode, len(searches)) == (0, count)


def test_generate_still_refuses_an_edit_after_check(searches, tmp_path):
    (tmp_path / "vote.elect").write_text(ELECTION)
    assert run_cli("check", "vote.elect", cwd=tmp_path).returncode == 0
    (tmp_path / "vote.elect").write_text(ELECTION.replace(" if not has_voted", ""))
    assert run_cli("generate", "vote.elect", "--out", "package", cwd=tmp_path).returncode == 1


def test_generate_takes_the_needed_inputs_from_check(searches):
    protocol = parse(SPEC.replace("action go", "input go()"))
    warn = partial(warn_about_requests, protocol, "spec", protocol.checks[0])
    with earlier_runs.disable_reuse():
        (expected,) = warn()
    checks.run_check(protocol, protocol.checks[0], build_default_options(ScheduleProver()), reuse=True)
    assert (warn(), len(searches)) == ([expected], 2)


def test_generate_searches_again_if_check_has_taken_actions(searches):
    protocol = parse(SPEC)
    checks.run_check(protocol, protocol.checks[0], build_default_options(ScheduleProver()), reuse=True)
    assert len(warn_about_requests(protocol, "spec", protocol.checks[0])) == 1


def test_recovery_proof_is_reused_only_with_the_same_assumptions(searches, monkeypatch):
    protocol = parse(SPEC + "reachable some_are_ready: ready\n")
    (model,) = checks.plan_models(protocol, protocol.checks[0], checks.Options())
    safety, claim, _ = protocol.properties
    prove = partial(reuse.recall_or_prove, ScheduleProver(), DEFAULT_RUN)
    answers = iter([False, True])
    monkeypatch.setattr(ScheduleProver, "__call__", lambda *_: next(answers, False))
    assert [prove(model, claim) for _ in range(3)] == [False, True, True]
    assert prove(replace(model, protocol=replace(protocol, properties=(safety, claim))), claim)
    assert not prove(replace(model, only=frozenset({claim.name})), claim)
    assert not prove(replace(model, sizes=(4,)), claim)
    assert not prove(model, claim, frozenset({"go"}))


@pytest.fixture
def scenarios(searches, monkeypatch):
    """Return the list of the fault scenarios that are searched, each with its size."""
    searched, search = [], NativeEngine.__call__

    def record(engine, protocol, sizes, scenario):
        searched.append((sizes, scenario))
        return search(engine, protocol, sizes, scenario)

    monkeypatch.setattr(NativeEngine, "__call__", record)
    return searched


def evaluate_scenarios(count, text=ELECTION, sizes=(3,), **limits):
    """Return the first results of a size, and whether a larger size is then ruled out."""
    protocol = parse(text)
    with (
        NativeEngine(protocol, protocol.checks[0].rows[0], **limits) as search,
        SampledTolerance(search.plain, search, DEFAULT_RUN) as sampled,
    ):
        stored = StoredTolerance(search, sampled, DEFAULT_RUN)
        results = [stored(protocol, sizes, case) for case in islice(iter_crash_scenarios(protocol, sizes), count)]
        return results, stored.is_too_large((9,))


def test_stored_scenarios_are_repeated_only_before_a_new_one(scenarios):
    assert evaluate_scenarios(2) == evaluate_scenarios(2)
    assert len(scenarios) == 2
    evaluate_scenarios(3)
    assert scenarios[2:-1] == scenarios[:2]


def test_scenario_that_was_only_tested_for_lack_of_memory_is_not_stored(scenarios):
    with patch("oneleader.modelcheck.fault_tolerance.compiled.explore_elections", side_effect=MemoryError):
        assert evaluate_scenarios(1)[0][0].answer.name != "UNKNOWN"
    evaluate_scenarios(1)
    assert len(scenarios) == 2


def test_stored_scenario_rules_out_larger_sizes(scenarios):
    assert [evaluate_scenarios(1, graph_states=limit)[1] for limit in (1, 1, 0)] == [True, True, False]
    assert len(scenarios) == 2


def test_scenario_with_other_inputs_is_searched(scenarios):
    changes = [
        {},
        {"sizes": (2,)},
        {"text": ELECTION.replace("token 1", "token 2")},
        {"memory_bytes": 2**28},
        *[{"seconds": 500}] * 2,
    ]
    for change in changes:
        evaluate_scenarios(1, **change)
    assert len(scenarios) == len(changes)


def test_report_reuses_the_scenarios_of_compare_but_its_verification_reuses_nothing(searches, scenarios, tmp_path):
    (spec := tmp_path / "vote.elect").write_text(ELECTION + "assume cluster_size: size(node) == 3\n")
    run_cli("compare", str(spec), "--trials", "10", cwd=tmp_path)
    # Worker processes search the scenarios of `compare`, so only the store shows them.
    assert any((tmp_path / SCENARIOS.name).iterdir())
    scenarios.clear()
    assert run_cli("report", str(spec), "--out", "report.html", cwd=tmp_path).returncode == 0
    assert not scenarios
    searches.clear()
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0
    assert scenarios
    assert searches
    assert earlier_runs.is_reuse_enabled()
