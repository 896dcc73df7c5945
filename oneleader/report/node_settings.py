"""Take the settings that a report may show from a node configuration, and validate them for a spec.

Only the keys of `NodeSettings` are ever copied, so addresses, paths, URLs and credentials cannot reach a report.
"""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.report.model import NodeSettings
from oneleader.report.phrases import Sizes
from oneleader.runtime.configuration.durations import resolve_timers
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.given import GivenValues
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.configuration.member_names import number_members
from oneleader.runtime.protocol.process import Timer
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

PLACEHOLDER_HOST = "placeholder.invalid"
"""Stands in for the addresses, which the validation needs but never connects to."""
RELEVANT_KEYS = {
    "members": "members",
    "founders": "founders",
    "wanted-members": "wanted_members",
    "coordination": "uses_lock_service",
    "given": "given",
    "timers": "timers",
    "actions": "actions",
    "exclusive": "exclusive",
    "cleanup": "cleanup",
    "clock-drift": "clock_drift",
    "bootstrap": "bootstrap",
    "tokens-above": "tokens_above",
    "locks": "grants_locks",
    "tls": "is_unauthenticated",
    "insecure": "is_unauthenticated",
}
"""The configuration keys that decide whether a claim applies, each with the field of `NodeSettings` that it sets."""
IRRELEVANT_KEYS = {
    "cluster": "It only keeps clusters apart.",
    "node": "The claims are about all members.",
    "state": "The claims assume a durable file, wherever it is.",
    "previous-spec": "It only identifies the spec that wrote a state file.",
    "listen": "The claims hold for any addresses.",
    "lock": "The claims hold for a lock of any name.",
    "http": "It adds no step that the spec lacks.",
    "trace": "It only records the steps.",
    "handover": "It only decides when a leader takes steps that the spec allows at any moment.",
    "hints": "It only shortens timers that the spec lets fire at any moment.",
    "longest-lease": "It applies only to `locks`, which no claim covers.",
}
"""All other configuration keys, each with the reason why no claim depends on it."""


@immutable
class Deployment:
    """Settings that are valid for a spec, and the values that follow from them.

    Attributes:
        sizes: The number of processes of each type. It is None for the clients of a lock service.
        timers: The durations of all timers, including those that the settings do not override.
        lease_terms: The terms for one leader at a time, or None if the spec does not confirm its leadership.
        warnings: The warnings that a node prints about these settings.
        bootstrap: The value of that setting which applies, or None if the nodes have no state to lose.
        tokens_above: The value of that setting which applies.
        shifts_terms: Whether the spec's steps are the same at any term, so that the first one does not matter.
        adds_offset: Whether the nodes leave the spec's state alone, and add `tokens_above` to its tokens.
    """

    settings: NodeSettings
    sizes: Sizes
    given: Beginning
    timers: Mapping[str, Timer]
    lease_terms: LeaseTerms | None
    warnings: tuple[str, ...]
    bootstrap: str | None
    tokens_above: int | str
    shifts_terms: bool
    adds_offset: bool

    @property
    def is_clock_covered(self) -> bool:
        """Whether the first token comes from the clock, and the results hold for it as they do for a small one."""
        return self.tokens_above == "clock" and (self.shifts_terms or self.adds_offset)


def read_node_settings(path: Path) -> NodeSettings:
    """Return what the `RELEVANT_KEYS` of a configuration file say. Raises ConfigError."""
    from oneleader.runtime.configuration.reading import (
        read_config,  # It is slow to import, and most reports have no configuration.
    )

    config = read_config(path, node="")
    return NodeSettings(
        members=tuple(config.members),
        founders=config.founders,
        timers={name: str(duration) for name, duration in config.timers.items()},
        given=config.given,
        cleanup=None if config.cleanup is None else str(config.cleanup),
        clock_drift=None if config.clock_drift is None else str(config.clock_drift),
        exclusive=config.exclusive,
        uses_lock_service=config.coordination is not None,
        actions=config.actions,
        bootstrap=config.bootstrap,
        wanted_members=config.wanted_members,
        tokens_above=config.tokens_above,
        grants_locks=config.locks is not None,
        is_unauthenticated=config.insecure and config.tls is None,
    )


def resolve_deployment(
    settings: NodeSettings, protocol: Protocol, files: Mapping[str, str], *, is_strict: bool = True
) -> Deployment:
    """Validate the settings as a node that can lead would, with the generated package in `files`.

    Unless `is_strict` is set, accept the overlap of leaders and the timers that nodes accepted before 0.10.0.

    Raises:
        ConfigError: Such a node would refuse to start.
    """
    from oneleader.runtime.configuration.reading import Config, settings_of

    leading = protocol.kinds[0].name if protocol.leader is None else protocol.leader.kind
    with load_modules(protocol, files) as modules:
        kinds = {kind: module.PROCESS for kind, module in modules.items()}
        if not is_strict:
            kinds = {kind: replace(process, checked_timers=()) for kind, process in kinds.items()}
        members = number_members(settings.members, kinds)
        config = Config(
            cluster="report",
            node=next((text for text, name in members.items() if name.kind == leading), f"{leading}1"),
            state="state",
            members={name: f"{PLACEHOLDER_HOST}:{port}" for port, name in enumerate(settings.members, 1)},
            founders=settings.founders,
            coordination=f"etcd://{PLACEHOLDER_HOST}/lock" if settings.uses_lock_service else None,
            timers=settings.timers,
            given=settings.given,
            cleanup=settings.cleanup,
            clock_drift=settings.clock_drift,
            exclusive=settings.exclusive if is_strict else False,
            actions=settings.actions,
            bootstrap=None if settings.bootstrap == "quorum" else settings.bootstrap,
            wanted_members=settings.wanted_members,
            tokens_above=settings.tokens_above,
            locks=f"{PLACEHOLDER_HOST}:0" if settings.grants_locks else None,
        )
        validated = settings_of(config, kinds)
        timers = resolve_timers(settings.timers, kinds)
    if len(members) != len(settings.members):
        raise ConfigError("members: a member is listed twice")
    return Deployment(
        settings,
        tuple(
            None if settings.uses_lock_service and kind.name == leading else validated.sizes[kind.name]
            for kind in protocol.kinds
        ),
        _convert_given(protocol, validated.given),
        {name: timer for of_kind in timers.values() for name, timer in of_kind.items()},
        validated.lease_terms,
        validated.warnings,
        validated.config.bootstrap,
        validated.config.tokens_above or 0,
        any(process.shifts_terms for process in kinds.values()),
        validated.adds_offset,
    )


def _convert_given(protocol: Protocol, given: GivenValues) -> Beginning:
    """Return the constants in the form that a model has, with one value for each process in order."""
    return tuple(
        (
            (kind.name, variable.name),
            tuple(value for name, value in sorted(given.get(variable.name, {}).items()) if name.kind == kind.name),
        )
        for kind in protocol.kinds
        for variable in kind.variables
        if variable.given is not None
    )
