"""Connect the commands of a generated package to the node on their host.

A socket in the data directory would break tools that copy it, and its path may be too long. The node therefore listens
elsewhere, and describes that place in an ordinary file, `STATE.control`, which only its user and root can read. A
client proves that it could read the file by sending the secret in it.

On Linux, the socket has an abstract name, which needs no directory that a sandbox shares with the host. Such a name is
not visible from another network namespace, so a second socket, whose file is deleted, can be reached through `/proc`.
A command that cannot see the process either uses `volume_socket`. Other systems use a socket in a private temporary
directory.
"""

import contextlib
import errno
import os
import secrets
import shutil
import socket
import stat
import struct
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import msgspec

from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.hosting.services.volume_socket import (
    accept_through_volume,
    connect_through_volume,
    locate_volume_socket,
)

IS_LINUX = sys.platform == "linux"
TEMPORARY_DIRECTORIES: Final = ("/tmp", "/dev/shm")
ABSTRACT_NAME_BYTES: Final = 108
"""The longest possible name. Some clients, such as Node.js 20, pad a shorter one, which makes it another name."""
MAX_REQUEST_BYTES: Final = 64 * 1024
REQUEST_TOO_LONG: Final = f"the request is longer than {MAX_REQUEST_BYTES // 1024} KiB, so nothing was changed"
CREDENTIALS: Final = struct.Struct("iII")
"""The process, user and group of a peer."""


CONTACT_START = b'{"address":'


class Contact(msgspec.Struct, frozen=True):
    """The contents of a control file."""

    address: str
    secret: str
    deleted_socket: tuple[int, int, int] | None = None
    """The node's descriptor of the second socket's file, and that file's device and inode."""
    directory: int = 0
    """The inode of the data directory, so that a copy of it does not lead to this node."""
    network: int | None = None
    """The node's network namespace, or 0 if that is unknown. None if it offers no socket in the data directory."""


def locate_control_file(state: Path) -> Path:
    return state.with_name(f"{state.name}.control")


class ControlEndpoint:
    """The bound sockets of the node that owns `state`, which last until `stack` is closed. May raise `OSError`."""

    def __init__(self, state: Path, stack: contextlib.ExitStack) -> None:
        self.listeners: list[socket.socket] = []
        self._path, self._stack = locate_control_file(state.absolute()), stack
        self._spare = self._path.with_name(f"{self._path.name}.spare")
        """Where the file is while no node runs, so that its space is still there if the disk fills up."""
        self.is_published = False
        """Whether the last call of `publish` has left an intact file."""
        self._is_closed = threading.Event()
        with contextlib.suppress(OSError):  # The state is locked, so only a killed node can have left a socket.
            locate_volume_socket(self._path).unlink(missing_ok=True)
        if IS_LINUX:
            self._bind(address := f"\0oneleader-{secrets.token_hex(16)}".ljust(ABSTRACT_NAME_BYTES, "-"))
        else:
            address = str(self._bind_privately(TEMPORARY_DIRECTORIES[0], stack))
        deleted_socket, network = (self._bind_deleted(), _identify_network()) if IS_LINUX else (None, None)
        self._contact = Contact(address, secrets.token_hex(16), deleted_socket, network=network)
        stack.callback(self._withdraw)

    def publish(self) -> None:
        """Write the control file unless it is intact. May raise `OSError`."""
        if not IS_LINUX:  # A clean-up job deletes temporary files that look unused.
            os.utime(self._contact.address)
        if not self._is_published() and not self._is_closed.is_set():
            self.is_published = False
            for path in (self._path, self._spare):
                _keep_foreign_file(path)
            if _is_private_file(self._path):
                self._path.replace(self._spare)
            if not (is_reused := _is_private_file(self._spare)):
                self._spare.unlink(missing_ok=True)
            flags = os.O_WRONLY | os.O_NOFOLLOW | (0 if is_reused else os.O_CREAT | os.O_EXCL)
            with os.fdopen(os.open(self._spare, flags, 0o600), "wb") as file:
                file.write(self._encode())
                file.truncate()
            self._spare.replace(self._path)
        self.is_published = True

    def poll(self, may_publish: bool) -> list[socket.socket]:
        """Restore the control file, and accept the commands that wait at the data directory. May raise `OSError`."""
        if may_publish:
            self.publish()
        return accept_through_volume(self._path) if IS_LINUX and self._is_published() else []

    def is_secret(self, line: bytes) -> bool:
        """Return whether a client's first line has the secret."""
        return secrets.compare_digest(line.strip(), self._contact.secret.encode())

    def _encode(self) -> bytes:
        return msgspec.json.encode(msgspec.structs.replace(self._contact, directory=self._path.parent.stat().st_ino))

    def _is_published(self) -> bool:
        try:
            return self._path.read_bytes() == self._encode()
        except OSError:
            return False

    def _withdraw(self) -> None:
        self._is_closed.set()
        if self._is_published():
            with contextlib.suppress(OSError):  # The disk may have failed.
                self._path.replace(self._spare)
                locate_volume_socket(self._path).unlink(missing_ok=True)

    def _bind(self, address: str) -> None:
        listener = self._stack.enter_context(socket.socket(socket.AF_UNIX))
        close_on_fork(listener)
        listener.bind(address)
        self.listeners.append(listener)

    def _bind_privately(self, parent: str, cleanup: contextlib.ExitStack) -> Path:
        path = Path(tempfile.mkdtemp(prefix="oneleader-", dir=parent), "control")
        cleanup.callback(shutil.rmtree, path.parent, ignore_errors=True)
        self._bind(str(path))
        path.chmod(0o600)
        return path

    def _bind_deleted(self) -> tuple[int, int, int] | None:
        for parent in TEMPORARY_DIRECTORIES:
            with contextlib.suppress(OSError), contextlib.ExitStack() as cleanup:
                descriptor = os.open(self._bind_privately(parent, cleanup), os.O_PATH)
                self._stack.callback(os.close, descriptor)
                found = os.fstat(descriptor)
                return descriptor, found.st_dev, found.st_ino
        return None


