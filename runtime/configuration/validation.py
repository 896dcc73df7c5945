"""Validate a `Config` for a protocol, and derive the node's `Settings` from it."""

import json
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

import msgspec

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.exclusion import count_clients, require_exclusion, require_scope, warn_if_unchecked
from oneleader.runtime.configuration.first_start import (
    can_skip_terms,
    choose_first_start,
    lacks_floor,
    warn_about_first_start,
)
from oneleader.runtime.configuration.given import bind_given, check_assumptions, parse_given
from oneleader.runtime.configuration.lock_client import can_use_lock_service, validate_client_config
from oneleader.runtime.configuration.member_names import HostName, number_changing_members, number_members, parse_name
from oneleader.runtime.configuration.old_constants import split_old_constants
from oneleader.runtime.configuration.schema import Config, expand_node_name
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.configuration.sole_member import warn_about_sole_member
from oneleader.runtime.configuration.timing import (
    get_service_lease_seconds,
    parse_longest_lease,
    parse_timers,
    select_lease_terms,
)
from oneleader.runtime.coordination.drivers.hosted_table import MAX_TERM
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address, parse_listen_address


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
    config = expand_node_name(config)
    if config.founders and len(kinds) == 1 and next(iter(kinds.values())).founders is not None:
        names = number_changing_members(config.members, config.founders, next(iter(kinds)))
    else:
        names = number_members(config.members, kinds)
    if config.node not in names and any(isinstance(name, HostName) for name in names.values()):
        raise ConfigError(f"node: {config.node} is not listed in [members], which has {', '.join(names)}")
    me = names.get(config.node) or parse_name(config.node, kinds, "node")
    if config.http is not None:
        _parse_address(config.http, "http")
    asked = config
    config = choose_first_start(asked, kinds)
    if config.previous_spec is not None and not re.fullmatch("[0-9a-f]{12,64}", config.previous_spec):
        raise ConfigError(
            f"previous-spec: invalid hash {config.previous_spec!r}; expected the 12 hexadecimal digits that the "
            "previous package prints after `spec` for --version"
        )
    config.parse_handover()
    actions = _select_actions(config.actions, me.kind, kinds.values())
    if config.coordination is not None:
        client = validate_client_config(config, config.coordination, me, kinds)
        evidence = require_scope(kinds[me.kind], count_clients(kinds[me.kind], me), "node")
        require_exclusion(kinds, client.sizes, config.exclusive is not False)
        unchecked = warn_if_unchecked(kinds[me.kind])
        return msgspec.structs.replace(
            client, actions=actions, evidence=evidence, warnings=(*client.warnings, *unchecked)
        )
    if config.lock is not None:
        can_grant = kinds[me.kind].confirmation is not None
        advice = 'To grant locks from this node, set locks = "HOST:PORT"' if can_grant else "Remove `lock`"
        raise ConfigError(f"lock: it names a lock of the service in `coordination`, which is not set. {advice}")
    addresses = parse_addresses(config.members, names)
    if not addresses:
        alternative = ", or set `coordination` to use a lock service" if can_use_lock_service(kinds) else ""
        raise ConfigError(f"members: list the cluster's nodes under [members]{alternative}")
    if me not in addresses:
        raise ConfigError(f"node: {config.node} is not listed in [members], which has {', '.join(config.members)}")
    if config.tls is not None and None in (config.tls.certificate, config.tls.key):
        raise ConfigError("tls: both `certificate` and `key` are required, because members use mutual TLS")
    founders = _parse_founders(config, me, kinds)
    _validate_wanted_members(config, me, founders, names)
    sizes = _count_members(addresses, founders, kinds)
    listen = addresses[me] if config.listen is None else _parse_address(config.listen, "listen")
    _validate_lock_hosting(config, kinds[me.kind], (listen, *addresses.values()))
    timers, warnings = parse_timers(config, kinds[me.kind], kinds)
    warnings += _warn_about_even_size(kinds[me.kind], len(founders) or sizes[me.kind])
    warnings += warn_about_first_start(asked, config)
    if config.longest_lease is not None and config.locks is None:
        warnings.append("longest-lease has no effect unless `locks` is set")
    own_timers, counts = timers[me.kind], {**sizes, me.kind: max(sizes[me.kind], len(founders))}
    lease = get_service_lease_seconds(timers)
    longest = parse_longest_lease(config)
    if founders:
        sizes[me.kind] = 1 + max(*founders, *(name.number for name in addresses if name.kind == me.kind))
    tables, old_given = split_old_constants(config.given, names, kinds)
    given = parse_given(tables, names, kinds)
    settings = Settings(config, me, addresses, listen, sizes, own_timers, (), lease, longest, founders, given)
    check_assumptions(kinds[me.kind], settings.everyone, has_constants=bool(given))
    warnings += warn_about_sole_member(bind_given(kinds[me.kind], given, me), settings.everyone)
    lease_terms = select_lease_terms(config, kinds[me.kind], own_timers, kinds)
    evidence = require_scope(kinds[me.kind], tuple(counts[kind] for kind in kinds[me.kind].kinds))
    warnings += warn_if_unchecked(kinds[me.kind])
    require_exclusion(kinds, counts, config.exclusive is not False)
    return msgspec.structs.replace(
        settings,
        warnings=tuple(warnings),
        lease_terms=lease_terms,
        actions=actions,
        old_given=old_given,
        evidence=evidence,
        adds_offset=not can_skip_terms(kinds),
        lacks_floor=lacks_floor(asked, config, kinds),
        asks_for_all=asked.bootstrap is not None,
    )


