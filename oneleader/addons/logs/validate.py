"""Check log files against a spec, and assemble the verdict."""

from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import filterfalse
from typing import NamedTuple

from msgspec.structs import replace

from oneleader.addons.logs.account import list_elections
from oneleader.addons.logs.contradictions import Contradiction, iter_contradictions
from oneleader.addons.logs.errors import LIMIT_ERRORS, LimitReachedError, LogInputError
from oneleader.addons.logs.facts import ElectionRoles, Fact, FactKind, list_facts, list_reported_votes
from oneleader.addons.logs.graph import Cluster
from oneleader.addons.logs.later_lines import check_later_lines, list_later_contradictions
from oneleader.addons.logs.leniency import LenientReading, list_lenient_readings
from oneleader.addons.logs.log_files import LogSet, iter_assignments, list_sizes, read_logs
from oneleader.addons.logs.log_map import LogMap
from oneleader.addons.logs.moves import MoveTable
from oneleader.addons.logs.rejection import (
    add_run,
    describe_contradiction,
    describe_refutation,
    quote_events,
)
from oneleader.addons.logs.replay import replay
from oneleader.addons.logs.scan_process import LogFile, scan_files
from oneleader.addons.logs.search import WINDOW_SPAN, RunStep, Search, Undecided
from oneleader.addons.logs.timeline import Timeline, build_timeline
from oneleader.addons.logs.verdict import (
    EXIT_STATUS,
    Answer,
    Explanation,
    GapSteps,
    LaterLines,
    LoggedNode,
    LogVerdict,
    Rejection,
    RuleMatches,
)
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

CHART_SPAN = 2
"""The number of counter values over which a run is sought, to draw what led to a direct contradiction."""


class LogValidationResult(NamedTuple):
    """A verdict and, for an unexplained line, the steps that lead to it and a function that checks the later lines."""

    verdict: LogVerdict
    trace: Trace | None = None
    check_later: Callable[[], LaterLines | None] | None = None


def validate_logs(
    protocol: Protocol, log_map: LogMap, files: Sequence[tuple[str | None, str]], nodes: int | None, context: RunContext
) -> LogValidationResult:
    """Decide whether a run of the spec explains the files, each given with its node's identity or None.

    The logs are rejected only if every cluster size and every owner of an anonymous log that is tried leads to a
    refutation, also in the most lenient reading of the files.

    Raises:
        LogInputError: The logs cannot be used.
    """
    verdict = LogVerdict(
        format="oneleader-validate-logs",
        version=1,
        protocol=protocol.name,
        spec_sha256=protocol.source.sha256,
        map=log_map.name,
        answer="unknown",
        exit_status=EXIT_STATUS["unknown"],
        counter=log_map.counter,
        always_logged=[entry.text for entry in log_map.always_logged],
        nodes=[],
        rules=[],
        events=0,
        explained_events=0,
        notes=[],
        elections=[],
        reasons=[],
        advice=[],
    )
    try:
        scanned = scan_files(log_map, files, context)
    except LIMIT_ERRORS as limit:
        reason, advice = _describe_limit(limit)
        return _doubt(LogValidationResult(verdict), reason, [advice])
    check = partial(_check_reading, verdict, protocol, nodes, context)
    outcome = check(log_map, scanned)
    if outcome.verdict.answer != "not explained" or outcome.check_later is None:
        return outcome

    def is_rejected(reading: LenientReading) -> bool:
        with suppress(LogInputError):  # A doubtful line may be the only one of its file.
            return check(reading.log_map, reading.files).verdict.answer == "not explained"
        return False

    readings = list_lenient_readings(log_map, scanned, outcome.verdict)
    if readings and not is_rejected(readings[-1]):
        doubts = next(filterfalse(is_rejected, readings[:-1]), readings[-1]).doubts
        reason = f"a line is unexplained, but {'; '.join(doubt.reason for doubt in doubts)}"
        return _doubt(outcome, reason, list(dict.fromkeys(doubt.advice for doubt in doubts)))
    return outcome._replace(verdict=replace(outcome.verdict, later=outcome.check_later()))


