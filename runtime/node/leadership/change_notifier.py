"""Tell the log, the peers and the application when a node gains or loses leadership."""

import asyncio
import logging
from collections.abc import Callable

from oneleader.runtime.protocol.process import Name

log = logging.getLogger("oneleader")

type Changed = Callable[[int | None], None]
"""A callback that receives the fencing token when leadership is confirmed, and None when it is lost."""


class ChangeNotifier:
    """Reports each change of one node's token once. `announce` receives it before the application does."""

    def __init__(self, me: Name, announce: Changed) -> None:
        self._me, self._announce = me, announce
        self._reported_token: int | None = None
        self.callbacks: list[Changed] = []
        self.next_change = asyncio.Event()
        """Set at the next change, and then replaced with a new event."""

    def report(self, token: int | None) -> None:
        """Report `token` unless it is the one that was reported last."""
        if token == self._reported_token:
            return
        self._reported_token = token
        change = f"became the leader (token {token})" if token is not None else "is no longer the leader"
        log.info("%s %s", self._me, change)
        self._announce(token)
        self.wake()
        self._notify_callbacks(token)

    def wake(self) -> None:
        self.next_change.set()
        self.next_change = asyncio.Event()

    def _notify_callbacks(self, token: int | None) -> None:
        """Call every change callback, and then re-raise the first exception that any of them raised."""
        errors: list[Exception] = []
        for callback in tuple(self.callbacks):
            if token != self._reported_token:  # a callback changed leadership again, and all saw that change
                break
            try:
                callback(token)
            except Exception as error:
                errors.append(error)
        if errors:
            raise errors[0]
