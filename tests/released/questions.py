"""What is asked of a release and of today's code alike, and how the answers are compared."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from types import ModuleType
from urllib.error import URLError
from urllib.request import urlopen

ANSWERS = (
    "check vote_forgotten.elect --json",
    "check duty.elect --json",
    "check shift.elect --json",
    "check eldest.elect --json",
    "check raft.elect --json --within '2 nodes, term <= 2' --depth 2",
    "bmc duty.elect --json --depth 2",
    "bmc vote_forgotten.elect --json --within '3 nodes' --depth 7",
    "prove eldest.elect --json --sizes 2",
    "recheck certificate eldest.elect --json",
    "compare raft.elect --json --nodes 2 --bounds 'term <= 1' --trials 2 --samples 10 --time 100",
    "tune raft.elect --json --loss 0 --pauses none --start '50 ms' --spread '50 ms' --heartbeat '20 ms'",
    "simulate raft.elect --json --runs 1 --seconds 1",
    "validate-trace raft.elect node1.trace node2.trace node3.trace --json",
)
"""Commands that print JSON."""


def keys_of(value: object, place: str = "") -> dict[str, str]:
    """Where something stands in a JSON value, and of which kinds it is there. The elements of a list are taken
    together."""
    found: dict[str, set[str]] = {}
    for where, kind in _parts(value, place):
        found.setdefault(where, set()).add(kind)
    return {where: " ".join(sorted(kinds)) for where, kinds in sorted(found.items())}


def _parts(value: object, place: str) -> Iterator[tuple[str, str]]:
    match value:
        case dict():
            yield place, "object"
            for key, inner in value.items():
                yield from _parts(inner, f"{place}.{key}")
        case list():
            yield place, "list"
            for inner in value:
                yield from _parts(inner, f"{place}[]")
        case bool() | None:
            yield place, "nothing" if value is None else "boolean"
        case int() | float():
            yield place, "number"
        case _:
            yield place, "text"


def told(port: int, path: str) -> str | None:
    """What a node answers; None where there is none."""
    try:
        with urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as found:
            return str(found.read().decode())
    except (OSError, URLError):
        return None


def names_of_metrics(text: str) -> dict[str, list[str]]:
    """The labels of each metric, by its name."""
    found: dict[str, set[str]] = {}
    for line in text.splitlines():
        if not line.startswith("#"):
            name, _, rest = line.partition(" ")[0].partition("{")
            found.setdefault(name, set()).update(part.split("=")[0] for part in rest.split(",") if "=" in part)
    return {name: sorted(labels) for name, labels in sorted(found.items())}


def schema_keys(schema: dict) -> list[str]:
    """List the path of every key that a JSON Schema describes, independent of the names of its definitions."""

    def walk(node: dict, path: str, ancestors: frozenset[str]) -> Iterator[str]:
        reference = node.get("$ref", "")
        if reference.startswith("#/$defs/") and reference not in ancestors:
            yield from walk(schema["$defs"][reference.removeprefix("#/$defs/")], path, ancestors | {reference})
        for key, child in node.get("properties", {}).items():
            yield f"{path}.{key}"
            yield from walk(child, f"{path}.{key}", ancestors)
        for keyword, suffix in (("items", "[]"), ("additionalProperties", ".*")):
            if isinstance(node.get(keyword), dict):
                yield from walk(node[keyword], path + suffix, ancestors)
        for keyword in ("anyOf", "oneOf", "allOf"):
            for child in node.get(keyword, ()):
                yield from walk(child, path, ancestors)

    return sorted(set(walk(schema, "", frozenset())))


def public_names(module: ModuleType) -> list[str]:
    """List the public functions and classes that a module defines or exports, and their public attributes."""
    names, exported = [], getattr(module, "__all__", ())
    for name, value in vars(module).items():
        if not name.startswith("_") and (name in exported or getattr(value, "__module__", None) == module.__name__):
            names.append(name)
            if isinstance(value, type):
                names += [f"{name}.{attribute}" for attribute in vars(value) if not attribute.startswith("_")]
    return sorted(names)


def describe_interface(value: object) -> dict[str, list[str]]:
    """Describe a function or class by its positional and keyword parameters, and its own public attributes."""
    try:
        parameters = list(inspect.signature(value).parameters.values())
    except ValueError:  # an exception without its own constructor
        parameters = []
    own_classes = [base for base in getattr(value, "__mro__", ()) if base.__module__.startswith("oneleader")]
    names = {name for base in own_classes for name in (*vars(base), *inspect.get_annotations(base))}
    return {
        "positional": [each.name for each in parameters if each.kind is each.POSITIONAL_OR_KEYWORD],
        "keywords": [each.name for each in parameters if each.kind is each.KEYWORD_ONLY],
        "required": [each.name for each in parameters if each.default is each.empty],
        "attributes": sorted(name for name in names if not name.startswith("_")),
        "bases": [base.__name__ for base in getattr(value, "__mro__", ()) if issubclass(base, BaseException)],
    }
