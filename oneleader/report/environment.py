"""Turn the deployment that the author describes into the inputs of the checks, and its figures into a section."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from oneleader.modelcheck.semantics.pace import Pace
from oneleader.report.model import Environment, EnvironmentSection, Fact, FigureRow, Statement, state
from oneleader.report.phrases import convert_to_ms, format_percent
from oneleader.report.subject import Subject
from oneleader.runtime.configuration.durations import format_duration_range, parse_duration_range

# The comparison is slow to import, and most reports have none.
if TYPE_CHECKING:
    from oneleader.sizing.compare.columns import Column
    from oneleader.sizing.compare.result import Comparison
    from oneleader.sizing.trials.distributions import Distribution
    from oneleader.sizing.trials.world import World


def build_worlds(subject: Subject) -> tuple[World, World]:
    """Return the environments of `compare`, with the lease of the author's configuration. Raises InputError."""
    from oneleader.api import comparing
    from oneleader.runtime.simulation.cluster import LeaseSettings
    from oneleader.sizing.trials.distributions import Empirical

    stated = subject.environment or Environment()
    delays: Distribution | None = None
    if stated.measured_ms:
        delays = Empirical(tuple(sorted(time / 2000 for time in stated.measured_ms)), "a file", stated.measured_loss)
    elif stated.round_trips is not None:
        delays = comparing.parse_round_trip(stated.round_trips)
    trials, tuning = comparing.build_worlds(
        subject.protocol, stated.delay, delays, stated.store, stated.loss, stated.pauses
    )
    if subject.deployment is None or (terms := subject.deployment.lease_terms) is None:
        return trials, tuning
    lease = None if subject.deployment.settings.exclusive is False else LeaseSettings(terms.cleanup, terms.drift)
    return replace(trials, lease=lease), replace(tuning, lease=lease)


def derive_pace(subject: Subject) -> Pace:
    """Validate the author's environment, and return it for the runs with realistic timing. Raises InputError.

    Those runs have no zones, so every message takes as long as one between the most distant two.
    """
    pace, protocol, deployment = Pace(), subject.protocol, subject.deployment
    if deployment is not None and (terms := deployment.lease_terms) is not None:
        cleanup = None if deployment.settings.exclusive is False else 1000 * terms.cleanup
        pace = Pace(cleanup=cleanup, drift=terms.drift)
    if (stated := subject.environment) is not None:
        from oneleader.api import comparing
        from oneleader.sizing.trials.environment import tabulate_delays

        comparing.parse_timers(protocol, subject.timers)
        comparing.validate_availability(stated.availability)
        layouts = comparing.parse_layouts(protocol, stated.zones, stated.zone_availability, stated.zone_round_trips)
        world, _ = build_worlds(subject)
        if stated.has_delays:
            farthest = max((time for layout in layouts for time in layout.round_trips), default=0.0)
            pace = replace(pace, delays=tabulate_delays(world.delay, farthest / 2))
    if protocol.timed:
        return replace(pace, delays=())
    declared = {(timer.name, timer.low, timer.high) for kind in protocol.kinds for timer in kind.timers}
    ranges = ((name, parse_duration_range(text, name)) for name, text in sorted(subject.timers.items()))
    durations = ((name, round(1000 * low), round(1000 * high)) for name, (low, high) in ranges)
    return replace(pace, timers=tuple(timer for timer in durations if timer not in declared))


def describe_pace(pace: Pace) -> Statement:
    messages = state("pace.delays", time=pace.describe_round_trip()) if pace.delays else state("pace.quick")
    return state("pace.own_timers" if pace.timers else "pace.spec_timers", messages=messages)


def choose_column(subject: Subject, comparison: Comparison) -> Column:
    """Return the author's own cluster, or else the first one that is recommended."""
    from oneleader.sizing.compare.advice import list_choices
    from oneleader.sizing.compare.columns import list_columns

    columns = (*list_choices(comparison), *list_columns(comparison))
    counts = None if subject.cluster is None else subject.cluster.counts
    return next((column for column in columns if column.size.sizes == counts), columns[0])


