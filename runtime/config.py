"""Read a node's configuration, and validate it before any state file or socket is opened."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from oneleader.runtime.actions import select_actions
from oneleader.runtime.config_error import ConfigError as ConfigError
from oneleader.runtime.config_sources import ConfigSource, copy_mapping, read_environment, read_toml
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.coordination.hosted_table import MAX_TERM
from oneleader.runtime.coordination.urls import CoordinationUrlError, find_ambiguities, parse_lock_url
from oneleader.runtime.durations import (
    LEASE,
    DurationError,
    Timers,
    check_leases,
    find_timer_warnings,
    parse_duration_range,
    resolve_timers,
)
from oneleader.runtime.given import GivenValue, GivenValues, bind_given, check_assumptions, parse_given
from oneleader.runtime.lease.size_limit import check_proved_size
from oneleader.runtime.lease.terms import LeaseTerms, parse_lease_terms
from oneleader.runtime.member_names import HostName, find_own_name, name_addresses, number_members, parse_name
from oneleader.runtime.old_constants import split_old_constants
from oneleader.runtime.process import ConfiguredEveryone, Name, Process, Timer
from oneleader.runtime.sole_member import warn_about_sole_member
from oneleader.runtime.state_location import Origin, locate_state
from oneleader.runtime.storage import CONFIGURED_WITH, FOUNDED_BY
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address

MAX_DESCRIPTION_CHARACTERS = 70
"""A longer description of the members is abbreviated with a hash, so that it fits in a handshake."""


class TlsConfig(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Paths of PEM files.

    Cluster members need all three. A lock service client needs a certificate and key only if the service requires them.
    """

    certificate: str | None = None
    key: str | None = None
    authority: str = ""

    def __post_init__(self) -> None:
        if not self.authority:
            raise ValueError("`authority` is required: it names the file with the trusted CA certificates")


class Config(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="kebab"):
    """A node's configuration as written in the file.

    Durations are written as `150 ms` or `1.5 s`, and ranges as `150 ms .. 300 ms`. Bare numbers are parsed only so that
    they can be rejected with a helpful message.
    """

    cluster: str
    node: str
    """This node's name, such as `node1` or `web-0`.

    `{node}` in the paths below expands to it, so all nodes can share one file and get their name on the command line.
    """
    state: str
    """The path of the durable state file."""
    members: dict[str, str] = {}
    """The `host:port` address of every cluster member, including this one.

    A process type that sends no messages, such as a storage, may be omitted. The application writes to it directly,
    with the fencing token.
    """
    founders: tuple[str, ...] = ()
    """The initial members, if membership is dynamic. Must be the same on all nodes and must never change."""
    coordination: str | None = None
    """The URL of an external lock service, which a lease client uses instead of `members`. Without `lock`, its path
    names the lock: `etcd://127.0.0.1:2379/orders`."""
    timers: Mapping[str, str | int | float] = {}
    """Overrides of the spec's durations, by timer name, for any process type."""
    listen: str | None = None
    """The address to listen on, if it differs from the one that the other members connect to."""
    tls: TlsConfig | None = None
    insecure: bool = False
    """Whether to allow listening on non-local addresses, and sending credentials to a remote service, without TLS."""
    http: str | None = None
    """An address for /healthz, /readyz, /leader, /status and /metrics (which needs prometheus-client)."""
    trace: str | None = None
    """The file to which each step is written, for `oneleader validate-trace`."""
    locks: str | None = None
    """The address at which the leader grants expiring locks (see `runtime.coordination.hosting`)."""
    longest_lease: str | int | float | None = None
    """The maximum time to live of such a lock, 10 s by default.

    It must be the same on all members. A new leader waits this long before it grants any lock.
    """
    hints: bool = True
    """Whether to fail over fast, by expiring a timer early when the process that it waits for has died."""
    wanted_members: tuple[str, ...] = ()
    """The members to change to when the node reloads this file, if membership is dynamic."""
    lock: str | None = None
    """The name of the lock to hold. With it, `coordination` is an ordinary URL of the service: `redis://cache/0`."""
    given: dict[str, dict[str, GivenValue]] = {}
    """The value of each `given` constant of the spec, for every member."""
    exclusive: bool | None = None
    """Whether to lead only with grants from a quorum. By default, yes, unless the cluster is older than that."""
    cleanup: str | int | float | None = None
    """The time that a leadership block may take to end after leadership is lost, 100 ms by default."""
    clock_drift: str | int | float | None = None
    """How much any node's clock may run fast or slow, `1 %` by default."""
    tokens_above: Annotated[int, msgspec.Meta(ge=0, le=2**62)] | Literal["clock"] = 0
    """A number that every later fencing token exceeds, for starting over after too many disks were lost.

    With `clock`, that is the time at which the cluster is founded, in microseconds since the Unix epoch.
    """
    previous_spec: str | None = None
    """The hash of the spec text that wrote the state file, for a file from a release that did not record it."""
    actions: tuple[str, ...] = ()
    """The actions of the spec that the node runs whenever their guards are true. The application may run the others."""
    bootstrap: Literal["quorum", "all"] = "quorum"
    """The members that must be present with empty states to found the cluster."""


