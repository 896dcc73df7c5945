"""Choose the cluster sizes whose results decide how a report grades a property."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.evidence.table import Cell, Mark, Table
from oneleader.spec.immutable import immutable


@immutable
class DeployedSizes:
    """The sizes that the author has `named`, and the `smallest` cluster that is deployed otherwise."""

    named: tuple[Size, ...] = ()
    smallest: int = SMALL_SIZE

    def select(self, sizes: Sequence[Size]) -> list[Size]:
        """Return the deployed ones among the sizes for which a property has a result, or else the closest that do."""
        named = list(filter(self._is_named, sizes))
        large = [size for size in sizes if any(count is None or count >= self.smallest for count in size)]
        return named or large or list(sizes)

    def _is_named(self, size: Size) -> bool:
        return any(includes_size(size, own) or includes_size(own, size, self.smallest) for own in self.named)

    def select_cells(self, table: Table, name: str) -> list[Cell]:
        row = table.get_row(name)
        sizes = self.select([cell.size for cell in row])
        return [cell for cell in row if cell.size in sizes]

    def grade(self, table: Table, name: str) -> Mark | None:
        """Return the weakest mark of a property among the deployed sizes. A violation at any size counts."""
        if table.grade(name) is Mark.VIOLATED:
            return Mark.VIOLATED
        return min((cell.mark for cell in self.select_cells(table, name)), key=lambda mark: mark.rank, default=None)

    def excuse_others(self, table: Table) -> Table:
        """Return a table that requires no other size of a property that holds for all deployed ones."""

        def iter_cells() -> Iterator[Cell]:
            for cell in table.cells:
                is_excused = (
                    cell.is_open
                    and cell not in self.select_cells(table, cell.name)
                    and self.grade(table, cell.name) in (Mark.CHECKED, Mark.PROVED)
                )
                yield replace(cell, required=Mark.UNKNOWN) if is_excused else cell

        return replace(table, cells=tuple(iter_cells()))


ALL_SIZES = DeployedSizes(smallest=0)
