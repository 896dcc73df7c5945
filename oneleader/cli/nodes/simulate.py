"""`oneleader simulate`: run generated nodes in a deterministic simulation with fault injection."""

import json
import math
import shlex
from dataclasses import replace

from click.exceptions import Exit

from oneleader.cli.nodes.excluded_faults import exclude_faults
from oneleader.cli.nodes.generate import emit
from oneleader.cli.nodes.validate_trace import show_refusal, with_other
from oneleader.cli.options.nodes import SimulateOptions
from oneleader.cli.output.console import (
    fail,
    handle_output_errors,
    print_prose,
    read,
    resolve_spec,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.cli.output.saved_runs import save_mixed_run, save_run
from oneleader.cli.shared.distribution import exit_on_cluster_error
from oneleader.cli.shared.nodes_option import resolve_sizes
from oneleader.cli.shared.repetition import iter_option_words
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.simulation_options import parse_cluster_row, parse_given_values, parse_timer_durations
from oneleader.given_values import convert_for_nodes, describe_given_values
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import decide, plan_method
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope, Tested
from oneleader.modelcheck.evidence.table import Table
from oneleader.modelcheck.render.labels import list_property_names
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster
from oneleader.runtime.configuration.durations import DurationError, parse_duration_range
from oneleader.runtime.simulation.world import Link
from oneleader.spec.analysis.upgrade import compare_for_upgrade
from oneleader.spec.protocol import Protocol
from oneleader.tools.simulate.as_json import (
    FailingRun,
    list_non_safety_properties,
    list_skipped_properties,
    simulation_to_json,
    sum_statistics,
)
from oneleader.tools.simulate.campaign import CampaignResult, run_campaign
from oneleader.tools.simulate.world import (
    FAULTS,
    OldVersion,
    World,
    explain_unsupported_fault,
    list_operations,
    possible_faults,
)

PACKAGE, RUNTIME = "simulated", "oneleader.runtime"
MAX_CLEANUP_SECONDS = 3600.0
SPARE_NODES = 2
"""The default number of nodes that may join, in addition to those in the spec's check."""
DEFAULT_FAULT_PROBABILITY = 0.02
"""The default probability of message loss and of duplication, if the spec's network allows them."""
NOT_REPEATED = frozenset({"spec", "seed", "runs", "jobs", "on", "trace", "resume", "as_json", "progress"})
"""The options that select the runs, or that have no effect on one. All others are needed to reproduce a run."""


def run(request: SimulateOptions) -> None:
    """Run the simulation, and exit with status 1 if a run fails."""
    protocol = read(request.spec)
    mixed = with_other(request.upgrades, request.begin, protocol)
    world = build_world(protocol, request, mixed)
    if request.runs < 1:
        fail("--runs: expected 1 or more")
    files = emit(protocol, PACKAGE, RUNTIME, None if mixed is None else (mixed.succession, True), request.jobs).files
    if mixed is not None:
        old = mixed.succession.old
        rollback = compare_for_upgrade(protocol, old, mixed.succession.values)
        old_package = emit(old, PACKAGE, RUNTIME, (rollback, True), request.jobs)
        world = replace(world, before=OldVersion(old.source, old_package.files, request.begin))
    seeds = range(request.seed, request.seed + request.runs)
    subject = protocol if mixed is None else mixed.protocol

    def simulate(own: RunContext) -> list[Refuted | Tested]:
        return [_state_result(subject, run_campaign(protocol, files, world, seeds, own, request.on))]

    with open_run(request, "simulate", protocol.source.sha256) as context:
        with exit_on_cluster_error(request.on):
            ledger = decide(Request(subject), plan_method(simulate), context).ledger
        (fact,) = ledger.facts
        assert isinstance(fact.detail, CampaignResult)
        table = ledger.tabulate()
        _report(protocol, fact.detail, table, mixed, request)
        raise Exit(table.exit_status)


def _state_result(protocol: Protocol, result: CampaignResult) -> Refuted | Tested:
    """Return the fact of some runs. A failure has no trace if the node has deviated from the spec."""
    if (failure := result.wrong) is None:
        return Tested("", Scope.of_spec(protocol, tuple(result.world.sizes)), Method.SIMULATION, detail=result)
    trace = failure.trace
    name = "" if trace is None or trace.violation is None else trace.violation.property
    scope = Scope.of_spec(protocol, (None,) * len(protocol.kinds)) if trace is None else Scope.of_model(trace.model)
    return Refuted(name, scope, Method.SIMULATION, str(failure.run.problem), trace, detail=result)


def _report(
    protocol: Protocol, result: CampaignResult, table: Table, mixed: MixedCluster | None, request: SimulateOptions
) -> None:
    world, failure = result.world, result.wrong
    with handle_output_errors():
        if request.as_json:
            document = simulation_to_json(protocol, world, result.counted, result.seconds, failure, table)
            print(json.dumps(document, indent=2))
        else:
            if failure is not None:
                _print_failure(failure, request)
            print_prose(_format_summary(protocol, result), end="")
    if failure is not None and failure.trace is not None and request.trace is not None:
        if mixed is None:
            save_run(failure.trace, request.trace, request.spec, "the failing run", is_counterexample=True)
        else:
            inputs = tuple(resolve_spec(path) for path in (request.spec, request.upgrades) if path is not None)
            save_mixed_run(failure.trace, mixed.protocol.source.text, request.trace, inputs, "the failing run")


# Options -------------------------------------------------------------------------------------------------------------


def build_world(protocol: Protocol, request: SimulateOptions, both: MixedCluster | None = None) -> World:
    """Build the simulated cluster and its fault model. Exit with status 2 if the options are invalid."""
    effective = protocol if both is None else both.protocol
    network = effective.network
    for option, value, allowed in (
        ("loss", request.loss, network.loss),
        ("duplication", request.duplication, network.duplication),
        ("late", request.late, True),
    ):
        if value is not None and not 0 <= value <= 1:
            fail(f"--{option}: expected a number from 0 to 1")
        if value and not allowed:
            fail(f"--{option}: the spec's network does not allow {option}")
    if not 0 < request.seconds < math.inf:
        fail("--seconds: expected a finite number greater than 0")
    if not 0 <= request.drift < 1:
        fail("--drift: expected a fraction from 0 to less than 1 (0.001 is one millisecond per second)")
    try:
        shortest_delay, longest_delay = parse_duration_range(request.delay, "--delay")
        store = parse_duration_range(request.store, "--store")
        cleanup = parse_duration_range(request.cleanup, "--cleanup")
        times = [
            parse_duration_range(getattr(request, option), f"--{option}") for option in ("every", "lasting", "asks")
        ]
    except DurationError as error:
        fail(str(error))
    for option, (shortest, longest) in zip(("every", "lasting", "asks"), times, strict=True):
        if shortest <= 0 or shortest != longest:
            fail(f"--{option}: expected a single duration greater than 0")
    if cleanup[0] != cleanup[1] or cleanup[0] > MAX_CLEANUP_SECONDS:
        fail(f"--cleanup: expected a single duration of at most {MAX_CLEANUP_SECONDS:g} s")
    default_loss = DEFAULT_FAULT_PROBABILITY if network.loss else 0.0
    default_duplication = DEFAULT_FAULT_PROBABILITY if network.duplication else 0.0
    link = Link(
        shortest_delay,
        longest_delay,
        default_loss if request.loss is None else request.loss,
        default_duplication if request.duplication is None else request.duplication,
        request.late,
        in_order=not network.reordering,
    )
    within = resolve_sizes(protocol, request.nodes, request.within, is_bounded=False)
    row = parse_cluster_row(request.spec, protocol, within)
    sizes, founders = row.sizes[0], row.founders
    assert not isinstance(founders, frozenset)  # a parsed row holds a count, not a set
    timers = parse_timer_durations(protocol, request.timers)
    faults = _parse_faults(effective, request.faults, sizes, upgrades=both is not None)
    if {"members", "return"} & set(faults) and within is None and founders is None:
        sizes, founders = (sizes[0] + SPARE_NODES,), sizes[0]
    every, lasting, asks = (time for time, _ in times)
    world = World(sizes, request.seconds, faults, every, lasting, asks, link, store, request.drift, timers, founders)
    world = replace(world, cleanup=cleanup[0], given=parse_given_values(effective, sizes, request.given))
    return world if request.within is None else exclude_faults(world, effective, row, request)


def _parse_faults(protocol: Protocol, words: str | None, sizes: tuple[int, ...], *, upgrades: bool) -> tuple[str, ...]:
    if words is None:
        return possible_faults(protocol, sizes, upgrades=upgrades)
    faults = tuple(word for word in words.replace(",", " ").split() if word != "none")
    for word in faults:
        if word not in FAULTS:
            fail(f"--faults: unknown fault `{word}`; expected any of {', '.join(FAULTS)}, or none")
        if (objection := explain_unsupported_fault(word, protocol, sizes, upgrades=upgrades)) is not None:
            fail(f"--faults: cannot inject `{word}`: {objection}")
    if upgrades and "upgrade" not in faults:
        fail("--upgrades has no effect unless --faults includes `upgrade`")
    return faults


# Output --------------------------------------------------------------------------------------------------------------


def _print_failure(failure: FailingRun, request: SimulateOptions) -> None:
    if failure.trace is not None:
        show_trace(failure.trace, CHART)
        print()
    elif failure.refusal is not None:
        show_refusal(failure.refusal)
    counted = failure.run.statistics
    print_prose(f"seed {counted.seed}: {failure.run.problem}, {counted.seconds * 1000:.1f} ms after the start")
    print_prose(
        f"  of the run's {failure.drawn} faults and requests, these are enough to cause the failure:"
        if failure.schedule
        else "  the failure occurs even without faults"
    )
    for event in failure.schedule:
        print_prose(f"  {event}")
    print_prose(f"  reproduce with: {_format_reproduction_command(request, counted.seed)}")


def _format_reproduction_command(request: SimulateOptions, seed: int) -> str:
    """Return the command line that reproduces the run with this seed."""
    words = ["oneleader", "simulate", str(request.spec), "--seed", str(seed), "--runs", "1"]
    return shlex.join((*words, *iter_option_words(request, NOT_REPEATED)))


def _format_summary(protocol: Protocol, result: CampaignResult) -> str:
    world, counted = result.world, result.counted
    total = sum_statistics(counted)
    sizes = ", ".join(
        f"{size} {kind.name}{'' if size == 1 else 's'}" for kind, size in zip(protocol.kinds, world.sizes, strict=True)
    )
    runs = f"{len(counted):,} run{'s' if len(counted) != 1 else ''}"
    ids = f"spec {protocol.source.sha256[:12]}, first seed {counted[0].seed}"
    faults = f"{total.faults:,} faults ({', '.join(world.faults) or 'none'})"
    duration = f"{total.seconds:,.1f} simulated seconds in {result.seconds:.1f} s"
    lines = [
        f"{protocol.title}: {runs} of {sizes}, {duration} ({ids})",
        f"  {faults}; {total.messages:,} messages; {total.elections:,} leaders elected",
    ]
    if world.given:
        lines.append(f"  constants {describe_given_values(convert_for_nodes(world.given))} (see --given)")
    if "members" in world.faults or total.changed:
        founders = world.founders or world.sizes[0]
        lines.append(f"  {founders} initial members; {total.changed:,} membership changes")
    if world.before is not None:
        lines.append(f"  {total.upgraded:,} node upgrades and rollbacks")
    if not counted[-1].failed:
        if protocol.leader is not None and not total.elections:
            lines.append("  no leader was ever elected: either elections do not work, or they need a larger --seconds")
        lines.append(f"  all {total.steps:,} steps conform to the spec, and no checked property was violated")
        if total.blocks:
            lines.append(f"  none of {total.blocks:,} leadership blocks overlapped another, except during a pause")
        if list_operations(protocol, world.faults):
            lines.append(
                '  nodes ran with `bootstrap = "all"`; after a rejoin, only the standard properties were checked'
            )
        if skipped := list_skipped_properties(protocol, world):
            reason = "they concern time or messages in flight, or exclude some faults"
            reason = reason if world.before is None else "they describe one spec, and this cluster runs two"
            lines.append(f"  properties not evaluated, because {reason}: {list_property_names(skipped)}")
        if unchecked := list_non_safety_properties(protocol):
            lines.append(f"  not checked: {list_property_names(unchecked)}")
        lines.append(
            "  simulation only samples runs; use `oneleader check` or `oneleader prove` for exhaustive results"
        )
    return "".join(f"{line}\n" for line in lines)
