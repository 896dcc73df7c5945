"""Decide on which steps a `step` property is checked. Every engine and export uses this definition."""

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_reads


def reads_of_step(protocol: Protocol, claim: ir.Property) -> frozenset[tuple[str, str]]:
    """Return the (kind, name) pairs of the variables and timers that a step property reads.

    The name `up` stands for whether a process is up.

    The property is checked only on steps that change one of these for some process, like `[P]_v` in TLA+. A step that
    changes only messages or dead values therefore cannot violate it. A record, a list or a map is one variable, so a
    property that reads one of its parts watches all of them.
    """
    return add_sibling_parts(protocol, find_reads(protocol, (claim.expression,)))


def add_sibling_parts(protocol: Protocol, reads: set[tuple[str, str]]) -> frozenset[tuple[str, str]]:
    """Return `reads` with all parts of each record, list or map of which it has one."""
    wholes = {
        (kind.name, item.whole) for kind in protocol.kinds for item in kind.variables if (kind.name, item.name) in reads
    }
    parts = ((kind.name, item) for kind in protocol.kinds for item in kind.variables if item.whole is not None)
    return frozenset(reads | {(kind, item.name) for kind, item in parts if (kind, item.whole) in wholes})
