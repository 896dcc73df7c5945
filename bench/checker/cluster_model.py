"""A cost model that predicts the CPU time of a search with several workers from that of one."""

import math

import msgspec

from oneleader.modelcheck.sharded.worker import BATCH_BYTES, MAX_BATCHES_PER_SECOND, ROUND_SECONDS


class Costs(msgspec.Struct, frozen=True):
    """The CPU seconds that a transfer between two workers costs.

    `byte` and `batch` are per byte and per batch, summed over all processes. `batch_of_leader` is the coordinator's
    share of `batch`. `call` is the cost of a remote call without data.
    """

    byte: float
    batch: float
    batch_of_leader: float
    call: float


class Shape(msgspec.Struct, frozen=True):
    """The dimensions of a search, and the CPU seconds that one worker needs for it."""

    levels: tuple[int, ...]
    steps: int
    state_bytes: int
    seconds: float


def predict_bytes_sent(of: Shape, workers: int) -> float:
    """Return the bytes sent: each successor goes to its owner, usually a remote one, and each state is copied once."""
    return (of.steps * (1 - 1 / workers) + (sum(of.levels) if workers > 1 else 0)) * of.state_bytes


def _count_transfers(workers: int, seconds: float, sent: float) -> tuple[int, int]:
    """Return the numbers of batches and calls for a level with the given duration and traffic.

    After its rounds, each worker gets four more calls: an empty round, the end of the level, handing over its new
    states, and storing those of another worker.
    """
    if workers == 1:
        return 0, 0  # the measured time already includes its calls
    rounds = max(seconds / max(ROUND_SECONDS, workers**2 / MAX_BATCHES_PER_SECOND), sent / workers**2 / BATCH_BYTES)
    return (math.ceil(rounds) * (workers - 1) + 1) * workers, (math.ceil(rounds) + 4) * workers


def predict_cpu_seconds(of: Shape, costs: Costs, workers: int) -> float:
    """Predict the total CPU seconds of `workers` single-threaded workers."""
    shares = [size / sum(of.levels) for size in of.levels]
    sent = predict_bytes_sent(of, workers)
    levels = [_count_transfers(workers, share * of.seconds / workers, share * sent) for share in shares]
    return of.seconds + sent * costs.byte + sum(batches * costs.batch + calls * costs.call for batches, calls in levels)