def _check_reading(
    verdict: LogVerdict,
    protocol: Protocol,
    nodes: int | None,
    context: RunContext,
    log_map: LogMap,
    files: Sequence[LogFile],
) -> LogValidationResult:
    outcomes: list[LogValidationResult] = []
    try:
        logs = read_logs(log_map, files, context)
        verdict = replace(verdict, reasons=logs.reasons, warnings=logs.warnings, notes=logs.notes)
        rules = zip(log_map.rules, logs.matches, strict=True)
        verdict = replace(
            verdict, rules=[RuleMatches(rule.line, rule.pattern, count, rule.describes_step) for rule, count in rules]
        )
        if not any(rule.describes_step and rule.lines for rule in verdict.rules):
            advice = "add the lines in which the nodes change their role, and check that the map fits their format"
            return _doubt(LogValidationResult(verdict), "the lines give reasons, but show no step to check", [advice])
        sizes = list_sizes(logs, nodes)
        roles = ElectionRoles(protocol, log_map, context)
        for size in sizes:
            table = MoveTable(protocol, size, log_map)
            for owners in iter_assignments(logs, size, context):
                outcome = _check_assignment(verdict, table, roles, logs, owners, context)
                if outcome.verdict.answer != "explained":
                    outcomes.append(outcome)
                elif outcomes and size > len(outcomes[0].verdict.nodes):
                    reason = f"the logs can be explained only if the cluster has {size} nodes, and they show fewer"
                    return _doubt(_get_furthest(outcomes), reason, ["give the size of the cluster with --nodes"])
                else:
                    return outcome
    except LIMIT_ERRORS as limit:
        reason, advice = _describe_limit(limit)
        return _doubt(_get_furthest(outcomes) if outcomes else LogValidationResult(verdict), reason, [advice])
    if not outcomes:
        raise LogInputError("the logs do not say which node wrote them; pass each file as NAME=FILE")
    undecided = [outcome for outcome in outcomes if outcome.verdict.answer == "unknown"]
    return _get_furthest(undecided or outcomes)


def _describe_limit(limit: Exception) -> tuple[str, str]:
    if isinstance(limit, LimitReachedError):
        return str(limit), limit.advice
    return "the time limit was reached", "raise the time limit with --time"


def _get_furthest(outcomes: list[LogValidationResult]) -> LogValidationResult:
    return max(outcomes, key=lambda outcome: (-len(outcome.verdict.nodes), outcome.verdict.explained_events))


def _conclude(verdict: LogVerdict, answer: Answer) -> LogVerdict:
    return replace(verdict, answer=answer, exit_status=EXIT_STATUS[answer])


def _doubt(outcome: LogValidationResult, reason: str, advice: list[str]) -> LogValidationResult:
    """Make an outcome unknown, unless it already is for a more specific reason."""
    if outcome.verdict.reason is not None:
        return outcome
    return outcome._replace(verdict=replace(_conclude(outcome.verdict, "unknown"), reason=reason, advice=advice))


def _check_assignment(
    verdict: LogVerdict,
    table: MoveTable,
    roles: ElectionRoles,
    logs: LogSet,
    owners: tuple[int, ...],
    context: RunContext,
) -> LogValidationResult:
    timelines = []
    nodes = []
    notes = list(logs.notes)
    for node, name in enumerate(table.names):
        sources = [source for source, owner in zip(logs.sources, owners, strict=True) if owner == node]
        segments = [segment for source in sources for segment in source.segments]
        timelines.append(build_timeline(table, node, logs.identities, segments, context))
        identity = logs.identities[node] if node < len(logs.identities) else None
        is_guessed = bool(sources) and all(source.identity is None for source in sources)
        prefix = next((source.origin for source in sources if source.origin), None)
        nodes.append(LoggedNode(str(name), identity, [segment.file for segment in segments], is_guessed, prefix))
        notes += timelines[-1].notes
        guessed = (source.origin or source.segments[0].file for source in sources if source.identity != identity)
        notes += (f"{file} does not name its node, and is taken to be the log of {identity}" for file in guessed)
    if any(fault.up_to is not None for fault in table.model.protocol.faults):
        notes.append("the spec's limit on the number of faults was not applied")
    events = sum(len(timeline.events) + len(timeline.undone) for timeline in timelines)
    if not events:
        raise LogInputError(f"no line describes a step of its own node; check `identity` in {table.log_map.name}")
    facts = list_facts(table, roles, timelines)
    elections = list_elections(
        [node.name for node in nodes], timelines, [*facts, *list_reported_votes(roles, timelines)]
    )
    skipped = logs.skipped_steps + sum(timeline.skipped_steps for timeline in timelines)
    verdict = replace(verdict, nodes=nodes, notes=notes, events=events, skipped_events=skipped, elections=elections)
    outcome = _decide(verdict, Cluster(table, timelines, context), facts)
    doubts = [*logs.doubts, *(doubt for timeline in timelines for doubt in timeline.doubts)]
    if outcome.verdict.answer != "not explained" or not doubts:
        return outcome
    advice = ["check the lines before and after that point separately"]
    return _doubt(outcome, f"a line is unexplained, but {doubts[0]}", advice)


