"""Reject the settings that ask for a guarantee in a larger cluster than its proof covers."""

from __future__ import annotations

from typing import Any

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.process import Process


def check_proved_size(process: Process[Any, Any], size: int, *, exclusive: bool | None, tokens_above: int) -> None:
    """Raise `ConfigError` if one of these settings needs a proof for `size` nodes that the spec lacks.

    A cluster whose members change can outgrow its proof while it runs, and its nodes must still be able to restart.
    They only report that the guarantee is not in force.
    """
    confirmation, rejoining = process.confirmation, process.rejoining
    if exclusive and confirmation is not None and process.founders is None and (unmet := confirmation.find_unmet(size)):
        raise ConfigError(
            f"exclusive: {process.protocol} cannot guarantee one leader at a time, because it is not proved that "
            f"{unmet}. Use fewer nodes, or remove `exclusive`"
        )
    if tokens_above and rejoining is not None and not rejoining.covers(size):
        raise ConfigError(
            f"tokens-above: nodes of {process.protocol} can skip terms only in a cluster of up to "
            f"{rejoining.largest_size}; remove this setting"
        )
