"""Define frozen dataclasses at a lower cost at import time.

`dataclass(frozen=True)` compiles six methods for each class, and `oneleader check` imports about 280 such classes.
Here only the constructor is compiled, on its first use, and the classes share the code of the other methods.
"""

from annotationlib import Format, get_annotations
from collections.abc import Callable
from dataclasses import KW_ONLY, MISSING, Field, FrozenInstanceError, dataclass, field, fields, is_dataclass
from operator import attrgetter
from typing import Any, NoReturn, dataclass_transform


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def immutable[T](cls: type[T]) -> type[T]:
    """Turn a class into a dataclass that behaves like one with `frozen=True`."""
    if _needs_standard_constructor(cls):
        return dataclass(frozen=True)(cls)
    cls.__doc__ = cls.__doc__ or cls.__name__  # Otherwise `dataclass` formats the signature, which is slow.
    # `frozen` compiles two more methods, but `dataclass` requires it of a class with a frozen base.
    result: Any = dataclass(init=False, eq=False, repr=False, frozen=is_dataclass(cls))(cls)
    result.__dataclass_params__.frozen = True
    get_key = _make_tuple_getter([attribute.name for attribute in fields(result) if attribute.compare])

    def is_equal(self: object, other: object) -> Any:
        return get_key(self) == get_key(other) if type(self) is type(other) else NotImplemented

    def compute_hash(self: object) -> int:
        return hash(get_key(self))

    methods = {
        "__init__": _LazyConstructor(cls),
        "__eq__": is_equal,
        "__hash__": compute_hash,
        "__repr__": _format_instance,
        "__setattr__": _reject_change,
        "__delattr__": _reject_change,
    }
    for name, method in methods.items():
        if vars(cls).get(name) is None:
            setattr(cls, name, method)
    return cls


class _LazyConstructor:
    """A descriptor that replaces itself with the constructor of a class. A command instantiates few of its classes."""

    def __init__(self, cls: Any) -> None:
        self._cls = cls

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        self._cls.__init__ = constructor = _compile_constructor(self._cls)
        return constructor.__get__(instance, owner)


def _needs_standard_constructor(cls: type) -> bool:
    """Return whether a class uses a feature of `dataclass` that `_compile_constructor` lacks."""
    declared = [value for value in vars(cls).values() if isinstance(value, Field)]
    inherited = getattr(cls, "__dataclass_fields__", {}).values()
    return (
        hasattr(cls, "__post_init__")
        or KW_ONLY in get_annotations(cls, format=Format.FORWARDREF).values()
        or any(
            item.default_factory is not MISSING or item.kw_only is True or not item.init or item.hash is not None
            for item in (*declared, *inherited)
        )
    )


def _compile_constructor(cls: Any) -> Any:
    attributes = fields(cls)
    defaults = {field.name: field.default for field in attributes if field.default is not MISSING}
    parameters = [f"{field.name}={field.name}" if field.name in defaults else field.name for field in attributes]
    body = "; ".join(f"__set(self, {field.name!r}, {field.name})" for field in attributes) or "pass"
    namespace: dict[str, Any] = {**defaults, "__set": object.__setattr__}
    exec(f"def __init__(self, {', '.join(parameters)}): {body}", namespace)
    constructor = namespace["__init__"]
    constructor.__qualname__ = f"{cls.__qualname__}.__init__"
    return constructor


def _make_tuple_getter(names: list[str]) -> Callable[[object], tuple[object, ...]]:
    match names:
        case []:
            return lambda _: ()
        case [name]:
            return lambda instance: (getattr(instance, name),)
        case _:
            return attrgetter(*names)


def _format_instance(self: Any) -> str:
    values = [f"{attribute.name}={getattr(self, attribute.name)!r}" for attribute in fields(self) if attribute.repr]
    return f"{type(self).__qualname__}({', '.join(values)})"


def _reject_change(self: object, name: str, *_: object) -> NoReturn:
    raise FrozenInstanceError(f"cannot change field {name!r} of {type(self).__name__}")
