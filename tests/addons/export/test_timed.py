"""Protocols with time: the reference semantics, the native explorer, Rumur and TLC find the same."""

from functools import cache
from pathlib import Path

import pytest
from hypothesis import given, reject

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.addons.export.tla.inductive import export_induction_check
from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.renaming import count_orbits
from oneleader.spec.protocol import PropertyKind
from tests.compiler import needs_compiler
from tests.exported import model_of
from tests.golden import assert_golden
from tests.properties.engines_support import drawn, everything, lengths
from tests.properties.protocols import Explored, timed_models
from tests.support.rumur import run_rumur
from tests.support.tlc import run_tlc
from tests.timed import BAG, HOLDING, HOLDS, LATE, VIOLATED

GOLDEN = Path(__file__).parent / "golden"
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


@cache
def counted(name: str) -> tuple[int, int]:
    """How many states the reference semantics finds, and how many up to symmetry."""
    model = model_of(HOLDING[name])
    states = list(explore_reachable(model).successors)
    return len(states), count_orbits(model, states)


def run_search(model: Model) -> Outcome:
    return PythonSearch(model, Limits(stop_at_violation=False)).run()


def first_violated(outcome: Outcome) -> tuple[set[str], int]:
    """The properties that are violated soonest, and after how many steps; none and 0 where nothing is."""
    shortest = min((hit.length for hit in outcome.violations), default=0)
    return {hit.checked.name for hit in outcome.violations if hit.length == shortest}, shortest


@pytest.mark.exhaustive_cases("late violated", "late", "naps violated", "naps", "ring violated")
@needs_compiler
@pytest.mark.parametrize("name", [*HOLDING, *(f"{name} violated" for name in VIOLATED)])
def test_native_engine_matches_reference_on_timed_specs(name: str) -> None:
    model = model_of({**HOLDING, **{f"{of} violated": text for of, text in VIOLATED.items()}}[name])
    expected, native = run_search(model), everything(build_explorer(model, Reductions()), threads=2)
    assert bool(expected.violations) == name.endswith("violated")
    assert native.levels == expected.levels
    assert native.steps == expected.steps
    assert lengths(native) == lengths(expected)
    assert native.covered == expected.covered
    assert native.reached == expected.reached


# Rumur ---------------------------------------------------------------------------------------------------------------


@pytest.mark.external("rumur")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("name", HOLDING)
def test_rumur_finds_the_same_states(name: str, symmetry: bool) -> None:
    model = model_of(HOLDING[name])
    result = run_rumur(export_murphi(model, symmetry), symmetry)
    assert not result.violated or result.uncovered, result.message
    assert result.states == counted(name)[symmetry], result.message
    witnessed = {hit.checked.name for hit in run_search(model).witnesses}
    wanted = {prop.name for prop in model.protocol.properties if prop.kind is PropertyKind.REACHABLE}
    assert set(result.uncovered) == wanted - witnessed


@pytest.mark.external("rumur")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("name", VIOLATED)
def test_rumur_finds_the_same_shortest_violation(name: str, symmetry: bool) -> None:
    model = model_of(VIOLATED[name])
    names, length = first_violated(run_search(model))
    result = run_rumur(export_murphi(model, symmetry), symmetry)
    assert result.length == length, result.message
    assert result.violated in names or ("failure" in names and "(line " in result.violated), result.message


@pytest.mark.external("rumur")
@drawn
@given(timed_models())
def test_rumur_agrees_on_random_timed_specs(found: Explored) -> None:
    outcome = run_search(found.model)
    names, length = first_violated(outcome)
    try:
        text = export_murphi(found.model)
    except InexpressibleError:
        reject()
    result = run_rumur(text)
    if names:
        assert result.length == length, f"{result.message}\n{text}"
        assert result.violated in names or ("failure" in names and "(line " in result.violated), result.message
    else:
        assert not result.violated or result.uncovered, f"{result.message}\n{text}"
        assert result.states == len(found.graph.successors), f"{result.message}\n{text}"


# TLC -----------------------------------------------------------------------------------------------------------------