KEYS = tuple(field.encode_name for field in msgspec.structs.fields(Config))
CHOICES = {"bootstrap": '"quorum" or "all"', "tokens-above": 'a number from 0 to 2^62, or "clock"'}


class Settings(msgspec.Struct, frozen=True):
    """A configuration validated for one process type. `warnings` describes settings that are legal but unwise."""

    config: Config
    """If it has `lock`, its `coordination` includes the lock name too, so the URL alone identifies the lock."""
    me: Name
    addresses: dict[Name, Address]
    """The addresses of all members.

    Empty for a lock service client. With dynamic membership, more are learned later.
    """
    listen: Address
    sizes: dict[str, int]
    """The number of processes of each type. At least one, even for a type that `members` omits."""
    timers: dict[str, Timer]
    warnings: tuple[str, ...]
    lease: float = 0.0
    """The lease to request from the lock service, in seconds. 0 if the protocol has no lock service."""
    longest_lease: float = 0.0
    """The longest lease that this node grants as leader, in seconds."""
    founders: frozenset[int] = frozenset()
    """The numbers of the initial members of this node's type, if membership is dynamic."""
    given: GivenValues = {}
    lease_terms: LeaseTerms | None = None
    """The terms of the lease layer. None if the node does not confirm its leadership with a quorum."""
    actions: tuple[str, ...] = ()
    """The configured actions that belong to this node's process type."""
    old_given: GivenValues = {}
    """The constants of the spec that this one replaces, as far as the configuration has them."""
    origin: Origin = Origin()

    @property
    def everyone(self) -> dict[str, frozenset[int]]:
        """The numbers of all known processes by type, and those of the initial members under `FOUNDERS`."""
        numbers = {kind: frozenset(range(size)) for kind, size in self.sizes.items()}
        if not self.founders:
            return ConfiguredEveryone(numbers, self.given) if self.given else numbers
        known = {name.number for name in self.addresses if name.kind == self.me.kind}
        return {**numbers, self.me.kind: self.founders | known, FOUNDERS: self.founders}

    @property
    def cluster(self) -> str:
        """The cluster's identity in handshakes and state files.

        It includes the initial members, the members' host names and the `given` constants, so nodes that disagree on
        any of them belong to different clusters.
        """
        if not self.founders:
            return self.config.cluster + _describe_members(self, self.given)
        founder_names = ", ".join(str(Name(self.me.kind, number)) for number in sorted(self.founders))
        return f"{self.config.cluster}{FOUNDED_BY}{founder_names}"

    @property
    def old_cluster(self) -> str:
        """The cluster's identity under the spec that this one replaces, which may have other constants."""
        return self.cluster if self.founders else self.config.cluster + _describe_members(self, self.old_given)

    @property
    def peers(self) -> tuple[Name, ...]:
        """The processes that this node sends messages to."""
        if self.config.coordination is not None:
            return (SERVICE,)
        return tuple(name for name in self.addresses if name != self.me)


def _describe_members(settings: Settings, given: GivenValues) -> str:
    parts = [f"{constant} {' '.join(map(str, values.values()))}" for constant, values in given.items()]
    if isinstance(settings.me, HostName):
        parts.insert(0, f"members {' '.join(map(str, sorted(settings.addresses)))}")
    text = " and ".join(parts)
    if len(text) > MAX_DESCRIPTION_CHARACTERS:
        text = f"{text[:30]}... ({hashlib.sha256(text.encode()).hexdigest()[:32]})"
    return text and CONFIGURED_WITH + text


