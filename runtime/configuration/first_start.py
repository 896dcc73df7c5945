"""Choose how a new cluster starts: by itself only if a second start, after all disks are lost, is harmless."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import Config
from oneleader.runtime.protocol.process import Process


def choose_first_start(config: Config, kinds: Mapping[str, Process[Any, Any]]) -> Config:
    """Return `config` with the values of `tokens-above` and `bootstrap` that apply. May raise `ConfigError`.

    `bootstrap` is None in the result if the nodes have no state whose loss they must notice.
    """
    _validate_first_start(config, kinds)
    has_state = config.coordination is None and keeps_state(kinds)
    floor = config.tokens_above
    if floor is None:
        floor = "clock" if has_state and config.locks is None and can_start_from_clock(kinds) else 0
    bootstrap = None if config.bootstrap == "quorum" else config.bootstrap
    if has_state and bootstrap is None:
        is_harmless = floor == "clock" and not config.founders and not any(map(_has_data, kinds.values()))
        bootstrap = "all" if is_harmless else "command"
    return msgspec.structs.replace(config, tokens_above=floor, bootstrap=bootstrap)


def keeps_state(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a spec relies on durable variables that are never lost."""
    return any(process.durable and not process.loses_disks for process in kinds.values())


def can_start_from_clock(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a spec's token is a term that can start at any value without changing the election."""
    return any(process.shifts_terms for process in kinds.values())


def _has_data(process: Process[Any, Any]) -> bool:
    """Return whether a second start would erase more than the term and the vote."""
    election = process.rejoining or process.skipping
    rebuilt = () if election is None else (election.term, election.vote, *election.copies)
    return not process.loses_disks and any(name not in (*rebuilt, *process.given) for name in process.durable)


def _validate_first_start(config: Config, kinds: Mapping[str, Process[Any, Any]]) -> None:
    """Raise `ConfigError` if `tokens-above` or `bootstrap` could have no effect."""
    if config.tokens_above and (
        config.coordination is not None or not any(kind.rejoining or kind.skipping for kind in kinds.values())
    ):
        raise ConfigError(
            f"tokens-above: nodes of {next(iter(kinds.values())).protocol} cannot skip terms, which needs a token that "
            "is a durable term. Remove this setting. If you are starting over, reset your fences instead"
        )
    if config.bootstrap in (None, "quorum"):
        return
    if config.coordination is not None:
        raise ConfigError("bootstrap: a client of a lock service has no members; remove this setting")
    if not keeps_state(kinds):
        raise ConfigError(
            "bootstrap: this setting has no effect, because the spec has no durable variables or declares the fault "
            "`disk loss`; remove `bootstrap`"
        )
