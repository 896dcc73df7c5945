"""Specs and helpers that `test_protocols.py` shares with other test modules."""

PROVED = (
    *("lease", "lock_service", "paxos", "prevote", "production", "raft", "redis_sentinel", "ring", "witness"),
    *("etcd_raft", "hashicorp_raft", "job_claim", "nats_raft", "priority", "zookeeper_election", "zookeeper_epochs"),
    *("object_lease", "session_queue"),
)
"""Those that `prove` proves for any number of processes."""
