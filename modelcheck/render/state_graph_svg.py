"""Render a state graph as SVG, with one layer per BFS depth and the barycenter heuristic to reduce crossings."""

from collections.abc import Iterator
from statistics import fmean

from oneleader.modelcheck.render.state_graph import StateGraph
from oneleader.modelcheck.render.xml_text import escape
from oneleader.modelcheck.traces.wrapping import wrap_text
from oneleader.spec.immutable import immutable

# All lengths in pixels.
MARGIN_PIXELS = 30
CHARACTER_PIXELS = 6.1
LINE_PIXELS = 13
BOX_CHARACTERS = 34
LABEL_CHARACTERS = 42
MAX_LABELLED_STATES = 80
"""Graphs with more states than this are drawn as dots, with their labels as tooltips."""
SWEEPS = 6
"""The number of barycenter sweeps over the layers."""

STYLE = """
text { font: 10px ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: #1f2933 }
.title { font-size: 14px; font-weight: bold }
.number { font-weight: bold }
.depth { fill: #8a94a0 }
.step { fill: #52606d; paint-order: stroke; stroke: #fff; stroke-width: 3px; text-anchor: middle }
.state { fill: #fff; stroke: #7b8794; stroke-width: 1.2 }
.leads { fill: #d3f0dd; stroke: #14773b }
.wrong { fill: #fbd5d0; stroke: #b42318; stroke-width: 2 }
.stopped { stroke-dasharray: 3 2 }
.edge { fill: none; stroke: #9aa5b1; stroke-width: 1.1 }
.back { stroke: #c9a86a; stroke-dasharray: 4 3 }
.bad { stroke: #b42318; stroke-width: 2 }
""".strip()

LEGEND = (
    "green: has a leader; red: violates a property; dashed border: a bound blocks a step; dashed line: back or "
    "cross edge"
)
"""The legend below the title. The numbers in the left margin give each layer's distance from the initial state."""

HEAD = (
    '<marker id="head" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="7" markerHeight="7" orient="auto">'
    '<path d="M0 1L10 5L0 9Z" fill="#7b8794"/></marker>'
)


@immutable
class Box:
    """The centre and size of a drawn state."""

    x: float
    y: float
    width: float
    height: float

    @property
    def top(self) -> float:
        return self.y - self.height / 2

    @property
    def bottom(self) -> float:
        return self.y + self.height / 2


def render_graph_svg(graph: StateGraph) -> str:
    """Return the contents of an `.svg` file that shows the graph."""
    show_labels = graph.number_of_nodes() <= MAX_LABELLED_STATES
    boxes = _lay_out_boxes(graph, show_labels)
    title = f"{graph.graph['name']}: {graph.number_of_nodes()} states, {graph.number_of_edges()} transitions"
    width = max(
        max(box.x + box.width / 2 for box in boxes.values()) + MARGIN_PIXELS + 60,
        len(title) * 8.6 + 2 * MARGIN_PIXELS,
        len(LEGEND) * CHARACTER_PIXELS + 2 * MARGIN_PIXELS,
    )
    height = max(box.bottom for box in boxes.values()) + MARGIN_PIXELS
    frame = f'width="{width:.0f}" height="{height:.0f}"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {frame} viewBox="0 0 {width:.0f} {height:.0f}" role="img">',
        f"<title>{escape(title)}</title>",
        f"<style>{STYLE}</style>",
        f"<defs>{HEAD}</defs>",
        f'<rect {frame} fill="#fff"/>',
        f'<text class="title" x="{MARGIN_PIXELS}" y="{MARGIN_PIXELS}">{escape(title)}</text>',
        f'<text class="depth" x="{MARGIN_PIXELS}" y="{MARGIN_PIXELS + 18}">{LEGEND}</text>',
        *_draw_depths(graph, boxes),
        *_draw_edges(graph, boxes, show_labels),
        *(line for number in graph for line in _draw_state(graph, number, boxes[number], show_labels)),
        "</svg>",
    ]
    return "\n".join(lines) + "\n"


# Places --------------------------------------------------------------------------------------------------------------


