"""Show the table of properties against sizes, which is the same for every command."""

from collections.abc import Collection, Iterator, Sequence
from itertools import groupby

from oneleader.modelcheck.base.words import format_table
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.scopes import MIN_RECOVERING_SIZE
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.render.columns import merge_sizes
from oneleader.modelcheck.render.labels import summarize_properties
from oneleader.modelcheck.semantics.properties import FAILURE, property_names
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind, Protocol

NOT_CHECKED = "not checked"
SMALLEST_DEPLOYED = 3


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


def select_main_sizes(table: Table) -> list[Size]:
    """Return the sizes that people deploy. Smaller clusters are checked only for their corner cases."""
    main = [size for size in table.sizes if len(size) > 1 or size[0] is None or size[0] >= SMALLEST_DEPLOYED]
    return main if any(None not in size for size in main) else table.sizes


def format_differences(
    table: Table, width: int, main: Collection[Size] = (), own_rows: Collection[str] = ()
) -> Iterator[str]:
    """Yield the table if the mark of some property depends on the size. Properties with the same marks share a line.

    The `main` sizes come first. `own_rows` has the claims that a command adds to the properties of the spec.
    """
    names = list_claim_rows(table)
    if all(len({cell.mark for cell in table.get_row(name)}) == 1 for name in names):
        return
    sizes = sorted(table.sizes, key=lambda size: size not in main)
    groups: dict[tuple[str, ...], list[str]] = {}
    for name in names:
        groups.setdefault(tuple(_format_mark(table, name, size) for size in sizes), []).append(name)
    rows = [(label, marks) for marks, own in groups.items() for label in _label_rows(table.protocol, own, own_rows)]
    yield from format_marks(table.protocol, sizes, rows, width)


def _format_mark(table: Table, name: str, size: Size) -> str:
    cell = table.get_cell(name, size)
    if cell is None:
        return NOT_CHECKED
    is_liveness = any(claim.name == name and claim.kind in LIVENESS_KINDS for claim in table.protocol.properties)
    is_general = is_liveness and None in size and cell.mark is Mark.PROVED
    return f"{cell.mark.value} ({MIN_RECOVERING_SIZE}+)" if is_general else cell.mark.value


def _label_rows(protocol: Protocol, names: Sequence[str], own_rows: Collection[str]) -> list[str]:
    """Name or count some properties. As in the claims, runtime errors and the prover's lemmas appear only if alone."""
    stated = (set(property_names(protocol)) - {FAILURE}).union(own_rows)
    shown = [name for name in names if name in stated] or names
    return summarize_properties(protocol, shown, max_named=1).split(", ")


def format_marks(
    protocol: Protocol, sizes: Sequence[Size], rows: Sequence[tuple[str, Sequence[str]]], width: int
) -> Iterator[str]:
    """Format rows with a mark for each size. Adjacent sizes with the same marks share a column."""
    alike = groupby(enumerate(sizes), lambda item: (None in item[1], [marks[item[0]] for _, marks in rows]))
    columns = [
        # A heading has one line for each process type, even if it lists sizes, as in `3, 5 and 7 nodes`.
        [*head.split(", ", len(protocol.kinds) - 1), *marks]
        for (_, marks), own in alike
        for head in merge_sizes(_name_column(protocol, size) for _, size in own)
    ]
    first = [*[""] * len(protocol.kinds), *(f"  {label}" for label, _ in rows)]
    parts = [[first]]
    for column in columns:
        if len(parts[-1]) > 1 and max(map(len, format_table(list(zip(*parts[-1], column, strict=True))))) > width:
            parts.append([first])
        parts[-1].append(column)
    for part in parts:
        yield from format_table(list(zip(*part, strict=True)))


def _name_column(protocol: Protocol, size: Size) -> str:
    return "any number" if size == (None,) else describe_size(protocol, size).replace("any number of", "any")
