"""Define the statements about a state from which lemmas are built. They do not depend on the size of the cluster."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import IntEnum, auto
from typing import Any, NamedTuple, assert_never

from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.immutable import immutable

LED = "led with"
"""The table of past leaders and their tokens. Each message has a table of senders, receivers and arguments."""
UP = "is up"
ARMED_PREFIX = "has armed "
"""The names under which a process's flags are treated like its variables."""


class Relation(IntEnum):
    IS = auto()
    HAS = auto()
    AT_LEAST = auto()
    AT_LEAST_PIVOT = auto()


class Predicate(NamedTuple):
    """A test of a value. The operand is a value, a member, a number, or a pivot with a distance from it."""

    relation: Relation
    operand: Any

    def accepts(self, cell: Any) -> bool:
        """Return whether the values in a cell of a domain pass the test."""
        match self.relation:
            case Relation.IS:
                return bool(cell == self.operand)
            case Relation.HAS:
                return self.operand in cell
            case Relation.AT_LEAST:
                return bool(cell.low >= self.operand)
            case Relation.AT_LEAST_PIVOT:
                return bool(cell.least >= self.operand[1])
            case _:
                assert_never(self.relation)


class Slot(NamedTuple):
    """A variable of a process, or one entry of it if it is a map."""

    process: Name
    variable: str
    key: Name | None = None


class Filter(NamedTuple):
    """The result that a test has for one column of a table."""

    column: int
    predicate: Predicate
    result: bool


@immutable
class SlotAtom:
    slot: Slot
    predicate: Predicate


@immutable
class RowAtom:
    """Some row of a table passes all filters. With `is_double`, two messages on one link do."""

    table: str
    filters: tuple[Filter, ...]
    is_double: bool = False


@immutable
class PivotAtom:
    pivot: str
    at_least: int


@immutable
class OrderAtom:
    """One process precedes another. The order counts as a constant, so that `ordered` processes stay symmetric."""

    first: Name
    second: Name


Atom = SlotAtom | RowAtom | PivotAtom | OrderAtom
Lemma = tuple[tuple[Atom, bool], ...]
"""Truth values that no reachable state has all at once, for any pivots and under any renaming of the processes."""


def rename(atom: Atom, names: Mapping[Hashable, Name]) -> Atom:
    """Apply a permutation of the processes."""

    def move(value: Any) -> Any:
        return names.get(value, value)

    def move_operand(predicate: Predicate) -> Predicate:
        return Predicate(predicate.relation, move(predicate.operand))

    match atom:
        case SlotAtom(slot, predicate):
            return SlotAtom(Slot(*map(move, slot)), move_operand(predicate))
        case RowAtom(_, filters):
            return replace(
                atom, filters=tuple(item._replace(predicate=move_operand(item.predicate)) for item in filters)
            )
        case PivotAtom():
            return atom
        case OrderAtom(first, second):
            return OrderAtom(move(first), move(second))
        case _:
            assert_never(atom)


def iter_processes(atom: Atom) -> Iterator[Name]:
    """Yield the processes that an atom mentions."""
    parts: list[object]
    match atom:
        case SlotAtom(slot, predicate):
            parts = [*slot, predicate.operand]
        case RowAtom(_, filters):
            parts = [item.predicate.operand for item in filters]
        case PivotAtom():
            parts = []
        case OrderAtom(first, second):
            parts = [first, second]
        case _:
            assert_never(atom)
    return (part for part in parts if isinstance(part, Name))


def list_processes(lemma: Lemma) -> list[Name]:
    """Return the processes that a lemma mentions, in order."""
    return sorted({name for atom, _ in lemma for name in iter_processes(atom)})


def iter_extensions(lemma: Lemma, processes: Mapping[str, Sequence[Name]]) -> Iterator[Lemma]:
    """Yield the lemma with a twin of each of its processes, because a quorum of a larger cluster has one more."""
    mentioned = list_processes(lemma)
    for name in mentioned if len(mentioned) > 1 else ():
        for twin in [other for other in processes[name.kind] if other not in mentioned][:1]:
            yield (*lemma, *((rename(atom, {name: twin}), truth) for atom, truth in lemma))
