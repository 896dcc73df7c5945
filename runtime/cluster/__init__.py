"""Who belongs to a cluster: founding it, changing its members, rejoining it, and checking the peers."""
