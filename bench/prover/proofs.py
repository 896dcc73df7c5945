"""Measure the cost of proofs, with a given invariant and from scratch, of rechecking them, and how they scale.

    python -m bench.prover.proofs [--runs 5] [--long-runs 3] [--mypyvy CLONE]
        [--save bench/results/proofs.json] [--document] [--json]

Whole commands are timed including Python's startup and their child processes. The phases of a proof are timed inside a
child process (`bench.prover.proof_parts`). All runs are interleaved. An unexpected verdict is an error, and no times
are reported in that case.
"""

import argparse
import json
import os
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import asdict
from functools import partial
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from bench.prover.mypyvy import PATH_VARIABLE, Mypyvy, PeerError, PeerMissingError, open_clone, run_mypyvy
from bench.prover.proof_parts import Figures, Part, PartError, measure_part
from bench.prover.proof_tables import (
    BMC,
    FROM_SCRATCH,
    GIVEN,
    GIVEN_ANY,
    RECHECK,
    SAME_FROM_SCRATCH,
    SAME_GIVEN,
    START,
    Results,
    Row,
    evaluate_goals,
    headline,
    shown,
)
from bench.support.measure import ROOT, FinishedProcess, describe_machine, run_interleaved, run_process
from bench.support.tables import document

COMMAND = "python -m bench.prover.proofs"
RAFT = "spec/protocols/raft.elect"
WITH_INVARIANT = "tests/modelcheck/proof/raft_with_invariant.elect"
OTHERS = ("prevote", "lock_service", "ring")
BROKEN = {"vote_forgotten": 7, "half_is_enough": 6}
"""Broken specs, with the length of the shortest run in which two leaders share a token."""

SIZES = ("3", "4", "5", "7", "9", "any")
REFUTED = ("3", "4", "5", "7")
"""At 9 nodes a refutation of every goal takes minutes."""

EXAMPLES = (
    ("updr", "examples/ring_leader_election.pyv", "ring, from scratch"),
    ("updr", "examples/lockserv.pyv", "lock service, from scratch"),
    ("verify", "examples/ring_leader_election.pyv", "ring, invariant given"),
    ("verify", "examples/lockserv.pyv", "lock service, invariant given"),
    ("verify", "examples/raft_epr.pyv", "Raft, invariant given"),
)
"""mypyvy's own examples, as (mode, file, task name)."""

ORACLE = "tests/oracles/raft_election.elect"
SAME = str(ROOT / "bench/specs/other_tools/raft_election.pyv")
"""RaftElection.tla, ported to Oneleader (`ORACLE`) and to mypyvy."""

TIMEOUT_SECONDS = 600.0
"""The time limit of each measurement, in seconds."""


class CommandError(Exception):
    """A command gave an unexpected result."""


type Measure = Callable[[], Row]


# Commands -------------------------------------------------------------------------------------------------------------


def oneleader(arguments: Sequence[str], statuses: Sequence[int]) -> FinishedProcess:
    """Run `oneleader`. Raises CommandError if its exit status is not in `statuses`."""
    done = run_process([sys.executable, "-m", "oneleader", *arguments], seconds=TIMEOUT_SECONDS)
    if done.exit_status not in statuses:
        raise CommandError(f"oneleader {' '.join(arguments)}: status {done.exit_status}\n{done.output[-2000:]}")
    return done


def _row(table: str, task: str, engine: str, answer: str, done: FinishedProcess) -> Row:
    return Row(table, task, engine, answer, {"cpu": done.cpu_seconds, "wall": done.wall_seconds})


def start() -> Row:
    return _row("command", START, "oneleader --version", "", oneleader(["--version"], [0]))


def prove(task: str, spec: str, more: Sequence[str] = (), must: bool = False) -> Row:
    """Time `oneleader prove`. Raises CommandError if it fails, or if `must` is set and the spec is not proved."""
    done = oneleader(["prove", spec, "--fresh", *more, "--json", "--quiet"], [0, 3])
    answer = str(json.loads(done.output)["answer"])
    if must and answer != "proved":
        raise CommandError(f"oneleader prove {spec}: {answer}")
    return _row("command", task, " ".join(["oneleader prove", *more]), answer, done)


