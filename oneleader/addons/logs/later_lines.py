"""Check the lines that follow a rejection, so that one violation does not hide the rest of the logs."""

from collections.abc import Iterator
from contextlib import suppress
from itertools import islice

from oneleader.addons.logs.contradictions import Contradiction
from oneleader.addons.logs.errors import LIMIT_ERRORS
from oneleader.addons.logs.graph import Cluster
from oneleader.addons.logs.rejection import describe_contradiction, describe_refutation
from oneleader.addons.logs.replay import replay
from oneleader.addons.logs.search import Search, Undecided
from oneleader.addons.logs.timeline import drop_until
from oneleader.addons.logs.verdict import LaterLines, Rejection

MAX_REJECTIONS = 4
MAX_SECONDS = 30.0
"""The time limit for the later lines. The verdict is known by then, and must not wait for long."""


def list_later_contradictions(
    cluster: Cluster, first: Contradiction, others: Iterator[Contradiction]
) -> LaterLines | None:
    """Return the next direct contradictions. No run is sought, so that the rejection stays quick."""
    if all(timeline.find_end(first.level) == len(timeline.events) for timeline in cluster.timelines):
        return None
    rejections: list[Rejection] = []
    with suppress(*LIMIT_ERRORS):
        rejections.extend(describe_contradiction(cluster, other) for other in islice(others, MAX_REJECTIONS))
    return LaterLines(rejections=rejections, explained_from=None, undecided_from=first.level + 1)


def check_later_lines(cluster: Cluster, level: int) -> LaterLines | None:
    """Check the lines above a counter value as if the logs began there. Return None if there are no such lines."""
    context = cluster.context.within(MAX_SECONDS)
    rejections: list[Rejection] = []
    with suppress(*LIMIT_ERRORS):
        while len(rejections) < MAX_REJECTIONS:
            rest = Cluster(cluster.table, [drop_until(timeline, level) for timeline in cluster.timelines], context)
            if not any(timeline.events for timeline in rest.timelines):
                return (
                    LaterLines(rejections=rejections, explained_from=None, undecided_from=None) if rejections else None
                )
            search = Search(rest)
            if (failure := search.explain()) is None:
                replay(rest, search.base, search.run, is_complete=True)
                return LaterLines(rejections=rejections, explained_from=level + 1, undecided_from=None)
            if isinstance(failure, Undecided):
                break
            rejections.append(describe_refutation(rest, failure))
            level = failure.level
    return LaterLines(rejections=rejections, explained_from=None, undecided_from=level + 1)
