"""The output formats for traces, state graphs and protocols.

The command-line options take their choices from these tables. Renderers are imported lazily, because `--help` needs
only their names.
"""

import json
import sys
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from oneleader.modelcheck.render.state_graph import StateGraph
    from oneleader.modelcheck.traces.trace import Trace

CHART, JSON = "chart", "json"
MAX_CHART_COLUMNS = 100
"""The maximum width of a chart, in columns."""


def supports_box_drawing() -> bool:
    """Return whether the encoding of standard output supports the box-drawing characters."""
    try:
        "│┃╎╏·─╌├┠┤┨┼╂↻⊘✗▲●".encode(sys.stdout.encoding or "ascii")
    except UnicodeEncodeError:
        return False
    return True


def format_chart(trace: Trace, width: int = MAX_CHART_COLUMNS) -> str:
    from oneleader.modelcheck.render.chart import render_chart

    return render_chart(trace, width, ascii_only=not supports_box_drawing(), cites_lines=True)


def _render_json(trace: Trace) -> str:
    from oneleader.modelcheck.replay.trace_writer import trace_to_json

    return json.dumps(trace_to_json(trace), indent=2) + "\n"


def _render_itf(trace: Trace) -> str:
    from oneleader.modelcheck.render.itf import render_itf

    return render_itf(trace)


def _render_mermaid(trace: Trace) -> str:
    from oneleader.modelcheck.render.mermaid import render_mermaid

    return render_mermaid(trace)


def _render_svg(trace: Trace) -> str:
    from oneleader.modelcheck.render.trace_svg import render_trace_svg

    return render_trace_svg(trace)


TRACES: Mapping[str, Callable[[Trace], str]] = {
    CHART: format_chart,
    JSON: _render_json,
    "itf": _render_itf,
    "mermaid": _render_mermaid,
    "svg": _render_svg,
}


def _render_graphml(graph: StateGraph) -> str:
    from oneleader.modelcheck.render.state_graph import render_graphml

    return render_graphml(graph)


def _render_dot(graph: StateGraph) -> str:
    from oneleader.modelcheck.render.state_graph import render_dot

    return render_dot(graph)


def _render_graph_svg(graph: StateGraph) -> str:
    from oneleader.modelcheck.render.state_graph_svg import render_graph_svg

    return render_graph_svg(graph)


GRAPHS: Mapping[str, Callable[[StateGraph], str]] = {
    "graphml": _render_graphml,
    "dot": _render_dot,
    "svg": _render_graph_svg,
}


EXPORTERS = ("tla", "murphi", "lean")
