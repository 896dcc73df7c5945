"""A parameterized library gives exactly the results of the specialized builds that can take over its searches."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest
from hypothesis import given

from oneleader import api
from oneleader.modelcheck.analysis.reductions import ALL, DEAD_MESSAGES, REBASED, SYMMETRY, compute_reductions
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.liveness.graphs.arrays import copy_edges, evaluate_goal
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import open_graph
from oneleader.modelcheck.liveness.models.model_preparation import prepare_model
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.native.bindings.engine import NativeSearch, compile_tiered
from oneleader.modelcheck.native.compilation import tiers
from oneleader.modelcheck.native.compilation.tiers import plan_tiers
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.search.checks import Options, run_check
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.verdict import Answer
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import PropertyKind
from oneleader.spec.typechecking.overrides import check_from
from tests.compiler import needs_compiler
from tests.modelcheck.native.generation.emit_support import CASES
from tests.properties.liveness_support import drawn
from tests.properties.protocols import models

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


def build_raft_model(bounds="term <= 2"):
    protocol = api.load("raft")
    return build_models(protocol, check_from(f"3 nodes, {bounds}", protocol, "--within"), Options())[0]


def describe_search(explorer):
    with NativeSearch(explorer, Limits(threads=2, stop_at_violation=False, max_depth=6)) as search:
        return replace(search.run(), seconds=0.0, bytes=0), sorted(search.states())


def describe_graphs(compiled):
    with open_graph(compiled, Limits(), rebasing=False) as reached, open_graph(compiled, Limits()) as after:
        reached.add_reachable_states()
        after.seed(reached)
        after.seed(reached, [after.compiled.model.names[0][:1]], Phase.LEFT)
        after.explore(Phase.CALM, pause=2000)
        edges = copy_edges(after)
        states = [[graph.words(number) for number in range(len(graph))] for graph in (reached, after)]
        arrays = edges.origin, edges.target, edges.action, edges.shifts, evaluate_goal(reached, 0, 0)
        return states, after.bounds, [array.tolist() for array in arrays]


def assert_same_search(model):
    emitted = emit(model, compute_reductions(model))
    specialized = replace(emitted, program=replace(emitted.program, is_shared=False))
    assert describe_search(compile_tiered(emitted)) == describe_search(compile_tiered(specialized))


def assert_same_graphs(model, claim, wanted):
    prepared = prepare_model(model, claim, 1, may_be_down=True)
    arguments = prepared, goals_of(claim), compute_reductions(prepared, wanted, covers=False)
    shared = compile_with_goals(*arguments, model.protocol)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(tiers, "plan_tiers", lambda program, _: plan_tiers(replace(program, is_shared=False)))
        specialized = compile_with_goals(*arguments)
    assert describe_graphs(shared) == describe_graphs(specialized)


def list_programs(model):
    """Return the programs for a model's safety search, for a selection from it, and for its liveness."""
    sources = [
        emit(model, compute_reductions(model)),
        emit(replace(model, only=frozenset()), compute_reductions(model, frozenset({SYMMETRY}))),
    ]
    for claim in liveness_properties(model):
        if claim.kind is not PropertyKind.STAYS and claim.within is None:
            prepared = prepare_model(model, claim, 1, may_be_down=claim.quorum_of is not None)
            reductions = compute_reductions(prepared, ALL | {REBASED}, covers=False)
            sources.append(emit(prepared, reductions, goals_of(claim), model.protocol))
    return [source.program for source in sources]


def list_shared_units(model):
    return [program.shared_unit for program in list_programs(model)]


def test_bounds_properties_and_reductions_change_only_the_parameters():
    units = [unit for limit in (0, 2, 7, 22) for unit in list_shared_units(build_raft_model(f"term <= {limit}"))]
    assert len({unit.text for unit in units}) == 1
    assert len({unit.parameters for unit in units}) == len(units) == 20


def test_channel_bound_is_a_parameter():
    model = next(model for model in CASES.values() if not model.network.is_growing_set)
    units = [unit for channel in (1, 2, 5) for unit in list_shared_units(replace(model, channel=channel))]
    assert len({unit.text for unit in units}) == 1


@pytest.mark.parametrize("name", list_builtin_specs())
def test_properties_of_a_builtin_spec_share_a_library(name):
    protocol = api.load(name)
    model = build_models(protocol, protocol.checks[0], Options())[0]
    programs = list_programs(model)
    # Raising a bound can make a state too wide for the engine, which then needs another library too.
    assert len({item.shared_unit.text for item in programs}) == len({item.engine_unit for item in programs})
    assert_same_search(model)


def test_searches_of_one_library_keep_their_own_parameters():
    small, large = (build_raft_model(f"term <= {limit}") for limit in (1, 3))
    first = compile_tiered(emit(small, compute_reductions(small)))
    expected = describe_search(first)
    assert describe_search(compile_tiered(emit(large, compute_reductions(large)))) != expected
    assert describe_search(first) == expected


@pytest.mark.parametrize("limit", [2, 70])
def test_safety_search_matches_the_specialized_build(limit):
    assert_same_search(build_raft_model(f"term <= {limit}"))


def test_properties_of_raft_keep_their_goals_and_reductions():
    model = build_raft_model()
    for claim, wanted in zip(liveness_properties(model), (ALL, ALL - {DEAD_MESSAGES}, ALL | {REBASED}), strict=True):
        assert_same_graphs(model, claim, wanted)


WITH_MAP_PARAMETER = """protocol counter
process node:
    term: nat = 0
    marked: map from node to bool = false
    timer tick: 1 s
network: loss, duplication, reordering
faults: none
fairness: eventually calm, weak timeout
on start:
    reset tick
on timeout tick:
    term := term + 1
    reset tick
define is_marked(marks: map from node to bool): exists n in node: marks[n]
leads_to selected: true ~> false
check quick: 2 nodes, term <= 1
"""


@pytest.mark.parametrize(
    ("declarations", "safety_engine"),
    [
        ("safety other: not is_marked(marked)", "native"),
        ("recovers other: not is_marked(marked)", "native"),
        ("leader if is_marked(marked) with token term", "python"),
        (
            "define quorum(s: set of node): size(s) == 2 and not is_marked(marked)\nrecovers other with a quorum: true",
            "native",
        ),
    ],
)
def test_unsupported_declaration_affects_only_searches_that_use_it(declarations, safety_engine, tmp_path):
    path = tmp_path / "counter.elect"
    path.write_text(f"{WITH_MAP_PARAMETER}{declarations}\n")
    protocol = api.load(path)
    (exploration,) = run_check(protocol, protocol.checks[0], Options(only=frozenset({"selected"}))).explorations
    # The Python engine cannot shift terms, so it would leave the property undecided.
    assert (exploration.engine, exploration.answer) == (safety_engine, Answer.VIOLATED)


@drawn
@given(models(limit=300))
def test_parameters_change_no_result_of_a_random_protocol(explored):
    assert_same_search(explored.model)
    kinds = (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
    claims = [claim for claim in explored.model.protocol.properties if claim.kind in kinds][:1]
    for claim, wanted in product(claims, (ALL, ALL | {REBASED})):
        assert_same_graphs(explored.model, replace(claim, kind=PropertyKind.RECOVERS), wanted)
