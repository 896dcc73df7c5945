"""Connect a command to a node with which it shares nothing but the data directory, as in another container.

A permanent socket there would break tools that copy the directory. The command therefore asks for one by locking the
control file, and the node listens only until the command has connected. A lock also works on a read-only mount, and
leaves nothing behind if the command is killed.
"""

import contextlib
import errno
import fcntl
import os
import socket
import time
import zlib
from collections.abc import Iterator
from pathlib import Path

from oneleader.runtime.base.private_sockets import close_on_fork

RETRY_SECONDS = 0.005
MAX_LISTEN_SECONDS = 1.0
CONNECT_TIMEOUT_SECONDS = 10.0
MAX_ADDRESS_BYTES = 100


def locate_volume_socket(control_file: Path) -> Path:
    """Return the socket's path. Its name is short enough for an address, however long that of the state file is."""
    return control_file.with_name(f".oneleader-{zlib.crc32(os.fsencode(control_file.name)):08x}")


def connect_through_volume(control_file: Path) -> socket.socket:
    """Ask the node for a socket, and return a connection to it. May raise `OSError`."""
    deadline = time.monotonic() + CONNECT_TIMEOUT_SECONDS
    with control_file.open("rb") as file, _shorten(locate_volume_socket(control_file)) as address:
        while time.monotonic() < deadline:
            with (
                contextlib.suppress(BlockingIOError, FileNotFoundError, ConnectionRefusedError),
                socket.socket(socket.AF_UNIX) as connection,
            ):
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
                connection.connect(address)
                return connection.dup()
            time.sleep(RETRY_SECONDS)
    raise TimeoutError


def accept_through_volume(control_file: Path) -> list[socket.socket]:
    """Return a connection to each command that is asking for one. This blocks, and may raise `OSError`."""
    if not _is_locked(control_file):
        return []
    path, connections = locate_volume_socket(control_file), []
    with socket.socket(socket.AF_UNIX) as listener, _shorten(path) as address:
        close_on_fork(listener)
        try:
            listener.bind(address)
            path.chmod(0o600)
            listener.listen()
            deadline = time.monotonic() + MAX_LISTEN_SECONDS
            while _is_locked(control_file) and time.monotonic() < deadline:
                time.sleep(RETRY_SECONDS)
        finally:
            path.unlink(missing_ok=True)
        listener.setblocking(False)
        with contextlib.suppress(OSError):
            while True:
                connections.append(listener.accept()[0])
    return connections


def _is_locked(path: Path, mode: str = "rb") -> bool:
    with path.open(mode) as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        except OSError as problem:
            # NFS needs a file that is open for writing. Elsewhere, that would wake the tools that watch the directory.
            return problem.errno == errno.EBADF and not file.writable() and _is_locked(path, "r+b")
        fcntl.flock(file, fcntl.LOCK_UN)  # A child that was forked meanwhile would keep the lock.
        return False


@contextlib.contextmanager
def _shorten(path: Path) -> Iterator[str]:
    """Provide a socket address for a path of any length."""
    if len(os.fsencode(path)) <= MAX_ADDRESS_BYTES:
        yield str(path)
        return
    directory = os.open(path.parent, os.O_PATH)
    try:
        yield f"/proc/self/fd/{directory}/{path.name}"
    finally:
        os.close(directory)
