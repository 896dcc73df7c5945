"""State how often a disturbance has deposed a leader with a working quorum."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import count, format_section
from oneleader.modelcheck.liveness.results import Disturbance, TimelyResult
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.needless_elections import NeedlessElections, select_deposing, sum_needless_elections
from oneleader.modelcheck.semantics.initial_states import describe_cluster

LABEL = "Stability"
OCCASIONS = {
    Disturbance.RETURNING_FOLLOWER: "a follower is down for a while and restarts",
    Disturbance.LATE_MESSAGES: "an old leader's messages arrive late",
    Disturbance.SLOW_FAILOVER: "a failover has slow messages",
}


def format_stability(results: Sequence[TimelyResult], width: int) -> Iterator[str]:
    return format_section(LABEL, _iter_entries(sum_needless_elections(results)), width)


def describe_needless_elections(item: NeedlessElections) -> str:
    own, cluster = item.count, describe_cluster(item.model.protocol, item.model.sizes)
    share = f"{own.deposed} of {count(own.runs, 'run')} with {cluster}"
    return f"a working leader is deposed if {OCCASIONS[own.disturbance]}, in {share}"


def _iter_entries(sums: Sequence[NeedlessElections]) -> Iterator[str]:
    deposing, given_up = select_deposing(sums), sum(item.count.given_up for item in sums)
    evidence = f"tested; {count(given_up, 'further run')} gave no result" if given_up else "tested"
    if sums and not deposing:
        is_measured = any(item.count.runs for item in sums)
        yield f"no needless election after a disturbance ({evidence})" if is_measured else "no tested run gave a result"
    for item in deposing:
        constants = f" with {describe_sizes(item.model)}" if item.model.given else ""
        yield f"{describe_needless_elections(item)} ({evidence}). For example{constants}:"
        yield from (f"- {line}" for line in item.count.example)
