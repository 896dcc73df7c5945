"""Backward dataflow analysis over bit sets, with a worklist."""

from collections import defaultdict


def propagate_backwards[Node](bits: defaultdict[Node, int], predecessors: defaultdict[Node, set[Node]]) -> None:
    """Add the bits of each node to all nodes from which it is reachable."""
    pending = set(bits)
    while pending:
        node = pending.pop()
        for predecessor in predecessors[node]:
            if bits[node] & ~bits[predecessor]:
                bits[predecessor] |= bits[node]
                pending.add(predecessor)
