"""Specs and helpers that `test_partial_order.py` shares with other test modules."""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions, steps_commute
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, build_explorer
from oneleader.modelcheck.native.partial_order.expand_trace import as_asked, expand_trace
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import is_hit_in_state
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.properties.engines_support import everything


def reduced_explorer(model: Model, wanted: frozenset[str] = ALL) -> Explorer:
    assert steps_commute(model)
    return build_explorer(model, replace(compute_reductions(model, wanted), partial_order=True))


def hold_against(model: Model, expected, wanted: frozenset[str]) -> int:
    """It finds what a full search finds, and has a run to each of the last. Says how many states it has stored."""
    native = reduced_explorer(model, wanted)
    outcome = everything(native)
    assert {hit.checked.name for hit in outcome.hits} == {hit.checked.name for hit in expected.hits}
    assert outcome.covered == expected.covered
    assert outcome.reached == expected.reached
    assert replace(everything(native, threads=2), seconds=0, bytes=0) == replace(outcome, seconds=0, bytes=0)
    with NativeSearch(native, Limits(stop_at_violation=False)) as search:
        search.run()
        for hit in sorted(outcome.hits, key=lambda hit: -hit.length)[:12]:
            trace, item = expand_trace(native, search.trace(hit), hit), as_asked(native, hit).checked
            assert is_behaviour(trace)
            if trace.steps:
                assert is_hit(model, item, trace.states[len(trace) - 1], trace.steps[-1])
            else:
                assert is_hit_in_state(model, item, trace.start)
    return outcome.states
