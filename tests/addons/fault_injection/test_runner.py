"""A failing scenario is shrunk, and is reported with the command that reproduces it."""

import asyncio
from dataclasses import replace

import pytest

from oneleader.addons.fault_injection import runner
from oneleader.addons.fault_injection.activity import Judgement, Period
from oneleader.addons.fault_injection.as_text import describe_trial, summarize_trials
from oneleader.addons.fault_injection.faults import FaultKind, Schedule, SkipReason, read
from oneleader.addons.fault_injection.monitor import Program
from oneleader.addons.fault_injection.proxies import ExternalServer, ServerAddress
from oneleader.addons.fault_injection.runner import ScenarioRunner
from oneleader.addons.fault_injection.schedules import OF_CONNECTIONS, OF_LEASES
from oneleader.addons.fault_injection.trial import TrialResult
from tests.support.commands import run_cli

PROGRAM = Program(("./mine", "{server}"), 3, None, 60, ExternalServer(ServerAddress("::1", 2379), 2.5))


def result(schedule: Schedule, *, wrong: bool) -> TrialResult:
    two = (Period(1, 2),) if wrong else ()
    return TrialResult(schedule, 2.5, Judgement((), two, (), 10, False, False), (), ())


def test_shrink_finds_minimal_failing_scenario(monkeypatch: pytest.MonkeyPatch) -> None:
    async def tried(_: Program, schedule: Schedule) -> TrialResult:
        cut_off = [fault.duration for fault in schedule.faults if fault.kind is FaultKind.SILENT]
        return result(schedule, wrong=any(lasts >= 1 for lasts in cut_off))

    monkeypatch.setattr(runner, "run_trial", tried)
    whole = result(read("busy@0-1,cut-off@1-5,crashed@2:other", OF_LEASES), wrong=True)
    found = asyncio.run(ScenarioRunner(PROGRAM, 1, lambda _: None).shrink(whole, OF_LEASES))
    assert found.schedule.name == "cut-off@0-1"


def test_summary_shows_failure_count_and_rerun_command() -> None:
    one, other = read("reset@0", OF_CONNECTIONS), read("paused@0-2", OF_CONNECTIONS)
    all_tried = [result(one, wrong=True), result(one, wrong=False), result(other, wrong=True)]
    assert list(summarize_trials(all_tried)) == [
        "scenarios without process pauses: 1 of 2 failed: reset@0 (1 of 2)",
        "scenarios with process pauses: 1 of 1 failed: paused@0-2",
    ]
    again = (
        "  reproduce with: oneleader try 'tcp://[::1]:2379' --schedule reset@0 --lease 2.5s --copies 3 "
        "-- ./mine '{server}'"
    )
    assert again in describe_trial(all_tried[0], PROGRAM, ascii_only=True)
    assert again not in describe_trial(all_tried[1], PROGRAM, ascii_only=True)


def test_skipped_scenario_does_not_count_as_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    async def tried(_: Program, schedule: Schedule) -> TrialResult:
        return replace(
            result(schedule, wrong=False), skip_reason=SkipReason.UNDECIDED if schedule.is_computed else None
        )

    monkeypatch.setattr(runner, "run_trial", tried)
    for others, said in (([], ""), (["--schedule", "calm"], "scenarios without process pauses: 0 of 1 failed\n")):
        found = run_cli("try", "kubernetes", "--schedule", "counterexample", *others, "--", "true")
        assert found.returncode == 3
        assert "\n  skipped\n" in found.output
        assert found.output.endswith(f"\n\n{said}skipped: counterexample\n")
