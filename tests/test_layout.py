"""The repository's layout and its import rules."""

import shutil
import subprocess
import sys

import pytest

from oneleader import CORE_PACKAGES
from tests.golden import assert_golden
from tests.paths import ROOT

pytestmark = pytest.mark.slow

COPIES = {
    "editors/vscode/LICENSE": "LICENSE",
    "editors/vscode/elect.tmLanguage.json": "spec/elect.tmLanguage.json",
}
"""Files that are copies, because symlinks do not survive every archive and checkout."""


@pytest.mark.parametrize(("copy", "original"), COPIES.items())
def test_copy_equals_its_original(copy, original):
    assert_golden(ROOT / copy, (ROOT / original).read_text(encoding="utf-8"))


@pytest.mark.skipif(not (ROOT / ".git").exists() or shutil.which("git") is None, reason="needs a git clone")
def test_no_symlink_is_committed():
    index = subprocess.check_output(["git", "ls-files", "--stage"], cwd=ROOT, text=True)
    assert [line for line in index.splitlines() if line.startswith("120000")] == []


def test_every_source_directory_is_a_package():
    """import-linter skips a directory without `__init__.py`."""
    directories = {path.parent for package in (*CORE_PACKAGES, "oneleader") for path in (ROOT / package).rglob("*.py")}
    assert [directory for directory in directories if not (directory / "__init__.py").exists()] == []


FORBIDDEN_IMPORTS = (
    ("modelcheck/search/schedule/checks.py", "oneleader.cli.output.console"),
    ("modelcheck/semantics/model.py", "oneleader.modelcheck.search.schedule.checks"),
    ("addons/export/tla/module.py", "oneleader.runtime.node.api"),
    ("api/checking.py", "oneleader.addons.diff.search"),
    ("modelcheck/search/safety/engines.py", "oneleader.modelcheck.search.schedule.plan"),
    ("modelcheck/source_check/text/expressions.py", "oneleader.spec.protocol"),
    ("modelcheck/proof/trusted/encode/logic.py", "oneleader.modelcheck.proof.invariants.common.atom"),
    ("modelcheck/proof/trusted/certificate/recheck.py", "oneleader.modelcheck.render.proof.wording"),
    ("modelcheck/render/proof/recheck_text.py", "oneleader.modelcheck.proof.search.attempts"),
    ("modelcheck/proof/prove.py", "oneleader.modelcheck.decide.search_plans"),
    ("modelcheck/upgrades/check.py", "oneleader.modelcheck.render.summary"),
    ("sizing/compare/safety.py", "oneleader.modelcheck.search.schedule.runner"),
    ("modelcheck/source_check/compare.py", "oneleader.spec.typechecking.flatten"),
)


def test_import_contracts_reject_forbidden_imports(tmp_path):
    ignored = shutil.ignore_patterns("__pycache__")
    shutil.copytree(ROOT / "oneleader", tmp_path / "oneleader", symlinks=True, ignore=ignored)
    for package in CORE_PACKAGES:
        (tmp_path / "oneleader" / package).unlink(missing_ok=True)
        shutil.copytree(ROOT / package, tmp_path / "oneleader" / package, ignore=ignored)
    shutil.copy(ROOT / ".importlinter", tmp_path)
    for importer, imported in FORBIDDEN_IMPORTS:
        with (tmp_path / "oneleader" / importer).open("a", encoding="utf-8") as file:
            file.write(f"import {imported}\n")
    command = [sys.executable, "-c", "from importlinter.cli import lint_imports_command as lint; lint()", "--no-cache"]
    run = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert run.returncode == 1, run.stdout
    for importer, imported in FORBIDDEN_IMPORTS:
        assert f"{importer.removesuffix('.py').replace('/', '.')} -> {imported}" in " ".join(run.stdout.split())


def test_recheck_loads_no_search():
    program = "import sys, oneleader.cli.proving.recheck; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True).split()
    assert "oneleader.modelcheck.proof.trusted.certificate.recheck" in loaded
    searches = "oneleader.modelcheck.proof.search", "oneleader.modelcheck.proof.invariants"
    assert [name for name in loaded if name.startswith(searches)] == []
