"""The detailed text report of a verdict: what was explored, under which assumptions, and with which result."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import assert_never

from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.evidence.outcome import Status, bound_omission_probability
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.counterexamples.violations import describe_network_assumption
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    LeadsToResult,
    LivenessResult,
    RecoversResult,
    StaysResult,
)
from oneleader.modelcheck.proof.trusted.certificate.phrases import (
    describe_faults,
    describe_network,
)
from oneleader.modelcheck.render.conditions import describe_conditions, describe_idle_inputs, describe_risk, qualify
from oneleader.modelcheck.render.labels import quote_description
from oneleader.modelcheck.search.advice.vacuity import list_unmet_responses
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.search.verdict import STANDARD, Exploration, PropertyResult, Result, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import STANDARD_TEXTS, quorum_definitions
from oneleader.spec.analysis.constants import describe_assumptions
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.protocol import Compare, Everyone, FaultKind, Size
from oneleader.spec.traversal import find_nodes, walk_with_callees


def report(verdict: Verdict) -> str:
    """Format a verdict, without its counterexamples, as lines of up to about 100 columns."""
    return "\n".join(_format_verdict(verdict)) + "\n"


def _format_verdict(verdict: Verdict) -> Iterator[str]:
    protocol = verdict.protocol
    answer = qualify(verdict.answer.value, verdict)
    yield f"{protocol.title}: {answer} (check {verdict.check}; spec {protocol.source.sha256[:12]})"
    outcomes = (search.outcome for search in verdict.explorations if search.outcome is not None)
    if verdict.answer is not Answer.HOLDS or bound_omission_probability(outcomes) is not None:
        yield f"  {verdict.reason}"
    reported: list[Exploration] = []
    for exploration in verdict.explorations:
        if any(_differ_only_in_given(exploration, earlier) for earlier in reported):
            yield _format_briefly(exploration)
        else:
            yield from format_exploration(exploration, _find_omitted_faults(verdict, exploration))
            reported.append(exploration)
    for sizes in verdict.skipped:
        yield f"  {sizes}: not explored"
    yield from (f"  {warning}" for warning in warn_of_small_sizes(verdict))
    yield from _format_coverage(verdict)
    yield from _format_properties(verdict)


def _differ_only_in_given(first: Exploration, second: Exploration) -> bool:
    """Return whether two explorations differ only in `given` constants and statistics, so one line suffices."""

    def comparison_key(search: Exploration) -> tuple[object, ...]:
        reached = search.outcome.reached if search.outcome is not None else None
        caveats = describe_conditions([search])
        return (
            replace(search.model, given=()),
            search.engine,
            search.symmetry,
            search.reductions,
            reached,
            search.remarks,
            caveats,
        )

    is_same_result = first.answer is second.answer and (first.answer is Answer.HOLDS or first.reason == second.reason)
    return is_same_result and bool(first.model.given) and comparison_key(first) == comparison_key(second)


def _format_briefly(exploration: Exploration) -> str:
    model, outcome = exploration.model, exploration.outcome
    figures = f"; {outcome.states:,} states, {outcome.steps:,} steps" if outcome is not None else ""
    return f"  {describe_sizes(model)}, {describe_bounds(model)}: {exploration.answer.value}{figures}"


def _find_omitted_faults(verdict: Verdict, exploration: Exploration) -> tuple[str, ...]:
    """Return the faults that this exploration omits because its properties are stated without them.

    A fault counts if another exploration with the same sizes and bounds has it, or if all of this exploration's
    declared properties exclude it.
    """

    def configuration(search: Exploration) -> tuple[str, str]:
        return describe_sizes(search.model), describe_bounds(search.model)

    others = (search for search in verdict.explorations if configuration(search) == configuration(exploration))
    kinds = dict.fromkeys(fault.kind for search in others for fault in search.model.faults)
    own = {fault.kind for fault in exploration.model.faults}
    exclusions = [set(result.without) for result in exploration.properties if result.kind != STANDARD]
    excluded_by_all = set.intersection(*exclusions) if exclusions else set()
    return tuple(
        kind.value for kind in FaultKind if kind not in own and (kind in kinds or kind.value in excluded_by_all)
    )


def format_exploration(
    exploration: Exploration, left_out: Sequence[str] = (), *, measured: bool = True
) -> Iterator[str]:
    """Yield the lines for one exploration: its answer, assumptions and statistics.

    Args:
        exploration: The exploration to describe.
        left_out: The faults to list as omitted from this exploration.
        measured: Whether to include time, memory and thread counts, which vary between runs and machines.
    """
    model, outcome = exploration.model, exploration.outcome
    without = f", without {', '.join(left_out)}" if left_out else ""
    without += ", proof-only invariants" if model.for_proofs else ""
    yield f"  {describe_sizes(model)}, {describe_bounds(model)}{without}: {exploration.answer.value}"
    yield f"    {exploration.reason}"
    yield f"    network: {describe_network(model.network)}; faults: {describe_model_faults(model)}"
    yield from (f"    {line}" for line in describe_assumptions(model.protocol))
    yield from (f"    {line}" for line in describe_representatives(model))
    if model.protocol.clocks is not None:
        yield from (f"    {line}" for line in describe_timing(model.protocol.clocks, drifts=model.drifts))
    if outcome is not None:
        orbits = "state" if outcome.states == 1 else "states"
        orbits += f" up to symmetry {exploration.symmetry}" if exploration.symmetric else ""
        duration = f"; {outcome.seconds:.2f} s; {_format_bytes(outcome.bytes)}" if measured else ""
        if outcome.sampled is not None:
            orbits += f", visited by {outcome.sampled.walks:,} random walks (seed {outcome.sampled.seed})"
        yield f"    {outcome.states:,} {orbits}; {outcome.steps:,} steps; depth {outcome.depth}{duration}"
        if not exploration.symmetric:
            yield f"    symmetry {exploration.symmetry}"
        threads = ", 1 thread" if exploration.threads == 1 else f", {exploration.threads} threads"
        reductions = "; ".join(exploration.reductions) or "none"
        yield f"    engine: {exploration.engine}{threads if measured else ''}; reductions: {reductions}"
        if outcome.reduced_after is not None:
            reduction = " and ".join(outcome.abstractions) or "partial-order reduction"
            reduction += f" and flooding of {', '.join(outcome.flooded)}" if outcome.flooded else ""
            restart_note = f"restarted with {reduction} after {outcome.reduced_after:,} states"
            yield f"    {restart_note}; the counts are those of the reduced search"
        if exploration.is_proved:
            yield "    safety is proved by induction; the counts are those of a short coverage search"
        for bound in () if exploration.is_proved else sorted(outcome.reached):
            stops = ", and time may stop at it" if model.protocol.clocks is not None else ""
            verb = "may be" if outcome.flooded else "was"
            yield f"    the bound {bound} {verb} reached; runs that exceed it are not covered{stops}"
        if outcome.status is Status.EXHAUSTED and not outcome.reached:
            is_whole = outcome.reduced_after is None and outcome.omission is None
            yield "    no bound was reached" + (", so this is the entire state space" if is_whole else "")
    for result in exploration.liveness:
        yield from _format_liveness(result, measured)
    for remark in exploration.remarks:
        yield f"    {remark}"


def _format_liveness(result: LivenessResult, measured: bool) -> Iterator[str]:
    """Yield the result and statistics of a liveness property."""
    duration = f"; {result.seconds:.2f} s" if measured else ""
    yield f"    {result.claim.kind.value} {result.claim.name}:"
    if result.stopped is not None:
        yield "      unknown: the search did not finish"
    else:
        match result:
            case RecoversResult():
                yield from _format_recovers(result, duration)
            case LeadsToResult():
                yield from _format_leads_to(result, duration)
            case BoundedResponseResult():
                yield from _format_bounded_response(result, duration)
                yield from _format_needs(result)
            case StaysResult():
                yield from _format_stays(result, duration)
            case _:
                assert_never(result)


def _format_recovers(result: RecoversResult, duration: str) -> Iterator[str]:
    if result.is_proved:
        yield "      the goal is reachable from all states within the bounds"
        yield from _format_needs(result)
        yield from _format_down_processes(result)
        yield f"      after faults stop, without using older messages; proved with a recovery schedule{duration}"
        return
    noun = "random states" if result.is_sampled else "states"
    states = f"{'the first ' if result.is_partial else ''}{result.start_states:,} {noun}"
    states += " without older messages" if result.ignores_messages else ""
    states += " up to symmetry" if result.symmetric else ""
    if result.holds:
        yield f"      the goal is reachable from all {states}"
    elif result.is_tested:
        yield f"      only tested: the goal is reachable from each of {states}"
    yield from _format_needs(result)
    if result.failing_states:
        yield f"      the goal is unreachable from {result.failing_states:,} of {states}"
    if result.blocked_states:
        bounds = ", ".join(result.bounds) or "the limits"
        yield f"      no path to the goal was found from {result.blocked_states:,} of {states} within {bounds}"
    yield from _format_down_processes(result)
    raised = _format_raised_bounds(result.raised_by)
    capacity = f", channel capacity raised by {result.extra_capacity}" if result.extra_capacity else ""
    yield f"      after faults stop, {raised}{capacity}; engine: {result.engine}{duration}"


def _format_needs(result: RecoversResult | BoundedResponseResult) -> Iterator[str]:
    for need in result.needs:
        if need.is_certain:
            yield f"      but {need.describe()}: {describe_risk(need, has_deadline=result.claim.within is not None)}"
            yield from (f"        {number}. {step}" for number, step in enumerate(need.run, 1))
        else:
            yield f"      {need.describe()}"


def _format_down_processes(result: RecoversResult | BoundedResponseResult) -> Iterator[str]:
    """Yield a line that states which processes may be permanently down."""
    kind = result.claim.quorum_of
    if kind is None:
        return
    away = "permanently down" if isinstance(result, BoundedResponseResult) else "down and disconnected"
    if result.claim.one_is_enough:
        yield f"      with all {kind}s but one {away}, for any choice of survivor"
    elif result.claim.quorum_is_own:
        yield f"      with any {kind}s {away}, as long as every survivor regards the survivors as a quorum"
        yield "      or is behind a survivor that does so with committed members"
    elif result.max_down:
        gone = f"any {result.max_down} {kind}s" if result.max_down > 1 else f"any one {kind}"
        yield f"      with {gone} {away}, as long as a quorum remains"
    else:
        yield f"      with all {kind}s up, because no smaller set is a quorum"


def _format_bounded_response(result: BoundedResponseResult, duration: str) -> Iterator[str]:
    noun = "random states" if result.is_sampled else "states"
    states = f"{result.start_states:,} {noun}" + (" up to symmetry" if result.symmetric else "")
    yield f"      {'only tested: ' if result.is_tested else ''}{result.describe()}"
    yield f"      {f'from {result.failing_states:,} of' if result.failing_states else 'checked from'} {states}"
    yield from _format_down_processes(result)
    if result.claim.then is None:
        yield "      measured from when faults stop and all remaining processes are up, connected and not paused"
    else:
        yield "      measured from when the left side is true"
    for line in result.timing:
        yield f"      {line}"
    if result.bounds:
        yield f"      reached {', '.join(result.bounds)}; runs beyond that may take longer"
    yield f"      {_format_raised_bounds(result.raised_by)}; engine: {result.engine}{duration}"


def _format_leads_to(result: LeadsToResult, duration: str) -> Iterator[str]:
    yield f"      {'only tested: ' if result.is_tested else ''}{result.describe()}"
    yield f"      fairness: {result.fairness}" if str(result.fairness) else "      no fairness assumption"
    if result.bounds:
        caveat = "; runs beyond that are not covered" if result.holds else ""
        yield f"      reached {', '.join(result.bounds)}{caveat}"
    if result.rebased:
        names = ", ".join(result.rebased)
        yield f"      {names}: stored relative to the smallest value, so the bound limits the gap between values"
    size = f"{result.states:,} states without symmetry, {result.steps:,} steps; " if result.states else ""
    calm = f"{_format_raised_bounds(result.raised_by)} after faults stop; " if result.fairness.calm else ""
    yield f"      {size}{calm}engine: {result.engine}{duration}"


def _format_stays(result: StaysResult, duration: str) -> Iterator[str]:
    if result.is_tested:
        yield f"      only tested: {result.describe()}"
        return
    assumption = f", while {describe_network_assumption(result.spared, result.claim)}" if result.claim.quorum_of else ""
    yield f"      {result.describe()}{assumption}"
    if result.states:
        others = (
            "all other messages may be lost, and other processes may fail; "
            if result.claim.quorum_of is not None
            else ""
        )
        method = "with clock abstraction" if result.is_abstract else "without symmetry"
        yield f"      {others}{result.states:,} states {method}"
    if result.idle_inputs:
        yield f"      {describe_idle_inputs(result.idle_inputs)}"
    if result.omits_input_states:
        yield "      the steady states that inputs lead to were checked only in part"
    for line in result.timing:
        yield f"      {line}"
    for bound in result.bounds:
        verb = "may be" if result.is_abstract else "was"
        yield f"      the bound {bound} {verb} reached; runs that exceed it are not covered"
    yield f"      engine: {result.engine}{duration}"


def _format_raised_bounds(more: int) -> str:
    return f"bounds raised by {more}" if more else "bounds unchanged"


def warn_of_small_sizes(verdict: Verdict) -> Iterator[str]:
    """Warn if no check has more than three processes, because many wrong quorums are still majorities of three."""
    if verdict.answer is not Answer.HOLDS:
        return
    models = [exploration.model for exploration in verdict.explorations]
    rows = [sizes for check in verdict.protocol.checks for row in check.rows for sizes in row.sizes]
    nodes = walk_with_callees(verdict.protocol, verdict.protocol.handlers)
    compared = (size for node in nodes if isinstance(node, Compare) for size in find_nodes(node, Size))
    counted = [size.set.type.of.kind for size in compared if isinstance(size.set, Everyone)]
    for kind in dict.fromkeys((*(kind for model in models for kind, _ in quorum_definitions(model)), *counted)):
        index = models[0].kind_index[kind]
        largest = max(sizes[index] for sizes in (*rows, *(model.sizes for model in models)))
        if largest <= 3:
            yield (
                f"no check has more than {count(largest, kind)}, "
                f"but some quorum bugs need at least {count(largest + 1, kind)} to appear"
            )


def _format_coverage(verdict: Verdict) -> Iterator[str]:
    coverage = verdict.coverage
    if coverage.complete:
        yield f"  coverage: {coverage.taken} of {coverage.total} handlers and branches taken"
    else:
        yield f"  coverage: {coverage.taken} of {coverage.total} taken so far; the search did not finish"
    yield from (f"    {line}" for line in describe_coverage_gaps(verdict))


def describe_coverage_gaps(verdict: Verdict) -> Iterator[str]:
    """Yield the handlers, branches and `reachable` properties that no explored run reaches."""
    coverage = verdict.coverage
    needed = {what: f" (it is reached with {bound})" for what, bound in coverage.stopped_by}
    for label, line in coverage.not_yet:
        yield f"line {line} was not reached by any random walk: {label}"
    for label, line in coverage.missing:
        yield f"line {line} never runs: {label}{needed.get((label, line), '')}"
    responses = list_unmet_responses(verdict)
    for name in coverage.unwitnessed:
        gap = f"the left side of {name} is never true" if name in responses else f"{name} is never reached"
        yield gap + needed.get((name, 0), "")


def _format_properties(verdict: Verdict) -> Iterator[str]:
    """Yield one line per property, with its worst result over all explorations."""
    order = [
        Result.VIOLATED,
        Result.UNDECIDED,
        Result.TESTED,
        Result.WITNESSED,
        Result.NOT_WITNESSED,
        Result.HOLDS,
    ]
    worst: dict[str, PropertyResult] = {}
    sizes = dict.fromkeys(describe_sizes(exploration.model) for exploration in verdict.explorations)
    sizes |= dict.fromkeys(verdict.skipped)
    checked_sizes: dict[str, dict[str, None]] = {}
    for exploration in verdict.explorations:
        for result in exploration.properties:
            checked_sizes.setdefault(result.name, {})[describe_sizes(exploration.model)] = None
            if exploration.is_optional(result) and verdict.coverage.complete:
                continue
            previous = worst.get(result.name)
            if previous is None or order.index(result.result) < order.index(previous.result):
                worst[result.name] = result
    for result in verdict.undecided:
        worst[result.name], checked_sizes[result.name] = result, sizes
    if worst:
        yield "  properties:"
        width = max(len(f"{entry.kind} {entry.name}") for entry in worst.values())
        for entry in worst.values():
            without = f", assuming no {' or '.join(entry.without)}" if entry.without else ""
            restriction = (
                f", for {' and '.join(checked_sizes[entry.name])} only"
                if len(checked_sizes[entry.name]) < len(sizes)
                and entry.result not in (Result.VIOLATED, Result.WITNESSED, Result.UNDECIDED)
                else ""
            )
            yield f"    {f'{entry.kind} {entry.name}':<{width}}  {entry.result.value}{without}{restriction}"
            if description := quote_description(verdict.protocol, entry.name) or STANDARD_TEXTS.get(entry.name):
                yield f"      {description}"
    if unchecked := [name for name in verdict.not_decided if name not in worst]:
        yield f"  not checked: {', '.join(unchecked)}"


def describe_model_faults(model: Model) -> str:
    return describe_faults(model.faults, timed=model.protocol.clocks is not None)


def describe_representatives(model: Model) -> Iterator[str]:
    """Yield the values that stand for all others, for each argument that is only compared with constants."""
    for (_, name), values in model.caps.representatives.items():
        yield f"{name} is only compared with constants, so it was tried with {', '.join(map(str, values))}"


def _format_bytes(amount: int) -> str:
    return f"{amount / 2**20:,.1f} MiB" if amount < 2**30 else f"{amount / 2**30:,.2f} GiB"
