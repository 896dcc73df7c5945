"""Choose the names under which a call of a job is claimed. Digests keep secret arguments out of the store.

There are two formats:

1. `JOB:DIGEST` hashes the names of the parameters and the JSON of all their values.
2. `JOB:2:DIGEST` hashes the function's full name and the values by their position. It gives equal values one form, and
   omits those that equal their default. It survives a renamed parameter, and one that is added with a default.

A call claims both, because a store may hold claims of either format. Format 1 survives a renamed function. Two
functions that differ in both their own names and those of their parameters share no claim. A call also reads the names
that format 1 gave it before its last optional parameters were added.

Neither format holds the classes of records, dictionaries and enum members. A call that has some also claims both names
with the suffix `:CLASSES`, a digest of their names. It notes that digest in its claims without the suffix, which then
keep out every call except one with another digest.

The value of `key` is claimed as `JOB:key:DIGEST`, so that it is never mistaken for the arguments of another call.
"""

import contextlib
import dataclasses
import functools
import hashlib
import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple

import msgspec

ARGUMENTS_NAMESPACE, KEY_NAMESPACE = "2", "key"


class ClaimNames(NamedTuple):
    """The names of one call. It runs only if the slot is free under all of them."""

    claimed: Sequence[str]
    """In the order in which every client claims them, which prevents deadlocks."""
    read: Sequence[str] = ()
    """Only legacy claims count under these, because any other claim also has a name in format 2."""
    inexact: Sequence[str] = ()
    """The names that a call with other parameters can have too."""
    classes: str = ""
    """The digest of the classes among the arguments, if there are any."""
    classless: Sequence[str] = ()
    """The names that a call with equal values of other classes has too."""


class CallNamer:
    """Names the calls of `function`, whose callers see `signature`. The other arguments are those of `Once`."""

    def __init__(
        self,
        job: str,
        function: Callable[..., object],
        signature: inspect.Signature,
        by_arguments: bool | Sequence[str] | None,
        key: Callable[..., object] | None,
    ) -> None:
        if signature.parameters and by_arguments is None and key is None:
            raise TypeError(
                f"the job {job!r} has the parameter {next(iter(signature.parameters))!r}, so say which calls are the "
                "same: pass key= or by_arguments=True to run it once for each value, or by_arguments=False to run "
                "only the first call of each slot"
            )
        selected = list(signature.parameters) if by_arguments is True else by_arguments or []
        if unknown := [name for name in selected if name not in signature.parameters]:
            raise TypeError(f"by_arguments: the job {job!r} has no parameter {unknown[0]!r}")
        self._job, self._by_arguments, self._key = job, by_arguments, key
        self._parameters = [parameter for name, parameter in signature.parameters.items() if name in selected]
        self._function_name = _name_function(function)
        self._modules: dict[str, str] = {}
        """The module of each class that an argument has had, by the name of the class."""

    def name_call(self, arguments: Mapping[str, Any], args: Sequence[Any], kwargs: Mapping[str, Any]) -> ClaimNames:
        """Return the names of a call, whose `arguments` include the defaults. Raise `TypeError` if one is not plain."""
        claimed: list[str] = []
        read: list[str] = []
        inexact: list[str] = []
        classless: Sequence[str] = ()
        classes = ""
        if self._by_arguments:
            with _explain_errors("by_arguments", "list only parameters with plain values, such as ['customer_id']"):
                claimed, read = self._name_by_arguments(arguments)
                classes = self._hash_classes(arguments)
            inexact = [*read, *claimed[1:]]
            if classes:
                classless = claimed
                claimed = [*classless, *(f"{name}:{classes}" for name in classless)]
        if self._key is not None:
            key = self._key(*args, **kwargs)
            if key is None:
                raise TypeError(f"key: the function returned None for a call of the job {self._job!r}; return its ID")
            with _explain_errors("key", "return a plain value, such as an ID, or a tuple such as ('user', 7)"):
                _reject_objects(key)
                claimed.append(self._format_name(KEY_NAMESPACE, enumerate(key if isinstance(key, tuple) else (key,))))
        return ClaimNames(list(dict.fromkeys(claimed)) or [self._job], read, inexact, classes, classless)

    def _name_by_arguments(self, arguments: Mapping[str, Any]) -> tuple[list[str], list[str]]:
        omitted = [each.name for each in self._parameters if _equals_default(arguments[each.name], each)]
        values = ((label, value) for name, label, value in self._label_values(arguments) if name not in omitted)
        name = self._format_name(ARGUMENTS_NAMESPACE, [(None, self._function_name), *values])
        old_names = []
        for count in range(len(omitted), -1, -1):
            kept = {each.name: arguments[each.name] for each in self._parameters if each.name not in omitted[count:]}
            with contextlib.suppress(TypeError, ValueError):  # a default that format 1 cannot express
                old_names.append(f"{self._job}:{_hash_json(kept)}" if kept else self._job)
        return [*old_names[:1], name], old_names[1:]

    def _hash_classes(self, arguments: Mapping[str, Any]) -> str:
        """Return a digest of the names of the arguments' classes. It omits their modules, so that a class can move."""
        omitted = [
            each.name
            for each in self._parameters
            if _equals_default(value := arguments[each.name], each)
            and (value is each.default or _list_classes(value) == _list_classes(each.default))
        ]
        names: dict[str, list[str]] = {}
        for parameter, label, value in self._label_values(arguments):
            for kind in () if parameter in omitted else _list_classes(value):
                name = kind.__qualname__
                if (module := self._modules.setdefault(name, kind.__module__)) != kind.__module__:
                    raise TypeError(f"{kind.__module__}.{name} is indistinguishable from {module}.{name}")
                names.setdefault(repr(label), []).append(name)
        return _hash_json(names)[:16] if names else ""

    def _label_values(self, arguments: Mapping[str, Any]) -> Iterator[tuple[str, int | str, object]]:
        """Yield each value with its parameter and a label, which is its position if it has a stable one."""
        position = 0
        for parameter in self._parameters:
            value = arguments[parameter.name]
            if parameter.kind is parameter.VAR_KEYWORD:
                yield from ((parameter.name, keyword, item) for keyword, item in value.items())
            elif parameter.kind is parameter.KEYWORD_ONLY and parameter.default is not parameter.empty:
                yield parameter.name, parameter.name, value
            else:
                for item in value if parameter.kind is parameter.VAR_POSITIONAL else (value,):
                    yield parameter.name, position, item
                    position += 1

    def _format_name(self, namespace: str, values: Iterable[tuple[int | str | None, object]]) -> str:
        labelled = {repr(label): _normalize(value) for label, value in values}
        return f"{self._job}:{namespace}:{_hash_json(labelled)}"


