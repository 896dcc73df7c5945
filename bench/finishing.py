"""Measure the time until `check` has a verdict and `compare` has a table, with empty caches.

    python -m bench.finishing [SPEC ...] [--commands check compare] [--limit 60] [--other CHECKOUT] [--disable NAME ...]

A SPEC is a file, a folder of specs, a built-in spec, a recipe of the manual, `recipes` or `examples`.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from bench.measure import ROOT, describe_machine
from oneleader.spec.builtin import list_builtin_specs
from tests.recipes.recipes_support import RECIPES, edit_production

GOAL_SECONDS = 60.0
ANSWERS = {
    "check": re.compile(r"\w+: (holds within bounds.*|violated|the properties hold)"),
    "compare": re.compile(r" *(safety) {2,}"),
}
"""Match the line with which each command has answered. A preliminary table is indented."""
STRATEGIES = {
    "flooding": "search.engines.allows_flooding",
    "proof": "search.proof_race.can_fork",
    "workers": "search.background._allows_workers",
    "lookahead": "search.exploration.precompile_ahead",
    "abstraction": "search.engines.find_abstraction",
    "growth-estimate": "search.adaptive_por._measure_growth",
}
"""The strategies of `check`, each with a function in `modelcheck` that disables it by returning None."""


class Timing(NamedTuple):
    """The time until a command answered or was stopped. In the latter case, `answer` is empty."""

    answer: str
    wall_seconds: float
    cpu_seconds: float


def iter_specs(name: str) -> Iterator[tuple[str, str]]:
    """Yield the title and the text of each spec that an argument selects. Raises OSError."""
    if name == "recipes" or name in RECIPES:
        yield from ((recipe, edit_production(recipe)) for recipe in RECIPES if name in ("recipes", recipe))
        return
    path = list_builtin_specs().get(name, Path(name))
    files = (
        ROOT.glob("docs/examples/*/*.elect")
        if name == "examples"
        else path.glob("*.elect")
        if path.is_dir()
        else [path]
    )
    yield from ((file.stem, file.read_text(encoding="utf-8")) for file in sorted(files))


def build_program(disabled: str) -> list[str]:
    """Return a command that runs this checkout without one strategy."""
    module, _, name = f"oneleader.modelcheck.{STRATEGIES[disabled]}".rpartition(".")
    patch = f"import {module} as module; assert module.{name}; module.{name} = lambda *_: None"
    return [sys.executable, "-c", f"{patch}; import runpy; runpy.run_module('oneleader', run_name='__main__')"]


def measure_command(program: Sequence[str], command: str, text: str, limit_seconds: float) -> Timing:
    """Run a command until it answers. SIGTERM lets it collect its children, whose CPU time then counts too."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "my.elect").write_text(text, encoding="utf-8")
        settings = {"ONELEADER_CACHE": f"{folder}/cache", "ONELEADER_REUSE": "1", "PYTHONUNBUFFERED": "1"}
        start = time.perf_counter()
        with subprocess.Popen(
            [*program, command, "my.elect"],
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            env={**os.environ, **settings, "PYTHONUTF8": "1", "PYTHONPATH": ""},
        ) as process:
            assert process.stdout is not None
            limit = threading.Timer(limit_seconds, os.kill, (process.pid, signal.SIGTERM))
            limit.start()
            try:
                match = next(filter(None, map(ANSWERS[command].match, process.stdout)), None)
                seconds = time.perf_counter() - start
            finally:
                limit.cancel()
                os.kill(process.pid, signal.SIGTERM)
            process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
    answer = "" if match is None else match[1]
    if match is not None and command == "compare":
        answer = "preliminary table" if match.start(1) else "final table"
    return Timing(answer, seconds, usage.ru_utime + usage.ru_stime)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("specs", nargs="*", default=["recipes", "examples"], metavar="SPEC")
    parser.add_argument("--commands", nargs="+", choices=list(ANSWERS), default=["check"])
    parser.add_argument(
        "--limit", type=float, default=GOAL_SECONDS, metavar="SECONDS", help="the wall time of each run"
    )
    parser.add_argument("--other", type=Path, help="also measure another checkout, with its own .venv")
    parser.add_argument("--disable", nargs="+", choices=list(STRATEGIES), default=[], help="also measure without each")
    arguments = parser.parse_args()
    try:
        specs = [spec for name in arguments.specs for spec in iter_specs(name)]
    except OSError as error:
        parser.error(str(error))
    programs = {"this checkout": [sys.executable, "-m", "oneleader"]}
    programs |= {f"without {name}": build_program(name) for name in arguments.disable}
    if arguments.other is not None:
        programs["other checkout"] = [str(arguments.other.resolve() / ".venv/bin/oneleader")]
    print(describe_machine())
    for command in arguments.commands:
        print(f"\n| `{command}` | Program | Answer | Wall time | CPU time |\n|---|---|---|--:|--:|")
        quick_counts = dict.fromkeys(programs, 0)
        for title, text in specs:
            for name, program in programs.items():
                answer, wall, cpu = measure_command(program, command, text, arguments.limit)
                quick_counts[name] += bool(answer) and wall <= GOAL_SECONDS
                print(f"| `{title}` | {name} | {answer or 'none'} | {wall:.1f} s | {cpu:.1f} s |", flush=True)
        counts = "; ".join(f"{name}: {count} of {len(specs)}" for name, count in quick_counts.items())
        print(f"\nAnswers within {GOAL_SECONDS:.0f} s: {counts}.")


if __name__ == "__main__":
    main()