def bmc(spec: str, steps: int) -> Row:
    """Time the search for the shortest counterexample of a broken spec."""
    file = f"spec/broken/{spec}.elect"
    done = oneleader(["bmc", file, "--property", "one_leader_per_token", "--json"], [1])
    return _row("command", f"{BMC}{spec}", "oneleader bmc", parse_bmc_verdict(done.output, spec, steps), done)


def parse_bmc_verdict(output: str, spec: str, steps: int) -> str:
    """Parse a verdict of `bmc`. Raises CommandError unless it is a violation after exactly `steps` steps."""
    verdict = json.loads(output)
    if verdict["answer"] != "violated" or verdict["clean_steps"] != steps - 1:
        raise CommandError(f"oneleader bmc {spec}: {verdict['reason']}; expected a violation after {steps} steps")
    return f"violated, {steps} steps"


def recheck(certificate: str) -> Row:
    return _row("command", RECHECK, "oneleader recheck", "holds", oneleader(["recheck", certificate, RAFT], [0]))


# Parts and peers ------------------------------------------------------------------------------------------------------


def time_part(name: str, certificate: str, size: str = "any") -> Row:
    """Time one phase of a proof in its own process. Raises PartError if it fails."""
    figures: Figures = measure_part(Part(name, certificate, size), TIMEOUT_SECONDS)
    return Row(name, size, "oneleader", "", figures)


def time_peer(mypyvy: Mypyvy, mode: str, file: str, task: str, seconds: float = TIMEOUT_SECONDS) -> Row:
    answer, done = run_mypyvy(mypyvy, mode, file, seconds)
    return _row("peer", task, f"mypyvy {mode} {Path(file).name}", answer, done)


def peer_jobs(mypyvy: Mypyvy, election: str, updr_seconds: float, runs: int) -> list[tuple[Measure, int]]:
    """Return the jobs for mypyvy's examples, and for both tools on the same protocol.

    `election` is the path of that protocol's spec with an invariant.
    """
    any_size = ("--sizes", "any")
    return [
        (partial(prove, SAME_GIVEN, election, ("--no-search", *any_size), True), runs),
        (partial(time_peer, mypyvy, "verify", SAME, SAME_GIVEN), runs),
        (partial(prove, SAME_FROM_SCRATCH, ORACLE, any_size, True), runs),
        # Run this only once, because it has never been seen to finish.
        (partial(time_peer, mypyvy, "updr", SAME, SAME_FROM_SCRATCH, updr_seconds), 1),
        *((partial(time_peer, mypyvy, *example), runs) for example in EXAMPLES),
    ]


# All ------------------------------------------------------------------------------------------------------------------


def jobs(given: str, found: str, runs: int, long_runs: int) -> list[tuple[Measure, int]]:
    """Return Oneleader's jobs with their numbers of runs. `given` and `found` are paths of certificates."""
    return [
        (start, runs),
        (partial(prove, GIVEN, WITH_INVARIANT, ("--no-search",), True), runs),
        (partial(prove, GIVEN_ANY, WITH_INVARIANT, ("--no-search", "--sizes", "any"), True), runs),
        (partial(prove, f"raft{FROM_SCRATCH}", RAFT, (), True), runs),
        *((partial(prove, f"{name}{FROM_SCRATCH}", f"spec/protocols/{name}.elect"), long_runs) for name in OTHERS),
        (partial(recheck, found), runs),
        (partial(time_part, "cvc5", found), runs),
        (partial(time_part, "checked", found), runs),
        *((partial(bmc, spec, steps), runs) for spec, steps in BROKEN.items()),
        (partial(time_part, "hypotheses", given), runs),
        *((partial(time_part, "obligations", given, size), runs) for size in SIZES),
        *((partial(time_part, "refutations", given, size), long_runs) for size in REFUTED),
    ]


