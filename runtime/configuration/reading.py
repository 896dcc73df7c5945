"""Read a node's configuration, and validate it before any state file or socket is opened."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import Config, TlsConfig, convert_document
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.configuration.sources import (
    ConfigSource,
    copy_mapping,
    merge_variables,
    read_environment,
    read_toml,
)
from oneleader.runtime.configuration.state_location import Origin, locate_state
from oneleader.runtime.configuration.validation import settings_of
from oneleader.runtime.protocol.process import Name, Process

__all__ = [
    "Config",
    "ConfigError",
    "Settings",
    "TlsConfig",
    "load_settings",
    "read_cluster_members",
    "read_config",
    "read_document",
    "read_settings",
    "settings_of",
]


def load_settings(source: ConfigSource, kinds: Mapping[str, Process[Any, Any]], node: str | None = None) -> Settings:
    """Read and validate a TOML file, a mapping with the same keys or, if `source` is None, environment variables.

    The other arguments and the exceptions are those of `read_settings`.
    """
    if isinstance(source, Mapping):
        return settings_of(convert_document(copy_mapping(source), node), kinds)
    if source is not None:
        return read_settings(Path(source), kinds, node)
    document, warnings = read_environment(Config)
    if not document:
        raise ConfigError(
            "no configuration: pass a TOML file, or set ONELEADER_CLUSTER, ONELEADER_STATE and ONELEADER_MEMBERS"
        )
    if missing := [f"ONELEADER_{key.upper()}" for key in ("cluster", "state") if key not in document]:
        raise ConfigError(f"missing environment variable: set {' and '.join(missing)}")
    try:
        settings = settings_of(convert_document(document, node), kinds)
    except ConfigError as problem:
        raise ConfigError(f"ONELEADER_* environment variables: {problem}") from None
    return msgspec.structs.replace(settings, warnings=(*warnings, *settings.warnings))


def read_document(path: Path) -> tuple[dict[str, Any], str]:
    """Return the keys of a file and of the environment variables, and how an error should name their source.

    Raises:
        ConfigError: The file is unreadable or is not valid TOML, or a variable is misspelled or contradicts it.
    """
    document = read_toml(path)
    variables, _ = read_environment(Config)
    variables.pop("node", None)  # It is only a default, because `run` also sets it for its command.
    try:
        merged = merge_variables(document, variables)
    except ConfigError as problem:
        raise ConfigError(f"{path}: {problem}") from None
    return merged, str(path) if merged == document else f"{path} with the ONELEADER_* environment variables"


def read_config(path: Path, node: str | None = None) -> Config:
    """Read a configuration file, and add the keys that environment variables set.

    Args:
        path: The TOML file.
        node: If given, overrides the file's `node` key.

    Returns:
        The configuration, with `{node}` expanded in its paths.

    Raises:
        ConfigError: The file is unreadable, is not valid TOML, or has missing, unknown or mistyped keys.
    """
    document, source = read_document(path)
    try:
        return convert_document(document, node)
    except ConfigError as problem:
        raise ConfigError(f"{source}: {problem}") from None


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
    document, source = read_document(path)
    try:
        settings = settings_of(convert_document(document, node), kinds)
    except ConfigError as problem:
        raise ConfigError(f"{source}: {problem}") from None
    file = Path(path).absolute()
    state = locate_state(settings.config.state, file, str(settings.me))
    config = msgspec.structs.replace(settings.config, state=state)
    return msgspec.structs.replace(settings, config=config, origin=Origin(file))


def read_cluster_members(
    path: Path, kinds: Mapping[str, Process[Any, Any]], node: str | None = None
) -> tuple[str, tuple[Name, ...]]:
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
