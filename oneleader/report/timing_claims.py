"""State the results about time: the worst case of each deadline, and what the runs with realistic timing measure."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby

from oneleader.modelcheck.liveness.models.bounded_response_model import (
    exclude_faults,
    list_omitted_causes,
)
from oneleader.modelcheck.liveness.results import BoundedResponseResult, DisturbanceCount
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.render.outages import format_time, list_slower_goals, select_figures
from oneleader.modelcheck.search.needless_elections import select_deposing, select_handovers, sum_needless_elections
from oneleader.modelcheck.search.outage_figures import count_given_up
from oneleader.modelcheck.search.verdict import (
    Exploration,
)
from oneleader.report.applicability import list_holding_names
from oneleader.report.environment import describe_pace
from oneleader.report.evidence import Evidence
from oneleader.report.model import Statement, state
from oneleader.report.phrases import (
    describe_bounded_sizes,
    describe_environment,
    describe_sizes,
)
from oneleader.report.properties import describe_assumed_delay
from oneleader.report.wording import load_wording
from oneleader.spec.formatting.show import show_duration


def describe_deadlines(evidence: Evidence) -> Iterator[Statement]:
    """Yield the worst case of each deadline, from the searches in which it holds without the help of an input."""
    found: dict[tuple[str, str], tuple[Statement, list[tuple[Exploration, BoundedResponseResult]]]] = {}
    searches = evidence.explorations
    for search in searches:
        # The claim names no constants, so it must hold for all of their values.
        siblings = [other for other in searches if replace(other.model, given=search.model.given) == search.model]
        for result in search.liveness:
            if isinstance(result, BoundedResponseResult) and all(
                _meets(other, result.claim.name) for other in siblings
            ):
                faults = tuple(fault for fault in search.model.faults if fault.kind not in result.claim.without)
                assumed_model = exclude_faults(replace(search.model, faults=faults), result.claim)
                world = describe_environment(assumed_model.network, assumed_model.faults, timed=True)
                key = result.claim.name, load_wording().format(world)
                found.setdefault(key, (world, []))[1].append((search, result))
    for (name, _), (world, pairs) in found.items():
        claim = state(
            "claim.deadline" if pairs[0][1].claim.then is None else "claim.response",
            sizes=describe_bounded_sizes(evidence.protocol, [search for search, _ in pairs]),
            environment=world,
            name=name,
            latest=show_duration(max(result.latest or 0 for _, result in pairs)),
            limit=show_duration(pairs[0][1].limit),
        )
        if causes := list_omitted_causes(evidence.protocol):
            assumed = (state("remark.declared_durations"), *describe_assumed_delay(evidence, pairs[0][1].claim))
            claim = state("claim.untimely", claim=claim, assumptions=assumed, causes=causes)
        capacity = min((result.full_link for _, result in pairs if result.full_link), default=0)
        yield state("claim.short_links", claim=claim, capacity=capacity) if capacity else claim


def _meets(search: Exploration, deadline: str) -> bool:
    """Return whether a search shows that a deadline is met without the help of an input."""
    results = (result for result in search.liveness if isinstance(result, BoundedResponseResult))
    is_met = any(result.claim.name == deadline and result.holds and not result.needs for result in results)
    return is_met and deadline in list_holding_names(search)  # It is undecided if some constants were skipped.


def describe_outages(evidence: Evidence) -> Iterator[Statement]:
    for number, figures in enumerate(select_figures(evidence.timely)):
        longest = state("outage.longest", time=format_time(figures.times.longest), runs=figures.runs)
        if figures.timer:
            longest = state("outage.waiting", longest=longest, timer=figures.timer)
        if figures.omits_stalls:
            longest = state("outage.without_stalls", longest=longest)
        if given_up := count_given_up(evidence.timely).get(figures.claim.name):
            longest = state("outage.given_up", longest=longest, runs=given_up)
        if not number:
            for other in list_slower_goals(evidence.timely):
                slower = format_time(other.times.longest)
                longest = state("outage.slower_goal", longest=longest, name=other.claim.name, slower=slower)
        typical = "outage.failover" if figures.failovers else "outage.recovery"
        if figures.node_failover and not number and evidence.has_guarantee(Guarantee.EXCLUSIVE):
            typical, longest = "outage.again", state("outage.see_failover", longest=longest)
        elif figures.node_failover and not number:
            longest = state("outage.node", longest=longest, failover=format_time(figures.node_failover))
        has_pace = evidence.pace.delays or evidence.pace.timers
        yield state(
            "claim.paced_outages" if has_pace else "claim.outages",
            **({"pace": describe_pace(evidence.pace)} if has_pace else {}),
            name=figures.claim.name,
            sizes=describe_sizes(evidence.protocol, [figures.sizes]),
            typical=state(typical, time=format_time(figures.typical)),
            longest=longest,
        )


def describe_needless_elections(evidence: Evidence) -> Iterator[Statement]:
    for sizes, group in groupby(sum_needless_elections(evidence.timely), lambda item: item.model.sizes):
        counts = tuple(_describe_count(item.count) for item in group)
        yield state("claim.needless_elections", sizes=describe_sizes(evidence.protocol, [sizes]), counts=counts)
    for item in select_deposing(sum_needless_elections(evidence.timely)):
        yield state("claim.needless_election", occasion=_name_occasion(item.count), steps=_join(item.count.example))


def describe_handovers(evidence: Evidence) -> Iterator[Statement]:
    for model, handover in select_handovers(evidence.timely):
        gap = state("handover.stuck")
        if handover.typical is not None:
            gap = state("handover.slow" if handover.is_slow else "handover.typical", time=format_time(handover.typical))
        if handover.typical is not None and handover.stuck:
            gap = state("handover.sometimes_stuck", gap=gap)
        if handover.example:
            gap = state("handover.example", gap=gap, steps=_join(handover.example))
        sizes, pace = describe_sizes(evidence.protocol, [model.sizes]), describe_pace(evidence.pace)
        yield state("claim.handover", sizes=sizes, pace=pace, input=handover.input, gap=gap)


def _join(steps: Sequence[str]) -> str:
    return " ".join(f"{line[0].upper()}{line[1:]}." for line in steps).removesuffix(".")


def _name_occasion(count: DisturbanceCount) -> Statement:
    return state(f"disturbance.{count.disturbance.value}", **({"input": count.input} if count.input else {}))


def _describe_count(count: DisturbanceCount) -> Statement:
    share = state("disturbance.share", occasion=_name_occasion(count), deposed=count.deposed, runs=count.runs)
    return state("disturbance.given_up", share=share, runs=count.given_up) if count.given_up else share
