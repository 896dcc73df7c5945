"""The oldest SQLite library that the runtime supports."""

import sqlite3
from typing import Final

MIN_SQLITE_VERSION: Final = (3, 13, 0)
"""The oldest version tested. Versions before 3.12 silently take `PRAGMA synchronous = EXTRA` for a weaker setting."""


class UnsupportedSQLiteError(sqlite3.NotSupportedError):
    """Python is linked against a SQLite library that is too old."""


def require_supported_sqlite() -> None:
    """Raise UnsupportedSQLiteError if the SQLite library is too old to store data durably."""
    if sqlite3.sqlite_version_info < MIN_SQLITE_VERSION:
        found, needed = (".".join(map(str, version)) for version in (sqlite3.sqlite_version_info, MIN_SQLITE_VERSION))
        raise UnsupportedSQLiteError(
            f"this Python uses SQLite {found}, but {needed} or later is required. Upgrade the system's SQLite library, "
            "or use a Python build that includes a newer one."
        )
