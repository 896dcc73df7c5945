"""State which properties the timely runs have tested, and which they have not."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.liveness.check import list_timely_properties
from oneleader.modelcheck.render.columns import describe_sizes_without_given, merge_sizes
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.layout import join_words
from oneleader.modelcheck.search.verdict import Exploration, list_stalls


def describe_timely_tests(explorations: Sequence[Exploration]) -> Iterator[str]:
    """Yield a line with the clusters in which the properties without a stall were tested."""
    stalled = {result.claim.name for result in list_stalls(explorations)}
    results = [item for search in explorations for item in search.timely or () if item.claim.name not in stalled]
    tested = [result for result in results if result.start_states]
    if sizes := merge_sizes(dict.fromkeys(describe_sizes_without_given(result.model) for result in tested)):
        subject = join_words(dict.fromkeys(result.claim.name for result in tested)) if stalled else "liveness"
        yield f"{' and '.join(sizes)}: {subject} with real timers, from random states"


def list_untested(explorations: Sequence[Exploration]) -> Iterator[Fact]:
    """Yield the properties for which timely runs were requested, but have decided nothing."""
    if all(search.timely is None for search in explorations):
        return
    results = [result for search in explorations for result in search.timely or ()]
    tested = {result.claim.name for result in results if result.start_states or result.is_stall}
    claims = (claim.name for search in explorations for claim in list_timely_properties(search.model))
    if names := [name for name in dict.fromkeys(claims) if name not in tested]:
        short = f"{join_words(names)} with real timers"
        yield Fact(f"{short}, because that test could not run or did not finish", short)
