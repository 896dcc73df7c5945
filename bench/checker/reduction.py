"""Measure partial-order reduction and hash compaction on the built-in specs with 5 or more nodes.

    python -m bench.checker.reduction [NAME ...] [--save FILE] [--shown FILE]

Each search is a whole `oneleader check` command, including the compilation of its model and the plain search that
precedes the reduced one. It checks the state and step properties that mention no message. The factor is the ratio of
the two state counts, and `>` marks a search that has reached its time limit.
"""

import argparse
import json
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

import msgspec

from bench.support import saved
from bench.support.measure import ROOT, describe_machine, run_process
from bench.support.tables import markdown_table
from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.semantics.properties import FAILURE, property_names
from oneleader.spec.protocol import CHECKED_BY_EXPLORATION
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.checker.reduction"
REDUCED_SECONDS = 60
PLAIN_SECONDS = 15
ROWS = {
    "raft": ("raft", "5 nodes, term <= 3"),
    "raft-terms": ("raft", "5 nodes, term <= 4"),
    "raft-nodes": ("raft", "7 nodes, term <= 2"),
    "prevote": ("prevote", "5 nodes, term <= 2"),
    "production": ("production", "5 nodes, term <= 2"),
    "paxos": ("paxos", "5 nodes, promised.round <= 1"),
    "witness": ("witness", "5 nodes, term <= 2"),
    "witness-terms": ("witness", "5 nodes, term <= 3"),
    "redis_sentinel": ("redis_sentinel", "5 sentinels, epoch <= 3"),
    "viewstamped-four": ("viewstamped", "4 replicas, round <= 0"),
    "viewstamped": ("viewstamped", "5 replicas, round <= 0"),
    "raft_log": ("raft_log", "5 nodes, term <= 1"),
    "raft_log-terms": ("raft_log", "5 nodes, term <= 2"),
    "members": ("members", "5 nodes, term <= 1, version <= 1"),
    "members-terms": ("members", "5 nodes, term <= 2, version <= 1"),
    "production_members": ("production_members", "5 nodes, term <= 1, version <= 0"),
    "zookeeper_election": ("zookeeper_election", "5 servers, round <= 1, accepted_epoch <= 1"),
}
HASH_COMPACTION_ROW = "raft"


class SearchTotals(msgspec.Struct, frozen=True):
    """Totals over all explorations of a command. `bytes` is the size of the largest table."""

    states: int
    has_ended: bool
    bytes: int
    cpu: float
    wall: float


class Row(msgspec.Struct, frozen=True):
    name: str
    plain: SearchTotals
    reduced: SearchTotals
    compacted: SearchTotals | None
    machine: str


def measure_check(spec: str, row: str, *options: str) -> SearchTotals:
    """Check a spec's state and step properties, except those that only proofs need.

    Raises ValueError if the command prints no verdict.
    """
    path = ROOT / "spec" / "protocols" / f"{spec}.elect"
    protocol, _ = load(path)
    others = {
        item.name
        for item in protocol.properties
        if item.kind not in CHECKED_BY_EXPLORATION or observes_network((item,))
    }
    selection = [word for name in property_names(protocol) if name not in (*others, FAILURE) for word in ("-p", name)]
    command = [sys.executable, "-m", "oneleader"]
    with tempfile.TemporaryDirectory(prefix="reduction-") as cache:
        # Fill the parser's cache first, as any earlier command would have done.
        environment = {"ONELEADER_CACHE": cache}
        run_process([*command, "fmt", "--check", str(path)], environment=environment)
        check = ["check", str(path), "--within", row, *selection, *options, "--without", "flooding", "--json"]
        done = run_process([*command, *check], environment=environment)
    verdict, _ = json.JSONDecoder().raw_decode(done.output[done.output.index("{\n") :])
    searches = [item["search"] for item in verdict["explorations"]]
    has_ended = all(item["status"] == "exhausted" for item in searches)
    states, most = sum(item["states"] for item in searches), max(item["bytes"] for item in searches)
    return SearchTotals(states, has_ended, most, done.cpu_seconds, done.wall_seconds)


def measure(name: str) -> Row:
    plainly = ("--without", "partial-order", "--time", str(PLAIN_SECONDS))
    plain = measure_check(*ROWS[name], *plainly)
    soon = ("--reduce-after", "1") if plain.has_ended and plain.states < 1_000_000 else ()
    reduced = measure_check(*ROWS[name], *soon, "--time", str(REDUCED_SECONDS))
    compacted = measure_check(*ROWS[name], *plainly, "--hash-compaction") if name == HASH_COMPACTION_ROW else None
    return Row(name, plain, reduced, compacted, describe_machine())


def _format_table(rows: Sequence[Row]) -> str:
    def at_least(totals: SearchTotals, figure: str) -> str:
        return figure if totals.has_ended else f"> {figure}"

    def cells(result: Row) -> tuple[str, ...]:
        spec, row = ROWS[result.name]
        fewer = (
            at_least(result.plain, f"{result.plain.states / result.reduced.states:,.1f}")
            if result.reduced.has_ended
            else "-"
        )
        states = (at_least(totals, f"{totals.states:,}") for totals in (result.plain, result.reduced))
        seconds = (at_least(totals, f"{totals.wall:.0f}") for totals in (result.plain, result.reduced))
        return f"`{spec}`, {row}", *states, fewer, *seconds, at_least(result.reduced, f"{result.reduced.cpu:.0f}")

    titles = (
        "model",
        "states, plain",
        "states, reduced",
        "factor",
        "seconds, plain",
        "seconds, reduced",
        "CPU s, reduced",
    )
    ordered = sorted(rows, key=lambda result: list(ROWS).index(result.name))
    return f"{rows[0].machine}.\n\n" + markdown_table(titles, [cells(result) for result in ordered])


def _format_compaction(rows: Sequence[Row]) -> str:
    return "".join(
        f"\nWith `--hash-compaction`, the plain search in the first row needs {row.compacted.bytes / 2**20:.0f} MiB "
        f"instead of {row.plain.bytes / 2**20:.0f} MiB, and {row.compacted.cpu / row.plain.cpu:.2f} times as much CPU "
        "time.\n"
        for row in rows
        if row.compacted is not None
    )


def shown(rows: Sequence[Row]) -> str:
    return _format_table(rows) + _format_compaction(rows)


def results_from(text: str) -> list[Row]:
    return msgspec.json.decode(text, type=list[Row])


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"the rows to measure: {', '.join(ROWS)}")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    options = parser.parse_args(arguments)
    if unknown := set(options.names) - set(ROWS):
        parser.error(f"unknown row: {min(unknown)}")
    if options.shown is not None:
        rows = saved.read(options.shown, Row)
    else:
        rows = saved.measure_and_merge(options.names, ROWS, options.save, Row, measure)
    if options.save is not None:
        saved.write(options.save, rows)
    notify(shown(rows))
    return 0


if __name__ == "__main__":
    sys.exit(main())
