"""Building blocks for generated protocol code: steps, their effects, and range checks on values."""

from collections.abc import Iterable
from typing import NamedTuple


class Impossible(Exception):  # noqa: N818 (generated code uses this name)
    """A step reached a case that its protocol declares impossible. The step has had no effect."""


class Send[MessageT](NamedTuple):
    """An effect that sends a message to the process with number `to` of type `kind`."""

    kind: str
    to: int
    message: MessageT


class Reset(NamedTuple):
    """An effect that arms or re-arms a timer with a new random duration.

    The timer counts from now, or from the last reset of the timer `since`.
    """

    timer: str
    since: str | None = None


class Stop(NamedTuple):
    """An effect that disarms a timer."""

    timer: str


class Step[StateT, MessageT](NamedTuple):
    """The result of an event: the next state, and the effects to apply in order."""

    state: StateT
    effects: tuple[Send[MessageT] | Reset | Stop, ...]


class Turn[MessageT]:
    """A step in progress. Generated subclasses add the current values of the process's variables."""

    __slots__ = ("armed", "effects", "me")

    def __init__(self, me: int, armed: frozenset[str]) -> None:
        self.me = me
        self.armed = armed
        self.effects: list[Send[MessageT] | Reset | Stop] = []

    def send(self, kind: str, to: int | None, message: MessageT) -> None:
        """Send a message, or do nothing if `to` is None."""
        if to is not None:
            self.effects.append(Send(kind, to, message))

    def broadcast(self, kind: str, to: Iterable[int], message: MessageT) -> None:
        self.effects.extend(Send(kind, receiver, message) for receiver in sorted(to))

    def reset(self, timer: str, since: str | None = None) -> None:
        """Arm a timer. Raise `Impossible` if `since` names a timer that is not armed."""
        if since is not None and since not in self.armed:
            raise Impossible(f"cannot reset {timer} since {since}, because {since} is not armed")
        self.armed |= {timer}
        self.effects.append(Reset(timer, since))

    def stop(self, timer: str) -> None:
        self.armed -= {timer}
        self.effects.append(Stop(timer))


# Range checks for stored and sent values -----------------------------------------------------------------------------


def natural(value: int) -> int:
    """Return `value`, or raise `Impossible` if it is negative."""
    if value < 0:
        raise Impossible(f"{value} is not a natural number")
    return value


def within(value: int, low: int, high: int) -> int:
    """Return `value`, or raise `Impossible` if it is not in the inclusive range."""
    if not low <= value <= high:
        raise Impossible(f"{value} is not in {low}..{high}")
    return value


def optional_natural(value: int | None) -> int | None:
    """Check `value` as `natural` does, but allow None."""
    return None if value is None else natural(value)


def optional_within(value: int | None, low: int, high: int) -> int | None:
    """Check `value` as `within` does, but allow None."""
    return None if value is None else within(value, low, high)


def replaced[Item](entries: tuple[Item, ...], at: int, entry: Item) -> tuple[Item, ...]:
    """Return a copy of `entries` with `entry` at index `at`."""
    return (*entries[:at], entry, *entries[at + 1 :])
