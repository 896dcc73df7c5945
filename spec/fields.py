"""Cached dataclass introspection for generic traversals of a protocol."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields, is_dataclass, replace
from typing import Any


class _FieldNameCache(dict[type, tuple[str, ...] | None]):
    def __missing__(self, kind: type) -> tuple[str, ...] | None:
        self[kind] = names = tuple(field.name for field in fields(kind)) if is_dataclass(kind) else None
        return names


field_names: Callable[[type], tuple[str, ...] | None] = _FieldNameCache().__getitem__
"""Return the field names of a dataclass, or None for any other type.

Traversals call this for every value, so a cached result is returned without running any Python code."""


def with_parts(part: Any, change: Callable[[Any], Any]) -> Any:
    """Return `part` with `change` applied to each element of a tuple, or to each tuple or dataclass field of a node."""
    if isinstance(part, tuple):
        return tuple([change(element) for element in part])
    names = field_names(type(part))
    if names is None:
        return part
    field_values = ((name, getattr(part, name)) for name in names)
    changed = {
        name: change(value)
        for name, value in field_values
        if isinstance(value, tuple) or field_names(type(value)) is not None
    }
    return replace(part, **changed) if changed else part
