"""Counterexamples to induction: states and steps of the reference semantics, as small as they can be."""

import signal
from threading import main_thread

import pytest
import z3

from oneleader.modelcheck.proof.bmc.counterexample import Counterexample, find_induction_counterexample, minimize_state
from oneleader.modelcheck.proof.bmc.evaluate_claims import ClaimEvaluator
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    Invariant,
    build_invariant,
    build_obligations,
    list_state_properties,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solvers import Z3_NO_TIMEOUT, z3_answer
from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.itf import render_itf
from oneleader.modelcheck.render.mermaid import render_mermaid
from oneleader.modelcheck.render.trace_svg import render_trace_svg
from oneleader.modelcheck.semantics.model import State
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.typechecking.overrides import parse_network
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SHIPPED = ROOT / "spec" / "protocols"


def setting_of(name: str, network: str | None = None) -> Setting:
    protocol, _ = load(SHIPPED / f"{name}.elect")
    chosen = protocol.network if network is None else parse_network(network, protocol, "network")
    return Setting(protocol, protocol.checks[0].rows[0].sizes[0], chosen, protocol.faults)


def invariant(setting: Setting) -> Invariant:
    """The properties themselves, which are no inductive invariant."""
    return build_invariant(
        setting, tuple(c.name for c in list_state_properties(setting) if c.name != MINORITY_CANNOT_ELECT)
    )


def found(setting: Setting) -> list[Counterexample]:
    claimed = invariant(setting)
    return [
        one
        for obligation in build_obligations(setting, claimed)
        if obligation.unit is not None
        and (one := find_induction_counterexample(setting, obligation, claimed)) is not None
    ]


@pytest.fixture(scope="module")
def of_raft() -> list[Counterexample]:
    return found(setting_of("raft"))


def test_induction_counterexample_breaks_a_clause(of_raft: list[Counterexample]) -> None:
    assert of_raft, "Raft's properties are no inductive invariant"
    setting = setting_of("raft")
    judge = ClaimEvaluator(setting, invariant(setting))
    for one in of_raft:
        (step,) = one.trace.steps
        assert judge.has_invariant(one.trace.start)
        assert step in list_successors(one.trace.model, one.trace.start)
        assert judge.find_violated_claim(one.trace.start, step, ()) == one.broken
        assert one.trace.violation is not None and one.trace.violation.clauses
        assert not is_behaviour(one.trace), "it does not begin in the initial state"


def test_induction_counterexample_is_minimal(of_raft: list[Counterexample]) -> None:
    for one in of_raft:
        assert len(one.trace.start.packets) <= 2
        assert len(one.trace.start.led) <= 2
        assert max(value for p in one.trace.start.processes[0] for value in p.values if isinstance(value, int)) <= 4


def test_rendering_marks_start_as_possibly_unreachable(of_raft: list[Counterexample]) -> None:
    for one in of_raft:
        drawn = " ".join(render_chart(one.trace, 140).split())
        assert "a state that satisfies the invariant, not necessarily reachable" in drawn
        assert f"{one.broken} is false after step 1" in drawn
        assert "in flight from" in drawn
        assert "at the start" not in drawn
        assert "not necessarily reachable" in render_mermaid(one.trace)
        assert "not necessarily" in render_trace_svg(one.trace)
        assert render_itf(one.trace)


@pytest.mark.exhaustive_cases("prevote-None", "raft-duplication", "raft-loss, reordering", "raft-reliable")
@pytest.mark.parametrize(
    ("name", "network"),
    [
        ("ring", None),
        ("lock_service", None),
        ("raft", "reliable"),
        ("raft", "loss, reordering"),
        ("raft", "duplication"),
        ("prevote", None),
    ],
)
def test_counterexamples_are_valid_for_other_specs_and_networks(name: str, network: str | None) -> None:
    setting = setting_of(name, network)
    judge = ClaimEvaluator(setting, invariant(setting))
    every = found(setting)
    assert every
    for one in every:
        assert judge.has_invariant(one.trace.start)
        assert judge.find_violated_claim(one.trace.start, one.trace.steps[0], ()) == one.broken
        assert render_chart(one.trace)


@pytest.mark.real_solvers
def test_time_limit_of_an_earlier_script_does_not_apply(of_raft: list[Counterexample]) -> None:
    try:
        z3_answer("(check-sat)", 0.001)
        assert len(found(setting_of("raft"))) == len(of_raft)
    finally:
        z3.set_param("timeout", Z3_NO_TIMEOUT)


def test_judge_accepts_invariant_in_initial_state() -> None:
    """Also what no property of the spec says: that clause's formula is evaluated."""
    for name in ("raft", "prevote", "ring", "lock_service"):
        setting = setting_of(name)
        start = take_initial_step(setting.model).state
        assert start is not None
        assert ClaimEvaluator(setting, invariant(setting)).has_invariant(start)


def test_minimal_drops_irrelevant_history() -> None:
    setting = setting_of("raft")
    start = take_initial_step(setting.model).state
    assert start is not None
    led = start._replace(led=frozenset({(0, 1), (1, 2), (2, 3)}))

    def shows(state: State) -> bool:
        return (1, 2) in state.led

    assert minimize_state(setting, led, shows).led == frozenset({(1, 2)})


def test_ctrl_c_while_z3_is_solving_is_raised(monkeypatch):
    monkeypatch.setattr(z3.Solver, "check", lambda _: signal.pthread_kill(main_thread().ident, signal.SIGINT))
    with pytest.raises(KeyboardInterrupt):
        found(setting_of("raft"))
