"""Describe how fast a deployment is. Only the runs with realistic timing depend on that."""

from oneleader.spec.immutable import immutable

CLEANUP, CLOCK_DRIFT = 100.0, 0.01
"""The defaults of a generated node, which the model checker cannot import."""


@immutable
class Pace:
    """The delays and the settings of a cluster whose spec is not `timed`. Times are in milliseconds.

    Attributes:
        delays: Equally likely one-way delays in ascending order. Without any, messages are quick.
        timers: The name, the shortest and the longest duration of each timer that differs from the spec's.
        cleanup: How long a leader may still act after its lease, or None if a new leader waits for no lease.
    """

    delays: tuple[float, ...] = ()
    timers: tuple[tuple[str, int, int], ...] = ()
    cleanup: float | None = CLEANUP
    drift: float = CLOCK_DRIFT

    @property
    def round_trip(self) -> float:
        """The typical time of a round trip, or 0 if messages are quick."""
        return 2 * self.delays[len(self.delays) // 2] if self.delays else 0.0

    def get_duration(self, timer: str, declared: tuple[int, int]) -> tuple[int, int]:
        return next(((low, high) for name, low, high in self.timers if name == timer), declared)

    def compute_promise(self, lease: float) -> float | None:
        """Return for how long a node that has granted a lease refuses other leaders."""
        return None if self.cleanup is None else (lease + self.cleanup) * (1 + self.drift) / (1 - self.drift)

    def describe_round_trip(self) -> str:
        """Format the stated round trip, with its range if it varies."""
        shortest, longest = (f"{2 * self.delays[index]:.4g} ms" for index in (0, -1))
        return shortest if shortest == longest else f"{shortest} to {longest}"

    def describe_timers(self) -> str:
        return "timers have the configured durations" if self.timers else "timers keep their durations"

    def describe(self) -> str:
        """Return the premise of a run."""
        messages = f"a round trip takes {self.describe_round_trip()}" if self.delays else "messages are quick"
        return f"{self.describe_timers()} and {messages}"
