import re

import pytest

from oneleader.modelcheck.native.compilation.build import CompilerNotFoundError
from oneleader.tools.explorer import state_map
from oneleader.tools.explorer.schema import Rejection, SearchResult, StateMap
from oneleader.tools.explorer.settings import Settings, build_setup
from oneleader.tools.explorer.steps import Replayer
from oneleader.tools.explorer.tasks import Task, run_task
from tests.tools.explorer.specs import CANDIDATES, THREE_CANDIDATES, settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


def answer(kind: str, name: str, goal: str = "", keys: tuple[str, ...] = (), **words: str) -> object:
    return run_task(Task(kind=kind, settings=settings(name, **words), goal=goal, keys=keys), lambda _: None)


def test_check_task_returns_replayable_counterexample() -> None:
    found = answer("check", "vote_forgotten")
    assert isinstance(found, SearchResult) and found.answer == "violated" and found.property == "one_leader_per_token"
    again = Replayer(build_setup(settings("vote_forgotten", within=found.within)).model).replay(found.keys)
    assert again.stuck is None
    last = {claim.name: claim for claim in found.run.frames[-1].claims}["one_leader_per_token"]
    assert last.holds is False and last.clauses[0].reasons


def test_passing_check_task_returns_no_run() -> None:
    found = answer("check", "raft", within="3 nodes, term <= 2")
    assert isinstance(found, SearchResult) and (found.answer, found.run) == ("holds within bounds", None)


def test_find_task_returns_shortest_path_to_goal() -> None:
    found = answer("find", "raft", "exists a, b in node: a != b and a.role == candidate and b.role == candidate")
    assert isinstance(found, SearchResult) and len(found.keys) == 2
    assert all("timeout election" in key for key in found.keys)


def test_find_task_reports_unreachable_goal() -> None:
    found = answer("find", "raft", "exists n in node: n.term > 7", within="3 nodes, term <= 1")
    assert isinstance(found, SearchResult) and found.run is None and "no such state" in found.headline


def test_find_task_accepts_reachable_property_name() -> None:
    wanted = next(
        one.name for one in build_setup(settings("raft")).protocol.properties if one.kind.value == "reachable"
    )
    found = answer("find", "raft", wanted)
    assert isinstance(found, SearchResult) and found.run is not None


def test_goal_error_has_location_within_expression() -> None:
    found = answer("find", "raft", "exists n in node: n.trem > 1")
    assert isinstance(found, Rejection)
    (problem,) = found.problems
    assert (problem.where, problem.line, problem.column) == ("goal", 1, 21)
    assert "term" in problem.help


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_causes_task_finds_minimal_fault_set() -> None:
    found = answer("causes", "vote_forgotten", "one_leader_per_token")
    assert isinstance(found, SearchResult)
    assert found.headline.endswith("one_leader_per_token requires restart")


def test_causes_name_their_cluster_because_another_one_needs_no_fault() -> None:
    text = (
        "protocol p\nprocess node:\n    durable count: int 0..2 = 0\n    used: bool = false\nfaults: restart\n"
        "action up if not used and count < 2:\n    used := true\n    count := count + 1\n"
        "safety low: count < 2 and size({n in node if n.count > 0}) < 2\ncheck one: 1 node\ncheck two: 2 nodes\n"
    )
    for cluster, needs_restart in (("1 node", True), ("2 nodes", False)):
        task = Task(kind="causes", settings=Settings(name="p", text=text, run_within=cluster), goal="low")
        headline = run_task(task, lambda _: None).headline
        assert (cluster in headline, "restart" in headline) == (True, needs_restart)


def test_state_map_groups_states_by_chosen_variable() -> None:
    keys = ("node1: timeout election",)
    few = answer("map", "ring", "role", within="2 nodes")
    assert isinstance(few, StateMap) and sum(place.states for place in few.places) == few.states
    more = answer("map", "ring", "role number process", within="2 nodes")
    assert isinstance(more, StateMap) and len(more.places) >= len(few.places)
    raft = answer("map", "raft", "role number", keys, within="2 nodes, term <= 1")
    assert isinstance(raft, StateMap) and len(raft.passed) == 2 and raft.passed[0] == 0


