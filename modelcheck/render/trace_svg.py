"""Render a trace as a sequence diagram in a self-contained SVG file."""

from collections.abc import Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.render.xml_text import escape
from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.modelcheck.traces.describe import (
    FOR_EVER,
    ProcessStatus,
    StepDescription,
    Tone,
    TraceDescription,
    describe_trace,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.wrapping import wrap_list, wrap_text
from oneleader.spec.immutable import immutable

# All lengths in pixels.
CHARACTER_PIXELS = 7.3
"""The width of a character. The font is monospaced, so text can be measured without rendering it."""
LINE_PIXELS = 17
MARGIN_PIXELS = 24
NUMBER_COLUMN_PIXELS = 34
MIN_GAP_PIXELS = 110
ARROW_OFFSET_PIXELS = 18
"""The vertical offset of a step's arrow and marker from the top of its row."""
DIVIDER_PIXELS = 26
"""The height of the divider row before a loop or a fault-free suffix."""
TEXT_CHARACTERS = 64
"""The width of the description column, in characters."""

STYLE = """
text { font: 12px ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: #1f2933 }
.title { font-size: 15px; font-weight: bold }
.name, .what { font-weight: bold }
.name, .label { text-anchor: middle }
.number { fill: #8a94a0; text-anchor: end }
.aside { fill: #8a94a0 }
.sends, .label { fill: #1d5fa8 }
.leads { fill: #14773b; font-weight: bold }
.fails, .false { fill: #b42318; font-weight: bold }
.true { fill: #14773b; font-weight: bold }
.fault { fill: #a35200 }
.label { paint-order: stroke; stroke: #fff; stroke-width: 4px; stroke-linejoin: round }
.box { fill: #eef2f6; stroke: #9aa5b1 }
.shade { fill: #f7f9fb }
.life { stroke: #9aa5b1; stroke-width: 1.5 }
.cut { stroke: #d97706; stroke-width: 1.5; stroke-dasharray: 5 4 }
.down { stroke: #9aa5b1; stroke-width: 1.5; stroke-dasharray: 1.5 6 }
.leading { fill: #b7e4c7; stroke: #14773b }
.apart { stroke: #d97706; stroke-dasharray: 5 4 }
.arrow { stroke: #1d5fa8; stroke-width: 1.6; fill: none }
.lost { stroke: #d97706; stroke-width: 1.6; fill: none }
.split { stroke: #d97706; stroke-width: 1.6; stroke-dasharray: 8 5 }
.mark { fill: #1f2933 }
.faulty { fill: #fff; stroke: #d97706; stroke-width: 2.2 }
.wrong { fill: #fef3f2; stroke: #f3a49d }
.right { fill: #f0faf4; stroke: #8fd3aa }
""".strip()

HEAD = (
    '<marker id="head" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="8" markerHeight="8" orient="auto">'
    '<path d="M0 0.8L10 5L0 9.2Z" fill="#1d5fa8"/></marker>'
)


def render_trace_svg(trace: Trace) -> str:
    """Return the contents of an `.svg` file that shows the trace."""
    narrative = describe_trace(trace)
    places = _compute_layout(narrative)
    body: list[str] = []
    top = 2 * MARGIN_PIXELS + 16.0
    body += _draw_names(narrative.names, places, top)
    top += 46
    rows = []
    for scene in (narrative.start, *narrative.scenes):
        if heading := narrative.heading(scene):
            body += _draw_divider(places, top, heading)
            top += DIVIDER_PIXELS
        height = _measure_row(scene)
        rows.append((scene, top, height))
        top += height
    body += (line for _, at, height in rows[1::2] for line in _draw_shading(at, height, places))
    body += _draw_lifelines(rows, places, top + 14)
    for scene, at, _ in rows:
        body += _draw_scene(narrative.names, scene, places, at)
    top += 34
    body += _draw_legend(narrative, top)
    top += 22
    ending, bottom = _draw_ending(narrative, places, top)
    body += ending
    width, height = places.width, bottom + MARGIN_PIXELS
    title = f"{narrative.title}: {narrative.ending.verdict}"
    frame = f'width="{width:.0f}" height="{height:.0f}"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {frame} viewBox="0 0 {width:.0f} {height:.0f}" role="img">',
        f"<title>{escape(title)}</title>",
        f"<style>{STYLE}</style>",
        f"<defs>{HEAD}</defs>",
        f'<rect {frame} fill="#fff"/>',
        _draw_text(MARGIN_PIXELS, MARGIN_PIXELS + 12, title, "title"),
        *body,
        "</svg>",
    ]
    return "\n".join(lines) + "\n"


