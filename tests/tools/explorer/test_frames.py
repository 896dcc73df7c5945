import pytest
from msgspec import UNSET

from oneleader import api
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.explorer.executed_lines import map_points_to_lines
from oneleader.tools.explorer.frames import CAUSE, convert_for_report, convert_trace
from oneleader.tools.explorer.settings import build_setup
from oneleader.tools.explorer.steps import Replayer, conclude_run
from tests.support.sweeps import sample_specs
from tests.tools.explorer.specs import SPLIT_VOTE, settings

pytestmark = pytest.mark.slow


def frames(name: str, *keys: str) -> dict:
    found = Replayer(build_setup(settings(name)).model).replay(keys)
    assert found.stuck is None
    return convert_trace(found.trace)


def test_frame_shows_leader_executed_lines_and_properties() -> None:
    run = frames(
        "raft",
        "node1: timeout election",
        "node2 receives request_vote(1) from node1",
        "node1 receives vote(1) from node2",
    )
    first, *_, last = run.frames
    assert [process.token for process in last.processes.values()] == [1, None, None]
    assert (last.processes["node1"].role, last.processes["node1"].number) == ("leader", "1")
    assert {claim.name: claim.holds for claim in last.claims}["one_leader_per_token"] is True
    ran = [run.text.splitlines()[line - 1].strip() for line in last.lines]
    assert any(line.startswith("on vote(") for line in ran) and "role := leader" in ran
    assert first.lines == () and first.number == 0


def test_frame_marks_delivered_messages_that_may_be_redelivered() -> None:
    run = frames("raft", "node1: timeout election", "node2 receives request_vote(1) from node1")
    old = {message.id: message.old for message in run.frames[-1].messages}
    assert old["node1 > node2: request_vote(1)"] is True
    assert old["node1 > node3: request_vote(1)"] is False


def test_step_property_is_not_evaluated_in_initial_frame() -> None:
    run = frames("raft", "node1: timeout election")
    name = next(claim.name for claim in run.frames[0].claims if claim.kind == "step")
    assert [next(c.holds for c in frame.claims if c.name == name) for frame in run.frames] == [None, True]


@pytest.mark.parametrize("name", sample_specs(sorted(list_builtin_specs())))
def test_each_handler_maps_to_its_source_lines(name: str) -> None:
    protocol, _ = load(list_builtin_specs()[name])
    lines = map_points_to_lines(protocol)
    text = protocol.source.text.splitlines()
    assert set(lines) == set(range(len(protocol.points)))
    for handler in protocol.handlers:
        assert handler.span.line in lines[handler.point]
        assert all(text[line - 1].strip() for line in lines[handler.point])


def test_tick_has_the_title_of_all_consecutive_ticks() -> None:
    alarm = "protocol alarm\nprocess node:\n    timer bell: 3 s\ntimed: tick 1 s\non start: reset bell\n"
    alarm += "on timeout bell: rung := true\nsafety silent: not rung\ncheck quick: 1 node\n"
    trace = api.check(api.parse(alarm.replace("    timer", "    rung: bool = false\n    timer"))).counterexample.trace
    titles = [frame.elapsed for frame in convert_trace(trace).frames]
    assert titles == [UNSET, "1 s passes", "2 s pass (2 steps)", "3 s pass (3 steps)", UNSET]
    assert {frame.elapsed for frame in convert_for_report(trace).frames} == {UNSET}


@pytest.mark.parametrize(
    ("keys", "has_key_steps"),
    [
        (SPLIT_VOTE, False),
        ((*SPLIT_VOTE[:6], "node2 crashes and restarts", SPLIT_VOTE[6]), True),
        ((*SPLIT_VOTE, "node2 crashes and restarts"), False),  # The last step is always a key step.
    ],
    ids=["every step matters", "needless restart", "restart after the violation"],
)
def test_only_a_needed_fault_is_a_cause_and_key_steps_are_marked_only_among_others(keys, has_key_steps) -> None:
    trace = conclude_run(Replayer(build_setup(settings("vote_forgotten")).model).replay(keys).trace)
    run = convert_trace(trace)
    assert (len(trace), [frame.number for frame in run.frames if CAUSE in frame.notes]) == (len(keys), [3])
    assert any(frame.is_key is True for frame in run.frames) == has_key_steps
    assert ["node2 crashes and restarts" in reason for reason in run.ending.reasons] == [True, False, False]