def load_settings(source: ConfigSource, kinds: Mapping[str, Process[Any, Any]], node: str | None = None) -> Settings:
    """Read and validate a TOML file, a mapping with the same keys or, if `source` is None, environment variables.

    The other arguments and the exceptions are those of `read_settings`.
    """
    if isinstance(source, Mapping):
        return settings_of(_convert(copy_mapping(source), node), kinds)
    if source is not None:
        return read_settings(Path(source), kinds, node)
    document, warnings = read_environment(KEYS)
    if missing := [f"ONELEADER_{key.upper()}" for key in ("cluster", "state") if key not in document]:
        raise ConfigError(f"missing environment variable: set {' and '.join(missing)}")
    try:
        settings = settings_of(_convert(document, node), kinds)
    except ConfigError as problem:
        raise ConfigError(f"ONELEADER_* environment variables: {problem}") from None
    return msgspec.structs.replace(settings, warnings=(*warnings, *settings.warnings))


def read_config(path: Path, node: str | None = None) -> Config:
    """Read a configuration file.

    Args:
        path: The TOML file.
        node: If given, overrides the file's `node` key.

    Returns:
        The configuration, with `{node}` expanded in its paths.

    Raises:
        ConfigError: The file is unreadable, is not valid TOML, or has missing, unknown or mistyped keys.
    """
    document = read_toml(path)
    try:
        return _convert(document, node)
    except ConfigError as problem:
        raise ConfigError(f"{path}: {problem}") from None


def _convert(document: dict[str, Any], node: str | None) -> Config:
    """Convert the keys of any source to a `Config`, finding the node's name if necessary. May raise `ConfigError`."""
    if isinstance(document.get("members"), list | tuple):
        document = {**document, "members": name_addresses(document["members"])}
    try:
        config = msgspec.convert({**document, "node": document.get("node", "") if node is None else node}, Config)
    except msgspec.ValidationError as problem:
        unused_keys = [key for key in KEYS if key not in document]
        matches = [
            match
            for name in document
            if f"`{name}`" in str(problem)
            for match in get_close_matches(name, unused_keys, 1)
        ]
        message = re.sub(r"^Object (?:contains (unknown)|(missing required)) field", r"\1\2 key", str(problem))
        if choices := next((text for key, text in CHOICES.items() if message.endswith(f"`$.{key}`")), None):
            message += f"; expected {choices}"
        raise ConfigError(f"{message}{f'; did you mean `{matches[0]}`?' if matches else ''}") from None
    if node is None and "node" not in document:
        config = msgspec.structs.replace(config, node=find_own_name(config.members))
    return _expand_node_name(config)


def read_settings(path: Path, kinds: Mapping[str, Process[Any, Any]], node: str | None = None) -> Settings:
    """Read a configuration file and validate it for a protocol, combining `read_config` and `settings_of`.

    Args:
        path: The TOML file.
        kinds: The protocol's process types, by name.
        node: If given, overrides the file's `node` key.

    Returns:
        The validated settings.

    Raises:
        ConfigError: The configuration is invalid. The message includes the file name.
    """
    config = read_config(path, node)
    try:
        settings = settings_of(config, kinds)
    except ConfigError as problem:
        raise ConfigError(f"{path}: {problem}") from None
    file = Path(path).absolute()
    state = locate_state(settings.config.state, file, str(settings.me))
    config = msgspec.structs.replace(settings.config, state=state)
    return msgspec.structs.replace(settings, config=config, origin=Origin(file))


def whom(path: Path, kinds: Mapping[str, Process[Any, Any]], node: str | None = None) -> tuple[str, tuple[Name, ...]]:
    """Return the cluster name and the members listed in a configuration file.

    If `node` is given, return only that node. If the file lists no members, return its own node. A file shared by all
    members does not need a `node` key.

    Raises:
        ConfigError: The configuration is invalid.
    """
    config = read_config(path, "" if node is None else node)
    if node is None:
        first_member = next(iter(config.members), None)
        config = read_config(path) if first_member is None else msgspec.structs.replace(config, node=first_member)
    try:
        settings = settings_of(config, kinds)
    except ConfigError as problem:
        raise ConfigError(f"{path}: {problem}") from None
    members = tuple(sorted(settings.addresses)) if node is None else ()
    return config.cluster, members or (settings.me,)


