"""`oneleader fence http`: run a reverse proxy that rejects requests with a stale fencing token."""

import fcntl
import logging
import re
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import uvicorn

from oneleader.addons.fence.command.addresses import open_listener, parse_service_url
from oneleader.addons.fence.http_proxy import Service, create_fencing_proxy
from oneleader.addons.fence.options import HTTP_LISTENS, FenceOptions
from oneleader.cli.output.console import exit_on_error, fail
from oneleader.runtime.configuration.durations import DurationError, parse_duration_range
from oneleader.runtime.fencing import TABLE, SQLiteTokens
from oneleader.runtime.persistence.sqlite_version import require_supported_sqlite

HOST_HEADER = re.compile(r"([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:(?P<port>[0-9]{1,5}))?")


def run_proxy(request: FenceOptions) -> None:
    if len(request.guarded) != 1:
        fail("expected one upstream service, for example: oneleader fence http http://127.0.0.1:8000 --state fence.db")
    if request.state is None:
        fail("--state is required: it names the file that stores the highest fencing token")
    seconds = _parse_timeout(request.timeout or "60 s")
    scheme, host, port = parse_service_url(request.guarded[0])
    service = Service(scheme.encode(), host.encode(), port, seconds, _parse_host_header(request.host_header))
    # If the upstream aborts a response, the proxy aborts it for the client too and has already logged that.
    logging.getLogger("uvicorn.error").addFilter(lambda record: "without completing" not in record.getMessage())
    with _lock_state(request.state), open_listener(request.listen or HTTP_LISTENS, request.guarded[0]) as socket:
        proxy = create_fencing_proxy(
            service, SQLiteTokens(request.state), optional=request.optional, reads_too=request.reads_too
        )
        config = uvicorn.Config(
            proxy,
            http="h11",
            ws="none",
            lifespan="off",
            log_config=None,
            log_level="error",
            access_log=False,
            proxy_headers=False,
            server_header=False,
            date_header=False,
            timeout_graceful_shutdown=max(1, round(seconds)),
        )
        uvicorn.Server(config).run(sockets=[socket])


def _parse_host_header(text: str | None) -> bytes | None:
    if text is None:
        return None
    match = HOST_HEADER.fullmatch(text)
    if match is None or int(match["port"] or 0) > 65535:
        fail(f"--host-header: invalid host {text!r} (examples: 'orders.example.com', 'orders:8000')")
    return text.encode()


def _parse_timeout(text: str) -> float:
    try:
        shortest, longest = parse_duration_range(text, "--timeout")
    except DurationError as error:
        fail(str(error))
    if shortest != longest or shortest <= 0:
        fail("--timeout: expected a single duration greater than 0, such as `60 s`")
    return shortest


@contextmanager
def _lock_state(state: Path) -> Iterator[None]:
    """Lock and initialize the state file, so that only one proxy uses it.

    A proxy makes a newer leader wait for the writes that it has forwarded itself. It cannot see the writes that another
    proxy has in flight.
    """
    with exit_on_error(str(state)), Path(f"{state}.lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            fail(f"{state} is in use by another fencing proxy")
        try:
            require_supported_sqlite()
            with closing(sqlite3.connect(state, isolation_level=None)) as connection:
                connection.execute(TABLE)
        except sqlite3.Error as error:
            fail(f"{state}: {error}")
        yield
