"""State how often a disturbance has deposed a leader with a working quorum."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import count, format_section, join_words
from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount, TimelyResult
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.needless_elections import (
    NeedlessElections,
    list_harmless,
    select_deposing,
    sum_needless_elections,
)
from oneleader.modelcheck.semantics.initial_states import describe_cluster

LABEL = "Stability"
WORDS = {
    Disturbance.LOST_MESSAGE: ("a lost message", "one message is lost"),
    Disturbance.DRIFT: ("clock drift", "the clocks drift"),
    Disturbance.PAUSED_FOLLOWER: ("a follower's pause", "a follower pauses for a while"),
    Disturbance.BROKEN_LINK: ("a broken link", "one link of a follower breaks for a while"),
    Disturbance.ISOLATED_FOLLOWER: ("a follower's isolation", "a follower is cut off for a while"),
    Disturbance.RETURNING_FOLLOWER: ("a follower's restart", "a follower is down for a while and restarts"),
    Disturbance.LOST_DISK: ("a follower's lost disk", "a follower loses its disk"),
    Disturbance.RESTARTED_SERVICE: ("a service's restart", "a process of another type restarts"),
    Disturbance.FAILOVER: ("a failover", "it has just taken over from a crashed leader"),
    Disturbance.LATE_MESSAGES: ("late messages", "an old leader's messages arrive late"),
    Disturbance.SLOW_FAILOVER: ("a slow failover", "a failover has slow messages"),
    Disturbance.INPUT: ("`{}`", "it has taken over after a call of `{}`"),
}
"""The name of each disturbance in a list, and the clause that says when a leader is deposed."""


def format_stability(results: Sequence[TimelyResult], width: int) -> Iterator[str]:
    return format_section(LABEL, _iter_entries(sum_needless_elections(results)), width)


def describe_occasion(own: DisturbanceCount) -> str:
    return WORDS[own.disturbance][1].format(own.input)


def describe_needless_elections(item: NeedlessElections, evidence: str = "tested") -> Iterator[str]:
    """Yield a sentence with the count, and then the steps of the example."""
    own, cluster = item.count, describe_cluster(item.model.protocol, item.model.sizes)
    share = f"{own.deposed} of {count(own.runs, 'run')} with {cluster}"
    constants = f" with {describe_sizes(item.model)}" if item.model.given else ""
    yield f"a working leader is deposed if {describe_occasion(own)}, in {share} ({evidence}). For example{constants}:"
    yield from (f"- {line}" for line in own.example)


def _iter_entries(sums: Sequence[NeedlessElections]) -> Iterator[str]:
    given_up = sum(item.count.given_up for item in sums)
    evidence = f"tested; {count(given_up, 'further run')} gave no result" if given_up else "tested"
    for item in select_deposing(sums):
        yield from describe_needless_elections(item, evidence)
    if names := [WORDS[own.disturbance][0].format(own.input) for own in list_harmless(sums)]:
        yield f"no needless election after {join_words(names, 'or')} ({evidence})"
    elif sums and not any(item.count.runs for item in sums):
        yield "no tested run gave a result"
