"""Parse the options that describe the environment of a cluster."""

import os
from contextlib import suppress
from pathlib import Path

from oneleader.sizing.trials.distributions import (
    Distribution,
    DistributionError,
    Empirical,
    parse_distribution,
    read_round_trips,
    scale_distribution,
)
from oneleader.sizing.trials.world import Pauses
from oneleader.spec.protocol import Protocol

DEFAULT_LOSS_PROBABILITY = 0.001
"""The least probability of message loss for which timers are chosen, unless the user states one."""
DEFAULT_PAUSE_INTERVAL = "1 min"
DELAY_STEPS = 200


def parse_delays(round_trips: Path, where: str) -> Distribution:
    """Return the one-way delays for `--round-trips`, which names a file or else states the times themselves.

    Raises:
        DistributionError: The file is unreadable or invalid.
    """
    if not os.path.exists(round_trips):  # noqa: PTH110 - `Path.exists` raises an error for a very long name
        with suppress(DistributionError):
            return scale_distribution(parse_distribution(str(round_trips), where), 0.5)
        if round_trips.name[:1].isdecimal() and len(round_trips.parts) == 1:
            raise DistributionError(f"{where}: {round_trips}: no such file, and not a time with a unit, such as 40ms")
    return read_round_trips(round_trips, where)


def tabulate_delays(delay: Distribution, distance: float = 0.0) -> tuple[float, ...]:
    """Return equally likely one-way delays in milliseconds for the model checker, each longer by `distance` seconds."""
    parts = ((step + 0.5) / DELAY_STEPS for step in range(DELAY_STEPS))
    delays = tuple(round(1000 * (delay.quantile(part) + distance), 3) for part in parts)
    return delays[:1] if delays[0] == delays[-1] else delays


def parse_pauses(text: str, where: str) -> Pauses | None:
    """Parse `--pauses`, and raise `DistributionError` if it is invalid."""
    if text.strip() == "none":
        return None
    lasting, every, interval = text.partition(" every ")
    try:
        between = parse_distribution(interval if every else DEFAULT_PAUSE_INTERVAL, where).quantile(0.5)
        length = parse_distribution(lasting, where)
    except DistributionError as problem:
        raise DistributionError(f"{problem}. For pauses, write `200 ms` or `200 ms every 1 h`") from None
    if not between > 0:
        raise DistributionError(f"{where}: {text!r}: the time between pauses must be greater than 0")
    if not every and length.quantile(0.5) >= between:
        raise DistributionError(f"{where}: {text!r}: say how often so long a pause occurs, as in `{text} every 24 h`")
    return Pauses(between, length)


def get_measured_loss(delay: Distribution) -> float:
    return float(f"{delay.loss:.3g}") if isinstance(delay, Empirical) else 0.0


def choose_loss(protocol: Protocol, delay: Distribution, stated: float | None) -> float:
    """Return the probability of message loss for which timers are chosen."""
    if stated is not None:
        return stated
    return max(get_measured_loss(delay), DEFAULT_LOSS_PROBABILITY) if protocol.network.loss else 0.0
