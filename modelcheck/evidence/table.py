"""Define the table of properties against cluster sizes, from which every command takes its verdict.

Only the ledger fills it. No command has another rule for judging evidence, or for choosing its exit status.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from enum import Enum
from functools import cached_property

from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.scopes import MIN_RECOVERING_SIZE, includes_size, list_safety_questions
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Protocol

NO_DEAD_CODE = "no_dead_code"
"""The row for a handler or a branch that never runs. It is in a table only if it is violated."""


class Answer(Enum):
    VIOLATED = "violated"
    HOLDS = "holds within bounds"
    UNKNOWN = "unknown"


EXIT_STATUS = {Answer.HOLDS: 0, Answer.VIOLATED: 1, Answer.UNKNOWN: 3}
BAD_INPUT = 2


class Mark(Enum):
    """The grades of evidence, starting with the weakest."""

    VIOLATED = "violated"
    UNKNOWN = "unknown"
    TESTED = "tested"
    CHECKED = "checked"
    PROVED = "proved"

    @property
    def rank(self) -> int:
        return list(Mark).index(self)


@immutable
class Cell:
    """What is known about one property with one size.

    Attributes:
        conditions: What the mark depends on, as phrases such as "only if the application calls the input `resume`".
        bounds: The bounds of each search behind a cell that is checked.
        reason: Why the cell is violated or unknown.
        required: The grade that the command has set out to reach. With the default, any evidence is optional.
    """

    name: str
    size: Size
    mark: Mark
    conditions: tuple[str, ...] = ()
    bounds: tuple[str, ...] = ()
    reason: str = ""
    required: Mark = Mark.UNKNOWN

    @property
    def is_open(self) -> bool:
        return self.mark is not Mark.VIOLATED and self.mark.rank < self.required.rank


@immutable
class Table:
    """At most one cell for each property and size. A command has not looked at a cell that is missing.

    `unfinished` has the reasons why required work that belongs to no cell, such as the random walks, has not ended.
    """

    protocol: Protocol
    cells: tuple[Cell, ...] = ()
    unfinished: tuple[str, ...] = ()

    @property
    def answer(self) -> Answer:
        if self.violations:
            return Answer.VIOLATED
        return Answer.UNKNOWN if self.unfinished or any(cell.is_open for cell in self.cells) else Answer.HOLDS

    @property
    def exit_status(self) -> int:
        return EXIT_STATUS[self.answer]

    @property
    def violations(self) -> list[Cell]:
        return [cell for cell in self.cells if cell.mark is Mark.VIOLATED]

    @property
    def names(self) -> list[str]:
        """The rows: all properties of the spec, including those without a cell."""
        return list(dict.fromkeys((*property_names(self.protocol), *(cell.name for cell in self.cells))))

    @property
    def sizes(self) -> list[Size]:
        """The columns, from the smallest cluster to any number."""
        return sort_sizes(cell.size for cell in self.cells)

    @property
    def proved_sizes(self) -> list[Size]:
        """The columns in which every safety property is proved, without those that another one includes."""

        def is_proved(size: Size) -> bool:
            cells = (self.get_cell(name, size) for name, _ in list_safety_questions(self.protocol, size))
            return all(cell is not None and cell.mark is Mark.PROVED for cell in cells)

        sizes = list(filter(is_proved, self.sizes))
        return [size for size in sizes if not any(other != size and includes_size(other, size) for other in sizes)]

    def get_cell(self, name: str, size: Size) -> Cell | None:
        return self._by_place.get((name, size))

    def find_mark(self, name: str, size: Size) -> Mark | None:
        """Return the mark of a cell. A proof for any number also fills a column that the table lacks."""
        if (cell := self.get_cell(name, size)) is not None:
            return cell.mark
        is_proved = any(_proves(self.protocol, own, size) for own in self.get_row(name))
        return Mark.PROVED if is_proved else None

    def get_row(self, name: str) -> list[Cell]:
        return [cell for size in self.sizes if (cell := self.get_cell(name, size)) is not None]

    def grade(self, name: str) -> Mark | None:
        """Return the mark of a property, which is that of its weakest cell, or None if it has no cell."""
        return min((cell.mark for cell in self.get_row(name)), key=lambda mark: mark.rank, default=None)

    @cached_property
    def _by_place(self) -> dict[tuple[str, Size], Cell]:
        return {(cell.name, cell.size): cell for cell in self.cells}


def sort_sizes(sizes: Iterable[Size]) -> list[Size]:
    """Return the distinct sizes, from the smallest cluster to any number."""
    return sorted(set(sizes), key=lambda size: (None in size, sum(filter(None, size)), [n or 0 for n in size]))


def join_cases(protocol: Protocol, cases: Iterable[Cell], unfinished: Iterable[str] = ()) -> Table:
    """Return the table of results that each cover a part of a cell, such as one value of a constant."""
    return Table(protocol, tuple(map(_join_cases, _group(cases))), tuple(unfinished))


def merge_tables(first: Table, *others: Table) -> Table:
    """Combine the tables of several methods. A violation outweighs all other evidence, or else the best counts."""
    tables = (first, *others)
    cells = [cell for table in tables for cell in table.cells]
    groups = _group((*cells, *_infer_cells(first.protocol, cells)))
    unfinished = dict.fromkeys(reason for table in tables for reason in table.unfinished)
    return Table(first.protocol, tuple(map(_merge_methods, groups)), tuple(unfinished))


def _infer_cells(protocol: Protocol, cells: Sequence[Cell]) -> Iterator[Cell]:
    """Apply a proof for any number to the fixed sizes, and a violation with a fixed size to any number."""
    sizes = dict.fromkeys(cell.size for cell in cells)
    for cell in cells:
        for size in (size for size in sizes if size != cell.size):
            if _proves(protocol, cell, size):
                yield replace(cell, size=size, required=Mark.UNKNOWN)
            elif cell.mark is Mark.VIOLATED and includes_size(size, cell.size):
                yield replace(cell, size=size)


def _proves(protocol: Protocol, cell: Cell, size: Size) -> bool:
    if cell.mark is not Mark.PROVED:
        return False
    is_liveness = any(claim.name == cell.name and claim.kind in LIVENESS_KINDS for claim in protocol.properties)
    return includes_size(cell.size, size, MIN_RECOVERING_SIZE if is_liveness else 1)


def _group(cells: Iterable[Cell]) -> Iterable[Sequence[Cell]]:
    groups: dict[tuple[str, Size], list[Cell]] = {}
    for cell in cells:
        groups.setdefault((cell.name, cell.size), []).append(cell)
    return groups.values()


def _join_cases(cases: Sequence[Cell]) -> Cell:
    weakest = min(cases, key=lambda case: (case.mark.rank, not case.is_open))
    if weakest.mark is Mark.VIOLATED:
        return weakest
    # A case that only has to be tested lowers the grade that the whole cell can reach.
    open_cases = [case for case in cases if case.is_open]
    required = (max if open_cases else min)((case.required for case in open_cases or cases), key=lambda mark: mark.rank)
    return replace(
        weakest,
        conditions=tuple(dict.fromkeys(text for case in cases for text in case.conditions)),
        bounds=tuple(dict.fromkeys(text for case in cases for text in case.bounds)),
        required=required,
    )


def _merge_methods(cells: Sequence[Cell]) -> Cell:
    best = max(cells, key=lambda cell: (cell.mark is Mark.VIOLATED, cell.mark.rank))
    if best.mark is Mark.VIOLATED:
        return best
    # The conditions that a test finds, such as one on timers, are outside the model of a search or a proof.
    conditions = (text for cell in cells if cell.mark in (best.mark, Mark.TESTED) for text in cell.conditions)
    demanding = max(cells, key=lambda cell: cell.required.rank)
    merged = replace(best, conditions=tuple(dict.fromkeys(conditions)), required=demanding.required)
    return replace(merged, reason=demanding.reason) if merged.is_open else merged