def arrange_layers(graph: StateGraph) -> list[list[int]]:
    """Group the states by depth, and order each layer to reduce edge crossings between adjacent layers."""
    by_depth: list[list[int]] = []
    for number in graph:
        depth: int = graph.nodes[number]["depth"]
        while len(by_depth) <= depth:
            by_depth.append([])
        by_depth[depth].append(number)
    for sweep in range(SWEEPS):
        downwards = sweep % 2 == 0
        order = range(1, len(by_depth)) if downwards else range(len(by_depth) - 2, -1, -1)
        for depth in order:
            adjacent = by_depth[depth - 1 if downwards else depth + 1]
            # Positions are measured from the middle of a layer, because layers are drawn centred.
            positions = {number: position - len(adjacent) / 2 for position, number in enumerate(adjacent)}
            current = {number: position - len(by_depth[depth]) / 2 for position, number in enumerate(by_depth[depth])}
            by_depth[depth].sort(
                key=lambda number: _compute_barycenter(graph, number, downwards, positions, current[number])
            )
    return by_depth


def _compute_barycenter(
    graph: StateGraph, number: int, downwards: bool, positions: dict[int, float], current: float
) -> float:
    """Return the mean position of a state's neighbours in the adjacent layer, or `current` if it has none."""
    neighbours = graph.predecessors(number) if downwards else graph.successors(number)
    neighbour_positions = [positions[other] for other in neighbours if other in positions]
    return fmean(neighbour_positions) if neighbour_positions else current


def _lay_out_boxes(graph: StateGraph, show_labels: bool) -> dict[int, Box]:
    sizes = {number: _measure_box(node["label"], show_labels) for number, node in graph.nodes(data=True)}
    between = 26 if show_labels else 8
    rows = arrange_layers(graph)
    widths = [sum(sizes[number][0] for number in row) + between * (len(row) - 1) for row in rows]
    middle = MARGIN_PIXELS + 60 + max(widths) / 2
    boxes: dict[int, Box] = {}
    top = 2.5 * MARGIN_PIXELS
    for row, width in zip(rows, widths, strict=True):
        tallest = max(sizes[number][1] for number in row)
        x = middle - width / 2
        for number in row:
            boxes[number] = Box(x + sizes[number][0] / 2, top + tallest / 2, *sizes[number])
            x += sizes[number][0] + between
        top += tallest + (86 if show_labels else min(40 + len(row) / 4, 160))
    return boxes


def _measure_box(label: str, show_labels: bool) -> tuple[float, float]:
    if not show_labels:
        return 10, 10
    lines = _wrap_label(label)
    return max(max(map(len, lines)), 4) * CHARACTER_PIXELS + 16, (len(lines) + 1) * LINE_PIXELS + 10


def _wrap_label(label: str) -> list[str]:
    return [part for line in label.split("\n") for part in wrap_text(line, BOX_CHARACTERS, "  ")]


# Drawing -------------------------------------------------------------------------------------------------------------


def _draw_depths(graph: StateGraph, boxes: dict[int, Box]) -> Iterator[str]:
    rows: dict[int, float] = {}
    for number in graph:
        rows.setdefault(graph.nodes[number]["depth"], boxes[number].y)
    for depth, y in rows.items():
        yield f'<text class="depth" x="{MARGIN_PIXELS}" y="{y + 4:.1f}">{depth}</text>'


def _draw_state(graph: StateGraph, number: int, box: Box, show_labels: bool) -> Iterator[str]:
    node = graph.nodes[number]
    violations = [*node["violates"], *node["fails"]]
    if violations:
        style = "state wrong"
    elif node["leaders"]:
        style = "state leads"
    else:
        style = "state"
    style += " stopped" if node["cut"] else ""
    tooltip = [f"state {number}, {node['depth']} steps from the start", node["label"]]
    tooltip += [f"leader: {node['leaders']}"] if node["leaders"] else []
    tooltip += [f"violation: {violation}" for violation in violations]
    yield f"<g><title>{escape(chr(10).join(tooltip))}</title>"
    if show_labels:
        left = box.x - box.width / 2
        yield (
            f'<rect class="{style}" x="{left:.1f}" y="{box.top:.1f}" width="{box.width:.1f}" '
            f'height="{box.height:.1f}" rx="5"/>'
        )
        yield f'<text class="number" x="{left + 8:.1f}" y="{box.top + LINE_PIXELS + 2:.1f}">{number}</text>'
        for row, line in enumerate(_wrap_label(node["label"]), 1):
            indent = len(line) - len(line.lstrip())
            place = f'x="{left + 8 + indent * CHARACTER_PIXELS:.1f}" y="{box.top + LINE_PIXELS * (row + 1) + 2:.1f}"'
            yield f"<text {place}>{escape(line.lstrip())}</text>"
    else:
        yield f'<circle class="{style}" cx="{box.x:.1f}" cy="{box.y:.1f}" r="5"/>'
    yield "</g>"