def _expand_node_name(config: Config) -> Config:
    """Return `config` with `{node}` expanded in its paths."""

    def expand(path: str) -> str:
        return path.replace("{node}", config.node)

    tls = config.tls
    if tls is not None:
        tls = TlsConfig(tls.certificate and expand(tls.certificate), tls.key and expand(tls.key), expand(tls.authority))
    trace = config.trace and expand(config.trace)
    return msgspec.structs.replace(config, state=expand(config.state), trace=trace, tls=tls)


def settings_of(config: Config, kinds: Mapping[str, Process[Any, Any]]) -> Settings:
    """Validate a configuration for a protocol.

    Args:
        config: The configuration as written.
        kinds: The protocol's process types, by name.

    Returns:
        The validated settings.

    Raises:
        ConfigError: The configuration is invalid for this protocol.
    """
    config = _expand_node_name(config)
    names = number_members(config.members, kinds)
    if config.node not in names and any(isinstance(name, HostName) for name in names.values()):
        raise ConfigError(f"node: {config.node} is not listed in [members], which has {', '.join(names)}")
    me = names.get(config.node) or parse_name(config.node, kinds, "node")
    if config.http is not None:
        _parse_address(config.http, "http")
    if config.tokens_above and kinds[me.kind].rejoining is None:
        raise ConfigError(f"tokens-above: nodes of {kinds[me.kind].protocol} cannot skip terms; remove this setting")
    _validate_bootstrap(config, kinds)
    if config.previous_spec is not None and not re.fullmatch("[0-9a-f]{12,64}", config.previous_spec):
        raise ConfigError(
            f"previous-spec: invalid hash {config.previous_spec!r}; expected the 12 hexadecimal digits that the "
            "previous package prints after `spec` for --version"
        )
    actions = select_actions(config.actions, me.kind, kinds.values())
    if config.coordination is not None:
        return msgspec.structs.replace(_validate_client_config(config, config.coordination, me, kinds), actions=actions)
    if config.lock is not None:
        raise ConfigError(
            "lock: it names a lock of the service in `coordination`, which is not set. To grant locks from this node, "
            'set locks = "HOST:PORT"'
        )
    addresses = {names[text]: _parse_address(where, f"members.{text}") for text, where in config.members.items()}
    if not addresses:
        raise ConfigError(
            "members: list the cluster's nodes under [members], or set `coordination` to use a lock service"
        )
    if me not in addresses:
        raise ConfigError(f"node: {config.node} is not listed in [members], which has {', '.join(config.members)}")
    if config.tls is not None and None in (config.tls.certificate, config.tls.key):
        raise ConfigError("tls: both `certificate` and `key` are required, because members use mutual TLS")
    founders = _parse_founders(config, me, kinds)
    _validate_wanted_members(config, me, founders)
    member_counts = {kind: sum(name.kind == kind for name in addresses) for kind in kinds}
    for kind, count in member_counts.items():
        if not founders and (absent := {Name(kind, number) for number in range(count)} - set(addresses)):
            raise ConfigError(f"members: {min(absent)} is missing: members must be numbered from 1 without gaps")
        if count == 0 and any(kind in process.receives.values() for process in kinds.values()):
            raise ConfigError(f"members: the protocol needs at least one {kind}, but none is listed")
    sizes = {kind: count or 1 for kind, count in member_counts.items()}
    member_at: dict[Address, Name] = {}
    for member, address in addresses.items():
        if (other := member_at.setdefault(address, member)) != member:
            raise ConfigError(f"members: {other} and {member} have the same address, {address}")
    listen = addresses[me] if config.listen is None else _parse_address(config.listen, "listen")
    if config.locks is not None:
        if config.tokens_above == "clock" or config.tokens_above > MAX_TERM // 2:
            raise ConfigError(
                f"tokens-above: a node that grants `locks` needs terms below {MAX_TERM + 1}, because their tokens "
                f"contain the term; use a number of at most {MAX_TERM // 2}"
            )
        if _parse_address(config.locks, "locks") in (listen, *addresses.values()):
            raise ConfigError(
                f"locks: {config.locks} is already used for connections between members; choose another address"
            )
        if kinds[me.kind].confirmation is None:
            raise ConfigError(
                f"locks: a {me.kind} cannot grant locks, because its spec does not confirm leadership with "
                "`confirmed by`"
            )
    timers, warnings = _timers(config, kinds[me.kind], kinds)
    warnings += _warn_about_even_size(kinds[me.kind], len(founders) or sizes[me.kind])
    if config.longest_lease is not None and config.locks is None:
        warnings.append("longest-lease has no effect unless `locks` is set")
    own_timers = timers[me.kind]
    lease = _lease_seconds(timers)
    longest = _parse_longest_lease(config)
    if founders:
        sizes[me.kind] = 1 + max(*founders, *(name.number for name in addresses if name.kind == me.kind))
    tables, old_given = split_old_constants(config.given, names, kinds)
    given = parse_given(tables, names, kinds)
    settings = Settings(config, me, addresses, listen, sizes, own_timers, (), lease, longest, founders, given)
    check_assumptions(kinds[me.kind], settings.everyone)
    warnings += warn_about_sole_member(bind_given(kinds[me.kind], given, me), settings.everyone)
    lease_terms = _parse_lease_terms(config, kinds[me.kind], own_timers, kinds)
    check_proved_size(
        kinds[me.kind], sizes[me.kind], exclusive=config.exclusive, tokens_above=bool(config.tokens_above)
    )
    return msgspec.structs.replace(
        settings, warnings=tuple(warnings), lease_terms=lease_terms, actions=actions, old_given=old_given
    )


