"""Find violations that need a large argument of an input, such as a position above a million.

No check reaches such a number. The spec is therefore checked with the large literal replaced by a small one, and the
run is then repeated on the real spec with its numbers raised. Only that second run counts as a counterexample.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, product

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.refutation import explore_requested_sizes
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure, describe_violation
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments, iter_numbers
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import syntax
from oneleader.spec.analysis.founders import assign_founders, find_founder_variables
from oneleader.spec.analysis.input_flow import find_nat_parameters, find_uses
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import LIVENESS_KINDS, Constant, Protocol
from oneleader.spec.traversal import find_nodes
from oneleader.spec.typechecking.typecheck import check

MIN_LITERAL = 4
"""Checks usually reach the numbers below this."""
MAX_RUNS = 200
"""The number of runs that are followed at once. They differ in which numbers are raised."""


def list_large_literals(protocol: Protocol) -> list[int]:
    """Return the large numbers with which the spec compares an input's argument, or a copy of one."""
    compared = tuple(find_uses(protocol, item, ()).compared for item in find_nat_parameters(protocol).values())
    numbers = iter_numbers([constant.value for constant in find_nodes(compared, Constant)])
    return sorted({number for number in numbers if number >= MIN_LITERAL})


def refute(proof: Proof, sizes: Sequence[int | None], run: RunContext) -> ProofFailure | None:
    """Return a violation of a safety property, with one of `sizes`, that passes a large number to an input."""
    from oneleader.modelcheck.proof.bmc.search import find_final_violation, fit_bounds_to_trace

    protocol, seconds = proof.original, budgets.COUNTEREXAMPLE_SEARCH_SECONDS
    for literal, small in product(list_large_literals(protocol), (1, 0)):
        edited = _replace_literal(protocol, literal, small)
        if edited is None:
            continue
        failure = explore_requested_sizes(replace(proof, original=edited), sizes, seconds, run, edited.checks[:1])
        if failure is None or (found := failure.trace) is None:
            continue
        model = found.model
        claimed = {claim.name for claim in model.protocol.properties}
        properties = tuple(claim for claim in protocol.properties if claim.name in claimed)
        founders = next((variable.initial for variable in find_founder_variables(model.protocol)), None)
        real = assign_founders(replace(protocol, properties=properties), model.sizes, founders)
        model = replace(model, protocol=with_clocks(real, model.faults, model.network), caps=Caps({}, {}, 0))
        for trace in _iter_raised_runs(model, found, literal - small):
            if (violation := find_final_violation(trace)) is not None:
                return describe_violation(replace(fit_bounds_to_trace(trace), violation=violation))
    return None


def _replace_literal(protocol: Protocol, literal: int, small: int) -> Protocol | None:
    """Return the safety part of the spec with one number replaced in its text, or None if that is invalid."""
    lines = protocol.source.text.split("\n")
    for span in (
        item.span for item in find_nodes(parse(protocol.source).items, syntax.Number) if item.value == literal
    ):
        line, width = lines[span.line - 1], span.end_column - span.column
        lines[span.line - 1] = line[: span.column - 1] + str(small).ljust(width) + line[span.end_column - 1 :]
    try:
        edited, _ = check(replace(protocol.source, text="\n".join(lines)))
    except SpecError:
        return None
    return replace(edited, properties=tuple(claim for claim in edited.properties if claim.kind not in LIVENESS_KINDS))


def _iter_raised_runs(model: Model, found: Trace, offset: int) -> Iterator[Trace]:
    """Yield runs of `model` that have the steps of `found`, with `offset` added to some of their numbers."""
    start = take_initial_step(model).state
    if start is None:
        return
    runs: dict[State | None, tuple[Successor, ...]] = {start: ()}
    for wanted in (successor.step for successor in found.steps):
        numbers = [number + more for more in (offset, 0) for number in iter_numbers(wanted.given)]
        runs = {
            taken.state: (*steps, taken)
            for state, steps in islice(runs.items(), MAX_RUNS)
            if state is not None
            for offer in iter_candidate_steps(model, state, partial(combine_arguments, model, numbers))
            if _is_raised(offer.step, wanted, offset) and (taken := offer.taken()).state != state and not taken.beyond
        }
    yield from (Trace(model, start, steps) for steps in runs.values())


def _is_raised(value: object, original: object, offset: int) -> bool:
    if isinstance(value, tuple) and isinstance(original, tuple):
        return len(value) == len(original) and all(map(partial(_is_raised, offset=offset), value, original))
    return value == original or (isinstance(original, int) and value == original + offset)
