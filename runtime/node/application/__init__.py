"""The exchange between a node and its application: inputs go in, and snapshots of the stored outputs come out."""
