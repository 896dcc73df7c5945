"""Time whole commands in this checkout and in another one, and report the ratios.

    python -m bench.commands OTHER_CHECKOUT [--only NAME|GROUP ...] [--runs 3] [--limit 300]

Each checkout must be installed in its own `.venv`. The two take turns, so the ratios are less sensitive to the
machine's load than the times are. A command is timed from the start of Python to its exit, and its CPU time includes
the C compiler and all other subprocesses. Every run has a new cache directory:

- Edited: the command runs once, two assignments in the spec are swapped, and the second run is timed.
- Unchanged: the second of two identical runs is timed.
- Empty cache: the first command after an installation, which also builds the parser's tables and the engine.
- Otherwise a small unrelated check runs first, so the parser's tables and the engine are cached but the models are not.

The group `first-runs` has realistic specs with an empty cache. `own-spec` and `edits` run the five main commands on
edits of `production`. `report-check` verifies a report with its author's cache, and `report-check-first` with an empty
one. Both need `--limit 900`, and the load affects their CPU time, because the short attempts of cvc5 count wall time.
"""

from __future__ import annotations

import argparse
import shlex
import shutil
import statistics
import sys
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from bench.measure import ROOT, FinishedProcess, describe_machine, run_interleaved, run_process
from bench.tables import markdown_table

COMMAND = "python -m bench.commands"
TITLES = ("command", "other: CPU s", "this: CPU s", "CPU ratio", "other: wall s", "this: wall s", "wall ratio")

RAFT, PRODUCTION = "spec/protocols/raft.elect", "spec/protocols/production.elect"
EDIT = {"    role := candidate\n    voted_for := self\n": "    voted_for := self\n    role := candidate\n"}
"""Swaps two assignments. That changes every compiled model, but no verdict or state count."""

DRAINING = {
    "    timer election:": "    draining: bool = false\n    timer election:",
    "on take_over(t) from old_leader if t == term and role == follower:": (
        "input drain(value: bool):\n    draining := value\n\n"
        "on take_over(t) from old_leader if t == term and role == follower and not draining:"
    ),
}
"""Adds a variable and a handler to `production`."""

UNKNOWN = 3
"""The exit status of a command that has no answer."""

UNRELATED_CHECK = "check raft --within '2 nodes, term <= 2' --property a_leader_emerges"
"""Caches what does not depend on the spec, as on any machine where Oneleader has been used."""


@dataclass(frozen=True)
class Case:
    """A command to time.

    Attributes:
        arguments: The arguments of `oneleader`. `{spec}` is a copy of `spec`. None means `make verify` in a new clone.
            Semicolons separate commands that run in a row, and whose times are added.
        warm_up: The arguments of a command that runs first with the same cache, and is not timed.
        spec: A file in this checkout, so that both checkouts get the same input.
        changes: The replacements that turn `spec` into `{spec}`.
        edits_spec: Whether `{spec}` is edited before the timed command.
        clears_cache: Whether the timed command gets an empty cache, as on another person's machine.
        statuses: The exit statuses of a successful run.
    """

    title: str
    arguments: str | None
    warm_up: str | None = UNRELATED_CHECK
    spec: str = RAFT
    edits_spec: bool = False
    clears_cache: bool = False
    statuses: tuple[int, ...] = (0,)
    changes: Mapping[str, str] = field(default_factory=dict)


def _own_spec_case(title: str, arguments: str, warm_up: str | None = None) -> Case:
    return Case(f"{title}, a new variable and handler", arguments, warm_up, PRODUCTION, changes=DRAINING)


def _lease_case(duration: str, renew: str, retry: str) -> Case:
    arguments = f"lease kubernetes --duration {duration} --renew {renew} --retry {retry}"
    return Case(f"`lease kubernetes`, {duration}/{renew}/{retry}", arguments, statuses=(0, 1, 3))


_PLAIN_SEARCH = (
    "check {spec} --within '3 nodes, term <= 4' --threads 1 --without symmetry --without dead-variables "
    "--without dead-messages --without always-armed"
)

