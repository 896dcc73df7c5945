"""Plant faults, and count those that the default test suites catch.

    python -m bench.soundness.regressions [FAULT ...] [--save FILE] [--document]

Each fault in `regressions.toml` is applied to its own copy of the repository, in which the tests of its area then run.
"""

import argparse
import re
import shutil
import site
import subprocess
import sys
import sysconfig
import tempfile
import venv
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from enum import StrEnum
from pathlib import Path

import msgspec

from bench.support import saved
from bench.support.measure import ROOT, FinishedProcess, run_process
from bench.support.tables import document, markdown_table
from oneleader import CORE_PACKAGES

COMMAND = "python -m bench.soundness.regressions"
FAULTS = ROOT / "bench/soundness/regressions.toml"
TESTS_FAILED = 1
"""The exit status of pytest after a failure, which with `-x` includes a collection error."""


class Edit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A replacement of text in a file, whose path is relative to the repository."""

    file: str
    old: str
    new: str


class Fault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A fault with the tests that cover its area."""

    description: str
    tests: tuple[str, ...]
    edits: tuple[Edit, ...]


class Result(StrEnum):
    """Which suites catch a fault."""

    CAUGHT = "caught"
    ONLY_EXHAUSTIVE = "only exhaustive"
    MISSED = "missed"
    INCONCLUSIVE = "inconclusive"


SUITES = {Result.CAUGHT: (), Result.ONLY_EXHAUSTIVE: ("--exhaustive", "--hypothesis-profile", "thorough")}
"""The options of each run in order, under the result that a failing test gives."""


class RegressionResult(msgspec.Struct, frozen=True):
    """The result for the fault `name`. `detail` is the first test that failed, or why the run was inconclusive."""

    name: str
    result: Result
    detail: str = ""


# Building a mutant ---------------------------------------------------------------------------------------------------


def read_faults() -> dict[str, Fault]:
    return msgspec.toml.decode(FAULTS.read_bytes(), type=dict[str, Fault])


def edit_sources(edits: Sequence[Edit]) -> dict[str, str]:
    """Return the faulty text of each file that the edits change.

    Raises:
        ValueError: The text to replace does not occur exactly once.
    """
    sources = {edit.file: (ROOT / edit.file).read_text(encoding="utf-8") for edit in edits}
    for edit in edits:
        if (count := sources[edit.file].count(edit.old)) != 1:
            raise ValueError(f"{edit.old!r} occurs {count} times in {edit.file}")
        sources[edit.file] = sources[edit.file].replace(edit.old, edit.new)
    return sources


@contextmanager
def copy_repository(sources: Mapping[str, str]) -> Iterator[Path]:
    """Yield a temporary copy of the tracked files with its own `.venv`, in which `sources` replace some files."""
    tracked = subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT, text=True).split("\0")
    with tempfile.TemporaryDirectory(prefix="regressions-") as directory:
        copy = Path(directory).resolve()
        for name in tracked:
            if (ROOT / name).is_file():
                (copy / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, copy / name)
        for name, text in sources.items():
            (copy / name).write_text(text, encoding="utf-8")
        for package in CORE_PACKAGES:
            (copy / "oneleader" / package).symlink_to(f"../{package}")
        _create_environment(copy)
        yield copy


def _create_environment(copy: Path) -> None:
    """Create a virtual environment that imports Oneleader from `copy`, and its dependencies from this environment.

    PYTHONPATH would not do, because some tests replace it for a child process, which would then import this checkout.
    """
    venv.create(copy / ".venv", symlinks=True)
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(copy / ".venv")}))
    # Python ignores the `.pth` files in these directories, including the one that names this checkout.
    (packages / "copy.pth").write_text("\n".join((str(copy), *site.getsitepackages(), "")), encoding="utf-8")


# Measuring -----------------------------------------------------------------------------------------------------------


