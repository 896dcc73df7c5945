"""`replay --events` with a written scenario, and the names of processes in `check --find`."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.scenario import search
from oneleader.modelcheck.semantics import reference
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.typechecking import typecheck
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

RELAY = """\
protocol relay
process node:
    sent: bool = false
    seen: nat = 0
message tell(value: nat)
faults: restart, partition
input write(value: nat) if not sent:
    sent := true
    broadcast tell(value)
on tell(value) from peer:
    assert value != 9
    seen := value
safety small: seen < 2
check quick: 3 nodes, seen <= 2, write.value <= 2
"""
QUEUES = RELAY + "network: loss\n"
RANKED = RELAY.replace("    sent:", "    given rank: int 0..1\n    sent:", 1)
UNLIMITED = RANKED.replace("int 0..1", "nat").replace("3 nodes,", "3 nodes, rank <= 3,")
FOUNDED = RELAY.replace("    sent:", "    durable members: set of node = founders\n    sent:", 1)
NAP = """\
protocol nap
process node:
    awake: bool = false
    timer nap: 2 s
timed: tick 1 s
faults: pause
on start:
    reset nap
on timeout nap:
    awake := true
safety asleep without pause: not awake
check quick: 1 node
"""
WRITE, RECEIVE = "node1: input write(7)", "node2 receives tell(7) from node1"


@pytest.fixture
def play(tmp_path):
    def run(spec, *lines):
        (tmp_path / "my.elect").write_text(spec)
        (tmp_path / "run.txt").write_text("\n".join(lines))
        return api.replay_events(api.load(tmp_path / "my.elect"), tmp_path / "run.txt")

    return run


SCENARIOS = {
    "beyond the spec's bounds": (
        RELAY,
        ["# comment", "2 nodes", "", WRITE, f"{RECEIVE} (sent in step 1; line 9)"],
        1,
        2,
    ),
    "largest number": (RELAY, ["2 nodes", f"node1: input write({2**63 - 1})"], 0, 1),
    "beyond its own bounds": (RELAY, ["2 nodes, seen <= 3", WRITE, RECEIVE], 3, 1),
    "runtime error": (RELAY, ["2 nodes", "node1: input write(9)", "node2 receives tell(9) from node1"], 1, 2),
    "false guard": (RELAY, ["2 nodes", WRITE, WRITE], 3, 1),
    "restart": (RELAY, ["2 nodes", WRITE, "node1 crashes and restarts", WRITE], 0, 3),
    "partition": (RELAY, ["3 nodes", WRITE, "partition: {node2} | the others", RECEIVE], 3, 2),
    "loss": (QUEUES, ["2 nodes", WRITE, "tell(7) from node1 to node2 is lost", RECEIVE], 3, 2),
    "conditions": (RELAY, ["3 nodes", "node3.seen == 1", "node3.seen == 1", "node3.seen == 0"], 0, 3),
    "violation on the way": (QUEUES, ["3 nodes", "node2.seen == 2 and node3.seen == 2"], 1, 2),
    "unreachable": (RELAY, ["1 node", "node1.seen == 1"], 3, 0),
    "constants": (RANKED, ["2 nodes", "node1.rank > node2.rank", "node1.sent"], 0, 1),
    "founders": (FOUNDED, ["3 nodes, 2 founders", "node3 not in node1.members and node1.sent"], 0, 1),
    "loss in a set": (RELAY, ["2 nodes", WRITE, "tell(7) from node1 to node2 is lost"], 0, 1),
    "loss of nothing": (RELAY, ["2 nodes", "tell(7) from node1 to node2 is lost"], 3, 0),
    "duplicate in a set": (RELAY, ["2 nodes", WRITE, "node2 receives a duplicate of tell(7) from node1"], 1, 2),
    "constants in conjuncts": (RANKED, ["2 nodes", "node1.rank == 1 and node1.sent and node2.rank == 0"], 0, 1),
    "bounded constants": (UNLIMITED + "safety low: rank < 2\n", ["3 nodes, rank <= 1", WRITE], 0, 1),
    "time": (NAP, ["1 node", "2 s pass", "node1: timeout nap"], 1, 3),
    "deadline": (NAP, ["1 node", "3 s pass"], 3, 2),
    "excluded fault": (NAP, ["1 node", "node1.elapsed(nap) > 4", "node1.awake"], 0, 5),
}


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario_is_a_real_run_that_can_be_saved(play, tmp_path, name):
    spec, lines, status, length = SCENARIOS[name]
    result = play(spec, *lines)
    trace = result.outcome.trace
    assert (result.exit_status, len(trace)) == (status, length) and is_behaviour(trace)
    (tmp_path / "run.json").write_text(json.dumps(api.Run(trace).to_json()))
    assert run_cli("replay", "my.elect", "run.json", cwd=tmp_path).returncode == 0
    if status == 1:
        titles = [scene.title for scene in describe_trace(trace).scenes]
        assert play(spec, f"{trace.model.sizes[0]} nodes", *titles).outcome.trace.steps == trace.steps


@pytest.mark.parametrize(
    "line",
    [
        f"node1: input write({2**63})",
        "node2 recieves tell(1) from node1",
        "node2 receives tell(1, 2) from node1",
        "node2 receives tell(one) from node1",
        "node1: input write(true)",
        "node1: input write(node1)",
        "node1: input write(-1)",
        "node1: input write(07)",
        "node3: input write(1)",
        "node1: timeout write",
        "partition: {node1} | {node1}",
        "1 s passes",
        "node1.sen == 1",
        "node3.sent",
        "node1.seen",
        "node1.seen ==",
        "small",
    ],
)
def test_mistyped_line_is_located_even_after_a_violation(play, line):
    with pytest.raises(api.SpecError) as caught:
        play(RELAY, "2 nodes", WRITE, RECEIVE, line)
    assert {diagnostic.span.line for diagnostic in caught.value.diagnostics} == {4}


@pytest.mark.parametrize("lines", [[], [WRITE], ["2 nodes"], ["2, 3 nodes", WRITE], ["2 nodes", "node1.rank > 1"]])
def test_bad_scenario_is_bad_input(play, lines):
    with pytest.raises((api.SpecError, api.InputError)):
        play(RANKED, *lines)


@pytest.mark.parametrize("spec", [RELAY, QUEUES], ids=["set", "queues"])
def test_focused_search_reaches_a_condition_and_says_so(play, monkeypatch, spec):
    lines = "3 nodes", "node3.seen == 1 and not node1.sent"
    assert not play(spec, *lines).outcome.notes
    monkeypatch.setattr(search, "FIRST_CONDITION_SEARCH_STEPS", 0)
    result = play(spec, *lines)
    assert result and result.outcome.notes
    assert [str(step.step.process) for step in result.outcome.trace.steps] == ["node2", "node3"]
    monkeypatch.setattr(search, "CONDITION_SEARCH_STEPS", 0)
    assert play(spec, *lines).answer == "unknown"


@pytest.mark.parametrize(
    ("spec", "options"),
    [
        (RELAY, {}),
        (RELAY.replace("node:", "node ordered:"), {}),
        (RANKED, {"given": {"rank": "0,1,0"}}),
        (FOUNDED, {"within": "3 nodes, 2 founders, seen <= 1, write.value <= 1"}),
    ],
    ids=["symmetric", "ordered", "constants", "founders"],
)
def test_find_gives_the_named_processes_their_parts(tmp_path, spec, options):
    run = api.find(api.parse(spec), "node3.sent and node2.seen == 1", **options).run
    assert [str(step.step.process) for step in run.trace.steps] == ["node3", "node2"] and is_behaviour(run.trace)
    assert [values for _, values in run.trace.model.given] == ([(0, 1, 0)] if spec == RANKED else [])
    (tmp_path / "run.json").write_text(json.dumps(run.to_json()))
    (tmp_path / "my.elect").write_text(spec)
    assert run_cli("replay", "my.elect", "run.json", cwd=tmp_path).returncode == 0
    edits = (spec, spec.replace("seen < 2", "seen < 1"), spec.replace("if not sent", "if sent"))
    answers = [api.replay_events(api.parse(text), tmp_path / "run.json").answer for text in edits]
    assert answers == ["no violation in this run", "violated", "unknown"]


def test_busy_input_does_not_hide_a_condition(play, monkeypatch):
    monkeypatch.setattr(search, "FIRST_CONDITION_SEARCH_STEPS", 0)
    monkeypatch.setattr(search, "CONDITION_SEARCH_STEPS", 1000)
    spec = """\