def _draw_edges(graph: StateGraph, boxes: dict[int, Box], show_labels: bool) -> Iterator[str]:
    labels: list[_Label] = []
    for source, target, edge in graph.edges(data=True):
        forward = graph.nodes[target]["depth"] > graph.nodes[source]["depth"]
        style = "edge" + ("" if forward else " back") + (" bad" if edge["violates"] else "")
        curve = _route_edge(boxes[source], boxes[target], graph.nodes[target]["depth"] - graph.nodes[source]["depth"])
        corners = " ".join(f"{x:.1f} {y:.1f}" for x, y in curve[1:])
        yield (
            f'<path class="{style}" d="M{curve[0][0]:.1f} {curve[0][1]:.1f}C{corners}" marker-end="url(#head)">'
            f"<title>{source} to {target}: {escape(edge['label'])}</title></path>"
        )
        if show_labels:
            labels += _place_label(edge["label"].replace(" or ", " / "), curve, labels)
    # Draw the labels last, so that no edge runs through them.
    yield from (f'<text class="step" x="{w.x:.1f}" y="{w.y + 3:.1f}">{escape(w.text)}</text>' for w in labels)


@immutable
class _Label:
    """An edge label and the position of its centre."""

    text: str
    x: float
    y: float

    def overlaps(self, other: _Label) -> bool:
        wide = (len(self.text) + len(other.text) + 2) * CHARACTER_PIXELS / 2
        return abs(self.x - other.x) < wide and abs(self.y - other.y) < LINE_PIXELS


def _place_label(text: str, curve: Curve, taken: list[_Label]) -> list[_Label]:
    """Return a label at a free position along the edge, or an empty list if there is none. The tooltip remains."""
    shown = text if len(text) <= LABEL_CHARACTERS else text[: LABEL_CHARACTERS - 3] + "..."
    for along in (0.5, 0.35, 0.65, 0.22, 0.78):
        label = _Label(shown, *_evaluate_curve(curve, along))
        if not any(label.overlaps(other) for other in taken):
            return [label]
    return []


type Point = tuple[float, float]
type Curve = tuple[Point, Point, Point, Point]
"""A cubic Bezier curve: the start point, two control points and the end point."""


def _evaluate_curve(curve: Curve, along: float) -> Point:
    weights = ((1 - along) ** 3, 3 * along * (1 - along) ** 2, 3 * along**2 * (1 - along), along**3)
    x, y = (sum(weight * point[axis] for weight, point in zip(weights, curve, strict=True)) for axis in (0, 1))
    return x, y


def _route_edge(source: Box, target: Box, depth_change: int) -> Curve:
    """Route an edge between two boxes.

    A forward edge runs from bottom to top, an edge within a layer arcs below the boxes, and a back edge runs from
    side to side.
    """
    if depth_change > 0:
        bend = (target.top - source.bottom) * 0.45
        return (
            (source.x, source.bottom),
            (source.x, source.bottom + bend),
            (target.x, target.top - bend),
            (target.x, target.top),
        )
    if depth_change == 0:
        direction = 1 if target.x >= source.x else -1
        start, end = source.x + direction * source.width / 4, target.x - direction * target.width / 4
        low = max(source.bottom, target.bottom) + min(abs(end - start) / 3 + 6, 34)
        return (start, source.bottom), (start, low), (end, low), (end, target.bottom)
    side = 1 if target.x >= source.x else -1
    start, end = source.x + side * source.width / 2, target.x + side * target.width / 2
    far = max(start * side, end * side) * side + side * 30
    return (start, source.y), (far, source.y), (far, target.y), (end, target.y)
