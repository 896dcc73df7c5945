"""Define the answers of `prove` and `recheck`, and their exit statuses."""

PROVED, VIOLATED, UNKNOWN = "proved", "violated", "unknown"
HOLDS, WRONG, NOT_CONFIRMED = "holds", "does not hold", "not confirmed"
EXIT_STATUS = {PROVED: 0, VIOLATED: 1, UNKNOWN: 3, HOLDS: 0, WRONG: 1, NOT_CONFIRMED: 3}
