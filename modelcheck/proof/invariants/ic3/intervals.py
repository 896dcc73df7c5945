"""Compute with what is known about a number: its bounds, and the bounds of its distance from a pivot."""

from math import inf
from typing import NamedTuple


class Interval(NamedTuple):
    """The numbers x with `low <= x <= high`, and with `least <= x - pivot <= most` if a pivot is named."""

    low: float
    high: float
    pivot: str = ""
    least: float = -inf
    most: float = inf

    @property
    def is_empty(self) -> bool:
        return self.low > self.high or self.least > self.most


def make_exact(number: int) -> Interval:
    return Interval(number, number)


def intersect(first: Interval, second: Interval) -> Interval:
    """Return the numbers in both intervals. If their pivots differ, that of the second is kept."""
    both = second._replace(low=max(first.low, second.low), high=min(first.high, second.high))
    if first.pivot != second.pivot:
        return both
    return both._replace(least=max(first.least, second.least), most=min(first.most, second.most))


def relate(number: Interval, pivot: str, bounds: Interval) -> Interval:
    """Tighten an interval with the knowledge that a pivot lies within `bounds`."""
    near = intersect(number, Interval(-inf, inf, pivot, number.low - bounds.high, number.high - bounds.low))
    return near._replace(low=max(near.low, bounds.low + near.least), high=min(near.high, bounds.high + near.most))


def split_by_distance(number: Interval, radius: int) -> list[Interval]:
    """Return the parts of an interval that are below, at and above each number within `radius` of its pivot."""
    ranks = [(-inf, -radius - 1), *((distance, distance) for distance in range(-radius, radius + 1)), (radius + 1, inf)]
    parts = (intersect(number, Interval(-inf, inf, number.pivot, *rank)) for rank in ranks)
    return [part for part in parts if not part.is_empty] if number.pivot else [number]


def add(first: Interval, second: Interval) -> Interval:
    if second.pivot and not first.pivot:
        first, second = second, first
    distance = first.least + second.low, first.most + second.high
    return Interval(first.low + second.low, first.high + second.high, first.pivot, *distance)


def subtract(first: Interval, second: Interval) -> Interval:
    difference = add(first, Interval(-second.high, -second.low))
    if first.pivot and first.pivot == second.pivot:
        return intersect(difference, Interval(first.least - second.most, first.most - second.least))
    return difference


def multiply(first: Interval, second: Interval) -> Interval:
    corners = [x * y if x and y else 0 for x in (first.low, first.high) for y in (second.low, second.high)]
    return Interval(min(corners), max(corners))


def list_signs(first: Interval, second: Interval) -> list[int]:
    """Return the signs that `first - second` can have."""
    low, high, *_ = subtract(first, second)
    return [sign for sign, is_possible in ((-1, low < 0), (0, low <= 0 <= high), (1, high > 0)) if is_possible]
