"""Measure the cost of writing a checkpoint of a search and of resuming from it.

    python -m bench.kept [--save FILE] [--shown FILE] [--document]

The model is Raft's election from `tests/oracles/`, with 3 nodes, 4 terms and no symmetry reduction. The checkpoint is
written at a depth at which nearly all of its 5.9 million states have been found.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import msgspec

from bench.measure import ROOT, describe_machine
from bench.tables import CHECKER_COSTS, markdown_table, replace_block
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointedSearch, compile_with_checkpoints
from oneleader.modelcheck.native.bindings.engine import NativeSearch
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_models
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.kept"
SPEC = ROOT / "tests" / "oracles" / "raft_election.elect"
ROW = "3 nodes, term <= 4"
DEPTH = 22


class Results(msgspec.Struct, frozen=True):
    """Times are wall-clock seconds. `search` is the time to find the same states without a checkpoint."""

    machine: str
    states: int
    bytes: int
    search: float
    write: float
    read: float


def measure() -> Results:
    protocol, _ = load(SPEC)
    model = build_models(protocol, check_from(ROW, protocol, "row"), Options())[0]
    explorer, limits = compile_with_checkpoints(emit(model, Reductions())), Limits(max_depth=DEPTH)
    with NativeSearch(explorer, limits) as plain:
        alone = plain.run()
    with tempfile.TemporaryDirectory(prefix="kept-") as folder:
        with CheckpointedSearch(explorer, limits, Path(folder)) as search:
            start_time = time.perf_counter()
            outcome = search.run()
            write = time.perf_counter() - start_time - outcome.seconds
            size = search.file.stat().st_size
        start_time = time.perf_counter()
        with CheckpointedSearch(explorer, limits, Path(folder)):
            read = time.perf_counter() - start_time
    return Results(describe_machine(), outcome.states, size, alone.seconds, write, read)


def shown(of: Results) -> str:
    rows = [
        ("search", f"{of.search:.1f}"),
        ("write the checkpoint", f"{of.write:.1f}"),
        ("read the checkpoint", f"{of.read:.1f}"),
    ]
    size = f"{of.states:,} states, {of.bytes / of.states:.0f} bytes each in the file; one thread"
    return f"{size}. {of.machine}.\n\n" + markdown_table(("phase", "seconds"), rows)


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/checker_costs.md")
    options = parser.parse_args(arguments)
    results = results_from(options.shown.read_text(encoding="utf-8")) if options.shown is not None else measure()
    if options.save is not None:
        options.save.write_bytes(msgspec.json.format(msgspec.json.encode(results), indent=1) + b"\n")
    if options.document:
        replace_block(CHECKER_COSTS, COMMAND, shown(results))
    notify(shown(results))
    return 0


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    return msgspec.json.decode(text, type=Results)


if __name__ == "__main__":
    sys.exit(main())
