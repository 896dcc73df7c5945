"""JSON serialization and digests of immutable values: numbers, strings, collections and Oneleader's data types."""

import hashlib
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from importlib import import_module
from itertools import chain
from typing import Any

from oneleader.spec.protocol import Definition, Handler, Procedure, Property, Protocol
from oneleader.spec.source import Source, Span

TRANSIENT = {"transient": True}
"""The metadata of a field that is neither serialized nor digested, because it does not affect any result."""
PACKAGE_PREFIX = "oneleader."
BACK_REFERENCE = "="
"""The tag of a back-reference to an earlier object. A trace has one model, and its states share most of their parts."""
_CONSTRUCTORS: dict[str, Callable[[list[Any]], object]] = {
    "tuple": tuple,
    "list": list,
    "set": set,
    "frozenset": frozenset,
    "dict": lambda parts: dict(zip(parts[::2], parts[1::2], strict=True)),
    "range": lambda parts: range(*parts),
    "bytes": lambda parts: b64decode(*parts),
}
MAX_REMEMBERED_PARTS = 2_000
_REMEMBERED_TYPES = (Protocol, Handler, Procedure, Definition, Property)
_spec_digests: dict[bool, dict[int, tuple[str, object]]] = {False: {}, True: {}}
"""The digests of recent specs, which nearly every key contains, and of the declarations that their variants share.

Equality ignores spans, so the key is the `id`.
"""


def _is_scalar(value: object) -> bool:
    return value is None or (isinstance(value, int | float | str) and not isinstance(value, Enum))


def _decompose(value: Any) -> tuple[str, Sequence[object]]:
    """Return a value's type tag and components. Raises TypeError if the value is not serializable."""
    cls = type(value)
    if cls in (tuple, list, set, frozenset):
        return cls.__name__, tuple(value)
    if isinstance(value, Mapping):
        return "dict", tuple(chain.from_iterable(value.items()))
    if cls is range:
        return "range", (value.start, value.stop, value.step)
    if cls is bytes:
        return "bytes", (b64encode(value).decode(),)
    name = f"{cls.__module__}:{cls.__name__}"
    return name, (value.name,) if isinstance(value, Enum) else [getattr(value, field) for field in _field_names(name)]


@cache
def _resolve_type(name: str) -> Any:
    module, _, class_name = name.partition(":")
    cls = getattr(import_module(module), class_name, None) if module.startswith(PACKAGE_PREFIX) else None
    if not (isinstance(cls, type) and (is_dataclass(cls) or issubclass(cls, Enum | tuple))):
        raise TypeError(f"{name} is not a Oneleader data type")
    return cls


@cache
def _field_names(name: str) -> tuple[str, ...]:
    cls = _resolve_type(name)
    if not is_dataclass(cls):
        return tuple(cls._fields)
    return tuple(field.name for field in fields(cls) if field.metadata != TRANSIENT)


def serialize(value: object, shared: Sequence[object] = ()) -> Any:
    """Convert a value to a form that `json.dumps` accepts.

    Objects in `shared` are written as references, so the reader must supply the same sequence.

    Raises:
        TypeError: The value is not serializable.
    """
    seen = list(shared)  # Holding the objects also prevents their `id` from being reused.
    index_by_id = {id(item): index for index, item in enumerate(seen)}

    def write(item: object) -> Any:
        if _is_scalar(item):
            return item
        if id(item) in index_by_id:
            return [BACK_REFERENCE, index_by_id[id(item)]]
        name, parts = _decompose(item)
        encoded = [name, *map(write, parts)]
        index_by_id[id(item)] = len(seen)
        seen.append(item)
        return encoded

    return write(value)


def read(plain: Any, shared: Sequence[object] = ()) -> Any:
    """Decode the output of `serialize`.

    Raises TypeError, ValueError, LookupError or ImportError if the input is malformed.
    """
    seen = list(shared)

    def decode(item: Any) -> Any:
        if not isinstance(item, list):
            return item
        name, parts = item[0], list(map(decode, item[1:]))
        if name == BACK_REFERENCE:
            return seen[parts[0]]
        if name in _CONSTRUCTORS:
            seen.append(_CONSTRUCTORS[name](parts))
        elif issubclass(cls := _resolve_type(name), Enum):
            seen.append(cls[parts[0]])
        else:
            seen.append(cls(**dict(zip(_field_names(name), parts, strict=True))))
        return seen[-1]

    return decode(plain)


def digest(value: object, *, ignores_layout: bool = False) -> str:
    """Return a SHA-256 digest of a value's structure that is the same in every process.

    If it `ignores_layout`, it covers the typed form of a spec, but not its comments, its line numbers or its file name.
    Raises TypeError if the value is not serializable.
    """
    memo: dict[int, tuple[str, object]] = {}
    if len(specs := _spec_digests[ignores_layout]) > MAX_REMEMBERED_PARTS:
        specs.clear()

    def digest_of(item: object) -> str:
        if _is_scalar(item):
            return repr(item)
        if ignores_layout and isinstance(item, Source | Span):
            return "#written" if isinstance(item, Span) and item.line else "#"
        known = specs if isinstance(item, _REMEMBERED_TYPES) else memo
        if (entry := known.get(id(item))) is None:
            name, parts = _decompose(item)
            part_digests = sorted(map(digest_of, parts)) if isinstance(item, set | frozenset) else map(digest_of, parts)
            entry = known[id(item)] = "#" + hashlib.sha256(",".join((name, *part_digests)).encode()).hexdigest(), item
        return entry[0]

    return digest_of((value,))[1:]
