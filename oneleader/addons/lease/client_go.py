"""Analyze the settings of client-go's leader election.

The times come from the formulas in `client_go_timing`. Each analysis also model-checks the split-brain verdict with
`client_go_renewal.elect`, or with `client_go_releases` for ReleaseOnCancel, and combines the two results:

- If they agree, the verdict is reported as model-checked.
- If only the formulas find split brain, it is reported as unconfirmed.
- If only the model checker finds it, and the formulas do too once the durations are rounded to the time step, the
  settings are reported as safe but not model-checked. Durations are rounded only for clock drift, for a drain time of
  zero, or if the exact time step would need too many states.
- If the model checker finds it and rounding does not explain that, split brain is reported with the counterexample.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count
from math import ceil, floor
from pathlib import Path

from oneleader.addons.lease import client_go_timing as timing
from oneleader.addons.lease.analysis import Analysis, TimeBound
from oneleader.addons.lease.checks import CheckResult, Query, load_spec, run_query
from oneleader.addons.lease.electors import CHANNEL_BOUND, Elector
from oneleader.addons.lease.settings import SECOND, Settings, SettingsError, format_duration
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED
from oneleader.modelcheck.search.safety.exploration import RemarkCallback
from oneleader.spec.builtin import list_builtin_specs

RENEWAL_SPEC = Path(__file__).with_name("client_go_renewal.elect")
MAX_SEARCH_COST = 150_000
"""Limits the estimate in `_choose_tick`. A search at this limit has about three million states."""


def validate(settings: Settings) -> None:
    """Raise SettingsError if client-go or the API server would reject the settings."""
    lease, renew, retry = map(format_duration, (settings.duration, settings.renew, settings.retry))
    if settings.duration <= settings.renew:
        raise SettingsError(
            f"client-go rejects these settings: the lease duration ({lease}) must be greater than the renew "
            f"deadline ({renew})"
        )
    if settings.renew <= timing.JITTER_FACTOR * settings.retry:
        raise SettingsError(
            f"client-go rejects these settings: the renew deadline ({renew}) must be greater than 1.2 times the "
            f"retry period ({retry})"
        )
    if settings.duration < SECOND:
        raise SettingsError(
            f"client-go truncates a lease duration of {lease} to 0 s, which the API server rejects; use at least 1 s"
        )


def _describe(settings: Settings) -> str:
    lease, renew, retry = map(format_duration, (settings.duration, settings.renew, settings.retry))
    release = ", ReleaseOnCancel" if settings.release_on_cancel else ""
    return f"lease {lease}, renew deadline {renew}, retry period {retry}{release}"


def _list_conditions(settings: Settings) -> list[str]:
    timeout = format_duration(floor(timing.compute_request_timeout(settings)))
    return [
        *([] if settings.release_on_cancel else ["ReleaseOnCancel is off (--release-on-cancel)"]),
        f"a request times out after {timeout}, as in the Kubernetes components",
        "all replicas have these settings and different identities",
        "nothing else modifies the Lease, and coordinated leader election is off",
    ]


KUBERNETES = Elector(
    name="kubernetes",
    library="client-go",
    server_label="the API server",
    defaults=Settings(15_000, 10_000, 2_000, 1_000, 1_000),
    option="--duration",
    describe=_describe,
    adjustment="client-go truncates the lease to whole seconds",
    list_conditions=_list_conditions,
)


def analyze_client_go(
    settings: Settings, on_remark: RemarkCallback | None = None, run: RunContext = DEFAULT_RUN
) -> Analysis:
    """Compute the worst-case times, and model-check the split-brain verdict.

    Raises:
        SettingsError: client-go would reject the settings.
        UndecidedError: The search stopped early.
    """
    validate(settings)
    effective = replace(settings, duration=timing.truncate_lease(settings.duration))
    query = make_query(settings, _choose_tick(effective))
    spec = list_builtin_specs()["client_go_releases"] if settings.release_on_cancel else RENEWAL_SPEC
    result = run_query(load_spec(spec), settings, query, on_remark, run.limit_optimization(QUICKLY_COMPILED))

    failover = timing.compute_failover(settings)
    fatal_stall = timing.compute_fatal_stall(settings)
    analysis = Analysis(
        settings=settings,
        effective_duration=effective.duration,
        split_brain=timing.compute_overlap(settings) >= 0,
        trace=None,
        overlap=None,
        safe_duration=None,
        unsafe_pause=None,
        failover=None if failover is None else TimeBound(ceil(failover)),
        tolerated_stall=(ceil(fatal_stall / effective.tick) - 1) * effective.tick if fatal_stall > 0 else None,
        method="durations calculated from client-go's algorithm",
        failover_note=_explain_timeout(settings) if failover is None else None,
    )
    return _add_verdict(analysis, query, result)


def _add_verdict(analysis: Analysis, query: Query, result: CheckResult) -> Analysis:
    """Combine the formulas with the model check. The verdict is safe only if neither of them contradicts it."""
    settings = analysis.settings
    worst = timing.WorstCase.from_settings(settings)
    overlap = timing.compute_overlap(settings)
    step = format_duration(query.tick)
    processes = (
        "2 clients, at most 3 writes to the Lease"
        if settings.release_on_cancel
        else "1 leader, 1 standby, at most 4 distinct renewal timestamps"
    )
    scope = f"within these bounds: {processes}, {CHANNEL_BOUND}, and time steps of {step}"
    check = f"verdict model-checked {scope}"
    if overlap >= 0:
        if result.holds:
            check = f"verdict NOT confirmed: the model checker found no counterexample {scope}"
        analysis = replace(
            analysis,
            trace=result.trace,
            overlap=TimeBound(ceil(overlap)),
            needs_late_renewal=worst.stop_after_partition < worst.lease and not settings.release_on_cancel,
            split_brain_notes=tuple(_explain_split_brain(settings, worst)),
        )
        if not settings.release_on_cancel:
            seconds = floor(worst.latest_stop / timing.shrink(settings, SECOND)) + 1
            analysis = replace(analysis, safe_duration=seconds * SECOND)
    elif result.holds or timing.WorstCase.from_settings(settings, query.tick).margin <= 0:
        if not result.holds:
            check = (
                f"verdict NOT model-checked: rounding to time steps of {step} uses up the margin, so the model "
                "checker finds split brain, as the formula does with the rounded durations"
            )
        failure = format_duration(timing.compute_latest_failure(settings))
        analysis = replace(
            analysis,
            unsafe_pause=max(1, floor(-overlap)),
            method=f"{analysis.method}, assuming that an unanswered request fails within {failure}",
        )
    else:
        check = f"counterexample found by the model checker {scope}"
        note = "the formulas miss this run, so its length and a safe lease are unknown; please report this as a bug"
        analysis = replace(analysis, split_brain=True, trace=result.trace, split_brain_notes=(note,))
    return replace(analysis, method=f"{analysis.method}; {check}")


def make_query(settings: Settings, tick: int) -> Query:
    """Return the query that looks for split brain."""
    timers = {
        "lease": f"{timing.truncate_lease(settings.duration)} ms",
        "deadline": f"{settings.renew} ms",
        "between": f"{settings.retry} ms",
        "shutdown": f"{settings.drain} ms",
    }
    if settings.release_on_cancel:
        timers |= {"again": f"{settings.retry} ms", "release": f"{settings.renew} ms"}
        return Query("one_works", "2 clients, 1 api_server, version <= 3, channel <= 1", tick, timers)
    timers |= {
        "failure": f"1 ms .. {timing.compute_latest_failure(settings)} ms",
        "backoff": f"{timing.choose_backoff(settings)} ms",
    }
    return Query("one_works", "1 client, 1 standby, 1 api_server, renew_time <= 3, channel <= 1", tick, timers)


def _choose_tick(settings: Settings) -> int:
    """Return the exact time step if the search is small enough, or else the smallest round one for which it is."""
    horizon = max(ceil(timing.WorstCase.from_settings(settings).latest_stop), settings.duration)
    round_ticks = (digit * 10**power for power in count() for digit in (1, 2, 5))
    tick = settings.tick
    # Below 100 ms, the position within the wall-clock second multiplies the states noticeably.
    while (horizon / tick) ** 2 * (ceil(settings.delay / tick) + 1) * max(1, 100 / tick) > MAX_SEARCH_COST:
        tick = max(tick, next(round_ticks))
    return tick


def _explain_split_brain(settings: Settings, worst: timing.WorstCase) -> Iterator[str]:
    if settings.release_on_cancel:
        yield "cause: the lease is released before the work has stopped, so a longer lease does not help"
        yield "turn off ReleaseOnCancel: after a failed renewal, client-go releases before it tells the work to stop"
    elif worst.stop_after_partition < worst.lease and worst.stop_after_late_renewal < worst.lease:
        yield "cause: an acquisition succeeds late (after a lost reply) and the new leader is then cut off"
        yield "an established leader that is cut off stops in time"
    elif worst.stop_after_partition < worst.lease:
        yield "cause: the leader is cut off after a renewal that standbys miss, as it repeats the last timestamp"
        yield "an established leader stops in time, unless it learns late of a renewal (one lost reply is enough)"
    else:
        yield "cause: a leader that is cut off can still be active when its lease expires"
        if settings.retry < SECOND:
            yield "standbys notice only the first renewal in each wall-clock second"


def _explain_timeout(settings: Settings) -> str:
    round_trip = 2 * settings.delay
    timeout = floor(timing.compute_request_timeout(settings))
    return (
        f"a round trip can take {format_duration(round_trip)}, and Kubernetes components time out after "
        f"{format_duration(timeout)}; pass a lower --api-delay if your API server is faster"
    )
