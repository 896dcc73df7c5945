"""Decide whether a spec can be compared, without importing the comparison itself."""

from oneleader.spec.protocol import Protocol


def find_objection(protocol: Protocol) -> str:
    """Return the reason why the spec's cluster sizes cannot be compared, if there is one."""
    return "" if protocol.leader is not None else "has no `leader` declaration, so there is no election to compare"
