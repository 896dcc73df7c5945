"""Mutate the model checker and the prover, and count the wrong verdicts that their self-checks prevent.

    python -m bench.soundness.verdict_checks [FAULT ...] [--save FILE] [--document]

Each fault in `verdict_checks.toml` is applied to a copy of the source, so that it also affects child processes.
"""

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Literal

import msgspec

from bench.soundness.mutation import Edit, edit_sources
from bench.support import saved
from bench.support.measure import ROOT
from bench.support.tables import document, markdown_table
from oneleader import CORE_PACKAGES

COMMAND = "python -m bench.soundness.verdict_checks"
FAULTS = ROOT / "bench/soundness/verdict_checks.toml"
SPECS = ROOT / "bench/specs/verdict_checks"
FOLDER = "modelcheck"
NO_VERDICT = 3
TIMEOUT_SECONDS = 600
OBJECTION = re.compile(r'(?<=no verdict, because ).*|the reference semantics did not confirm[^"]*')
"""What a check says when it withholds a verdict, or when it makes a scenario unknown."""

Outcome = Literal["caught", "missed", "traceback", "no effect"]


class Fault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A fault that makes `command` print the verdict `wrong` at `key`, a dotted path into its JSON output."""

    area: str
    description: str
    command: str
    key: str
    wrong: str | bool
    edit: Edit


class DetectionResult(msgspec.Struct, frozen=True):
    """The outcome for the fault `name`, and the message of the check that has caught it."""

    name: str
    outcome: Outcome
    message: str = ""


def read_faults() -> dict[str, Fault]:
    return msgspec.toml.decode(FAULTS.read_bytes(), type=dict[str, Fault])


def copy_source(scratch: Path) -> None:
    """Copy the packages into a directory, in the layout of a wheel."""
    shutil.copytree(ROOT / "oneleader", scratch / "oneleader", symlinks=True)
    for package in CORE_PACKAGES:
        (scratch / "oneleader" / package).unlink(missing_ok=True)
        shutil.copytree(ROOT / package, scratch / "oneleader" / package)


def run_command(scratch: Path, command: str) -> subprocess.CompletedProcess[str]:
    variables = {"PYTHONPATH": str(scratch), "ONELEADER_CACHE": str(scratch / "cache"), "ONELEADER_REUSE": "0"}
    return subprocess.run(
        # Bytecode could go stale, because an edit may change neither the size of a file nor its time in seconds.
        [sys.executable, "-B", "-m", "oneleader", *shlex.split(command), "--json", "--jobs", "1"],
        cwd=SPECS,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
        check=False,
    )


_run_baseline = cache(run_command)


def classify(fault: Fault, run: subprocess.CompletedProcess[str]) -> Outcome:
    if _look_up(run.stdout, fault.key) == fault.wrong:
        return "missed"
    if "Traceback (most recent call last)" in run.stderr:
        return "traceback"
    return "caught" if run.returncode == NO_VERDICT and _find_objection(run) else "no effect"


def _find_objection(run: subprocess.CompletedProcess[str]) -> str:
    match = OBJECTION.search(run.stderr + run.stdout)
    return match[0] if match else ""


def _look_up(output: str, key: str) -> object:
    try:
        value = json.loads(output)
        for part in key.split("."):
            value = value[int(part) if part.isdigit() else part]
    except json.JSONDecodeError, LookupError:
        return None
    return value


def measure(name: str, fault: Fault, scratch: Path) -> DetectionResult:
    """Run a fault's command without the fault and with it.

    Raises:
        RuntimeError: The command gives the wrong verdict or none even without the fault.
    """
    baseline = _run_baseline(scratch, fault.command)
    if not baseline.stdout or classify(fault, baseline) != "no effect":
        raise RuntimeError(f"`{fault.command}` fails without a fault:\n{baseline.stderr}")
    original, faulty = edit_sources(FOLDER, [fault.edit])[fault.edit.module]
    path = scratch / "oneleader" / FOLDER / f"{fault.edit.module}.py"
    path.write_text(faulty, encoding="utf-8")
    run = run_command(scratch, fault.command)
    path.write_text(original, encoding="utf-8")
    result = DetectionResult(name, classify(fault, run), _find_objection(run))
    print(result, file=sys.stderr, flush=True)
    return result


def format_tables(results: Sequence[DetectionResult], faults: Mapping[str, Fault]) -> str:
    """Format the number of caught faults in each area."""
    is_caught = {item.name: item.outcome == "caught" for item in results}
    areas: dict[str, list[str]] = {}
    for name in is_caught:
        areas.setdefault(faults[name].area, []).append(name)
    totals = [
        (area, f"{sum(is_caught[name] for name in names)} of {len(names)}")
        for area, names in (areas | {"all": list(is_caught)}).items()
    ]
    return markdown_table(("area", "caught after tuning"), totals)


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the tables."""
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
        results = saved.read(options.shown, DetectionResult)
    else:
        with TemporaryDirectory() as directory:
            copy_source(scratch := Path(directory))
            results = saved.measure_and_merge(
                options.faults, faults, options.save, DetectionResult, lambda name: measure(name, faults[name], scratch)
            )
        results.sort(key=lambda result: list(faults).index(result.name))
        if options.save is not None:
            saved.write(options.save, results)
    tables = format_tables(results, faults)
    if options.document:
        document(COMMAND, tables)
    notify(tables)
    return 0


if __name__ == "__main__":
    sys.exit(main())
