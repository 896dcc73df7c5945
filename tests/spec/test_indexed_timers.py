"""Each element of an indexed timer behaves like a plain timer, in every command."""

import json
import re
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.liveness.models.independent_timers import find_independent_timers
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import cluster_of
from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.formatting.show import show
from oneleader.spec.lowering import clocks
from oneleader.spec.source import Source
from oneleader.spec.traversal import transform_tree
from oneleader.spec.typechecking.typecheck import check
from tests.codegen.python.emitted import found_in, protocol_of, texts_of
from tests.properties.cases import search_reference
from tests.support.commands import BAD_INPUT, HOLDS, VIOLATED, run_cli

pytestmark = pytest.mark.slow

LIVENESS = """protocol liveness

process monitor:
    alive: set of worker = {}
    timer silence: map from worker to 3 s

process worker:
    timer beat: 1 s

message ping() from worker to monitor

on start at worker:
    reset beat

on timeout beat:
    broadcast ping()
    reset beat

on ping() from w:
    alive := alive + {w}
    reset silence[w]

on timeout silence[w] if w in alive:
    alive := alive - {w}

input forget_all():
    alive := {}
    for w in worker:
        stop silence[w]

safety is_watched at monitor: forall w in alive: armed(silence[w])

check small: 1 monitor, 2 workers, channel <= 1
"""
TIMED = "timed: tick 1 s, drift 1 in 4, pause 1 s\nnetwork: loss\nfaults: restart up to 1, pause of monitor, drift\n"

ALARMS = """protocol alarms
process node ordered:
    rung: int 0..1 = 0
    timer alarm: map from node to 2 s .. 3 s
action arm_own: reset alarm[self]
action arm_other: reset alarm[successor(self)]
action disarm_own: stop alarm[self]
on timeout alarm[n]: rung := if n == self then 0 else 1
timed: tick 1 s, drift 1 in 4, pause 1 s
faults: restart up to 1, pause up to 1, drift
check small: 2 nodes
"""
EXPANDED_ALARMS = """protocol alarms
process node ordered:
    rung: int 0..1 = 0
    timer own: 2 s .. 3 s
    timer other: 2 s .. 3 s
action arm_own: reset own
action arm_other: reset other
action disarm_own: stop own
on timeout own: rung := 0
on timeout other: rung := 1
timed: tick 1 s, drift 1 in 4, pause 1 s
faults: restart up to 1, pause up to 1, drift
check small: 2 nodes
"""


def build_model(text):
    protocol = protocol_of(text)
    return build_models(protocol, protocol.checks[0], Options())[0]


def run_on(text, tmp_path, command, *options):
    (tmp_path / "my.elect").write_text(text)
    return run_cli(command, "my.elect", *options, cwd=tmp_path)


def test_elements_have_the_runs_of_plain_timers():
    indexed, expanded = (search_reference(build_model(text), 2000) for text in (ALARMS, EXPANDED_ALARMS))
    assert indexed == expanded
    assert indexed.depth > 5


@pytest.mark.parametrize("settings", ["", TIMED], ids=["untimed", "timed"])
def test_check_holds_and_finds_a_stopped_element(settings, tmp_path):
    assert run_on(LIVENESS + settings, tmp_path, "check").returncode == HOLDS
    broken = run_on(LIVENESS.replace("():\n    alive := {}\n", "():\n") + settings, tmp_path, "check")
    assert broken.returncode == VIOLATED
    assert "silence[worker1] armed" in broken.stdout
    assert "armed_silence" not in broken.stdout


@pytest.mark.parametrize("engine", ["native", "python"])
def test_fairness_applies_to_each_element(engine, tmp_path):
    text = """protocol fair
process node:
    rung: set of worker = {}
    flips: bool = false
    timer alarm: map from worker to 1 s
process worker
on start at node:
    for w in worker: reset alarm[w]
on timeout alarm[w]:
    rung := rung + {w}
    flips := not flips
    reset alarm[w]
leads_to all_ring at node: rung == {} ~> rung == worker
check small: 2 nodes, 2 workers
fairness: """
    statuses = [run_on(text + f"{own}\n", tmp_path, "check", "--engine", engine) for own in ("weak timeout", "none")]
    assert [result.returncode for result in statuses] == [HOLDS, VIOLATED]


@pytest.mark.parametrize(
    ("code", "is_independent"),
    [
        ("reset t[n]", True),
        ("rearm(n)", True),
        ("let m = n\n    rearm(m)", True),
        ("stop t[self]", True),
        ("reset t[self]", False),
        ("rearm(n)\n    rearm(self)", False),
    ],
)
def test_element_that_only_resets_itself_is_independent(code, is_independent):
    text = f"""protocol apart
process node:
    timer t: map from node to 10 ms
procedure rearm(k: node): reset t[k]
on start: rearm(self)
on timeout t[n]:
    {code}
"""
    assert bool(find_independent_timers(protocol_of(text))) == is_independent


