"""Rewrite the parts of a spec that count processes, because a proof for any number of processes cannot count.

`majorities` turns spelled-out majority tests into calls of `quorum`. `counter_sets` turns each counter that
`vote_counters` finds into the set of the senders that it has counted. `rewrite_checks`, one level up, compares every
rewrite with the user's own spec before a verdict is given.
"""
