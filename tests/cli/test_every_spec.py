"""Run every command on every built-in spec at a small size. Each must give a verdict or a clear refusal."""

import re
import shlex

import pytest

from oneleader.cli.main import app
from oneleader.cli.reporting import report
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.sizing.compare import proofs
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

COMMAND_LINES = [
    "show {spec}",
    "fmt --check {spec}",
    "specs {name}",
    "check {spec} --trace trace.json --total-time 20",
    "replay {spec} trace.json",
    "explore {spec} trace.json --save run.html",
    "bmc {spec} --depth 1 --time 5",
    "prove {spec} --sizes 2,any --no-search --time 100ms --search-time 100ms --out certificate",
    "prove {spec} --sizes 1 --time 100ms --search-time 1",
    "recheck certificate {spec} --time 1",
    "mutate {spec} --time 1 --jobs 1",
    "diff {spec} {spec} --time 1",
    "refines {spec} --core {spec} --sizes 1 --time 1",
    "upgrade {spec} {spec} --time 1 --no-back",
    "graph {spec} --limit 50",
    "export {spec} --to tla",
    "export {spec} --to murphi",
    "export {spec} --to lean",
    "generate {spec} --out package --with-deployment deployment",
    "bundle {spec} --out wheels",
    "simulate {spec} --runs 1 --seconds 1 --jobs 1",
    "compare {spec} --nodes 2 --trials 1 --samples 2 --time 1 --jobs 1",
    "tune {spec} --loss 0 --pauses none --start 50ms --spread 50ms --heartbeat 20ms --jobs 1",
    "demo {spec} --plain --seconds 100ms",
    "report {spec}",
]
WITHOUT_A_SPEC = {"lease", "fence", "new", "lsp", "completion"}
WITH_A_CLUSTER = {"run", "try", "validate-trace"}
"""These commands need a configuration, a server or recorded traces for each spec. They have their own tests."""


def shrink(name):
    """Return a built-in spec whose only check has at most two processes of each kind, and the smallest bounds."""
    protocol = load(list_builtin_specs()[name])[0]
    row = protocol.checks[0].rows[0]
    parts = [f"{min(size, 2)} {kind.name}" for kind, size in zip(protocol.kinds, row.sizes[0], strict=True)]
    parts += [f"{bound.variable} <= {min(bound.limit, 1)}" for bound in row.bounds]
    parts += ["channel <= 1"] if row.channel is not None else []
    text = re.sub(r"(?m)^check .*\n(?:[ \t]+.*\n)*", "", protocol.source.text)
    return f"{text}\ncheck small: {', '.join(parts)}\n"


def test_every_command_is_covered():
    assert {line.split()[0] for line in COMMAND_LINES} | WITHOUT_A_SPEC | WITH_A_CLUSTER == set(app.commands)


@pytest.mark.gate_cases("lock_without_fence")
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize("name", list_builtin_specs())
def test_command_gives_a_verdict_or_a_clear_refusal(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    brief = ProofOptions((2, None), seconds=0.1, search_seconds=0.5, search_cpu_seconds=0.5)
    monkeypatch.setattr(proofs, "COMPARISON_PROOF_SECONDS", 0.5)
    spec = tmp_path / f"{name}.elect"
    spec.write_text(shrink(name), encoding="utf-8")
    load(spec)
    for line in COMMAND_LINES:
        command = line.format(spec=spec.name, name=name)
        monkeypatch.setattr(report, "DEFAULT_OPTIONS", brief.start_clock())
        result = run_cli(*shlex.split(command))
        assert result.returncode in (0, 1, 2, 3), command
        assert "Usage:" not in result.stderr, command
        assert result.returncode == 0 or result.output.strip(), command
