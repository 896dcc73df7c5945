"""Check log files against a spec, and assemble the verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.log_validation.errors import LIMIT_ERRORS, LimitReachedError, LogInputError
from oneleader.modelcheck.log_validation.graph import Cluster
from oneleader.modelcheck.log_validation.log_files import LogSet, iter_assignments, list_sizes, read_logs
from oneleader.modelcheck.log_validation.log_map import LogMap
from oneleader.modelcheck.log_validation.moves import MoveTable
from oneleader.modelcheck.log_validation.refute import Refutation, find_missing_step
from oneleader.modelcheck.log_validation.replay import replay
from oneleader.modelcheck.log_validation.search import WINDOW_SPAN, RunStep, Search, Undecided
from oneleader.modelcheck.log_validation.timeline import Event, build_timeline
from oneleader.modelcheck.log_validation.verdict import (
    EXIT_STATUS,
    Answer,
    Explanation,
    GapSteps,
    LoggedNode,
    LogLine,
    LogVerdict,
    Rejection,
    RuleMatches,
)
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

PRECEDING_EVENTS = 3


class Outcome(NamedTuple):
    """A verdict and, for an unexplained line, the steps that lead to it."""

    verdict: LogVerdict
    trace: Trace | None = None


def validate_logs(
    protocol: Protocol, log_map: LogMap, files: Sequence[tuple[str | None, str]], nodes: int | None, context: RunContext
) -> Outcome:
    """Decide whether a run of the spec explains the files, each given with its node's identity or None.

    The logs are rejected only if every cluster size and every owner of an anonymous log that is tried leads to a
    refutation.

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
        advice=[],
    )
    outcomes: list[Outcome] = []
    try:
        logs = read_logs(log_map, files, context)
        rules = zip(log_map.rules, logs.matches, strict=True)
        verdict = replace(verdict, rules=[RuleMatches(rule.line, rule.pattern, count) for rule, count in rules])
        sizes = list_sizes(logs, nodes)
        for size in sizes:
            table = MoveTable(protocol, size, log_map)
            for owners in iter_assignments(logs, size, context):
                outcome = _check_assignment(verdict, table, logs, owners, context)
                if outcome.verdict.answer != "explained":
                    outcomes.append(outcome)
                elif outcomes and size > len(outcomes[0].verdict.nodes):
                    reason = f"the logs can be explained only if the cluster has {size} nodes, and they show fewer"
                    return _doubt(_get_furthest(outcomes), reason, ["give the size of the cluster with --nodes"])
                else:
                    return outcome
    except LIMIT_ERRORS as limit:
        reason, advice = _describe_limit(limit)
        return _doubt(_get_furthest(outcomes) if outcomes else Outcome(verdict), reason, [advice])
    if not outcomes:
        raise LogInputError("the logs do not say which node wrote them; pass each file as NAME=FILE")
    undecided = [outcome for outcome in outcomes if outcome.verdict.answer == "unknown"]
    return _get_furthest(undecided or outcomes)


def _describe_limit(limit: Exception) -> tuple[str, str]:
    if isinstance(limit, LimitReachedError):
        return str(limit), limit.advice
    return "the time limit was reached", "raise the time limit with --time"


def _get_furthest(outcomes: list[Outcome]) -> Outcome:
    return max(outcomes, key=lambda outcome: (-len(outcome.verdict.nodes), outcome.verdict.explained_events))


def _conclude(verdict: LogVerdict, answer: Answer) -> LogVerdict:
    return replace(verdict, answer=answer, exit_status=EXIT_STATUS[answer])


def _doubt(outcome: Outcome, reason: str, advice: list[str]) -> Outcome:
    """Make an outcome unknown, unless it already is for a more specific reason."""
    if outcome.verdict.reason is not None:
        return outcome
    return outcome._replace(verdict=replace(_conclude(outcome.verdict, "unknown"), reason=reason, advice=advice))


def _check_assignment(
    verdict: LogVerdict, table: MoveTable, logs: LogSet, owners: tuple[int, ...], context: RunContext
) -> Outcome:
    timelines = []
    nodes = []
    notes = list(logs.notes)
    for node, name in enumerate(table.names):
        sources = [source for source, owner in zip(logs.sources, owners, strict=True) if owner == node]
        segments = [segment for source in sources for segment in source.segments]
        timelines.append(build_timeline(table, node, logs.identities, segments, context))
        identity = logs.identities[node] if node < len(logs.identities) else None
        nodes.append(LoggedNode(str(name), identity, [segment.file for segment in segments]))
        notes += timelines[-1].notes
        guessed = (source.segments[0].file for source in sources if source.identity != identity)
        notes += (f"{file} does not name its node, and is taken to be the log of {identity}" for file in guessed)
    if any(fault.up_to is not None for fault in table.model.protocol.faults):
        notes.append("the spec's limit on the number of faults was not applied")
    events = sum(len(timeline.events) + len(timeline.undone) for timeline in timelines)
    if not events:
        raise LogInputError(f"no line describes a step of its own node; check `identity` in {table.log_map.name}")
    verdict = replace(verdict, nodes=nodes, notes=notes, events=events)
    cluster = Cluster(table, timelines, context)
    search = Search(cluster)
    try:
        failure = search.explain()
        if failure is None:
            verdict = replace(verdict, explained_events=events, explanation=_explain(search))
            return Outcome(_conclude(verdict, "explained"))
    except LIMIT_ERRORS as limit:
        reason, remedy = _describe_limit(limit)
        advice = [*_advise(cluster, search.floor, search.floor + WINDOW_SPAN), remedy]
        verdict = replace(verdict, explained_events=sum(at.position for at in search.current))
        return _doubt(Outcome(verdict), f"{reason} in {verdict.counter} {search.floor}", advice)
    if isinstance(failure, Undecided):
        verdict = replace(verdict, explained_events=sum(at.position for at in search.current))
        reason = f"no run was found for {verdict.counter} {failure.floor} to {failure.top}, but one may exist"
        return _doubt(Outcome(verdict), reason, _advise(cluster, failure.floor, failure.top))
    rejection, trace = _reject(search, failure)
    notes = [*_describe_causes(cluster, failure), *notes]
    verdict = replace(verdict, explained_events=sum(failure.explained), rejection=rejection, notes=notes)
    outcome = Outcome(_conclude(verdict, "not explained"), trace)
    doubts = [*logs.doubts, *(doubt for timeline in timelines for doubt in timeline.doubts)]
    advice = ["check the lines before and after that point separately"]
    return _doubt(outcome, f"a line is unexplained, but {doubts[0]}", advice) if doubts else outcome


