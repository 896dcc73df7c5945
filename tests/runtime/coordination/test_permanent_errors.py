"""Whether an error is permanent does not depend on the names that its message quotes."""

import psycopg
import pytest

from oneleader.runtime.coordination.drivers.postgresql_errors import POOLER_STATE, convert_error
from oneleader.runtime.coordination.drivers.redis_server import _classify
from oneleader.runtime.coordination.drivers.redis_wire import RedisReplyError
from oneleader.runtime.coordination.service import RejectedError

FAILED = 'connection failed: connection to server at "{name}" (127.0.0.1), port 5432 failed: '
NAMES = ["app", "certificate-db", "authentication failed", "timeout", "OOM"]


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize(
    ("message", "state", "is_permanent"),
    [
        ("failed to resolve host '{name}': [Errno -3] Temporary failure in name resolution", None, False),
        (FAILED + "Connection refused\n\tIs the server running on that host?", None, False),
        ('connection is bad: connection to server on socket "/{name}/.s.PGSQL.5432" failed: No such file', None, False),
        (FAILED + 'FATAL:  too many connections for role "{name}"', None, False),
        (FAILED + 'FATAL:  database "{name}" is disabled', POOLER_STATE, False),
        (FAILED + "SSL error: unexpected eof while reading", None, False),
        (FAILED + "FATAL:  no such database: {name}", POOLER_STATE, True),
        (FAILED + "FATAL:  bouncer config error", POOLER_STATE, True),
        (FAILED + "FATAL:  SASL authentication failed", POOLER_STATE, True),
        (FAILED + 'FATAL:  role "{name}" does not exist', None, True),
        (FAILED + "fe_sendauth: no password supplied", None, True),
        (FAILED + "SSL error: certificate verify failed", None, True),
        (FAILED + "SSL error: tlsv1 alert unknown ca", None, True),
        (FAILED + "server does not support SSL, but SSL was required", None, True),
        ('connection is bad: definition of service "{name}" not found', None, True),
    ],
)
def test_postgresql_connection_error(message: str, state: str | None, is_permanent: bool, name: str) -> None:
    error = convert_error(psycopg.OperationalError(message.format(name=name)), state)
    assert isinstance(error, RejectedError) == is_permanent


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize(
    ("reply", "is_permanent"),
    [
        ("NOPERM User {name} has no permissions to run the 'eval' command", True),
        ("ERR ACL failure in script: User {name} has no permissions to access the '{name}' key", True),
        ("ERR Error running script (call to f_5e): @user_script:9: @user_script: 9: -OOM command not allowed", False),
        ("ERR max number of clients reached", False),
        ("ERR Proxy timeout", False),
        ("READONLY You can't write against a read only replica.", False),
    ],
)
def test_redis_reply(reply: str, is_permanent: bool, name: str) -> None:
    assert isinstance(_classify(RedisReplyError(reply.format(name=name))), RejectedError) == is_permanent
