"""How runs in time are drawn: ticks one after another as one, who is paused as such."""

import json
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.itf import render_itf
from oneleader.modelcheck.render.mermaid import render_mermaid
from oneleader.modelcheck.render.state_graph import build_state_graph, render_dot
from oneleader.modelcheck.render.trace_svg import render_trace_svg
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.describe import FOR_EVER, describe_trace
from oneleader.modelcheck.traces.trace import Trace
from tests.exported import model_of
from tests.golden import assert_golden
from tests.modelcheck.behaviours import find_shortest_trace, run
from tests.timed import HOLDING, SLEPT

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).parent / "golden"
NAP = """
protocol nap
process node:
    awake: bool = true
    timer rest: 1 s
message wake()
timed: tick 1 s, delay 1 s
network: loss
faults: pause up to 1
on start:
    reset rest
on timeout rest if awake:
    awake := false
    send wake() to self
on wake() from s:
    awake := not awake
safety in_time: forall n in node: paused(n) or n.elapsed(rest) <= 1
check small: 1 node, channel <= 1
"""


@cache
def slept() -> Trace:
    return find_shortest_trace(model_of(SLEPT), "writes_follow_tokens")


def both_asleep() -> Trace:
    """One who leads and one who does not are paused, cut off and not."""
    model = model_of(SLEPT.replace("pause of client up to 1", "pause of client, partition"))
    return run(
        model,
        "client1: input acquire()",
        "storage1 receives ask() from client1",
        "client1 receives granted(1) from storage1",
        "5 s pass",
        "client1 is paused",
        "client2 is paused",
        "5 s pass",
        "5 s pass",
        "partition: {client1, client2} | {storage1}",
        "partition: {client1, storage1} | {client2}",
        "client2 resumes",
        "client2 is paused",
        "partition: {client1} | {client2, storage1}",
        "the partition heals",
        "client1 resumes",
    )


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_timed_charts_match_golden() -> None:
    assert_golden(GOLDEN / "chart_slept_100.txt", render_chart(slept()))
    assert_golden(GOLDEN / "chart_asleep_80.txt", render_chart(both_asleep(), 80))
    assert_golden(GOLDEN / "chart_asleep_80_ascii.txt", render_chart(both_asleep(), 80, ascii_only=True))


def test_timed_svg_mermaid_and_dot_match_golden() -> None:
    assert_golden(GOLDEN / "slept.svg", render_trace_svg(slept()))
    assert_golden(GOLDEN / "asleep.svg", render_trace_svg(both_asleep()))
    assert_golden(GOLDEN / "slept.mmd", render_mermaid(slept()))
    assert_golden(GOLDEN / "nap.dot", render_dot(build_state_graph(model_of(NAP))))


def test_explanation_uses_spec_syntax_for_time() -> None:
    text = NAP.replace("paused(n) or n.elapsed(rest) <= 1", "not paused(n) or n.elapsed(rest) <= 0")
    violation = find_shortest_trace(model_of(text), "in_time").violation
    assert violation is not None
    assert violation.text == "forall n in node: not paused(n) or n.elapsed(rest) <= 0"
    assert violation.clauses == (
        "n = node1: `not paused(n) or n.elapsed(rest) <= 0` is false (paused(node1) = true, node1.elapsed(rest) = 1)",
    )


def test_consecutive_ticks_merge_and_keep_step_numbers() -> None:
    scenes = describe_trace(slept()).scenes
    passing = [(scene.number, scene.ticks, scene.title) for scene in scenes if scene.kind is StepKind.TICK]
    assert passing == [(8, 4, "20 s pass (4 steps)"), (10, 1, "5 s pass")]
    assert scenes[-1].number == len(slept())
    numbers = [line.split()[0] for line in render_chart(slept()).splitlines() if line[:6].strip().isdigit()]
    assert numbers == [str(scene.number) for scene in scenes]
    assert [scene.sent_in for scene in scenes if scene.arrow is not None] == [1, 2, 9, 12, 14, 17]


def test_paused_processes_are_marked() -> None:
    paused = [scene.number for scene in describe_trace(slept()).scenes if scene.standings[0].paused]
    assert paused == [4, 8, *range(9, 16)]
    assert "▓ paused, leads" in render_chart(slept())
    assert "paused" not in render_chart(run(slept().model, "client1: input acquire()"))


@pytest.mark.parametrize(("loop", "firsts"), [(4, [1, 2, 3, 4, 5, 9]), (6, [1, 2, 3, 4, 5, 7, 9])])
def test_loop_can_start_at_a_tick(loop: int, firsts: list[int]) -> None:
    """Also with one that others come before; the drawings say so once."""
    trace = replace(slept(), steps=slept().steps[:9], violation=None, loop=loop)
    told = describe_trace(trace)
    assert [scene.first for scene in told.scenes] == firsts
    assert [scene.first for scene in told.scenes if told.repeats_from(scene)] == [loop + 1]
    assert render_chart(trace).count(FOR_EVER) == render_trace_svg(trace).count(FOR_EVER) == 1


def test_itf_has_the_clocks_among_its_variables() -> None:
    whole = json.loads(render_itf(slept()))
    assert {"client_elapsed_lease", "client_paused", "client_paused_for"} <= set(whole["vars"])
    asleep = [dict(state["client_paused_for"]["#map"])["client1"]["#bigint"] for state in whole["states"]]
    assert asleep[4:9] == ["0", "1", "2", "3", "4"]
    assert [state["#meta"].get("step") for state in whole["states"][4:6]] == ["client1 is paused", "5 s pass"]
    (link,) = whole["states"][10]["links"]["#map"]
    assert link[1][0]["arguments"]["age"] == {"#bigint": "1"}


@pytest.mark.parametrize("text", [NAP, HOLDING["watch"], HOLDING["free"], HOLDING["twice"]])
def test_state_graph_labels_are_unique(text: str) -> None:
    graph = build_state_graph(model_of(text))
    labels = [node["label"] for _, node in graph.nodes(data=True)]
    assert len(set(labels)) == len(labels)
