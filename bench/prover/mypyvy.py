"""Run mypyvy (https://github.com/wilcoxjay/mypyvy), the baseline for the proof benchmarks.

mypyvy is not packaged, so it runs from a clone, with the current Python and the same Z3 that Oneleader uses. `--mypyvy`
or the environment variable MYPYVY gives the path of the clone.
"""

import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from bench.support.measure import FinishedProcess, run_process

PATH_VARIABLE = "MYPYVY"
SUCCESS = {"updr": "updr found inductive invariant!", "verify": "all ok!"}
"""The last line that each mode prints on success."""
NO_UNIVERSAL_INVARIANT = "updr found abstract counterexample!"
"""The line that `updr` prints if no universally quantified invariant suffices. It searches for no other kind."""


class PeerMissingError(Exception):
    """mypyvy is not available."""


class PeerError(Exception):
    """mypyvy gave an unexpected result."""


@dataclass(frozen=True)
class Mypyvy:
    """A clone that can be run."""

    folder: Path
    version: str
    """The commit of the clone, because mypyvy has no releases."""


def open_clone(place: str | None) -> Mypyvy:
    """Return the clone at `place` after checking that it runs. Raises PeerMissingError otherwise."""
    if not place:
        raise PeerMissingError(f"no clone was specified (pass --mypyvy PATH or set {PATH_VARIABLE})")
    folder = Path(place).resolve()
    if not (folder / "src" / "mypyvy.py").is_file():
        raise PeerMissingError(f"{place} does not contain src/mypyvy.py")
    process = run_process([sys.executable, "src/mypyvy.py", "typecheck", "examples/lockserv.pyv"], folder, seconds=60)
    if process.exit_status != 0:
        raise PeerMissingError(f"it failed to start: {(process.output.strip().splitlines() or ['no output'])[-1]}")
    return Mypyvy(folder, _describe_commit(folder))


def _describe_commit(folder: Path) -> str:
    try:
        process = subprocess.run(
            ["git", "-C", str(folder), "log", "-1", "--format=%h %cs"], capture_output=True, text=True, check=False
        )
    except FileNotFoundError:
        return "unknown"
    return process.stdout.strip() or "unknown"


def run_mypyvy(mypyvy: Mypyvy, mode: str, file: str, seconds: float) -> tuple[str, FinishedProcess]:
    """Run mypyvy on a file, whose path is absolute or relative to the clone, and return its answer and the process.

    Raises PeerError if the result is unexpected.
    """
    done = run_process([sys.executable, "src/mypyvy.py", mode, file], mypyvy.folder, seconds=seconds)
    return classify_run(mode, file, done, seconds), done


def classify_run(mode: str, file: str, done: FinishedProcess, seconds: float) -> str:
    """Classify a run as proved, timed out or in need of `exists`. Raises PeerError for any other result."""
    if done.exit_status < 0 and done.wall_seconds >= seconds:
        return f"none in {seconds:g} s"
    if mode == "updr" and NO_UNIVERSAL_INVARIANT in done.output.splitlines():
        return "needs `exists`"
    if done.exit_status != 0 or not re.search(rf"^{re.escape(SUCCESS[mode])}$", done.output, re.MULTILINE):
        raise PeerError(f"mypyvy {mode} {file}: status {done.exit_status}\n{done.output[-2000:]}")
    return "proved"