def _quote(events: Iterable[Event]) -> list[LogLine]:
    return [LogLine(event.line.file, event.line.number, event.line.text) for event in events]


def _name_event(cluster: Cluster, step: RunStep) -> str:
    assert step.move is not None
    if step.received is not None:
        return f"receive {cluster.table.decode(step.received).message}"
    label = step.move.step
    return label.kind.value if label.kind is StepKind.RESTART else f"{label.kind.value} {label.name}"


def _explain(search: Search) -> Explanation:
    cluster = search.cluster
    _, leaderships = replay(cluster, search.base, search.run)
    steps = [step for step in search.run if step.move is not None]
    hidden = Counter(_name_event(cluster, step) for step in steps if step.before.position == step.after.position)
    undone = [event for timeline in cluster.timelines for event in timeline.undone]
    gaps: Counter[str] = Counter()
    for step in steps:
        if step.excuse is not None:
            node, position, undoes = step.excuse
            timeline = cluster.timelines[node]
            if undoes:
                undone += timeline.events[step.before.position : position]
            else:
                gaps[
                    timeline.gaps.get(position) or f"in the crash before {timeline.events[position].line.location}"
                ] += 1
    logged = (step for step in search.run if step.before.position < step.after.position)
    form_count = cluster.table.form_count
    ages = (step.before.counter - step.received // form_count for step in steps if step.received is not None)
    return Explanation(
        steps=len(steps),
        leaderships=leaderships,
        shows_leader=any(cluster.table.views[step.after.shape][-1] for step in logged),
        starts_at=search.base if search.base > cluster.table.initial_counter else None,
        hidden_steps=dict(hidden.most_common()),
        gaps=[GapSteps(where, count) for where, count in gaps.most_common()],
        undone=_quote(undone),
        oldest_message=max([0, *ages]),
    )


def _reject(search: Search, refutation: Refutation) -> tuple[Rejection, Trace | None]:
    cluster = search.cluster
    timeline = cluster.timelines[refutation.node]
    position = refutation.position
    level = timeline.levels[position]
    try:
        trace: Trace | None = replay(cluster, search.base, search.run)[0]
    except LIMIT_ERRORS:
        trace = None
    others = (other for other in cluster.timelines if other is not timeline and other.find_end(level))
    rejection = Rejection(
        line=_quote([timeline.events[position]])[0],
        node=str(cluster.table.names[refutation.node]),
        counter=level,
        preceding=_quote(timeline.events[max(position - PRECEDING_EVENTS, 0) : position]),
        contradicts=_quote(refutation.contradicted),
        other_nodes=[] if refutation.contradicted else _quote(o.events[o.find_end(level) - 1] for o in others),
        also_unexplained=_quote(refutation.also_unexplained),
        run=[] if trace is None else [scene.title for scene in describe_trace(trace).scenes],
    )
    return rejection, trace


def _describe_causes(cluster: Cluster, refutation: Refutation) -> Iterator[str]:
    """Name the step that the log lacks, and quote the spec's description, which may say how real systems differ."""
    try:
        missing = find_missing_step(cluster, refutation)
    except LIMIT_ERRORS:
        missing = None  # The refutation stands without its cause.
    if missing is not None:
        name = cluster.table.names[refutation.node]
        yield f"{name} cannot lead here without a step of the kind `{missing.text}`, and its log lacks that line"
    if description := cluster.table.model.protocol.description:
        yield f'the spec is described as "{description}"'


def _advise(cluster: Cluster, floor: int, top: int) -> list[str]:
    """Name the logs and the rules that would narrow the search between two counter values."""
    advice: list[str] = []
    for timeline in cluster.timelines:
        positions = range(timeline.find_last_dated(floor - 1), timeline.find_end(top) + 1)
        advice += (f"add the lines written {where}" for at, where in timeline.gaps.items() if at in positions)
    table = cluster.table
    logged = {entry.name for entry in table.log_map.always_logged}
    variables = [variable.name for variable in table.kind.variables if variable.durable and variable.name not in logged]
    messages = [message.name for message in table.model.protocol.messages if message.name not in logged]
    if variables or messages:
        hidden = ", ".join([*variables, *(f"send {name}" for name in messages)])
        advice.append(f"add rules and `always_logged` entries for steps that are now hidden: {hidden}")
    return advice
