"""The environment is described in one place, and every back end rejects a fault that has no description."""

import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

import oneleader
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.modelcheck.semantics.model import Model, StepKind
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec import environment
from oneleader.spec.environment import UnknownFaultError, is_covered, step_of
from oneleader.spec.protocol import Fault, FaultKind
from tests.exported import LOCKS, model_of
from tests.support.commands import cli_command

PACKAGE = Path(oneleader.__file__).parent


@pytest.mark.parametrize("kind", FaultKind)
def test_each_fault_is_a_step_subsumed_or_clock_drift(kind: FaultKind) -> None:
    assert is_covered(kind, timed=False) == (step_of(kind, timed=False) is None)
    assert is_covered(kind, timed=True) == (kind is FaultKind.CUT)
    assert (step_of(kind, timed=True) is None) == (kind in (FaultKind.DRIFT, FaultKind.CUT))


def test_environment_step_names_match_step_kinds() -> None:
    rows = environment.ProcessStep, environment.NetworkStep, environment.MessageStep
    steps = [step for step in (*vars(environment).values(), *environment.FAULTS.values()) if isinstance(step, rows)]
    own = {StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT, StepKind.TICK}
    assert {StepKind(step.name) for step in steps} == set(StepKind) - own


def _units(model: Model) -> object:
    setting = Setting(model.protocol, model.sizes, model.network, model.faults)
    return encode_steps(setting, base_view(setting))


READERS: dict[str, Callable[[Model], object]] = {
    "the reference semantics": take_initial_step,
    "the explorer": lambda model: emit(model, Reductions()),
    "proofs": _units,
    "TLA+": lambda model: export_tla(model),
    "Murphi": lambda model: export_murphi(model),
    "verdicts": describe_model_faults,
}


@pytest.mark.parametrize("reader", READERS)
@pytest.mark.parametrize("up_to", [None, 1])
def test_unknown_fault_kind_is_rejected(reader: str, up_to: int | None) -> None:
    corruption = object.__new__(FaultKind)
    corruption._name_, corruption._value_ = "CORRUPTION", "corruption"
    model = model_of(LOCKS.replace("DISK", "1"))
    with pytest.raises(UnknownFaultError, match="`corruption`"):
        READERS[reader](replace(model, faults=(Fault(corruption, up_to),)))


@pytest.mark.exhaustive_cases("prove")
@pytest.mark.parametrize("command", ["check", "prove"])
def test_commands_give_no_verdict_for_unimplemented_fault(command: str, tmp_path: Path) -> None:
    """The language gets the word, and nothing else is changed."""
    for path in PACKAGE.iterdir():
        if path.name != "spec" and path.name != "__pycache__":
            (tmp_path / "oneleader").mkdir(exist_ok=True)
            (tmp_path / "oneleader" / path.name).symlink_to(path.resolve())
    shutil.copytree(PACKAGE / "spec", tmp_path / "oneleader" / "spec")
    language = tmp_path / "oneleader" / "spec" / "protocol.py"
    text = language.read_text(encoding="utf-8")
    known = '    DRIFT = "drift"\n'
    assert text.count(known) == 1
    language.write_text(text.replace(known, f'{known}    CORRUPTION = "corruption"\n'), encoding="utf-8")
    spec = tmp_path / "oneleader" / "spec" / "protocols" / "ring.elect"
    done = subprocess.run(
        cli_command(command, str(spec), "--faults", "corruption"),
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 2, done.stderr
    assert "there is no fault `corruption`" in done.stderr
    assert "proved" not in done.stdout and "holds" not in done.stdout and "covered" not in done.stdout
