"""Memoize a function of a row of values in a decision tree, keyed only by the values that it reads.

The dead-message analysis runs a handler for every local state and message, but a handler usually reads only two or
three values. All inputs that agree on those share one result.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from oneleader.spec.types import Value

type Look = Callable[[int], Value]
"""A function that reads the value at a position of the row."""


@dataclass(frozen=True, slots=True)
class Placeholder:
    """A placeholder for the value at a position of the row, which has not been read yet."""

    position: int


class LazyMapping[Key](Mapping[Key, Value]):
    """A mapping that resolves each `Placeholder` when it is accessed."""

    def __init__(self, values: Mapping[Key, Value], look: Look) -> None:
        self._values, self._look = values, look

    def __getitem__(self, key: Key) -> Value:
        value = self._values[key]
        return self._look(value.position) if isinstance(value, Placeholder) else value

    def get(self, key: Key, default: Value = None) -> Value:
        value = self._values.get(key, default)
        return self._look(value.position) if isinstance(value, Placeholder) else value

    def __iter__(self) -> Iterator[Key]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)


@dataclass(slots=True)
class _Node[Result]:
    """A node of the decision tree: the position to read next and a child per value, or a leaf with the result."""

    position: int | None = None
    following: dict[Value, _Node[Result]] = field(default_factory=dict)
    result: Result | None = None


class MemoizedFunction[Result]:
    """A memoized function. It must depend only on the values that it reads, and must not return None."""

    def __init__(self, function: Callable[[Look], Result]) -> None:
        self._function = function
        self._root: _Node[Result] = _Node()

    def __call__(self, row: Sequence[Value]) -> Result:
        node: _Node[Result] | None = self._root
        while node is not None and node.position is not None:
            node = node.following.get(row[node.position])
        return self._compute(row) if node is None or node.result is None else node.result

    def _compute(self, row: Sequence[Value]) -> Result:
        reads: dict[int, Value] = {}
        result = self._function(lambda position: reads.setdefault(position, row[position]))
        node = self._root
        for position, value in reads.items():
            node.position = position
            if value not in node.following:
                node.following[value] = _Node()
            node = node.following[value]
        node.result = result
        return result
