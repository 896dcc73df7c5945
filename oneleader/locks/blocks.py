"""Match each exit of a shared context manager to the block that it ends."""

import os
import sys
import threading
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass
from types import FrameType, TracebackType

from oneleader.locks.reentry import find_current_task


@dataclass(eq=False)
class _OpenBlock[ValueT]:
    value: ValueT
    caller: object
    frame: FrameType
    """The frame of the `with` statement. That of a generator can continue in another thread or task."""


class OpenBlocks[ValueT]:
    """The open blocks of a context manager that several threads or tasks may share.

    Call `add` and `pop` directly from the context manager's methods. If `are_exclusive` is true, every block but the
    newest has lost what it held, so ending the oldest one is always safe.
    """

    def __init__(self, *, are_exclusive: bool = False) -> None:
        self._are_exclusive = are_exclusive
        self._blocks: list[_OpenBlock[ValueT]] = []

    def require_not_entered(self, description: str) -> None:
        """Raise `RuntimeError` if the calling thread or task is in a block, where it would wait for itself."""
        if _identify_caller() in [block.caller for block in self._blocks.copy()]:
            raise RuntimeError(f"{description} is not reentrant, and this thread or task has already entered it")

    def add(self, value: ValueT) -> None:
        self._blocks.append(_OpenBlock(value, _identify_caller(), sys._getframe(2)))

    def pop(self) -> ValueT:
        """Remove the block of the calling `with` statement, or else that of the calling thread or task.

        Some frameworks enter and exit in different threads. Raise `RuntimeError` if the block cannot be identified.
        """
        frame = sys._getframe(2)
        caller = _identify_caller()
        blocks = self._blocks.copy()
        matches = [block for block in reversed(blocks) if block.frame is frame]
        matches = matches or [block for block in blocks if block.caller == caller]
        if not matches and len(blocks) > 1 and not self._are_exclusive:
            raise RuntimeError(
                "several blocks are open, and this thread or task entered none of them; use a `with` statement, or a "
                "separate object for each block"
            )
        block = (matches or blocks)[0]
        self._blocks.remove(block)
        return block.value


class SharedContext[ValueT]:
    """A context manager that threads and tasks may share, because it opens a new one for each block."""

    def __init__(
        self,
        description: str,
        open_block: Callable[[], AbstractContextManager[ValueT]],
        open_async_block: Callable[[], AbstractAsyncContextManager[ValueT]],
    ) -> None:
        self._description = description
        self._open_block = open_block
        self._open_async_block = open_async_block
        self._blocks: OpenBlocks[AbstractContextManager[ValueT]] = OpenBlocks()
        self._async_blocks: OpenBlocks[AbstractAsyncContextManager[ValueT]] = OpenBlocks()

    def __enter__(self) -> ValueT:
        self._blocks.require_not_entered(self._description)
        block = self._open_block()
        value = block.__enter__()
        self._blocks.add(block)
        return value

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._blocks.pop().__exit__(kind, error, trace)

    async def __aenter__(self) -> ValueT:
        self._async_blocks.require_not_entered(self._description)
        block = self._open_async_block()
        value = await block.__aenter__()
        self._async_blocks.add(block)
        return value

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._async_blocks.pop().__aexit__(kind, error, trace)


def _identify_caller() -> object:
    return os.getpid(), find_current_task() or threading.current_thread()
