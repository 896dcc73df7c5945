"""The combined results of all shards of a search, level by level."""

from collections.abc import Sequence
from functools import reduce
from operator import or_

import msgspec

from oneleader.modelcheck.evidence.outcome import Hit, Outcome, Status
from oneleader.modelcheck.native.bindings.engine import Words
from oneleader.modelcheck.native.bindings.shard import ShardStatistics
from oneleader.modelcheck.native.generation.emit import ModelSource


class Totals(msgspec.Struct, frozen=True):
    """The results so far.

    `bounds` and `covered` are bit masks of the reached bounds and coverage points. `hits` maps a property's index to
    the depth at which it was first found and the smallest state that shows it there.
    """

    levels: tuple[int, ...] = ()
    steps: int = 0
    bounds: int = 0
    covered: int = 0
    hits: dict[int, tuple[int, Words]] = {}

    def add_level(self, parts: Sequence[ShardStatistics]) -> Totals:
        """Return the totals extended with the shards' results for the next level."""
        hit_properties = {number for part in parts for number in part.hits}
        smallest = {
            number: min(part.hits[number] for part in parts if number in part.hits) for number in hit_properties
        }
        return Totals(
            (*self.levels, sum(part.fresh for part in parts)),
            self.steps + sum(part.steps for part in parts),
            reduce(or_, (part.bounds for part in parts), self.bounds),
            reduce(or_, (part.covered for part in parts), self.covered),
            {number: (len(self.levels), state) for number, state in smallest.items()} | self.hits,
        )

    def is_violated(self, emitted: ModelSource) -> bool:
        return any(emitted.checked[number].is_violation for number in self.hits)

    def outcome(self, emitted: ModelSource, status: Status, seconds: float, memory_bytes: int) -> Outcome:
        points = range(len(emitted.layout.model.protocol.points))
        return Outcome(
            status,
            sum(self.levels),
            self.steps,
            self.levels or (0,),
            tuple(Hit(emitted.checked[number], *self.hits[number]) for number in sorted(self.hits)),
            emitted.start.taken | {point for point in points if self.covered >> point & 1},
            frozenset(name for i, name in enumerate(emitted.bounds.names) if self.bounds >> i & 1),
            seconds,
            memory_bytes,
        )