def test_state_map_is_same_with_and_without_symmetry(monkeypatch: pytest.MonkeyPatch) -> None:
    def places(found: object) -> set[tuple[tuple[str, ...], bool, bool]]:
        assert isinstance(found, StateMap)
        return {(place.lines, place.leads, place.violates) for place in found.places}

    few = answer("map", "vote_forgotten", "role number", within="2 nodes, term <= 2")
    assert isinstance(few, StateMap) and few.symmetric

    def missing(*_: object) -> None:
        raise CompilerNotFoundError("none")

    monkeypatch.setattr(state_map, "build_explorer", missing)
    whole = answer("map", "vote_forgotten", "role number", within="2 nodes, term <= 2")
    assert isinstance(whole, StateMap) and not whole.symmetric and whole.states > few.states
    assert places(few) == places(whole)


def test_oversized_state_map_is_rejected_with_advice(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_map, "MAX_NATIVE_STATES", 100)
    found = answer("map", "production", "role")
    assert isinstance(found, Rejection) and "tighter bounds" in found.error


COUNTER = """
protocol p

process node:
    n: int 0..1 = 0

action up:
    n := n + 1

check c: 1 node
"""


def test_failing_step_does_not_reach_goal() -> None:
    own = Settings(name="p", text=COUNTER)
    found = run_task(Task(kind="find", settings=own, goal="exists a in node: a.n > 5"), lambda _: None)
    assert isinstance(found, SearchResult) and (found.run, found.headline) == (
        None,
        "there is no such state for 1 node",
    )
    there = run_task(Task(kind="find", settings=own, goal="exists a in node: a.n == 1"), lambda _: None)
    assert isinstance(there, SearchResult) and there.headline == "found for 1 node: the shortest run has 1 step"


def test_unreachable_goal_names_the_constants_that_were_tried() -> None:
    own = Settings(name="p", text="protocol p\nprocess node:\n    given big: bool\ncheck c: 1 node\n")
    found = run_task(Task(kind="find", settings=own, goal="exists a in node: a.big"), lambda _: None)
    assert isinstance(found, SearchResult) and found.run is None and "big=false" in found.headline


def test_found_run_has_the_properties_and_all_variables_of_the_spec() -> None:
    own = Settings(name="p", text=f"{COUNTER}safety small: n < 9\n")
    found = run_task(Task(kind="find", settings=own, goal="exists a in node: a.n == 1"), lambda _: None)
    assert isinstance(found, SearchResult) and not found.run.ending.violation
    assert [(claim.name, claim.holds) for claim in found.run.frames[-1].claims] == [("small", True)]
    assert ("n", "0") in found.run.frames[0].state[0]


def find(goal: str, **fields: str) -> SearchResult:
    return run_task(
        Task(kind="find", settings=Settings(name="p", text=CANDIDATES, **fields), goal=goal), lambda _: None
    )


@pytest.mark.parametrize(
    ("goal", "size"),
    [(THREE_CANDIDATES, 3), ("node3.role == candidate", 3), ("exists n in node: n.role == candidate", 2)],
)
def test_find_tries_the_shown_cluster_and_then_those_of_the_checks(goal, size) -> None:
    found = find(goal, run_within="2 nodes")
    assert len(found.run.processes) == size
    assert build_setup(Settings(name="p", text=CANDIDATES, run_within=found.within)).model.sizes == (size,)


def test_find_stays_within_the_users_sizes_and_names_each_cluster_once() -> None:
    assert find(THREE_CANDIDATES, within="2 nodes").answer == "nowhere"
    denial = find("exists n in node: n.role != n.role", run_within="2 nodes")
    assert (denial.answer, re.findall(r"(\d) nodes", denial.headline)) == ("nowhere", ["2", "3"])
