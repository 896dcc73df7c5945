"""`oneleader tune`: choose timeouts by simulating failover times and spurious elections."""

import importlib.util
import json
import math
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Literal

from click.exceptions import Exit

from oneleader import format_install_command
from oneleader.cli.nodes.generate import EXIT_UNKNOWN, emit
from oneleader.cli.options.sizing import TuneOptions
from oneleader.cli.output.console import (
    fail,
    handle_output_errors,
    make_remark_printer,
    measure_width,
    print_note,
    print_prose,
    read,
    write,
)
from oneleader.cli.shared.distribution import exit_on_cluster_error
from oneleader.cli.shared.nodes_option import resolve_sizes
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.simulation_options import parse_cluster_sizes, parse_given_values
from oneleader.given_values import convert_for_nodes
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.words import format_heading, format_section
from oneleader.outputs import kinds
from oneleader.runtime.simulation.cluster import ImpossibleStepError, TwoLeadersError
from oneleader.sizing.trials.distributions import DistributionError, parse_distribution
from oneleader.sizing.trials.environment import choose_loss, get_measured_loss, parse_delays, parse_pauses
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.trials.pool import start_workers
from oneleader.sizing.trials.probe import SweepParameters, build_sweep
from oneleader.sizing.trials.settings import Setting, default_starts, list_settings
from oneleader.sizing.trials.timer_roles import TimerRolesError, count_electors, infer_timer_roles
from oneleader.sizing.trials.world import World, choose_default_lease
from oneleader.sizing.tune.export import to_csv, to_json
from oneleader.sizing.tune.report import (
    describe_crash_detection,
    describe_world,
    format_advice,
    format_table,
    wrap_paragraph,
)
from oneleader.sizing.tune.summary import summarize_assumptions, summarize_recommendation
from oneleader.sizing.tune.sweep import Progress, explore, find_pareto_front
from oneleader.sizing.tune.validation import Verdict, choose_and_validate
from oneleader.sizing.uncalled_inputs import describe_uncalled_inputs
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
)
from oneleader.spec.protocol import Protocol

PACKAGE = "tuned"
FORMS: dict[str, Literal["svg", "png"]] = {".svg": "svg", ".png": "png"}


def run(request: TuneOptions) -> None:
    """Sweep over timer settings, and print a recommendation and the Pareto front."""
    _validate_plot_format(request.plot)
    for option, file in (("--plot", request.plot), ("--csv", request.csv)):
        if file is not None and not file.parent.is_dir():
            fail(f"{option}: {file.parent}: no such directory")
        if file is not None and file.is_dir():
            fail(f"{option}: {file} is a directory; expected a file")
    if not 0 < request.false_elections < math.inf:
        fail("--false-elections: expected a finite number of elections per day, greater than 0")
    protocol = read(request.spec)
    if protocol.timed:
        fail(
            f"cannot tune {request.spec}: it is a timed spec, so changing its timers would invalidate its verification"
        )
    ground, settings = _plan_sweep(protocol, request)
    with open_run(request, "tune", protocol.source.sha256) as context:
        _tune(protocol, ground, settings, request, context)


def _tune(
    protocol: Protocol,
    ground: SweepParameters,
    settings: tuple[Setting, ...],
    request: TuneOptions,
    context: RunContext,
) -> None:
    assert protocol.leader is not None
    leaders = ground.sizes[protocol.leader.kind]
    files = emit(protocol, PACKAGE, "oneleader.runtime", jobs=context.jobs).files
    start_time = time.monotonic()
    try:
        with exit_on_cluster_error(request.on), start_workers(protocol, files, context, request.on) as work:
            notify, keep = _make_progress_bar(context.report), partial(_keep_front, context)
            measurements = explore(work, ground, settings, request.false_elections, notify, keep)
            recommendation = choose_and_validate(
                work, ground, measurements, request.false_elections, leaders, context.report
            )
    except (TwoLeadersError, ImpossibleStepError) as error:
        fail(f"{request.spec}: a simulated run violated safety: {error}; run `oneleader check` for a counterexample")
    elapsed = time.monotonic() - start_time
    pareto_front = find_pareto_front(measurements)
    chosen = recommendation.choice.taken if recommendation.again is not None else None
    if request.csv is not None:
        write(request.csv, to_csv(measurements, pareto_front, chosen), kinds.TUNING_TABLE)
    if request.plot is not None and (form := _validate_plot_format(request.plot)) is not None:
        from oneleader.sizing.tune.plot import draw

        title = f"{protocol.title}, {_format_sizes(ground)}: {describe_world(ground.world)}"
        write(request.plot, draw(title, measurements, pareto_front, chosen, request.false_elections, form), kinds.PLOT)
    with handle_output_errors():
        if request.as_json:
            document = to_json(protocol, ground, measurements, pareto_front, recommendation, request.false_elections)
            print(json.dumps(document, indent=2))
        elif request.verbose:
            print(
                _format_report(protocol, ground, request, measurements, pareto_front, recommendation, elapsed), end=""
            )
        else:
            print_prose(*_summarize(protocol, ground, request, measurements, pareto_front, recommendation))
    raise Exit(recommendation.exit_status)


