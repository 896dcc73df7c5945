"""Who belongs to a cluster: founding it, changing its members, and checking that peers are compatible and alive."""
