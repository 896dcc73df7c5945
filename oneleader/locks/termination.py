"""Delay the default action of SIGTERM while the process is in a lock's block, so that the lock is released.

Nothing is installed outside a block or in a forked child, or if the application handles or ignores SIGTERM itself.

A Python handler is not enough: only the main thread can install one, and it does not run while that thread is in a C
call. `faulthandler` has neither limit. It writes a traceback to a pipe when the signal arrives, and the background loop
watches that pipe. A Python handler is added only to raise `SystemExit` in a block of the main thread.
"""

import asyncio
import contextlib
import ctypes
import faulthandler
import os
import signal
import threading
from collections.abc import Callable
from typing import NoReturn, Protocol

from oneleader.locks.forks import ProcessLocal
from oneleader.locks.signal_pipe import SignalPipe
from oneleader.runtime.base.portable_threads import create_mutex

GRACE_SECONDS = 5.0
"""Seconds after which the process terminates even if a block is still running. That lock then expires."""
EXIT_STATUS = 128 + signal.SIGTERM
REPEAT_SECONDS = 0.1

# Unlike the `signal` module, these work in any thread and also see the handlers of C libraries. SIG_DFL is None.
_get_handler = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int)(("PyOS_getsig", ctypes.pythonapi))
_set_handler = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int, ctypes.c_void_p)(("PyOS_setsig", ctypes.pythonapi))


class Block:
    """A lock's block, from before the lock is requested until it is released.

    On SIGTERM, `interrupt` is called in the background thread. If `may_exit` is true and the block is in the main
    thread, `SystemExit` is raised in it.
    """

    def __init__(self, interrupt: Callable[[], None], *, may_exit: bool) -> None:
        self.interrupt = interrupt
        self.is_in_main_thread = may_exit and threading.current_thread() is threading.main_thread()
        self.must_exit = self.is_in_main_thread
        """Whether `SystemExit` is still to be raised. The owner clears this before it cleans up."""

    def __enter__(self) -> Block:
        self._state = _state.get()
        self._state.add(self)
        return self

    def __exit__(self, *_: object) -> None:
        if self._state is _state.get():  # not in a forked child
            self._state.remove(self)

    def watch_from(self, loop: asyncio.AbstractEventLoop) -> None:
        """Let `loop`, which must outlive the block, react to SIGTERM."""
        self._state.watch_from(loop)


class CreateBlock(Protocol):
    def __call__(self, interrupt: Callable[[], None], *, may_exit: bool) -> Block: ...


class _State:
    """The open blocks of one process, and the handlers that are installed for them."""

    def __init__(self) -> None:
        self.blocks: set[Block] = set()
        self.handler: int | None = None
        """The address of the C handler while it is installed."""
        self.pipe: SignalPipe | None = None
        self._python_handler: int | None = None
        self._mutex = create_mutex()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_terminating = False

    def add(self, block: Block) -> None:
        with self._mutex:
            self.blocks.add(block)
            if self.handler is None or (block.is_in_main_thread and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL):
                self._install(block.is_in_main_thread)
        if self._is_terminating:
            block.interrupt()

    def remove(self, block: Block) -> None:
        with self._mutex:
            self.blocks.discard(block)
            was_installed = self.handler is not None
            if not self.blocks or (block.is_in_main_thread and not any(each.is_in_main_thread for each in self.blocks)):
                self.uninstall()
                if self.blocks:
                    self._install(False)
            if was_installed and not self.blocks and self.pipe is not None and self.pipe.has_signal():
                _terminate()

    def watch_from(self, loop: asyncio.AbstractEventLoop) -> None:
        if self.pipe is not None and loop is not self._loop:
            self._loop = loop
            loop.call_soon_threadsafe(loop.add_reader, self.pipe.reader, self._begin_termination, loop)

    def uninstall(self) -> None:
        """Remove the handlers, and keep any that the application has installed in the meantime."""
        current = _get_handler(signal.SIGTERM)
        is_ours = self.handler is not None and current == self.handler
        is_foreign = self.handler is not None and current not in (self.handler, self._python_handler)
        if self.handler is not None:
            faulthandler.unregister(signal.SIGTERM)
            self.handler = None
            if not is_ours:
                _set_handler(signal.SIGTERM, current)
        if signal.getsignal(signal.SIGTERM) is _raise_exit:
            try:
                signal.signal(signal.SIGTERM, signal.SIG_DFL)
            except ValueError:  # the block has moved to another thread
                _set_handler(signal.SIGTERM, None)
            if is_foreign:  # installed from C, as in a worker of uWSGI
                _set_handler(signal.SIGTERM, current)

    def _install(self, for_main_thread: bool) -> None:
        self.uninstall()
        if _get_handler(signal.SIGTERM) is not None:
            return
        self.pipe = self.pipe or SignalPipe()
        if for_main_thread:
            with contextlib.suppress(ValueError):  # a subinterpreter
                signal.signal(signal.SIGTERM, _raise_exit)
        self._python_handler = _get_handler(signal.SIGTERM)
        has_python_handler = self._python_handler is not None
        faulthandler.register(signal.SIGTERM, self.pipe.writer, all_threads=False, chain=has_python_handler)
        signal.siginterrupt(signal.SIGTERM, has_python_handler)
        self.handler = _get_handler(signal.SIGTERM)

    def _begin_termination(self, loop: asyncio.AbstractEventLoop) -> None:
        assert self.pipe is not None
        if not self.pipe.has_signal():
            return
        loop.remove_reader(self.pipe.reader)
        loop.call_later(GRACE_SECONDS, _terminate)
        loop.call_later(REPEAT_SECONDS, self._repeat_signal)
        self._is_terminating = True
        for block in self.blocks.copy():
            block.interrupt()

    def _repeat_signal(self) -> None:
        """Wake the main thread, in case another thread got the signal or it came just before a blocking call."""
        if any(block.must_exit for block in self.blocks.copy()):
            os.kill(os.getpid(), signal.SIGTERM)  # the kernel prefers the main thread


def _terminate() -> NoReturn:
    _set_handler(signal.SIGTERM, None)
    os.kill(os.getpid(), signal.SIGTERM)
    os._exit(EXIT_STATUS)  # process 1 of a container survives the signal


def _raise_exit(*_: object) -> None:
    state = _state.get()
    if state.pipe is None or not state.blocks:  # a child inherited this handler, or the application restored it
        _terminate()
    with contextlib.suppress(BlockingIOError):
        state.pipe.writer.send(b"!")
    if exiting := [block for block in state.blocks.copy() if block.must_exit]:
        for block in exiting:
            block.must_exit = False
        raise SystemExit(EXIT_STATUS)


_state = ProcessLocal(_State, abandon=_State.uninstall)
_forking = threading.local()


def _block_before_fork() -> None:
    """Hold SIGTERM back, because a child would lose it if it came before the handlers are removed."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])


def _unblock_after_fork() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        _forking.mask = None
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


# The child's hook runs after that of `_state`, which was registered first.
os.register_at_fork(before=_block_before_fork, after_in_parent=_unblock_after_fork, after_in_child=_unblock_after_fork)
