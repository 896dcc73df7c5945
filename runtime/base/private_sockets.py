"""Close a node's sockets in forked children, which would keep its ports and connections open after its death."""

import os
import socket

_sockets: dict[int, socket.socket] = {}
"""The last private socket that had each descriptor. A closed one stays until the descriptor is used again."""


def close_on_fork(private: socket.socket | None) -> None:
    """Keep the children of `os.fork` from sharing a socket. A transport that has closed may have None instead."""
    if private is not None and (descriptor := private.fileno()) >= 0:
        _sockets[descriptor] = private


def _close_in_child() -> None:
    for descriptor, private in _sockets.items():
        if private.fileno() == descriptor:
            # The socket object will close its descriptor later, so no other file may get that number.
            placeholder = os.open(os.devnull, os.O_RDWR)
            os.dup2(placeholder, descriptor, inheritable=False)
            os.close(placeholder)
    _sockets.clear()


os.register_at_fork(after_in_child=_close_in_child)
