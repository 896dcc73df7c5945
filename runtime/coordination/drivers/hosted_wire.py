"""The wire format between a hosted lock's client and its host.

Each request and each reply is one line of JSON. A connection carries one request at a time.
"""

import math
from typing import Literal

import msgspec

MAX_LINE_BYTES = 4096


class Request(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A client's request. `watch` is answered when the lock may have become free, or after a timeout."""

    what: Literal["acquire", "renew", "release", "watch"]
    lock: str
    client: str
    token: int = 0
    time_to_live: float = 0.0

    def __post_init__(self) -> None:
        if not 0 <= self.time_to_live < math.inf:
            raise ValueError("the time to live must be a finite, non-negative number of seconds")


class Answer(msgspec.Struct, frozen=True):
    """A host's reply.

    `is_host` is true if a quorum has confirmed the host's leadership since the request arrived. If it is false, the
    other fields are meaningless.
    """

    is_host: bool
    done: bool = False
    token: int = 0
    time_to_live: float = 0.0
