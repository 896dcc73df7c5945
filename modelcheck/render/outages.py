"""State how long the outages of the timely runs were, and what else those runs have noticed."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.liveness.results import Handover, Occasion, SlowEvent, TimelyResult
from oneleader.modelcheck.render.labels import quote_description
from oneleader.modelcheck.render.needless_elections import describe_needless_elections, describe_occasion
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.needless_elections import (
    select_deposing,
    select_handovers,
    select_slow_events,
    sum_needless_elections,
)
from oneleader.modelcheck.search.outage_figures import (
    OutageFigures,
    list_broken_links,
    list_endless_messages,
    summarize_outages,
)
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.step_text import describe_broken_links

STUCK = "the cluster stays stuck in some runs"
SAME_TIME = 0.9
"""The share of a measured time from which another one is not noticeably shorter."""
LONG_WAIT = 1.25
"""By how much a failover must exceed its election for the lease to be named as the cause."""
OCCASIONS = {
    Occasion.FOLLOWER_RETURN: "a follower returns from a long downtime",
    Occasion.LEADER_RESTART: "the leader restarts",
    Occasion.LEADER_RETURN: "a former leader returns from a long downtime",
    Occasion.SERVICE_RETURN: "a process of another type returns from a long downtime",
    Occasion.FOLLOWER_ISOLATION: "a follower has been cut off for a while",
    Occasion.LEADER_ISOLATION: "the leader has been cut off for a while",
    Occasion.INPUT: "`{0}` is called",
    Occasion.REPEATED_INPUT: "`{0}` is called several times in a row",
    Occasion.HANDOVER_AFTER_RESTART: "`{0}` is called just after a follower's restart",
    Occasion.HANDOVER_AFTER_INPUT: "`{0}` is called just after `{1}`",
}


def format_time(milliseconds: int) -> str:
    """Format a measured time, with no more digits than a sample supports."""
    seconds = milliseconds / 1000
    if milliseconds < 100:
        return f"{milliseconds} ms"
    return f"{seconds:.2f} s" if seconds < 1 else f"{seconds:.1f} s" if seconds < 20 else f"{seconds:,.0f} s"


def select_figures(results: Sequence[TimelyResult]) -> list[OutageFigures]:
    """Return the figures of the first property, and of any other with a slow recovery."""
    return [item for number, item in enumerate(summarize_outages(results)) if not number or item.is_slow]


def list_slower_goals(results: Sequence[TimelyResult]) -> list[OutageFigures]:
    """Return the figures that `select_figures` omits, although their typical or longest time exceeds the first's."""
    figures = summarize_outages(results)
    others = (item for item in figures[1:] if not item.is_slow)
    return [
        item for item in others if item.typical > figures[0].typical or item.times.longest > figures[0].times.longest
    ]


def describe_outages(results: Sequence[TimelyResult]) -> Iterator[str]:
    for number, figures in enumerate((*select_figures(results), *list_slower_goals(results))):
        is_failover = figures.failovers and not number and figures.slowest.model.protocol.leader is not None
        goal = quote_description(figures.slowest.model.protocol, figures.claim.name) or figures.claim.name
        failover = figures.node_failover if is_failover else None
        yield _describe_times("typically" if is_failover else f"{goal} typically takes", figures, failover)
        if failover is not None and failover > LONG_WAIT * figures.typical:
            yield f"the election takes {format_time(figures.typical)}; a generated node then waits for the old lease"
        if not number and (lease := figures.lapsing_lease) is not None:
            yield (
                f"these times are for the spec alone: a generated node cannot keep its lease of {lease:,} ms with such "
                "round trips; `oneleader compare` recommends longer timers"
            )
    for model, handover in select_handovers(results):
        yield from _describe_handover(model, handover)
    for model, event in select_slow_events(results):
        yield from _describe_slow_event(model, event)


