"""Give a counterexample the smallest arguments with which it still fails.

A random run passes any number that its bounds allow, and would seem to need those bounds.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.step_cache import StepCache, list_similar_packets
from oneleader.modelcheck.traces.trace import Trace

MAX_REPLACEMENTS = 8
"""How many of the smallest numbers are tried in the place of an argument."""


class _Change(NamedTuple):
    """A lower number for one parameter of an input, or for every parameter if `place` is None."""

    old: int
    new: int
    place: tuple[str, int] | None


def lower_arguments(trace: Trace, checked: CheckedProperty) -> Trace:
    """Return a run with the same steps and lower `nat` arguments, which ends in a hit of the same property."""
    cache = StepCache(trace.model)
    while True:
        lowered = (_replay(trace, change, checked, cache) for change in _iter_changes(trace))
        if (steps := next(filter(None, lowered), None)) is None:
            return trace
        trace = replace(trace, steps=steps)


def _iter_changes(trace: Trace) -> Iterator[_Change]:
    """Yield the changes, starting with those that keep equal arguments equal."""
    arguments = dict.fromkeys(
        (value, (successor.step.name, position))
        for successor in trace.steps
        for position, value in _list_numbers(trace.model, successor.step)
    )
    for old in sorted({value for value, _ in arguments}):
        places = [place for value, place in arguments if value == old]
        for place in (None, *(places if len(places) > 1 else ())):
            yield from (_Change(old, new, place) for new in range(min(old, MAX_REPLACEMENTS)))


def _list_numbers(model: Model, step: Step) -> list[tuple[int, int]]:
    """Return the position and the value of each argument that only a bound limits."""
    if step.kind is not StepKind.INPUT or step.process is None:
        return []
    event = model.get_input(step.process.kind, step.name)
    return [
        (position, value)
        for position, (parameter, value) in enumerate(zip(event.parameters, step.given, strict=True))
        if isinstance(value, int) and (step.process.kind, event.qualify(parameter)) in model.caps.inputs
    ]


def _replay(trace: Trace, change: _Change, checked: CheckedProperty, cache: StepCache) -> tuple[Successor, ...] | None:
    before = state = trace.start
    taken: list[Successor] = []
    for original in trace.steps:
        if taken and taken[-1].state is None:  # An earlier step fails now.
            return None
        attempts = (cache.take(state, step) for step in _iter_changed_steps(trace.model, state, original.step, change))
        if (successor := next(filter(None, attempts), None)) is None:
            return None
        taken.append(successor)
        before = state
        state = successor.state or state
    return tuple(taken) if is_hit(trace.model, checked, before, taken[-1]) else None


def _iter_changed_steps(model: Model, state: State, step: Step, change: _Change) -> Iterator[Step]:
    """Yield the step with the new argument. A message may now carry that number too."""
    given = list(step.given)
    for position, value in _list_numbers(model, step):
        if value == change.old and change.place in (None, (step.name, position)):
            given[position] = change.new
    yield step._replace(arguments=(*given, *step.chosen))
    if step.packet is not None:
        original = step.packet.arguments

        def count_surprises(arguments: tuple[object, ...]) -> int:
            pairs = zip(original, arguments, strict=True)
            return sum(first != second and (first, second) != (change.old, change.new) for first, second in pairs)

        similar = sorted(list_similar_packets(state, step.packet), key=lambda packet: count_surprises(packet.arguments))
        yield from (step._replace(packet=packet) for packet in similar)
