"""Convert the table of properties against sizes to the JSON that every command with a verdict shares."""

from collections.abc import Sequence
from typing import Annotated

from msgspec import UNSET, UnsetType

from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import Cell, Mark, Table
from oneleader.modelcheck.render.json_parts import Part, Positive, one_of, with_description
from oneleader.modelcheck.render.verdict_table import NOT_CHECKED, describe_size

MarkName = Annotated[str, one_of(*(mark.value for mark in Mark), NOT_CHECKED)]


class CellPart(Part):
    """What is known about one property with one cluster size."""

    sizes: Annotated[
        dict[str, Positive | None], with_description("The number of processes of each type; null for any number.")
    ]
    description: str
    mark: Annotated[MarkName, with_description("`not checked` if the command has not set out to decide this cell.")]
    conditions: Annotated[list[str] | UnsetType, with_description("What the mark depends on, if anything.")] = UNSET
    bounds: Annotated[list[str] | UnsetType, with_description("The bounds of the searches behind the mark.")] = UNSET
    reason: Annotated[str | UnsetType, with_description("Why the cell is violated or not decided.")] = UNSET


class RowPart(Part):
    """One property. The row `no_dead_code` is present only if some code never runs."""

    property: str
    mark: Annotated[MarkName, with_description("The weakest mark among the cells that are not `not checked`.")]
    cells: list[CellPart]


def convert_table(table: Table, sizes: Sequence[Size] = ()) -> list[RowPart]:
    """Return the rows, with a cell for each of `sizes`, or by default for each size that has any."""

    def convert(cell: Cell | None, size: Size) -> CellPart:
        sizes = {kind.name: number for kind, number in zip(table.protocol.kinds, size, strict=True)}
        description = describe_size(table.protocol, size)
        if cell is None:
            return CellPart(sizes, description, NOT_CHECKED)
        conditions, bounds = list(cell.conditions) or UNSET, list(cell.bounds) or UNSET
        return CellPart(sizes, description, cell.mark.value, conditions, bounds, cell.reason or UNSET)

    return [
        RowPart(
            name,
            NOT_CHECKED if (mark := table.grade(name)) is None else mark.value,
            [convert(table.get_cell(name, size), size) for size in sizes or table.sizes],
        )
        for name in table.names
    ]
