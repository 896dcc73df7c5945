from dataclasses import replace

import pytest

from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.tools.explorer.settings import build_setup
from oneleader.tools.explorer.steps import Replayer, keys_of, list_next_steps
from oneleader.tools.explorer.tasks import Task, run_task
from tests.tools.explorer.specs import settings

pytestmark = pytest.mark.usefixtures("quickly_compiled")
ELECTION = ("node1: timeout election", "node2 receives request_vote(1) from node1", "node1 receives vote(1) from node2")


def taker(name: str, **words: str) -> Replayer:
    return Replayer(build_setup(settings(name, **words)).model)


def test_replay_takes_steps_by_key() -> None:
    found = taker("raft").replay(ELECTION)
    assert found.keys == ELECTION and found.stuck is None
    assert is_behaviour(found.trace)
    assert keys_of(found.trace) == ELECTION


def test_replay_stops_at_disabled_step() -> None:
    found = taker("raft").replay((ELECTION[0], ELECTION[2], ELECTION[1]))
    assert found.keys == ELECTION[:1]
    assert found.stuck == (ELECTION[2], "it is not enabled")


def test_step_exceeding_bound_is_blocked_with_reason() -> None:
    one = taker("raft", within="3 nodes, term <= 1")
    twice = ("node1: timeout election", "node1: timeout election")
    assert one.replay(twice).stuck == (twice[1], "it exceeds the bound term <= 1")
    blocked = {step.key: step.blocked for step in list_next_steps(one.replay(twice[:1]).trace)}
    assert blocked[twice[1]] == "it exceeds the bound term <= 1"


@pytest.mark.parametrize("name", ["raft", "lock_service", "ring", "kubernetes_lease"])
def test_next_steps_have_unique_keys(name: str) -> None:
    one = taker(name)
    trace = one.replay(()).trace
    for _ in range(4):
        there = list_next_steps(trace)
        assert len({step.key for step in there}) == len(there) == len(list_successors(one.model, trace.states[-1]))
        taken = one.replay((*keys_of(trace), next(step.key for step in there if not step.blocked)))
        assert taken.stuck is None
        trace = taken.trace


def test_next_step_lists_properties_it_would_violate() -> None:
    found = run_task(Task(kind="check", settings=settings("vote_forgotten")), lambda _: None)
    one = taker("vote_forgotten")
    last = found.keys[-1]
    there = {step.key: step for step in list_next_steps(one.replay(found.keys[:-1]).trace)}
    assert "one_leader_per_token" in there[last].violates
    assert all(not step.violates for key, step in there.items() if "crashes" in key)


def test_replay_on_changed_spec_keeps_valid_prefix() -> None:
    found = run_task(Task(kind="check", settings=settings("vote_forgotten")), lambda _: None)
    before = settings("vote_forgotten")
    repaired = build_setup(
        type(before)(name=before.name, text=before.text.replace("\n    voted_for:", "\n    durable voted_for:"))
    )
    assert repaired.protocol != build_setup(before).protocol
    again = Replayer(repaired.model).replay(found.keys)
    assert again.stuck is not None and again.stuck[0] == found.keys[len(again.keys)]
    assert again.keys == found.keys[: len(again.keys)] != found.keys


def test_failed_step_has_no_next_steps() -> None:
    one = taker("raft")
    trace = one.replay(ELECTION).trace
    failed = trace.steps[-1]._replace(state=None)
    assert list_next_steps(replace(trace, steps=(*trace.steps[:-1], failed))) == ()


def test_fault_excluded_by_check_is_not_offered() -> None:
    assert "without restart" in build_setup(settings("lease")).rows[0]
    assert not any("restart" in step.key for step in list_next_steps(taker("lease").replay(()).trace))
