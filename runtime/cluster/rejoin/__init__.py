"""The detection of a lost or outdated state file, and rejoining, by which its node becomes a voting member again.

`peer_registry` detects a lost file, and `rollback_detection` an old copy. `machine` holds the rules of rejoining, which
are proved for any number of nodes, and `rejoiner` applies them to a running node. `bootstrap` holds the rules by which
nodes find out that there is no cluster to rejoin.
"""
