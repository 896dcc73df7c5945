"""The table of `check --verbose`: the marks of the ledger, with a column for each size and its bounds."""

import textwrap
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest

from oneleader.modelcheck.base.words import format_table
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.render.columns import (
    GROUPS,
    Column,
    Columns,
    classify,
    collect_properties,
    list_unreached,
    tabulate_column,
)
from oneleader.modelcheck.render.labels import name_property, quote_description
from oneleader.modelcheck.search.verdict import STANDARD, Exploration, PropertyResult
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE

NOT_CHECKED = "-"
NOT_REACHED = "not reached"
DESCRIPTION_INDENT = " " * 4


def list_common_limits(columns: Columns) -> list[str]:
    """Return the bounds that all columns share, which the table does not repeat in its header."""
    return [limit for limit in next(iter(columns)).limits if all(limit in column.limits for column in columns)]


def format_property_table(table: Table, columns: Columns, walked: Sequence[Model], width: int) -> Iterator[str]:
    """Yield the lines of the table. Columns that do not fit in `width` continue in another table below."""
    words = {column: _word_cells(table, searches, walked) for column, searches in columns.items()}
    parts: list[list[Column]] = [[]]
    for column in columns:
        if parts[-1] and max(map(len, _format_part(columns, words, [*parts[-1], column]))) > width:
            parts.append([])
        parts[-1].append(column)
    first, *others = parts
    lines = _format_part(columns, words, first)
    rows = _list_rows(columns)
    yield from lines[: len(lines) - len(rows)]
    for line, row in zip(lines[len(lines) - len(rows) :], rows, strict=True):
        yield line
        if isinstance(row, PropertyResult):
            description = quote_description(table.protocol, row.name)
            yield from textwrap.wrap(
                description, width, initial_indent=DESCRIPTION_INDENT, subsequent_indent=DESCRIPTION_INDENT
            )
    for part in others:
        yield ""
        yield from _format_part(columns, words, part)


def _word_cells(table: Table, searches: Sequence[Exploration], walked: Sequence[Model]) -> dict[str, str]:
    marks = tabulate_column(searches, walked)
    proofs = (cell for cell in table.cells if cell.mark is Mark.PROVED and cell.size == searches[0].model.sizes)
    marks |= {cell.name: cell.mark for cell in proofs}  # A proof holds with any bounds.
    return dict.fromkeys(list_unreached(searches), NOT_REACHED) | {name: mark.value for name, mark in marks.items()}


def _list_rows(columns: Columns) -> list[str | PropertyResult]:
    """Return the name of each group, followed by its properties."""
    rows: list[str | PropertyResult] = []
    for group in GROUPS:
        members = [result for result in collect_properties(columns).values() if classify(result) == group]
        members.sort(key=lambda result: (result.kind == STANDARD) == (result.name == FAILURE))
        rows += [group, *members] if members else []
    return rows


def _format_part(columns: Columns, words: Mapping[Column, Mapping[str, str]], selected: Sequence[Column]) -> list[str]:
    common = list_common_limits(columns)
    titles = (
        [*column.sizes.split(", "), *(limit for limit in column.limits if limit not in common)] for column in selected
    )
    cells = [["", *line] for line in zip_longest(*titles, fillvalue="")]
    for row in _list_rows(columns):
        if isinstance(row, PropertyResult):
            results = (words[column].get(row.name, NOT_CHECKED) for column in selected)
            cells.append([f"  {name_property(row.name)}", *results])
        else:
            cells.append([row, *[""] * len(selected)])
    return format_table(cells)
