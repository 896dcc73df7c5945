"""Let code find the block that it runs in, without importing whatever can cancel that block."""

from collections.abc import Callable
from contextvars import ContextVar
from typing import Protocol


class RevocableBlock(Protocol):
    """A block that calls `on_loss` when it loses its right to run, and then has `cleanup_seconds` to end."""

    on_loss: list[Callable[[], object]]
    cleanup_seconds: float


CURRENT_BLOCK: ContextVar[RevocableBlock | None] = ContextVar("block", default=None)
"""The block that the current task, or the one that started it, has entered last."""
