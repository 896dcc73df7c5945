"""Tell the errors of PostgreSQL that waiting can cure from those that it cannot.

The SQLSTATE decides. libpq's own errors have none, and poolers give one code to all failed logins. Those are recognized
by the fixed words with which they begin, so that the name of a role, a database or a host is never taken for a cause.
"""

import re
from typing import TYPE_CHECKING

from oneleader.runtime.coordination.service import AmbiguousRejectionError, RejectedError, UnavailableError

if TYPE_CHECKING:
    import psycopg

PERMANENT_STATES = ("0A", "22", "23", "28", "3D", "3F", "42", "54", "P0")
"""The SQLSTATE classes for missing features, bad data, logins, names and privileges, limits, and `RAISE`."""
POOLER_STATE = "08P01"
PERMANENT_CAUSES = (
    # The settings of libpq
    r'invalid ("?\w+"? value|integer value|port number|SSL protocol version range)|bad value for|could not match \d+',
    r"weak sslmode|(syntax error in )?service file|definition of service",
    # TLS and authentication in libpq
    r"server does not support SSL|SSL error: [\w/ ]*(certificate|unknown ca)|(root |server )?certificate ",
    r"could not (get|load|open|read|stat) [\w' ]*(certificate|private key)|private key file",
    r"server (did not|accepted) [\w ]*(certificate|channel binding)|channel binding|authentication method",
    r"fe_sendauth: no password supplied",
    # Poolers, and the server's English messages in case its SQLSTATE could not be found
    r'"?\w+"? authentication failed|no such (database|user)|unsupported startup parameter|SSL required',
    r'(no )?pg_hba\.conf|(role|database) ".*" (does not exist|is not permitted to log in)$|permission denied for',
    r"unrecognized configuration parameter|invalid (value for parameter|command-line argument)",
)
AMBIGUOUS_CAUSE = "bouncer config error"
"""PgBouncer also says this if its server goes away while it looks up a password."""
_PERMANENT_CAUSE = re.compile("|".join(PERMANENT_CAUSES), re.IGNORECASE)
_CONTEXT = re.compile(
    r"(connection (failed|is bad): )?"
    r'(connection to server (at|on socket) ".*?"( \([^)]*\))?(, port \d+)? failed: )?'
    r"((FATAL|ERROR): +)?(server login has been failing, cached error: )?"
)
"""What psycopg, libpq and PgBouncer put before the cause."""


def convert_error(error: psycopg.Error, login_state: str | None = None) -> UnavailableError:
    """Return `error` with the server's message, as a `RejectedError` if a retry would fail in the same way."""
    message = error.diag.message_primary or " ".join(str(error).split())
    if "server does not support SSL" in message:
        message += "; turn TLS on at the server, or add ?sslmode=prefer to the URL if the network is trusted"
    state = error.sqlstate or login_state
    if state is None or login_state == POOLER_STATE:
        causes = _list_causes(str(error))
        is_permanent = any(map(_PERMANENT_CAUSE.match, causes))
        if not is_permanent and any(cause.startswith(AMBIGUOUS_CAUSE) for cause in causes):
            return AmbiguousRejectionError(f"PostgreSQL: {message}")
    else:
        is_permanent = state.startswith(PERMANENT_STATES)
    return (RejectedError if is_permanent else UnavailableError)(f"PostgreSQL: {message}")


def _list_causes(message: str) -> list[str]:
    """Return why each attempt to connect failed. libpq may try both with and without TLS."""
    attempts = re.split(r"\n(?=connection to server )", message)
    return [_CONTEXT.sub("", attempt, count=1).partition("\n")[0] for attempt in attempts]
