"""Describe a line that no run explains: the rule that it breaks, its neighbours, and the steps that lead to it."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from oneleader.addons.logs.contradictions import Contradiction
from oneleader.addons.logs.errors import LIMIT_ERRORS
from oneleader.addons.logs.graph import Cluster
from oneleader.addons.logs.refute import Refutation, find_missing_step, find_sender, shows_leader
from oneleader.addons.logs.replay import replay
from oneleader.addons.logs.search import Search
from oneleader.addons.logs.timeline import Event, Timeline
from oneleader.addons.logs.verdict import LogLine, Rejection
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Trace

PRECEDING_EVENTS = 3


def quote_events(events: Iterable[Event]) -> list[LogLine]:
    return [LogLine(event.line.file, event.line.number, event.line.text) for event in events]


def describe_contradiction(cluster: Cluster, contradiction: Contradiction) -> Rejection:
    """Blame the later of two lines."""
    node, position = contradiction.later
    rival_node, rival_position = contradiction.earlier
    is_single = contradiction.earlier == contradiction.later
    rivals = [] if is_single else [cluster.timelines[rival_node].events[rival_position]]
    timeline = cluster.timelines[node]
    return Rejection(
        line=quote_events([timeline.events[position]])[0],
        node=str(cluster.table.names[node]),
        counter=contradiction.level,
        rule=contradiction.rule,
        preceding=_quote_preceding(timeline, position),
        contradicts=quote_events(rivals),
        other_nodes=_quote_other_nodes(cluster, timeline, contradiction.level),
        also_unexplained=[],
        run=[],
        run_lines=[],
    )


def describe_refutation(cluster: Cluster, refutation: Refutation) -> Rejection:
    timeline, level = cluster.timelines[refutation.node], refutation.level
    return Rejection(
        line=quote_events([refutation.event])[0],
        node=str(cluster.table.names[refutation.node]),
        counter=level,
        rule=_state_rule(cluster, refutation),
        preceding=[] if refutation.position is None else _quote_preceding(timeline, refutation.position),
        contradicts=quote_events(refutation.contradicted),
        other_nodes=_quote_other_nodes(cluster, timeline, level),
        also_unexplained=quote_events(refutation.also_unexplained),
        run=[],
        run_lines=[],
    )


def add_run(rejection: Rejection, search: Search) -> tuple[Rejection, Trace | None]:
    """Add the last steps of the run that the search has found, each with its line unless it is only assumed."""
    try:
        trace = replay(search.cluster, search.base, search.run)[0]
    except LIMIT_ERRORS:
        return rejection, None
    steps = [step for step in search.run if step.move is not None]
    lines: list[LogLine | None] = []
    for step in steps[len(steps) - len(trace.steps) :]:
        events: Sequence[Event] = search.cluster.timelines[step.after.node].events
        logged = events[step.before.position : step.after.position]
        if step.excuse is not None and step.excuse.undoes:
            logged = [event for event in logged if event.claim.restart]
        lines.append(next(iter(quote_events(logged)), None))
    return replace(rejection, run=[scene.title for scene in describe_trace(trace).scenes], run_lines=lines), trace


def _quote_preceding(timeline: Timeline, position: int) -> list[LogLine]:
    return quote_events(timeline.events[max(position - PRECEDING_EVENTS, 0) : position])


def _quote_other_nodes(cluster: Cluster, timeline: Timeline, level: int) -> list[LogLine]:
    others = (other for other in cluster.timelines if other is not timeline and other.find_end(level))
    return quote_events(other.events[other.find_end(level) - 1] for other in others)


def _state_rule(cluster: Cluster, refutation: Refutation) -> str:
    """Say what the line claims and no run allows, as precisely as the refutation shows it."""
    table, event = cluster.table, refutation.event
    name, when = table.names[refutation.node], f"in {table.log_map.counter} {refutation.level}"
    try:
        missing = find_missing_step(cluster, refutation)
    except LIMIT_ERRORS:
        missing = None  # The refutation stands without its cause.
    if missing is not None:
        return f"{name} cannot lead {when} without a step of the kind `{missing.text}`, and its log lacks that line"
    if refutation.position is None:
        return f"a crash undid this step of {name}, but no node can have sent the message that caused it"
    if shows_leader(cluster, refutation.node, event):
        return f"{name} leads {when}, but cannot have been elected"
    if event.claim.receives:
        message, sender = table.forms[min(event.claim.receives)].message, find_sender(cluster, event)
        source = "" if sender is None else f" from {table.names[sender]}"
        return f"{name} handles a `{message}`{source} {when}, which was never sent or cannot have this effect"
    if event.claim.sends:
        return f"{name} sends a `{table.forms[min(event.claim.sends)].message}` {when}, which no step can do here"
    return f"no step takes {name} to the state that this line shows"
