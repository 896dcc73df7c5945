"""Compound types: records, lists and maps with integer keys.

The type checker flattens each compound value into one variable, parameter or local per part, so a `Protocol` contains
only simple types. `promised: ballot` becomes `promised_round` and `promised_owner`. `log: list 0..2 of nat` becomes
`log_size`, `log_1` and `log_2`, where entries beyond the size are 0. `seen: map from 0..1 to nat` becomes `seen_0` and
`seen_1`. `flatten.py` rewrites expressions to match.

A spec may have a name of its own that is spelled like a part. Rewritten expressions therefore refer to a part by a key
such as `promised:round`, which no spec can spell.
"""

from collections.abc import Iterable

from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Part
from oneleader.spec.syntax import Word
from oneleader.spec.types import Type

SIZE = "size"
"""The name of the part that holds a list's length."""
PART_SEPARATOR = ":"


@immutable
class CompoundType:
    """A type that is flattened into several parts.

    Attributes:
        text: The type in spec syntax.
        fields: The name and type of each part.
        element: The element type of a list, or None for other types.
        entry: The value type of a map from processes to compound values. Each part of such a map is itself a map.
    """

    text: str
    fields: tuple[tuple[str, Type], ...]
    element: Type | None = None
    entry: CompoundType | None = None
    keys: range | None = None
    """The keys of a map with integer keys, which has one part per key."""

    def __str__(self) -> str:
        return self.text


type Shape = Type | CompoundType


def part_name(name: str, field: str) -> str:
    """Return the flattened name of one part of a variable, parameter or definition."""
    return f"{name}_{field}"


@immutable
class PartWord(Word):
    """A reference to one part of a variable, local or definition. Diagnostics show the name of the whole."""

    def __str__(self) -> str:
        return self.text.partition(PART_SEPARATOR)[0]


def refer_to_part(whole: Word, field: str) -> PartWord:
    """Return a word for one part of `whole` that differs from every name in a spec."""
    return PartWord(f"{whole.text}{PART_SEPARATOR}{field}", whole.span)


def spell(key: str) -> str:
    """Return the flattened name for the text of a `PartWord`. Any other name is returned unchanged."""
    return key.replace(PART_SEPARATOR, "_")


def parts_of(name: str, shape: Shape) -> tuple[Part | None, ...]:
    """Return the `Part` annotation for each name that `flatten_parameters` produces from `name`."""
    if isinstance(shape, CompoundType):
        return (Part(name, shape.element is not None),) * len(shape.fields)
    return (None,)


def flatten_parameters(parameters: Iterable[tuple[str, Shape]]) -> tuple[tuple[str, Type], ...]:
    """Expand each compound parameter into one (name, type) pair per part."""
    flattened: list[tuple[str, Type]] = []
    for name, shape in parameters:
        if isinstance(shape, CompoundType):
            flattened += [(part_name(name, field), type_) for field, type_ in shape.fields]
        else:
            flattened.append((name, shape))
    return tuple(flattened)
