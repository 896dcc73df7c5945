"""Check that the assignments of constants that were searched stand for all the others.

For a random assignment, a searched one must equal it after renumbering the compared constants and renaming the
processes. Random runs with the original and the renumbered values must then take the same branches.
"""

from collections.abc import Sequence
from dataclasses import replace
from heapq import nlargest
from itertools import islice
from random import Random

from oneleader.modelcheck.compilation_check.comparison import MAX_STEPS, WALK_LENGTH, DifferenceError, get_start
from oneleader.modelcheck.semantics.initial_states import (
    Beginning,
    Thresholds,
    close_gaps,
    find_violated_assumption,
    list_values,
)
from oneleader.modelcheck.semantics.model import Model, Successor
from oneleader.modelcheck.semantics.properties import is_hit_in_state, list_checked_properties
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.formatting.show import show_value
from oneleader.spec.protocol import GivenConstraint

WIDEST_ASSIGNMENTS = 3
"""The first runs go to this many assignments with the most distant values, which renumbering distorts the most."""


def compare_assignments(models: Sequence[Model], thresholds: Thresholds, budget: int) -> None:
    """Compare models that differ only in their constants with random others. Raises DifferenceError."""
    first, rng = models[0], Random(0)
    searched = {_ignore_names(first, model.given) for model in models}
    compared = {place: starts for place, starts in thresholds.items() if place[1] not in first.fixed}
    drawn = list(dict.fromkeys(_draw_assignment(first, rng) for _ in range(budget // WALK_LENGTH)))
    widest = nlargest(WIDEST_ASSIGNMENTS, drawn, key=lambda given: _measure_spread(given, compared))
    for given in dict.fromkeys((*widest, *drawn)):
        if find_violated_assumption(first.protocol, first.sizes, given) is not None:
            continue
        lowest = tuple((at, close_gaps(values, compared[at]) if at in compared else values) for at, values in given)
        is_covered = _ignore_names(first, lowest) in searched
        if is_covered and lowest != given and budget > 0:
            budget -= 4 * WALK_LENGTH
            is_covered = _run_alike(replace(first, given=given), replace(first, given=lowest), rng)
        if not is_covered:
            raise DifferenceError(get_start(first), f"runs with {_describe(first, given)}", "no equivalent assignment")


def _measure_spread(given: Beginning, compared: Thresholds) -> int:
    return sum(max(values, default=0) - min(values, default=0) for place, values in given if place in compared)


def _draw_assignment(model: Model, rng: Random) -> Beginning:
    assignment = []
    for (kind, name), values in model.given:
        if name not in model.fixed:
            variable = model.kinds[kind].variable(name)
            domain = list_values(variable, model.caps.variables.get((kind, name), 0))
            draw = rng.sample if variable.given is GivenConstraint.DISTINCT else rng.choices
            values = tuple(draw(domain, k=len(values)))
        assignment.append(((kind, name), values))
    return tuple(assignment)


def _ignore_names(model: Model, given: Beginning) -> tuple[str, ...]:
    """Return a value that is the same for assignments that differ only in the names of interchangeable processes."""
    rows = []
    for kind, size in zip(model.protocol.kinds, model.sizes, strict=True):
        founders = founders_among(model.protocol, kind.name) or ()
        for number in range(size):
            own = [values[number] for (owner, _), values in given if owner == kind.name]
            rows.append(repr((kind.name, number if kind.ordered else number in founders, own)))
    return tuple(sorted(rows))


def _run_alike(model: Model, other: Model, rng: Random) -> bool:
    """Take the same random steps in two models. Renumbering keeps the order in which the steps are listed."""
    step, twin = take_initial_step(model), take_initial_step(other)
    for _ in range(WALK_LENGTH):
        if _observe(model, step) != _observe(other, twin):
            return False
        if step.state is None or twin.state is None or step.beyond or twin.beyond:
            break
        offers = list(islice(iter_candidate_steps(model, step.state), MAX_STEPS))
        twins = list(islice(iter_candidate_steps(other, twin.state), MAX_STEPS))
        if len(offers) != len(twins) or not offers:
            return len(offers) == len(twins)
        index = rng.randrange(len(offers))
        step, twin = offers[index].taken(), twins[index].taken()
    return True


def _observe(model: Model, step: Successor) -> object:
    """Return what renumbering must preserve: the branches of a step, the properties, and all values but numbers."""
    if (state := step.state) is None:
        return None
    hits = [is_hit_in_state(model, item, state) for item in list_checked_properties(model) if not item.in_step]
    values = (value for group in state.processes for process in group for value in process.values)
    return step.taken, hits, state.led, [value for value in values if isinstance(value, bool | str | frozenset)]


def _describe(model: Model, given: Beginning) -> str:
    return " and ".join(
        f"{name} {', '.join(show_value(value, model.kinds[kind].variable(name).type) for value in values)}"
        for (kind, name), values in given
    )
