"""Helpers for PyYAML's node graph, which keeps the line of each value."""

import yaml


def get_fields(node: yaml.Node | None) -> dict[str, yaml.Node]:
    """Return the fields of a mapping, or nothing for any other node."""
    return dict(list_fields(node))


def list_fields(node: yaml.Node | None, visited: set[int] | None = None) -> list[tuple[str, yaml.Node]]:
    """Return the fields of a mapping with `<<` merges applied. Duplicate keys are kept."""
    visited = set() if visited is None else visited
    if not isinstance(node, yaml.MappingNode) or id(node) in visited:
        return []
    visited.add(id(node))
    own = [(key.value, value) for key, value in node.value if isinstance(key, yaml.ScalarNode)]
    fields = [(key, value) for key, value in own if key != "<<"]
    for source in (source for key, value in own if key == "<<" for source in get_items(value) or [value]):
        present = {key for key, _ in fields}
        fields += [(key, value) for key, value in list_fields(source, visited) if key not in present]
    return fields


def get_items(node: yaml.Node | None) -> list[yaml.Node]:
    """Return the items of a sequence, or nothing for any other node."""
    return list(node.value) if isinstance(node, yaml.SequenceNode) else []


def get_node(node: yaml.Node | None, *keys: str) -> yaml.Node | None:
    for key in keys:
        node = get_fields(node).get(key)
    return node


def get_text(node: yaml.Node | None, *keys: str) -> str:
    """Return the scalar below `keys`, or an empty string if it is missing or null."""
    node = get_node(node, *keys)
    return str(node.value) if isinstance(node, yaml.ScalarNode) and not node.tag.endswith(":null") else ""
