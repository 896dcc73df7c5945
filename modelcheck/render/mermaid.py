"""Render a trace as a Mermaid sequence diagram."""

from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.modelcheck.traces.describe import ProcessStatus, StepDescription, TraceDescription, describe_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.control_characters import to_single_line


def render_mermaid(trace: Trace) -> str:
    """Return the source of a `sequenceDiagram` with numbered steps, in which a process is active while it leads."""
    return "\n".join(_render_story(describe_trace(trace))) + "\n"


def _render_story(narrative: TraceDescription) -> Iterator[str]:
    yield "sequenceDiagram"
    yield f"    title {_escape(f'{narrative.title}: {narrative.ending.verdict}')}"
    for name in narrative.names:
        yield f"    participant {name}"
    yield _render_note(narrative.names, [narrative.start.title, *narrative.start.changes, *narrative.start.sends])
    yield from _render_activations(
        narrative.names, [ProcessStatus(True, False, None)] * len(narrative.names), narrative.start.standings
    )
    standings = narrative.start.standings
    for scene in narrative.scenes:
        if narrative.repeats_from(scene):
            yield "    loop forever"
        elif heading := narrative.heading(scene):
            yield _render_note(narrative.names, [heading])
        yield from _render_scene(narrative.names, scene)
        yield from _render_activations(narrative.names, standings, scene.standings)
        standings = scene.standings
    if narrative.loop is not None:
        yield "    end"
    if narrative.ending.text:
        yield _render_note(
            narrative.names, [narrative.ending.verdict, narrative.ending.text, *narrative.ending.clauses]
        )


def _render_scene(names: tuple[Name, ...], scene: StepDescription) -> Iterator[str]:
    details = [*scene.changes, *scene.sends, *map(str, scene.notes)]
    if scene.arrow is not None:
        arrow = "-x" if scene.arrow.lost else "->>"
        label = _escape(f"{scene.number}. {scene.arrow.label}")
        if scene.kind is StepKind.DELIVER_AND_KEEP:
            label += " (duplicate)"
        yield f"    {scene.arrow.sender}{arrow}{scene.arrow.receiver}: {label}"
        if details and scene.actor is not None:
            yield _render_note((scene.actor,), details)
    else:
        participants = names if scene.actor is None else (scene.actor,)
        yield _render_note(participants, [f"{scene.number}. {scene.title}", *details])


def _render_activations(
    names: tuple[Name, ...], before: list[ProcessStatus] | tuple[ProcessStatus, ...], after: tuple[ProcessStatus, ...]
) -> Iterator[str]:
    for name, was, now in zip(names, before, after, strict=True):
        if (was.token is None) is not (now.token is None):
            yield f"    {'deactivate' if now.token is None else 'activate'} {name}"


def _render_note(names: tuple[Name, ...], lines: list[str]) -> str:
    participants = str(names[0]) if len(names) == 1 else f"{names[0]},{names[-1]}"
    return f"    Note over {participants}: {'<br/>'.join(map(_escape, lines))}"


ESCAPES = str.maketrans({"#": "#35;", ";": "#59;", "<": "#lt;", ">": "#gt;", "%": "#37;", "$": "#36;"})
"""Mermaid reads `%%{...}%%` as a directive and `$$...$$` as a formula, even inside a note."""


def _escape(words: str) -> str:
    """Escape text so that Mermaid displays it literally."""
    return to_single_line(words).translate(ESCAPES)
