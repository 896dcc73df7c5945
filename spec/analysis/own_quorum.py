"""Per-process quorums, where `define quorum(s: set of node) at node:` reads the process's own view of membership."""

from oneleader.spec.protocol import Apply, Definition, Expression, OnInput, PropertyKind, Protocol, Read, Self
from oneleader.spec.traversal import find_reads, walk_with_callees
from oneleader.spec.types import BOOL, IntType, NatType, ProcessType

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


def list_progress_numbers(protocol: Protocol) -> tuple[Read, ...]:
    """Return the variables that tell which of two processes is behind, for a `recovers` with changing members.

    These are the `nat` and `int` variables that a handler other than an input reads, such as a term and the version of
    the members. If the members are durable, only durable numbers can date them. Clocks do not count.
    """
    own = find_local_quorum(protocol)
    claims = (claim for claim in protocol.properties if claim.kind is PropertyKind.RECOVERS)
    if own is None or own.kind is None or not any(claim.quorum_is_own for claim in claims):
        return ()
    declared = (protocol.written or protocol).kind(own.kind).variables
    variables = [variable for variable in declared if variable.given is None]
    in_quorum = find_reads(protocol, own.body)
    members = [variable for variable in variables if (own.kind, variable.name) in in_quorum]
    if not members:
        return ()
    handlers = tuple(handler for handler in protocol.handlers if not isinstance(handler.event, OnInput))
    in_handlers, is_durable = find_reads(protocol, handlers), all(variable.durable for variable in members)
    return tuple(
        Read(Self(ProcessType(own.kind)), variable.name, variable.type)
        for variable in variables
        if isinstance(variable.type, NatType | IntType)
        and (own.kind, variable.name) in in_handlers
        and (variable.durable or not is_durable)
    )
