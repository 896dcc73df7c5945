"""Run `prove`, without hand-written invariants, on published election protocols that were ported to Oneleader.

    python -m bench.prover.ported [NAME ...] [--seconds 600] [--mypyvy PATH] [--save FILE] [--shown FILE] [--document]

The specs are in bench/specs/ported/. The header of each gives its source and its known results. The published times of
other tools are in bench/prover/ported.toml.
"""

import argparse
import json
import os
import sys
import tomllib
from collections.abc import Callable, Sequence
from pathlib import Path

import msgspec

from bench.prover.mypyvy import PATH_VARIABLE, Mypyvy, open_clone, run_mypyvy
from bench.support import saved
from bench.support.measure import ROOT, FinishedProcess, run_process
from bench.support.tables import RESULTS, markdown_table, replace_block

COMMAND = "python -m bench.prover.ported"
SPECS = ROOT / "bench/specs/ported"
PUBLISHED = ROOT / "bench/prover/ported.toml"
PAGE = RESULTS / "ported.md"
PROVED_FOR, REFUSED, OPEN = "proved", "not covered", "open"


PEERS = {
    "consensus_epr": "toy_leader_consensus_epr",
    "consensus_wo_decide": "toy_leader_consensus_forall_without_decide",
    "distributed_lock": "ironfleet_distributed_lock",
    "lockserv": "lockserv",
    "ring_ids": "ring_leader_election",
    "toy_consensus": "toy_consensus_forall",
}
"""The corresponding models among mypyvy's examples."""


class ProofAttempt(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result for one spec: the verdict, the status of each size and the times in seconds.

    `updr` is mypyvy's result for the same protocol.
    """

    name: str
    answer: str
    sizes: dict[str, str]
    cpu: float
    wall: float
    updr: str = ""


def measure(name: str, seconds: float, mypyvy: Mypyvy | None = None) -> ProofAttempt:
    """Time one proof from scratch under a time limit, and time mypyvy too if it is installed and has this model."""
    spec = str(SPECS / f"{name}.elect")
    command = [sys.executable, "-m", "oneleader", "prove", spec, "--fresh", "--json", "--quiet"]
    attempt = parse_attempt(name, run_process(command, seconds=seconds))
    if mypyvy is None or name not in PEERS:
        return attempt
    answer, done = run_mypyvy(mypyvy, "updr", f"examples/{PEERS[name]}.pyv", seconds)
    return msgspec.structs.replace(attempt, updr=f"{done.cpu_seconds:.0f}" if answer == "proved" else answer)


def parse_attempt(name: str, done: FinishedProcess) -> ProofAttempt:
    """Parse a verdict, which warnings may precede. A command that was killed has no verdict."""
    _, begun, rest = done.output.partition("{\n")
    try:
        verdict = json.loads(begun + rest)
    except json.JSONDecodeError:
        return ProofAttempt(name, "no end", {}, done.cpu_seconds, done.wall_seconds)
    sizes = {
        entry["size"]: PROVED_FOR if entry["proved"] else REFUSED if entry["refused"] else OPEN
        for entry in verdict["sizes"]
    }
    return ProofAttempt(name, verdict["answer"], sizes, done.cpu_seconds, done.wall_seconds)


class PublishedResult(msgspec.Struct, frozen=True):
    """The published results of another tool: the source, the machine and the seconds for each protocol."""

    source: str
    machine: str
    seconds: dict[str, float]


def load_published_results() -> dict[str, PublishedResult]:
    """Load the published results, keyed by tool name."""
    return msgspec.convert(tomllib.loads(PUBLISHED.read_text(encoding="utf-8")), type=dict[str, PublishedResult])


def shown(results: Sequence[ProofAttempt]) -> str:
    """Format the results as a table, with the proved specs first."""
    order = {"proved": 0, "violated": 1}
    others = load_published_results()
    rows = [
        (
            *(attempt.name, _format_answer(attempt), _format_sizes(attempt), f"{attempt.cpu:.0f}", attempt.updr or "-"),
            *(
                f"{other.seconds[attempt.name]:.0f}" if attempt.name in other.seconds else "-"
                for other in others.values()
            ),
        )
        for attempt in sorted(results, key=lambda attempt: (order.get(attempt.answer, 2), attempt.name))
    ]
    return markdown_table(("election", "answer", "proved for", "CPU s", "`updr`", *others), rows)


def _format_sizes(attempt: ProofAttempt) -> str:
    """Format the cluster sizes for which the spec is proved."""
    if attempt.sizes.get("any") == PROVED_FOR:
        return "any number"
    return ", ".join(size for size, status in attempt.sizes.items() if status == PROVED_FOR) or "-"


def _format_answer(attempt: ProofAttempt) -> str:
    return f"timed out after {attempt.wall:.0f} s" if attempt.answer == "no end" else attempt.answer


def list_specs() -> list[str]:
    return sorted(path.stem for path in SPECS.glob("*.elect"))


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("names", nargs="*", metavar="NAME", help="the specs to measure; default: all")
    parser.add_argument("--seconds", type=float, default=600.0, help="time limit per spec; default: %(default)s")
    parser.add_argument("--mypyvy", metavar="PATH", help=f"a clone of mypyvy; default: ${PATH_VARIABLE}")
    parser.add_argument(
        "--save", type=Path, metavar="FILE", help="save the results as JSON, keeping those of other specs"
    )
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/ported.md")
    options = parser.parse_args(arguments)
    if unknown := sorted(set(options.names) - set(list_specs())):
        parser.error(f"no such spec: {', '.join(unknown)}; choose from {', '.join(list_specs())}")
    place = options.mypyvy or os.environ.get(PATH_VARIABLE)
    mypyvy = open_clone(place) if place and options.shown is None else None
    if options.shown is not None:
        attempts = saved.read(options.shown, ProofAttempt)
    else:

        def measure_and_report(name: str) -> ProofAttempt:
            attempt = measure(name, options.seconds, mypyvy)
            print(f"{name}: {attempt.answer}, {attempt.cpu:.0f} CPU s", file=sys.stderr, flush=True)
            return attempt

        attempts = saved.measure_and_merge(options.names, list_specs(), options.save, ProofAttempt, measure_and_report)
    if options.save is not None:
        saved.write(options.save, attempts)
    if options.document:
        replace_block(PAGE, COMMAND, shown(attempts))
    notify(shown(attempts))
    return 0


if __name__ == "__main__":
    sys.exit(main())
