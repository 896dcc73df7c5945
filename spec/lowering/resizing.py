"""Rewrite a row of a spec's checks for other cluster sizes, as the `--nodes` option requests."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from oneleader.spec.configuration import format_restrictions
from oneleader.spec.protocol import Check, Protocol, Row


def resize_check(protocol: Protocol, counts: Sequence[int], checks: Sequence[Check], *, is_bounded: bool) -> str:
    """Return the text of a check in which the type `node`, or else the leader's, has each of `counts` processes.

    Everything else comes from the row of `checks` whose size is closest to the largest count, and that excludes the
    fewest faults: the numbers of other processes and, if `is_bounded`, the excluded faults, the founders and the
    bounds. The spec must have one process type or a `leader` declaration.
    """
    names = [kind.name for kind in protocol.kinds]
    fallback = names[0] if protocol.leader is None else protocol.leader.kind
    index = names.index("node" if "node" in names else fallback)
    candidates = [(row, sizes) for check in checks for row in check.rows for sizes in row.sizes]

    def rank(candidate: tuple[Row, tuple[int, ...]]) -> tuple[int, int]:
        row, sizes = candidate
        return abs(sizes[index] - max(counts)), len(row.without) + len(row.kept)

    row, sizes = min(candidates, key=rank) if candidates else (None, (1,) * len(names))
    numbers = [", ".join(map(str, counts)) if position == index else str(size) for position, size in enumerate(sizes)]
    parts = [f"{number} {name}" for number, name in zip(numbers, names, strict=True)]
    if row is not None and is_bounded:
        # The spare nodes of a row only make sense for its own size.
        parts += format_restrictions(protocol, row if {*counts} == {sizes[index]} else replace(row, founders=None))
    return ", ".join(parts)
