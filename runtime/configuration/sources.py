"""Read the keys of a configuration from a TOML file, a mapping or environment variables, without validating them."""

import os
import re
import tomllib
import unicodedata
from collections.abc import Collection, Mapping
from difflib import get_close_matches
from pathlib import Path
from typing import Any

import msgspec
from msgspec import inspect

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.member_names import name_addresses

ConfigSource = str | os.PathLike[str] | Mapping[str, Any] | None
"""The path of a TOML file, a mapping with the same keys, or None for the environment variables."""

PREFIX = "ONELEADER_"
OTHER_VARIABLES = ("CACHE", "CC", "COMPLETE", "COPY", "REUSE", "SERVER", "SLOT", "TOKEN", "WORK", "WORK_URL")
"""The variables that have the prefix, but are not settings of a node."""
LISTED_TABLE = "members"
"""The table that one variable sets. Each entry of another has its own variable, such as `ONELEADER_TIMERS_ELECTION`."""
MAX_CHARACTERS = 10_000_000
"""The maximum length of a file. Anything longer is no configuration, and may be an endless device."""
MIN_SIMILARITY = 0.8
"""How similar an unknown variable must be to a setting to count as a misspelling of it."""
BOOLEANS = {"true": True, "false": False, "1": True, "0": False}


def read_toml(path: Path) -> dict[str, Any]:
    """Return the keys of a TOML file, or raise `ConfigError`."""
    try:
        with path.open(encoding="utf-8-sig") as file:
            text = file.read(MAX_CHARACTERS + 1)
    except OSError as problem:
        if url := re.match(r"([a-z][a-z0-9+]+):/", str(path)):  # Only the scheme is shown, because of passwords.
            raise ConfigError(
                f"expected a configuration file, got a {url[1]}:// URL; for a lock service, use "
                "oneleader.Lock(URL, NAME) or `oneleader run URL`"
            ) from None
        raise ConfigError(f"{path}: {problem.strerror or problem}") from None
    except UnicodeDecodeError:
        text = None
    if text is not None and len(text) > MAX_CHARACTERS:
        raise ConfigError(f"{path}: the file is too large; the limit is {MAX_CHARACTERS:,} characters")
    if text is None or "\0" in text:  # ASCII in UTF-16 is valid UTF-8, with a NUL beside each character.
        raise ConfigError(f"{path}: the file is not valid UTF-8; save it as UTF-8")
    try:
        return tomllib.loads(text)
    except (ValueError, RecursionError) as problem:  # also covers huge numbers and very deep nesting
        raise ConfigError(f"{path}: invalid TOML: {problem}{_describe_non_ascii(text, str(problem))}") from None


def _describe_non_ascii(text: str, problem: str) -> str:
    """Name the character at the position of a TOML error if it is not ASCII, otherwise return an empty string.

    Word processors and web pages insert characters that look like the ASCII ones they replace.
    """
    if (position := re.search(r"line ([0-9]+), column ([0-9]+)", problem)) is None:
        return ""
    line, column = map(int, position.groups())
    character = text.split("\n")[line - 1][column - 1 : column]
    return (
        ""
        if character.isascii()
        else f", which is U+{ord(character):04X}, {unicodedata.name(character, 'a character').lower()}"
    )


