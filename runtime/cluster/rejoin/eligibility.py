"""Decide how a node can return after it has lost its state."""

from typing import Any

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.recovery_advice import Recovery
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.register.layout import find_restorable_layout, restores_itself


def can_rejoin(settings: Settings, process: Process[Any, Any]) -> bool:
    """Return whether the node rejoins its cluster by itself."""
    needs_confirmation = find_recovery(settings, process).restored and not restores_itself(process)
    return _is_rejoining_proved(settings, process) and not needs_confirmation


def find_recovery(settings: Settings, process: Process[Any, Any]) -> Recovery:
    """Return what an operator can do for a node that does not rejoin by itself."""
    rejoining = process.rejoining
    return Recovery(
        restored=rejoining.list_requested() if rejoining and _is_rejoining_proved(settings, process) else (),
        has_register=find_restorable_layout(process) is not None,
        members_change=process.founders is not None,
        follows_clock=settings.config.tokens_above == "clock",
    )


def _is_rejoining_proved(settings: Settings, process: Process[Any, Any]) -> bool:
    peer_kinds = {peer.kind for peer in settings.peers}
    is_proved = process.rejoining is not None and process.rejoining.covers(settings.sizes[process.kind])
    return is_proved and not process.loses_disks and peer_kinds == {process.kind}
