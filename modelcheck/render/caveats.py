"""List what a verdict of `check` assumes, the conditions under which it holds, and what it does not cover."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import find_untried_numbers
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.outcome import bound_omission_probability, describe_probability
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.counterexamples.violations import describe_network_assumption
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    LeadsToResult,
    Reason,
    RecoversResult,
    StaysResult,
)
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network, time_to_json
from oneleader.modelcheck.render.columns import (
    Columns,
    collect_properties,
    describe_sizes_without_given,
    find_properties,
    group_by_omitted_properties,
    identify_columns,
    list_explorations,
    merge_sizes,
)
from oneleader.modelcheck.render.conditions import describe_idle_inputs, describe_risk
from oneleader.modelcheck.render.environment import describe_time, list_omitted_faults, state_faults, state_timing
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.labels import DISPUTED_QUORUMS, list_property_names, summarize_properties
from oneleader.modelcheck.render.property_table import NOT_CHECKED
from oneleader.modelcheck.render.report import warn_of_small_sizes
from oneleader.modelcheck.render.stalls import list_untested, list_untested_links
from oneleader.modelcheck.search.advice.vacuity import describe_reached_elsewhere
from oneleader.modelcheck.search.conditions import NO_EARLIER_INPUT, describe_capacity, list_other_stalls
from oneleader.modelcheck.search.models import describe_fixed_constants
from oneleader.modelcheck.search.verdict import (
    UNTESTED_TIMING,
    Exploration,
    Result,
    Verdict,
    collect_full_links,
    collect_needs,
    list_partial_stays,
)
from oneleader.spec.analysis.constants import describe_assumptions
from oneleader.spec.protocol import PropertyKind, Protocol

STOPS_AT_VIOLATION = "everything else, because the search stops at the first violation"


def list_assumptions(columns: Columns) -> Iterator[Fact]:
    """Yield the assumptions. A column that lacks one of the faults says so itself."""
    models = [searches[0].model for searches in columns.values()]
    protocol = models[0].protocol
    network_faults = dict.fromkeys(name for model in models for name in model.network.faults)
    yield Fact(f"network: {', '.join(network_faults) or describe_network(models[0].network)}", beside_claims="")
    faults = dict.fromkeys(fault for model in models for fault in model.faults)
    yield state_faults(list(faults), timed=protocol.clocks is not None)
    yield from map(Fact, describe_assumptions(protocol))
    yield from _list_excluded_faults(protocol, columns)
    by_column = dict(zip(columns, models, strict=True))
    timings = {column: describe_time(model.protocol.clocks, model.faults) for column, model in by_column.items()}
    for column, timing in timings.items():
        for sentence in timing:
            sharing = [other for other in columns if sentence in timings[other]]
            scope = f"with {identify_columns(sharing, columns)}" if len(sharing) < len(columns) else ""
            yield _omit_parts(state_timing(sentence, scope), ["no clock drift"] if "drift" in column.without else [])
        for result in (result for exploration in columns[column] for result in exploration.liveness):
            if isinstance(result, LeadsToResult):
                yield Fact(f"fairness: {result.fairness.describe() or 'none'}")
            elif isinstance(result, BoundedResponseResult | StaysResult):
                common = time_to_json(by_column[column].protocol.clocks, by_column[column].faults)
                yield from _list_own_assumptions(result, common, column.sizes)


def _list_excluded_faults(protocol: Protocol, columns: Columns) -> Iterator[Fact]:
    names_by_faults: dict[str, list[str]] = {}
    for name, result in collect_properties(columns).items():
        if result.without:
            names_by_faults.setdefault(" or ".join(result.without), []).append(name)
    for faults, names in names_by_faults.items():
        short = f"no {faults} for {summarize_properties(protocol, names, max_named=1)}"
        yield Fact(f"no {faults} for {list_property_names(names)}", short, beside_claims="")


def _list_own_assumptions(
    result: BoundedResponseResult | StaysResult, common: Sequence[str], sizes: str
) -> Iterator[Fact]:
    """Yield what one property assumes about time and the network, beyond the assumptions of its model."""
    name = result.claim.name
    scope = f"for {name}"
    stated = [part for sentence in common for part in state_timing(sentence).note.split("; ")]
    for fact in (state_timing(sentence, scope) for sentence in result.timing if sentence not in common):
        yield replace(_omit_parts(fact, [*stated, *re.findall(r"ticks of [^;]*", fact.note)]), about=name)
    if isinstance(result, StaysResult) and result.spared:
        assumption = describe_network_assumption(result.spared, result.claim)
        has_quorum = result.claim.quorum_of is not None and not result.claim.one_is_enough
        short = f"one process reaches a quorum within {result.claim.within} ms" if has_quorum else assumption
        # A quorum is part of the property's own declaration, and the timing has the delay.
        yield Fact(f"with {sizes}, {assumption}", short, scope, name, "" if has_quorum else None)
    if isinstance(result, StaysResult) and result.idle_inputs:
        yield Fact(describe_idle_inputs(result.idle_inputs), "no input once the cluster has settled", scope, name)


def _omit_parts(fact: Fact, omitted: Sequence[str]) -> Fact:
    return replace(fact, beside_claims="; ".join(part for part in fact.note.split("; ") if part not in omitted))


def list_conditions(explorations: Sequence[Exploration]) -> Iterator[Fact]:
    """Yield the inputs and old messages on which a liveness property relies."""
    needs_by_name = collect_needs(explorations)
    deadlines = {
        result.claim.name for search in explorations for result in search.liveness if result.claim.within is not None
    }
    for name, needs in needs_by_name.items():
        verb = "passes" if any(name in search.tested for search in explorations) else "holds"
        for need in needs:
            short = f"{name} {verb} {need.describe()}"
            if need.has_untimely_timeouts:
                yield Fact(f"{short}. With realistic timing, the cluster can stay stuck otherwise.", short, about=name)
            elif need.is_certain:
                risk = describe_risk(need, has_deadline=name in deadlines)
                yield Fact(f"{short}. {risk.capitalize()}.", f"{short}; {risk}", about=name)
            else:
                yield Fact(short, about=name)
    yield from (Fact(f"{name} {phrase}", about=name) for name, phrase in list_other_stalls(explorations).items())
    for name in list_partial_stays(explorations):
        short = f"{name} holds {NO_EARLIER_INPUT}"
        yield Fact(f"{short}. The steady states that inputs lead to were checked only in part.", short, about=name)
    for subject, capacity in collect_full_links(explorations).items():
        short = f"{subject or 'safety'} holds {describe_capacity(capacity)}"
        yield Fact(
            f"{short}. A link was full, and time then waits until it has room again.", short, about=subject or ""
        )


def list_gaps(
    verdicts: Sequence[Verdict], columns: Columns, unrun_count: int, proved: Sequence[Size], *, is_cut_off: bool = False
) -> Iterator[Fact]:
    """Yield what the verdicts do not cover.

    `unrun_count` is the number of planned checks without a verdict, and `proved` has the sizes whose safety is proved.
    """
    explorations = list_explorations(columns)
    outcomes = [exploration.outcome for exploration in explorations if exploration.outcome is not None]
    liveness = [result for exploration in explorations for result in exploration.liveness]
    yield from _list_scope_gaps(explorations, proved)
    faults = (fault for exploration in explorations for fault in exploration.model.faults)
    network_faults = (name for exploration in explorations for name in exploration.model.network.faults)
    if omitted := list_omitted_faults(verdicts[0].protocol, faults, network_faults):
        yield Fact(f"{join_words(omitted)}, which the spec declares but these checks exclude")
    if unrun_count and not any(exploration.answer is Answer.VIOLATED for exploration in explorations):
        yield Fact(f"{count(unrun_count, 'later check')}, which did not run")
    if chosen := describe_fixed_constants(explorations[0].model):
        yield Fact(f"values other than {chosen} (see --given)")
    reasons: dict[str, str] = {}
    for exploration in explorations:
        if exploration.model.for_proofs and exploration.answer is Answer.UNKNOWN:
            reasons.setdefault(describe_sizes_without_given(exploration.model), exploration.reason)
    for sizes, reason in reasons.items():
        short = f"proof-only invariants with {' and with '.join(merge_sizes(reasons))}"
        yield Fact(f"proof-only invariants with {sizes}: {reason}", short)
    for reason in dict.fromkeys(verdict.skipped_tests for verdict in verdicts if verdict.skipped_tests):
        is_about_timing = reason == UNTESTED_TIMING
        subject = "the failovers and hand-overs of some sizes" if is_about_timing else "random runs beyond the bounds"
        yield Fact(f"{subject}, because {reason}", subject)
    yield from map(Fact, describe_reached_elsewhere(verdicts))
    yield from _list_open_properties(verdicts, columns)
    leader = verdicts[0].protocol.leader
    if leader and leader.confirmed_by and all(verdict.answer is not Answer.VIOLATED for verdict in verdicts):
        short = "one leader at a time (use `oneleader prove`)"
        yield Fact("one leader at a time, which `oneleader prove` decides for generated nodes", short)
    if not any(exploration.answer is Answer.VIOLATED for exploration in explorations):
        yield from list_untested(explorations)
        yield from list_untested_links(explorations)
    if any(
        result.holds and result.claim.quorum_is_own and result.claim.kind is PropertyKind.RECOVERS
        for result in liveness
    ):
        yield Fact(DISPUTED_QUORUMS)
    if counts := [
        r.start_states for e in explorations for r in e.liveness if isinstance(r, RecoversResult) and r.is_tested
    ]:
        yield Fact(f"the states outside a random sample of {min(counts):,}, where a property is only tested")
    for result in liveness:
        if isinstance(result, StaysResult) and result.is_tested:
            yield Fact(f"the runs outside a random sample, where {result.claim.name} is only tested")
        if result.reason is Reason.TESTED_ON_FIRST_STATES:
            yield Fact(f"the runs far from the initial state, where {result.claim.name} is only tested")
        if isinstance(result, BoundedResponseResult) and result.is_tested:
            short = f"rare runs that miss the deadline of {result.claim.name}"
            reason = "a spec without `timed` can only test it" if result.timing else "its search has too many states"
            yield Fact(f"{short}, because {reason}", short)
    if skipped := [sizes for verdict in verdicts for sizes in _describe_skipped_models(verdict)]:
        short = f"{' and '.join(merge_sizes(skipped))} (not explored)"
        if is_cut_off:  # The table may call these sizes tested.
            models = [search.model for search in explorations if search.answer is Answer.UNKNOWN]
            models += (model for verdict in verdicts for model in verdict.skipped_models)
            short = f"the unfinished searches of {join_words(merge_sizes(map(describe_sizes_without_given, models)))}"
        yield Fact(f"models that were not explored: {'; '.join(dict.fromkeys(skipped))}", short)
    samples = (search.outcome.sampled for search in explorations if search.outcome and not search.is_timely)
    if walks := sum(sample.walks for sample in samples if sample is not None):
        yield Fact(f"every state that {count(walks, 'random walk')} did not visit")
    if (chance := bound_omission_probability(outcomes)) is not None:
        yield Fact(f"states that hash compaction may have missed: {describe_probability(chance)}")
    if all(number is not None and number <= SMALL_SIZE for size in proved for number in size):
        yield from (Fact(warning) for verdict in verdicts for warning in warn_of_small_sizes(verdict))


def _list_scope_gaps(explorations: Sequence[Exploration], proved: Sequence[Size]) -> Iterator[Fact]:
    """Yield the sizes and the numbers that are left out. A proof covers them for safety, but not for liveness."""
    liveness = [result for exploration in explorations for result in exploration.liveness]
    bounded = [search for search in explorations if search.outcome is not None and search.outcome.reached]
    unproved = [search for search in bounded if not any(includes_size(size, search.model.sizes) for size in proved)]
    is_liveness_bounded = bool(liveness and bounded) or any(result.bounds for result in liveness)
    if not any(None in size for size in proved):
        yield Fact("other cluster sizes", beside_claims="other sizes")
    elif liveness:
        yield Fact("liveness with other cluster sizes", beside_claims="liveness with other sizes")
    if not proved and (bounded or is_liveness_bounded):
        yield Fact("runs that exceed the bounds", beside_claims="runs beyond the bounds")
    elif is_liveness_bounded:
        yield Fact("liveness in runs that exceed the bounds", beside_claims="liveness beyond the bounds")
    if proved and unproved:
        sizes = join_words(merge_sizes(describe_sizes_without_given(search.model) for search in unproved))
        yield Fact(f"safety beyond the bounds with {sizes}")
    if unproved or liveness or not proved:
        for name, number in find_untried_numbers(explorations[0].model).items():
            yield Fact(f"{name} near {number}, although the spec tests that number (add `{name} <= {number + 1}`)")


def _list_open_properties(verdicts: Sequence[Verdict], columns: Columns) -> Iterator[Fact]:
    protocol, explorations = verdicts[0].protocol, list_explorations(columns)
    violated = set(find_properties(explorations, Result.VIOLATED))
    if violated and set(find_properties(explorations, Result.UNDECIDED)) - violated:
        yield Fact("properties marked unknown: the search stops at the first violation", STOPS_AT_VIOLATION)
    for names, omitting in group_by_omitted_properties(columns).items():
        short = f"{summarize_properties(protocol, names)} with {identify_columns(omitting, columns)}"
        yield Fact(f'properties marked "{NOT_CHECKED}": they were not checked in that column', short, beside_claims="")
    checked = collect_properties(columns)
    if unchecked := dict.fromkeys(name for verdict in verdicts for name in verdict.not_decided if name not in checked):
        short = f"{summarize_properties(protocol, unchecked)} (not checked)"
        yield Fact(f"properties that were not checked: {list_property_names(unchecked)}", short)


def _describe_skipped_models(verdict: Verdict) -> Iterator[str]:
    started = {describe_sizes_without_given(search.model) for search in verdict.explorations}
    for model in verdict.skipped_models:
        sizes = describe_sizes_without_given(model)
        names = join_words(dict.fromkeys(name for (_, name), _ in model.given))
        difference = f"values of {names}" if model.given else "faults or bounds"
        yield f"{sizes} with other {difference}" if sizes in started else sizes
