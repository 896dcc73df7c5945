"""State which properties the timely runs have tested, and which they have not."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.liveness.check import has_deadline, list_timely_properties
from oneleader.modelcheck.render.columns import describe_sizes_without_given, merge_sizes
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.search.outage_figures import count_given_up
from oneleader.modelcheck.search.verdict import Exploration, list_stalls, list_timely_results
from oneleader.spec.protocol import PropertyKind


def describe_timely_tests(explorations: Sequence[Exploration]) -> Iterator[str]:
    """Yield a line with the clusters in which the properties without a stall were tested."""
    stalled = {result.claim.name for result in list_stalls(explorations)}
    results = [item for search in explorations for item in search.timely or () if item.claim.name not in stalled]
    tested = [result for result in results if result.start_states and not has_deadline(result.claim)]
    if sizes := merge_sizes(dict.fromkeys(describe_sizes_without_given(result.model) for result in tested)):
        subject = join_words(dict.fromkeys(result.claim.name for result in tested)) if stalled else "liveness"
        yield f"{' and '.join(sizes)}: {subject} with realistic timing, from random states"


def list_untested(explorations: Sequence[Exploration]) -> Iterator[Fact]:
    """Yield the properties for which timely runs were requested, but have decided nothing or were given up."""
    if all(search.timely is None for search in explorations):
        return
    results = [result for search in explorations for result in search.timely or ()]
    tested = {result.claim.name for result in results if result.start_states or result.is_stall}
    claims = (claim.name for search in explorations for claim in list_timely_properties(search.model))
    if names := [name for name in dict.fromkeys(claims) if name not in tested]:
        short = f"{join_words(names)} with realistic timing"
        yield Fact(f"{short}, because that test could not run or did not finish", short)
    for name, number in count_given_up(result for result in results if result.claim.name in tested).items():
        short = f"{count(number, 'run')} of {name} that the test with realistic timing gave up"
        yield Fact(f"{short}, because of a runtime error, too many steps, or an action that postpones the goal", short)


def list_untested_links(explorations: Sequence[Exploration]) -> Iterator[Fact]:
    """Yield that links which stay broken are not covered, if a `recovers` with a quorum has had no such test."""
    results = list_timely_results(explorations)
    claims = (result.claim for search in explorations for result in search.liveness)
    has_quorum = any(c.kind is PropertyKind.RECOVERS and c.quorum_of and not c.one_is_enough for c in claims)
    if has_quorum and not any(result.has_tested_links for result in results):
        yield Fact("recovery while links stay broken")
