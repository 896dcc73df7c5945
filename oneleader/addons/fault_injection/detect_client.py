"""Infer a program's election library and lease duration from the first bytes that it sends to its server."""

import re

CAPTURE_BYTES = 32 * 1024
"""The number of initial bytes to capture."""
SESSION = rb"\A\0\0\0[\x28-\x80]\0\0\0\0.{8}"
"""The start of a ZooKeeper connect request: the length, the protocol version and the last zxid seen."""
ELECTORS = (
    (rb"__lock__", "kazoo_election"),
    (rb"_c_[0-9a-f-]+-lock-", "curator_selector"),
    (SESSION, "curator_latch"),
    (rb"\APRI \* HTTP/2|[A-Z]+ /v3/kv/", "etcd_election"),
    (rb"[A-Z]+ /v1/(?:session|kv)/", "consul_lock"),
    (rb"\block-signal:|\bredisson_lock", "redis_lock_renewed"),
    (rb"\A\*[0-9]+\r\n", "redis_lock"),
)
"""Traffic patterns and the spec that each most likely indicates."""
GRANT = (
    rb"\0\0\x07\0.\0\0\0.\0\0\0\0\x02\x08([\x02-\x7f])",
    rb"\0\0\x08\0.\0\0\0.\0\0\0\0\x03\x08([\x80-\xff][\x01-\x7f])",
)
"""An HTTP/2 frame with one small number, which is etcd's LeaseGrantRequest with the TTL in seconds."""
SET = rb"\r\nSET\r\n((?:\$[0-9]+\r\n[^\r]*\r\n){2,7})"
TTL = rb'"TTL": ?"([0-9.]+)(ms|s|m|h)?"'
"""The TTL of a Consul session, or of a lease requested through etcd's gateway."""
UNITS = {b"ms": 0.001, b"s": 1, b"": 1, b"m": 60, b"h": 3600}


def detect_elector(captured: bytes) -> str | None:
    return next((name for pattern, name in ELECTORS if re.search(pattern, captured, re.DOTALL)), None)


def detect_lease(captured: bytes) -> float | None:
    """Return the first requested lease duration in seconds, or None if it cannot be detected."""
    if session := re.match(SESSION + rb"(.{4})", captured, re.DOTALL):
        return int.from_bytes(session[1]) / 1000
    if captured.startswith(b"PRI "):
        for pattern in GRANT:
            if granted := re.search(pattern, captured, re.DOTALL):
                return float(sum((byte & 0x7F) << 7 * at for at, byte in enumerate(granted[1])))
    for command in re.finditer(SET, captured):
        words = [word.upper() for word in command[1].split(b"\r\n")[1::2]]
        for option, unit in ((b"PX", 0.001), (b"EX", 1)):
            if b"NX" in words and option in words[:-1] and (number := words[words.index(option) + 1]).isdigit():
                return int(number) * unit
    if ttl := re.search(TTL, captured):
        return float(ttl[1]) * UNITS[ttl[2] or b""]
    return None
