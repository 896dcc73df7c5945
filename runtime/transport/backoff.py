"""Exponential backoff with jitter, for redialling a peer."""

from random import Random


def delay(attempt: int, shortest: float, longest: float, random: Random) -> float:
    """Return the seconds to wait after `attempt` failed attempts.

    The limit doubles with each attempt, up to `longest`. The delay is random between half and all of it, so that nodes
    that were disconnected together do not all retry at once.
    """
    limit = min(longest, shortest * 2.0 ** min(attempt, 64))
    return limit * random.uniform(0.5, 1.0)