FIRST_RUNS = {
    "check-production": Case("`check`, an edited `production`", "check {spec}", None, PRODUCTION, edits_spec=True),
    "check-log-index": Case(
        "`check`, `production` with a log index", "check {spec}", None, "bench/edits/log_index.elect", statuses=(1,)
    ),
    "check-drain": Case("`check`, `production` with draining", "check {spec}", None, "bench/edits/drain.elect"),
    "check-lease": Case("`check lease`", "check lease", None),
    "check-members": Case(
        "`check production_members`, 3 nodes, 2 terms",
        "check production_members --within '3 nodes, term <= 2, version <= 2' --memory 6G",
        None,
        statuses=(1,),  # One row cannot reach all sanity checks, so the answer is "vacuous".
    ),
    "check-plain": Case("`check`, 5.9 million states", _PLAIN_SEARCH, None, "tests/oracles/raft_election.elect"),
    "prove-production": Case("`prove`, an edited `production`", "prove {spec}", None, PRODUCTION, edits_spec=True),
    "compare": Case("`compare`", "compare", None),
    "tune": Case("`tune`", "tune", None),
}
"""Commands with empty caches."""

_WHOLE_PATH = (
    "check {spec}; prove {spec}; compare {spec}; report {spec} --out report.html; generate {spec} --out package"
)
EDITS = {
    f"path-{name}": Case(
        f"`check` to `generate`, `{name}`", _WHOLE_PATH, None, f"bench/edits/{name}.elect", statuses=(0, 1, UNKNOWN)
    )
    for name in ("backoff", "draining", "flexible", "health", "pause")
}
"""Five commands on edits for which a release may have no answer. Its time until it gives up then counts."""

_UPGRADE = "upgrade production {spec}"
OWN_SPEC = {
    "own-check": _own_spec_case("`check`", "check {spec}"),
    "own-path": _own_spec_case("`check` to `generate`", _WHOLE_PATH),
    "own-upgrade": _own_spec_case("`upgrade`", _UPGRADE),
    "own-bundle": _own_spec_case("`bundle --upgrades`", "bundle {spec} --upgrades production --out dist", _UPGRADE),
}
"""The path of a user's own election, which starts with empty caches."""

_CHECK_REPORT = "report --check report.html", "report {spec} --out report.html"
CASES = FIRST_RUNS | OWN_SPEC | EDITS
CASES |= {
    "check-edited": Case("`check` of an edited `raft`", "check {spec}", "check {spec}", edits_spec=True),
    "check-unchanged": Case("`check` of an unchanged `raft`", "check {spec}", "check {spec}"),
    "check-first": Case("`check raft`, empty cache", "check {spec}", None),
    "check-violated": Case("`check vote_forgotten`", "check vote_forgotten", statuses=(1,)),
    "prove-edited": Case("`prove` of an edited `raft`", "prove {spec}", "prove {spec}", edits_spec=True),
    "report": Case("`report raft`", "report raft"),
    "report-check": _own_spec_case("`report --check`", *_CHECK_REPORT),
    "report-check-first": replace(_own_spec_case("`report --check`, empty cache", *_CHECK_REPORT), clears_cache=True),
    "lease": Case("`lease kubernetes`", "lease kubernetes", statuses=(0, 1, 3)),
    "lease-60": _lease_case("60s", "40s", "5s"),
    "lease-137": _lease_case("137s", "107s", "26s"),
    "lease-3": _lease_case("3s", "1s", "200ms"),
    "upgrade": Case("`upgrade raft production`", "upgrade raft production"),
    "verify": Case("`make verify` in a new clone", None, None),
}
GROUPS = {"first-runs": tuple(FIRST_RUNS), "own-spec": tuple(OWN_SPEC), "edits": tuple(EDITS)}


class CommandError(Exception):
    """A command exited with an unexpected status."""


