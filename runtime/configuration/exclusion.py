"""Refuse a node outside the scope of its package, or one that cannot guarantee one leader at a time."""

from collections.abc import Mapping
from typing import Any

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.scope import Counts, Grade, PackageScope


def explain_overlap(kinds: Mapping[str, Process[Any, Any]], sizes: Mapping[str, int]) -> str:
    """Return why two nodes of a cluster with these numbers of processes could lead at once, or an empty string."""
    if sum(sizes.values()) == 1 and not any(process.founders for process in kinds.values()):
        return ""
    reason = "its leader is not `confirmed by` a quorum"
    for process in kinds.values():
        if process.confirmation is not None:
            if not (unmet := process.confirmation.find_unmet(sizes[process.kind])):
                return ""
            reason = f"it is not proved that {unmet}"
    process = next(iter(kinds.values()))
    if process.may_overlap:
        return "its leader is declared with `may overlap`"
    if process.timed:  # The scope has only sizes at which the spec's `one_leader_at_a_time` is decided.
        return "" if process.scope is None else process.scope.overlap
    return reason


def require_exclusion(kinds: Mapping[str, Process[Any, Any]], sizes: Mapping[str, int], exclusive: bool) -> None:
    """Raise `ConfigError` if the setting `exclusive` asks for more than the spec guarantees."""
    if exclusive and (reason := explain_overlap(kinds, sizes)):
        raise ConfigError(
            f"exclusive: {next(iter(kinds.values())).protocol} cannot guarantee one leader at a time, because "
            f"{reason}. To accept that an old leader can still act while a new one does, add the line "
            "`exclusive = false` above the first [table], and protect your writes with fencing tokens"
        )


def require_scope(process: Process[Any, Any], counts: Counts, key: str = "members") -> str:
    """Return the evidence for a cluster in words, if the package has a scope. Raises ConfigError outside of it."""
    if (scope := process.scope) is None:
        return ""
    if process.kind in scope.services:
        raise ConfigError(
            f"node: a {process.kind} stands for an outside service, because {scope.spec} is violated if every process "
            "type restarts, as real nodes do. To run it as a node, declare `faults: restart` without `of`, fix what "
            "`oneleader check` then finds, and build the package again"
        )
    if (grade := scope.grade(counts)) is None:
        raise ConfigError(f"{key}: {scope.explain_refusal(process.kinds, counts)}")
    return grade.value


def count_clients(process: Process[Any, Any], me: Name) -> Counts:
    """Return the smallest covered cluster that includes a client of a lock service, or else the smallest of all.

    A client does not know the others, but none starts with a higher number than the scope allows. One that is absent is
    like one whose messages are all lost.
    """
    index = process.kinds.index(me.kind)
    smallest = tuple(me.number + 1 if kind == me.kind else 1 for kind in process.kinds)
    scope = process.scope or PackageScope("")
    numbers = sorted(number for size in scope.sizes if (number := size[index]) is not None and number > me.number)
    larger = ((*smallest[:index], number, *smallest[index + 1 :]) for number in numbers)
    return next((counts for counts in larger if scope.grade(counts) is not None), smallest)


def warn_if_unchecked(process: Process[Any, Any]) -> list[str]:
    if process.scope is None or not process.scope.is_unchecked:
        return []
    return [f"this package may elect two leaders: {Grade.UNCHECKED.value}"]
