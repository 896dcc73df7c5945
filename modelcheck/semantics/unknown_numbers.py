"""Define numbers of which only an interval is known, so that the reference semantics can run with many at once.

Arithmetic gives an interval that contains every possible result. A comparison that the intervals do not decide is a
branch, and `Branches.iter_results` takes it both ways. Its results therefore include those of all concrete numbers.
"""

from collections.abc import Callable, Iterator
from dataclasses import field

from oneleader.spec.immutable import immutable
from oneleader.spec.types import Value


class UndecidedError(Exception):
    """A computation with unknown numbers has no answer."""


class Branches:
    """The outcomes of the undecided comparisons in one run of a computation."""

    def __init__(self) -> None:
        self._outcomes: list[bool] = []
        self._position = 0

    def choose(self) -> bool:
        """Return the outcome of the next comparison."""
        if self._position == len(self._outcomes):
            self._outcomes.append(False)
        self._position += 1
        return self._outcomes[self._position - 1]

    def iter_results[T](self, compute: Callable[[], T]) -> Iterator[T]:
        """Yield the result of a deterministic computation for each combination of outcomes."""
        outcomes: list[bool] = []
        while True:
            self._outcomes, self._position = outcomes, 0
            yield compute()
            while outcomes and outcomes[-1]:
                outcomes.pop()
            if not outcomes:
                return
            outcomes[-1] = True


@immutable
class UnknownNumber:
    """An integer from `low` to `high`, either of which may be infinite.

    `==` compares the intervals, so that states can hold them. Use `are_equal` to compare the numbers.
    """

    low: float
    high: float
    branches: Branches = field(compare=False, repr=False)

    def __add__(self, other: Number) -> UnknownNumber:
        low, high = get_limits(other)
        return UnknownNumber(self.low + low, self.high + high, self.branches)

    def __mul__(self, other: Number) -> UnknownNumber:
        products = [a * b if a and b else 0 for a in (self.low, self.high) for b in get_limits(other)]
        return UnknownNumber(min(products), max(products), self.branches)

    __radd__, __rmul__ = __add__, __mul__

    def __sub__(self, other: Number) -> UnknownNumber:
        return self + other * -1

    def __rsub__(self, other: Number) -> UnknownNumber:
        return self * -1 + other

    def __lt__(self, other: Number) -> bool:
        low, high = get_limits(other)
        return self.high < low or (self.low < high and self.branches.choose())

    def __le__(self, other: Number) -> bool:
        return self < other + 1

    def __gt__(self, other: Number) -> bool:
        return not self <= other

    def __ge__(self, other: Number) -> bool:
        return not self < other

    def __int__(self) -> int:
        raise UndecidedError


Number = int | UnknownNumber


def get_limits(number: Number) -> tuple[float, float]:
    return (number.low, number.high) if isinstance(number, UnknownNumber) else (number, number)


def are_equal(left: Value, right: Value) -> bool:
    """Return whether two values of one type are equal. Two unknown numbers with the same interval need not be."""
    if type(left) is UnknownNumber or type(right) is UnknownNumber:
        return left is not None and right is not None and bool(right <= left <= right)
    if type(left) is tuple and type(right) is tuple:
        return all(map(are_equal, left, right))
    return bool(left == right)