def time_case(case: Case, checkout: Path, limit_seconds: float) -> FinishedProcess | None:
    """Run a case once, and return None if it exceeds the limit or its answer is unknown. Raises CommandError."""
    with tempfile.TemporaryDirectory(prefix="oneleader-bench-") as name:
        directory = Path(name)
        spec = directory / Path(case.spec).name
        text = _apply_changes((ROOT / case.spec).read_text(encoding="utf-8"), case.changes)
        spec.write_text(text, encoding="utf-8")

        def run(*command: str, spent: float = 0.0) -> FinishedProcess:
            environment = {"ONELEADER_CACHE": str(directory / "cache"), "ONELEADER_REUSE": "1", "PYTHONPATH": ""}
            return run_process(command, directory, environment, limit_seconds - spent)

        def oneleader(arguments: str, spent: float = 0.0) -> FinishedProcess:
            words = (word.format(spec=spec) for word in shlex.split(arguments))
            return run(str(_executable(checkout)), *words, spent=spent)

        if case.warm_up is not None:
            oneleader(case.warm_up)
        if case.clears_cache:
            shutil.rmtree(directory / "cache")
        if case.edits_spec:
            spec.write_text(_apply_changes(text, EDIT), encoding="utf-8")
        if case.arguments is not None:
            first, *others = case.arguments.split(";")
            finished = oneleader(first)
            for arguments in others:
                if finished.wall_seconds < limit_seconds:
                    finished = _add_times([finished, oneleader(arguments, finished.wall_seconds)])
        elif (finished := run("git", "clone", "--quiet", str(checkout), "clone")).exit_status == 0:
            finished = run("make", "-C", "clone", "verify")
    if finished.wall_seconds >= limit_seconds or (finished.exit_status == UNKNOWN and UNKNOWN not in case.statuses):
        return None
    if finished.exit_status not in case.statuses:
        raise CommandError(f"{case.title} in {checkout}: status {finished.exit_status}\n{finished.output[-2000:]}")
    return finished


def _apply_changes(text: str, changes: Mapping[str, str]) -> str:
    for old, new in changes.items():
        if old not in text:
            raise CommandError(f"the spec no longer contains {old!r}, which this benchmark edits")
        text = text.replace(old, new)
    return text


def _add_times(runs: Sequence[FinishedProcess]) -> FinishedProcess:
    """Return the first run that failed, or else the first run, with the total times of all."""
    return replace(
        max(runs, key=lambda run: run.exit_status != 0),
        cpu_seconds=sum(run.cpu_seconds for run in runs),
        wall_seconds=sum(run.wall_seconds for run in runs),
    )


def _executable(checkout: Path) -> Path:
    return checkout / ".venv" / "bin" / "oneleader"


def table_row(case: Case, other: Sequence[FinishedProcess | None], this: Sequence[FinishedProcess | None]) -> list[str]:
    """Return the median times and their ratios. A checkout has no figures if one of its runs had no answer."""
    cells = [case.title]
    for clock in ("cpu_seconds", "wall_seconds"):
        before, after = (
            None if None in runs else statistics.median(getattr(run, clock) for run in runs) for runs in (other, this)
        )
        cells += ["-" if seconds is None else f"{seconds:.2f}" for seconds in (before, after)]
        cells.append("-" if before is None or after is None else f"{before / after:.1f}")
    return cells


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("other", type=Path, metavar="OTHER_CHECKOUT", help="the checkout to compare with")
    parser.add_argument("--only", nargs="+", choices=[*CASES, *GROUPS], default=list(CASES), help="default: all")
    parser.add_argument("--runs", type=int, default=3, help="runs of each command; default: %(default)s")
    parser.add_argument("--limit", type=float, default=300.0, help="seconds for each run; default: %(default)s")
    options = parser.parse_args(arguments)
    if options.runs < 1 or not options.limit > 0:
        parser.error("--runs and --limit must be positive")
    checkouts = (options.other.resolve(), ROOT)
    for checkout in checkouts:
        if not _executable(checkout).exists():
            parser.error(f"{_executable(checkout)} does not exist; run `make setup` in that checkout")
    rows = []
    for case in (CASES[name] for chosen in options.only for name in GROUPS.get(chosen, (chosen,))):
        jobs = [(partial(time_case, case, checkout, options.limit), options.runs) for checkout in checkouts]
        try:
            rows.append(table_row(case, *run_interleaved(jobs)))
            print(*rows[-1], sep=" | ", file=sys.stderr)
        except CommandError as problem:
            sys.exit(f"{COMMAND}: {problem}")
    text = (
        f"{describe_machine()}. Runs of each command: {options.runs}. The figures are medians. A ratio above "
        "1 means that this checkout is faster; "
        f"`-` means that a run had no answer within {options.limit:g} s.\n\n{markdown_table(TITLES, rows)}"
    )
    print(text, end="")


if __name__ == "__main__":
    main()
