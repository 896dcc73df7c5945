"""Refuse YAML that is too deep or expands too far, before its nodes are built and visited."""

import yaml

LOADER = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader
MAX_DEPTH = 100
TOO_DEEP = f"the YAML is nested more than {MAX_DEPTH} levels deep"
MAX_ALIASED_VALUES = 200_000
"""With aliases, a few lines of YAML can expand to any number of values."""
_CHARACTERS_PER_VALUE = 50
"""A long scalar counts as several values, because it may be a script or an embedded file."""


class StructureError(Exception):
    """The file cannot be parsed."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


def count_aliased_values(document: str, first_line: int, earlier: int) -> int:
    """Return `earlier` plus the number of values that the document's aliases add. Syntax errors end the count.

    Raises:
        StructureError: The document exceeds a limit, or an alias refers to a collection that contains it.
    """
    aliased, expanded = earlier, 0
    sizes: dict[str | None, int] = {}
    open_collections: list[tuple[str | None, int]] = []
    try:
        for event in yaml.parse(document, LOADER):
            line = first_line + event.start_mark.line
            if isinstance(event, yaml.ScalarEvent):
                sizes[event.anchor] = 1 + len(event.value) // _CHARACTERS_PER_VALUE
                expanded += sizes[event.anchor]
            elif isinstance(event, yaml.CollectionStartEvent):
                open_collections.append((event.anchor, expanded))
                expanded += 1
            elif isinstance(event, yaml.CollectionEndEvent):
                anchor, before = open_collections.pop()
                sizes[anchor] = expanded - before
            elif isinstance(event, yaml.AliasEvent):
                if any(anchor == event.anchor for anchor, _ in open_collections):
                    raise StructureError(line, "a YAML alias refers to itself")
                expanded += sizes.get(event.anchor, 0)
                aliased += sizes.get(event.anchor, 0)
            if len(open_collections) > MAX_DEPTH:
                raise StructureError(line, TOO_DEEP)
            if aliased > MAX_ALIASED_VALUES:
                raise StructureError(line, f"the YAML's aliases expand to more than {MAX_ALIASED_VALUES:,} values")
    except yaml.YAMLError as error:
        if "nesting depth" in str(error):  # libyaml reads ahead, and has a higher limit of its own
            raise StructureError(first_line, TOO_DEEP) from None
    return aliased