@pytest.mark.external("tlc")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("name", HOLDING)
def test_tlc_finds_the_same_states(name: str, symmetry: bool) -> None:
    module, configuration = export_tla(model_of(HOLDING[name]), symmetry)
    result = run_tlc(module, configuration)
    assert not result.violated, result.output
    assert result.states == counted(name)[symmetry], result.output


@pytest.mark.external("tlc")
@pytest.mark.parametrize("name", VIOLATED)
def test_tlc_finds_the_same_shortest_violation(name: str) -> None:
    model = model_of(VIOLATED[name])
    names, length = first_violated(run_search(model))
    result = run_tlc(*export_tla(model))
    failed = "(line " in result.violated
    assert failed or result.length == length, result.output
    assert ("failure" if failed else result.violated) in names, result.output


@pytest.mark.external("tlc")
@drawn
@given(timed_models(limit=300))
def test_tlc_agrees_on_random_timed_specs(found: Explored) -> None:
    names, length = first_violated(run_search(found.model))
    module, configuration = export_tla(found.model)
    result = run_tlc(module, configuration)
    assert bool(result.violated) == bool(names), f"{result.output}\n{module}"
    if not names:
        assert result.states == len(found.graph.successors), f"{result.output}\n{module}"
    else:
        assert "(line " in result.violated or result.length == length, f"{result.output}\n{module}"


GUARD = """
protocol guarded
process node:
    awake: bool = false
    timer rest: 1 s .. 2 s
    timer nap: 1 s
message rise() from node to node
timed: tick 1 s, NETWORK, pause 2 s
faults: pause, crash
on start:
    reset rest
on timeout rest:
    awake := true
    reset nap
    send rise() to self
on timeout nap if awake:
    awake := false
    reset rest
on rise() from other if not awake:
    awake := true
    stop rest
    reset nap
invariant awake_for_a_nap: forall n in node: n.awake implies n.armed(nap) or paused(n)
CLAUSE
check small: 1 node, channel <= 1
"""
CLAUSE = """
invariant one_at_a_time: forall n in node: up(n) implies n.awake == n.armed(nap) and n.awake != n.armed(rest)
invariant nothing_when_down: forall n in node: not up(n) implies not n.awake and not n.armed(nap) and not n.armed(rest)
"""
NETWORKS = {"aging": "delay 1 s\nnetwork: loss", "bag": "delay 1 s\nnetwork: loss, reordering", "set": "SET"}


@pytest.mark.external("tlc")
@pytest.mark.parametrize("network", NETWORKS)
def test_tlc_confirms_timed_inductive_invariant(network: str) -> None:
    found = export_induction_check(build_guarded_model(network, CLAUSE))
    assert not run_tlc(found.module, found.start).violated
    result = run_tlc(found.module, found.step)
    assert not result.violated, result.output
    assert result.depth == 1


@pytest.mark.external("tlc")
def test_tlc_refutes_timed_invariant_with_missing_clause() -> None:
    found = export_induction_check(build_guarded_model("aging", ""))
    result = run_tlc(found.module, found.step)
    assert (result.violated, result.length) == ("awake_for_a_nap", 1)


def build_guarded_model(network: str, clause: str) -> Model:
    text = GUARD.replace("CLAUSE", clause)
    if network == "set":
        text = text.replace("NETWORK, pause 2 s", "pause 2 s\nnetwork: loss, duplication, reordering")
    return model_of(text.replace("NETWORK, pause 2 s", "pause 2 s, " + NETWORKS[network]))


# Texts ---------------------------------------------------------------------------------------------------------------


def test_export_of_aging_queues_matches_golden() -> None:
    instance = model_of(LATE.replace("CLAIM", HOLDS))
    assert_golden(GOLDEN / "late.m", export_murphi(instance, symmetry=True))
    module, configuration = export_tla(instance, symmetry=True)
    assert_golden(GOLDEN / "late.tla", module)
    assert_golden(GOLDEN / "late.cfg", configuration)


def test_export_of_aging_bag_matches_golden() -> None:
    instance = model_of(BAG.replace("CLAIM", HOLDS))
    assert_golden(GOLDEN / "bags.m", export_murphi(instance, symmetry=True))
    assert_golden(GOLDEN / "bags.tla", export_tla(instance)[0])
