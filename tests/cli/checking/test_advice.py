"""The advice with which `check` and `prove` qualify a verdict that could mislead."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.result import RecoveryGap
from oneleader.modelcheck.render.proof.as_text import describe_proof
from tests.compiler import needs_compiler
from tests.support.commands import VIOLATED, run_cli

pytestmark = pytest.mark.slow

ALARM = """protocol alarm
process node:
    rung: bool = false
    timer bell: 2500 ms
timed: tick {tick}
on start: reset bell
on timeout bell: rung := true
safety silent: forall n in node: not n.rung
check quick: 1 node
"""
NOT_INDUCTIVE = """protocol flags
process node:
    ready: bool = false
    fired: bool = false
action fire if ready: fired := true
safety calm: forall n in node: not n.fired
"""
IDLE = """protocol idle
process node:
    leads: bool = false
{step}: leads := false
leader if leads with token 1
"""


@pytest.mark.parametrize("command", ["check", "prove"])
@pytest.mark.parametrize(("tick", "is_rounded"), [("1 s", True), ("500 ms", False)])
def test_violation_mentions_the_tick_only_if_a_timer_was_rounded(
    tmp_path: Path, command: str, tick: str, is_rounded: bool
) -> None:
    spec = tmp_path / "alarm.elect"
    spec.write_text(ALARM.format(tick=tick), encoding="utf-8")
    result = run_cli(command, spec)
    assert result.returncode == VIOLATED
    assert ("`tick`" in result.stdout) == is_rounded


@pytest.mark.parametrize("has_compiler", [pytest.param(True, marks=needs_compiler), False])
def test_undecided_proof_warns_about_a_missing_compiler(monkeypatch: pytest.MonkeyPatch, has_compiler: bool) -> None:
    if not has_compiler:
        monkeypatch.setenv("ONELEADER_CC", "no-such-compiler")
    result = api.prove(api.parse(NOT_INDUCTIVE), sizes=[1], search=False)
    assert result.answer == "unknown"
    assert ["ONELEADER_CC" in warning for warning in result.warnings] == ([] if has_compiler else [True])


@pytest.mark.parametrize("step", ["action rest", "input rest()"])
def test_unproved_recovery_mentions_inputs_only_if_the_spec_has_one(step: str) -> None:
    proof = api.prove(api.parse(IDLE.format(step=step)), sizes=[2], recovery_seconds=0.001).proof
    lines = describe_proof(replace(proof, recovery_gap=RecoveryGap.NO_SCHEDULE), None, 0.0, ())
    assert any("`input`" in line for line in lines) == step.startswith("input")


def test_unproved_recovery_points_to_the_property_that_the_spec_already_has() -> None:
    text = IDLE.format(step="action rest") + "recovers elects with a quorum: exists n in node: n.leads\n"
    proof = api.prove(api.parse(text), sizes=[2], recovery_seconds=0.001).proof
    output = " ".join(
        " ".join(describe_proof(replace(proof, recovery_gap=RecoveryGap.NO_SCHEDULE), None, 0.0, ())).split()
    )
    assert ("-p elects" in output, "recovers NAME" in output) == (True, False)
