"""Export the results of a sweep as JSON or CSV."""

import csv
import io
import math
from collections.abc import Sequence
from typing import Annotated, Any, Literal

import msgspec

from oneleader.given_values import convert_for_json
from oneleader.modelcheck.render.json_parts import (
    Count,
    GivenPart,
    Hash,
    Part,
    Positive,
    Seconds,
    Sizes,
    one_of,
    to_builtins,
    with_description,
)
from oneleader.sizing.trials.estimates import CONFIDENCE, Estimate
from oneleader.sizing.trials.measurements import COUNTED, FORCED, NONE_SEEN, Measurement
from oneleader.sizing.trials.probe import SweepParameters
from oneleader.sizing.trials.world import World
from oneleader.sizing.tune.report import format_advice
from oneleader.sizing.tune.validation import SLOWDOWN_FACTOR, Verdict
from oneleader.spec.protocol import Protocol

COLUMNS = (
    *("start_seconds", "spread_seconds", "heartbeat_seconds", "own", "on_front", "recommended", "stable"),
    *("failovers", "limited", "mean_seconds", "mean_low", "mean_high", "median_seconds", "median_low", "median_high"),
    *("p99_seconds", "p99_low", "p99_high", "split_rate", "split_low", "split_high"),
    *("rounds", "rounds_low", "rounds_high"),
    *("false_per_day", "false_low", "false_high", "false_how", "windows", "waited_seconds", "messages_per_second"),
    "lapses_per_day",
)


class EstimatePart(Part):
    """An estimate with its confidence interval. Null means unbounded: either no leader was elected within the time
    limit, or the sample is too small."""

    value: float | None
    low: float | None
    high: float | None


class PausesPart(Part):
    apart_seconds: Annotated[float, msgspec.Meta(gt=0, description="The mean time between pauses of one process.")]
    lasting: str


class WorldPart(Part):
    delay: Annotated[str, with_description("The distribution of one-way message latency.")]
    loss: Annotated[float, msgspec.Meta(ge=0, lt=1)]
    duplication: Annotated[float, msgspec.Meta(ge=0, lt=1)]
    in_order: Annotated[bool, with_description("Whether each link delivers messages in order.")]
    store: str
    pauses: PausesPart | None
    crash_is_seen: Annotated[
        bool, with_description("Whether a crash closes connections immediately. If not, peers detect it by a timeout.")
    ]
    given: GivenPart


class TimersPart(Part):
    election: str
    heartbeat: str | None
    reason: Annotated[str, with_description("How the timers were identified.")]


class FailoverPart(Part):
    trials: Positive
    limited: Annotated[
        Count,
        with_description("The number of trials that reached the time limit. Each counts as lasting until that limit."),
    ]
    mean_seconds: EstimatePart
    median_seconds: EstimatePart
    p99_seconds: EstimatePart
    split_rate: Annotated[EstimatePart, with_description("The fraction of failovers that needed more than one round.")]
    rounds: Annotated[
        EstimatePart,
        with_description(
            "The mean increase of the fencing token, which equals the number of rounds if every round has its "
            "own token."
        ),
    ]


class FalseElectionsPart(Part):
    per_day: EstimatePart
    how: Annotated[
        str,
        one_of(COUNTED, FORCED, NONE_SEEN),
        with_description(
            "Whether the rate was counted directly, estimated by importance sampling (`forced`), or not observed "
            "at all."
        ),
    ]
    windows: Count
    waited_seconds: Seconds
    counted: Annotated[Count, with_description("The number of spurious elections within `waited_seconds`.")]
    nothing_rare: Annotated[
        bool, with_description("Whether the environment has no rare events for importance sampling to amplify.")
    ]


class MeasuredPart(Part):
    start_seconds: Annotated[float, msgspec.Meta(gt=0)]
    spread_seconds: Seconds
    heartbeat_seconds: Annotated[float, msgspec.Meta(gt=0)] | None
    own: Annotated[bool, with_description("Whether these are the spec's default timers.")]
    stable: Annotated[
        bool, with_description("Whether leaders last long enough to be measured. If not, the figures are null.")
    ]
    failover: FailoverPart | None
    false_elections: FalseElectionsPart | None
    messages_per_second: Annotated[
        float | None, with_description("The message rate of the whole cluster with a healthy leader.")
    ]
    lease_lapses_per_day: Annotated[
        float,
        with_description(
            "The calculated rate at which the lease of a healthy leader lapses, which cancels its work. An acceptable "
            "setting keeps it within the same limit as the spurious elections."
        ),
    ]


class TunedFile(Part):
    """The output of `oneleader tune --json`. With exit status 2, the command prints only an error message to
    standard error."""

    format: Literal["oneleader-tune"]
    version: Literal[1]
    protocol: str
    spec_sha256: Hash
    sizes: Sizes
    world: WorldPart
    timers: TimersPart
    seed: int
    confidence: Annotated[float, with_description("The confidence level of all intervals.")]
    acceptable_false_elections_per_day: Annotated[float, msgspec.Meta(gt=0)]
    exit_status: Annotated[int, one_of(0, 3), with_description("3 if no setting is acceptable.")]
    settings: Annotated[
        list[MeasuredPart], msgspec.Meta(min_length=2, description="The first entry has the spec's default timers.")
    ]
    front: Annotated[
        list[Count],
        with_description(
            "The indices in `settings` of the Pareto front, fastest first. A setting is on the front if no "
            "other has both fewer interruptions of the leader and faster failover."
        ),
    ]
    recommended: Annotated[
        Count | None, with_description("An index in `settings`; null if no setting is acceptable with 95 % confidence.")
    ]
    measured_anew: Annotated[
        MeasuredPart | None, with_description("The recommended setting, measured again with new seeds.")
    ]
    times_slower: float | None
    in_a_slower_world: MeasuredPart | None
    with_another_down: MeasuredPart | None
    not_borne_out: Annotated[
        list[MeasuredPart],
        with_description("Settings that looked best at first, but were not acceptable when they were measured again."),
    ]
    in_words: list[str]


