"""Random walks agree with the exhaustive search on random protocols."""

import pytest
from hypothesis import event, given, settings

from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings.random_walk import compile_walker, walk
from oneleader.modelcheck.search.options import Sampling
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.compiler import needs_compiler
from tests.properties.engines_support import drawn, lengths, referred
from tests.properties.protocols import Explored, models
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


@needs_compiler
@settings(drawn, max_examples=examples(8))
@given(models())
def test_random_walk_findings_are_subset_of_full_search(found: Explored) -> None:
    expected = referred(found)
    known = lengths(expected)
    violated = [hit.length for hit in expected.violations]
    explorer = compile_walker(found.model, compute_reductions(found.model))
    one, three = (walk(explorer, Limits(threads=threads), seed=5, walks=200) for threads in (1, 3))
    assert one.way == three.way
    assert (one.outcome.levels, one.outcome.steps) == (three.outcome.levels, three.outcome.steps)
    assert one.outcome.covered <= expected.covered
    assert one.outcome.reached <= expected.reached
    assert one.outcome.states <= expected.states
    assert {hit.checked.name for hit in one.outcome.hits} <= set(known)

    shown = explore(found.model, Options(sampling=Sampling(seed=5, walks=200)))
    event(f"violated: {bool(violated)}, found: {bool(one.way)}")
    assert (shown.answer is Answer.VIOLATED) >= bool(one.way)
    if shown.trace is not None:
        assert is_behaviour(shown.trace)
        assert shown.outcome is not None
        assert shown.outcome.sampled is not None
        assert shown.has_shortest_run
        assert len(shown.trace) == min(violated)
    else:
        assert shown.answer is not Answer.HOLDS