protocol busy
process node:
    total: nat = 0
    level: nat = 0
input add(amount: int 1..3): total := total + amount
action climb: level := level + 1
"""
    result = play(spec, "1 node", "level == 10")
    assert result and len(result.outcome.trace) == 10


def test_find_rejects_a_process_that_no_check_has():
    with pytest.raises(api.InputError):
        api.find(api.parse(RELAY), "node4.sent")


@pytest.mark.parametrize(("position", "status"), [(1, 0), (2, 1)])
def test_saved_run_is_checked_up_to_an_excluded_fault(play, tmp_path, position, status):
    lines = [WRITE, RECEIVE]
    lines.insert(position, "node1 crashes and restarts")
    trace = play(RELAY.replace("seen < 2", "seen < 8"), "2 nodes", *lines).outcome.trace
    (tmp_path / "run.json").write_text(json.dumps(api.Run(trace).to_json()))
    result = api.replay_events(api.parse(RELAY.replace("small:", "small without restart:")), tmp_path / "run.json")
    assert (result.exit_status, bool(result.outcome.notes)) == (status, status == 0)


def test_unreachable_condition_mentions_runtime_errors(play):
    spec = RELAY.replace("faults: restart, partition", "faults: none")
    failing, sound = (play(spec, "2 nodes", f"node1: input write({value})", "node2.seen == 9") for value in (9, 8))
    assert failing.exit_status == sound.exit_status == 3 and failing.reason != sound.reason


@pytest.mark.parametrize(
    "damage", [{"shows": {"result": "violatd", "property": "small", "text": "", "clauses": []}}, {"loop_from": 0}]
)
def test_damaged_counterexample_does_not_pass_as_a_plain_run(play, tmp_path, damage):
    run = api.Run(play(RELAY, "2 nodes", WRITE).outcome.trace)
    (tmp_path / "run.json").write_text(json.dumps(run.to_json() | damage))
    with pytest.raises(api.InputError):
        api.replay_events(api.parse(RELAY), tmp_path / "run.json")


def test_wording(tmp_path):
    (tmp_path / "my.elect").write_text(RELAY)
    results = []
    for line in ("node2 crashes and restarts", WRITE, "node2 recieves tell(7) from node1", "  node2.sen == 1"):
        (tmp_path / "run.txt").write_text(f"2 nodes\n{WRITE}\n{line}\n")
        results.append(run_cli("replay", "my.elect", "run.txt", "--events", cwd=tmp_path))
    results.append(run_cli("check", "my.elect", "--find", "node3.sent", "--engine", "python", cwd=tmp_path))
    assert [result.returncode for result in results] == [0, 3, 2, 2, 0]
    assert_golden(ROOT / "tests/cli/golden/scenario.txt", "\n".join(item.stdout or item.stderr for item in results))


@pytest.mark.parametrize("steps", [1, 10_000], ids=["limited search", "unreachable"])
def test_condition_names_the_bound_that_stops_it(play, monkeypatch, steps):
    monkeypatch.setattr(search, "FIRST_CONDITION_SEARCH_STEPS", steps)
    monkeypatch.setattr(search, "CONDITION_SEARCH_STEPS", steps)
    spec = RELAY.replace("seen < 2", "seen < 9")
    result = play(spec, "2 nodes", "node2.seen == 7")
    assert result.exit_status == 3 and "write.value <= 2" in result.outcome.reason
    assert steps == 1 or play(spec, "2 nodes, write.value <= 7", "node2.seen == 7").exit_status == 0


@pytest.mark.parametrize(("goal", "is_decided"), [("seen > 0", True), ("seen == 1", False)])
def test_recovery_after_a_large_argument_does_not_try_every_call(play, goal, is_decided):
    spec = "protocol clock\nprocess node:\n    seen: nat = 0\ninput tell(now: nat): seen := now\n"
    spec += f"recovers settles: {goal}\ncheck quick: 1 node, seen <= 2\n"
    result = play(spec, "1 node", f"node1: input tell({2**62})")
    assert result.exit_status == 0
    assert any("settles" in note for note in result.outcome.notes) != is_decided


CHATTER = RELAY.replace(" if not sent", "").replace("seen < 2", "seen >= 0").replace("value != 9", "value != 0")


@pytest.mark.parametrize("network", ["", "network: loss, reordering\n"], ids=["set", "queues"])
def test_work_grows_no_faster_than_the_steps(play, monkeypatch, network):
    offers = []
    make_offers = reference._iter_event_offers
    monkeypatch.setattr(reference, "_iter_event_offers", lambda *a, **k: offers.append(0) or make_offers(*a, **k))

    def count_offers(rounds):
        offers.clear()
        lines = (line.replace("7", str(number + 1)) for number in range(rounds) for line in (WRITE, RECEIVE))
        spec = CHATTER.replace("value: nat", "value: int 0..99") + network
        assert play(spec.replace(", write.value <= 2", ""), "3 nodes", *lines).exit_status == 0
        return len(offers)

    count_offers(1)  # The source check runs only once.
    counts = {rounds: count_offers(rounds) for rounds in (1, 2, 40)}
    assert counts[40] - counts[1] == 39 * (counts[2] - counts[1])


def test_each_condition_is_checked_apart_from_the_earlier_ones(play, monkeypatch):
    counts = []
    check = typecheck.check
    monkeypatch.setattr(
        typecheck, "check", lambda source: counts.append(source.text.count("the_goal")) or check(source)
    )
    assert play(RELAY, "2 nodes", *(f"node1.seen < {number + 1}" for number in range(20))).exit_status == 0
    assert sum(counts) <= 3 * 20
