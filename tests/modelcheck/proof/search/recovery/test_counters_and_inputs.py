"""A schedule may wait for a counter, and may call exactly those inputs that its goal names."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.proof.search.recovery.bounded import _list_results, prove_recovers
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.queries import write_queries
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, Round, Strategy
from oneleader.modelcheck.render.proof.as_text import summarize_proof
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from tests.compiler import needs_compiler
from tests.modelcheck.proof.controls_support import expect_refutation

pytestmark = pytest.mark.slow

TEXT = """protocol waiting
process node:
    skips: int 0..7 = 7
    is_held: bool = false
    done: bool = false
action work if not is_held:
    if skips > 0:
        skips := skips - 1
    else:
        done := true
{}
safety waits: done implies skips == 0
recovers finishes with a quorum: exists n in node: n.done
check small: 4 nodes
"""
HOLDING = TEXT.format("input hold(is_on: bool, level: int 1..2): is_held := is_on or level == 1").replace("7", "1")


def is_proved(text: str, *inputs: str) -> bool:
    protocol = api.parse(text)
    (model,) = build_models(protocol, protocol.checks[0], Options())
    _list_results.cache_clear()  # A negative control has to see the answers.
    return prove_recovers(model, protocol.properties[-1], inputs=inputs)


def test_schedule_waits_for_a_counter() -> None:
    assert is_proved(TEXT.format("safety is_free: not is_held"))


def test_only_a_named_input_that_helps_gives_a_proof() -> None:
    assert is_proved(HOLDING, "hold")
    with expect_refutation():
        assert not is_proved(HOLDING)
    with expect_refutation():
        assert not is_proved(HOLDING.replace("level == 1", "level >= 1"), "hold")
    with expect_refutation():
        assert not is_proved(HOLDING.replace("1..2):", "1..2) if not is_held:"), "hold")


@pytest.mark.parametrize("goal", ["finishes", "finishes-with-", "finishes-with-other"])
def test_proof_cannot_hide_an_input(goal: str) -> None:
    protocol = api.parse(HOLDING)
    setting = Setting(protocol, (3,), protocol.network, protocol.faults)
    proof = RecoveryProof("finishes-with-hold", 3, (Strategy(((Round("input", "hold(false, 2)", "others"),),)),))
    assert list(write_queries(setting, (), proof))
    with pytest.raises(UnprovableError):
        list(write_queries(setting, (), replace(proof, goal=goal)))


def test_certificate_names_the_input(tmp_path) -> None:
    protocol = api.parse(HOLDING)
    result = api.prove(protocol, sizes=[2], jobs=1)
    result.write_certificate(tmp_path / "proof")
    rechecked = api.recheck(tmp_path / "proof", protocol)
    assert rechecked.answer == "holds"
    assert "`hold`" in " ".join(summarize_proof(result.proof, None, (), 0, "spec", 80).context)
    for answer in (result, rechecked):
        assert {entry["goal"] for entry in answer.to_json()["recovery"]} == {"finishes-with-hold"}
        assert answer.not_decided == ["finishes"]


@needs_compiler
def test_check_proves_a_large_size_with_the_input_that_it_needs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(budgets, "LARGE_SEARCH_STATES", 1)
    monkeypatch.setenv("ONELEADER_REUSE", "0")
    (future,) = api.check(api.parse(HOLDING), jobs=1).to_json()["explorations"][0]["future"]
    assert (future["engine"], future["holds"], future["needs_inputs"]) == ("proof", True, True)


def test_long_exchange_is_found_among_many_useless_events() -> None:
    """There are too many short schedules to try them all before one of 15 rounds."""
    hops, flags = range(14), range(6)
    lines = [
        "protocol relay\nprocess node:\n    done: bool = false",
        *(f"    flag{n}: bool = false" for n in flags),
        *(f"message hop{n}()" for n in hops),
        "network: loss, duplication, reordering",
        *(f"action flip{n}: flag{n} := not flag{n}" for n in flags),
        "action begin: send hop0() to self",
        *(f"on hop{n - 1}() from sender: send hop{n}() to self" for n in hops[1:]),
        f"on hop{hops[-1]}() from sender: done := true",
        "recovers finishes with a quorum: exists n in node: n.done\ncheck small: 3 nodes\n",
    ]
    assert is_proved("\n".join(lines))