def run(mypyvy: Mypyvy | None, missing: str, updr_seconds: float, runs: int, long_runs: int) -> Results:
    """Run all measurements. Raises CommandError, PartError or PeerError if one fails."""
    with tempfile.TemporaryDirectory(prefix="oneleader-proofs-") as folder:
        given, inferred = f"{folder}/given", f"{folder}/found"
        # One size suffices here, because the measured phases generate their own refutations.
        oneleader(["prove", WITH_INVARIANT, "--no-search", "--sizes", "3,any", "--out", given, "--quiet"], [0])
        oneleader(["prove", RAFT, "--fresh", "--out", inferred, "--quiet"], [0])
        every = jobs(given, inferred, runs, long_runs)
        if mypyvy is not None:
            same = f"{folder}/same"
            oneleader(["prove", ORACLE, "--fresh", "--sizes", "any", "--out", same, "--quiet"], [0])
            every += peer_jobs(mypyvy, f"{same}/proof.elect", updr_seconds, long_runs)
        rows = [median_of(repeats) for repeats in run_interleaved(every)]
    peer_version = f"mypyvy of commit {mypyvy.version}" if mypyvy is not None else ""
    return Results(describe_machine(), versions(), peer_version, missing, tuple(rows), evaluate_goals(rows))


def median_of(runs: Sequence[Row]) -> Row:
    """Return the median of each figure. If the answers differ, all of them are listed."""
    first = runs[0]
    figures = {name: statistics.median(row.figures[name] for row in runs) for name in first.figures}
    answers = " or ".join(dict.fromkeys(row.answer for row in runs))
    return Row(first.table, first.task, first.engine, answers, figures, len(runs))


def versions() -> str:
    """Return the versions of Oneleader and the solvers."""
    names = {"oneleader": "oneleader", "z3": "z3-solver", "cvc5": "cvc5", "python-sat": "python-sat"}
    return ", ".join(f"{name} {_version(package)}" for name, package in names.items())


def _version(package: str) -> str:
    try:
        return version(package)
    except PackageNotFoundError:
        return "(not installed)"


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON, and evaluate the goals again."""
    data = json.loads(text)
    rows = tuple(Row(**row) for row in data["rows"])
    return Results(data["machine"], data["versions"], data["peer"], data["missing"], rows, evaluate_goals(rows))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a goal is missed, or 2 if a measurement failed."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument(
        "--long-runs", type=int, help="runs of slow tasks that have no goal; default: --runs, but at most 3"
    )
    parser.add_argument(
        "--mypyvy", metavar="CLONE", default=os.environ.get(PATH_VARIABLE), help=f"default: ${PATH_VARIABLE}"
    )
    parser.add_argument(
        "--updr-seconds",
        type=float,
        default=60.0,
        metavar="S",
        help="time limit for mypyvy on Raft; default: %(default)s",
    )
    parser.add_argument("--json", action="store_true", help="print JSON instead of tables")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    try:
        if options.shown is not None:
            results = results_from(options.shown.read_text(encoding="utf-8"))
        else:
            mypyvy, missing = _find_mypyvy(options.mypyvy)
            results = run(
                mypyvy, missing, options.updr_seconds, options.runs, options.long_runs or min(options.runs, 3)
            )
    except (CommandError, PartError, PeerError) as problem:
        print(problem, file=sys.stderr)
        return 2
    as_json = json.dumps(asdict(results), indent=2)
    if options.save is not None:
        options.save.write_text(as_json + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results), headline(results))
    print(as_json if options.json else shown(results))
    return 0 if all(goal.holds for goal in results.goals) else 1


def _find_mypyvy(place: str | None) -> tuple[Mypyvy | None, str]:
    """Return mypyvy, or None and the reason why it is unavailable."""
    try:
        return open_clone(place), ""
    except PeerMissingError as problem:
        return None, str(problem)


if __name__ == "__main__":
    sys.exit(main())
