"""Measure the cost of checking `recovers ... within` in each built-in spec that has such a property.

    python -m bench.lateness [NAME ...] [--runs 3] [--document]

Each time is the minimum CPU time of the spec's first check over all runs, with and without the property. The C
compiler's time is excluded.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from bench.measure import describe_machine
from bench.tables import CHECKER_COSTS, markdown_table, replace_block
from oneleader.modelcheck.liveness.results import BoundedResponseResult
from oneleader.modelcheck.search.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from oneleader.spec.protocol import Property, PropertyKind, Protocol
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.lateness"


@dataclass(frozen=True)
class Measurement:
    """`latest` is in milliseconds."""

    spec: str
    latest: int | None
    states: int
    plain: float
    late: float


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="the specs to measure; default: all")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/checker_costs.md")
    options = parser.parse_args(arguments)
    if unknown := sorted(set(options.names) - set(list_builtin_specs(PROTOCOLS))):
        parser.error(f"not a built-in spec that is expected to hold: {', '.join(unknown)}")
    text = f"{describe_machine()}.\n\n{format_table(list(measure_specs(options.names, options.runs)))}"
    if options.document:
        replace_block(CHECKER_COSTS, COMMAND, text)
    print(text, end="")


def measure_specs(names: Sequence[str], runs: int) -> Iterator[Measurement]:
    """Measure the first `recovers ... within` property of each spec, which states that a leader is elected again."""
    for name in names or list_builtin_specs(PROTOCOLS):
        protocol, _ = load(list_builtin_specs(PROTOCOLS)[name])
        claims = (
            candidate
            for candidate in protocol.properties
            if candidate.kind is PropertyKind.RECOVERS and candidate.within is not None
        )
        if (claim := next(claims, None)) is not None:
            yield measure_property(name, protocol, claim, runs)


def measure_property(name: str, protocol: Protocol, claim: Property, runs: int) -> Measurement:
    without = replace(protocol, properties=tuple(item for item in protocol.properties if item is not claim))
    verdict, late = time_fastest_check(protocol, runs)
    _, alone = time_fastest_check(without, runs)
    liveness_results = (item for part in verdict.explorations for item in part.liveness)
    result = next(
        item for item in liveness_results if isinstance(item, BoundedResponseResult) and item.claim.name == claim.name
    )
    states = sum(part.outcome.states for part in verdict.explorations if part.outcome is not None)
    return Measurement(name, result.latest, states, alone, late)


def time_fastest_check(protocol: Protocol, runs: int) -> tuple[Verdict, float]:
    """Return the verdict and the minimum CPU seconds. The first run is discarded because it compiles the model."""
    timings = []
    for _ in range(runs + 1):
        start_time = time.process_time()
        verdict = run_check(protocol, protocol.checks[0], Options())
        timings.append((time.process_time() - start_time, verdict))
    seconds, verdict = min(timings[1:], key=lambda timing: timing[0])
    return verdict, seconds


def format_table(rows: Sequence[Measurement]) -> str:
    titles = ("spec", "recovers within", "states", "CPU without it", "CPU with it", "ratio")
    shown = [
        (
            f"`{row.spec}`",
            "-" if row.latest is None else f"{row.latest / 1000:g} s",
            f"{row.states:,}",
            f"{row.plain:.2f} s",
            f"{row.late:.2f} s",
            f"{row.late / row.plain:.1f}",
        )
        for row in rows
    ]
    return markdown_table(titles, shown)


if __name__ == "__main__":
    main()
