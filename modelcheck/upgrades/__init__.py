"""Check whether a running cluster can be upgraded from one spec to another.

`mixed_cluster.build_mixed_cluster` combines both specs into one, in which each node runs either version and switches
when it restarts. `check_upgrade` model-checks that spec to decide whether a rolling upgrade and a rollback are safe.
"""
