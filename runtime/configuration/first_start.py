"""Choose how a new cluster starts: by itself only if a second start, after all disks are lost, is harmless."""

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
        # An offset keeps a cluster from going back to 0.10.0, which is a needless cost if its state may vanish.
        adds_clock = not can_skip_terms(kinds) and config.bootstrap != "disposable"
        floor = "clock" if has_state and (can_start_from_clock(kinds) or adds_clock) else 0
    bootstrap = config.bootstrap
    if has_state and _has_data(kinds) and bootstrap != "disposable":
        bootstrap = "command"
    elif has_state and bootstrap is None:
        bootstrap = "all" if floor == "clock" and config.locks is None and not config.founders else "command"
    return msgspec.structs.replace(config, tokens_above=floor, bootstrap=bootstrap)


def warn_about_first_start(asked: Config, chosen: Config) -> list[str]:
    """Return a warning if `choose_first_start` has overruled a setting."""
    if (asked.bootstrap, chosen.bootstrap) != ("all", "command"):
        return []
    return ['`bootstrap = "all"` has no effect, because a new cluster with data waits for `init`. Remove that line']


def lacks_floor(asked: Config, chosen: Config, kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a new cluster could start at any term, but neither the clock nor a setting says at which."""
    return asked.tokens_above is None and chosen.tokens_above == 0 and can_skip_terms(kinds)


def can_skip_terms(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a new cluster can raise its term. Any other adds an offset to its tokens."""
    return any(process.rejoining or process.skipping for process in kinds.values())


def keeps_state(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a spec relies on durable variables that are never lost."""
    return any(process.durable and not process.loses_disks for process in kinds.values())


def can_start_from_clock(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a spec's token is a term whose size plays no part in the election."""
    return any(process.shifts_terms or process.orders_terms for process in kinds.values())


def _has_data(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    return any(map(_stores_data, kinds.values()))


def _stores_data(process: Process[Any, Any]) -> bool:
    """Return whether a second start would erase more than the term and the vote."""
    election = process.rejoining or process.skipping
    rebuilt = () if election is None else (election.term, election.vote, *election.copies)
    return not process.loses_disks and any(name not in (*rebuilt, *process.given) for name in process.durable)


def _validate_first_start(config: Config, kinds: Mapping[str, Process[Any, Any]]) -> None:
    """Raise `ConfigError` if `tokens-above` or `bootstrap` could have no effect."""
    if config.tokens_above and (config.coordination is not None or not (keeps_state(kinds) or can_skip_terms(kinds))):
        raise ConfigError(
            "tokens-above: this setting needs [members] with durable variables. Remove it. If you are starting over, "
            "reset your fences instead"
        )
    if config.bootstrap is None:
        return
    if config.coordination is not None:
        raise ConfigError("bootstrap: a client of a lock service has no members; remove this setting")
    if not keeps_state(kinds):
        raise ConfigError(
            "bootstrap: this setting has no effect, because the spec has no durable variables or declares the fault "
            "`disk loss`; remove `bootstrap`"
        )
