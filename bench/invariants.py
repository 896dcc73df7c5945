"""Measure the proof of a spec from its file of clauses, and the confirmation of the certificate by `recheck`.

    python -m bench.invariants [SPEC ...] [--sizes 3,4,5] [--limit 600]

The clauses are beside the spec, with the suffix `.invariant`. The default specs are the examples of the manual.
Each command starts with an empty cache, and proofs of recovery are left out.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from bench.measure import ROOT, FinishedProcess, describe_machine, run_process
from bench.tables import markdown_table


def measure_proof(spec: Path, sizes: str, limit: float) -> Iterator[FinishedProcess]:
    """Yield the results of `prove`, of `prove` for any number of nodes too and with a certificate, and of `recheck`."""
    prove = "prove", str(spec), "--clauses", str(spec.with_suffix(".invariant")), "--no-search", "--recovery-time", "1"
    commands = (*prove, "--sizes", sizes), (*prove, "--sizes", f"{sizes},any", "--out", "proof"), ("recheck", "proof")
    with tempfile.TemporaryDirectory() as directory:
        for number, command in enumerate(commands):
            environment = {"ONELEADER_CACHE": f"{directory}/cache{number}"}
            yield run_process([sys.executable, "-m", "oneleader", *command], Path(directory), environment, limit)


def format_time(process: FinishedProcess) -> str:
    """Return the wall time, and the exit status if the command has failed."""
    return f"{process.wall_seconds:.0f} s" + (f" (exit {process.exit_status})" if process.exit_status else "")


def main() -> None:
    examples = [file.with_suffix(".elect") for file in sorted(ROOT.glob("docs/examples/*/*.invariant"))]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("specs", nargs="*", type=Path, default=examples, metavar="SPEC")
    parser.add_argument("--sizes", default="3,4,5", help="the fixed cluster sizes")
    parser.add_argument("--limit", type=float, default=600.0, help="the seconds after which a command is stopped")
    arguments = parser.parse_args()
    results = {spec: list(measure_proof(spec.resolve(), arguments.sizes, arguments.limit)) for spec in arguments.specs}
    rows = [[f"`{spec.name}`", *map(format_time, processes)] for spec, processes in results.items()]
    header = ["Spec", f"Sizes {arguments.sizes}", "Also any size, with `--out`", "`recheck`"]
    print(describe_machine(), markdown_table(header, rows), sep="\n\n")
    sys.exit(any(process.exit_status for processes in results.values() for process in processes))


if __name__ == "__main__":
    main()
