"""Enforce an order of Lease writes and replies. Early writes wait, and writes outside the order are rejected."""

import asyncio
import time
from collections.abc import Sequence

from oneleader.spec.immutable import immutable

POLL_INTERVAL_SECONDS = 0.01
"""The poll interval in seconds while waiting for a turn."""


@immutable
class Turn:
    """A write by a copy or, if `answered` is true, the delivery of its reply."""

    copy: int
    answered: bool

    def __str__(self) -> str:
        return f"copy-{self.copy} {'receives its reply' if self.answered else 'writes'}"


class Order:
    def __init__(self, turns: Sequence[Turn]) -> None:
        self.left = list(turns)

    def release(self) -> None:
        """Stop enforcing the order."""
        self.left.clear()

    async def may_write(self, copy: int) -> bool:
        """Wait for the copy's turn to write. Return False if the order has none."""
        turn = Turn(copy, answered=False)
        while self.left and self.left[0] != turn:
            if turn not in self.left:
                return False
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        return True

    def consume_write(self, copy: int) -> bool:
        """Consume the turn of a successful write, and return whether it was next. A rejected write consumes none."""
        return self._consume_turn(Turn(copy, answered=False))

    async def may_answer(self, copy: int, latest: float) -> bool:
        """Wait for the reply's turn and consume it. Return False if that takes longer than `latest` seconds."""
        until = time.monotonic() + latest
        while self.left and not self._consume_turn(Turn(copy, answered=True)):
            if time.monotonic() > until:
                return False
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        return True

    def _consume_turn(self, turn: Turn) -> bool:
        if not self.left or self.left[0] != turn:
            return False
        del self.left[0]
        return True
