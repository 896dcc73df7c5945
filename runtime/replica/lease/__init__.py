"""The lease layer, which lets at most one node act as the leader at a time.

The spec elects a leader, and this layer decides when that leader may act. `machine` holds the rules, which are proved
for any number of nodes, and `layer` applies them to a running process. `confirmation` tracks the acknowledgements
that a leader needs with or without this layer.
"""