def test_timely_runs_restart_only_the_element_that_is_reset():
    cluster = Cluster(model := build_model(LIVENESS))
    labels = [timer.single.label for timer in cluster.timers]
    state = take_initial_step(model).state
    (packet,) = [step for step in list_successors(model, state) if step.sent][-1].sent
    (effect,) = cluster.list_effects(cluster.number_processes(state)[0], *cluster.number_deliveries([packet]))
    assert [labels[number] for number in effect.resets] == ["silence[worker2]"]
    (fired,) = cluster.list_effects(effect.local, cluster.timers[effect.resets[0]].event)
    assert (fired.stops, fired.resets) == (effect.resets, ())


@pytest.mark.parametrize("settings", ["", TIMED], ids=["untimed", "timed"])
def test_proof_covers_any_number_of_processes(settings):
    assert api.prove(protocol_of(LIVENESS + settings), sizes=("any",), search=False, jobs=1).exit_status == HOLDS


@pytest.mark.parametrize(("ticks", "status"), [(3, HOLDS), (2, VIOLATED)])
def test_prover_keeps_the_deadline_of_each_element(ticks, status):
    claim = f"timed: tick 1 s\nsafety in_time at monitor: forall w in worker: elapsed(silence[w]) <= {ticks}\n"
    assert api.prove(protocol_of(LIVENESS + claim), sizes=(2,), search=False, jobs=1).exit_status == status


def test_source_check_detects_a_reset_that_stops():
    def invert(node):
        is_reset = isinstance(node, ir.Assign) and node.variable == "armed_silence" and node.value.value
        return replace(node, value=replace(node.value, value=False)) if is_reset else node

    protocol = protocol_of(LIVENESS)
    with pytest.raises(SourceMismatchError):
        compare_with_text(replace(protocol, handlers=transform_tree(protocol.handlers, invert)))


def test_source_check_detects_an_element_that_fires_early(monkeypatch):
    protocol = protocol_of(LIVENESS + TIMED)
    monkeypatch.setattr(clocks, "_choose_expired", lambda _, choice: choice)
    with pytest.raises(SourceMismatchError):
        compare_with_text(protocol)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('now.reset(f"silence[{w}]")', "pass"),
        ('now.reset(f"silence[{w}]")', 'now.stop(f"silence[{w}]")'),
        ('now.reset(f"silence[{w}]")', 'now.reset(f"silence[{now.me}]")'),
        ('now.reset(f"silence[{w}]")', 'now.reset("silence")'),
        ('        now.stop(f"silence[{w}]")\n', ""),
        ("int(index)", "0"),
        ('"silence": "worker"', '"silence": "monitor"'),
    ],
)
def test_validator_rejects_a_wrong_operation(old, new):
    protocol = protocol_of(LIVENESS)
    texts = texts_of(protocol)
    assert not found_in(protocol, texts, (2,))
    assert old in texts["monitor.py"]
    assert found_in(protocol, texts | {"monitor.py": texts["monitor.py"].replace(old, new)}, (2,))


@pytest.mark.parametrize(("timers", "seconds"), [({}, 3), ({"silence": (8.0, 8.0)}, 8)], ids=["declared", "configured"])
def test_node_expires_only_the_silent_worker(timers, seconds):
    protocol = protocol_of(LIVENESS)
    with load_modules(protocol, texts_of(protocol)) as modules:
        processes = {kind: module.PROCESS for kind, module in modules.items()}
        cluster = cluster_of(processes, {"monitor": 1, "worker": 3}, 0, timers=timers)
    monitor = cluster.members[Name("monitor", 0)].replica
    cluster.run(5.5)
    cluster.kill(Name("worker", 1))
    cluster.run(seconds - 1)
    assert monitor.state.alive == {0, 1, 2}
    cluster.run(1)
    assert monitor.state.alive == {0, 2}
    assert monitor.state.armed == {"silence[0]", "silence[2]"}


def test_node_hastens_an_indexed_heartbeat():
    text = api.load("raft").source.text.replace("timer heartbeat:", "timer heartbeat: map from node to")
    text = re.sub(r"(reset |stop |armed\()heartbeat", r"\g<0>[self]", text)
    protocol = protocol_of(text.replace("on timeout heartbeat", "on timeout heartbeat[n]"))
    with load_modules(protocol, texts_of(protocol)) as modules:
        cluster = cluster_of({"node": modules["node"].PROCESS}, {"node": 3}, 0)
    cluster.run(5)
    (leader,) = cluster.leaders()
    replica, name = cluster.members[leader].replica, f"heartbeat[{leader.number}]"
    before = replica.counts.timeouts[name]
    for _ in range(3):
        replica.hasten_heartbeat()
        cluster.run(0.002)
    assert replica.counts.timeouts[name] >= before + 3