def build_environment_section(
    subject: Subject, comparison: Comparison | None, obstacle: str
) -> EnvironmentSection | None:
    """Return the section if the author has described an environment. `obstacle` says why it has no comparison."""
    if (stated := subject.environment) is None:
        return None
    facts = tuple(_describe_environment(subject, stated))
    if comparison is None or comparison.is_stopped:
        reason = state("sizing.unavailable", reason=obstacle) if obstacle else state("sizing.violated")
        return EnvironmentSection(stated=stated, facts=facts, advice=(reason,))
    from oneleader.sizing.compare import summary
    from oneleader.sizing.compare.columns import list_columns
    from oneleader.sizing.compare.timer_advice import describe_timer_advice, list_new_timers

    columns, timers = list_columns(comparison), comparison.timers
    advice = summary.describe_recommendation(comparison), "" if timers is None else describe_timer_advice(timers)
    return EnvironmentSection(
        stated=stated,
        facts=facts,
        advice=tuple(filter(None, advice)),
        timers=() if timers is None else tuple(list_new_timers(timers)),
        columns=tuple(column.title for column in columns),
        rows=tuple(
            FigureRow(title=title.strip(), cells=tuple(map(cell, columns)), evidence=evidence)
            for title, cell, evidence in (
                *summary.list_tolerance_rows(comparison),
                *summary.list_failover_rows(comparison),
            )
        ),
        remarks=tuple(summary.list_remarks(comparison)),
        methods=tuple(_describe_methods(comparison)),
    )


def _describe_environment(subject: Subject, stated: Environment) -> Iterator[Fact]:
    from oneleader.sizing.trials.distributions import Constant, format_seconds, scale_distribution

    trials, tuning = build_worlds(subject)
    trips = scale_distribution(trials.delay, 2)
    network = state("sizing.delay", delay=stated.delay)
    if stated.measured_ms:
        low, median, high = (format_seconds(trips.quantile(part)) for part in (0, 0.5, 1))
        network = state("sizing.measured", count=len(stated.measured_ms), low=low, median=median, high=high)
    elif stated.round_trips is not None:
        network = state("sizing.round_trip", time=str(trips))
    yield Fact(about=state("topic.messages"), text=network)
    if stated.zones:
        yield Fact(about=state("topic.messages"), text=state("sizing.zones", times=stated.zone_round_trips))
    losses = state("sizing.loss", trials=format_percent(trials.loss), tuning=format_percent(tuning.loss))
    yield Fact(about=state("topic.messages"), text=losses)
    yield Fact(about=state("topic.disks"), text=state("sizing.store", time=stated.store))
    pauses = state("sizing.no_pauses")
    if tuning.pauses is not None:
        pauses = state("sizing.pauses", length=str(tuning.pauses.lasting), apart=str(Constant(tuning.pauses.apart)))
    yield Fact(about=state("topic.pauses"), text=pauses)
    if timers := tuple(_format_timers(subject, subject.timers)):
        yield Fact(about=state("topic.timers"), text=state("sizing.timers", timers=timers))
    if trials.lease is not None:
        cleanup, drift = convert_to_ms(trials.lease.cleanup), format_percent(trials.lease.drift)
        yield Fact(about=state("topic.timers"), text=state("sizing.lease", cleanup_ms=cleanup, percent=drift))


def _format_timers(subject: Subject, own: Mapping[str, str]) -> Iterator[str]:
    for timer in (timer for kind in subject.protocol.kinds for timer in kind.timers):
        seconds = (timer.low / 1000, timer.high / 1000)
        seconds = parse_duration_range(own[timer.name], timer.name) if timer.name in own else seconds
        yield f"`{timer.name}` {format_duration_range(*seconds)}"


def _describe_methods(comparison: Comparison) -> Iterator[Fact]:
    from oneleader.sizing.compare.result import SCHEDULING_MARGIN

    assumptions = comparison.assumptions
    node = format_percent(assumptions.each)
    uptime = state("sizing.node_uptime", node=node)
    if comparison.placements:
        uptime = state("sizing.zone_uptime", node=node, zone=format_percent(comparison.placements[0].layout.uptime))
    yield Fact(about=state("topic.availability"), text=state("sizing.availability", uptime=uptime))
    yield Fact(about=state("topic.writes"), text=state("sizing.writes"))
    yield Fact(about=state("topic.failover_time"), text=state("sizing.failover", trials=assumptions.plan.trials))
    if comparison.timers is not None:
        margin = convert_to_ms(SCHEDULING_MARGIN)
        yield Fact(about=state("topic.timers"), text=state("sizing.interruptions", margin_ms=margin))


def format_options(stated: Environment) -> tuple[str, ...]:
    """Return the options that describe an environment, without the timers. A file of round trips gets a placeholder."""
    default, words = Environment(), [word for own in stated.zones for word in ("--zones", ",".join(map(str, own)))]
    for name in (
        "zone_availability",
        "zone_round_trips",
        "delay",
        "round_trips",
        "store",
        "loss",
        "pauses",
        "availability",
    ):
        if (value := getattr(stated, name)) != getattr(default, name):
            words += f"--{name.replace('_', '-')}", ",".join(value) if isinstance(value, tuple) else str(value)
    return (*words, *(("--round-trips", "ROUND_TRIPS") if stated.measured_ms else ()))
