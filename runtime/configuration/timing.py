"""Validate the settings that concern time: the timers, the lease layer and the leases of locks."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from oneleader.runtime.configuration.durations import (
    LEASE,
    DurationError,
    Timers,
    check_leases,
    find_timer_warnings,
    format_duration_range,
    parse_duration_range,
    resolve_timers,
)
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.lease_terms import (
    THREAD_CLEANUP_SECONDS,
    LeaseTerms,
    check_lease_terms,
    parse_lease_terms,
)
from oneleader.runtime.configuration.schema import Config
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.protocol.process import Process, Timer


def parse_timers(
    config: Config, process: Process[Any, Any], kinds: Mapping[str, Process[Any, Any]]
) -> tuple[dict[str, dict[str, Timer]], list[str]]:
    """Return the timers of all process types, and warnings about those of `process`. May raise `ConfigError`."""
    try:
        timers = resolve_timers(config.timers, kinds)
        check_leases(kinds, timers)
        _require_checked_durations(kinds, timers)
        return timers, list(find_timer_warnings(process, timers[process.kind]))
    except DurationError as problem:
        raise ConfigError(str(problem)) from None


def _require_checked_durations(kinds: Mapping[str, Process[Any, Any]], timers: Timers) -> None:
    """Raise `ConfigError` if `[timers]` moves a timer of a timed spec out of the range that was checked."""
    is_lease = LEASE in timers.get(SERVICE.kind, {})
    for process in kinds.values():
        ruled = (LEASE, process.until, *process.counts_from) if is_lease else ()  # `check_leases` has tested these.
        for name in process.checked_timers:
            declared, chosen = process.timers[name], timers[process.kind][name]
            if name not in ruled and not declared.shortest <= chosen.shortest <= chosen.longest <= declared.longest:
                raise ConfigError(
                    f"timers.{name}: the safety of {process.protocol} was checked only for "
                    f"{format_duration_range(declared.shortest, declared.longest)}. Change the duration in the spec, "
                    "check it, and generate the node again"
                )


def get_service_lease_seconds(timers: Timers) -> float:
    """Return the lease duration of the protocol's lock service in seconds, or 0 if it has none."""
    lease = timers.get(SERVICE.kind, {}).get(LEASE)
    return 0.0 if lease is None else lease.shortest


def parse_longest_lease(config: Config) -> float:
    """Return the setting `longest-lease` in seconds. May raise `ConfigError`."""
    try:
        shortest, longest = parse_duration_range(
            "10 s" if config.longest_lease is None else config.longest_lease, "longest-lease"
        )
    except DurationError as problem:
        raise ConfigError(str(problem)) from None
    if shortest != longest or not longest > 0:
        reason = (
            "expected a single duration, not a range" if shortest != longest else "the duration must be greater than 0"
        )
        raise ConfigError(f"longest-lease: {config.longest_lease!r}: {reason}")
    return longest


def select_lease_terms(
    config: Config, process: Process[Any, Any], timers: Mapping[str, Timer], kinds: Mapping[str, Process[Any, Any]]
) -> LeaseTerms | None:
    """Return the terms of the lease layer, or None if the node has no such layer. May raise `ConfigError`."""
    if process.confirmation is None:
        if all(other.confirmation is None for other in kinds.values()):
            refuse_lease_settings(config, f"{process.protocol} does not confirm leadership with `confirmed by`")
        return None
    return parse_lease_terms(timers[process.confirmation.within].shortest, config.cleanup, config.clock_drift)


def allow_for_threads(settings: Settings) -> Settings:
    """Return `settings` for a node whose leadership blocks run in threads, which cannot be cancelled."""
    if settings.lease_terms is None or settings.config.cleanup is not None:
        return settings
    terms = replace(settings.lease_terms, cleanup=THREAD_CLEANUP_SECONDS)
    check_lease_terms(terms)
    return msgspec.structs.replace(settings, lease_terms=terms)


def refuse_lease_settings(config: Config, reason: str) -> None:
    """Raise `ConfigError` if a node without the lease layer has one of its settings."""
    settings = {"cleanup": config.cleanup, "clock-drift": config.clock_drift}
    for key, value in settings.items():
        if value is not None:
            raise ConfigError(f"{key}: this setting has no effect, because {reason}; remove `{key}`")


def check_defaults(kinds: Mapping[str, Process[Any, Any]]) -> list[str]:
    """Run the checks of `settings_of` that depend only on the spec, and return their warnings.

    Raises:
        TimerConflictError: One of the spec's timers is too long for another.
        ConfigError: No promise is long enough for the spec's election timeout.
    """
    timers = resolve_timers({}, kinds)
    check_leases(kinds, timers)
    for process in kinds.values():
        if process.confirmation is not None:
            parse_lease_terms(process.timers[process.confirmation.within].shortest, None, None)
    return [warning for process in kinds.values() for warning in find_timer_warnings(process, process.timers)]
