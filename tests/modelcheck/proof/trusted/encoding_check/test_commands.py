"""A command gives no verdict if the encoder has misread the spec."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.guarantees import prove as guarantees
from oneleader.modelcheck.proof.search.recovery.goals import prove_goal
from oneleader.modelcheck.proof.trusted.encode import expressions, logic
from oneleader.modelcheck.proof.trusted.encode.transitions import steps
from oneleader.modelcheck.proof.trusted.encoding_check import compare
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import ENCODED_FORM
from oneleader.modelcheck.proof.trusted.recovery.obligation import RecoveryObligation
from oneleader.modelcheck.proof.trusted.recovery.rounds import SymbolicRounds
from oneleader.modelcheck.proof.trusted.recovery.rounds_check import compare_rounds
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, Round, Strategy
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.source_check import background, pending
from oneleader.modelcheck.source_check.result import SourceMismatchError
from tests.released.places import V0_4_0, extract
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

ZONES = Path(__file__).with_name("zones.elect")


@pytest.fixture(autouse=True)
def forget_earlier_checks(monkeypatch):
    monkeypatch.setattr(background, "_passed", {})


@pytest.fixture
def misread_constants(monkeypatch):
    """Take every variable that a handler reads for the node's own, as release 0.4.0 did."""
    read = expressions._read
    monkeypatch.setattr(
        expressions, "_read", lambda node, scope: read(node, scope) if scope.own is None else scope.own[node.variable]
    )


@pytest.fixture
def lose_all_messages(monkeypatch):
    monkeypatch.setattr(steps, "may_receive", lambda *_: logic.FALSE)


def assert_no_verdict(*arguments):
    result = run_cli(*map(str, arguments))
    assert (result.returncode, ENCODED_FORM in result.stderr) == (3, True)
    assert "proved" not in result.stdout + result.stderr


def test_quorum_with_own_and_other_constants_is_encoded_correctly():
    for size in (6, None):
        check_encoding(make_untimed_setting(api.load(ZONES), size))
    assert len(background._passed) == 2


def test_prove_gives_no_verdict_and_no_certificate(misread_constants, tmp_path):
    assert_no_verdict("prove", ZONES, "--sizes", "any", "--no-search", "--out", tmp_path / "certificate")
    assert not (tmp_path / "certificate").exists()


def test_recheck_gives_no_verdict(misread_constants):
    result = run_cli("recheck", str(extract(V0_4_0 / "errata.tar.xz") / "zones"))
    assert (result.returncode, ENCODED_FORM in result.stderr) == (3, True)


def test_difference_that_the_second_process_finds_is_reported(lose_all_messages, monkeypatch):
    monkeypatch.setattr(pending, "MIN_FORKED_CHARACTERS", 0)
    assert_no_verdict("prove", ZONES, "--sizes", "3", "--no-search", "--jobs", "2")


def test_bmc_gives_no_verdict(lose_all_messages):
    assert_no_verdict("bmc", "raft", "--depth", "1", "--induction")


def test_guarantee_is_not_granted(lose_all_messages):
    # The comment keeps the faulty steps apart from those that other tests have cached.
    protocol = api.parse(api.load("raft").source.text + "\n# without deliveries\n")
    with pytest.raises(SourceMismatchError):
        guarantees.prove_guarantees(protocol, with_models=False)


def test_recovery_is_not_proved_by_a_wrong_goal(monkeypatch):
    monkeypatch.setattr(RecoveryObligation, "_encode_success", lambda *_: logic.TRUE)
    with pytest.raises(SourceMismatchError):
        prove_goal(lambda size: (make_untimed_setting(api.load("raft"), size), ()), CAN_ELECT, [3], 60)


@pytest.mark.parametrize("size", [3, None])
def test_round_at_the_wrong_node_is_found(size, monkeypatch):
    def compare_timeout():
        obligation = RecoveryObligation(make_untimed_setting(api.load("raft"), size), (), CAN_ELECT, size and (0, 1))
        compare_rounds(obligation, Strategy(((Round("timeout", "election", "others"),),)))

    compare_timeout()
    monkeypatch.setattr(
        SymbolicRounds, "_run_round", lambda self, view, round_, me: self._step_alone(view, round_.event, me, me)
    )
    with pytest.raises(SourceMismatchError):
        compare_timeout()


def test_result_is_stored_for_each_setting(monkeypatch, tmp_path):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    compared = []
    monkeypatch.setattr(compare, "compare_with_reference", lambda setting, _: compared.append(setting) or set())
    for _ in range(2):
        background._passed.clear()
        for size, faults in ((3, None), (4, None), (3, ())):
            check_encoding(make_untimed_setting(api.load("raft"), size, faults=faults))
    assert len(compared) == 3