def run_pytest(copy: Path, arguments: Sequence[str]) -> tuple[FinishedProcess, str | None]:
    """Run pytest in a copy with empty caches, and return the process and the first test that failed, if any."""
    with tempfile.TemporaryDirectory(prefix="regressions-cache-") as cache:
        environment = dict.fromkeys(("PYTHONPATH", "PYTEST_ADDOPTS", "UPDATE_GOLDEN"), "")
        environment |= dict.fromkeys(("ONELEADER_CACHE", "XDG_CACHE_HOME", "HYPOTHESIS_STORAGE_DIRECTORY"), cache)
        options = ("-x", "-q", "--color=no", "-m", "not external", "-o", f"cache_dir={cache}/pytest")
        process = run_process([str(copy / ".venv/bin/python"), "-m", "pytest", *options, *arguments], copy, environment)
        # Unlike the summary that pytest prints, this file delimits IDs that contain spaces.
        record = Path(cache, "pytest/v/cache/lastfailed")
        failed = msgspec.json.decode(record.read_bytes(), type=dict[str, bool]) if record.exists() else {}
    tests = [name for name in failed if "::" in name]  # A collection error is recorded under its module.
    return process, tests[0] if tests and process.exit_status == TESTS_FAILED else None


def passes_without_fault(test: str, options: Sequence[str]) -> bool:
    with copy_repository({}) as copy:
        process, _ = run_pytest(copy, [*options, test])
    # A skipped test also gives status 0.
    return process.exit_status == 0 and re.search(r"^1 passed", process.output, re.MULTILINE) is not None


def measure(name: str, fault: Fault) -> RegressionResult:
    """Run the default suites on a mutant, and the exhaustive ones if those pass."""
    with copy_repository(edit_sources(fault.edits)) as copy:
        for result, options in SUITES.items():
            process, test = run_pytest(copy, [*options, *fault.tests])
            if process.exit_status == 0:
                continue
            if test is not None and passes_without_fault(test, options):
                return RegressionResult(name, result, test)
            print(process.output, file=sys.stderr)
            if test is None:
                return RegressionResult(
                    name, Result.INCONCLUSIVE, f"no test failed, but the status was {process.exit_status}"
                )
            return RegressionResult(name, Result.INCONCLUSIVE, f"{test} does not pass without the fault")
    return RegressionResult(name, Result.MISSED)


def format_tables(outcomes: Sequence[RegressionResult], faults: Mapping[str, Fault]) -> str:
    """Format the totals, and then a row for each fault."""

    def format_detail(outcome: RegressionResult) -> str:
        # The ID of a case can be a whole spec, so only the saved results have it.
        return f"`{outcome.detail.partition('[')[0]}`" if outcome.result in SUITES else outcome.detail

    totals = [(result.value, str(sum(outcome.result is result for outcome in outcomes))) for result in Result]
    rows = [(f"`{item.name}`", item.result.value, format_detail(item)) for item in outcomes]
    titles = ("fault", "result", "first test that failed")
    return f"{markdown_table(('result', 'faults'), totals)}\n{markdown_table(titles, rows)}"


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the tables. Return 1 unless every fault is caught."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("faults", nargs="*", metavar="FAULT", help="the faults to test; default: all")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables into the results page")
    options = parser.parse_args(arguments)
    faults = read_faults()
    if unknown := [name for name in options.faults if name not in faults]:
        parser.error(f"unknown fault {unknown[0]!r} (see {FAULTS.name})")
    if options.shown is not None:
        outcomes = saved.read(options.shown, RegressionResult)
    else:

        def measure_fault(name: str) -> RegressionResult:
            outcome = measure(name, faults[name])
            print(f"{name}: {outcome.result} {outcome.detail}", file=sys.stderr, flush=True)
            return outcome

        outcomes = saved.measure_and_merge(options.faults, faults, options.save, RegressionResult, measure_fault)
        outcomes.sort(key=lambda outcome: list(faults).index(outcome.name))
        if options.save is not None:
            saved.write(options.save, outcomes)
    tables = format_tables(outcomes, faults)
    if options.document:
        document(COMMAND, tables)
    notify(tables)
    return 0 if all(outcome.result is Result.CAUGHT for outcome in outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
