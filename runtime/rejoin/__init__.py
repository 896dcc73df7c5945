"""Rejoining, by which a node that has lost its state file, or has an old copy of it, becomes a voting member again.

`machine` holds the rules, which are proved for any number of nodes, and `rejoiner` applies them to a running node.
`bootstrap` holds the rules by which nodes find out that there is no cluster to rejoin.
"""
