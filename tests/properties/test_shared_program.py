"""Liveness properties that share a library have exactly the state graphs that they have in separate libraries."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest
from hypothesis import assume, given

from oneleader import api
from oneleader.modelcheck.analysis.reductions import (
    ALL,
    ALWAYS_ARMED,
    DEAD_MESSAGES,
    REBASED,
    SYMMETRY,
    compute_reductions,
)
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness.arrays import evaluate_goal
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.liveness.model_preparation import prepare_model
from oneleader.modelcheck.liveness.packed_graph import compile_with_goals, goals_of, open_graph, precompile_checks
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.native.emit_context import LivenessCheck
from oneleader.modelcheck.native.precompile import allow_precompilation
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.search.checks import Options, build_models
from oneleader.spec.overrides import check_from
from oneleader.spec.protocol import PropertyKind
from tests.compiler import needs_compiler
from tests.properties.liveness_support import drawn
from tests.properties.protocols import models

pytestmark = [needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


def make_check(model, claim, wanted, *, may_be_down=False):
    prepared = prepare_model(model, claim, 0, may_be_down=may_be_down)
    return LivenessCheck(prepared, compute_reductions(prepared, wanted, covers=False), goals_of(claim))


def compile_checks(checks):
    return [compile_with_goals(check.model, check.goals, check.reductions) for check in checks]


def describe_graphs(compiled):
    with open_graph(compiled, Limits(), rebasing=False) as reached, open_graph(compiled, Limits()) as after:
        reached.add_reachable_states()
        after.seed(reached)
        recovery = after.recover(Phase.CALM)
        states = [[graph.words(number) for number in range(len(graph))] for graph in (reached, after)]
        return states, recovery, evaluate_goal(reached, 0, 0).tolist()


def assert_sharing_changes_nothing(checks):
    with allow_precompilation():
        precompile_checks(checks, expect_long_search=False)
        shared = compile_checks(checks)
    assert len({compiled.explorer.emitted.program for compiled in shared}) == 1
    assert [compiled.model for compiled in shared] == [check.model for check in checks]
    graphs = list(map(describe_graphs, shared))
    assert graphs == list(map(describe_graphs, compile_checks(checks)))
    return graphs


def build_raft_model():
    protocol = api.load("raft")
    return build_models(protocol, check_from("3 nodes, term <= 2", protocol, "--within"), Options())[0]


def test_properties_of_raft_keep_their_goals_and_reductions():
    model = build_raft_model()
    first, second, third = liveness_properties(model)
    checks = [
        make_check(model, first, ALL),
        make_check(model, second, ALL - {DEAD_MESSAGES}),
        make_check(model, third, ALL | {REBASED}),
    ]
    assert checks[2].reductions.epochs
    graphs = assert_sharing_changes_nothing(checks)
    assert len({tuple(after) for (_, after), _, _ in graphs}) == len(checks)


def test_checks_with_other_steps_or_symmetry_share_no_program():
    model = build_raft_model()
    claim = liveness_properties(model)[0]
    check = make_check(model, claim, ALL)
    assert not check.can_share_program(make_check(model, claim, ALL, may_be_down=True))
    assert not check.can_share_program(make_check(model, claim, ALL - {SYMMETRY}))
    assert not check.can_share_program(make_check(model, claim, ALL - {ALWAYS_ARMED}))


@pytest.mark.slow
@drawn
@given(models(limit=300))
def test_sharing_changes_no_graph_of_a_random_protocol(explored):
    kinds = (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
    claims = [claim for claim in explored.model.protocol.properties if claim.kind in kinds][:2]
    checks = [
        make_check(explored.model, replace(claim, kind=PropertyKind.RECOVERS), wanted)
        for claim, wanted in product(claims, (ALL, frozenset({SYMMETRY, ALWAYS_ARMED}), ALL | {REBASED}))
    ]
    distinct = [check for index, check in enumerate(checks) if check not in checks[:index]]
    sharing = [check for check in distinct if distinct[0].can_share_program(check)]
    assume(len(sharing) > 1)
    try:
        assert_sharing_changes_nothing(sharing)
    except UnsupportedModelError:
        assume(False)
