"""Run `prove`, without hints, on generated variants of known elections.

    python -m bench.generality [SEED ...] [--half held-out] [--count 150] [--jobs 1] [--save FILE] [--document]

Each seed selects an election, one to four rewrites from `bench.rewrites`, and sometimes a mutation. Even seeds are for
developing the prover. Odd seeds above 699 are held out, and only they are reported.
"""

from __future__ import annotations

import argparse
import re
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from random import Random

import msgspec

from bench import saved
from bench.measure import ROOT, run_process
from bench.ported import OPEN, PROVED_FOR, parse_attempt
from bench.rewrites import REWRITES, Election
from bench.tables import RESULTS, markdown_table, replace_block
from oneleader.modelcheck.mutations.mutants import generate_mutants
from oneleader.spec import syntax
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

COMMAND = "python -m bench.generality"
FIRST_HELD_OUT_SEED = 701
"""The lower odd seeds were used to develop the prover."""
PAGE = RESULTS / "generality.md"
ELECTIONS = (
    Election("spec/protocols/raft.elect"),
    Election("spec/protocols/prevote.elect"),
    Election("spec/protocols/production.elect", votes="backers"),
    Election("bench/elections/etcd_raft.elect", voted_for="vote", request="vote_req", vote="vote_resp"),
    Election(
        "bench/elections/kraft.elect", "epoch", "voted", "granted", "vote_request", "vote_response", "false, true"
    ),
    Election("bench/elections/ceph.elect", "round", "acked", "acked_me", "propose", "ack"),
    Election("bench/elections/zen2.elect", voted_for="", votes="joins", request="start_join", vote="join"),
    Election("bench/elections/learners.elect"),
    Election("bench/elections/request_id.elect", grants=None),
)
MAX_REWRITES = 4
MUTATION_PROBABILITY = 0.2
PROVED, UNPROVED, UNSAFE = "proved", "not proved", "unsafe"


@dataclass(frozen=True)
class Variant:
    """A generated spec, with the name of its election and the changes that were applied."""

    election: str
    changes: tuple[str, ...]
    text: str


class Attempt(msgspec.Struct, frozen=True):
    """The result for one seed, which is its `name`. `cpu` is in seconds."""

    name: str
    election: str
    changes: tuple[str, ...]
    outcome: str
    cpu: float


def load_election(election: Election) -> str:
    """Return a spec without comments, and without the properties that depend on its exact shape.

    What remains are the standard properties of `leader`, which the rewrites preserve, and a check for three processes.
    """
    source = Source(election.path, (ROOT / election.path).read_text(encoding="utf-8"))
    items = [item for item in parse(source).items if not isinstance(item, syntax.PropertyItem | syntax.CheckItem)]
    first_check = next(item for item in parse(source).items if isinstance(item, syntax.CheckItem))
    text = "".join(f"{format_declaration(item)}\n\n" for item in items)
    text = re.sub(r"\n {8}(and|or) ", r" \1 ", text)  # The rewrites expect each guard on one line.
    text = re.sub(r",\s+confirmed by .*", "", text)
    return text + "\n".join(format_declaration(first_check).splitlines()[:2]) + "\n"


def generate_variant(seed: int) -> Variant:
    """Return the variant of a seed."""
    rng = Random(seed)
    election = rng.choice(ELECTIONS)
    text, changes = load_election(election), []
    chosen = rng.sample(REWRITES, rng.randint(1, MAX_REWRITES))
    for rewrite in (item for item in REWRITES if item in chosen):
        if (rewritten := rewrite(text, election, rng)) != text:
            text = rewritten
            changes.append(rewrite.__name__)
    if not changes or rng.random() < MUTATION_PROBABILITY:
        mutant = rng.choice(generate_mutants(check(Source(election.path, text))[0]))
        text = mutant.protocol.source.text
        changes.append(f"mutation: {mutant}")
    return Variant(Path(election.path).stem, tuple(changes), text)


def measure(seed: int, seconds: float) -> Attempt:
    """Time the whole `prove` command on a variant. It counts as proved if every size that proofs support is."""
    variant = generate_variant(seed)
    with tempfile.TemporaryDirectory() as directory:
        spec = Path(directory) / "variant.elect"
        spec.write_text(variant.text, encoding="utf-8")
        command = [sys.executable, "-m", "oneleader", "prove", str(spec), "--fresh", "--json", "--quiet"]
        attempt = parse_attempt(str(seed), run_process([*command, "--search-time", f"{seconds:g}"]))
    statuses = set(attempt.sizes.values())
    if attempt.answer == "violated":
        outcome = UNSAFE
    else:
        outcome = PROVED if PROVED_FOR in statuses and OPEN not in statuses else UNPROVED
    return Attempt(str(seed), variant.election, variant.changes, outcome, round(attempt.cpu, 1))


def format_table(attempts: Sequence[Attempt]) -> str:
    """Format the results by election. Variants with a counterexample are counted separately."""

    def format_row(name: str, group: Sequence[Attempt]) -> tuple[str, ...]:
        safe = [item for item in group if item.outcome != UNSAFE]
        proved = [item for item in safe if item.outcome == PROVED]
        median = f"{statistics.median(item.cpu for item in safe):.1f}" if safe else "-"
        return name, str(len(group) - len(safe)), str(len(safe)), str(len(proved)), median

    names = sorted({item.election for item in attempts})
    rows = [format_row(name, [item for item in attempts if item.election == name]) for name in names]
    titles = ("election", "refuted", "other variants", "proved", "median CPU s")
    return markdown_table(titles, [*rows, format_row("all", attempts)])


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("seeds", nargs="*", type=int, metavar="SEED", help="the seeds to measure instead of a half")
    parser.add_argument("--half", choices=("development", "held-out"), default="held-out", help="default: %(default)s")
    parser.add_argument("--count", type=int, default=150, help="the number of seeds of the half; default: %(default)s")
    parser.add_argument("--seconds", type=float, default=120.0, help="search time per spec; default: %(default)s")
    parser.add_argument("--jobs", type=int, default=1, help="the specs to prove at a time; default: %(default)s")
    parser.add_argument("--print", action="store_true", help="print the specs instead of proving them")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the table into the results page")
    options = parser.parse_args(arguments)
    if options.jobs < 1:
        parser.error("--jobs must be positive")
    first = FIRST_HELD_OUT_SEED if options.half == "held-out" else 0
    seeds = options.seeds or range(first, first + 2 * options.count, 2)
    if options.print:
        notify("\n".join(generate_variant(seed).text for seed in seeds))
        return 0
    attempts = [] if options.shown is None else saved.read(options.shown, Attempt)
    with ThreadPoolExecutor(options.jobs) as pool:
        for attempt in pool.map(lambda seed: measure(seed, options.seconds), seeds if options.shown is None else ()):
            attempts.append(attempt)
            print(attempt, file=sys.stderr, flush=True)
            if options.save is not None:
                saved.write(options.save, attempts)
    if options.document:
        replace_block(PAGE, COMMAND, format_table(attempts))
    notify(format_table(attempts))
    return 0


if __name__ == "__main__":
    sys.exit(main())