def summarize_handover(handover: Handover) -> str:
    """Say for how long a call of an input leaves the cluster without a leader."""
    if handover.typical is None:
        return f"after `{handover.input}`, nobody takes over in {handover.stuck} of {count(handover.runs, 'run')}"
    text = f"after `{handover.input}`, typically {format_time(handover.typical)} without a leader"
    if handover.stuck:
        text += f", and nobody takes over in {handover.stuck} of {count(handover.runs, 'run')}"
    if not handover.is_slow or handover.crash is None:
        return text
    return (
        f"{text}, which is {'no' if handover.typical >= SAME_TIME * handover.crash else 'little'} better than a crash"
    )


def _describe_handover(model: Model, handover: Handover) -> Iterator[str]:
    """Yield the figure of a hand-over, and the steps of a slow one."""
    evidence = f"tested with {describe_sizes(model)}"
    yield f"{summarize_handover(handover)} ({evidence})" + (". For example:" if handover.example else "")
    yield from (f"- {line}" for line in handover.example)


def _describe_slow_event(model: Model, event: SlowEvent) -> Iterator[str]:
    occasion = OCCASIONS[event.occasion].format(*event.inputs)
    effect = f"{quote_description(model.protocol, event.goal) or event.goal} is false" if event.goal else "nobody leads"
    cause = f", until the timer `{event.timer}` has fired" if event.timer else ""
    share = f"{event.slow} of {count(event.runs, 'run')} with {describe_sizes(model)}"
    time = format_time(event.milliseconds)
    yield f"a long wait follows if {occasion}: {effect} for {time}{cause}, in {share} (tested). For example:"
    yield from (f"- {line}" for line in event.example)


def _describe_times(subject: str, figures: OutageFigures, failover: int | None = None) -> str:
    pace = figures.slowest.model.pace
    tested = f"tested with round trips of {pace.describe_round_trip()}" if pace.delays else "tested"
    longest = figures.times.longest if failover is None else max(figures.times.longest, *figures.node_failovers)
    timer = f", waiting for the timer `{figures.timer}`" if figures.timer else ""
    text = f"{subject} {format_time(failover or figures.typical)}; longest recovery {format_time(longest)}{timer}"
    return f"{STUCK}; in the others, {text} ({tested})" if figures.omits_stalls else f"{text} ({tested})"


def list_noteworthy(results: Sequence[TimelyResult]) -> dict[str, str]:
    """Return the paragraphs that should not wait for the end of a slow check, each under a topic that stays."""
    slow = (figures for figures in summarize_outages(results) if figures.is_slow)
    lines = {item.claim.name: _describe_times(f"{item.claim.name} typically takes", item) for item in slow}
    deposing = select_deposing(sum_needless_elections(results))
    lines |= {describe_occasion(item.count): "\n".join(describe_needless_elections(item)) for item in deposing}
    handovers = ((model, handover) for model, handover in select_handovers(results) if handover.is_slow)
    lines |= {f"`{handover.input}`": "\n".join(_describe_handover(model, handover)) for model, handover in handovers}
    for model, event in select_slow_events(results):
        lines[f"wait for {event.goal}, {event.timer}"] = "\n".join(_describe_slow_event(model, event))
    return lines | {line: line for line in (*warn_of_endless_messages(results), *remark_on_broken_links(results))}


def warn_of_endless_messages(results: Sequence[TimelyResult]) -> Iterator[str]:
    if names := [f"`{name}`" for name in list_endless_messages(results)]:
        yield f"the processes can answer each other with {join_words(names)} forever, without any timeout"


def remark_on_broken_links(results: Sequence[TimelyResult]) -> Iterator[str]:
    for result in list_broken_links(results):
        assert result.broken_links is not None
        cluster = describe_cluster(result.model.protocol, result.model.sizes)
        effect = "the leader keeps changing" if result.broken_links.has_leaders else f"{result.claim.name} is not met"
        losses = join_words(describe_broken_links(result.broken_links.links))
        yield f"with {cluster} and a connected quorum, {effect} if links stay broken: {losses}"
