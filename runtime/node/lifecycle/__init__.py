"""The assembly, start and shutdown of a real node, with its state file and its transport.

`runtime.node.api.open_node` calls these modules. Connect a new part of a node to the others in `wiring`.
"""
