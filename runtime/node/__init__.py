"""A real node: a replica and its place in the cluster, with a disk, a network, a clock and an application.

`api` has the class `Node`, and `term` the block in which an application leads. `lifecycle` connects the parts.
"""

from oneleader.runtime.node.api import Node, open_node

__all__ = ["Node", "open_node"]
