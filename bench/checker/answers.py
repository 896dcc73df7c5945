"""Measure the time until `check` has a verdict, `prove` a proof and `compare` a table.

    python -m bench.checker.answers [SPEC ...] [--commands COMMAND ...] [--other CHECKOUT]
        [--disable STRATEGY ...] [--document]

A SPEC is a file, a folder of specs, a built-in spec, a recipe of the manual, `recipes`, `examples`, or `register`,
which is `production_register` with other names, so that its stored invariant does not fit. Each command runs
with an empty cache, and is stopped once it has answered. `prove` has answered when it has proved all safety properties
for 3, 4 and 5 nodes. With `--proved`, the cache starts with the proof of an earlier version of the spec, and
with `--checked`, with its check.
"""

import argparse
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path

from bench.support import saved
from bench.support.measure import ONELEADER, ROOT, describe_machine, wait_for_answer
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.modelcheck.proof.fixed_sizes import NAME as IC3
from oneleader.spec.builtin import list_builtin_specs
from tests.recipes.recipes_support import RECIPES, edit_production

COMMAND = "python -m bench.checker.answers"
GOAL_SECONDS = 60.0
ANSWERS = {
    "check": {
        r"^\w+: unknown.* was up;.* it holds within bounds for (?:[12](?:,| to| and) )*[3-9]": "three nodes decided",
        r"^\w+: unknown.*(the time was up|total time limit)": "unfinished",
        r"^(?!oneleader:)\w+(?: \(.*\))?: holds.* tested": "partly tested",
        r"^(?!oneleader:)\w+(?: \(.*\))?: holds": "holds",
        r"^(?!oneleader:)\w+(?: \(.*\))?: violated": "violated",
    },
    "prove": {
        r"^\S+(?: \(.*\))?: violated": "violated",
    },
    "compare": {
        r"^ +failures tolerated {2}(?!.*unknown)": "preliminary",
        r"^failures tolerated {2}(?!.*unknown)": "final",
    },
}
"""For each command, the patterns of the lines that are an answer, and the name of each answer."""
PROOF_SIZES = frozenset("345")
SEARCHES = {
    "trying the known invariants": "stored invariant",
    "trying the spec's own clauses": "own clauses",
    "searching for an inductive invariant": "templates",
    "searching for an inductive invariant that relates": "relational search",
    "searching for an inductive invariant about the spec's data": "relational search with data atoms",
}
"""The lines of progress with which the prover's searches start, except for IC3, and the name of each search."""
STRATEGIES = {
    "flooding": "search.schedule.stages.safety.allows_flooding",
    "proof": "search.schedule.stages.proofs.is_provable",
    "workers": "search.schedule.background._allows_workers",
    "abstraction": "search.safety.exact_search.find_abstraction",
    "growth-estimate": "search.safety.adaptive_por.measure_growth",
}
"""The strategies of `check`, each with a function in `modelcheck` that disables it by returning None."""


@dataclass(frozen=True)
class Cell:
    """One command on one spec. `variant` is empty for this checkout as it is, and `answer` if there was none."""

    name: str
    command: str
    variant: str
    answer: str
    wall_seconds: float
    cpu_seconds: float

    def meets_goal(self, seconds: float) -> bool:
        return bool(self.answer) and self.wall_seconds <= seconds

    def describe(self) -> str:
        return f"{self.answer or '**none**'}, {self.wall_seconds:.1f} s ({self.cpu_seconds:.0f})"


def iter_specs(name: str) -> Iterator[tuple[str, str]]:
    """Yield the title and the text of each spec that an argument selects. Raises OSError."""
    if name == "recipes" or name in RECIPES:
        yield from ((f"recipes/{item}", edit_production(item)) for item in RECIPES if name in ("recipes", item))
    elif name == "register":
        text = list_builtin_specs()["production_register"].read_text(encoding="utf-8")
        yield (
            name,
            re.sub(r"\bcommitted\b", "decided", text).replace("protocol production_register", "protocol register"),
        )
    elif name == "examples":
        for file in sorted(ROOT.glob("docs/examples/*/*.elect")):
            yield f"examples/{file.parent.name}", file.read_text(encoding="utf-8")
    else:
        path = list_builtin_specs().get(name, Path(name))
        for file in sorted(path.glob("*.elect")) or [path]:
            yield file.stem, file.read_text(encoding="utf-8")


def build_program(disabled: str) -> list[str]:
    """Return a command that runs this checkout without one strategy."""
    module, _, name = f"oneleader.modelcheck.{STRATEGIES[disabled]}".rpartition(".")
    patch = f"import {module} as module; assert module.{name}; module.{name} = lambda *_: None"
    return [sys.executable, "-c", f"{patch}; import runpy; runpy.run_module('oneleader', run_name='__main__')"]


def read_answer(command: str, line: str) -> str:
    """Return the name of the answer in a line of output, or an empty string if it has none."""
    matches = ((re.search(pattern, line), name) for pattern, name in ANSWERS[command].items())
    return next((match.expand(name) for match, name in matches if match), "")


def read_match(pattern: re.Pattern[str], line: str) -> str:
    return "matched" if pattern.search(line) else ""


