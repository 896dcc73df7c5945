"""A proof may replace a long safety search, but hides neither a violation nor dead code."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError
from oneleader.modelcheck.decide import checked_models
from oneleader.modelcheck.decide.checked_models import prove_models
from oneleader.modelcheck.search.options import CHECK_ENGINE
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.random_runs import witnesses
from oneleader.modelcheck.search.safety import exploration
from oneleader.modelcheck.search.schedule.checks import Options, plan_models
from oneleader.modelcheck.search.schedule.evidence import answers
from oneleader.modelcheck.search.schedule.stages import safety
from oneleader.spec.protocol import Fault, FaultKind
from tests.compiler import needs_compiler
from tests.modelcheck.search.schedule.proofs_support import make_safety_proof

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

COUNTERS = """protocol counters
process node:
    count: nat = 0
    copy: nat = 0
action add: count := count + 1
action save: copy := count
safety behind: copy <= count
"""


@pytest.fixture(autouse=True)
def _few_witnesses(monkeypatch):
    monkeypatch.setattr(exploration, "WITNESS_SEARCH_STATES", 5)
    monkeypatch.setattr(witnesses, "plan_walks", lambda *_: [])


@pytest.fixture
def stored_proof(monkeypatch):
    """Let every model outgrow its brief searches, and then have a stored invariant."""
    finish, proved = safety.finish_search, []

    def finish_only_after_the_proof(*arguments):
        if not proved:
            raise OutOfTimeError
        return finish(*arguments)

    def prove(protocol, models, *_):
        proved.extend(make_safety_proof(protocol, model.sizes, ("failure", "behind")) for model in models)
        return proved

    for module in ("api.checking", "modelcheck.search.options"):
        monkeypatch.setattr(
            f"oneleader.{module}.CHECK_ENGINE", replace(CHECK_ENGINE, reduced_after=1, over_approximates=False)
        )
    monkeypatch.setattr(safety, "finish_search", finish_only_after_the_proof)
    monkeypatch.setattr(checked_models, "prove_models", prove)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_proof_ends_a_search_that_would_take_hours():
    result = api.check(api.parse(COUNTERS + "check huge: 5 nodes, count <= 200, copy <= 200\n"), jobs=1)
    (search,) = result.to_json()["explorations"]
    assert (result.exit_status, result.not_decided, search["method"]) == (0, [], "proof")


@pytest.mark.parametrize(
    ("addition", "status", "methods"),
    [
        ("reachable early: count == 1", 0, [True, True]),
        ("reachable late: forall n in node: n.copy == 2", 0, [False, True]),
        ("action never if copy > count: copy := 0", 1, [False, False]),
        ("recovers unused: count == 0", 1, [True, True]),
    ],
    ids=["early witness", "late witness", "dead code", "dead end"],
)
def test_proved_models_still_need_witnesses_and_liveness(addition, status, methods, monkeypatch, stored_proof):
    monkeypatch.setattr(
        "oneleader.modelcheck.decide.search_plans.judge_coverage", lambda _spec, _check, verdict, _: verdict
    )
    text = f"{COUNTERS}{addition}\ncheck large: 4, 5 nodes, count <= 2, copy <= 2\n"
    result = api.check(api.parse(text.replace("add:", "add if count < 2:")), jobs=1)
    assert (result.exit_status, [search.is_proved for search in result.verdicts[0].explorations]) == (status, methods)
    assert "--depth" not in result.to_text()


@pytest.mark.parametrize(("count", "has_second_search"), [(1, False), (4, True)])
def test_assignments_share_the_search_for_witnesses(count, has_second_search, monkeypatch, stored_proof):
    monkeypatch.setattr(exploration, "WITNESS_SEARCH_STATES", 20)
    monkeypatch.setattr(witnesses, "search_witnesses", second := Mock(wraps=witnesses.search_witnesses))
    text = COUNTERS.replace("node:", "node:\n    given fast: bool") + f"reachable high: fast and count == {count}\n"
    result = api.check(api.parse(text + "check large: 4 nodes, count <= 4, copy <= 4\n"), jobs=1)
    assert (result.exit_status, second.called) == (0, has_second_search)
    assert all(search.is_proved for search in result.verdicts[0].explorations)


def test_proof_covers_neither_a_violated_size_nor_other_faults(monkeypatch):
    monkeypatch.setattr("oneleader.modelcheck.proof.induction.plan_searches", lambda *_: [])  # They fail slowly.
    protocol = api.parse(COUNTERS + "safety few: size(node) < 5\ncheck large: 4, 5 nodes, count <= 1, copy <= 1\n")
    four, five = plan_models(protocol, protocol.checks[0], Options())
    assert [answers(proof, Question(four)) for proof in prove_models(protocol, [four], DEFAULT_RUN, True)] == [True]
    assert prove_models(protocol, [replace(four, faults=(Fault(FaultKind.RESTART),))], DEFAULT_RUN, True) == []
    assert prove_models(protocol, [five], DEFAULT_RUN, True) == []
