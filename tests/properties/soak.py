"""Compare the commands on new random specs for a while, and save each spec on which they disagree.

Run `python -m tests.properties.soak DIRECTORY --seed 1000 --minutes 60` after `make tools`.
"""

import argparse
import os
import time
import traceback
from collections import Counter
from pathlib import Path
from random import Random

from tests.properties.agreement import COMPARISONS, ON_EVERY_CASE
from tests.properties.cases import iter_cases
from tests.properties.whole_language import draw_protocol

FAILED = "FAILED"


def compare_all(seed: int, commands: list[str], directory: Path, outcomes: Counter[tuple[str, str]]) -> None:
    cases, rng = list(enumerate(iter_cases(draw_protocol(seed)))), Random(seed)
    for command in commands if cases else ():
        for number, case in (
            cases if command in ON_EVERY_CASE else [rng.choice([*cases[:2], cases[-1], cases[-1], rng.choice(cases)])]
        ):
            name, began = f"{seed}-{number}-{command}", time.monotonic()
            try:
                outcome = COMPARISONS[command](case)
            except Exception:
                outcome = FAILED
                (directory / f"{name}.elect").write_text(case.protocol.source.text)
                (directory / f"{name}.txt").write_text(traceback.format_exc())
            outcomes[command, outcome] += 1
            print(f"{name} {outcome} {time.monotonic() - began:.1f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--seed", type=int, required=True, help="the first seed")
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--commands", nargs="+", choices=COMPARISONS, default=list(COMPARISONS))
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    os.environ["ONELEADER_REUSE"] = "0"
    outcomes: Counter[tuple[str, str]] = Counter()
    seed, deadline = options.seed, time.monotonic() + 60 * options.minutes
    while time.monotonic() < deadline:
        try:
            compare_all(seed, options.commands, options.directory, outcomes)
        except Exception:
            outcomes["reference", FAILED] += 1
            print(f"{seed}-reference {FAILED}\n{traceback.format_exc()}", flush=True)
        seed += 1
    print(f"seeds {options.seed} to {seed - 1}:")
    for (command, outcome), number in sorted(outcomes.items()):
        print(f"  {command}: {number} {outcome}")
    return any(outcome == FAILED for _, outcome in outcomes)


if __name__ == "__main__":
    raise SystemExit(main())
