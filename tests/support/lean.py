"""Runs Lean on exported theories."""

import re
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from tests.support.records import ToolResult, recall, strip_root


@dataclass(frozen=True)
class LeanResult(ToolResult):
    """Whether Lean accepts a file, the axioms that its last theorem rests on, and where there are errors."""

    accepted: bool
    axioms: tuple[str, ...]
    errors: tuple[str, ...]


def run_lean(text: str) -> LeanResult:
    """Check a theory, unless the result is recorded."""
    text = strip_root(text)
    return recall(LeanResult, [_read_version(), text], lambda: _check(text))


@cache
def _read_version() -> str:
    """Return the version without the platform, which does not affect what Lean accepts."""
    return re.search(r"version ([^,]+)", subprocess.check_output(["lean", "--version"], text=True))[1]


def _check(text: str) -> LeanResult:
    with tempfile.TemporaryDirectory(prefix="lean-") as folder:
        path = Path(folder) / "theory.lean"
        path.write_text(text, encoding="utf-8")
        done = subprocess.run(["lean", str(path)], capture_output=True, text=True, check=False)
    axioms = re.search(r"depends on axioms: \[(.*?)\]", done.stdout, re.DOTALL)
    errors = tuple(re.findall(r"^\S*?:(\d+:\d+: error.*)$", done.stdout, re.MULTILINE))
    output = done.stdout + done.stderr
    assert done.returncode == (1 if errors else 0), f"Lean crashed with status {done.returncode}:\n{output[-4000:]}"
    names = sorted(name.strip() for name in axioms[1].split(",")) if axioms else ()
    return LeanResult(done.returncode == 0, tuple(names), errors, output=output)
