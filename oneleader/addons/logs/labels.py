"""Call each node by the name that its own logs use."""

import re
from collections.abc import Sequence
from pathlib import Path

from oneleader.addons.logs.verdict import LoggedNode
from oneleader.spec.control_characters import to_single_line

LONG_IDENTIFIER = re.compile(r"([0-9a-f]{8})[0-9a-f-]{5,}")


def choose_labels(nodes: Sequence[LoggedNode]) -> dict[str, str]:
    """Return a distinct label for each name such as `node1`. Long identifiers are shortened if that is unambiguous."""
    full, short = {}, {}
    for number, node in enumerate(nodes, 1):
        if node.prefix is not None and [other.prefix for other in nodes].count(node.prefix) == 1:
            full[node.name] = short[node.name] = node.prefix
        elif node.identity is None or node.is_guessed:
            full[node.name] = node.files[0] if node.files else f"unnamed{number}"
            short[node.name] = Path(full[node.name]).name
        else:
            prefix = node.name.removesuffix(str(number)) if re.fullmatch(r"\d{1,4}", node.identity) else ""
            full[node.name] = node.identity
            match = LONG_IDENTIFIER.fullmatch(node.identity)
            short[node.name] = match[1] if match else prefix + node.identity
    labels = short if len(set(short.values())) == len(nodes) else full
    return {name: to_single_line(label) for name, label in labels.items()}
