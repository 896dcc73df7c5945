"""Reassemble records and lists for display. A state stores them flattened; see `spec.compound`."""

from collections.abc import Iterable, Iterator
from itertools import groupby

from oneleader.spec.formatting.show import show_value
from oneleader.spec.protocol import Part
from oneleader.spec.types import Type, Value

type Shown = tuple[str, Type, Value, Part | None]
"""A name, its type, its value, and the record or list that it belongs to, if any."""


def merge_compound_values(parts: Iterable[Shown]) -> Iterator[tuple[str, str]]:
    """Yield (name, formatted value) pairs, merging the components of each record or list into one pair."""
    for _, group in groupby(enumerate(parts), key=lambda entry: entry[1][3] or entry[0]):
        components = [entry for _, entry in group]
        name, value_type, value, part = components[0]
        if part is None:
            yield name, show_value(value, value_type)
            continue
        texts = [show_value(value, value_type) for _, value_type, value, _ in components]
        yield part.of, f"[{', '.join(texts[1 : 1 + value])}]" if part.is_list else f"({', '.join(texts)})"