@immutable
class HorizontalLayout:
    """The horizontal layout: the x coordinates of the lifelines and of the descriptions, and the total width."""

    at: dict[Name, float]
    text: float
    width: float


def _compute_layout(narrative: TraceDescription) -> HorizontalLayout:
    longest = max(len(str(name)) for name in narrative.names)
    labels = [len(scene.arrow.label) for scene in narrative.scenes if scene.arrow is not None]
    gap = max(MIN_GAP_PIXELS, longest * CHARACTER_PIXELS + 40, max(labels, default=0) * CHARACTER_PIXELS + 44)
    first = MARGIN_PIXELS + NUMBER_COLUMN_PIXELS + longest * CHARACTER_PIXELS / 2 + 14
    at = {name: first + position * gap for position, name in enumerate(narrative.names)}
    text = first + (len(narrative.names) - 1) * gap + longest * CHARACTER_PIXELS / 2 + 40
    heading = (len(narrative.title) + len(narrative.ending.verdict) + 2) * 9.2
    return HorizontalLayout(
        at, text, max(text + TEXT_CHARACTERS * CHARACTER_PIXELS + MARGIN_PIXELS, heading + 2 * MARGIN_PIXELS)
    )


# Rows ----------------------------------------------------------------------------------------------------------------


def _describe_scene(scene: StepDescription) -> list[tuple[str, str]]:
    """Return the lines of a scene's description, each with its CSS class."""
    first, *more = wrap_text(scene.title, TEXT_CHARACTERS, "    ")
    title_style = "what fault" if scene.is_fault else "what"
    lines = [(first, title_style), *((part, title_style) for part in more)]
    if scene.sent_in is not None:
        lines.append((f"sent in step {scene.sent_in}" if scene.sent_in else "sent at the start", "aside"))
    tones = {Tone.LEADS: "leads", Tone.FAILS: "fails", Tone.PLAIN: ""}
    parts: list[tuple[Sequence[str], str]] = []
    parts += [([change], "") for change in scene.changes] if scene.number == 0 else [(scene.changes, "")]
    parts += [([send], "sends") for send in scene.sends]
    parts += [([note.text], tones[note.tone]) for note in scene.notes]
    for texts, style in parts:
        lines += ((line, style) for line in wrap_list(texts, TEXT_CHARACTERS - 2))
    return lines


def _measure_row(scene: StepDescription) -> float:
    return max(len(_describe_scene(scene)) * LINE_PIXELS, 24) + ARROW_OFFSET_PIXELS


def _draw_names(names: tuple[Name, ...], places: HorizontalLayout, top: float) -> Iterator[str]:
    for name in names:
        width = len(str(name)) * CHARACTER_PIXELS + 20
        x = places.at[name]
        yield f'<rect class="box" x="{x - width / 2:.1f}" y="{top:.1f}" width="{width:.1f}" height="28" rx="5"/>'
        yield _draw_text(x, top + 18, str(name), "name")
        yield f'<line class="life" x1="{x:.1f}" y1="{top + 28:.1f}" x2="{x:.1f}" y2="{top + 46:.1f}"/>'


def _draw_divider(places: HorizontalLayout, top: float, heading: str) -> Iterator[str]:
    """Draw the divider and heading that precede a loop or a fault-free suffix."""
    middle, end = top + DIVIDER_PIXELS / 2, places.text - 14
    # The style is inline because few diagrams need it.
    colour, style = ("#b42318", "false") if heading == FOR_EVER else ("#5b6470", "what")
    line = f'stroke="{colour}" stroke-width="1.6" stroke-dasharray="2 4"'
    yield f'<line {line} x1="{MARGIN_PIXELS}" y1="{middle:.1f}" x2="{end:.1f}" y2="{middle:.1f}"/>'
    yield _draw_text(places.text, middle + 4, heading, style)


def _draw_shading(top: float, height: float, places: HorizontalLayout) -> Iterator[str]:
    yield (
        f'<rect class="shade" x="{MARGIN_PIXELS / 2:.1f}" y="{top:.1f}" width="{places.width - MARGIN_PIXELS:.1f}" '
        f'height="{height:.1f}" rx="4"/>'
    )


def _draw_lifelines(
    rows: Sequence[tuple[StepDescription, float, float]], places: HorizontalLayout, bottom: float
) -> Iterator[str]:
    """Draw the lifelines, starting a new segment only where a process's status changes."""
    for position, x in enumerate(places.at.values()):
        first, top, _ = rows[0]
        standing = first.standings[position]
        for scene, at, _ in rows[1:]:
            if scene.standings[position] != standing:
                yield from _draw_segment(x, top, at + ARROW_OFFSET_PIXELS, standing)
                top, standing = at + ARROW_OFFSET_PIXELS, scene.standings[position]
        yield from _draw_segment(x, top, bottom, standing)


