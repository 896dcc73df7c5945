"""What this process has inherited from its caller, without Python's changes, so that a command can inherit it too."""

import contextlib
import os
import signal
from pathlib import Path

IGNORED_BY_PYTHON = frozenset({signal.SIGPIPE, signal.SIGXFSZ})
"""Python ignores these at startup, and does not record whether its caller did."""
COERCED_LOCALES = (b"C.UTF-8", b"C.utf8", b"UTF-8")
"""The values that Python gives to LC_CTYPE at startup if the locale is C (PEP 538)."""


def read_environment() -> dict[bytes, bytes]:
    """Return the environment, with the original LC_CTYPE if the system shows it."""
    environment = dict(os.environb)
    if environment.get(b"LC_CTYPE") in COERCED_LOCALES:
        with contextlib.suppress(OSError):
            entries = (entry.partition(b"=") for entry in Path("/proc/self/environ").read_bytes().split(b"\0"))
            if (original := next((value for name, _, value in entries if name == b"LC_CTYPE"), None)) is None:
                del environment[b"LC_CTYPE"]
            else:
                environment[b"LC_CTYPE"] = original
    return environment


def list_ignored_signals() -> frozenset[int]:
    """Return the signals that are ignored, as under `nohup`, except for those that Python ignores by itself."""
    ignored = {number for number in signal.valid_signals() if signal.getsignal(number) is signal.SIG_IGN}
    return frozenset(ignored - IGNORED_BY_PYTHON)


def list_blocked_signals() -> frozenset[int]:
    return frozenset(signal.pthread_sigmask(signal.SIG_BLOCK, ()))


def list_inherited_descriptors() -> list[int]:
    """Return the open files that the caller has passed on. Those that Python opens are not inheritable."""
    descriptors = []
    for path in Path("/dev/fd").glob("*"):
        with contextlib.suppress(OSError):  # the one that lists the directory has been closed
            if os.get_inheritable(int(path.name)):
                descriptors.append(int(path.name))
    return descriptors
