"""Which timers are tuned."""

import pytest

from oneleader.sizing.trials.timer_roles import TimerRolesError, infer_timer_roles
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.paths import ROOT


def load_builtin(name: str) -> Protocol:
    return load(ROOT / "spec" / f"{name}.elect")[0]


@pytest.mark.parametrize(
    ("name", "election", "heartbeat"),
    [
        ("protocols/raft", "election", "heartbeat"),
        ("protocols/prevote", "election", "heartbeat"),
        ("protocols/lock_service", "lease", "renewal"),
        ("broken/ballot_not_unique", "election", None),
    ],
)
def test_timer_roles_are_inferred_from_behaviour(name: str, election: str, heartbeat: str | None) -> None:
    found = infer_timer_roles(load_builtin(name))
    assert (found.election, found.heartbeat) == (election, heartbeat)


def test_leader_confirmation_timer_is_chosen_as_election_timer() -> None:
    text = (ROOT / "spec/protocols/raft.elect").read_text(encoding="utf-8")
    text = text.replace("    timer heartbeat: 100 ms\n", "    timer heartbeat: 100 ms\n    timer rest: 1 s\n")
    text = text.replace("on timeout heartbeat", "on timeout rest:\n    votes := {}\n\non timeout heartbeat", 1)
    protocol, _ = check(Source("more.elect", text))
    assert infer_timer_roles(protocol).election == "election"


def test_ambiguous_timer_roles_error_names_the_option() -> None:
    with pytest.raises(
        TimerRolesError, match=r"^cannot tell .* \(the candidates are answer and suspicion\); pass --election-timer$"
    ):
        infer_timer_roles(load_builtin("broken/bully"))
    found = infer_timer_roles(load_builtin("broken/bully"), election="suspicion", heartbeat="announcement")
    assert (found.election, found.heartbeat) == ("suspicion", "announcement")


def test_explicit_timer_roles_override_inference() -> None:
    raft = load_builtin("protocols/raft")
    assert infer_timer_roles(raft, heartbeat="none").heartbeat is None
    assert infer_timer_roles(raft, "heartbeat", "election").election == "heartbeat"
    with pytest.raises(
        TimerRolesError, match=r"^--heartbeat-timer: unknown timer `beat`; the spec has election, heartbeat$"
    ):
        infer_timer_roles(raft, heartbeat="beat")
    with pytest.raises(TimerRolesError, match="cannot be both"):
        infer_timer_roles(raft, "election", "election")
    with pytest.raises(
        TimerRolesError,
        match=r"^--heartbeat-timer: `election` is the election timer \(the spec's `confirmed by` clause",
    ):
        infer_timer_roles(raft, heartbeat="election")
    assert "no other timer just sends messages" in infer_timer_roles(raft, "heartbeat").reason


def test_spec_without_timers_is_rejected() -> None:
    with pytest.raises(TimerRolesError, match="no timers"):
        infer_timer_roles(load_builtin("protocols/ring"))
