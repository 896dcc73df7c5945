"""Rewrite a row of a spec's checks for other cluster sizes, as the `--nodes` option requests."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.spec.protocol import Check, Protocol, Row


def resize_check(protocol: Protocol, counts: Sequence[int], checks: Sequence[Check], *, is_bounded: bool) -> str:
    """Return the text of a check in which the leader's process type has each of `counts` processes.

    Everything else comes from the row of `checks` whose size is closest to the largest count: the numbers of other
    processes, the founders, the excluded faults and, if `is_bounded`, the bounds. The spec must have one process type
    or a `leader` declaration.
    """
    names = [kind.name for kind in protocol.kinds]
    index = 0 if protocol.leader is None else names.index(protocol.leader.kind)
    candidates = [(row, sizes) for check in checks for row in check.rows for sizes in row.sizes]
    row, sizes = min(candidates, key=lambda pair: abs(pair[1][index] - max(counts)), default=(None, (1,) * len(names)))
    numbers = [", ".join(map(str, counts)) if position == index else str(size) for position, size in enumerate(sizes)]
    parts = [f"{number} {name}" for number, name in zip(numbers, names, strict=True)]
    if row is not None:
        # The spare nodes of a row only make sense for its own size.
        parts += [f"{row.founders} founders"] if row.founders is not None and {*counts} == {sizes[index]} else []
        parts += format_bounds(protocol, row) if is_bounded else []
        parts += [f"without {name}" for name in sorted({*(kind.value for kind in row.without), *row.kept})]
    return ", ".join(parts)


def format_bounds(protocol: Protocol, row: Row) -> list[str]:
    """Return the bounds of a row as the text of a check."""
    has_several_kinds = len(protocol.kinds) > 1
    bounds = [f"{f'{bound.kind}.' * has_several_kinds}{bound.variable} <= {bound.limit}" for bound in row.bounds]
    return bounds + ([] if row.channel is None else [f"channel <= {row.channel}"])
