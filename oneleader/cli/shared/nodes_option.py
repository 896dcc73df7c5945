"""The `--nodes` option of the commands that also take sizes and bounds with `--within`."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.api.checking import select_checks
from oneleader.cli.output.console import exit_on_error, fail
from oneleader.spec.configuration import format_bounds
from oneleader.spec.lowering.resizing import resize_check
from oneleader.spec.protocol import Protocol


def resolve_sizes(
    protocol: Protocol,
    nodes: str | None,
    within: str | None,
    checks: Sequence[str] = (),
    *,
    is_bounded: bool = True,
    is_single: bool = False,
) -> str | None:
    """Return the value of `--within` that `--nodes` stands for, or `within` itself. Exit with status 2 on bad input.

    Args:
        protocol: The spec whose checks provide the bounds.
        nodes: The value of `--nodes`.
        within: The value of `--within`.
        checks: The names of the checks that may provide the bounds. By default, all of them may.
        is_bounded: Whether the command takes a whole row of a check, and not only sizes.
        is_single: Whether the command takes only one size.
    """
    if nodes is None:
        return within
    if within is not None:
        fail("--nodes cannot be combined with --within, which also sets the cluster size")
    words = nodes.replace(",", " ").split()
    if not words or not all(word.isdecimal() and int(word) > 0 for word in words):
        fail(f"--nodes: invalid size {nodes!r}; expected a number such as 5{'' if is_single else ', or a list: 3,5'}")
    if is_single and len(words) > 1:
        fail("--nodes: this command takes only one size")
    if len(protocol.kinds) > 1 and protocol.leader is None:
        fail("--nodes: the spec has several process types and no `leader`; pass the size of each with --within")
    with exit_on_error():
        selected = select_checks(protocol, checks, None) if checks else protocol.checks
    return resize_check(protocol, list(dict.fromkeys(map(int, words))), selected, is_bounded=is_bounded)


def resolve_sizes_for_both(old: Protocol, new: Protocol, nodes: str | None, within: str | None) -> str | None:
    """Like `resolve_sizes` for a mixed cluster, which also needs bounds for the variables that only `old` has."""
    text = resolve_sizes(new, nodes, within)
    if nodes is None or text is None:
        return text
    parts = [part for part in text.split(", ") if part != "without restart"]  # An upgrade consists of restarts.
    bounded = {part.partition(" <= ")[0] for part in parts}
    bounds = format_bounds(old, old.checks[0].rows[0]) if old.checks else []
    return ", ".join([*parts, *(bound for bound in bounds if bound.partition(" <= ")[0] not in bounded)])
