"""Refuse a node that cannot guarantee one leader at a time, unless its configuration accepts that."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.protocol.process import Process


def explain_overlap(kinds: Mapping[str, Process[Any, Any]], sizes: Mapping[str, int]) -> str:
    """Return why two nodes of a cluster with these numbers of processes could lead at once, or an empty string."""
    if sum(sizes.values()) == 1 and not any(process.founders for process in kinds.values()):
        return ""
    if any(process.may_overlap for process in kinds.values()):
        return "its leader is declared with `may overlap`"
    if any(process.timed for process in kinds.values()):  # The spec has the property `one_leader_at_a_time`.
        return ""
    for process in kinds.values():
        if process.confirmation is not None:
            unmet = process.confirmation.find_unmet(sizes[process.kind])
            return unmet and f"it is not proved that {unmet}"
    return "its leader is not `confirmed by` a quorum"


def require_exclusion(kinds: Mapping[str, Process[Any, Any]], sizes: Mapping[str, int], exclusive: bool) -> None:
    """Raise `ConfigError` if the setting `exclusive` asks for more than the spec guarantees."""
    if exclusive and (reason := explain_overlap(kinds, sizes)):
        raise ConfigError(
            f"exclusive: {next(iter(kinds.values())).protocol} cannot guarantee one leader at a time, because "
            f"{reason}. To accept that an old leader can still act while a new one does, add the line "
            "`exclusive = false` above the first [table]. Fencing tokens then protect your writes only if "
            "`oneleader check` passes with this number of nodes"
        )
