"""A rate-limited log. A recurring event is written periodically, with a count of the suppressed occurrences."""

import json
import logging
import re
from collections.abc import Callable, Hashable


def quote_value(value: object) -> str:
    """Format the value of a `key=value` field, in double quotes if it is empty or has spaces, quotes or `=`."""
    text = str(value)
    return text if re.fullmatch(r'[^\s"=]+', text) else json.dumps(text, ensure_ascii=False)


class Notices:
    """Logs at most one notice per key every `every` seconds.

    Keys are kept forever, so there must be few of them, and they must never contain untrusted input. A notice has the
    form `event key=value ...`. The event and the values are also attributes of the log record.
    """

    def __init__(self, logger: logging.Logger, clock: Callable[[], float], every: float = 10.0) -> None:
        self._logger = logger
        self._clock = clock
        self._every = every
        self._logged_at: dict[Hashable, float] = {}
        self._suppressed: dict[Hashable, int] = {}

    def log(self, level: int, event: str, key: tuple[Hashable, ...] = (), **fields: object) -> None:
        """Log an event unless it is rate-limited. Field names must not clash with those of `logging.LogRecord`."""
        full_key = (event, *key)
        now = self._clock()
        if full_key in self._logged_at and now - self._logged_at[full_key] < self._every:
            self._suppressed[full_key] = self._suppressed.get(full_key, 0) + 1
            return
        self._logged_at[full_key] = now
        if suppressed := self._suppressed.pop(full_key, 0):
            fields["left_out"] = suppressed
        text = " ".join((event, *(f"{name}={quote_value(value)}" for name, value in fields.items())))
        self._logger.log(level, "%s", text, extra={"event": event, **fields})
