"""Worst-case times of client-go's leader election, derived from tools/leaderelection in its source.

Each function returns true time in milliseconds, with clock drift taken in the unfavorable direction. The tests compare
these formulas with the model checker, and the split-brain bound with a real kube-controller-manager.
"""

from fractions import Fraction
from math import ceil, floor

from oneleader.addons.lease.settings import SECOND, Settings
from oneleader.spec.immutable import immutable

JITTER_FACTOR = Fraction(6, 5)
"""A standby waits between 1 and 1 + JITTER_FACTOR retry periods after each attempt."""


def truncate_lease(duration: int) -> int:
    """Return the lease that standbys wait for: the Lease object stores whole seconds."""
    return duration // SECOND * SECOND


def stretch(settings: Settings, length: int | Fraction) -> Fraction:
    """Return the true time that a timer takes on the slowest clock."""
    return length / (1 - _drift(settings))


def shrink(settings: Settings, length: int | Fraction) -> Fraction:
    """Return the true time that a timer takes on the fastest clock."""
    return length / (1 + _drift(settings))


def _drift(settings: Settings) -> Fraction:
    return Fraction(*settings.drift) if settings.drift else Fraction(0)


def compute_request_timeout(settings: Settings) -> Fraction:
    """Return the request timeout that `resourcelock.NewFromKubeconfig` sets, on the local clock."""
    return max(Fraction(settings.renew, 2), Fraction(SECOND))


def compute_latest_failure(settings: Settings) -> int:
    """Return the time within which a request is assumed to fail: its timeout, or a round trip if that is longer."""
    return max(ceil(compute_request_timeout(settings)), 2 * settings.delay)


def choose_backoff(settings: Settings) -> int:
    """Return the worst wait between two attempts to acquire the Lease.

    All that matters is whether both can start in one wall-clock second. A RetryPeriod of exactly one second rules that
    out, but the model checker would allow it as a tie, so the wait is then a longer one within the jitter.
    """
    return settings.retry if settings.retry < SECOND else 2 * settings.retry


@immutable
class WorstCase:
    """The true length of each interval that split brain depends on, counted from the last visible change of the Lease.

    `lease` and `backoff` are as short as drift allows, and the others as long.
    """

    lease: Fraction
    backoff: Fraction
    second: Fraction
    retry: Fraction
    renew: Fraction
    failure: Fraction
    drain: Fraction
    delay: Fraction

    @classmethod
    def from_settings(cls, settings: Settings, tick: int | None = None) -> WorstCase:
        """With `tick`, round each interval outwards to a multiple of it, as the model checker does.

        The model checker also lets a timer of length zero take one tick.
        """
        short = [shrink(settings, length) for length in (truncate_lease(settings.duration), choose_backoff(settings))]
        timers = (SECOND, settings.retry, settings.renew, compute_latest_failure(settings), settings.drain)
        long = [*(stretch(settings, length) for length in timers), Fraction(settings.delay)]
        if tick is not None:
            short = [Fraction(floor(length / tick) * tick) for length in short]
            long = [Fraction(max(1, ceil(length / tick)) * tick) for length in long]
        return cls(*short, *long)

    @property
    def final_round(self) -> Fraction:
        """The time from the leader's last successful renewal until its work has stopped."""
        return self.retry + self.renew + self.drain

    @property
    def stop_after_late_renewal(self) -> Fraction:
        """When the work stops after a renewal that no standby notices.

        A round that starts in the same wall-clock second as the last change writes an equal record. It can succeed as
        late as RenewDeadline after its start, because retried requests reuse the timestamp. A RetryPeriod of a second
        or more does not prevent this: the first round starts as soon as the acquisition succeeds.
        """
        return self.second + self.renew + self.final_round

    @property
    def stop_after_late_acquisition(self) -> Fraction:
        """When the work stops after an acquisition that no standby notices.

        An attempt has no deadline. If the client has seen its own record, it first updates the Lease without reading
        it. When that request fails, it reads and updates again with the same timestamp. The first round then fails.
        """
        attempt_start = self.second if self.backoff <= self.second else 0
        return attempt_start + self.failure + 4 * self.delay + self.renew + self.drain

    @property
    def stop_after_partition(self) -> Fraction:
        """When the work of an established leader stops if its requests all succeed until it is cut off."""
        if self.retry >= self.second:
            return self.delay + self.final_round
        return self.second + 2 * self.delay + self.final_round

    @property
    def latest_stop(self) -> Fraction:
        return max(self.stop_after_late_renewal, self.stop_after_late_acquisition)

    @property
    def margin(self) -> Fraction:
        """The time from the end of the work until a standby can lead. Split brain is ruled out if it is positive."""
        return self.lease - self.latest_stop


def compute_overlap(settings: Settings) -> Fraction:
    """Return how long two leaders can be active at once. A negative value is the safety margin."""
    worst = WorstCase.from_settings(settings)
    # Once the successor has written, the old leader can only receive a reply that is already in flight.
    after_takeover = worst.delay + worst.final_round
    if not settings.release_on_cancel:
        return max(
            min(worst.stop_after_late_renewal - worst.lease, after_takeover),
            min(worst.stop_after_late_acquisition - worst.lease, worst.renew + worst.drain),
        )
    # After a failed renewal, the leader task is cancelled only when the release returns. If its reply is lost,
    # that takes another RenewDeadline.
    if worst.latest_stop - worst.drain + worst.renew < worst.lease:
        return worst.renew + worst.drain
    # A release this late also clears the Lease of the successor, which then overlaps with a third replica.
    return after_takeover + worst.renew


def compute_failover(settings: Settings) -> Fraction | None:
    """Return the longest time from the leader's crash until a standby leads; None if every request can time out."""
    if 2 * settings.delay >= shrink(settings, compute_request_timeout(settings)):
        return None
    wait = stretch(settings, (1 + JITTER_FACTOR) * settings.retry)
    round_trip = 2 * settings.delay
    # The leader's last write lands just after the standby's read, whose update then conflicts. It waits and reads.
    last_change_seen = 2 * round_trip + wait + round_trip
    # An attempt starts just before the lease expires, so only the next one reads and updates.
    takeover = round_trip + wait + 2 * round_trip
    return last_change_seen + stretch(settings, truncate_lease(settings.duration)) + takeover


def compute_fatal_stall(settings: Settings) -> Fraction:
    """Return the shortest API server stall that can depose the leader. Zero or less means that none is needed."""
    deadline, timeout = shrink(settings, settings.renew), shrink(settings, compute_request_timeout(settings))
    round_trip = 2 * settings.delay
    if settings.retry >= truncate_lease(settings.duration):
        # The leader considers its own lease expired, so it reads before each update.
        return min(deadline - 2 * round_trip, timeout - round_trip)
    if timeout + 2 * round_trip < deadline:
        # After the update times out, there is still time for a read and a second update.
        return deadline - 2 * round_trip
    return min(deadline, timeout) - round_trip