def to_json(
    protocol: Protocol,
    ground: SweepParameters,
    results: Sequence[Measurement],
    front: Sequence[Measurement],
    verdict: Verdict,
    allowed: float,
) -> dict[str, Any]:
    """Convert the results to plain values for `json.dumps`."""
    taken = verdict.choice.taken if verdict.again is not None else None
    roles = ground.roles
    return to_builtins(
        TunedFile(
            format="oneleader-tune",
            version=1,
            protocol=protocol.name,
            spec_sha256=protocol.source.sha256,
            sizes=dict(ground.sizes),
            world=convert_world(ground.world),
            timers=TimersPart(roles.election, roles.heartbeat, roles.reason),
            seed=ground.seed,
            confidence=CONFIDENCE,
            acceptable_false_elections_per_day=allowed,
            exit_status=verdict.exit_status,
            settings=[_convert_result(result) for result in results],
            front=[results.index(result) for result in front],
            recommended=results.index(taken) if taken is not None else None,
            measured_anew=convert_measurement(verdict.again),
            times_slower=SLOWDOWN_FACTOR if verdict.slower is not None else None,
            in_a_slower_world=convert_measurement(verdict.slower),
            with_another_down=convert_measurement(verdict.another_down),
            not_borne_out=[_convert_result(result) for result in verdict.dropped],
            in_words=[
                line.strip() for line in format_advice(ground, verdict, front, results[0], allowed, len(results))
            ],
        )
    )


def convert_world(world: World) -> WorldPart:
    pauses = world.pauses
    return WorldPart(
        delay=str(world.delay),
        loss=world.loss,
        duplication=world.duplication,
        in_order=world.in_order,
        store=str(world.store),
        pauses=PausesPart(pauses.apart, str(pauses.lasting)) if pauses is not None else None,
        crash_is_seen=world.seen,
        given=convert_for_json(world.given),
    )


def convert_measurement(result: Measurement | None) -> MeasuredPart | None:
    return None if result is None else _convert_result(result)


def _convert_result(result: Measurement) -> MeasuredPart:
    """Convert one setting's results. Unstable settings have no figures, and idle figures need an idle run."""
    setting, has_idle_run = result.setting, not result.is_unstable and bool(result.waited)
    return MeasuredPart(
        start_seconds=setting.start,
        spread_seconds=setting.spread,
        heartbeat_seconds=setting.heartbeat,
        own=setting.own,
        stable=not result.is_unstable,
        failover=None if result.is_unstable else _convert_failover(result),
        false_elections=_convert_spurious_elections(result) if has_idle_run else None,
        messages_per_second=finite_or_none(result.messages_per_second) if has_idle_run else None,
        lease_lapses_per_day=result.lapses_per_day,
    )


def _convert_failover(result: Measurement) -> FailoverPart:
    return FailoverPart(
        trials=len(result.sample.elections),
        limited=result.limited,
        mean_seconds=estimate_part(result.failover),
        median_seconds=estimate_part(result.median),
        p99_seconds=estimate_part(result.slow),
        split_rate=estimate_part(result.split),
        rounds=estimate_part(result.rounds),
    )


def _convert_spurious_elections(result: Measurement) -> FalseElectionsPart:
    return FalseElectionsPart(
        per_day=estimate_part(result.false_elections.per_day),
        how=result.false_elections.how,
        windows=result.windows,
        waited_seconds=result.waited,
        counted=result.counted,
        nothing_rare=result.sample.nothing_rare,
    )


def estimate_part(estimate: Estimate) -> EstimatePart:
    return EstimatePart(finite_or_none(estimate.value), finite_or_none(estimate.low), finite_or_none(estimate.high))


def finite_or_none(value: float) -> float | None:
    """Return None for a non-finite value, which JSON cannot represent."""
    return value if math.isfinite(value) else None


def to_csv(results: Sequence[Measurement], front: Sequence[Measurement], taken: Measurement | None) -> str:
    """Return CSV with one row per setting. Times are in seconds, and infinite values are empty."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(COLUMNS)
    for result in results:
        setting = result.setting
        row: list[Any] = [
            setting.start,
            setting.spread,
            setting.heartbeat,
            setting.own,
            result in front,
            result is taken,
        ]
        row.append(not result.is_unstable)
        if not result.is_unstable:
            row += [len(result.sample.elections), result.limited]
            for estimate in (
                result.failover,
                result.median,
                result.slow,
                result.split,
                result.rounds,
                result.false_elections.per_day,
            ):
                row += [finite_or_none(estimate.value), finite_or_none(estimate.low), finite_or_none(estimate.high)]
            row += [
                result.false_elections.how,
                result.windows,
                result.waited,
                finite_or_none(result.messages_per_second),
                result.lapses_per_day,
            ]
        writer.writerow([*row, *[None] * (len(COLUMNS) - len(row))])
    return text.getvalue()
