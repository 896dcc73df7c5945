import pytest
from msgspec import UNSET

from oneleader import api
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.explorer.executed_lines import map_points_to_lines
from oneleader.tools.explorer.frames import CAUSE, convert_for_report, convert_trace
from oneleader.tools.explorer.settings import Settings, build_setup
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


ORDERED = """protocol ordered
process node:
    sent: bool = false
    warned: bool = false
    done: bool = false
message hello()
message warn()
message go()
network: loss
action begin if not sent:
    sent := true
    broadcast hello()
    broadcast warn()
    broadcast go()
on hello() from sender:
    pass
on warn() from sender:
    warned := true
on go() from sender:
    done := true
check quick: 2 nodes, channel <= 3
"""


@pytest.mark.parametrize(("claim", "causes"), [("not done", []), ("done implies warned", [2])])
def test_loss_is_no_cause_if_the_violation_also_follows_the_delivery(claim, causes) -> None:
    keys = (
        "node1: action begin",
        "warn() from node1 to node2 is lost",
        "node2 receives hello() from node1",
        "node2 receives go() from node1",
    )
    model = build_setup(Settings(name="p", text=f"{ORDERED}safety claim: {claim}\n")).model
    run = convert_trace(conclude_run(Replayer(model).replay(keys).trace))
    assert (run.ending.violation, [frame.number for frame in run.frames if CAUSE in frame.notes]) == (True, causes)
