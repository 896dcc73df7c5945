"""The `--nodes` option of the commands that also take sizes and bounds with `--within`."""

from collections.abc import Sequence

from oneleader.api.checking import select_checks
from oneleader.cli.output.console import exit_on_error, fail
from oneleader.spec.analysis.founders import FOUNDERS, find_founder_variables
from oneleader.spec.configuration import format_bounds
from oneleader.spec.lowering.resizing import USUAL_SIZES, resize_checks
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import check_from


def resolve_rows(
    protocol: Protocol, nodes: str | None, within: str | None, checks: Sequence[str] = ()
) -> str | tuple[str, ...] | None:
    """Return the rows of a check that `--nodes` stands for, or `within` itself. Exit with status 2 on bad input.

    `checks` names the checks that may provide the bounds. By default, all of them may.
    """
    if nodes is None:
        return within
    counts = parse_counts(protocol, nodes, within, is_single=False)
    with exit_on_error():
        selected = select_checks(protocol, checks, None) if checks else protocol.checks
    return resize_checks(protocol, counts, selected, is_bounded=True)


def resolve_sizes(protocol: Protocol, nodes: str | None, within: str | None, *, is_bounded: bool = True) -> str | None:
    """Return the first row of `resolve_rows`, for a command that takes one model, or only its sizes."""
    if nodes is None:
        return within
    counts = parse_counts(protocol, nodes, within, is_single=True)
    return resize_checks(protocol, counts, protocol.checks, is_bounded=is_bounded)[0]


def resolve_rows_for_both(
    old: Protocol, new: Protocol, nodes: str | None, within: str | None
) -> str | tuple[str, ...] | None:
    """Resolve the rows of a mixed cluster, which also needs bounds for the variables that only `old` has.

    Beside `within`, `nodes` only selects the sizes that are tested.
    """
    rows = within or resolve_rows(new, nodes, None)
    if not isinstance(rows, tuple):
        return rows
    bounds = format_bounds(old, old.checks[0].rows[0]) if old.checks else []

    def adapt(row: str) -> str:
        parts = [part for part in row.split(", ") if part != "without restart"]  # An upgrade consists of restarts.
        if not find_founder_variables(old):  # All existing nodes become the founders.
            parts = [part for part in parts if not part.endswith(f" {FOUNDERS}")]
        bounded = {part.partition(" <= ")[0] for part in parts}
        return ", ".join([*parts, *(bound for bound in bounds if bound.partition(" <= ")[0] not in bounded)])

    return tuple(dict.fromkeys(map(adapt, rows)))


def resolve_deployed_sizes(protocol: Protocol, nodes: str | None) -> tuple[tuple[int, ...], ...]:
    """Return the clusters that `--nodes` selects, or the usual ones. Exit with status 2 on bad input."""
    counts = parse_counts(protocol, nodes or ",".join(map(str, USUAL_SIZES)), None, is_single=False)
    rows = resize_checks(protocol, counts, protocol.checks, is_bounded=False)
    return tuple(dict.fromkeys(check_from(row, protocol, "--nodes").rows[0].sizes[0] for row in rows))


def parse_counts(protocol: Protocol, nodes: str, within: str | None, *, is_single: bool) -> list[int]:
    """Return the numbers in `--nodes`. Exit with status 2 on bad input."""
    if within is not None:
        fail("--nodes cannot be combined with --within, which also sets the cluster size")
    words = nodes.replace(",", " ").split()
    if not words or not all(word.isdecimal() and int(word) > 0 for word in words):
        fail(f"--nodes: invalid size {nodes!r}; expected a number such as 5{'' if is_single else ', or a list: 3,5'}")
    if is_single and len(words) > 1:
        fail("--nodes: this command takes only one size")
    if len(protocol.kinds) > 1 and protocol.leader is None:
        fail("--nodes: the spec has several process types and no `leader`; pass the size of each with --within")
    return list(dict.fromkeys(map(int, words)))
