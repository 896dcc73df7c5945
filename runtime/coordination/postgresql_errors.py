"""Tell the errors of PostgreSQL that waiting can cure from those that it cannot."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from oneleader.runtime.coordination.service import RejectedError, UnavailableError

if TYPE_CHECKING:
    import psycopg

PERMANENT_STATES = ("0A", "22", "23", "28", "3D", "3F", "42", "54", "P0")
"""The SQLSTATE classes for missing features, bad data, logins, names and privileges, limits, and `RAISE`."""
PERMANENT_CONNECTION_ERRORS = re.compile(
    r"authentication failed|no password supplied|pg_hba\.conf|does not exist|not permitted to log in|permission denied "
    r"for|no such (database|user)|unsupported startup parameter|unrecognized configuration parameter|invalid value for "
    r"parameter|invalid (\w+ value|integer value|port number|command-line argument)|bad value for|could not match "
    r"\d+|does not support SSL|certificate|private key|channel binding|authentication method|weak sslmode|service file"
    r"|definition of service",
    re.IGNORECASE,
)
"""The messages of libpq and of poolers, and the server's English ones. A failed connection has no SQLSTATE."""


def convert_error(error: psycopg.Error, login_state: str | None = None) -> UnavailableError:
    """Return `error` with the server's message, as a `RejectedError` if a retry would fail in the same way."""
    message = error.diag.message_primary or " ".join(str(error).split())
    if (state := error.sqlstate or login_state) is None:
        is_permanent = PERMANENT_CONNECTION_ERRORS.search(message) is not None
    else:
        is_permanent = state.startswith(PERMANENT_STATES)
    return (RejectedError if is_permanent else UnavailableError)(f"PostgreSQL: {message}")