def _decide(verdict: LogVerdict, cluster: Cluster, facts: Sequence[Fact]) -> LogValidationResult:
    search = None
    try:
        search = Search(cluster)
        contradictions = iter_contradictions(cluster, facts)
        if (contradiction := next(contradictions, None)) is not None:
            search.approach(_list_positions_before(cluster.timelines, contradiction), CHART_SPAN)
            explained = sum(at.position for at in search.current)
            outcome = _reject(verdict, search, describe_contradiction(cluster, contradiction), explained)
            return outcome._replace(
                check_later=partial(list_later_contradictions, cluster, contradiction, contradictions)
            )
        if (failure := search.explain()) is None:
            verdict = replace(verdict, explained_events=verdict.events, explanation=_explain(search, facts))
            return LogValidationResult(_conclude(verdict, "explained"))
    except LIMIT_ERRORS as limit:
        reason, remedy = _describe_limit(limit)
        if search is None:
            return _doubt(LogValidationResult(verdict), reason, [remedy])
        advice = [*_advise(cluster, search.floor, search.floor + WINDOW_SPAN), remedy]
        verdict = replace(verdict, explained_events=sum(at.position for at in search.current))
        return _doubt(LogValidationResult(verdict), f"{reason} in {verdict.counter} {search.floor}", advice)
    if isinstance(failure, Undecided):
        verdict = replace(verdict, explained_events=sum(at.position for at in search.current))
        reason = f"no run was found for {verdict.counter} {failure.floor} to {failure.top}, but one may exist"
        return _doubt(LogValidationResult(verdict), reason, _advise(cluster, failure.floor, failure.top))
    outcome = _reject(verdict, search, describe_refutation(cluster, failure), sum(failure.explained))
    return outcome._replace(check_later=partial(check_later_lines, cluster, failure.level))


def _list_positions_before(timelines: Sequence[Timeline], contradiction: Contradiction) -> list[int]:
    positions = [timeline.find_end(contradiction.level) for timeline in timelines]
    node, positions[node] = contradiction.later
    return positions


def _reject(verdict: LogVerdict, search: Search, rejection: Rejection, explained_events: int) -> LogValidationResult:
    rejection, trace = add_run(rejection, search)
    # The spec's description may say how real systems differ from it.
    description = search.cluster.table.model.protocol.description
    notes = [*verdict.notes, *([f'the spec is described as "{description}"'] if description else [])]
    verdict = replace(verdict, explained_events=explained_events, rejection=rejection, notes=notes)
    return LogValidationResult(_conclude(verdict, "not explained"), trace)


def _name_event(cluster: Cluster, step: RunStep) -> str:
    assert step.move is not None
    if step.received is not None:
        return f"receive {cluster.table.decode(step.received).message}"
    label = step.move.step
    return label.kind.value if label.kind is StepKind.RESTART else f"{label.kind.value} {label.name}"


def _explain(search: Search, facts: Sequence[Fact]) -> Explanation:
    cluster = search.cluster
    _, leaderships = replay(cluster, search.base, search.run, is_complete=True)
    leading = {(fact.node, fact.position) for fact in facts if fact.kind is FactKind.LEADS}
    shown = {
        (step.after.node, step.after.counter)
        for step in search.run
        for position in range(step.before.position, step.after.position)
        if (step.after.node, position) in leading
    }
    shown |= {(fact.peer, fact.counter) for fact in facts if fact.kind is FactKind.FOLLOWS and fact.peer is not None}
    steps = [step for step in search.run if step.move is not None]
    hidden = Counter(_name_event(cluster, step) for step in steps if step.before.position == step.after.position)
    undone = [event for timeline in cluster.timelines for event in timeline.undone]
    gaps: Counter[str] = Counter()
    for step in steps:
        if step.excuse is not None:
            node, position, undoes, _ = step.excuse
            timeline = cluster.timelines[node]
            if undoes:
                undone += timeline.events[step.before.position : position]
            else:
                gaps[
                    timeline.gaps.get(position) or f"in the crash before {timeline.events[position].line.location}"
                ] += 1
    form_count = cluster.table.form_count
    ages = (step.before.counter - step.received // form_count for step in steps if step.received is not None)
    return Explanation(
        steps=len(steps),
        leaderships=len(shown),
        assumed_leaderships=max(len(leaderships) - len(shown), 0),
        shows_leader=bool(shown),
        starts_at=search.base if search.base > cluster.table.initial_counter else None,
        hidden_steps=dict(hidden.most_common()),
        gaps=[GapSteps(where, count) for where, count in gaps.most_common()],
        undone=quote_events(undone),
        oldest_message=max([0, *ages]),
    )


def _advise(cluster: Cluster, floor: int, top: int) -> list[str]:
    """Name the logs and the rules that would narrow the search between two counter values."""
    advice: list[str] = []
    for timeline in cluster.timelines:
        positions = range(timeline.find_last_dated(floor - 1), timeline.find_end(top) + 1)
        gaps = {at: where for at, where in timeline.gaps.items() if at in positions}
        if timeline.events and timeline.events[0].claim.restart and floor <= cluster.table.initial_counter:
            gaps.pop(0, None)  # The log begins with what may be the node's first start.
        advice += (f"add the lines written {where}" for where in gaps.values())
    table = cluster.table
    logged = {entry.name for entry in table.log_map.always_logged}
    variables = [variable.name for variable in table.kind.variables if variable.durable and variable.name not in logged]
    messages = [message.name for message in table.model.protocol.messages if message.name not in logged]
    if variables or messages:
        hidden = ", ".join([*variables, *(f"send {name}" for name in messages)])
        advice.append(f"add rules and `always_logged` entries for steps that are now hidden: {hidden}")
    return advice
