"""Rewrite a row of a spec's checks for other cluster sizes, as the `--nodes` option requests."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.spec.protocol import Check, Protocol, Row


def resize_check(protocol: Protocol, counts: Sequence[int], checks: Sequence[Check], *, is_bounded: bool) -> str:
    """Return the text of a check in which the type `node`, or else the leader's, has each of `counts` processes.

    Everything else comes from the row of `checks` whose size is closest to the largest count, and that excludes the
    fewest faults: the numbers of other processes, the excluded faults and, if `is_bounded`, the founders and the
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
    if row is not None:
        # The spare nodes of a row only make sense for its own size.
        has_spares = is_bounded and row.founders is not None and {*counts} == {sizes[index]}
        parts += [f"{row.founders} founders"] if has_spares else []
        parts += format_bounds(protocol, row) if is_bounded else []
        parts += [f"without {name}" for name in sorted({*(kind.value for kind in row.without), *row.kept})]
    return ", ".join(parts)


def format_bounds(protocol: Protocol, row: Row) -> list[str]:
    """Return the bounds of a row as the text of a check."""
    has_several_kinds = len(protocol.kinds) > 1
    bounds = [
        f"{f'{bound.kind}.' if has_several_kinds else ''}{bound.variable} <= {bound.limit}" for bound in row.bounds
    ]
    return bounds + ([] if row.channel is None else [f"channel <= {row.channel}"])
