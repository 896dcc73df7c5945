"""Choose arguments for inputs in a model without bounds, where a `nat` has too many values to try them all.

The choice is incomplete, so it serves only to find runs. Nothing may be concluded from a run that is not found.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from random import Random

from oneleader.modelcheck.semantics.model import Model, ProcessState, State
from oneleader.modelcheck.semantics.reference import enumerate_values
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import OptionType, SetType, Type, Value, is_nat

DRAWN_CALLS = 2
"""How many calls of an input a random walk is offered. With more, it would rarely take any other step."""


def iter_numbers(value: Value) -> Iterator[int]:
    """Yield the numbers in a value, which may be nested or decoded from JSON."""
    if isinstance(value, tuple | list | dict):
        for part in value.values() if isinstance(value, dict) else value:
            yield from iter_numbers(part)
    elif isinstance(value, int) and not isinstance(value, bool):
        yield value


def list_literals(protocol: ir.Protocol) -> list[int]:
    """Return the numbers that the spec's expressions mention."""
    code = protocol.handlers, protocol.procedures, protocol.definitions, protocol.properties
    return sorted(set(iter_numbers([constant.value for constant in find_nodes(code, ir.Constant)])))


def list_nearby_numbers(state: State | ProcessState, others: Iterable[int] = ()) -> list[int]:
    """Return zero, the numbers that the processes hold, `others`, and the successors of all these."""
    held = iter_numbers(state.processes if isinstance(state, State) else state.values)
    return sorted({max(number + more, 0) for number in (0, *held, *others) for more in (0, 1)})


def combine_arguments(
    model: Model, numbers: Sequence[int], event: ir.OnInput | ir.OnAction
) -> Iterable[tuple[Value, ...]]:
    """Return all argument lists of an input in which each `nat` is one of `numbers`."""
    parameters = event.parameters if isinstance(event, ir.OnInput) else ()
    return product(*(_list_values(model, numbers, parameter.type) for parameter in parameters))


def draw_arguments(model: Model, state: State, rng: Random, event: ir.OnInput) -> Iterable[tuple[Value, ...]]:
    """Return a few random argument lists for an input that takes a `nat` or a set, and all of them for any other."""
    if not any(is_nat(item.type) or isinstance(item.type, SetType) for item in event.parameters):
        return combine_arguments(model, (), event)
    numbers = list_nearby_numbers(state)
    domains = [_list_values(model, numbers, parameter.type) for parameter in event.parameters]
    return [tuple(map(rng.choice, domains)) for _ in range(DRAWN_CALLS)]


def _list_values(model: Model, numbers: Sequence[int], type_: Type) -> Sequence[Value]:
    if not is_nat(type_):
        return enumerate_values(model, type_)
    natural = [number for number in numbers if number >= 0]
    return [None, *natural] if isinstance(type_, OptionType) else natural
