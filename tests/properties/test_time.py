"""The engines agree with the reference semantics on random timed protocols, and time obeys its rules."""

import re

import pytest
from hypothesis import given

from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY, Reductions, compute_reductions
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.renaming import count_orbits
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.types import IntType
from tests.compiler import needs_compiler
from tests.properties.engines_support import drawn, everything, lengths, referred
from tests.properties.protocols import Explored, timed_models

STATE_COUNTS = re.compile(r"[\d,]+ of [\d,]+ (?=states?\b)")

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


@needs_compiler
@drawn
@given(timed_models())
def test_native_explorer_matches_reference(found: Explored) -> None:
    expected = referred(found)
    assert expected.levels == tuple(len(level) for level in found.graph.levels)
    plain = everything(build_explorer(found.model, Reductions()), threads=2)
    assert plain.levels == expected.levels
    assert plain.steps == expected.steps
    assert lengths(plain) == lengths(expected)
    assert plain.covered == expected.covered
    assert plain.reached == expected.reached


@needs_compiler
@drawn
@given(timed_models(limit=800))
def test_symmetry_counts_orbits_exactly(found: Explored) -> None:
    symmetric = everything(build_explorer(found.model, Reductions(symmetry=True)))
    expected = referred(found)
    assert symmetric.levels == tuple(count_orbits(found.model, level) for level in found.graph.levels)
    assert lengths(symmetric) == lengths(expected)
    assert symmetric.covered == expected.covered


@needs_compiler
@drawn
@given(timed_models())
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
@given(timed_models())
def test_engines_give_same_verdict(found: Explored) -> None:
    native, plain = (
        explore(found.model, Options(choice=EngineOptions(wanted))) for wanted in (EngineKind.NATIVE, EngineKind.PYTHON)
    )
    assert native.answer is plain.answer
    # The native engine counts the states that remain after its reductions, such as symmetry.
    assert STATE_COUNTS.sub("", native.reason) == STATE_COUNTS.sub("", plain.reason)
    if native.reason != plain.reason:
        unreduced = [
            explore(found.model, Options(choice=EngineOptions(engine, reductions=frozenset()))).reason
            for engine in (EngineKind.NATIVE, EngineKind.PYTHON)
        ]
        assert unreduced[0] == unreduced[1]
    if native.trace is not None and plain.trace is not None:
        assert len(native.trace) == len(plain.trace)
        assert is_behaviour(native.trace)
    if native.answer is Answer.HOLDS:
        assert native.properties == plain.properties


@drawn
@given(timed_models(limit=600))
def test_clocks_track_armed_timers_and_respect_limits(found: Explored) -> None:
    """A count is -1 exactly if its timer is not armed, and a timer that must fire stops time. Time stops permanently
    only where a step fails or a bound is reached.
    """
    model = found.model
    clocks = model.protocol.clocks
    assert clocks is not None
    for state, successors in found.graph.successors.items():
        for clock in clocks.timers:
            of = model.kinds[clock.kind].variable(clock.variable).type
            assert isinstance(of, IntType)
            for process in state.processes[model.kind_index[clock.kind]]:
                count = process.values[model.variable_index[clock.kind, clock.variable]]
                assert (count >= 0) == process.armed[model.timer_index[clock.kind, clock.timer]]
                assert count <= of.high
        ticks = [one for one in successors if one.step.kind is StepKind.TICK]
        assert len(ticks) <= 1
        if not successors:
            # An untimed timer may fire and be reset without changing the state.
            for clock in clocks.timers:
                for process in state.processes[model.kind_index[clock.kind]]:
                    assert process.values[model.variable_index[clock.kind, clock.variable]] < 0
