"""Charts and exports of infinite runs."""

import json

from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.itf import render_itf
from oneleader.modelcheck.render.mermaid import render_mermaid
from oneleader.modelcheck.render.trace_svg import render_trace_svg
from oneleader.modelcheck.traces.describe import FOR_EVER, describe_trace
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.counterexamples.replay_support import made

pytestmark = needs_compiler


def test_verdict_summarizes_liveness_violation() -> None:
    assert (
        describe_trace(made("terms rise")).ending.verdict
        == "there_is_a_leader is violated: the goal can be postponed forever"
    )
    assert describe_trace(made("a dead end")).ending.verdict == "eats is violated: the goal is unreachable after step 2"


def test_chart_marks_start_of_loop() -> None:
    trace = made("terms rise")
    assert trace.loop == 3
    for width in (100, 60):
        lines = render_chart(trace, width).splitlines()
        (at,) = (number for number, line in enumerate(lines) if FOR_EVER in line)
        assert lines[at + 1].lstrip().startswith("4 ")
    assert FOR_EVER not in render_chart(made("a dead end"))
    assert FOR_EVER in render_trace_svg(trace) and FOR_EVER not in render_trace_svg(made("it stops"))


def test_mermaid_renders_lasso_as_loop() -> None:
    lines = [line.strip() for line in render_mermaid(made("terms rise")).splitlines()]
    begin, end = lines.index("loop forever"), lines.index("end")
    assert lines[begin + 1].startswith("Note over node") and ": 4. " in lines[begin + 1]
    assert ": 6. " in lines[end - 1]
    assert "loop forever" not in render_mermaid(made("it stops"))


def test_itf_has_loop_only_for_closed_lasso() -> None:
    closed, rising = (json.loads(render_itf(made(name))) for name in ("no terms", "terms rise"))
    assert closed["loop"] == closed["#meta"]["repeats_from"] == made("no terms").loop
    without = [{key: value for key, value in state.items() if key != "#meta"} for state in closed["states"]]
    assert without[closed["loop"]] == without[-1]
    # Terms are higher after each round, so the states do not form a cycle.
    assert "loop" not in rising and rising["#meta"]["repeats_from"] == 3
