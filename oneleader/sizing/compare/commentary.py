"""Describe in sentences how each cluster size differs from the next larger one.

Every sentence is derived from the results. Two sampled figures are reported as different only if their 95 % confidence
intervals do not overlap.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise

from oneleader.given_values import convert_for_nodes, describe_given_values
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.fault_tolerance.scenarios import ScenarioResult, describe_scenario
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.render.columns import merge_sizes
from oneleader.modelcheck.render.conditions import warn_of_timely_findings
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.number_format import (
    format_availability,
    format_count,
    format_number,
    format_rate,
    format_size,
    format_time,
    join_words,
)
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.unaided import list_forbidden_inputs
from oneleader.sizing.trials.estimates import Estimate
from oneleader.spec.analysis.constants import describe_assumption
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

CONTINUATION = (
    "The time limit has ended the tests, searches or proofs, and each row names the evidence that was reached. "
    "To let them finish, add `--total-time inf`"
)


@immutable
class Difference:
    """One difference between two sizes, and whether the larger size is worse in that respect."""

    text: str
    is_worse: bool


def build_commentary(comparison: Comparison) -> tuple[str, ...]:
    """Return the warnings, followed by a comparison of each size with the next larger one."""
    protocol = comparison.protocol
    lines = list_warnings(comparison)
    if comparison.is_stopped:
        return tuple(lines)
    ordered = sorted(comparison.of_sizes, key=lambda size: size.nodes)
    lines += [_compare_sizes(protocol, smaller, larger) for smaller, larger in pairwise(ordered)]
    return tuple(lines)


def list_warnings(comparison: Comparison, *, merges_sizes: bool = False) -> list[str]:
    """Return the warnings. Stored reports have one for each size, so only the terminal merges those that are equal."""
    if comparison.is_stopped:
        violated = (size for size in comparison.all_sizes if size.answer is Answer.VIOLATED)
        return [f"{format_size(comparison.protocol, size)}: {_describe_violation(size)}" for size in violated]
    unmeasured: dict[str, list[str]] = {}
    for size in (size for size in comparison.of_sizes if size.problem):
        unmeasured.setdefault(size.problem, []).append(format_size(comparison.protocol, size))
    return [
        *([CONTINUATION] if comparison.is_out_of_time else []),
        *filter(None, [comparison.check_problem, comparison.leader_change]),
        *_name_sizes(comparison, merges_sizes=merges_sizes),
        *_describe_open_deadlines(comparison),
        *(
            f"The figures assume that some node may lead. They leave out the states in which none may, because "
            f"`{claim}` accepts them without a leader"
            for claim in dict.fromkeys(excuse.claim for excuse in comparison.assumptions.excuses)
        ),
        *filter(None, map(describe_failed_trials, list_columns(comparison))),
        *(
            f"The spec says `without input {name}`, so do not rely on the figures that need this input"
            for name in list_forbidden_inputs(comparison)
        ),
        *(
            f"{join_words(sizes)}: failover and message load were not measured: {problem}"
            for problem, sizes in unmeasured.items()
        ),
        *(
            f"zones {placement.layout}: failover was not measured: {placement.problem}"
            for placement in comparison.placements
            if placement.problem
        ),
    ]


def describe_failed_trials(column: Column) -> str:
    if (elections := column.elections) is None or not elections.limited:
        return ""
    return (
        f"{column.title}: {elections.limited:,} of {elections.trials:,} simulated failovers elected no leader within "
        f"{elections.limit:g} s"
    )


def _name_sizes(comparison: Comparison, *, merges_sizes: bool) -> list[str]:
    """Return the warnings about single sizes, each after the sizes that it concerns."""
    pairs = [
        (format_size(comparison.protocol, size), text)
        for size in comparison.all_sizes
        for text in _list_size_warnings(comparison, size)
    ]
    if not merges_sizes:
        return [f"{name}: {text}" for name, text in pairs]
    texts = dict.fromkeys(text for _, text in pairs)
    return [f"{join_words(merge_sizes(name for name, own in pairs if own == text))}: {text}" for text in texts]


def _describe_open_deadlines(comparison: Comparison) -> Iterator[str]:
    clusters: dict[tuple[str, str], list[str]] = {}
    for item in comparison.open_deadlines:
        clusters.setdefault((item.name, item.reason), []).append(item.cluster)
    for (name, reason), own in clusters.items():
        yield f"{join_words(merge_sizes(own))}: it is unknown whether `{name}` meets its deadline, because {reason}"


def _describe_violation(size: SizeResult) -> str:
    advice = f"run `oneleader {'check' if size.violation is None else 'prove'}` for the counterexample"
    if size.violated_in_trial:
        advice = "`oneleader simulate` may find a run that shows it"
    return f"the protocol violates a property ({size.reason}); {advice}"


def _list_size_warnings(comparison: Comparison, size: SizeResult) -> Iterator[str]:
    protocol = comparison.protocol
    has_own_advice = comparison.check_problem and any(
        fact.scope.sizes == size.sizes for fact in comparison.failed_check
    )
    if size.answer is Answer.VIOLATED and not has_own_advice:
        yield _describe_violation(size)
    for case in size.tolerance.split_brain:
        yield (
            f"split brain in the partition {describe_scenario(protocol, case.scenario)}: "
            f"{_name_sides(case.winners)} can elect a leader"
        )
    if needs := size.tolerance.needs:
        cases = [case for case in (*size.tolerance.crashes, *size.tolerance.partitions) if case.needs]
        yield f"with {_list_examples(protocol, cases)}, a leader can be elected {describe_needs(needs)}"
    for claim, needs in size.explored.needs.items():
        yield f"{claim} {'passes' if claim in size.explored.tested else 'holds'} {describe_needs(needs)}"
    conditions = [result for result in size.timely if not result.fails_strictly]
    yield from warn_of_timely_findings(conditions)
    for claim in (claim for claim in size.explored.tested if claim != size.violated):
        yield f"{claim} is only tested on random states"
    keeping_leader = [case for case in size.tolerance.crashes if case.answer is Survival.KEEPS]
    if keeping_leader:
        yield (
            f"with {_list_examples(protocol, keeping_leader)}, some states keep their current leader, and no "
            "way was found to replace that leader while it is running"
        )


def _list_examples(protocol: Protocol, cases: Sequence[ScenarioResult]) -> str:
    examples = ", or with ".join(
        ("the partition " if len(case.scenario.sides) > 1 else "") + describe_scenario(protocol, case.scenario)
        for case in cases[:3]
    )
    return examples + (f", and in {format_count(len(cases) - 3, 'other case')}" if len(cases) > 3 else "")


def _name_sides(winners: tuple[int, ...]) -> str:
    return "both sides" if len(winners) == 2 else f"{len(winners)} sides"


def _compare_sizes(protocol: Protocol, smaller: SizeResult, larger: SizeResult) -> str:
    small, large = format_size(protocol, smaller), format_size(protocol, larger)
    after, before = larger.tolerance.largest, smaller.tolerance.largest
    costs_label = "Costs"
    if after is None and larger.tolerance.is_exact:
        head = f"{large} cannot elect a leader"
    elif not (smaller.tolerance.is_exact and larger.tolerance.is_exact) or after is None:
        head = f"It is unknown whether {large} tolerate more crashes than {small}"
    elif after == before:
        head, costs_label = (
            f"{large} tolerate the same number of crashes as {small} ({after})",
            "Extra costs",
        )
    else:
        head = f"{large} tolerate {format_count(after, 'crash')}, while {small} tolerate {before or 'none'}"
    differences = list(_list_differences(smaller, larger))
    worse = [difference.text for difference in differences if difference.is_worse]
    better = [difference.text for difference in differences if not difference.is_worse]
    is_tested = smaller.tolerance.tested_states or larger.tolerance.tested_states
    parts = [f"{head}, according to tests of random states" if is_tested else head]
    if worse:
        parts.append(f"{costs_label}: {join_words(worse)}")
    else:
        parts.append("No additional cost was measured")
    if better:
        parts.append(f"Benefits: {join_words(better)}")
    return ". ".join(parts)


def _list_differences(smaller: SizeResult, larger: SizeResult) -> Iterator[Difference]:
    old_quorum, new_quorum = smaller.quorum, larger.quorum
    before = old_quorum.acknowledgements if old_quorum is not None else None
    after = new_quorum.acknowledgements if new_quorum is not None else None
    if before is not None and after is not None and before != after:
        yield Difference(f"{format_count(after, 'acknowledgement')} per write instead of {before}", after > before)
    if smaller.writes is not None and larger.writes is not None:
        yield from _compare_estimates(
            "a mean write latency of {} instead of {}", smaller.writes.mean, larger.writes.mean
        )
    if smaller.idle is not None and larger.idle is not None:
        idle_rates = smaller.idle.messages_per_second, larger.idle.messages_per_second
        yield from _compare_estimates("{} messages per second when idle instead of {}", *idle_rates, format_number)
    if smaller.elections is not None and larger.elections is not None:
        new, old = larger.elections, smaller.elections
        yield from _compare_estimates(
            "{} messages per election instead of {}", old.messages, new.messages, format_number
        )
        yield from _compare_estimates("a median failover time of {} instead of {}", old.median, new.median)
        yield from _compare_estimates("split votes in {} of elections instead of {}", old.split, new.split, format_rate)
    new_uptime, old_uptime = larger.availability, smaller.availability
    if new_uptime.least > old_uptime.most or new_uptime.most < old_uptime.least:
        text = f"an availability of {format_availability(new_uptime)} instead of {format_availability(old_uptime)}"
        yield Difference(text, new_uptime.most < old_uptime.least)


def _compare_estimates(
    text: str, before: Estimate | None, after: Estimate | None, format_value: Callable[[float], str] = format_time
) -> Iterator[Difference]:
    """Yield a difference if the confidence intervals are disjoint. For every sampled figure, higher is worse."""
    if before is not None and after is not None and (after.low > before.high or after.high < before.low):
        yield Difference(text.format(format_value(after.value), format_value(before.value)), after.value > before.value)


def describe_unmodelled_options(comparison: Comparison) -> Iterator[str]:
    """Yield a sentence for each option that contradicts the times with which a timed spec was verified."""
    protocol, assumptions = comparison.protocol, comparison.assumptions
    if protocol.timed and assumptions.timers:
        yield "Only the simulation uses --timer. Safety and fault tolerance were checked with the spec's own timers."
    limit, world = None if protocol.timing is None else protocol.timing.delay, assumptions.world
    zones = max((time for each in comparison.placements for time in each.layout.round_trips), default=0.0)
    if limit and world.delay.quantile(0.99) + zones / 2 > limit / 1000:
        yield (
            f"Messages can take longer than the spec's `delay` of {format_time(limit / 1000)}, so its safety result "
            "does not cover this network."
        )


def describe_constants(comparison: Comparison) -> Iterator[str]:
    """Yield the sentences that say which values of the `given` constants the results cover, if the spec has any."""
    if given := comparison.assumptions.world.given:
        assumed = "; ".join(map(describe_assumption, comparison.protocol.assumptions))
        yield f"The safety result covers all values of the constants{assumed and f' that satisfy {assumed}'}."
        if comparison.placed_sizes:
            values = (
                f"{describe_given_values(convert_for_nodes(column.size.model.given))} in {column.title}"
                for column in list_columns(comparison)
            )
            yield f"The other results are for {'; '.join(values)}."
            return
        smaller = ", of which smaller sizes take the first" if len(comparison.of_sizes) > 1 else ""
        yield f"The other results are for {describe_given_values(given)}{smaller} (see --given)."
