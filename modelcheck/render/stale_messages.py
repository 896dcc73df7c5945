"""Say that a counterexample needs a message that a real restart would have discarded, and name the remedy."""

from collections.abc import Iterator

from oneleader.modelcheck.traces.stale_messages import find_stale_message
from oneleader.modelcheck.traces.trace import Trace


def warn_of_stale_message(trace: Trace | None) -> Iterator[str]:
    """Yield a warning if a process in a counterexample handles a message from before its restart."""
    if trace is None or trace.violation is None or (stale := find_stale_message(trace)) is None:
        return
    origin = "answers a request from" if stale.is_reply else "was sent"
    yield (
        f"In step {stale.delivery}, {stale.packet.receiver} handles the message `{stale.packet.message}`, which "
        f"{origin} before its restart in step {stale.restart}. If a restart closes your connections, as with TCP or "
        'HTTP, number the requests: see "Match each reply to its request" in the manual.'
    )
