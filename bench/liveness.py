"""Measure the cost of Raft's `recovers` and `leads_to` properties, and the benefit of normalizing terms.

    python -m bench.liveness [--most 4] [--runs 3] [--save bench/results/liveness.json] [--shown FILE] [--document]

Normalized terms are stored relative to the smallest term. Each time is the minimum single-threaded CPU time over all
runs, excluding the C compiler. `--most` is the largest term bound in the second table.
"""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from bench.measure import ROOT, describe_machine
from bench.tables import RESULTS, markdown_table, replace_block
from oneleader.modelcheck.analysis.reductions import REBASED
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness.models.model_preparation import LEADS_TO_REDUCTIONS
from oneleader.modelcheck.liveness.searches.leads_to import check_leads_to
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.render.report import describe_bounds
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_model, build_models
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property, PropertyKind, Protocol
from oneleader.spec.typechecking.overrides import check_from, parse_fairness
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.liveness"
DOCUMENT = RESULTS / "liveness.md"
SPEC = "spec/protocols/raft.elect"
SPLIT_VOTE = "eventually calm, weak delivery, weak timeout"
"""Fairness assumptions under which split votes can repeat forever."""


@dataclass(frozen=True)
class PropertyMeasurement:
    """The verdict on one property, with the numbers of states and steps and the CPU time."""

    property: str
    nodes: int
    bounds: str
    fairness: str
    rebased: bool
    found: str
    states: int
    steps: int
    seconds: float


@dataclass(frozen=True)
class Results:
    machine: str
    checked: tuple[PropertyMeasurement, ...]
    """The results for the configurations of the spec's `full` check."""
    terms: tuple[PropertyMeasurement, ...]


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--most", type=int, default=4, help="the largest term bound")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results/liveness.md")
    options = parser.parse_args(arguments)
    results = (
        parse_results(options.shown.read_text(encoding="utf-8"))
        if options.shown is not None
        else measure_properties(options)
    )
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    text = format_tables(results)
    if options.document:
        replace_block(DOCUMENT, COMMAND, text)
    print(text, end="")


def measure_properties(given: argparse.Namespace) -> Results:
    protocol, _ = load(ROOT / SPEC)
    kinds = (PropertyKind.RECOVERS, PropertyKind.LEADS_TO)
    checked = [
        time_fastest(model, find_property(protocol, kind), frozenset(), given.runs)
        for kind in kinds
        for model in full(protocol)
    ]
    terms = [
        time_fastest(
            build_bounded_model(protocol, most, fairness),
            find_property(protocol, PropertyKind.LEADS_TO),
            without,
            given.runs,
        )
        for fairness in (str(protocol.fairness), SPLIT_VOTE)
        for most in range(1, given.most + 1)
        for without in (frozenset[str](), frozenset((REBASED,)))
    ]
    return Results(describe_machine(), tuple(checked), tuple(terms))


def full(protocol: Protocol) -> list[Model]:
    (check,) = (candidate for candidate in protocol.checks if candidate.name == "full")
    return build_models(protocol, check, Options())


def build_bounded_model(protocol: Protocol, most: int, fairness: str) -> Model:
    row = check_from(f"3 nodes, term <= {most}", protocol, "--within").rows[0]
    options = Options(fairness=parse_fairness(fairness, protocol, "--fairness"))
    return build_model(protocol, row, row.sizes[0], options)


def find_property(protocol: Protocol, kind: PropertyKind) -> Property:
    return next(claim for claim in protocol.properties if claim.kind is kind)


def time_fastest(model: Model, claim: Property, without: frozenset[str], runs: int) -> PropertyMeasurement:
    """Return the fastest of `runs` + 1 runs. The extra run is needed because the first one compiles the model."""
    return min((time_once(model, claim, without) for _ in range(runs + 1)), key=lambda measurement: measurement.seconds)


def time_once(model: Model, claim: Property, without: frozenset[str]) -> PropertyMeasurement:
    start_time = time.process_time()
    nodes, bounds = sum(model.sizes), describe_bounds(model)
    if claim.kind is PropertyKind.RECOVERS:
        recovery = check_recovers(model, claim, Limits())
        verdict = (
            "always reachable"
            if recovery.holds
            else f"not reached from {recovery.failing_states + recovery.blocked_states} states"
        )
        steps = 0
        sizes, fairness, rebased = recovery.start_states, "", False
    else:
        result = check_leads_to(model, claim, Limits(), reductions=LEADS_TO_REDUCTIONS - without)
        verdict = {True: "holds", False: "violated", None: "unknown"}[result.holds]
        sizes, steps, fairness, rebased = result.states, result.steps, str(result.fairness), bool(result.rebased)
    return PropertyMeasurement(
        claim.name, nodes, bounds, fairness, rebased, verdict, sizes, steps, time.process_time() - start_time
    )


def parse_results(text: str) -> Results:
    """Parse results that were saved as JSON."""
    saved = json.loads(text)
    checked, terms = (
        tuple(PropertyMeasurement(**measurement) for measurement in saved[name]) for name in ("checked", "terms")
    )
    return Results(saved["machine"], checked, terms)


def format_tables(results: Results) -> str:
    titles = ("property", "nodes", "bounds", "result", "states", "steps", "CPU")
    rows = [
        (
            f"`{measurement.property}`",
            str(measurement.nodes),
            f"`{measurement.bounds}`",
            measurement.found,
            f"{measurement.states:,}",
            _format_steps(measurement),
            _format_time(measurement),
        )
        for measurement in results.checked
    ]
    return "\n".join([f"{results.machine}.\n", markdown_table(titles, rows), *_format_term_tables(results.terms)])


def _format_term_tables(terms: Sequence[PropertyMeasurement]) -> Iterator[str]:
    for fairness in dict.fromkeys(measurement.fairness for measurement in terms):
        yield f"`fairness: {fairness}`, 3 nodes:\n"
        rows = [
            (
                f"`{measurement.bounds}`",
                "gap between terms" if measurement.rebased else "absolute terms",
                measurement.found,
                f"{measurement.states:,}",
                _format_steps(measurement),
                _format_time(measurement),
            )
            for measurement in terms
            if measurement.fairness == fairness
        ]
        yield markdown_table(("bound", "applies to", "result", "states", "steps", "CPU"), rows)


def _format_steps(measurement: PropertyMeasurement) -> str:
    return f"{measurement.steps:,}" if measurement.steps else "-"


def _format_time(measurement: PropertyMeasurement) -> str:
    return f"{measurement.seconds:.2f} s"


if __name__ == "__main__":
    main()
