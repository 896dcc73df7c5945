"""Show the table of properties against sizes, as text and as JSON."""

from collections.abc import Iterator
from itertools import groupby

from oneleader.modelcheck.base.words import format_table
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.render.columns import merge_sizes
from oneleader.modelcheck.render.labels import name_property, summarize_properties
from oneleader.spec.protocol import PropertyKind, Protocol

NOT_CHECKED = "not checked"


def describe_size(protocol: Protocol, size: Size) -> str:
    """Name a column, as in `3 nodes` or `any number of clients, 1 lock_service`."""
    return ", ".join(
        f"any number of {kind.name}s" if number is None else f"{number} {kind.name}{'' if number == 1 else 's'}"
        for kind, number in zip(protocol.kinds, size, strict=True)
    )


def describe_proved_sizes(table: Table) -> str:
    """Name the sizes for which every safety property is proved, or return an empty string."""
    sizes = merge_sizes(describe_size(table.protocol, size) for size in table.proved_sizes)
    return " and for ".join(sizes)


def list_claim_rows(table: Table) -> list[str]:
    """Return the properties that have a cell, except for `reachable` ones, which only guard against vacuity."""
    sanity = {claim.name for claim in table.protocol.properties if claim.kind is PropertyKind.REACHABLE}
    return [name for name in table.names if table.get_row(name) and name not in sanity]


def format_differences(table: Table, width: int, *, is_compact: bool = False) -> Iterator[str]:
    """Yield the table if the mark of some property depends on the size. Properties with the same marks share a line.

    If it `is_compact`, adjacent sizes with the same marks share a column, and each label names only one thing.
    """
    names = list_claim_rows(table)
    if all(len({cell.mark for cell in table.get_row(name)}) == 1 for name in names):
        return
    groups: dict[tuple[Mark | None, ...], list[str]] = {}
    for name in names:
        cells = (table.get_cell(name, size) for size in table.sizes)
        groups.setdefault(tuple(cell.mark if cell else None for cell in cells), []).append(name)
    labels = [
        name_property(own[0]) if len(own) == 1 else summarize_properties(table.protocol, own, max_named=1)
        for own in groups.values()
    ]
    rows = [
        (part, [NOT_CHECKED if mark is None else mark.value for mark in marks])
        for label, marks in zip(labels, groups, strict=True)
        for part in (label.split(", ") if is_compact else [label])
    ]
    sizes = [
        (describe_size(table.protocol, size).replace("any number of", "any"), [words[index] for _, words in rows])
        for index, size in enumerate(table.sizes)
    ]
    if is_compact:
        alike = groupby(sizes, lambda column: column[1])
        sizes = [(head, words) for words, own in alike for head in merge_sizes(size for size, _ in own)]
    # A heading has one line for each process type, even if it lists sizes, as in `3, 5 and 7 nodes`.
    columns = [[*head.split(", ", len(table.protocol.kinds) - 1), *words] for head, words in sizes]
    first = [*[""] * len(table.protocol.kinds), *(f"  {label}" for label, _ in rows)]
    parts = [[first]]
    for column in columns:
        if len(parts[-1]) > 1 and max(map(len, format_table(list(zip(*parts[-1], column, strict=True))))) > width:
            parts.append([first])
        parts[-1].append(column)
    for part in parts:
        yield from format_table(list(zip(*part, strict=True)))
