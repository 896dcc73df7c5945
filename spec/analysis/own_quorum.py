"""Per-process quorums, where `define quorum(s: set of node) at node:` reads the process's own view of membership."""

from __future__ import annotations

from oneleader.spec.protocol import Apply, Definition, Expression, Protocol, Read, Self
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import BOOL, ProcessType

QUORUM = "quorum"


def find_local_quorum(protocol: Protocol) -> Definition | None:
    """Return the `quorum` definition if it reads a process's variables, or None if all processes share it."""
    return next(
        (
            definition
            for definition in protocol.definitions
            if definition.name == QUORUM and definition.kind is not None
        ),
        None,
    )


def quorum_names_self(protocol: Protocol) -> bool:
    """Return whether `quorum` uses `self` as a value, and not only to read the process's own variables."""
    own = find_local_quorum(protocol)
    nodes = [] if own is None else list(walk_with_callees(protocol, own.body))
    owners = sum(isinstance(node, Read | Apply) and isinstance(node.process, Self) for node in nodes)
    return sum(isinstance(node, Self) for node in nodes) > owners


def is_own_quorum(protocol: Protocol, some: Expression) -> Expression | None:
    """Return an expression that tests whether `some` is a quorum for `self`, or None if all share one definition."""
    own = find_local_quorum(protocol)
    if own is None:
        return None
    assert own.kind is not None
    return Apply(own.name, Self(ProcessType(own.kind)), (some,), BOOL)
