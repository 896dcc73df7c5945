"""Define the values of the language, and the states in which expressions are evaluated.

A boolean, a number and `none` are the Python values. An enumeration value is its name, a set is a `frozenset` of
processes, and a tuple that has no declared type is a `tuple`. The other values have the classes below.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple, Self

from oneleader.spec import syntax

Value = Any


class SpecRuntimeError(Exception):
    """A runtime error in a spec, such as a number outside its range."""


class MeaninglessError(Exception):
    """The text has no meaning, so the type checker should have rejected it."""


class Process(NamedTuple):
    """A process. Its number starts at 0, and is its position if the type is `ordered`."""

    kind: str
    number: int


class _Typed(tuple[Value, ...]):
    """A tuple that remembers its declared type."""

    type: Any

    def __new__(cls, values: Iterable[Value], type_: syntax.TypeExpression) -> Self:
        instance = super().__new__(cls, values)
        instance.type = type_
        return instance


class Record(_Typed):
    """The fields of a record, in the order of their declaration."""


class List(_Typed):
    """The entries of a list."""


class Map(dict[Value, Value]):
    """The entries of a map, in the order of their keys. It is never changed."""

    def __init__(self, entries: Iterable[tuple[Value, Value]], type_: syntax.MapFrom | syntax.TableOf) -> None:
        super().__init__(entries)
        self.type = type_


class Message(NamedTuple):
    """A message in flight."""

    name: str
    sender: Process
    receiver: Process
    fields: tuple[Value, ...]


@dataclass(eq=False)
class ProcessState:
    """The state of a process. `timers` holds the armed timers, each with the ticks since it was reset."""

    variables: dict[str, Value]
    timers: dict[str, int]
    is_up: bool = True
    is_paused: bool = False


class World(NamedTuple):
    """What an expression may read. For a handler or a leader's condition, that is only its own process.

    Attributes:
        messages: The messages in flight, oldest first, on a network that keeps them in order.
        past_leaders: Each process that has led, with its token.
        peers: Further processes, of which only `quorum` may read anything, and only their `given` constants.
    """

    processes: Mapping[Process, ProcessState]
    messages: tuple[Message, ...] = ()
    past_leaders: tuple[tuple[Process, int], ...] = ()
    peers: Mapping[Process, ProcessState] | None = None


def name_timer(timer: str, key: Process | None) -> str:
    """Return the entry of `ProcessState.timers` for a timer, or for its element `key`."""
    return timer if key is None else f"{timer}[{format_value(key)}]"


def are_equal(left: Value, right: Value) -> bool:
    """Compare two values. `{}` is both the empty set and the empty list."""
    if isinstance(left, List) or isinstance(right, List):
        return tuple(left) == tuple(right)
    if type(left) is tuple:
        return all(map(are_equal, left, right))
    return bool(left == right)


def is_below(left: Value, right: Value) -> bool:
    """Return whether `left < right`. Records are ordered by their first differing field, and sets by inclusion."""
    if left is None or right is None:
        return right is not None
    if isinstance(left, Process):
        return bool(left.number < right.number)
    if isinstance(left, tuple):
        differing = (pair for pair in zip(left, right, strict=True) if not are_equal(*pair))
        return next((is_below(*pair) for pair in differing), False)
    return bool(left < right)


def format_value(value: Value) -> str:
    """Format a value for a person to read."""
    if isinstance(value, Process):
        return f"{value.kind}{value.number + 1}"
    if isinstance(value, Map):
        return "{" + ", ".join(f"{format_value(key)}: {format_value(entry)}" for key, entry in value.items()) + "}"
    if isinstance(value, frozenset):
        return "{" + ", ".join(map(format_value, sorted(value))) + "}"
    if isinstance(value, tuple):
        return ("[{}]" if isinstance(value, List) else "({})").format(", ".join(map(format_value, value)))
    return str(value).lower() if value is None or isinstance(value, bool) else str(value)
