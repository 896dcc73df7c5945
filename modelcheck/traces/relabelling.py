"""Show processes under other names than `node1`, `node2` and so on."""

import re
from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from typing import Any

from oneleader.modelcheck.semantics.model import Name


class Label(Name):
    """A process that is shown without a number. `kind` is its whole text."""

    def __str__(self) -> str:
        return self.kind


def relabel_text(text: str, labels: Mapping[str, str]) -> str:
    return re.sub(r"\w+", lambda word: labels.get(word[0], word[0]), text)


def relabel(part: Any, labels: Mapping[str, str]) -> Any:
    """Replace the names of processes throughout the description of a trace."""
    if isinstance(part, Name):
        return Label(labels[str(part)], part.number)
    if isinstance(part, str) and not isinstance(part, Enum):
        return relabel_text(part, labels)
    if isinstance(part, tuple):
        return tuple(relabel(item, labels) for item in part)
    if is_dataclass(part) and not isinstance(part, type):
        return replace(part, **{field.name: relabel(getattr(part, field.name), labels) for field in fields(part)})
    return part
