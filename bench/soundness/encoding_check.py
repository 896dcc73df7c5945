"""Mutate the encoder, and count the mutants that the encoding check catches.

    python -m bench.soundness.encoding_check [FAULT ...] [--save FILE] [--document]

Each fault in `encoding_check.toml` changes one line of the encoder. It is applied in memory, in a process of its own.
"""

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import cache
from multiprocessing import get_context
from pathlib import Path
from typing import Literal

import msgspec

from bench.soundness.mutation import Edit, mutate
from bench.support import saved
from bench.support.measure import ROOT
from bench.support.tables import document, markdown_table
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_size_encoding
from oneleader.modelcheck.proof.trusted.scope import expand_size, make_proof_setting, resolve_assumptions
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check_file

COMMAND = "python -m bench.soundness.encoding_check"
FAULTS = ROOT / "bench/soundness/encoding_check.toml"
ENCODER = "modelcheck/proof/trusted/encode"

Size = int | Literal["any"]
Outcome = Literal["caught", "crashed", "missed"]


class Fault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A fault in the encoder, with a spec and a size at which it changes the meaning."""

    description: str
    spec: str
    size: Size
    edit: Edit


class DetectionResult(msgspec.Struct, frozen=True):
    name: str
    outcome: Outcome


def read_faults() -> dict[str, Fault]:
    return msgspec.toml.decode(FAULTS.read_bytes(), type=dict[str, Fault])


def _find_difference(spec: str, size: Size, edits: Sequence[Edit]) -> str | None:
    os.environ["ONELEADER_REUSE"] = "0"
    protocol, _ = check_file(parse(Source(spec, (ROOT / spec).read_text(encoding="utf-8"))))
    sizes = expand_size(protocol, None if size == "any" else size)
    with mutate(ENCODER, edits):
        setting = make_proof_setting(protocol, sizes, resolve_assumptions(protocol))
        try:
            check_size_encoding(setting, protocol, protocol, is_main=True)
        except SourceMismatchError as error:
            return str(error)
    return None


@cache
def find_difference(spec: str, size: Size, *edits: Edit) -> str | None:
    """Return what the encoding check reports. It runs in a child, so that no cache keeps a result of the mutant."""
    with ProcessPoolExecutor(1, get_context("fork")) as pool:
        return pool.submit(_find_difference, spec, size, edits).result()


def measure(name: str, fault: Fault) -> DetectionResult:
    """Run the check with a fault. Raises RuntimeError if it also reports a difference without the fault."""
    if (alarm := find_difference(fault.spec, fault.size)) is not None:
        raise RuntimeError(f"the check fails on {fault.spec} without a fault: {alarm}")
    try:
        difference = find_difference(fault.spec, fault.size, fault.edit)
    except Exception as error:
        print(f"{name}: {error!r}", file=sys.stderr)
        return DetectionResult(name, "crashed")
    return DetectionResult(name, "missed" if difference is None else "caught")


def format_tables(results: Sequence[DetectionResult]) -> str:
    """Format the number of faults with each outcome."""
    totals = [
        (outcome, f"{sum(item.outcome == outcome for item in results)} of {len(results)}")
        for outcome in ("caught", "crashed", "missed")
    ]
    return markdown_table(("outcome", "after tuning"), totals)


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
        results = saved.measure_and_merge(
            options.faults, faults, options.save, DetectionResult, lambda name: measure(name, faults[name])
        )
        results.sort(key=lambda result: list(faults).index(result.name))
        if options.save is not None:
            saved.write(options.save, results)
    for result in results:
        if result.outcome != "caught":
            print(result, file=sys.stderr)
    tables = format_tables(results)
    if options.document:
        document(COMMAND, tables)
    notify(tables)
    return 0


if __name__ == "__main__":
    sys.exit(main())