# Options -------------------------------------------------------------------------------------------------------------


def _validate_plot_format(plot: Path | None) -> Literal["svg", "png"] | None:
    """Return the image format of `--plot`. Exit if it cannot be drawn, so that this is known before the sweep."""
    if plot is None:
        return None
    form = FORMS.get(plot.suffix.lower())
    if form is None:
        fail(f"--plot: {plot}: the file name must end in {' or '.join(FORMS)}")
    if importlib.util.find_spec("matplotlib") is None:
        print_note(f"--plot needs matplotlib: {format_install_command('matplotlib')}")
        raise Exit(EXIT_UNKNOWN)
    return form


def _plan_sweep(protocol: Protocol, request: TuneOptions) -> tuple[SweepParameters, tuple[Setting, ...]]:
    try:
        roles = infer_timer_roles(protocol, request.election_timer, request.heartbeat_timer)
    except TimerRolesError as error:
        fail(f"{request.spec}: {error}" if not str(error).startswith("--") else str(error))
    if StateLoss.MEMORY not in find_state_losses(protocol.faults):
        fail(f"{request.spec}: cannot measure failover, because the spec has no `crash` or `restart` fault")
    world = _build_world(protocol, request)
    sizes = _parse_sizes(protocol, request)
    given = parse_given_values(protocol, tuple(sizes.values()), request.given)
    world = replace(world, given=convert_for_nodes(given))
    ground, default_setting = build_sweep(protocol, sizes, given, world, roles, request.seed, {})
    electors = count_electors(protocol, roles, sizes)
    lists = [_parse_durations(getattr(request, name), f"--{name}") for name in ("start", "spread", "heartbeat")]
    if lists[2] is not None and roles.heartbeat is None:
        fail("--heartbeat: no heartbeat timer was found in the spec; name it with --heartbeat-timer")
    settings = list_settings(world, default_setting, *lists, one_elector=electors == 1)
    if lists[2] is not None and min(lists[2]) >= max(lists[0] or default_starts(world, default_setting)):
        fail("--heartbeat: at least one heartbeat interval must be shorter than a --start value")
    return ground, settings


def _build_world(protocol: Protocol, request: TuneOptions) -> World:
    network = protocol.network
    for option, value, allowed in (
        ("loss", request.loss or 0.0, network.loss),
        ("duplication", request.duplication, network.duplication),
    ):
        if not 0 <= value < 1:
            fail(f"--{option}: expected a probability from 0 to less than 1 (0.001 is one message in a thousand)")
        if value and not allowed:
            fail(f"--{option}: the spec's network does not allow {option}")
    if request.round_trips is not None and request.delay != TuneOptions.delay:
        fail("--round-trips and --delay both set the message latency; pass only one of them")
    try:
        if request.round_trips is not None:
            delay = parse_delays(request.round_trips, "--round-trips")
        else:
            delay = parse_distribution(request.delay, "--delay")
        store = parse_distribution(request.store, "--store")
        pauses = parse_pauses(request.pauses, "--pauses")
    except DistributionError as error:
        fail(str(error))
    loss = choose_loss(protocol, delay, request.loss)
    if measured := get_measured_loss(delay):
        use = f"simulating --loss {loss:g}" if network.loss else "ignoring that, because the spec's network has no loss"
        make_remark_printer()(f"{request.round_trips} shows a loss of {measured:g} in each direction; {use}")
    return World(
        delay,
        loss,
        request.duplication,
        store,
        pauses,
        in_order=not network.reordering,
        seen=request.crash_is_seen,
        lease=choose_default_lease(protocol),
    )


def _parse_sizes(protocol: Protocol, request: TuneOptions) -> dict[str, int]:
    within = resolve_sizes(protocol, request.nodes, request.within, is_bounded=False)
    counts = parse_cluster_sizes(request.spec, protocol, within)
    sizes = {kind.name: size for kind, size in zip(protocol.kinds, counts, strict=True)}
    assert protocol.leader is not None
    if sizes[protocol.leader.kind] < 2:
        fail(
            f"{'--within' if request.nodes is None else '--nodes'}: failover needs at least two {protocol.leader.kind}s"
        )
    return sizes


