"""List the mutants of the built-in specs that survive mutation testing, with an explanation for each.

    python -m bench.soundness.mistakes [NAME ...] [--seconds 3600] [--each 300]
        [--save FILE] [--shown FILE] [--document]

`oneleader mutate` runs each spec's quick check on its mutants. The explanations are in `mistakes.toml`, keyed by
the declaration that contains the mutation. A mutant that ran out of time needs no explanation. The exit status is 1 if
a surviving mutant has no explanation, or if an explanation no longer has a surviving mutant.
"""

import argparse
import json
import sys
import tomllib
from collections.abc import Callable, Sequence
from pathlib import Path

import msgspec

from bench.support import saved
from bench.support.measure import ROOT, FinishedProcess, run_process
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.addons.mutate.classify import NO_TIME
from oneleader.modelcheck.semantics.properties import FAILURE, property_names
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.soundness.mistakes"
SPECS = ROOT / "spec" / "protocols"
REASONS = ROOT / "bench/soundness/mistakes.toml"
PAGE = RESULTS / "mistakes.md"
WITHOUT_PAUSE = {
    "kubernetes_lease": ("2 clients, 1 api_server, version <= 2", "two_lead"),
    "lease": (
        "2 clients, 1 lock_service, 1 storage, last_token <= 2, life <= 1, without restart",
        "two_believe_to_hold",
    ),
}
"""Specs that are checked without pauses, which would add millions of states to their quick checks.

Each entry has the configuration, and the property that is reachable only with a pause.
"""
KILLED, SURVIVED, EQUIVALENT, NOT_TRIED = "noticed", "not noticed", "no difference", "not tried"


class Mutant(msgspec.Struct, frozen=True, order=True, rename={"item": "in"}):
    """A mutant: the first line of the mutated declaration, and the description that `mutate` prints."""

    item: str
    mistake: str


class Explanation(Mutant, frozen=True, kw_only=True):
    """The reason why a mutant survives."""

    reason: str


class SpecSurvey(msgspec.Struct, frozen=True, omit_defaults=True):
    """The mutation results of one spec.

    `results` counts the mutants by outcome. `left` lists the survivors that are not equivalent mutants, and the mutants
    that ran out of memory. `untried` lists those that ran out of time.
    """

    name: str
    results: dict[str, int]
    left: list[Mutant]
    untried: list[Mutant] = []


def list_specs() -> list[str]:
    """Return the names of the built-in specs whose properties should hold."""
    return sorted(file.stem for file in SPECS.glob("*.elect"))


def load_explanations() -> dict[str, list[Explanation]]:
    """Load the explanations, keyed by spec name."""
    return msgspec.convert(tomllib.loads(REASONS.read_text(encoding="utf-8")), dict[str, list[Explanation]])


def find_declaration(text: str, line: int) -> str:
    """Return the first line, without its comment, of the declaration that contains line number `line`."""
    first = next(
        candidate
        for candidate in reversed(text.splitlines()[:line])
        if candidate and not candidate[0].isspace() and candidate[0] != "#"
    )
    return first.partition("  #")[0].rstrip()


def build_check_options(name: str) -> list[str]:
    """Return the `mutate` options that select the check for a spec's mutants."""
    if name not in WITHOUT_PAUSE:
        return ["--check", "quick"]
    row, unreachable = WITHOUT_PAUSE[name]
    claims = [
        claim for claim in property_names(load(SPECS / f"{name}.elect")[0]) if claim not in (unreachable, FAILURE)
    ]
    return [
        "--within",
        f"{row}, channel <= 1, without drift, without pause",
        *(f"--property={selected}" for selected in claims),
    ]


def measure(name: str, seconds: float, each: float) -> SpecSurvey:
    """Run `oneleader mutate` on a spec. Raises ValueError if it does not finish."""
    spec = SPECS / f"{name}.elect"
    command = [
        sys.executable,
        "-m",
        "oneleader",
        "mutate",
        str(spec),
        *build_check_options(name),
        "--json",
        "--jobs",
        "1",
    ]
    limits = ["--time", str(seconds), "--each", str(each)]
    text = spec.read_text(encoding="utf-8")
    return parse_survey(name, text, run_process([*command, *limits], seconds=2 * seconds))