def _draw_segment(x: float, top: float, bottom: float, standing: ProcessStatus) -> Iterator[str]:
    if not standing.up:
        kind = "down"
    elif standing.cut_off:
        kind = "cut"
    else:
        kind = "life"
    yield f'<line class="{kind}" x1="{x:.1f}" y1="{top:.1f}" x2="{x:.1f}" y2="{bottom:.1f}"/>'
    if standing.token is not None:
        kind = "leading apart" if standing.cut_off else "leading"
        yield f'<rect class="{kind}" x="{x - 4.5:.1f}" y="{top:.1f}" width="9" height="{bottom - top:.1f}"/>'
    if standing.paused:
        yield _draw_paused(x, top, bottom)


def _draw_paused(x: float, top: float, bottom: float) -> str:
    """Draw the striped lifeline of a paused process. The style is inline because few diagrams need it."""
    stripes = 'stroke="#52606d" stroke-width="9" stroke-dasharray="1.5 4"'
    return f'<line {stripes} x1="{x:.1f}" y1="{top:.1f}" x2="{x:.1f}" y2="{bottom:.1f}"/>'


def _draw_scene(names: tuple[Name, ...], scene: StepDescription, places: HorizontalLayout, top: float) -> Iterator[str]:
    middle = top + ARROW_OFFSET_PIXELS
    if scene.number:
        yield _draw_text(MARGIN_PIXELS + 20, middle + 4, str(scene.number), "number")
    for row, (text, style) in enumerate(_describe_scene(scene)):
        indent = 0 if row == 0 else 14
        yield _draw_text(places.text + indent, middle + 4 + row * LINE_PIXELS, text, style)
    if scene.kind in (StepKind.PARTITION, StepKind.HEAL):
        ends = [places.at[names[0]] - 30, places.at[names[-1]] + 30]
        yield f'<line class="split" x1="{ends[0]:.1f}" y1="{middle}" x2="{ends[1]:.1f}" y2="{middle}"/>'
    if scene.kind is StepKind.TICK:
        ends = [places.at[names[0]] - 30, places.at[names[-1]] + 30]
        dots = 'stroke="#9aa5b1" stroke-width="1.6" stroke-dasharray="2 3"'
        yield f'<line {dots} x1="{ends[0]:.1f}" y1="{middle}" x2="{ends[1]:.1f}" y2="{middle}"/>'
    if scene.arrow is not None:
        yield from _draw_arrow(scene, places, middle)
    if scene.actor is not None:
        yield from _draw_marker(scene.kind, places.at[scene.actor], middle)


def _draw_arrow(scene: StepDescription, places: HorizontalLayout, y: float) -> Iterator[str]:
    assert scene.arrow is not None
    source, target = places.at[scene.arrow.sender], places.at[scene.arrow.receiver]
    if source == target:
        return
    direction = 1 if target > source else -1
    start, end = source + direction * 5, target - direction * 7
    if scene.arrow.lost:
        end -= direction * 9
        yield f'<line class="lost" x1="{start:.1f}" y1="{y}" x2="{end:.1f}" y2="{y}"/>'
        yield _draw_cross("lost", end, y, 6)
    else:
        yield f'<line class="arrow" x1="{start:.1f}" y1="{y}" x2="{end:.1f}" y2="{y}" marker-end="url(#head)"/>'
    gap = min(abs(target - source), abs(list(places.at.values())[1] - next(iter(places.at.values()))))
    style = "label fault" if scene.arrow.lost else "label"
    yield _draw_text(source + direction * gap / 2, y - 6, scene.arrow.label, style)


def _draw_marker(kind: StepKind, x: float, y: float) -> Iterator[str]:
    match kind:
        case StepKind.CRASH:
            yield _draw_cross("faulty", x, y, 6)
        case StepKind.RESTART:
            yield f'<circle class="faulty" cx="{x:.1f}" cy="{y}" r="6"/>'
        case StepKind.DISK_LOSS:
            yield f'<circle class="faulty" cx="{x:.1f}" cy="{y}" r="6"/>'
            yield f'<path class="faulty" d="M{x - 4.2:.1f} {y + 4.2:.1f}L{x + 4.2:.1f} {y - 4.2:.1f}"/>'
        case StepKind.PAUSE:
            bars = f"M{x - 5:.1f} {y - 6}v12h3.5v-12zM{x + 1.5:.1f} {y - 6}v12h3.5v-12z"
            yield f'<path class="faulty" stroke-width="1.4" d="{bars}"/>'
        case StepKind.RESUME:
            yield f'<path class="mark" d="M{x - 4.5:.1f} {y - 6}v12l10 -6z"/>'
        case (
            StepKind.DELIVER
            | StepKind.DELIVER_AND_KEEP
            | StepKind.LOSE
            | StepKind.TIMEOUT
            | StepKind.INPUT
            | StepKind.ACTION
            | StepKind.RECOVER
            | StepKind.PARTITION
            | StepKind.HEAL
            | StepKind.TICK
        ):
            yield f'<circle class="mark" cx="{x:.1f}" cy="{y}" r="5"/>'
        case _:
            assert_never(kind)


