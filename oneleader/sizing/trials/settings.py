"""Define a timer setting and the grid of settings that a sweep tries."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product

from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.timer_roles import Roles
from oneleader.sizing.trials.trials import LATENCY_QUANTILE
from oneleader.sizing.trials.world import World

DEFAULT_START_COUNT = 6
SPREADS = (0.25, 0.5, 1.0)
"""The default widths of the timeout range, as fractions of the minimum timeout."""
HEARTBEATS = (2 / 5, 1 / 3, 1 / 5, 1 / 10)
"""The default heartbeat periods, as fractions of the minimum timeout.

All stay below one half after rounding, because a node warns about a longer heartbeat.
"""
SHORTEST, LONGEST = 5, 80
"""The range of the minimum timeout, in broadcast times."""
PAUSE_MARGIN_FACTOR = 3
"""The largest minimum timeout is at least this multiple of the 99.9th percentile of pause lengths."""


@dataclass(frozen=True, order=True)
class Setting:
    """An election timeout between `start` and `start + spread`, and an optional heartbeat period, in seconds.

    `own` marks the spec's default setting.
    """

    start: float
    spread: float
    heartbeat: float | None
    own: bool = False

    def timers(self, roles: Roles) -> dict[str, tuple[float, float]]:
        durations = {roles.election: (self.start, self.start + self.spread)}
        if roles.heartbeat is not None and self.heartbeat is not None:
            durations[roles.heartbeat] = (self.heartbeat, self.heartbeat)
        return durations

    def __str__(self) -> str:
        election = format_seconds(self.start) + (
            f" .. {format_seconds(self.start + self.spread)}" if self.spread else ""
        )
        return election + (f", heartbeat {format_seconds(self.heartbeat)}" if self.heartbeat is not None else "")


def broadcast_time(world: World) -> float:
    """Estimate the seconds of a broadcast round trip with a disk write on each side, from p99 latencies."""
    distance = max(map(max, world.distances), default=0.0)
    return 2 * (distance + world.delay.quantile(LATENCY_QUANTILE)) + 2 * world.store.quantile(LATENCY_QUANTILE)


def list_settings(
    world: World,
    own: Setting,
    starts: Sequence[float] | None,
    spreads: Sequence[float] | None,
    heartbeats: Sequence[float] | None,
    *,
    one_elector: bool,
) -> tuple[Setting, ...]:
    """Return all settings to try, starting with the spec's default.

    By default, the minimum timeouts are derived from the broadcast time and the pause lengths, and spreads and
    heartbeats from the minimum timeout. Heartbeats that are not shorter than the minimum timeout are skipped. With
    `one_elector`, only one process has the election timer, so the default spread is zero.
    """
    settings = []
    for start in starts or default_starts(world, own):
        widths: Sequence[float] = (
            spreads if spreads is not None else [round_significant(start * part) for part in SPREADS]
        )
        if one_elector and spreads is None:
            widths = [0.0]
        beats: Sequence[float | None] = [None]
        if own.heartbeat is not None:
            beats = heartbeats if heartbeats is not None else [round_significant(start * part) for part in HEARTBEATS]
        settings += [
            Setting(start, spread, beat) for spread, beat in product(widths, beats) if beat is None or beat < start
        ]
    return (
        own,
        *(setting for setting in dict.fromkeys(settings) if _get_durations(setting) != _get_durations(own)),
    )


def _get_durations(setting: Setting) -> tuple[float, float, float | None]:
    return setting.start, round(setting.spread, 12), setting.heartbeat


def default_starts(world: World, own: Setting) -> list[float]:
    """Return `DEFAULT_START_COUNT` minimum timeouts in geometric progression."""
    broadcast = max(broadcast_time(world), own.start / 1000)
    paused = world.pauses.lasting.quantile(0.999) if world.pauses is not None else 0.0
    shortest = SHORTEST * broadcast
    longest = max(LONGEST * broadcast, PAUSE_MARGIN_FACTOR * paused)
    ratio = (longest / shortest) ** (1 / (DEFAULT_START_COUNT - 1))
    return [round_significant(shortest * ratio**step) for step in range(DEFAULT_START_COUNT)]


def round_significant(seconds: float) -> float:
    """Round to two significant digits."""
    places = 1 - math.floor(math.log10(seconds))
    return round(seconds, places)
