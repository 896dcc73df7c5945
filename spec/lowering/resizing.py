"""Rewrite the rows of a spec's checks for other cluster sizes, as the `--nodes` option requests."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.spec.configuration import format_restrictions
from oneleader.spec.protocol import Check, Protocol, Row

USUAL_SIZES = (3, 4, 5)
"""The sizes for which a package or an upgrade is tried without `--nodes`."""


def resize_checks(
    protocol: Protocol, counts: Sequence[int], checks: Sequence[Check], *, is_bounded: bool
) -> tuple[str, ...]:
    """Return the text of the rows in which the type `node`, or else the leader's, has each of `counts` processes.

    Everything else comes from the rows of `checks` with the closest size: the numbers of other processes and, if
    `is_bounded`, the excluded faults, the founders and the bounds. The spec must have one process type or a `leader`.
    """
    names = [kind.name for kind in protocol.kinds]
    index = find_sized_index(protocol) or 0
    checks = checks or [Check("", (Row(((1,) * len(names),), (), None),))]

    def format_row(row: Row) -> str:
        restrictions = format_restrictions(protocol, row) if is_bounded else []
        return ", ".join((*(f"{size} {name}" for size, name in zip(row.sizes[0], names, strict=True)), *restrictions))

    return tuple(dict.fromkeys(format_row(row) for count in counts for row in resize_rows(checks, index, count)))


def find_sized_index(protocol: Protocol) -> int | None:
    """Return the position of the process type whose number `--nodes` selects, or None if that is ambiguous."""
    names = [kind.name for kind in protocol.kinds]
    if protocol.leader is None:
        return 0 if len(names) == 1 else None
    return names.index("node" if "node" in names else protocol.leader.kind)


def resize_rows(checks: Sequence[Check], index: int, count: int) -> list[Row]:
    """Return the closest rows of some checks, with `count` processes of the type at `index`."""

    def resize(row: Row) -> Row:
        (sizes,) = row.sizes
        if isinstance(row.founders, int) and row.founders >= count != sizes[index]:
            row = replace(row, founders=None)
        return replace(row, sizes=((*sizes[:index], count, *sizes[index + 1 :]),))

    return list(map(resize, select_closest_rows(checks, index, count)))


def select_closest_rows(checks: Sequence[Check], index: int, count: int) -> Iterator[Row]:
    """Yield the rows whose size is closest to `count`, starting with the one that excludes the fewest faults.

    A row of another check is left out if it adds neither founders nor faults, because it only has other bounds.
    """
    rows = [(check, replace(row, sizes=(sizes,))) for check in checks for row in check.rows for sizes in row.sizes]

    def rank(row: Row) -> tuple[int, int, int]:
        size = row.sizes[0][index]
        return abs(size - count), len(row.without) + len(row.kept), -size

    rows.sort(key=lambda entry: rank(entry[1]))
    first_check, first_row = rows[0]
    chosen: list[Row] = []
    for check, row in rows:
        is_sibling = check is first_check and row.sizes[0][index] == first_row.sizes[0][index]
        is_covered = any(
            other.founders == row.founders and other.without <= row.without and other.kept <= row.kept
            for other in chosen
        )
        if rank(row)[0] == rank(first_row)[0] and (is_sibling or not is_covered):
            chosen.append(row)
            yield row
