"""Render a trace as a sequence chart for the terminal, with one lifeline per process and descriptions alongside."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, pairwise

from rich.text import Text

from oneleader.modelcheck.render.labels import describe_timers
from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.modelcheck.traces.describe import (
    CALM,
    FOR_EVER,
    ProcessStatus,
    StepDescription,
    Tone,
    TraceDescription,
    describe_trace,
)
from oneleader.modelcheck.traces.key_steps import KeyStep, list_key_steps
from oneleader.modelcheck.traces.relabelling import Label, relabel
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.wrapping import wrap_list, wrap_text
from oneleader.spec.immutable import immutable

MIN_TEXT_COLUMNS = 40
"""The minimum width of the description column. If less is available, the lifelines are omitted."""
MAX_GAP_COLUMNS = 10
"""The preferred distance between lifelines when message labels do not fit between them."""
MIN_GAP_COLUMNS = 4
MIN_LABELLED_GAP_COLUMNS = 8
"""The minimum distance between lifelines when arrows are labelled."""


@immutable
class Glyphs:
    """The characters that a chart is drawn with.

    `lifelines` maps (paused, cut off) to two glyphs: the first for a non-leader and the second for a leader.
    """

    lifelines: dict[tuple[bool, bool], str]
    down: str
    line: str
    divider: str
    passing: str
    """The line drawn across all lifelines when time passes."""
    to_right: str
    to_left: str
    """The start of an arrow, for each direction. The second character is used for a leader."""
    crossing: str
    marks: dict[StepKind, str]
    mark: str
    lost: str
    rule: str


UNICODE = Glyphs(
    {(False, False): "│┃", (False, True): "╎╏", (True, False): "░▓", (True, True): "┊┋"},
    down="·",
    line="─",
    divider="╌",
    passing="┈",
    to_right="├┠",
    to_left="┤┨",
    crossing="┼╂",
    marks={
        StepKind.RESTART: "↻",
        StepKind.DISK_LOSS: "⊘",
        StepKind.CRASH: "✗",
        StepKind.RECOVER: "▲",
        StepKind.PAUSE: "‖",
        StepKind.RESUME: "▸",
    },
    mark="●",
    lost="✗",
    rule="─",
)
ASCII = Glyphs(
    {(False, False): "|#", (False, True): ":%", (True, False): "!$", (True, True): ";&"},
    down=".",
    line="-",
    divider="~",
    passing="=",
    to_right="|#",
    to_left="|#",
    crossing="++",
    marks={
        StepKind.RESTART: "R",
        StepKind.DISK_LOSS: "D",
        StepKind.CRASH: "X",
        StepKind.RECOVER: "^",
        StepKind.PAUSE: "P",
        StepKind.RESUME: ">",
    },
    mark="*",
    lost="X",
    rule="-",
)

type Piece = tuple[str, str]
"""A text segment and its rich style."""
type Line = list[Piece]

NUMBER, LIFELINE, LEADING, MARK, ARROW, FAULT = "dim", "dim", "bold green", "bold", "cyan", "bold yellow"
TITLE, CHANGE, SEND, FALSE, TRUE = "bold", "", "blue", "bold red", "bold green"
HEADINGS = {FOR_EVER: FALSE, CALM: TITLE}
NOTES = {Tone.LEADS: "bold green", Tone.FAILS: "bold red", Tone.PLAIN: ""}


def render_chart(trace: Trace, width: int = 100, *, ascii_only: bool = False, cites_lines: bool = False) -> str:
    """Render a trace as plain text for a terminal that is `width` columns wide. Widths below 60 count as 60.

    With `cites_lines`, each step names the line of the handler that ran. That suits only the user's own spec.
    """
    lines = _render_lines(trace, width, ascii_only, cites_lines)
    return "".join("".join(text for text, _ in line).rstrip() + "\n" for line in lines)


def render_coloured_chart(
    trace: Trace, width: int = 100, *, ascii_only: bool = False, cites_lines: bool = False
) -> Text:
    """Render the chart in colour. Print it with rich: `console.print(text, end="", soft_wrap=True)`."""
    lines = (Text.assemble(*line) for line in _render_lines(trace, width, ascii_only, cites_lines))
    return Text("\n").join([*lines, Text()])


def _render_lines(trace: Trace, width: int, ascii_only: bool, cites_lines: bool) -> Iterator[Line]:
    narrative = describe_trace(trace)
    key_steps = list_key_steps(trace, narrative)
    if trace.labels:
        narrative, key_steps = relabel((narrative, key_steps), dict(trace.labels))
    if not cites_lines:
        narrative = replace(narrative, scenes=tuple(replace(scene, lines=()) for scene in narrative.scenes))
    glyphs = ASCII if ascii_only else UNICODE
    columns = _choose_layout(narrative, max(width, 60))
    yield from _render_heading(narrative, max(width, 60))
    yield []
    if columns is None:
        yield from _render_list(narrative, max(width, 60))
    else:
        yield from _render_sequence(narrative, columns, glyphs)
    for timer in dict.fromkeys(describe_timers(trace.model.protocol)):
        yield from ([("  " + part, NUMBER)] for part in wrap_text(f"timer {timer}", max(width, 60) - 2, "  "))
    yield []
    yield from _render_key_steps(key_steps, max(width, 60))
    yield from _render_ending(narrative, max(width, 60))


# Layout --------------------------------------------------------------------------------------------------------------


@immutable
class Columns:
    """The horizontal layout of a chart.

    Attributes:
        at: The column of each lifeline.
        text: The column at which descriptions start.
        room: The width available for descriptions.
        labelled: Whether message labels fit on the arrows.
        numbered: Whether lifelines are headed by process numbers under their type's name, instead of by full names.
    """

    at: tuple[int, ...]
    text: int
    room: int
    labelled: bool
    numbered: bool


def _choose_layout(narrative: TraceDescription, width: int) -> Columns | None:
    """Return the widest layout that fits in `width`, or None if none does."""
    gutter = len(str(narrative.length)) + 3
    lengths = [len(str(name)) for name in narrative.names]
    # Names are centred over their lifelines, with at least one space between them.
    name_gaps = [
        left_length - left_length // 2 + right_length // 2 + 1 for left_length, right_length in pairwise(lengths)
    ]
    labels = _measure_labels(narrative)

    def try_layout(
        gaps: Sequence[int], left: int, right: int, *, labelled: bool = False, numbered: bool = False
    ) -> Columns | None:
        at = tuple(accumulate(gaps, initial=gutter + left))
        text = at[-1] + right + 3
        return Columns(at, text, width - text, labelled, numbered) if width - text >= MIN_TEXT_COLUMNS else None

    overhang = lengths[0] // 2, lengths[-1] // 2
    if any(labels):
        wide = [
            max(name, label + 4 if label else 0, MIN_LABELLED_GAP_COLUMNS)
            for name, label in zip(name_gaps, labels, strict=True)
        ]
        # Use uneven gaps only with several process types. Among peers they would wrongly suggest a grouping.
        has_several_kinds = len({name.kind for name in narrative.names}) > 1
        for gaps in ([max(wide)] * len(wide), *([wide] if has_several_kinds else [])):
            if (layout := try_layout(gaps, *overhang, labelled=True)) is not None:
                return layout
    for gap in range(MAX_GAP_COLUMNS, MIN_GAP_COLUMNS - 1, -1):
        if (layout := try_layout([max(gap, name) for name in name_gaps], *overhang)) is not None:
            return layout
    if any(isinstance(name, Label) for name in narrative.names):
        return None
    for gap in range(MAX_GAP_COLUMNS, MIN_GAP_COLUMNS - 1, -1):
        if (layout := try_layout([gap] * len(name_gaps), 1, 1, numbered=True)) is not None:
            return layout
    return None


def _measure_labels(narrative: TraceDescription) -> list[int]:
    """Return the length of the longest label in each gap between lifelines. A label goes next to its sender."""
    positions = {name: position for position, name in enumerate(narrative.names)}
    lengths = [0] * (len(narrative.names) - 1)
    for scene in narrative.scenes:
        if scene.arrow is not None and scene.arrow.sender != scene.arrow.receiver:
            source, target = positions[scene.arrow.sender], positions[scene.arrow.receiver]
            gap = source if target > source else source - 1
            lengths[gap] = max(lengths[gap], len(scene.arrow.label))
    return lengths


# Lifelines -----------------------------------------------------------------------------------------------------------


def _render_sequence(narrative: TraceDescription, columns: Columns, glyphs: Glyphs) -> Iterator[Line]:
    yield from _render_names(narrative.names, columns)
    standings = narrative.start.standings
    for number, scene in enumerate((narrative.start, *narrative.scenes)):
        if number:
            between = _render_lifelines(standings, columns, glyphs)
            heading = narrative.heading(scene)
            yield [*between, (heading, HEADINGS[heading])] if heading else between
        for row, text in enumerate(_describe_scene(scene, columns.room)):
            shown = scene.standings if row else standings
            line = _render_action(narrative.names, scene, shown, columns, glyphs) if row == 0 else None
            line = line or _render_lifelines(scene.standings, columns, glyphs)
            if row == 0 and number:
                line = _add_step_number(scene.number, line)
            yield [*line, *text]
        standings = scene.standings
    yield _render_lifelines(standings, columns, glyphs)
    yield from _render_legend(narrative, glyphs)


def _render_names(names: Sequence[Name], columns: Columns) -> Iterator[Line]:
    if columns.numbered:
        first = [(at, name.kind) for at, name in zip(columns.at, names, strict=True) if name.number == 0]
        ends = [at - 1 for at, _ in first[1:]] + [columns.text - 1]
        yield [(_place_at_columns((at, kind[: end - at]) for (at, kind), end in zip(first, ends, strict=True)), TITLE)]
        yield [
            (_place_at_columns([(at, str(name.number + 1)) for at, name in zip(columns.at, names, strict=True)]), TITLE)
        ]
    else:
        centred = [(at - len(str(name)) // 2, str(name)) for at, name in zip(columns.at, names, strict=True)]
        yield [(_place_at_columns(centred), TITLE)]


def _place_at_columns(parts: Iterable[tuple[int, str]]) -> str:
    line = ""
    for at, text in parts:
        line = line.ljust(at) + text
    return line


def _add_step_number(number: int, line: Line) -> Line:
    """Write the step number into the blank left margin of a row."""
    (margin, style), *rest = line
    return [(str(number).rjust(len(margin.rstrip()) + 3)[: len(margin)].ljust(len(margin)), NUMBER or style), *rest]


class Row:
    """One row of the lifeline area, drawn cell by cell."""

    def __init__(self, columns: Columns) -> None:
        self.cells: list[Piece] = [(" ", "")] * columns.text

    def put(self, at: int, text: str, style: str) -> None:
        for offset, character in enumerate(text):
            self.cells[at + offset] = (character, style)

    def line(self) -> Line:
        """Return the row as a line, merging adjacent cells that have the same style."""
        pieces: Line = []
        for character, style in self.cells:
            if pieces and pieces[-1][1] == style:
                pieces[-1] = (pieces[-1][0] + character, style)
            else:
                pieces.append((character, style))
        return pieces


def _render_lifelines(standings: Sequence[ProcessStatus], columns: Columns, glyphs: Glyphs) -> Line:
    return _draw_lifeline_row(standings, columns, glyphs).line()


def _draw_lifeline_row(standings: Sequence[ProcessStatus], columns: Columns, glyphs: Glyphs) -> Row:
    row = Row(columns)
    for at, standing in zip(columns.at, standings, strict=True):
        leading = standing.token is not None
        glyph = glyphs.lifelines[standing.paused, standing.cut_off][leading] if standing.up else glyphs.down
        row.put(at, glyph, LEADING if leading else LIFELINE)
    return row


def _render_action(
    names: Sequence[Name], scene: StepDescription, before: Sequence[ProcessStatus], columns: Columns, glyphs: Glyphs
) -> Line | None:
    """Draw the row that shows a step's arrow and marker. Return None for the start scene."""
    if scene.number == 0:
        return None
    row = _draw_lifeline_row(before, columns, glyphs)
    places = dict(zip(names, columns.at, strict=True))
    if scene.kind in (StepKind.PARTITION, StepKind.HEAL, StepKind.TICK):
        passing = scene.kind is StepKind.TICK
        for at in range(columns.at[0] - 1, columns.at[-1] + 2):
            if at not in columns.at:
                row.put(at, *((glyphs.passing, LIFELINE) if passing else (glyphs.divider, FAULT)))
    if scene.arrow is not None:
        leading = {name: standing.token is not None for name, standing in zip(names, before, strict=True)}
        _draw_arrow(row, scene, places, leading, columns, glyphs)
    if scene.actor is not None:
        mark = glyphs.marks.get(scene.kind, glyphs.mark)
        row.put(places[scene.actor], mark, FAULT if scene.is_fault else MARK)
    return row.line()


