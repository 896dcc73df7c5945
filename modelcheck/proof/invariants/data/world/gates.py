"""A circuit of AND gates, and the values of a spec as its literals.

A literal is twice a variable, plus 1 if it is negated.
"""

from array import array
from collections.abc import Callable, Iterable
from functools import reduce
from itertools import starmap, zip_longest
from typing import Any, NamedTuple

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError

FALSE = 0
TRUE = 1
MAX_LEAVES = 4096
"""The variables below this number are the bits of a state and the choices of a step. `lanes.c` has the same limit."""

type Bits = Any
"""A value. A Boolean is a literal, a number is a `Number`, and a map is a `Map`.

A set, a process, an enumeration or an optional Boolean is a tuple with a literal for each possible member, in which
missing literals are false. `none` is therefore the empty tuple, although an optional number stores it as -1.
"""


class Number(NamedTuple):
    """A number in unary. `bits[i]` says that it exceeds `low + i`."""

    low: int
    bits: tuple[int, ...] = ()

    @property
    def high(self) -> int:
        return self.low + len(self.bits)

    def at_least(self, value: int) -> int:
        if value <= self.low:
            return TRUE
        return FALSE if value > self.high else self.bits[value - self.low - 1]

    def clip(self, low: int, high: int) -> Number:
        return Number(low, tuple([self.at_least(value) for value in range(low + 1, high + 1)]))


NO_NUMBER = Number(-1)
MAX_RANGE = 512
"""The widest range of an intermediate result, each of whose values needs a literal."""


class Map(tuple[Bits, ...]):
    """One value for each process."""

    __slots__ = ()


def list_bits(value: Bits) -> list[int]:
    if isinstance(value, int):
        return [value]
    if isinstance(value, Map):
        return [bit for entry in value for bit in list_bits(entry)]
    return list(value.bits if isinstance(value, Number) else value)


def make_optional(value: Bits) -> Bits:
    """Return a Boolean in the form of an optional one, and any other value unchanged."""
    return (value, value ^ 1) if isinstance(value, int) else value


def _align(one: Bits, other: Bits) -> tuple[Bits, Bits]:
    """Give an optional value the form of the value beside it."""
    if isinstance(one, Number) != isinstance(other, Number):
        return (one, NO_NUMBER) if isinstance(one, Number) else (NO_NUMBER, other)
    return make_optional(one), make_optional(other)


def _span(one: Number, other: Number) -> tuple[int, int]:
    low = min(one.low, other.low)
    high = max(one.high, other.high)
    if high - low > MAX_RANGE:
        raise UnprovableError(f"numbers as large as {high}")
    return low, high


class Circuit:
    """Gates that are shared if they have the same inputs. Those are `gates[literal]` and its successor."""

    def __init__(self) -> None:
        self.gates = array("i", bytes(8 * MAX_LEAVES))
        self.leaf_count = 1
        self._known: dict[int, int] = {}
        self._orders: dict[tuple[Number, Number], int] = {}

    def add_leaf(self) -> int:
        """Return a new variable. Raises UnprovableError."""
        if self.leaf_count == MAX_LEAVES:
            raise UnprovableError("this many variables and message fields")
        self.leaf_count += 1
        return 2 * self.leaf_count - 2

    def both(self, one: int, other: int) -> int:
        if one > other:
            one, other = other, one
        if one <= TRUE:
            return other if one else FALSE
        if one >> 1 == other >> 1:
            return one if one == other else FALSE
        key = one << 32 | other
        gate = self._known.get(key)
        if gate is None:
            gate = len(self.gates)
            self._known[key] = gate
            self.gates.extend((one, other))
        return gate

    def either(self, one: int, other: int) -> int:
        return self.both(one ^ 1, other ^ 1) ^ 1

    def implies(self, premise: int, conclusion: int) -> int:
        return self.both(premise, conclusion ^ 1) ^ 1

    def all(self, literals: Iterable[int]) -> int:
        return reduce(self.both, literals, TRUE)

    def any(self, literals: Iterable[int]) -> int:
        return self.all(literal ^ 1 for literal in literals) ^ 1

    def choose(self, test: int, yes: Bits, no: Bits) -> Bits:
        if test <= TRUE or (yes == no and type(yes) is type(no)):
            return yes if test else no
        if isinstance(yes, int) and isinstance(no, int):
            return self.either(self.both(test, yes), self.both(test ^ 1, no))
        yes, no = _align(yes, no)
        if isinstance(yes, Number):
            low, high = _span(yes, no)
            return Number(low, self.choose(test, yes.clip(low, high).bits, no.clip(low, high).bits))
        return type(yes)([self.choose(test, *pair) for pair in zip_longest(yes, no, fillvalue=FALSE)])

    def equal(self, one: Bits, other: Bits) -> int:
        if isinstance(one, int) and isinstance(other, int):
            return TRUE if one == other else self.either(self.both(one, other), self.both(one ^ 1, other ^ 1))
        one, other = _align(one, other)
        if isinstance(one, Number):
            return self.both(self.less(one, other) ^ 1, self.less(other, one) ^ 1)
        return self.all(starmap(self.equal, zip_longest(one, other, fillvalue=FALSE)))

    def less(self, one: Number, other: Number) -> int:
        known = self._orders.get((one, other))
        if known is None:
            values = range(max(one.low + 1, other.low), min(one.high + 1, other.high) + 1)
            cases = (self.both(other.at_least(value), one.at_least(value) ^ 1) for value in values)
            known = TRUE if one.high < other.low else self.any(cases)
            self._orders[one, other] = known
        return known

    def minimum(self, one: Number, other: Number) -> Number:
        return self._combine(self.both, one, other, min(one.low, other.low), min(one.high, other.high))

    def maximum(self, one: Number, other: Number) -> Number:
        return self._combine(self.either, one, other, max(one.low, other.low), max(one.high, other.high))

    def add(self, one: Number, other: Number) -> Number:
        low = one.low + other.low
        if not one.bits or not other.bits:
            return Number(low, one.bits or other.bits)
        parts = range(other.low, other.high + 1)

        def reaches(total: int) -> int:
            return self.any(self.both(other.at_least(part), one.at_least(total - part)) for part in parts)

        return Number(low, tuple(map(reaches, range(low + 1, one.high + other.high + 1))))

    def subtract(self, one: Number, other: Number) -> Number:
        return self.add(one, Number(-other.high, tuple(bit ^ 1 for bit in reversed(other.bits))))

    def multiply(self, one: Number, other: Number) -> Number:
        """Return the product. Raises UnprovableError unless a factor is a small literal."""
        factor, number = (other, one) if one.bits else (one, other)
        if factor.bits or not 0 <= factor.low * len(number.bits) <= MAX_RANGE:
            raise UnprovableError("a product of two variables, or one with a large factor")
        return Number(number.low * factor.low, tuple(bit for bit in number.bits for _ in range(factor.low)))

    def _combine(self, join: Callable[[int, int], int], one: Number, other: Number, low: int, high: int) -> Number:
        return Number(low, tuple(map(join, one.clip(low, high).bits, other.clip(low, high).bits)))
