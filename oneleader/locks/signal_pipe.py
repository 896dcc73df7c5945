"""A channel to which a signal handler writes, and which ignores the handlers that forked children have inherited."""

import _socket
import os
import socket
import struct
import sys

from oneleader.locks.forks import keep_forever
from oneleader.runtime.base.portable_threads import create_mutex

CREDENTIALS = struct.Struct("iII")
READ_BYTES = 4096


class SignalPipe:
    """`reader` stays readable once this process has written to `writer`. Only Linux reveals which process wrote."""

    def __init__(self) -> None:
        self.reader, self.writer = _socket.socketpair()  # gevent replaces the sockets of `socket`
        keep_forever((self.reader, self.writer))  # a handler may write to its descriptor until the process ends
        self._mutex = create_mutex()
        for end in (self.reader, self.writer):
            end.setblocking(False)
        if sys.platform == "linux":
            self.reader.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)

    def has_signal(self) -> bool:
        """Discard what other processes have written, and return whether anything is left."""
        with self._mutex:
            while True:
                try:
                    data, senders, *_ = self.reader.recvmsg(
                        READ_BYTES, socket.CMSG_SPACE(CREDENTIALS.size), socket.MSG_PEEK
                    )
                except BlockingIOError:
                    return False
                if not senders or CREDENTIALS.unpack(senders[0][2])[0] == os.getpid():
                    return True
                self.reader.recv(len(data))
