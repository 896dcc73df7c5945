"""Find the numbers of a spec that an engine with fixed-width integers cannot represent."""

from oneleader.spec import protocol as ir
from oneleader.spec.source import NOWHERE, Span
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.types import IntType


def find_large_number(protocol: ir.Protocol, limit: int) -> tuple[int, Span] | None:
    """Return the first literal, initial value or end of a range whose magnitude reaches a limit, and where it is."""
    span = NOWHERE
    number: object
    code = protocol.routines, protocol.definitions, protocol.properties, protocol.leader
    for node in walk_nodes((protocol.kinds, protocol.messages, code)):
        span = getattr(node, "span", span)
        if isinstance(node, IntType):
            number = max(node.low, node.high, key=abs)
        elif isinstance(node, ir.Constant | ir.Variable):
            number = node.value if isinstance(node, ir.Constant) else node.initial
        else:
            continue
        if isinstance(number, int) and abs(number) >= limit:
            return number, span
    return None
