"""The named values in a file, independent of its format."""

from dataclasses import dataclass, field
from enum import Enum

from oneleader.spec.immutable import immutable


class Origin(Enum):
    FLAG = "flag"
    VARIABLE = "variable"
    KEY = "key"
    UNREAD = "unread"
    """Not a value, but a source of further values that the file only refers to. The name describes it."""
    DISCARDED = "discarded"
    """An argument that the shell does not pass on to the program."""


@immutable
class Entry:
    """A flag, environment variable or key.

    Attributes:
        value: None for a flag without a value.
        line: The line of the value.
        path: The keys that enclose the entry within its block.
        command: The shell command that the entry belongs to, if any.
        problem: Why the program may get another value, worded to follow the name.
    """

    name: str
    value: str | None
    line: int
    origin: Origin
    path: tuple[str, ...] = ()
    command: str | None = None
    problem: str | None = None


@dataclass(eq=False)
class Block:
    """A part of a file that no program's settings extend beyond: a document, a list item or an embedded file.

    A container is one program. Other blocks, such as a chart's values, can configure several.
    """

    label: str
    is_container: bool = False
    entries: list[Entry] = field(default_factory=list)
    descriptions: list[range] = field(default_factory=list)
    """The lines of schemas, examples and other parts that describe settings without setting them."""
    owner: str | None = None
    """The name of the ConfigMap, or the label of the complete container, that the block belongs to."""
    references: frozenset[str] = frozenset()
    """The words in a container and its volumes, any of which may name a ConfigMap that it reads."""
    mounts: frozenset[tuple[str, str]] = frozenset()
    """The volumes that a container mounts, each with the label of its pod."""
    lines: range = range(0)
    """The lines of a ConfigMap that does not mention an election."""


def join_labels(*labels: str) -> str:
    return ", ".join(label for label in labels if label)
