"""Validate the configuration of a lock service's client, which has a URL instead of members."""

from collections.abc import Mapping
from typing import Any

import msgspec

from oneleader.runtime.configuration.durations import (
    LEASE,
)
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import Config
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.configuration.timing import (
    get_service_lease_seconds,
    parse_timers,
    refuse_lease_settings,
)
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.coordination.urls import CoordinationUrlError, find_ambiguities, parse_lock_url
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.transport.addresses import Address

ASSUMED_CLIENT_COUNT = 99
"""The assumed number of lock service clients. The real number is unknown, but all traces must agree on it."""


def can_use_lock_service(kinds: Mapping[str, Process[Any, Any]]) -> bool:
    """Return whether a spec has a process type for which an external lock service can stand in."""
    return SERVICE.kind in kinds and LEASE in kinds[SERVICE.kind].timers


def validate_client_config(config: Config, url: str, me: Name, kinds: Mapping[str, Process[Any, Any]]) -> Settings:
    """Validate the configuration of a client of an external lock service. Raise `ConfigError` if it is invalid."""
    process = kinds[me.kind]
    if not can_use_lock_service(kinds):  # This comes first, because the other errors advise how to be a client.
        raise ConfigError(
            f"coordination: {process.protocol} cannot use a lock service, because its spec has no "
            f"{SERVICE.kind} process with a `{LEASE}` timer"
        )
    if config.members:
        raise ConfigError(
            "members: a client of a lock service has no members; remove either [members] or `coordination`"
        )
    if config.listen is not None:
        raise ConfigError("listen: a client of a lock service accepts no connections; remove `listen`")
    if config.locks is not None:
        raise ConfigError(
            "locks: a client of a lock service cannot grant locks. To name the lock that it holds, set `lock` instead"
        )
    refuse_lease_settings(config, "the timers of a lock service client set its safety margin")
    if config.founders or config.wanted_members:
        raise ConfigError("a client of a lock service has no members; remove `founders` and `wanted-members`")
    if config.given or process.given:
        raise ConfigError("given: a client of a lock service has no peers with which to agree on `given` constants")
    if process.assumptions:
        raise ConfigError("a client of a lock service does not know the other clients, so it cannot check `assume`")
    if SERVICE.kind not in process.receives.values():
        raise ConfigError(
            f"node: `coordination` applies only to clients of a {SERVICE.kind}, and a {me.kind} is not one"
        )
    timers, warnings = parse_timers(config, process, kinds)
    if me.number >= ASSUMED_CLIENT_COUNT:
        raise ConfigError(f"node: {config.node}: a lock service supports at most {ASSUMED_CLIENT_COUNT} clients")
    sizes = {kind: ASSUMED_CLIENT_COUNT if kind == me.kind else 1 for kind in kinds}
    config = _normalize_url(config, url)
    warnings += find_ambiguities(url) if config.lock is None else []
    nowhere = Address("127.0.0.1", 0)
    return Settings(config, me, {}, nowhere, sizes, timers[me.kind], tuple(warnings), get_service_lease_seconds(timers))


def _normalize_url(config: Config, url: str) -> Config:
    """Return `config` with the lock name and any credentials in the query of `coordination`. Raises ConfigError."""
    try:
        parsed = parse_lock_url(url, config.lock)
    except CoordinationUrlError as problem:
        if config.lock is None:
            return config  # reported when the client is created; a caller that brings its own service needs no URL
        raise ConfigError(f"coordination: {problem}") from None
    if parsed.lock is None:
        return config
    return msgspec.structs.replace(config, coordination=parsed.format(with_password=True))
