"""Track the leader lease: whether a quorum has acknowledged the leader's messages recently enough.

A node that the protocol considers leader may have been deposed without knowing it. Its leadership is confirmed until
the shortest election timeout after it *sent* a message that a quorum acknowledged, because none of those nodes had
given up on it when it was sent.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

NEVER = float("-inf")
MAX_SENT_MESSAGES = 4096
"""The maximum number of sent messages to remember. An acknowledgement of an older one confirms nothing."""


@dataclass
class AcknowledgementLog:
    """The acknowledgements received during one term. Times are in seconds on the monotonic clock."""

    me: int
    lasts: float
    is_quorum: Callable[[frozenset[int]], bool]
    _sent: dict[int, float] = field(default_factory=dict)
    _order: deque[int] = field(default_factory=deque)
    _answered: dict[int, float] = field(default_factory=dict)
    until: float = NEVER
    """When confirmed leadership expires unless more acknowledgements arrive."""

    def begin(self) -> None:
        """Start a new term, discarding all earlier acknowledgements."""
        self._sent.clear()
        self._order.clear()
        self._answered.clear()
        self.until = NEVER

    def record_sent(self, numbers: Iterable[int], at: float) -> None:
        for number in numbers:
            self._sent[number] = at
            self._order.append(number)
        while self._order and (len(self._order) > MAX_SENT_MESSAGES or self._sent[self._order[0]] < at - self.lasts):
            del self._sent[self._order.popleft()]

    def record_acknowledgement(self, by: int, number: int) -> None:
        """Record that process `by` has acknowledged message `number`."""
        at = self._sent.get(number)
        if at is None or at <= self._answered.get(by, NEVER):
            return
        self._answered[by] = at
        if at + self.lasts > self.until:
            self.until = max(self.until, self._latest() + self.lasts)

    def get_answered(self, by: int) -> float:
        """Return when the newest message that process `by` has acknowledged was sent."""
        return self._answered.get(by, NEVER)

    def confirm_alone(self, at: float) -> bool:
        """Extend confirmed leadership from `at` if this process is a quorum by itself, and return whether it is."""
        if not self.is_quorum(frozenset((self.me,))):
            return False
        self.until = max(self.until, at + self.lasts)
        return True

    def shift_back(self, seconds: float) -> None:
        """Move all recorded times back by `seconds`, for which the clock was stopped."""
        self._sent = {number: at - seconds for number, at in self._sent.items()}
        self._answered = {process: at - seconds for process, at in self._answered.items()}
        self.until -= seconds

    def _latest(self) -> float:
        """Return the latest time such that a quorum has acknowledged messages sent at that time or later."""
        ordered = sorted(self._answered.items(), key=lambda entry: entry[1], reverse=True)
        responders = {self.me}
        if self.is_quorum(frozenset(responders)):
            return ordered[0][1] if ordered else NEVER
        for process, at in ordered:
            responders.add(process)
            if self.is_quorum(frozenset(responders)):
                return at
        return NEVER
