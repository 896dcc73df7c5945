"""Compare the time of a search with the time of its two parts, each run alone.

    python -m bench.checker.search_floor [--terms 4] [--runs 5] [--document]

One loop only generates and checks the successors of every state. The other only inserts the same successors into a
table that already has its final size. No tuning of the search's own logic can make it faster than the two together.
"""

import argparse
import ctypes
import statistics
import sys
from collections.abc import Sequence
from pathlib import Path

from bench.checker.explorer import ORACLE
from bench.support.measure import ROOT, describe_machine
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.native.compilation.build import build, load
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load as load_spec

COMMAND = "python -m bench.checker.search_floor"
LOOPS = {"generate": "generating only", "insert": "inserting only", "search": "the whole search"}


class FloorResult(ctypes.Structure):
    """The counts and CPU seconds of one measurement. This mirrors `struct floor_result`."""

    _fields_ = (
        *((name, ctypes.c_uint64) for name in ("states", "steps", "inserted")),
        *((name, ctypes.c_double) for name in ("search", "generate", "insert")),
    )


def compile_loops(terms: int) -> ctypes.CDLL:
    """Compile the model of `bench.checker.explorer` without reductions, together with the loops."""
    protocol, _ = load_spec(ROOT / ORACLE)
    (model,) = build_models(protocol, check_from(f"3 nodes, term <= {terms}", protocol, "--terms"), Options())
    program = emit(model, compute_reductions(model, frozenset())).program
    return load(build(program.text + Path(__file__).with_suffix(".c").read_text(encoding="utf-8")))


def measure(library: ctypes.CDLL) -> FloorResult:
    """Run the search and both loops once. Exit if they do not agree on the number of states."""
    result = FloorResult()
    if not library.floor_measure(ctypes.byref(result)):
        sys.exit(f"{COMMAND}: the search did not finish")
    if result.states - result.inserted not in (0, 1):  # The initial state need not be a successor.
        sys.exit(f"{COMMAND}: the search found {result.states:,} states, but the loop inserted {result.inserted:,}")
    return result


def describe(results: Sequence[FloorResult]) -> str:
    steps = results[0].steps
    medians = {title: statistics.median(getattr(run, name) for run in results) for name, title in LOOPS.items()}
    rows = [[title, f"{seconds:.2f}", f"{1e9 * seconds / steps:.1f}"] for title, seconds in medians.items()]
    ratio = statistics.median(run.search / (run.generate + run.insert) for run in results)
    return (
        f"{describe_machine()}. Medians of {len(results)} runs, with {results[0].states:,} states and {steps:,} "
        f"successors.\n\n{markdown_table(('loop', 'CPU s', 'ns per successor'), rows)}\n"
        f"The search takes {ratio:.2f} times as long as the two loops together.\n"
    )


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--terms", type=int, default=4, help="the highest term; default: %(default)s")
    parser.add_argument("--runs", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/explorer.md")
    options = parser.parse_args(arguments)
    if options.runs < 1 or options.terms < 1:
        parser.error("--runs and --terms must be positive")
    library = compile_loops(options.terms)
    text = describe([measure(library) for _ in range(options.runs)])
    if options.document:
        replace_block(RESULTS / "explorer.md", COMMAND, text)
    print(text, end="")


if __name__ == "__main__":
    main()
