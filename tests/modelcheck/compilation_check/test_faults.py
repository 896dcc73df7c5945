"""A fault in the model checker gives no verdict, and the report names the option that avoids it."""

import shlex
from dataclasses import fields

import pytest

from bench.soundness import verdict_checks
from oneleader import api
from oneleader.modelcheck.analysis import abstraction
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.compilation_check.report import OPTIONS
from tests.golden import assert_golden
from tests.modelcheck.compilation_check.faults_support import FAULTS, GENERATOR, SPECS, Fault, plant
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

IN_THE_GATE = {
    "inferred-bound-too-low",
    "initial-state",
    "property-not-evaluated",
    "sum-of-constants",
    "wrong-label",
    "survivors-left-out",
}


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(fault, id=name, marks=() if fault.reduction or name in IN_THE_GATE else pytest.mark.exhaustive)
        for name, fault in FAULTS.items()
    ],
)
def test_fault_gives_no_verdict(fault):
    with plant(fault):
        result = run_cli("check", *shlex.split(fault.arguments), "--jobs", "1", cwd=SPECS)
    assert result.returncode == 3
    assert fault.reported in result.stderr


@pytest.mark.parametrize(
    ("name", "option"), [("others_invisible", "--without partial-order"), ("sum_keeps_order", "--given")]
)
def test_fault_that_needs_a_rare_combination_gives_no_verdict(name, option):
    fault = verdict_checks.read_faults()[name]
    with plant(Fault(fault.edit.module, fault.edit.old, fault.edit.new, "")):
        result = run_cli(*fault.command.split(), "--jobs", "1", cwd=verdict_checks.SPECS)
    assert result.returncode == 3
    assert option in result.stderr


def test_every_reduction_has_a_fault_that_is_caught():
    # The first two only describe analyses. Hash compaction changes the table, and its verdict states the risk.
    reductions = {item.name for item in fields(Reductions)} - {"left_out", "has_abandoned_messages", "fingerprints"}
    abstractions = {value for name, value in vars(abstraction).items() if name.isupper() and isinstance(value, str)}
    assert reductions == set(OPTIONS)
    assert reductions | abstractions - {abstraction.FAILURE} == {fault.reduction for fault in FAULTS.values()} - {""}


def test_named_option_finds_the_violation():
    fault = FAULTS["dead-message-after-restart"]
    with plant(fault):
        assert_golden(SPECS.with_name("golden") / "report.txt", run_cli("check", fault.arguments, cwd=SPECS).stderr)
        assert run_cli("check", fault.arguments, *fault.reported.split(), cwd=SPECS).returncode == 1


@pytest.mark.parametrize(
    "options", [("--jobs", "1"), ("--jobs", "2"), ("--resume", "saved"), ("--disk", ".")], ids=" ".join
)
def test_unconfirmed_result_is_not_stored(options, tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setattr("oneleader.modelcheck.base.store.earlier_runs.cache_directory", lambda: tmp_path)
    with plant(FAULTS["property-not-evaluated"]):
        assert [run_cli("check", SPECS / "chain.elect", *options, cwd=tmp_path).returncode for _ in range(2)] == [3, 3]


def test_api_raises():
    with plant(FAULTS["property-not-evaluated"]), pytest.raises(api.TranslationError):
        api.check(api.load(SPECS / "chain.elect"))


def test_compare_checks_its_scenarios():
    old_leader_counts = Fault(GENERATOR + "goals", '(f"!({least})", f', '(f"!({later})", f', "")
    with plant(old_leader_counts):
        result = run_cli("compare", "ring", "--nodes", "3", "--jobs", "1")
    assert result.returncode == 3
    assert "the compiled model" in result.stderr
