"""Read single key presses from the terminal while the event loop runs."""

import asyncio
import contextlib
import os
import sys
from collections.abc import Callable, Iterator
from typing import get_args

from oneleader.tools.demo.script import Action, Verb

VERBS: dict[str, Verb] = {"k": "kill", "p": "pause", "r": "resume", "s": "restart", "c": "cut", "h": "heal"}


class UserQuitError(Exception):
    """The user pressed `q`."""


def handle_key(pending: Verb | None, key: str, size: int) -> tuple[Verb | None, Action | None]:
    """Handle a key, and return the verb that still needs a target and the action to perform.

    Raise `UserQuitError` on `q`.
    """
    if key == "q":
        raise UserQuitError
    if pending is not None and key == "a":
        return None, Action(pending, "all")
    if pending is not None and key.isdecimal() and 1 <= int(key) <= size:
        return None, Action(pending, int(key))
    return VERBS.get(key), None


@contextlib.contextmanager
def capture_keys(heard: Callable[[str], None]) -> Iterator[None]:
    """Call `heard` for each key press, and restore the terminal settings when the context exits."""
    import termios
    import tty

    handle = sys.stdin.fileno()
    saved_settings = termios.tcgetattr(handle)
    loop = asyncio.get_running_loop()

    def read() -> None:
        for key in os.read(handle, 64).decode(errors="ignore"):
            heard(key)

    tty.setcbreak(handle)
    loop.add_reader(handle, read)
    try:
        yield
    finally:
        loop.remove_reader(handle)
        termios.tcsetattr(handle, termios.TCSADRAIN, saved_settings)


assert set(VERBS.values()) == set(get_args(Verb))