def _validate_bootstrap(config: Config, kinds: Mapping[str, Process[Any, Any]]) -> None:
    """Raise `ConfigError` if `bootstrap` could have no effect."""
    if config.bootstrap == "quorum":
        return
    if config.coordination is not None:
        raise ConfigError("bootstrap: a client of a lock service has no members; remove this setting")
    if not any(process.durable and not process.loses_disks for process in kinds.values()):
        raise ConfigError(
            "bootstrap: this setting has no effect, because the spec has no durable variables or declares the fault "
            "`disk loss`; remove `bootstrap`"
        )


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


def _parse_lease_terms(
    config: Config, process: Process[Any, Any], timers: Mapping[str, Timer], kinds: Mapping[str, Process[Any, Any]]
) -> LeaseTerms | None:
    if process.confirmation is None:
        if all(other.confirmation is None for other in kinds.values()):
            _refuse_lease_settings(config, f"{process.protocol} does not confirm leadership with `confirmed by`")
        return None
    if config.exclusive and process.confirmation.unmet:
        raise ConfigError(
            f"exclusive: {process.protocol} cannot guarantee one leader at a time, because it is not proved that "
            f"{process.confirmation.unmet}. Correct the spec, or remove `exclusive`"
        )
    return parse_lease_terms(timers[process.confirmation.within].shortest, config.cleanup, config.clock_drift)


def _refuse_lease_settings(config: Config, reason: str) -> None:
    """Raise `ConfigError` if a node without the lease layer has one of its settings."""
    settings = {"exclusive": config.exclusive or None, "cleanup": config.cleanup, "clock-drift": config.clock_drift}
    for key, value in settings.items():
        if value is not None:
            raise ConfigError(f"{key}: this setting has no effect, because {reason}; remove `{key}`")


FOUNDERS = "founders"
"""The key in `everyone` under which generated code finds the initial members, next to the process types."""


def _parse_founders(config: Config, me: Name, kinds: Mapping[str, Process[Any, Any]]) -> frozenset[int]:
    if kinds[me.kind].founders is None:
        if config.founders:
            raise ConfigError(
                f"founders: {kinds[me.kind].protocol} has fixed membership, which [members] defines; remove `founders`"
            )
        return frozenset()
    if not config.founders:
        example = ", ".join(f'"{me.kind}{number}"' for number in (1, 2, 3))
        raise ConfigError(
            f"founders: list the initial members, such as founders = [{example}]. The list must be the same "
            "on all nodes and must never change"
        )
    names = [parse_name(text, kinds, "founders") for text in config.founders]
    if other := next((name for name in names if name.kind != me.kind), None):
        raise ConfigError(f"founders: {other} is not a {me.kind}")
    return frozenset(name.number for name in names)