def _draw_cross(style: str, x: float, y: float, size: float) -> str:
    falling = f"M{x - size:.1f} {y - size:.1f}L{x + size:.1f} {y + size:.1f}"
    rising = f"M{x - size:.1f} {y + size:.1f}L{x + size:.1f} {y - size:.1f}"
    return f'<path class="{style}" d="{falling}{rising}"/>'


# The end -------------------------------------------------------------------------------------------------------------


def _draw_legend(narrative: TraceDescription, top: float) -> Iterator[str]:
    """Draw a legend for the symbols that occur in the diagram."""
    standings = {standing for scene in (narrative.start, *narrative.scenes) for standing in scene.standings}
    kinds = {scene.kind for scene in narrative.scenes}
    x = float(MARGIN_PIXELS)
    y = top - 4
    if any(s.token is not None for s in standings):
        yield f'<rect class="leading" x="{x}" y="{y - 8}" width="9" height="16"/>'
        yield _draw_text(x + 16, top, "leads", "aside")
        x += 80
    for occurs, style, meaning in (
        (any(s.cut_off for s in standings), "cut", "cut off"),
        (any(not s.up for s in standings), "down", "is down"),
    ):
        if occurs:
            yield f'<line class="{style}" x1="{x}" y1="{y - 10}" x2="{x}" y2="{y + 10}"/>'
            yield _draw_text(x + 10, top, meaning, "aside")
            x += 30 + len(meaning) * CHARACTER_PIXELS
    if any(s.paused for s in standings):
        yield _draw_paused(x + 4, y - 10, y + 10)
        yield _draw_text(x + 14, top, "paused", "aside")
        x += 80
    for kind, meaning in (
        (StepKind.CRASH, "crash"),
        (StepKind.RESTART, "crash and restart"),
        (StepKind.DISK_LOSS, "disk lost"),
        (StepKind.PAUSE, "pause"),
        (StepKind.RESUME, "resume"),
    ):
        if kind in kinds:
            yield from _draw_marker(kind, x + 4, y)
            yield _draw_text(x + 18, top, meaning, "aside")
            x += 40 + len(meaning) * CHARACTER_PIXELS


def _draw_ending(narrative: TraceDescription, places: HorizontalLayout, top: float) -> tuple[list[str], float]:
    """Return the elements of the conclusion box and the y coordinate of its bottom edge."""
    ending = narrative.ending
    if not ending.text:
        return [], top
    letters = int((places.width - 2 * MARGIN_PIXELS - 28) / CHARACTER_PIXELS)
    verdict = f'{ending.verdict}: "{ending.description}"' if ending.description else ending.verdict
    lines = [(part, "false" if ending.is_violation else "true") for part in wrap_text(verdict, letters)]
    lines += [(part, "") for part in wrap_text(ending.text, letters, "    ")]
    for clause in ending.clauses:
        lines += [(part, "") for part in wrap_text("- " + clause, letters, "    ")]
    height = len(lines) * LINE_PIXELS + 18
    style = "wrong" if ending.is_violation else "right"
    place = f'x="{MARGIN_PIXELS}" y="{top:.1f}" width="{places.width - 2 * MARGIN_PIXELS:.1f}" height="{height}"'
    drawn = [f'<rect class="{style}" {place} rx="6"/>']
    for row, (text, kind) in enumerate(lines):
        drawn.append(_draw_text(MARGIN_PIXELS + 14, top + 22 + row * LINE_PIXELS, text, kind))
    return drawn, top + height


def _draw_text(x: float, y: float, text: str, style: str) -> str:
    kind = f' class="{style}"' if style else ""
    # SVG collapses leading spaces, so turn the indentation into an x offset.
    indent = len(text) - len(text.lstrip())
    return f'<text{kind} x="{x + indent * CHARACTER_PIXELS:.1f}" y="{y:.1f}">{escape(text.lstrip())}</text>'
