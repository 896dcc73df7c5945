"""Mutate the front end, and count the mutants that the source check catches.

    python -m bench.soundness.source_check [FAULT ...] [--effort 1] [--save FILE] [--document]

Each fault in `source_check.toml` replaces some text in `spec/`. It is applied in memory, one at a time.
"""

import argparse
import cProfile
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from random import Random
from types import CodeType
from typing import NamedTuple
from unittest.mock import patch

import msgspec

from bench.soundness.mutation import Edit, mutate
from bench.support import saved
from bench.support.measure import ROOT
from bench.support.tables import document, markdown_table
from oneleader.modelcheck.source_check import search
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec import syntax
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check_file
from tests.properties.compound_specs import write_spec

COMMAND = "python -m bench.soundness.source_check"
FAULTS = ROOT / "bench/soundness/source_check.toml"
SPECS = ROOT / "tests" / "modelcheck" / "source_check" / "specs"
COMPOUND_SEEDS = range(30)
PAIRS_PER_FAULT = 6
LIMITS = (
    *("RANDOM_STATES", "REPEATS", "CONDITION_TRIES", "COMPARISON_TRIES", "PARTS_TRIES"),
    *("SIZE_WORK", "SUBJECT_WORK", "SPEC_COST", "STATES_PER_PATH"),
)
"""The limits of the search that `--effort` multiplies."""


class Fault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A fault in the front end.

    Attributes:
        is_known: Whether the front end once had it.
        harmless_in: The specs whose typed form it changes without changing the meaning, each with the reason.
    """

    description: str
    edits: tuple[Edit, ...]
    is_known: bool = False
    harmless_in: dict[str, str] = {}


class DetectionResult(msgspec.Struct, frozen=True):
    """The result for the fault `name`.

    Attributes:
        changed: The number of specs that the faulty front end accepts with another typed form, or accepts at all.
        caught: The specs in a fixed sample of these for which the check reports a difference.
        missed: The rest of the sample.
        is_caught: Whether the check reports a difference for any spec, in the sample or not.
    """

    name: str
    changed: int
    caught: tuple[str, ...]
    missed: tuple[str, ...]
    is_caught: bool


# Building a mutant ---------------------------------------------------------------------------------------------------


def read_faults() -> dict[str, Fault]:
    return msgspec.toml.decode(FAULTS.read_bytes(), type=dict[str, Fault])


def mutate_front_end(fault: Fault) -> AbstractContextManager[set[CodeType]]:
    return mutate("spec", fault.edits)


# Measuring -----------------------------------------------------------------------------------------------------------

Forms = tuple[Protocol, Protocol, object] | None
"""The typed form without and with clocks and what its step properties watch, or None if the spec is rejected."""


class Spec(NamedTuple):
    """A test spec, with its translation by the correct front end and the code that ran for it."""

    file: syntax.File
    forms: Forms
    executed: set[object]


def load_specs() -> dict[str, Spec]:
    """Return the test specs by name. A correct front end rejects some of them."""
    paths = {**list_builtin_specs(), **{f"tests/{path.stem}": path for path in sorted(SPECS.rglob("*.elect"))}}
    texts = {name: path.read_text(encoding="utf-8") for name, path in paths.items()}
    texts |= {f"compound/{seed}": write_spec(seed) for seed in COMPOUND_SEEDS}
    specs = {}
    for name, text in texts.items():
        file = parse(Source(name, text))
        with cProfile.Profile() as profile:
            forms = translate(file)
        specs[name] = Spec(file, forms, {entry.code for entry in profile.getstats()})
    return specs


def translate(file: syntax.File) -> Forms:
    try:
        protocol, _ = check_file(file)
    except SpecError:
        return None
    watched = [reads_of_step(protocol, claim) for claim in protocol.properties if claim.kind is PropertyKind.STEP]
    return protocol, with_clocks(protocol, protocol.faults), watched


def is_mismatch(protocol: Protocol) -> bool:
    try:
        compare_with_text(protocol)
    except SourceMismatchError:
        return True
    return False


def measure(name: str, fault: Fault, specs: Mapping[str, Spec]) -> DetectionResult:
    """Run the source check on the specs whose typed form a fault changes."""
    with mutate_front_end(fault) as replaced:
        forms = {key: translate(spec.file) for key, spec in specs.items() if not replaced.isdisjoint(spec.executed)}
        changed = {spec: form[0] for spec, form in forms.items() if form is not None and form != specs[spec].forms}
        # Each spec has its own rank, so that a new test spec replaces at most one member of the sample.
        ranked = sorted(changed, key=lambda spec: Random(f"{name} {spec}").random())
        sample, others = ranked[:PAIRS_PER_FAULT], ranked[PAIRS_PER_FAULT:]
        caught = tuple(spec for spec in sample if is_mismatch(changed[spec]))
        is_caught = bool(caught) or any(is_mismatch(changed[spec]) for spec in others)
    return DetectionResult(name, len(changed), caught, tuple(spec for spec in sample if spec not in caught), is_caught)


def format_tables(outcomes: Sequence[DetectionResult], faults: Mapping[str, Fault]) -> str:
    """Format the totals of the known faults and of the new ones."""

    def list_unexplained(outcome: DetectionResult) -> list[str]:
        return [spec for spec in outcome.missed if spec not in faults[outcome.name].harmless_in]

    def count(group: Sequence[DetectionResult]) -> dict[str, int]:
        missed, unexplained = (sum(len(item.missed) for item in group), sum(map(len, map(list_unexplained, group))))
        return {
            "Faults": len(group),
            "Faults that change the typed form of a test spec": sum(item.changed > 0 for item in group),
            "Faults caught on some spec": sum(item.is_caught for item in group),
            "Sampled pairs of a fault and a changed spec": sum(len(item.caught) for item in group) + missed,
            "Pairs caught": sum(len(item.caught) for item in group),
            "Pairs not caught, with the same meaning": missed - unexplained,
            "Pairs not caught, with another meaning": unexplained,
        }

    known, new = (count([item for item in outcomes if faults[item.name].is_known is flag]) for flag in (True, False))
    totals = [(title, str(known[title]), str(new[title])) for title in known]
    return markdown_table(("", "known", "new"), totals)


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the tables."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("faults", nargs="*", metavar="FAULT", help="the faults to test; default: all")
    parser.add_argument("--effort", type=int, default=1, help="a factor for the search's limits; default: %(default)s")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables into the results page")
    options = parser.parse_args(arguments)
    faults = read_faults()
    if unknown := [name for name in options.faults if name not in faults]:
        parser.error(f"unknown fault {unknown[0]!r} (see {FAULTS.name})")
    if options.effort < 1:
        parser.error("--effort must be positive")
    if options.shown is not None:
        outcomes = saved.read(options.shown, DetectionResult)
    else:
        specs = load_specs()

        def measure_fault(name: str) -> DetectionResult:
            outcome = measure(name, faults[name], specs)
            print(outcome, file=sys.stderr, flush=True)
            return outcome

        with patch.multiple(search, **{limit: getattr(search, limit) * options.effort for limit in LIMITS}):
            outcomes = saved.measure_and_merge(options.faults, faults, options.save, DetectionResult, measure_fault)
        outcomes.sort(key=lambda outcome: list(faults).index(outcome.name))
        if options.save is not None:
            saved.write(options.save, outcomes)
    tables = format_tables(outcomes, faults)
    if options.document:
        document(COMMAND, tables)
    notify(tables)
    return 0


if __name__ == "__main__":
    sys.exit(main())
