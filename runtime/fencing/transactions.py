"""What the checks for SQLite and PostgreSQL share. Both run in the transaction of the write."""

import contextlib
import inspect
from collections.abc import Iterator
from typing import Final

TABLE: Final = "CREATE TABLE IF NOT EXISTS fences (resource text PRIMARY KEY, token bigint NOT NULL)"
"""The table definition, for both SQLite and PostgreSQL."""
NEWEST: Final = "SELECT token FROM fences WHERE resource = {0}"
IN_USE: Final = "Another fenced block is using this connection. Give each task its own."

_connections_in_use: set[int] = set()


@contextlib.contextmanager
def use_exclusively(connection: object) -> Iterator[None]:
    """Keep a second task from ending the transaction of the first."""
    if id(connection) in _connections_in_use:
        raise ValueError(IN_USE)
    _connections_in_use.add(id(connection))
    try:
        yield
    finally:
        _connections_in_use.remove(id(connection))


def require_kind(connection: object, name: str, *, is_async: bool) -> None:
    """Raise `TypeError` if `connection` needs the other form of the function `name`."""
    if not hasattr(connection, "commit"):
        raise TypeError(
            f"`{type(connection).__name__}` has no `commit` method. Pass a connection of sqlite3, aiosqlite, psycopg, "
            "psycopg2 or pg8000. Other drivers, such as asyncpg, can use the triggers of `oneleader fence postgres`."
        )
    if inspect.iscoroutinefunction(getattr(connection, "commit", None)) != is_async:
        form = f"with {name}(...)" if is_async else f"async with {name}_async(...)"
        raise TypeError(f"This connection is {'not ' if is_async else ''}asynchronous, so use `{form}`.")
