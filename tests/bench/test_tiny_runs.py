"""Every benchmark runs to its end at a tiny size."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from bench.checker import disk, explorer, reduction
from bench.soundness import mistakes
from bench.support.tables import HEADLINES, RESULTS
from oneleader import __version__
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load
from tests.bench.test_regressions import needs_clone
from tests.bench.tiny import RUNS, SAVED
from tests.compiler import needs_compiler
from tests.paths import PYTHONPATH, ROOT

pytestmark = pytest.mark.slow

COMMANDS = sorted(
    ".".join(path.relative_to(ROOT / "bench").with_suffix("").parts)
    for pattern in ("*.py", "*/*.py")
    for path in (ROOT / "bench").glob(pattern)
    if "__main__" in path.read_text("utf-8")
)
SUBPROCESSES = {"checker.search": "checker.explorer", "prover.proof_parts": "prover.proofs"}
"""Modules that are not benchmarks, each with a benchmark that runs it as a child process."""
HELPERS = ("readme", "support.lease_service")
"""Commands that measure nothing."""
BENCHMARKS = [name for name in COMMANDS if name not in (*SUBPROCESSES, *HELPERS)]
TIMEOUT_SECONDS = 600

needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
REQUIREMENTS = {
    "nodes.broken_links": [pytest.mark.external("network-tools")],
    "checker.cluster": [needs_linux, pytest.mark.external("ray")],
    "nodes.inputs": [needs_linux],
    "nodes.locks": [needs_linux, pytest.mark.external("redis", "postgresql")],
    "checker.peers": [pytest.mark.external("spin")],
    "soundness.regressions": [needs_clone],
    "nodes.slow_disks": [needs_linux, pytest.mark.external("strace")],
}


def can_break_links() -> bool:
    """Return whether this process may create network namespaces and firewall rules."""
    return (
        subprocess.run(["unshare", "--net", "nft", "list", "tables"], capture_output=True, check=False).returncode == 0
    )


def run_module(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", *arguments],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": PYTHONPATH},
        capture_output=True,
        text=True,
        check=False,
        timeout=TIMEOUT_SECONDS,
    )


def read_recorded_figures() -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in (*RESULTS.iterdir(), *HEADLINES.parent.glob("*.md"))}


def test_every_benchmark_has_a_tiny_run() -> None:
    assert sorted(RUNS) == BENCHMARKS
    assert {*SUBPROCESSES, *HELPERS} <= set(COMMANDS)
    assert set(SUBPROCESSES.values()) <= set(RUNS)


@pytest.mark.gate_cases(
    "checker.cluster",
    "checker.peers",
    "checker.tables",
    "nodes.broken_links",
    "nodes.locks",
    "nodes.slow_disks",
    "simulator.intervals",
)
@needs_compiler
@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=REQUIREMENTS.get(name, ())) for name in BENCHMARKS],
)
def test_benchmark_runs_at_a_tiny_size(name: str, tmp_path: Path) -> None:
    if name == "nodes.broken_links" and not can_break_links():
        pytest.skip("needs the privilege to create network namespaces")
    run, recorded = RUNS[name], read_recorded_figures()
    measured = run_module("tests.bench.tiny", name, str(tmp_path))
    assert measured.returncode in ((0, 1) if run.has_goals else (0,)), measured.stderr
    # An uncaught exception also exits with 1, but every benchmark prints its results last.
    assert measured.stdout, measured.stderr
    assert run.expected_output in measured.stdout
    if run.saves:
        shown = run_module("tests.bench.tiny", name, str(tmp_path), "--shown", str(tmp_path / SAVED))
        assert (shown.returncode, shown.stdout) == (measured.returncode, measured.stdout), shown.stderr
    assert read_recorded_figures() == recorded


def test_explorer_labels_measurements_with_the_package_version() -> None:
    assert explorer.run_command(["--help"], "help", {}, 0).version == __version__


def test_full_size_rows_match_their_specs() -> None:
    """The tiny runs replace these rows, so they would not notice a renamed spec or variable."""
    rows = [(ROOT / task.spec, task.within) for task in disk.MODELS.values()]
    rows += [(list_builtin_specs()[name], row) for name, row in reduction.ROWS.values()]
    rows += [(list_builtin_specs()[name], row) for name, (row, _) in mistakes.WITHOUT_PAUSE.items()]
    protocols = {path: load(path)[0] for path in {path for path, _ in rows}}
    for path, row in rows:
        assert check_from(row, protocols[path], "--within").rows
