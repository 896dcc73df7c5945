"""The engines and the exports agree with the reference semantics on random protocols.

Any difference in a state, an orbit count, a verdict or the length of a counterexample is a bug in one of them.
"""

from itertools import accumulate, pairwise
from random import Random

import pytest
from hypothesis import assume, event, given, settings
from hypothesis import strategies as st

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY, Reductions, compute_reductions
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.semantics.renaming import canonicalize, count_orbits, list_permutations, orbit, permute_state
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import PropertyKind
from tests.compiler import needs_compiler
from tests.properties.engines_support import SLOW, WITHOUT_SHRINKING, drawn, everything, lengths, referred
from tests.properties.protocols import Explored, crowded_models, founded_models, models, waiting_models
from tests.support.profiles import examples
from tests.support.rumur import run_rumur

pytestmark = pytest.mark.usefixtures("quickly_compiled")


@drawn
@given(models())
def test_the_python_search_explores_the_reachable_graph(found: Explored) -> None:
    expected = referred(found)
    assert expected.levels == tuple(len(level) for level in found.graph.levels)
    assert expected.states == len(found.graph.successors)


@needs_compiler
@drawn
@given(models())
def test_native_explorer_matches_reference(found: Explored) -> None:
    expected = referred(found)
    plain = build_explorer(found.model, Reductions())
    one, two = everything(plain), everything(plain, threads=2)
    assert one.levels == expected.levels
    assert one.steps == expected.steps
    assert lengths(one) == lengths(expected)
    assert one.covered == expected.covered
    assert one.reached == expected.reached
    assert (one.levels, one.steps, one.hits, one.covered, one.reached) == (
        *(two.levels, two.steps, two.hits, two.covered, two.reached),
    )


@needs_compiler
@settings(drawn, max_examples=examples(8))
@given(waiting_models())
def test_waiting_messages_match_reference(found: Explored) -> None:
    expected = referred(found)
    for reductions in (Reductions(), compute_reductions(found.model, ALL - {SYMMETRY})):
        outcome = everything(build_explorer(found.model, reductions))
        assert lengths(outcome) == lengths(expected)
        assert outcome.covered == expected.covered
        if not reductions.names:
            assert (outcome.levels, outcome.steps) == (expected.levels, expected.steps)


def count_new_orbits(model, levels):
    """Count the orbits that each level reaches first.

    If only some processes are founders, two states of one orbit can be at different depths.
    """
    orbits = ({canonicalize(model, state) for state in level} for level in levels)
    totals = [len(seen) for seen in accumulate(orbits, set.union, initial=set())]
    return tuple(after - before for before, after in pairwise(totals) if after > before)


@needs_compiler
@drawn
@given(st.one_of(models(limit=800), founded_models(limit=800)))
def test_symmetry_counts_orbits_exactly(found: Explored) -> None:
    symmetric = everything(build_explorer(found.model, Reductions(symmetry=True)))
    expected = referred(found)
    assert symmetric.levels == count_new_orbits(found.model, found.graph.levels)
    assert lengths(symmetric) == lengths(expected)
    assert symmetric.covered == expected.covered


@needs_compiler
@settings(drawn, max_examples=examples(6))
@given(crowded_models(), st.randoms(use_true_random=False))
def test_permuted_states_share_canonical_form(found: Explored, chance: Random) -> None:
    """Where messages carry sets of many processes, a state is large, and what belongs together lies far apart."""
    try:
        native = build_explorer(found.model, Reductions(symmetry=True))
    except UnsupportedModelError:
        assume(False)
    names = list_permutations(found.model)
    states = list(found.graph.successors)
    for state in states:
        one = native.canonicalise(native.encode(state))
        for to in chance.sample(names, min(6, len(names))):
            assert native.canonicalise(native.encode(permute_state(found.model, state, to))) == one
    assert native.decode(native.canonicalise(native.encode(states[-1]))) in orbit(found.model, states[-1])


@needs_compiler
@drawn
@given(models())
def test_reductions_change_no_verdict(found: Explored) -> None:
    expected = referred(found)
    for wanted in (ALL, *(frozenset({name}) for name in sorted(ALL - {SYMMETRY}))):
        reductions = compute_reductions(found.model, wanted)
        if wanted != ALL and not reductions.names:
            continue
        outcome = everything(build_explorer(found.model, reductions))
        assert lengths(outcome) == lengths(expected), wanted
        assert outcome.covered == expected.covered, wanted
        assert bool(outcome.reached) == bool(expected.reached), wanted


@needs_compiler
@drawn
@given(models())
def test_engines_give_same_verdict(found: Explored) -> None:
    """With all reductions, and stopping at the first violation, whose trace the reference semantics can take."""
    native, plain = (
        explore(found.model, Options(choice=EngineOptions(wanted))) for wanted in (EngineKind.NATIVE, EngineKind.PYTHON)
    )
    assert native.answer is plain.answer
    assert native.reason == plain.reason
    assert (native.trace is None) == (plain.trace is None)
    if native.trace is not None and plain.trace is not None:
        assert len(native.trace) == len(plain.trace)
        assert is_behaviour(native.trace)
        assert is_behaviour(plain.trace)
        assert native.trace.violation is not None
    if native.answer is Answer.HOLDS:
        assert native.properties == plain.properties


@pytest.mark.external("rumur")
@needs_compiler
@settings(max_examples=examples(12), deadline=None, suppress_health_check=SLOW, phases=WITHOUT_SHRINKING)
@given(models())
def test_rumur_matches_reference(found: Explored) -> None:
    model = found.model
    expected = referred(found)
    wanted = {p.name for p in model.protocol.properties if p.kind is PropertyKind.REACHABLE}
    unwitnessed = wanted - {hit.checked.name for hit in expected.witnesses}
    for symmetric in (False, True):
        try:
            text = export_murphi(model, symmetric)
        except InexpressibleError:
            event(f"refused, symmetric: {symmetric}")
            continue
        result = run_rumur(text, symmetric)
        if expected.violations:
            assert result.violated, result.message
            assert result.length == expected.violations[0].length, result.message
            continue
        counted = sum(count_orbits(model, level) for level in found.graph.levels) if symmetric else expected.states
        assert not result.violated, result.message
        assert result.states == counted, result.message
        assert set(result.uncovered) == unwitnessed, result.message
