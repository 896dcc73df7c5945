"""Let the processes of one machine see each other's running requests.

Each request locks an empty file that is named after its resource and its token. The kernel ends that lock if the
process dies. A request announces itself before its token is checked, and looks for lower tokens after its own is
reserved. Of two requests, the one with the lower token is therefore either rejected or waited for.
"""

import asyncio
import contextlib
import fcntl
import hashlib
import os
import secrets
from collections.abc import Iterator
from pathlib import Path

POLL_INTERVAL_SECONDS = 0.01


@contextlib.contextmanager
def announce_request(directory: Path, resource: str, token: int) -> Iterator[None]:
    """Make a request visible for the duration of the block. May raise `OSError`."""
    directory.mkdir(exist_ok=True)
    while True:
        path = directory / f"{_hash_resource(resource)}-{token}-{secrets.token_hex(8)}"
        with path.open("xb") as file:
            try:
                # Until the file is locked, another process may take it for that of a crashed request, and delete it.
                if _try_lock(file.fileno(), fcntl.LOCK_EX) and os.fstat(file.fileno()).st_nlink:
                    yield
                    return
            finally:
                path.unlink(missing_ok=True)


async def wait_for_lower_tokens(directory: Path, resource: str, token: int) -> None:
    """Wait until the announced requests with lower tokens have ended. May raise `OSError`."""
    for path in list(directory.glob(f"{_hash_resource(resource)}-[0-9]*-*")):
        if int(path.name.split("-")[1]) < token:
            while not _remove_if_ended(path):
                await asyncio.sleep(POLL_INTERVAL_SECONDS)


def _remove_if_ended(path: Path) -> bool:
    with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
        if not _try_lock(file.fileno(), fcntl.LOCK_SH):
            return False
        path.unlink()
    return True


def _try_lock(descriptor: int, mode: int) -> bool:
    try:
        fcntl.flock(descriptor, mode | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _hash_resource(resource: str) -> str:
    return hashlib.sha256(resource.encode(errors="surrogatepass")).hexdigest()[:32]
