"""The simulated deployment environment: message latency and loss, disk write latency, and process pauses."""

import math
from dataclasses import replace

from oneleader.runtime.configuration.given import GivenValues
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import LeaseSettings
from oneleader.sizing.trials.distributions import Constant, Distribution, Uniform, scale_distribution
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

SOME_DELAY = Uniform(0.0005, 0.001)
NONE = Constant(0.0)


@immutable
class Pauses:
    """Process pauses, as from garbage collection or VM migration.

    Each process pauses at Poisson-distributed moments, on average `apart` seconds apart. `lasting` is the length.
    """

    apart: float
    lasting: Distribution


@immutable
class World:
    """The environment of a cluster. Times are in seconds. `loss` and `duplication` are per-message probabilities."""

    delay: Distribution = SOME_DELAY
    """The one-way latency, sampled independently for each message."""
    loss: float = 0.0
    duplication: float = 0.0
    store: Distribution = NONE
    """The disk write latency of a step that changes durable state. The step's messages are sent after the write."""
    pauses: Pauses | None = None
    in_order: bool = False
    """Whether each link delivers messages in order."""
    seen: bool = False
    """Whether peers notice a crash at once through broken connections, as when a process is killed on a live host.

    Otherwise a crash is a lost host or network, which only a timeout reveals.
    """
    asks: float = 0.05
    """The mean time between an application's requests for leadership, in protocols that have such requests."""
    distances: tuple[tuple[float, ...], ...] = ()
    """The one-way latency that is added between two processes, indexed by their numbers. It is empty for one site."""
    lease: LeaseSettings | None = None
    """The settings of the lease layer, for which a new leader has to wait. None measures the spec's election alone."""
    given: GivenValues | None = None
    """The values of the spec's `given` constants, if it has any."""

    def get_distance(self, sender: Name, receiver: Name) -> float:
        return self.distances[sender.number][receiver.number] if self.distances and sender != receiver else 0.0

    def delay_of(self, number: float) -> float:
        """Map a uniform number in [0, 1] to a delay. Smaller numbers give longer delays, and below `loss`, infinity."""
        if number < self.loss:
            return math.inf
        return self.delay.quantile(1 - (number - self.loss) / (1 - self.loss))

    def slow_down(self, factor: float) -> World:
        """Return the environment with all latencies and pause lengths multiplied by `factor`."""
        pauses = self.pauses
        return replace(
            self,
            delay=scale_distribution(self.delay, factor),
            store=scale_distribution(self.store, factor),
            distances=tuple(tuple(factor * seconds for seconds in row) for row in self.distances),
            pauses=Pauses(pauses.apart, scale_distribution(pauses.lasting, factor)) if pauses is not None else None,
        )


def choose_default_lease(protocol: Protocol) -> LeaseSettings | None:
    """Return the settings of the lease layer on a node that is deployed without configuration, if it has that layer."""
    return None if protocol.leader is None or protocol.leader.confirmed_by is None else LeaseSettings()
