"""The range of a fencing token, the error for a stale one, and the check in memory."""

import threading
from typing import Final

MAX_TOKEN: Final = 2**63 - 1
"""The largest integer that a database can store."""


class Fenced(Exception):  # noqa: N818 (the manual shows this name)
    """The fencing token is stale, so its leader has been deposed. Nothing was written.

    The caller should stop acting as leader and should not retry.
    """

    def __init__(self, resource: str, token: int, newest: int) -> None:
        super().__init__(f"Stale fencing token {token} for `{resource}`: the highest token seen is {newest}.")
        self.resource = resource
        self.token = token
        self.newest = newest


def expect_token(token: int) -> int:
    """Return `token`. Raise `TypeError` if it is not a number, and `ValueError` if it is outside 0 to `MAX_TOKEN`."""
    if not hasattr(token, "__float__"):
        raise TypeError(f"A fencing token must be an integer, got {token!r}.")
    if not 0 <= token <= MAX_TOKEN:
        raise ValueError(f"A fencing token must be an integer from 0 to {MAX_TOKEN}, got {token}.")
    return token


class Fence:
    """A thread-safe, in-memory fencing check for one resource whose data is also lost when the process exits.

    The check and the write are separate steps. If another thread may write in between, hold a lock around both.
    """

    def __init__(self, resource: str = "resource") -> None:
        self._resource = resource
        self._newest = 0
        self._lock = threading.Lock()

    def check(self, token: int) -> None:
        """Record `token` as the highest one seen.

        Raises:
            Fenced: A higher token has been seen.
            ValueError: `token` is out of range.
        """
        expect_token(token)
        with self._lock:
            if token < self._newest:
                raise Fenced(self._resource, token, self._newest)
            self._newest = token
