"""Measure `check`, `prove`, `compare`, `report` and `generate` in a row.

    python -m bench.workflow [SPEC ...] [--other CHECKOUT] [--commands COMMAND ...] [--repeat] [--document]

A SPEC is as in `bench.answers`. Each starts with an empty cache, which its commands share.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from bench.answers import iter_specs
from bench.measure import ROOT, FinishedProcess, describe_machine, run_process
from bench.tables import RESULTS, markdown_table, replace_block

COMMANDS = {"check": (), "prove": (), "compare": (), "report": (), "generate": ("--out", "elector")}
PREFIXES = {"first": "", "after a comment": "# This comment moves every line.\n"}


def measure_workflow(
    checkout: Path, text: str, commands: Sequence[str], rounds: Sequence[str], limit: float
) -> Iterator[tuple[tuple[str, str], FinishedProcess]]:
    """Yield the result of each command in each round."""
    with tempfile.TemporaryDirectory() as directory:
        environment = {"ONELEADER_CACHE": f"{directory}/cache", "ONELEADER_REUSE": "1", "PYTHONPATH": ""}
        for title in rounds:
            Path(directory, "my.elect").write_text(PREFIXES[title] + text, encoding="utf-8")
            for command in commands:
                words = [str(checkout.resolve() / ".venv/bin/oneleader"), command, "my.elect", *COMMANDS[command]]
                yield (title, command), run_process(words, Path(directory), environment, limit)


def format_cells(results: Sequence[Sequence[FinishedProcess]]) -> list[str]:
    """Return the times and exit statuses of each checkout, and how many times faster the first is."""
    cpu = [sum(process.cpu_seconds for process in processes) for processes in results]
    wall = [sum(process.wall_seconds for process in processes) for processes in results]
    cells = []
    for processes, cpu_seconds, wall_seconds in zip(results, cpu, wall, strict=True):
        statuses = {"stopped" if process.exit_status < 0 else f"exit {process.exit_status}" for process in processes}
        cells.append(f"{cpu_seconds:.1f} / {wall_seconds:.1f} ({', '.join(sorted(statuses))})")
    return [*cells, f"{cpu[1] / cpu[0]:.1f} / {wall[1] / wall[0]:.1f}"] if len(results) > 1 else cells


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("specs", nargs="*", default=["recipes"], metavar="SPEC")
    parser.add_argument("--other", type=Path, help="another checkout, with its own .venv")
    parser.add_argument("--commands", nargs="+", choices=list(COMMANDS), default=list(COMMANDS))
    parser.add_argument("--limit", type=float, default=300.0, help="the seconds after which a command is stopped")
    parser.add_argument("--repeat", action="store_true", help="run the commands again after a change to a comment")
    parser.add_argument("--document", action="store_true", help="write the table into the results page")
    arguments = parser.parse_args()
    try:
        specs = [spec for name in arguments.specs for spec in iter_specs(name)]
    except OSError as error:
        parser.error(str(error))
    rounds = list(PREFIXES) if arguments.repeat else ["first"]
    checkouts = [ROOT, *filter(None, [arguments.other])]
    totals: dict[str, list[list[FinishedProcess]]] = {title: [[] for _ in checkouts] for title in rounds}
    rows = []
    for spec, text in specs:
        runs = [
            dict(measure_workflow(checkout, text, arguments.commands, rounds, arguments.limit))
            for checkout in checkouts
        ]
        for title, command in runs[0]:
            rows.append([spec, title, command, *format_cells([[run[title, command]] for run in runs])])
            for total, run in zip(totals[title], runs, strict=True):
                total.append(run[title, command])
    rows += [["all", title, "all", *format_cells(results)] for title, results in totals.items()]
    header = ["spec", "round", "command", "this, CPU / wall s", *(["other", "speedup"] if arguments.other else [])]
    table = f"{markdown_table(header, rows)}\nOne run on {describe_machine()}.\n"
    if arguments.document:
        replace_block(RESULTS / "answers.md", "python -m bench.workflow", table)
    print(table, end="")


if __name__ == "__main__":
    main()
