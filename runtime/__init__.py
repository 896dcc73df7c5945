"""The runtime library of generated nodes. It does not depend on the model checker.

The modules at the top, and the names that the manual shows, are public. The packages are layers, and each imports only
those before it:

- `base` and `protocol`: helpers, and the interface that generated code implements.
- `persistence`: the state file.
- `transport`: the connections to the other members.
- `coordination`: the clients of external lock services.
- `configuration`: the settings of a node.
- `replica`: the steps of one process, and its lease.
- `cluster`: founding, membership and rejoining after a lost disk.
- `node`: the assembly of these parts, and its interface to an application.
- `hosting`: threads, services and servers around a node.
- `cli`, `simulation` and `testing`: the command line, and nodes in a simulated world.
"""