def parse_survey(name: str, text: str, done: FinishedProcess) -> SpecSurvey:
    """Parse the output of `mutate`. Raises ValueError if the command was killed or rejected the spec."""
    _, begun, rest = done.output.partition("{\n")
    try:
        mutants = json.loads(begun + rest)["mistakes"]
    except json.JSONDecodeError:
        raise ValueError(f"{name}: failed or timed out after {done.wall_seconds:.0f} s: {done.output[-300:]}") from None
    results: dict[str, int] = {}
    for mutant in mutants:
        results[mutant["result"]] = results.get(mutant["result"], 0) + 1
    left: list[Mutant] = []
    untried: list[Mutant] = []
    for mutant in mutants:
        if mutant["result"] not in {KILLED, EQUIVALENT}:
            target = untried if mutant["result"] == NOT_TRIED or mutant["why"] == NO_TIME else left
            target.append(Mutant(find_declaration(text, mutant["line"]), mutant["says"]))
    return SpecSurvey(name, results, left, untried)


def find_mismatches(results: Sequence[SpecSurvey], given: dict[str, list[Explanation]]) -> list[str]:
    """Return a message for each survivor without an explanation, and for each obsolete explanation."""
    wrong = []
    for survey in results:
        left, explained = (
            set(survey.left),
            {Mutant(mutant.item, mutant.mistake) for mutant in given.get(survey.name, [])},
        )
        wrong += [
            f"{survey.name}: unexplained survivor: {mutant.mistake}, in `{mutant.item}`" for mutant in left - explained
        ]
        wrong += [
            f"{survey.name}: no longer survives: {mutant.mistake}, in `{mutant.item}`"
            for mutant in explained - left - set(survey.untried)
        ]
    return sorted(wrong)


def shown(results: Sequence[SpecSurvey]) -> str:
    """Format the counts by outcome as Markdown."""
    counts = [
        (
            survey.name,
            str(sum(survey.results.values())),
            *(str(survey.results.get(result, 0)) for result in (KILLED, EQUIVALENT, SURVIVED)),
            str(sum(count for result, count in survey.results.items() if result not in {KILLED, EQUIVALENT, SURVIVED})),
        )
        for survey in results
    ]
    titles = ("spec", "mutants", "killed", "equivalent", "survived", "undecided")
    return markdown_table(titles, counts)


def _name(survey: SpecSurvey) -> str:
    return survey.name


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run mutation testing or load saved results, and print the tables."""
    explanations = load_explanations()
    every = list_specs()
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("names", nargs="*", metavar="NAME", help="the specs to measure; default: all")
    parser.add_argument("--seconds", type=float, default=3600.0, help="time limit per spec; default: %(default)s")
    parser.add_argument("--each", type=float, default=300.0, help="time limit per mutant; default: %(default)s")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON after each spec")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results/mistakes.md")
    options = parser.parse_args(arguments)
    if unknown := sorted(set(options.names) - set(every)):
        parser.error(
            f"not a built-in spec that is expected to hold: {', '.join(unknown)}; choose from {', '.join(every)}"
        )
    if options.shown is not None:
        surveys = saved.read(options.shown, SpecSurvey)
    else:
        surveys = []
        for name in options.names or every:
            survey = measure(name, options.seconds, options.each)
            print(f"{name}: {survey.results}", file=sys.stderr, flush=True)
            kept = (
                saved.read(options.save, SpecSurvey) if options.save is not None and options.save.exists() else surveys
            )
            surveys = sorted((*(each for each in kept if each.name in set(every) - {name}), survey), key=_name)
            if options.save is not None:
                saved.write(options.save, surveys)
    if wrong := find_mismatches(surveys, explanations):
        print("\n".join(wrong), file=sys.stderr)
        return 1
    if options.document:
        replace_block(PAGE, COMMAND, shown(surveys))
    notify(shown(surveys))
    return 0


if __name__ == "__main__":
    sys.exit(main())
