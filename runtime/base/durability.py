"""Make what was written to a file survive a power failure."""

import errno
import fcntl
import os

UNSUPPORTED_ERRORS = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY)


def sync_to_disk(descriptor: int) -> None:
    """Sync an open file or directory. May raise `OSError`.

    On macOS, `fsync` leaves the data in the drive's cache. Only `F_FULLFSYNC` flushes that, if the file system has it.
    """
    if (command := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
        try:
            fcntl.fcntl(descriptor, command)
        except OSError as error:
            if error.errno not in UNSUPPORTED_ERRORS:
                raise
        else:
            return
    os.fsync(descriptor)