class ProofReader:
    """Reads the output of `prove --progress --verbose`, and names the search that has proved the last of the sizes."""

    def __init__(self) -> None:
        self._open = set(PROOF_SIZES)
        self._search = "unknown search"
        self._follows_ic3 = False
        """IC3 may run beside another search, but it reports each size just before that is announced."""

    def __call__(self, line: str) -> str:
        if proved := re.search(r": proved the safety properties for (.*)", line):
            self._open -= set(re.findall(r"\d+", proved[1]))
            return "" if self._open else f"proved by {'IC3' if self._follows_ic3 else self._search}"
        if not line.startswith("oneleader:"):
            self._follows_ic3 = line.startswith(f"{IC3}:")
        self._search = next((SEARCHES[start] for start in reversed(SEARCHES) if line.startswith(start)), self._search)
        return read_answer("prove", line)


def merge_cells(cells: Sequence[Cell]) -> list[Cell]:
    """Keep the last measurement of each cell, in the place of its first."""
    return list({(cell.name, cell.command, cell.variant): cell for cell in cells}.values())


def format_table(cells: Sequence[Cell], goal_seconds: float = GOAL_SECONDS) -> str:
    """Return a row for each spec and variant, and a last row that counts the timely answers of this checkout."""
    commands = [command for command in ANSWERS if any(cell.command == command for cell in cells)]
    texts = {(cell.name, cell.variant, cell.command): cell.describe() for cell in cells}
    rows = [
        [f"`{name}` {variant}".rstrip(), *(texts.get((name, variant, command), "-") for command in commands)]
        for name, variant in dict.fromkeys((cell.name, cell.variant) for cell in cells)
    ]
    own = [cell for cell in cells if not cell.variant]
    columns = [[cell.meets_goal(goal_seconds) for cell in own if cell.command == each] for each in commands]
    rows.append([f"Within {goal_seconds:.0f} s", *(f"{sum(column)} of {len(column)}" for column in columns)])
    return markdown_table(("Spec", *(f"`{command}`" for command in commands)), rows)


def main() -> int:
    """Run the benchmark, and return 1 if an answer of this checkout is missing or late."""
    parser = argparse.ArgumentParser(COMMAND, description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("specs", nargs="*", default=["recipes", "examples"], metavar="SPEC")
    parser.add_argument("--commands", nargs="+", choices=ANSWERS, default=["check"], help="default: check")
    parser.add_argument("--limit", type=float, default=GOAL_SECONDS, help="seconds for each run; default: %(default)s")
    parser.add_argument("--other", type=Path, metavar="CHECKOUT", help="also measure it, with this interpreter")
    parser.add_argument("--goal", type=float, default=GOAL_SECONDS, help="seconds of a timely answer; default: 60")
    parser.add_argument("--proved", type=Path, metavar="FILE", help="prove this version of the spec before each run")
    parser.add_argument("--checked", metavar="SPEC", help="check this version of the spec before each run")
    parser.add_argument("--clauses", type=Path, metavar="FILE", help="the invariant for that proof")
    parser.add_argument("--until", type=re.compile, metavar="PATTERN", help="stop at the first matching line")
    parser.add_argument("--jobs", type=int, help="the number of cores for each command; default: all")
    parser.add_argument("--disable", nargs="+", choices=STRATEGIES, default=[], help="also measure without each")
    parser.add_argument("--save", type=Path, metavar="FILE", help="store the figures, and keep the file's other ones")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="print stored figures without measuring")
    parser.add_argument("--document", action="store_true", help="update the results page and its stored figures")
    options = parser.parse_args()
    try:
        specs = [] if options.shown else [spec for name in options.specs for spec in iter_specs(name)]
        proved = options.proved and options.proved.read_text(encoding="utf-8")
        checked = options.checked and next(iter_specs(options.checked))[1]
    except OSError as error:
        parser.error(str(error))
    if len(dict(specs)) < len(specs):
        parser.error("two specs have the same name")
    proof = ["prove", *(("--clauses", str(options.clauses.resolve()), "--no-search") if options.clauses else ())]
    programs = {"": list(ONELEADER)} | {f"without {name}": build_program(name) for name in options.disable}
    if options.other is not None:
        programs["in the other checkout"] = ["env", f"PYTHONPATH={options.other.resolve()}", *ONELEADER]
    jobs = ["--jobs", str(options.jobs)] if options.jobs else []
    proving = ["--sizes", ",".join(sorted(PROOF_SIZES)), "--progress", "--verbose"]
    file = options.shown or options.save or (RESULTS / "answers.json" if options.document else None)
    cells = saved.read(file, Cell) if file and (options.shown or file.exists()) else []
    for (name, text), command, variant in product(specs, options.commands, programs):
        program, read = programs[variant], ProofReader() if command == "prove" else partial(read_answer, command)
        arguments = [command, *jobs, *(proving if command == "prove" else ())]
        if options.until is not None:
            read, arguments = partial(read_match, options.until), [*arguments, "--progress"]
        earlier = ([*program, *proof], proved) if proved else ([*program, "check"], checked) if checked else None
        timing = wait_for_answer([*program, *arguments], text, read, options.limit, earlier)
        cells = merge_cells([*cells, cell := Cell(name, command, variant, *timing)])
        print(command, name, variant, cell.describe(), file=sys.stderr, flush=True)
        if file:
            saved.write(file, cells)
    table = f"{format_table(cells, options.goal)}\nOne run of each command on {describe_machine()}.\n"
    if options.document:
        replace_block(RESULTS / "answers.md", COMMAND, table)
    print(table, end="")
    return int(not all(cell.variant or cell.meets_goal(options.goal) for cell in cells))


if __name__ == "__main__":
    sys.exit(main())
