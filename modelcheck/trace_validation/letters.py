"""The messages that a replay has sent. A *letter* is one transmitted message, identified by its sender and a number."""

from bisect import bisect_right, insort
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from heapq import merge
from operator import attrgetter
from typing import NamedTuple

from oneleader.modelcheck.trace_validation.spool import Storage, make_log, make_tuple_codec
from oneleader.modelcheck.trace_validation.trace_file import Address

BLOCK_BITS = 4096


class SentMessage(NamedTuple):
    """A letter. `sent_in` is the index of the sending step, and `position` is its position on the link."""

    sender: Address
    number: int
    receiver: Address
    message: bytes
    sent_in: int
    position: int


@dataclass(slots=True)
class _Series:
    """Letters with the numbers from `first` up to, but not including, `end`. The first has `index` in its outbox."""

    first: int
    end: int
    index: int


_FIRST = attrgetter("first")


class Outbox:
    """The letters of one process. Their numbers are consecutive within a run."""

    def __init__(self, storage: Storage | None) -> None:
        self.letters = make_log(storage, make_tuple_codec(SentMessage._make))
        self._latest = _Series(0, 0, 0)
        self._series: list[_Series] = []

    def get(self, number: int) -> SentMessage | None:
        series = self._latest
        if not series.first <= number < series.end:
            at = bisect_right(self._series, number, key=_FIRST)
            if not at or number >= (series := self._series[at - 1]).end:
                return None
        return self.letters[series.index + number - series.first]

    def add(self, letter: SentMessage) -> None:
        """Add a letter whose number is new."""
        if letter.number != self._latest.end or not self._series:
            self._latest = _Series(letter.number, letter.number, len(self.letters))
            insort(self._series, self._latest, key=_FIRST)
        self._latest.end += 1
        self.letters.append(letter)


def iter_letters(outboxes: Iterable[Outbox], receiver: Address, *, newest_first: bool) -> Iterator[SentMessage]:
    """Yield the letters to a process in the order in which they were replayed, or in the opposite one."""
    logs = (reversed(outbox.letters) if newest_first else iter(outbox.letters) for outbox in outboxes)
    own = ((letter for letter in log if letter.receiver == receiver) for log in logs)
    return merge(*own, key=attrgetter("sent_in"), reverse=newest_first)


class LetterSet:
    """A set of senders and numbers that needs one bit for each, if the numbers are dense."""

    def __init__(self) -> None:
        self._blocks: dict[tuple[Address, int], int] = {}

    def __contains__(self, key: tuple[Address, int]) -> bool:
        block, bit = divmod(key[1], BLOCK_BITS)
        return bool(self._blocks.get((key[0], block), 0) & 1 << bit)

    def add(self, key: tuple[Address, int]) -> None:
        block, bit = divmod(key[1], BLOCK_BITS)
        self._blocks[key[0], block] = self._blocks.get((key[0], block), 0) | 1 << bit