def _validate_wanted_members(config: Config, me: Name, founders: frozenset[int]) -> None:
    """Raise `ConfigError` if `wanted-members` is invalid."""
    if config.wanted_members and not founders:
        raise ConfigError(
            "wanted-members: this protocol has fixed membership, which [members] defines; remove `wanted-members`"
        )
    for name in config.wanted_members:
        if name not in config.members or not name.removeprefix(me.kind).isdecimal():
            raise ConfigError(f"wanted-members: {name!r} is not a {me.kind} in [members]; add its address there")
    if len(set(config.wanted_members)) == 1:
        raise ConfigError("wanted-members: list at least two members, because a cluster cannot shrink to one")


def _lease_seconds(timers: Timers) -> float:
    """Return the lease duration of the protocol's lock service in seconds, or 0 if it has none."""
    lease = timers.get(SERVICE.kind, {}).get(LEASE)
    return 0.0 if lease is None else lease.shortest


def _parse_longest_lease(config: Config) -> float:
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


ASSUMED_CLIENT_COUNT = 99
"""The assumed number of lock service clients. The real number is unknown, but all traces must agree on it."""


def _validate_client_config(config: Config, url: str, me: Name, kinds: Mapping[str, Process[Any, Any]]) -> Settings:
    """Validate the configuration of a client of an external lock service. Raise `ConfigError` if it is invalid."""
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
    _refuse_lease_settings(config, "the timers of a lock service client set its safety margin")
    process = kinds[me.kind]
    if config.founders or config.wanted_members:
        raise ConfigError("a client of a lock service has no members; remove `founders` and `wanted-members`")
    if config.given or process.given:
        raise ConfigError("given: a client of a lock service has no peers with which to agree on `given` constants")
    if process.assumptions:
        raise ConfigError("a client of a lock service does not know the other clients, so it cannot check `assume`")
    if SERVICE.kind not in kinds or LEASE not in kinds[SERVICE.kind].timers:
        raise ConfigError(
            f"coordination: {process.protocol} cannot use a lock service, because its spec has no "
            f"{SERVICE.kind} process with a `{LEASE}` timer"
        )
    if SERVICE.kind not in process.receives.values():
        raise ConfigError(
            f"node: `coordination` applies only to clients of a {SERVICE.kind}, and a {me.kind} is not one"
        )
    timers, warnings = _timers(config, process, kinds)
    if me.number >= ASSUMED_CLIENT_COUNT:
        raise ConfigError(f"node: {config.node}: a lock service supports at most {ASSUMED_CLIENT_COUNT} clients")
    sizes = {kind: ASSUMED_CLIENT_COUNT if kind == me.kind else 1 for kind in kinds}
    config = _normalize_url(config, url)
    warnings += find_ambiguities(url) if config.lock is None else []
    nowhere = Address("127.0.0.1", 0)
    return Settings(config, me, {}, nowhere, sizes, timers[me.kind], tuple(warnings), _lease_seconds(timers))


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


def _parse_address(text: str, where: str) -> Address:
    try:
        return parse_address(text)
    except AddressError as problem:
        raise ConfigError(f"{where}: {problem}") from None


def _timers(
    config: Config, process: Process[Any, Any], kinds: Mapping[str, Process[Any, Any]]
) -> tuple[dict[str, dict[str, Timer]], list[str]]:
    """Return the timers of all process types, and warnings about those of `process`. May raise `ConfigError`."""
    try:
        timers = resolve_timers(config.timers, kinds)
        check_leases(kinds, timers)
        return timers, list(find_timer_warnings(process, timers[process.kind]))
    except DurationError as problem:
        raise ConfigError(str(problem)) from None


def _warn_about_even_size(process: Process[Any, Any], count: int) -> list[str]:
    if process.confirmation is None or count % 2:
        return []
    return [f"{count} {process.kind}s tolerate no more failures than {count - 1}, and need a larger quorum"]


# This name is from version 0.1.0.
BadConfig = ConfigError