def copy_mapping(mapping: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of nested mappings in which paths are strings, as they are in a file."""
    copy = dict(mapping)
    for key, value in copy.items():
        if isinstance(value, Mapping):
            copy[key] = copy_mapping(value)
        elif isinstance(value, os.PathLike):
            copy[key] = os.fspath(value)
    return copy


def read_environment(schema: type[msgspec.Struct]) -> tuple[dict[str, Any], list[str]]:
    """Return the keys of `schema` that environment variables set, and a warning for each other one with the prefix.

    An empty variable counts as unset. Raises `ConfigError` if a variable looks like a misspelled key.
    """
    document: dict[str, Any] = {}
    warnings = []
    types = {field.encode_name: _list_types(field.type) for field in msgspec.structs.fields(schema)}
    tables = {key for key in types if types[key] & {inspect.DictType, inspect.StructType}} - {LISTED_TABLE}
    keys_by_name = {key.upper().replace("-", "_"): key for key in types if key not in tables}
    for variable, text in sorted(os.environ.items()):
        name = variable.removeprefix(PREFIX)
        if name == variable or name in OTHER_VARIABLES or not text:
            continue
        table, _, entry = name.lower().partition("_")
        if name in keys_by_name:
            document[keys_by_name[name]] = _parse_value(types[keys_by_name[name]], text)
        elif table in tables and entry:
            document.setdefault(table, {})[entry] = _parse_constants(variable, text) if table == "given" else text
        elif table in tables:
            raise ConfigError(f"{variable}: set each entry in a variable of its own, named {variable}_NAME")
        elif table == LISTED_TABLE:
            raise ConfigError(
                f"{variable}: a member has no variable of its own; list all members in the file, or in "
                f"{PREFIX}{LISTED_TABLE.upper()} as NAME=HOST:PORT,..."
            )
        elif (intended := _correct_name(name, keys_by_name, tables)) is not None:
            raise ConfigError(f"unknown variable {variable}; did you mean {PREFIX}{intended}?")
        else:
            warnings.append(f"the environment variable {variable} is not a setting of a node, and has no effect")
    return document, warnings


def _correct_name(name: str, keys: Collection[str], tables: Collection[str]) -> str | None:
    """Return the name of a variable, without the prefix, of which `name` looks like a misspelling, or None."""
    if matches := get_close_matches(name.upper(), keys, 1, cutoff=MIN_SIMILARITY):
        return matches[0]
    table, _, entry = name.lower().partition("_")
    for match in get_close_matches(table, [*tables, LISTED_TABLE], 1, cutoff=MIN_SIMILARITY):
        return (match if match == LISTED_TABLE else f"{match}_{entry or 'name'}").upper()
    return None


def merge_variables(document: Mapping[str, Any], variables: Mapping[str, Any], table: str = "") -> dict[str, Any]:
    """Return the keys of a file together with those from `read_environment`.

    Raises `ConfigError` if they disagree, because a stray variable must not move a node to another state or cluster.
    """
    merged = dict(document)
    for key, value in variables.items():
        name = f"{table}.{key}" if table else key
        own = merged.setdefault(key, value)
        if not table and isinstance(value, dict) and isinstance(own, dict):
            merged[key] = merge_variables(own, value, key)
        elif own != (name_addresses(value) if name == LISTED_TABLE and isinstance(own, dict) else value):
            variable = PREFIX + re.sub("[-.]", "_", name).upper()
            raise ConfigError(f"`{name}` differs from the environment variable {variable}; remove one of them")
    return merged


def _list_types(annotation: object) -> set[type[inspect.Type]]:
    info = inspect.type_info(annotation)
    return set(map(type, info.types if isinstance(info, inspect.UnionType) else (info,)))


def _parse_value(types: Collection[type[inspect.Type]], text: str) -> object:
    """Convert a variable's text to one of the types that its key accepts, or else leave it for validation to reject."""
    if inspect.StrType in types:
        return text
    if inspect.VarTupleType in types or inspect.DictType in types:
        return _split(text)
    if inspect.IntType in types and re.fullmatch("[0-9]{1,20}", text):
        return int(text)
    return BOOLEANS.get(text.lower(), text) if inspect.BoolType in types else text


def _parse_constants(variable: str, text: str) -> dict[str, object]:
    """Parse `NAME=VALUE,...`, in which a value is a Boolean, an integer or a word."""
    values: dict[str, object] = {}
    for entry in _split(text):
        member, separator, value = (part.strip() for part in entry.partition("="))
        if not separator or member in values:
            raise ConfigError(f"{variable}: invalid entry {entry!r}; expected one NAME=VALUE for each member")
        is_number = re.fullmatch("-?[0-9]{1,20}", value)
        values[member] = int(value) if is_number else BOOLEANS.get(value, value)
    return values


def _split(text: str) -> list[str]:
    return [entry.strip() for entry in text.split(",") if entry.strip()]