def _keep_foreign_file(path: Path) -> None:
    """Move a file aside if it has the name of a control file, but other content. It may be someone's only copy."""
    with contextlib.suppress(FileNotFoundError, PermissionError):
        if stat.S_ISREG((found := path.lstat()).st_mode):
            with path.open("rb") as file:
                start = file.read(len(CONTACT_START))
            if not CONTACT_START.startswith(start.rstrip(b"\0")):
                path.rename(path.with_name(f"{path.name}.replaced-{found.st_ino}"))


def _is_private_file(path: Path) -> bool:
    """Return whether a file may receive a secret, because only this user can reach it, and only under this name."""
    try:
        found = path.lstat()
    except FileNotFoundError:
        return False
    return (found.st_mode, found.st_uid, found.st_nlink) == (stat.S_IFREG | 0o600, os.geteuid(), 1)


def is_trusted(connection: socket.socket, *users: int) -> bool:
    """Return whether the peer is root or in `users`. Outside Linux, the socket's permissions have ensured that."""
    if not IS_LINUX:
        return True
    _, peer, _ = CREDENTIALS.unpack(connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, CREDENTIALS.size))
    return peer in (0, *users)


def connect_to_node(state: Path) -> socket.socket:
    """Return a connection on which the node that owns `state` expects a request, or raise `OSError`."""
    path = locate_control_file(state)
    with contextlib.suppress(FileNotFoundError, msgspec.DecodeError):
        contact = msgspec.json.decode(path.read_bytes(), type=Contact)
        users = path.stat().st_uid, os.geteuid()  # A network volume may give all files one owner.
        if contact.directory == path.parent.stat().st_ino:
            for connection in _iter_connections(contact, path):
                with contextlib.suppress(OSError), connection:
                    # Anyone can take the address of a node that was killed.
                    if is_trusted(connection, *users) and (IS_LINUX or Path(contact.address).lstat().st_uid in users):
                        connection.sendall(f"{contact.secret}\n".encode())
                        return connection.dup()
    raise OSError(errno.ENOENT, "no node answers. If it runs in a container, run this command there too")


def _iter_connections(contact: Contact, control_file: Path) -> Iterator[socket.socket]:
    for address in _iter_addresses(contact):
        with contextlib.suppress(OSError):
            yield _connect(address)
    # A running node in this namespace would have answered, so waiting for it is pointless.
    if IS_LINUX and contact.network is not None and (not contact.network or contact.network != _identify_network()):
        with contextlib.suppress(OSError):
            yield connect_through_volume(control_file)


def _identify_network() -> int:
    try:
        return Path("/proc/self/ns/net").stat().st_ino
    except OSError:
        return 0


def _iter_addresses(contact: Contact) -> Iterator[str]:
    yield contact.address
    if contact.deleted_socket is not None:
        descriptor, device, inode = contact.deleted_socket
        for process in Path("/proc").glob("[0-9]*"):  # A node in a container does not know its ID on the host.
            link = process / "fd" / str(descriptor)
            with contextlib.suppress(OSError):
                is_candidate = link.readlink().name.startswith("control")  # Other files may be on a disk that hangs.
                if is_candidate and ((found := link.stat()).st_dev, found.st_ino) == (device, inode):
                    yield str(link)


def _connect(address: str) -> socket.socket:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(address)
        return connection.dup()
