"""Which elector a program has, and with which lease, by what clients say first."""

import pytest

from oneleader.addons.fault_injection.detect_client import ELECTORS, detect_elector, detect_lease
from oneleader.spec.builtin import list_builtin_specs

SESSION = b"\0\0\0\x2d" + bytes(12)
"""Of kazoo and of Curator."""
ETCD = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
GRANTED = b"\0\0\x07\0\x01\0\0\0\x01\0\0\0\0\x02\x08\x04"
"""A LeaseGrantRequest, as etcd's Go client sends it."""
RENEWED = b"\0\0\x0f\0\0\0\0\0\x05\0\0\0\0\x0a\x08\x8e\xf4\x85\xbb\x8c\xd4\xe8\xe3\x02"
"""A LeaseKeepAliveRequest."""
REDIS = b"*6\r\n$3\r\nSET\r\n$3\r\njob\r\n$2\r\nme\r\n$2\r\nNX\r\n$2\r\nPX\r\n$4\r\n4000\r\n"


@pytest.mark.parametrize(
    ("captured", "elector", "lease"),
    [
        (ETCD + GRANTED, "etcd_election", 4),
        (ETCD + b"\0\0\x08\0\x01\0\0\0\x01\0\0\0\0\x03\x08\xac\x02", "etcd_election", 300),
        (ETCD + RENEWED, "etcd_election", None),
        (b'GET /version HTTP/1.1\r\n\r\nPOST /v3/kv/txn HTTP/1.1\r\n\r\n{"TTL": "2"}', "etcd_election", 2),
        (b'PUT /v1/session/create HTTP/1.1\r\n\r\n{"TTL":"15s"}', "consul_lock", 15),
        (SESSION + b"\0\0\x0f\xa0", "curator_latch", 4),
        (SESSION + b"\0\0\x0f\xa0 /job/_c_5e-ab-lock-", "curator_selector", 4),
        (SESSION + b"\0\0\x0f\xa0 /job/5e__lock__", "kazoo_election", 4),
        (REDIS, "redis_lock", 4),
        (REDIS.replace(b"PX", b"EX") + b"lock-signal:job", "redis_lock_renewed", 4000),
        (REDIS.replace(b"NX", b"XX"), "redis_lock", None),
        (b"HELO", None, None),
    ],
)
def test_elector_and_lease_are_detected_from_traffic(captured: bytes, elector: str | None, lease: float | None) -> None:
    assert detect_elector(captured) == elector
    assert detect_lease(captured) == lease


def test_each_elector_has_builtin_spec() -> None:
    assert {name for _, name in ELECTORS} <= set(list_builtin_specs())