def _draw_arrow(
    row: Row,
    scene: StepDescription,
    places: dict[Name, int],
    leading: dict[Name, bool],
    columns: Columns,
    glyphs: Glyphs,
) -> None:
    assert scene.arrow is not None
    arrow = scene.arrow
    source, target = places[arrow.sender], places[arrow.receiver]
    step = 1 if target > source else -1
    style = FAULT if arrow.lost else ARROW
    if source == target:
        return
    last = target - step
    for at in range(source + step, last + step, step):
        row.put(at, glyphs.line, style)
    for name, at in places.items():
        if min(source, last) < at < max(source, last):
            row.put(at, glyphs.crossing[leading[name]], style)
    row.put(source, (glyphs.to_right if step == 1 else glyphs.to_left)[leading[arrow.sender]], style)
    row.put(last, glyphs.lost if arrow.lost else "><"[step == -1], style)
    if columns.labelled:
        gap = abs(columns.at[columns.at.index(source) + step] - source)
        # Centre the label in the gap next to the sender, leaving a line on each side and room for the arrowhead.
        left = source + 2 if step == 1 else source - gap + 3
        spare = gap - 4 - len(arrow.label)
        row.put(left + spare // 2, arrow.label, style)


def _render_legend(narrative: TraceDescription, glyphs: Glyphs) -> Iterator[Line]:
    """Yield a legend for the special lifeline glyphs that occur in the chart."""
    seen = {standing for scene in (narrative.start, *narrative.scenes) for standing in scene.standings}
    meanings = []
    if any(s.token is not None for s in seen):
        meanings.append(f"{glyphs.lifelines[False, False][True]} leads")
    if any(s.cut_off for s in seen):
        meanings.append(f"{glyphs.lifelines[False, True][False]} cut off")
    if any(s.cut_off and s.token is not None for s in seen):
        meanings.append(f"{glyphs.lifelines[False, True][True]} cut off, leads")
    paused = {(s.cut_off, s.token is not None) for s in seen if s.paused}
    for cut_off, leading in sorted(paused):
        words = "paused" + (", cut off" if cut_off else "") + (", leads" if leading else "")
        meanings.append(f"{glyphs.lifelines[True, cut_off][leading]} {words}")
    if any(not s.up for s in seen):
        meanings.append(f"{glyphs.down} is down")
    if meanings:
        yield [("  " + "   ".join(meanings), NUMBER)]


# Words ---------------------------------------------------------------------------------------------------------------


def _render_heading(narrative: TraceDescription, width: int) -> Iterator[Line]:
    style = FALSE if narrative.ending.is_violation else TRUE
    if len(narrative.title) + len(narrative.ending.verdict) + 2 <= width:
        yield [(narrative.title + ": ", TITLE), (narrative.ending.verdict, style)]
    else:
        yield from ([(part, TITLE)] for part in wrap_text(narrative.title, width, "  "))
        yield from ([(part, style)] for part in wrap_text(narrative.ending.verdict, width, "  "))
    if narrative.ending.description:
        yield from ([("  " + part, "")] for part in wrap_text(f'"{narrative.ending.description}"', width - 2, "  "))


def _describe_scene(scene: StepDescription, room: int) -> Iterator[Line]:
    """Yield the description of a scene, wrapped to `room` columns."""
    first, *more = wrap_text(scene.title, room, "    ")
    style = FAULT if scene.is_fault else TITLE
    origin = "; ".join(_list_origins(scene))
    beside = bool(origin) and not more and len(first) + len(origin) + 3 <= room
    yield [(first, style), (f" ({origin})", NUMBER)] if beside else [(first, style)]
    yield from ([(part, style)] for part in more)
    if origin and not beside:
        yield [(f"  ({origin})", NUMBER)]
    if scene.number == 0:
        yield from (line for change in scene.changes for line in _wrap_parts([change], room, CHANGE))
    else:
        yield from _wrap_parts(scene.changes, room, CHANGE)
    yield from (line for send in scene.sends for line in _wrap_parts([send], room, SEND))
    for note in scene.notes:
        yield from _wrap_parts([note.text], room, NOTES[note.tone])


def _list_origins(scene: StepDescription) -> Iterator[str]:
    """Yield the step that sent the delivered message, and the line of the spec that ran."""
    if scene.sent_in is not None:
        yield f"sent in step {scene.sent_in}" if scene.sent_in else "sent at the start"
    if scene.lines:
        yield f"line{'s' if len(scene.lines) > 1 else ''} {', '.join(map(str, scene.lines))}"


def _wrap_parts(parts: Sequence[str], room: int, style: str, indent: int = 2) -> Iterator[Line]:
    yield from ([(" " * indent + line, style)] for line in wrap_list(parts, room - indent))


def _render_list(narrative: TraceDescription, width: int) -> Iterator[Line]:
    """Render the trace without lifelines, as one paragraph per step."""
    gutter = len(str(narrative.length)) + 2
    for scene in (narrative.start, *narrative.scenes):
        if heading := narrative.heading(scene):
            yield [(" " * gutter, ""), (heading, HEADINGS[heading])]
        for row, line in enumerate(_describe_scene(scene, width - gutter)):
            label = str(scene.number) if row == 0 and scene.number else ""
            yield [(label.rjust(gutter - 2) + "  ", NUMBER), *line]


def _render_key_steps(steps: Sequence[KeyStep], width: int) -> Iterator[Line]:
    if not steps:
        return
    yield [("Key steps:", TITLE)]
    digits, time_width = len(str(steps[-1].number)) + 1, max(len(step.time) for step in steps)
    for step in steps:
        label = f"{step.number:>{digits}}  " + (f"at {step.time:<{time_width}}  " if time_width else "")
        for row, part in enumerate(wrap_text(step.text, width - len(label), "  ")):
            yield [(" " * len(label) if row else label, NUMBER), (part, "")]
    yield []


def _render_ending(narrative: TraceDescription, width: int) -> Iterator[Line]:
    ending = narrative.ending
    if not ending.text:
        return
    style = FALSE if ending.is_violation else TRUE
    first, *more = wrap_text(
        f'{ending.verdict}: "{ending.description}"' if ending.description else ending.verdict, width, "  "
    )
    cut = min(len(ending.verdict), len(first))
    yield [(first[:cut], style), (first[cut:], "")]
    yield from ([(part, "")] for part in more)
    for part in wrap_text(ending.text, width - 4, "    "):
        yield [("    " + part, "")]
    for clause in ending.clauses:
        for number, part in enumerate(wrap_text(clause, width - 4, "  ")):
            yield [("  - " if number == 0 else "    ", style), (part, "")]
