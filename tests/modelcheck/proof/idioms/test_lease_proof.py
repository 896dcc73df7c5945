"""The shipped lease: proved for any number of clients, by clocks that leave no room; and not with clocks that do."""

import pytest

from oneleader.modelcheck.proof.bmc.counterexample import find_induction_counterexample
from oneleader.modelcheck.proof.bmc.search import BmcStatus, Limits, search
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant, build_obligations, list_state_goals
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import Assumptions, make_proof_setting
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_answer
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.protocol import FaultKind
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.proof.controls_support import SECONDS, assert_refuted, is_any_refuted
from tests.modelcheck.proof.questions import clauses_of
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPEC = (ROOT / "spec/protocols/lease.elect").read_text(encoding="utf-8")
WITHOUT_PAUSE = frozenset({FaultKind.PAUSE})


def proved(text: str, *sizes: int | None) -> tuple[Proof, Proof]:
    """What is stated under all faults, and what is stated without pauses."""
    protocol, _ = check(Source("lease.elect", text))
    first = prove(protocol, ProofOptions(sizes, search=False, seconds=20.0))
    (beside,) = first.restricted
    assert beside.without == WITHOUT_PAUSE
    return first, beside


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lease_is_proved_for_any_number_of_clients() -> None:
    tokens, belief = proved(SPEC, 2, None)
    assert tokens.is_part_proved, tokens.unproved
    assert belief.is_part_proved, belief.unproved
    named = [[line.split(":")[0] for line in describe_proof_claims(part)] for part in (tokens, belief)]
    assert {"one_leader_per_token", "token_never_goes_backwards", "writes_follow_tokens"} <= set(named[0])
    assert "one_believes" not in named[0]
    assert "one_believes" in named[1]
    assert {fault.kind for fault in belief.assumptions.left} == {FaultKind.RESTART, FaultKind.DRIFT}


TOO_LONG = "timer deadline: 5 s ", "timer deadline: 15 s "
"""A lease of 20 s by a fast clock takes 15 s at least; 15 s by a slow one take up to 20 s."""


def test_a_deadline_that_is_too_long_for_the_drift_is_not_proved() -> None:
    tokens, belief = proved(SPEC.replace(*TOO_LONG), 2)
    assert tokens.is_part_proved, "which rests on no clock"
    assert_refuted(belief)
    (size,) = belief.sizes
    failed = {one.file.title: one.open for one in size.answers if not one.shown}
    assert any("on timeout lease" in title for title in failed), failed
    setting = belief.setting(2)
    broken = set()
    for obligation in build_obligations(setting, build_invariant(setting, belief.clauses)):
        if "on timeout lease" in obligation.title:
            found = find_induction_counterexample(
                setting, obligation, build_invariant(setting, belief.clauses), list_state_goals(setting)
            )
            assert found is not None
            (step,) = found.trace.steps
            assert step.step.name == "lease"
            broken.add(found.broken)
    assert broken & {"the_lease_is_no_older_than_the_deadline", "the_lease_is_no_older_than_the_request"}


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_long_deadline_is_proved_without_clock_drift() -> None:
    _, belief = proved(
        SPEC.replace(*TOO_LONG).replace("restart of client, pause of client, drift", "pause of client"), 2
    )
    assert belief.is_part_proved, belief.unproved


DEPENDENT_GOALS = {
    "older_requests_come_first": ("on acquire", "older_requests_come_before_the_answer"),
    "older_requests_come_before_the_answer": ("on acquire", "older_answers_come_first"),
    "a_release_is_of_an_older_grant": ("on release", "the_lease_is_no_older_than_the_deadline"),
    "asked_runs_while_an_answer_counts": ("on acquire", "the_lease_is_no_older_than_the_request"),
    "the_lease_is_no_older_than_the_request": ("on granted", "the_lease_is_no_older_than_the_deadline"),
}
"""For each clause, a handler and a goal that need it. Z3 would spend minutes on the other false goals."""


@pytest.mark.exhaustive_cases(
    "a_release_is_of_an_older_grant",
    "older_requests_come_before_the_answer",
    "older_requests_come_first",
    "the_lease_is_no_older_than_the_request",
)
@pytest.mark.parametrize("left_out", DEPENDENT_GOALS)
def test_each_clause_is_needed(left_out: str) -> None:
    protocol, _ = check(Source("lease.elect", SPEC))
    handler, goal = DEPENDENT_GOALS[left_out]
    setting = make_proof_setting(protocol, (1, 1, 1), Assumptions(protocol.network, protocol.faults, WITHOUT_PAUSE))

    def list_scripts(*omitted: str) -> list[str]:
        problem = SizeProblem(1, setting, tuple(name for name in clauses_of(setting.protocol) if name not in omitted))
        steps = (step for step in problem.spelled.values() if handler in step.title)
        return [problem.text_alone(step.name, goal) for step in steps if any(item.name == goal for item in step.goals)]

    assert {z3_answer(script, SECONDS) for script in list_scripts()} == {UNSAT}
    assert is_any_refuted(list_scripts(left_out))


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
def test_bmc_and_explicit_search_find_equally_long_violation() -> None:
    """A lease of 15 s: both find two who believe, after as many steps."""
    protocol, _ = check(Source("lease.elect", SPEC.replace("timer lease: 20 s", "timer lease: 15 s")))
    (wanted,) = (one for one in protocol.checks if one.name == "full")
    only = frozenset({"one_believes"})
    explored = run_check(protocol, wanted, Options(only=only)).explorations[-1].trace
    assert explored is not None
    faults = tuple(fault for fault in protocol.faults if fault.kind is not FaultKind.RESTART)
    setting = make_proof_setting(protocol, (2, 1, 1), Assumptions(protocol.network, faults, WITHOUT_PAUSE))
    outcome = search(setting, Limits(depth=len(explored)), only)
    assert outcome.ended is BmcStatus.VIOLATED
    assert outcome.trace is not None
    assert len(outcome.trace) == len(explored)
    assert outcome.steps == len(explored) - 1