def _parse_durations(text: str | None, option: str) -> list[float] | None:
    """Parse a comma-separated list of single durations into seconds."""
    if text is None:
        return None
    durations = []
    for part in text.split(","):
        try:
            distribution = parse_distribution(part, option)
        except DistributionError:
            fail(f"{option}: invalid duration {part.strip()!r}; expected a list such as '150 ms, 300 ms'")
        seconds = distribution.quantile(0.5)
        if distribution.quantile(0.0) != distribution.quantile(1.0):
            fail(
                f"{option}: {part.strip()!r} is a range; expected a list of single durations, such as '150 ms, 300 ms'"
            )
        if not seconds > 0 and option != "--spread":
            fail(f"{option}: {part.strip()!r} must be greater than 0")
        durations.append(seconds)
    return durations


# Output --------------------------------------------------------------------------------------------------------------


def _count_settings(measurements: Sequence[Measurement]) -> str:
    return f"{len(measurements)} setting{'' if len(measurements) == 1 else 's'}"


def _format_sizes(ground: SweepParameters) -> str:
    return ", ".join(f"{size} {kind}{'' if size == 1 else 's'}" for kind, size in ground.sizes.items())


def _summarize(
    protocol: Protocol,
    ground: SweepParameters,
    request: TuneOptions,
    measurements: tuple[Measurement, ...],
    pareto_front: tuple[Measurement, ...],
    recommendation: Verdict,
) -> Iterator[str]:
    own, allowed, width = measurements[0], request.false_elections, measure_width()
    yield f"{format_heading(protocol)}: {_count_settings(measurements)} on {_format_sizes(ground)}"
    yield from format_section("Inputs", describe_uncalled_inputs(protocol), width)
    if recommendation.again is not None and recommendation.choice.taken is not None:
        yield from summarize_recommendation(ground, recommendation, own, allowed, width)
        return
    yield from summarize_assumptions(ground, width)
    advice = format_advice(ground, recommendation, pareto_front, own, allowed, len(measurements))
    yield from (wrap_paragraph(paragraph, width) for paragraph in advice)


def _format_report(
    protocol: Protocol,
    ground: SweepParameters,
    request: TuneOptions,
    measurements: tuple[Measurement, ...],
    pareto_front: tuple[Measurement, ...],
    recommendation: Verdict,
    elapsed: float,
) -> str:
    chosen = recommendation.choice.taken if recommendation.again is not None else None
    rows = [
        measurement
        for measurement in measurements
        if measurement in pareto_front or measurement is chosen or measurement.setting.own
    ]
    rows.sort(key=lambda measurement: measurement.slow.value if not measurement.is_unstable else math.inf)
    marks = [
        "".join(
            mark
            for mark, holds in (
                ("*", measurement is chosen),
                ("|", measurement in pareto_front),
                ("o", measurement.setting.own),
            )
            if holds
        )
        for measurement in rows
    ]
    failovers = sum(len(measurement.sample.elections) for measurement in measurements)
    windows = sum(measurement.windows for measurement in measurements)
    done = f"{failovers:,} failovers and {windows:,} samples of rare faults simulated in {elapsed:.1f} s"
    lines = [
        f"{protocol.title}: {_count_settings(measurements)} on {_format_sizes(ground)}, {done}",
        f"  spec {protocol.source.sha256[:12]}, seed {ground.seed}; {describe_world(ground.world)}",
        f"  {describe_crash_detection(ground.world)}",
        *(f"  {line}" for line in describe_uncalled_inputs(protocol)),
        f"  the election timer is `{ground.roles.election}`: {ground.roles.reason}",
        "",
    ]
    advice = format_advice(
        ground, recommendation, pareto_front, measurements[0], request.false_elections, len(measurements)
    )
    legend = [
        "* recommended; o the spec's default; | no other setting is both faster and more stable (Pareto front)",
        "Times are in milliseconds, and brackets give 95 % confidence intervals.",
    ]
    table = format_table(list(zip(marks, rows, strict=True))).splitlines()
    return "".join(f"{line}\n" for line in (*map(wrap_paragraph, (*advice, "", *lines)), *table, *legend))


def _keep_front(context: RunContext, front: Sequence[Measurement]) -> None:
    table = format_table([("", measurement) for measurement in front]).splitlines()
    context.keep(
        "front", "\n  ".join(("the best settings, with times in milliseconds and without validation:", *table))
    )


def _make_progress_bar(show_progress: Callable[[str], None]) -> Callable[[Progress], None]:
    """Return a callback that draws a progress bar."""

    def draw_bar(progress: Progress) -> None:
        filled = 24 * progress.done // progress.tasks
        stage = f"round {progress.round + 1}, {progress.settings} settings"
        show_progress(f"[{'#' * filled}{'.' * (24 - filled)}] {progress.done} of {progress.tasks} ({stage})")

    return draw_bar