def _count_members(
    addresses: Mapping[Name, Address], founders: frozenset[int], kinds: Mapping[str, Process[Any, Any]]
) -> dict[str, int]:
    """Return the number of processes of each type. Raise `ConfigError` if a member is missing."""
    member_counts = {kind: sum(name.kind == kind for name in addresses) for kind in kinds}
    for kind, count in member_counts.items():
        if not founders and (absent := {Name(kind, number) for number in range(count)} - set(addresses)):
            raise ConfigError(f"members: {min(absent)} is missing: members must be numbered from 1 without gaps")
        if count == 0 and any(kind in process.receives.values() for process in kinds.values()):
            raise ConfigError(f"members: the protocol needs at least one {kind}, but none is listed")
    return {kind: count or 1 for kind, count in member_counts.items()}


def parse_addresses(members: Mapping[str, str], names: Mapping[str, Name]) -> dict[Name, Address]:
    """Return the address of each member. Raise `ConfigError` if one is invalid, or if two are the same."""
    addresses = {
        names[text]: _parse_address(where, f"members.{text}", parse_address) for text, where in members.items()
    }
    member_at: dict[Address, Name] = {}
    for member, address in addresses.items():
        if (other := member_at.setdefault(address, member)) != member:
            raise ConfigError(f"members: {other} and {member} have the same address, {address}")
    return addresses


def _validate_lock_hosting(config: Config, process: Process[Any, Any], used: Collection[Address]) -> None:
    """Raise `ConfigError` if the node cannot grant the locks that `locks` asks for."""
    if config.locks is None:
        return
    if isinstance(config.tokens_above, int) and config.tokens_above > MAX_TERM // 2:
        raise ConfigError(
            f"tokens-above: a node that grants `locks` needs terms below {MAX_TERM + 1}, because their tokens "
            f"contain the term; use a number of at most {MAX_TERM // 2}"
        )
    if _parse_address(config.locks, "locks") in used:
        raise ConfigError(
            f"locks: {config.locks} is already used for connections between members; choose another address"
        )
    if process.confirmation is None:
        raise ConfigError(
            f"locks: a {process.kind} cannot grant locks, because its spec does not confirm leadership with "
            "`confirmed by`"
        )


def _parse_founders(config: Config, me: Name, kinds: Mapping[str, Process[Any, Any]]) -> frozenset[int]:
    if kinds[me.kind].founders is None:
        if config.founders:
            raise ConfigError(
                f"founders: {kinds[me.kind].protocol} has fixed membership, which [members] defines; remove `founders`"
            )
        return frozenset()
    if not config.founders:
        example = ", ".join(
            f'"{text}"' for text, name in number_members(config.members, kinds).items() if name.kind == me.kind
        )
        raise ConfigError(
            f"founders: list the initial members, such as founders = [{example}]. The list must be the same "
            "on all nodes and must never change"
        )
    names = number_members(config.founders, kinds, "founders").values()
    if other := next((name for name in names if name.kind != me.kind), None):
        raise ConfigError(f"founders: {other} is not a {me.kind}")
    return frozenset(name.number for name in names)


def _validate_wanted_members(config: Config, me: Name, founders: frozenset[int], names: Mapping[str, Name]) -> None:
    """Raise `ConfigError` if `wanted-members` is invalid."""
    if config.wanted_members and not founders:
        raise ConfigError(
            "wanted-members: this protocol has fixed membership, which [members] defines; remove `wanted-members`"
        )
    for name in config.wanted_members:
        if name not in names or names[name].kind != me.kind:
            raise ConfigError(f"wanted-members: {name!r} is not a {me.kind} in [members]; add its address there")
    if len(set(config.wanted_members)) == 1:
        raise ConfigError("wanted-members: list at least two members, because a cluster cannot shrink to one")


def _warn_about_even_size(process: Process[Any, Any], count: int) -> list[str]:
    if process.confirmation is None or count % 2:
        return []
    return [f"{count} {process.kind}s tolerate no more failures than {count - 1}, and need a larger quorum"]


def _parse_address(text: str, where: str, parse: Callable[[str], Address] = parse_listen_address) -> Address:
    try:
        return parse(text)
    except AddressError as problem:
        raise ConfigError(f"{where}: {problem}") from None


def _select_actions(
    wanted: Sequence[str] | None, kind: str, processes: Collection[Process[Any, Any]]
) -> tuple[str, ...]:
    """Return the actions in the setting `actions` that a process type has. All nodes may share one list.

    Raises:
        ConfigError: No process type has one of the actions, or the setting is missing although this one has some.
    """
    known = dict.fromkeys(name for process in processes for name in process.actions)
    own = next(process for process in processes if process.kind == kind)
    if wanted is None and own.actions:
        raise ConfigError(
            f"actions: the checker assumes that a {kind} takes its actions by itself. Add the line "
            f"`actions = {json.dumps(list(known))}`, and leave out those that your application calls"
        )
    wanted = wanted or ()
    for name in wanted:
        if any(name in process.inputs for process in processes) and name not in known:
            raise ConfigError(f"actions: `{name}` is an input, which only the application can request, with `ask`")
        if name not in known:
            raise ConfigError(f"actions: unknown action {name!r}; the spec has {', '.join(known) or 'none'}")
    return tuple(name for name in dict.fromkeys(wanted) if name in own.actions)
