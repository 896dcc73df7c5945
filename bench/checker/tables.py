"""Compare the tables of `check`, `prove` and `compare`, and their CPU time, with those of another checkout.

    python -m bench.checker.tables --other CHECKOUT [SPEC ...] [--commands COMMAND ...] [--limit SECONDS]

A SPEC is a file, a built-in spec or a recipe. By default, all built-in specs, recipes and known bugs are compared,
which takes hours. Both checkouts run each command in turn, on one core and with an empty cache. The exit status is 1 if
a status differs, if a cell is weaker, or if a command takes over 10% more CPU time on all specs together.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import product
from pathlib import Path

from bench.support.measure import ONELEADER, ROOT
from bench.support.tables import markdown_table
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.recipe import apply_recipes, list_recipes

COMMANDS = ("check", "prove", "compare")
BUG_FOLDERS = ("safety_bugs", "liveness_bugs", "held_out_bugs")
STRENGTHS = ("not checked", "unknown", "tested", "checked", "proved", "violated")
"""The marks from the weakest to the strongest. The worst regression is to miss a known violation."""
MAX_SLOWDOWN = 1.1


@dataclass(frozen=True)
class Answer:
    """The result of one command. `marks` has the mark of each property and size, and is empty if it was stopped."""

    status: int
    marks: Mapping[tuple[str, str], str]
    cpu_seconds: float


def list_specs() -> list[str]:
    bugs = (path for folder in BUG_FOLDERS for path in sorted((ROOT / "bench/specs" / folder).rglob("*.elect")))
    return [*list_builtin_specs(), *list_recipes(), *(str(path.relative_to(ROOT)) for path in bugs)]


def read_spec(name: str) -> str:
    if name in list_builtin_specs():
        return list_builtin_specs()[name].read_text(encoding="utf-8")
    return apply_recipes([name]) if name in list_recipes() else Path(name).read_text(encoding="utf-8")


def run_command(checkout: Path, command: str, text: str, limit_seconds: float) -> Answer:
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as output:
        Path(folder, "my.elect").write_text(text, encoding="utf-8")
        # `CI` turns off the default time limit, with which the table would depend on the load of the machine.
        variables = {
            "PYTHONPATH": str(checkout),
            "ONELEADER_CACHE": f"{folder}/cache",
            "ONELEADER_REUSE": "1",
            "CI": "1",
        }
        process = subprocess.Popen(
            [*ONELEADER, command, "my.elect", "--json", "--jobs", "1"],
            cwd=folder,
            env=os.environ | variables,
            stdout=output,
            stderr=subprocess.DEVNULL,
        )
        limit = threading.Timer(limit_seconds, process.terminate)
        limit.start()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        marks = {} if limit.finished.is_set() else dict(iter_marks(json.loads(output.read() or "{}")))
        limit.cancel()
    return Answer(process.returncode, marks, usage.ru_utime + usage.ru_stime)


def iter_marks(document: object) -> Iterator[tuple[tuple[str, str], str]]:
    """Yield the cells of the table. `check` has it in the last of its verdicts."""
    last = document[-1] if isinstance(document, list) else document
    assert isinstance(last, dict)
    for row in last.get("table", ()):
        yield from (((row["property"], cell["description"]), cell["mark"]) for cell in row["cells"])


def list_changes(before: Answer, after: Answer) -> tuple[list[str], list[str]]:
    """Return the cells that have become weaker, and those that have become stronger."""
    weaker: list[str] = []
    stronger: list[str] = []
    for place in dict.fromkeys((*before.marks, *after.marks)):
        old, new = (answer.marks.get(place, STRENGTHS[0]) for answer in (before, after))
        if old != new:
            changes = weaker if STRENGTHS.index(new) < STRENGTHS.index(old) else stronger
            changes.append(f"{place[0]} with {place[1]}: {old} -> {new}")
    return weaker, stronger


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("specs", nargs="*", metavar="SPEC")
    parser.add_argument("--other", type=Path, required=True, metavar="CHECKOUT", help="the checkout to compare with")
    parser.add_argument("--commands", nargs="+", choices=COMMANDS, default=COMMANDS)
    parser.add_argument("--limit", type=float, default=600.0, metavar="SECONDS", help="the wall time of each command")
    options = parser.parse_args()
    pairs: dict[str, list[tuple[Answer, Answer]]] = {command: [] for command in options.commands}
    is_worse = False
    for name, command in product(options.specs or list_specs(), options.commands):
        text = read_spec(name)
        before = run_command(options.other.resolve(), command, text, options.limit)
        if not before.marks:
            print(f"{command} {name}: not compared, because the other checkout has no table", flush=True)
            continue
        after = run_command(ROOT, command, text, 2 * options.limit)  # A slower moment must not look like a lost table.
        pairs[command].append((before, after))
        weaker, stronger = list_changes(before, after)
        is_worse |= bool(weaker) or before.status != after.status
        print(
            f"{command} {name}: status {before.status} -> {after.status}, {before.cpu_seconds:.1f} -> "
            f"{after.cpu_seconds:.1f} CPU s, {len(before.marks)} cells, {len(weaker)} weaker, {len(stronger)} stronger",
            *(f"    {change}" for change in (*weaker, *stronger)),
            sep="\n",
            flush=True,
        )
    rows = []
    for command, own in pairs.items():
        old, new = (sum(pair[side].cpu_seconds for pair in own) for side in (0, 1))
        is_worse |= new > MAX_SLOWDOWN * old
        rows.append((command, str(len(own)), f"{old:.1f}", f"{new:.1f}"))
    print(markdown_table(("command", "specs", "CPU s of the other", "CPU s"), rows))
    return int(is_worse)


if __name__ == "__main__":
    sys.exit(main())