def test_saved_run_replays(tmp_path):
    text = LIVENESS + "step stays_alive at monitor: next(alive) >= alive\n"
    text = text.replace("input forget_all():", "input forget_all() if false:")
    found = run_on(text, tmp_path, "check", "-p", "stays_alive", "--trace", "run.json")
    assert found.returncode == VIOLATED
    last = json.loads((tmp_path / "run.json").read_text())["steps"][-1]
    assert (last["name"], last["arguments"]) == ("silence", ["worker1"])
    assert run_cli("replay", "my.elect", "run.json", cwd=tmp_path).returncode == HOLDS


@pytest.mark.parametrize("command", [("export", "--to", "tla"), ("diff", "my.elect"), ("refines",)])
def test_frozen_command_refuses_by_name(command, tmp_path):
    result = run_on(LIVENESS + "refines my\n", tmp_path, *command)
    assert result.returncode == BAD_INPUT
    assert "indexed timer" in result.stderr


def test_formatter_keeps_the_indices():
    assert format_source(Source("my.elect", LIVENESS.replace("[w]", " [ w ]"))) == LIVENESS


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("reset silence[w]", "reset silence", "E0218"),
        ("reset silence[w]", "reset silence[self]", "E0304"),
        ("ping()\n    reset beat", "ping()\n    reset beat[self]", "E0218"),
        ("on timeout silence[w] if w in alive:\n    alive := alive - {w}", "on timeout silence: pass", "E0218"),
        ("on timeout beat:", "on timeout beat[w]:", "E0218"),
        ("alive:\n    alive := alive - {w}", "alive:\n    choose v in alive\n    alive := {v}", "E0218"),
        ("armed(silence[w])", "armed(silence)", "E0218"),
        ("\ncheck", "\nleader if alive == worker with token 1, until silence\ncheck", "E0218"),
        ("map from worker", "map from nobody", "E0202"),
        ("    timer silence", "    armed_silence: bool = false\n    timer silence", "E0209"),
        ("stop silence[w]", "for v in alive: stop silence[v]", "E0408"),
    ],
)
def test_misuse_is_an_error(old, new, code):
    assert old in LIVENESS
    with pytest.raises(SpecError) as refused:
        protocol_of(LIVENESS.replace(old, new))
    assert refused.value.diagnostics[0].code == code


@pytest.mark.parametrize(("broken", "code"), [("map from nobody to 3 s", "E0202"), ("3 s .. 1 s", "E0210")])
def test_broken_declaration_is_the_only_error(broken, code):
    uses = "timed: tick 1 s, free silence\nfairness: weak timeout silence\n"
    with pytest.raises(SpecError) as refused:
        protocol_of(LIVENESS.replace("map from worker to 3 s", broken) + uses)
    assert [diagnostic.code for diagnostic in refused.value.diagnostics] == [code]


@pytest.mark.parametrize(
    "removed", ["    reset silence[w]\n", "on timeout silence[w] if w in alive:\n    alive := alive - {w}\n"]
)
def test_timer_that_is_not_reset_or_handled_gets_a_warning(removed):
    assert [warning.code for warning in check(Source("my.elect", LIVENESS.replace(removed, "")))[1]] == ["W0603"]


def test_declaration_in_the_form_of_an_array_gets_the_right_form():
    with pytest.raises(SpecError) as refused:
        protocol_of(LIVENESS.replace("silence: map from worker to", "silence[worker]:"))
    assert "timer silence: map from worker to 3 s" in refused.value.diagnostics[0].help


def test_session_queue_is_proved_with_its_stored_invariant():
    assert api.prove(api.load("session_queue"), sizes=(2,), jobs=1).exit_status == HOLDS


def test_stored_invariant_gets_the_standard_properties_before_any_number_is_tried(monkeypatch):
    def stop(protocol, clauses, *_):
        raise StopIteration(clauses)

    monkeypatch.setattr(own_clauses, "discharge_sizes", stop)
    with pytest.raises(StopIteration) as first_attempt:
        own_clauses.prove_from_stored(api.load("session_queue"), ProofOptions(sizes=(None,)))
    assert {"one_leader_per_token", "token_never_goes_backwards"} <= set(first_attempt.value.value)


def test_query_is_shown_as_it_was_written():
    assert show(protocol_of(LIVENESS).properties[0].expression) == "forall w in alive: armed(silence[w])"
