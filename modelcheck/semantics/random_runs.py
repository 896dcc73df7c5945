"""Draw random values and random runs of the reference semantics. Each caller supplies its own preferences."""

from collections.abc import Callable, Iterable, Iterator
from random import Random
from typing import assert_never

from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.spec import types

type NumberDraw = Callable[[types.IntType | None], int]
"""Returns a random number in a range, or a `nat` for None."""


def walk(start: State, propose: Callable[[State], Iterable[Successor]]) -> Iterator[State]:
    """Yield the states after `start`, each from the first proposed step that changes the state within the bounds.

    The run ends if there is no such step. The proposals are evaluated only as far as they are needed.
    """
    state = start
    while True:
        for step in propose(state):
            if step.state is not None and step.beyond is None and step.state != state:
                yield (state := step.state)
                break
        else:
            return


def draw_value(model: Model, type_: types.Type, rng: Random, draw_number: NumberDraw, none_share: float) -> types.Value:
    """Return a random value of a type. An optional one is `none` with the probability `none_share`."""

    def draw_part(inner: types.Type) -> types.Value:
        return draw_value(model, inner, rng, draw_number, none_share)

    match type_:
        case types.BoolType():
            return rng.random() < 0.5
        case types.EnumType(values):
            return rng.choice(values)
        case types.NatType() | types.NumberType():
            return draw_number(None)
        case types.IntType():
            return draw_number(type_)
        case types.ProcessType(kind):
            return rng.randrange(model.size(kind))
        case types.OptionType(inner):
            return None if rng.random() < none_share else draw_part(inner)
        case types.SetType(member):
            size = model.size(member.kind)
            return frozenset(rng.sample(range(size), rng.randint(0, size)))
        case types.MapType(key, inner):
            return tuple(draw_part(inner) for _ in range(model.size(key.kind)))
        case _:
            assert_never(type_)