@contextlib.contextmanager
def _explain_errors(argument: str, advice: str) -> Iterator[None]:
    try:
        yield
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"{argument}: {error}; {advice}") from None


def _name_function(function: Callable[..., object]) -> str:
    while isinstance(function, functools.partial):
        function = function.func
    named = function if hasattr(function, "__qualname__") else type(function)
    module = getattr(named, "__module__", None)
    return f"{'__main__' if module == '__mp_main__' else module}.{named.__qualname__}"  # as multiprocessing renames it


def _reject_objects(key: object) -> None:
    """Raise `TypeError` for a part of a key whose class matters for equality, but is not in its JSON.

    Hashing the name of the class instead would run the job again when the class is renamed.
    """
    if _list_fields(key) is not None or (isinstance(key, Enum) and not isinstance(key, int | float | str)):
        raise TypeError(f"an instance of {type(key).__name__} is indistinguishable from one of another class")
    if isinstance(key, dict | list | tuple | set | frozenset):
        for part in key.items() if isinstance(key, dict) else key:
            _reject_objects(part)


def _list_fields(value: Any) -> Sequence[str] | None:
    """Return the names of the fields of a dataclass or a similar record, or None for any other value."""
    if dataclasses.is_dataclass(value):
        return [field.name for field in dataclasses.fields(value)]
    if isinstance(value, msgspec.Struct):
        return value.__struct_fields__
    return [field.name for field in value.__attrs_attrs__] if hasattr(value, "__attrs_attrs__") else None


def _list_classes(value: object) -> list[type]:
    """Return the classes of the records, dictionaries and enum members in a value, in one order for equal ones."""
    own = [type(value)] if isinstance(value, Enum) or hasattr(value, "_fields") else []
    parts: Iterable[object] = ()
    if (fields := _list_fields(value)) is not None:
        own = [type(value)]
        parts = [getattr(value, name, None) for name in sorted(fields)]
    elif isinstance(value, list | tuple):
        parts = value
    elif isinstance(value, dict | set | frozenset):
        own = [dict] if isinstance(value, dict) else []  # It has the same JSON as a record.
        parts = sorted(value.items() if isinstance(value, dict) else value, key=_compute_sort_key)
    return [*own, *(kind for part in parts for kind in _list_classes(part))]


def _compute_sort_key(value: object) -> tuple[bytes, list[str]]:
    return msgspec.json.encode(_normalize(value), order="sorted"), [kind.__qualname__ for kind in _list_classes(value)]


def _hash_json(values: Mapping[str, Any]) -> str:
    return hashlib.sha256(msgspec.json.encode(values, order="sorted")).hexdigest()[:32]


def _equals_default(value: object, parameter: inspect.Parameter) -> bool:
    if parameter.default is parameter.empty:
        return False
    with contextlib.suppress(TypeError, ValueError):
        return value is parameter.default or _normalize(value) == _normalize(parameter.default)
    return False


def _normalize(value: object) -> object:
    """Return a JSON value that is the same for values that are equal in Python."""
    return _normalize_builtin(msgspec.to_builtins(value, builtin_types=(datetime, Decimal), order="sorted"))


def _normalize_builtin(value: object) -> object:
    match value:
        case int() | float() | Decimal():
            return {"number": _format_number(Decimal(value))}
        case datetime():
            return (value if value.utcoffset() is None else value.astimezone(UTC)).isoformat()
        case list() | tuple():
            return [_normalize_builtin(item) for item in value]
        case dict():
            return {"items": {key: _normalize_builtin(item) for key, item in value.items()}}
        case _:
            return value


def _format_number(number: Decimal) -> str:
    """Format a number exactly and without trailing zeros. `Decimal.normalize` would round it."""
    sign, digits, exponent = number.as_tuple()
    if not isinstance(exponent, int):  # not finite
        return str(number)
    significant = "".join(map(str, digits)).rstrip("0")
    return f"{'-' if sign else ''}{significant}e{exponent + len(digits) - len(significant)}" if significant else "0"
