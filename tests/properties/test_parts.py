"""Searches on disk and with several workers agree with the plain search and the reference on random protocols."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.sharded.search import Distribution
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from tests.compiler import needs_compiler
from tests.modelcheck.sharded.searches import by_workers, in_one_table, parted_explorer
from tests.properties.engines_support import drawn, lengths, referred
from tests.properties.protocols import Explored, models
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

memories = st.sampled_from([1, 20_000, 1 << 30])


@settings(drawn, max_examples=examples(12))
@given(models(), st.integers(1, 3), st.integers(1, 2), memories)
def test_sharded_search_matches_reference(found: Explored, workers: int, threads: int, memory: int) -> None:
    expected, explorer = referred(found), parted_explorer(found.model, Reductions())
    limits = Limits(threads, memory, stop_at_violation=False)
    (outcome, ways), _ = by_workers(explorer, limits, workers)
    assert (outcome.levels, outcome.steps, lengths(outcome)) == (expected.levels, expected.steps, lengths(expected))
    assert (outcome.covered, outcome.reached) == (expected.covered, expected.reached)
    assert (outcome, ways) == in_one_table(explorer, limits)


@settings(drawn, max_examples=examples(8))
@given(models(), st.integers(1, 3), memories)
def test_sharded_verdict_and_trace_match_single_table(found: Explored, workers: int, memory: int) -> None:
    """With all reductions, and stopping at the first violation."""
    if liveness_properties(found.model):
        memory = 0  # A liveness graph cannot spill to disk, so a limit would leave its property undecided.
    plain = explore(found.model, Options())
    with LocalPool(1, workers) as team:
        parted = explore(found.model, Options(Limits(memory_bytes=memory), distribution=Distribution(team)))
    assert (parted.answer, parted.reason, parted.properties) == (plain.answer, plain.reason, plain.properties)
    assert parted.trace == plain.trace
    assert plain.outcome is not None and parted.outcome is not None
    assert replace(parted.outcome, seconds=0, bytes=0) == replace(plain.outcome, seconds=0, bytes=0)
