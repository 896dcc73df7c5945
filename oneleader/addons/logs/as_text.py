"""Describe the verdict of log validation as text."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from oneleader.addons.logs.account_text import describe_elections, describe_reasons, describe_warnings
from oneleader.addons.logs.labels import choose_labels
from oneleader.addons.logs.validate import LogValidationResult
from oneleader.addons.logs.verdict import Explanation, LaterLines, LogLine, LogVerdict, Rejection
from oneleader.modelcheck.traces.relabelling import relabel_text
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.control_characters import to_single_line

MAX_LISTED = 5
MAX_PATTERN_CHARACTERS = 70


def describe_outcome(outcome: LogValidationResult, title: str = "") -> Iterator[str | Trace]:
    """Yield the lines of the report, and the trace to draw among them. Control characters are made visible."""
    verdict = outcome.verdict
    labels = choose_labels(verdict.nodes)
    if outcome.trace is not None and outcome.trace.steps and verdict.rejection is not None:
        yield replace(outcome.trace, labels=tuple(labels.items()))
        yield from map(to_single_line, _describe_sources(verdict.rejection.run_lines))
        yield ""
    yield from map(to_single_line, _describe_verdict(verdict, title or verdict.protocol, labels))


def _describe_sources(lines: list[LogLine | None]) -> Iterator[str]:
    """Say which steps of the chart the logs show, and which the search has assumed."""
    numbered = list(enumerate(lines, 1))
    if logged := [f"step {number} at {line.file}:{line.line}" for number, line in numbered if line is not None]:
        yield f"  logged: {', '.join(logged)}"
    if assumed := [str(number) for number, line in numbered if line is None]:
        yield f"  assumed without a line: step{'s' if len(assumed) > 1 else ''} {', '.join(assumed)}"


def _describe_later_lines(later: LaterLines, counter: str, labels: Mapping[str, str]) -> Iterator[str]:
    for rejection in later.rejections:
        yield f"  also unexplained: {rejection.line.file}:{rejection.line.line}: {relabel_text(rejection.rule, labels)}"
    if later.explained_from is not None:
        yield f"  a run explains the lines from {counter} {later.explained_from} on"
    if later.undecided_from is not None:
        yield f"  not checked in full: the lines from {counter} {later.undecided_from} on"


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def _abridge(entries: list[str]) -> str:
    rest = len(entries) - MAX_LISTED
    return ", ".join(entries[:MAX_LISTED]) + (f", and {rest:,} more" if rest > 0 else "")


def _quote(line: LogLine) -> str:
    return f"{line.file}:{line.line}: {line.text}"


def _describe_verdict(verdict: LogVerdict, title: str, labels: Mapping[str, str]) -> Iterator[str]:
    if verdict.rejection is not None:
        yield from _describe_rejection(verdict.rejection, verdict.counter)
    nodes = _count(len(verdict.nodes), "node")
    progress = f"{verdict.explained_events:,} of {_count(verdict.events, 'event')} explained"
    if verdict.explanation is not None:
        caveat = _describe_assumptions(verdict.explanation)
        if verdict.skipped_events:
            caveat += f", but leaves out {_count(verdict.skipped_events, 'matching line')} (see the notes)"
        events = ("" if verdict.skipped_events else "all ") + _count(verdict.events, "event")
        yield f"{title}: a run explains {events} of {nodes}{caveat}"
        if not verdict.explanation.shows_leader:
            yield "  warning: no line shows a win. If a node led, check the rule that should match its line."
    elif verdict.rejection is not None and verdict.reason is None:
        line = verdict.rejection.line
        place = f"{line.file}:{line.line} in {verdict.counter} {verdict.rejection.counter}"
        yield f"{title}: no run of {nodes} explains {place}" + (f" ({progress})" if verdict.explained_events else "")
        yield f"  {relabel_text(verdict.rejection.rule, labels)}"
        if verdict.later is not None:
            yield from _describe_later_lines(verdict.later, verdict.counter, labels)
    else:
        yield f"{title}: unknown: {verdict.reason}" + (f" ({progress})" if verdict.events else "")
    for node in verdict.nodes:
        label = labels[node.name]
        is_shortened = node.identity and node.identity not in label and not node.is_guessed
        files = _abridge(node.files) or "no log, so nothing is checked about this node"
        yield f"  {label}{f' ({node.identity})' if is_shortened else ''}: {'the writer of ' * node.is_guessed}{files}"
    yield from (f"  note: {note}" for note in verdict.notes)
    yield from (f"  to decide: {advice}" for advice in verdict.advice)
    rejections = [verdict.rejection, *(verdict.later.rejections if verdict.later else ())]
    marked = {rejection.counter for rejection in rejections if rejection is not None}
    yield from describe_elections(verdict.elections, verdict.counter, marked, labels)
    writers = {node.identity: labels[node.name] for node in verdict.nodes if node.identity and not node.is_guessed}
    yield from describe_reasons(verdict.reasons, writers)
    yield from describe_warnings(verdict.warnings, writers)
    if verdict.explanation is not None:
        yield from _describe_explanation(verdict, verdict.explanation)


def _describe_assumptions(run: Explanation) -> str:
    missing = sum(gap.steps for gap in run.gaps)
    assumptions = [f"{_count(missing, 'step')} that the logs do not cover"] if missing else []
    assumptions += [f"that crashes undid {_count(len(run.undone), 'event')}"] if run.undone else []
    return f", assuming {' and '.join(assumptions)}" if assumptions else ""


def _describe_rejection(rejection: Rejection, counter: str) -> Iterator[str]:
    yield from (f"  {_quote(line)}" for line in rejection.preceding)
    yield f"> {_quote(rejection.line)}"
    context = [] if rejection.contradicts else rejection.other_nodes
    for heading, lines in (
        ("It contradicts:", [line for line in rejection.contradicts if line not in rejection.preceding]),
        (f"The other logs, up to {counter} {rejection.counter}, end with:", context),
        ("Also unexplained:", rejection.also_unexplained),
    ):
        if lines:
            yield heading
            yield from (f"  {_quote(line)}" for line in lines)
    yield ""


def _describe_explanation(verdict: LogVerdict, run: Explanation) -> Iterator[str]:
    yield f"Lines matched by the rules of {verdict.map}:"
    for rule in (rule for rule in verdict.rules if rule.lines or rule.describes_step):
        is_long = len(rule.match) > MAX_PATTERN_CHARACTERS
        yield f"  {rule.lines:>7,}  {rule.match[: MAX_PATTERN_CHARACTERS - 3] + '...' if is_long else rule.match}"
    yield f"The run has {_count(run.steps, 'step')}, and was replayed with the reference semantics."
    yield f"  shown by the logs: {_count(run.leaderships, 'leadership')}"
    if run.assumed_leaderships:
        yield f"  assumed without a line: {_count(run.assumed_leaderships, 'leadership')}"
    yield f"  required to have a line: {', '.join(verdict.always_logged) or 'nothing, so any step may be hidden'}"
    in_gaps = f", including {missing:,} in gaps" if (missing := sum(gap.steps for gap in run.gaps)) else ""
    yield f"  assumed without a line: {_count(sum(run.hidden_steps.values()), 'step')}{in_gaps}"
    yield from (f"  {count:>7,}  {event}" for event, count in run.hidden_steps.items())
    if run.starts_at is not None:
        yield f"  assumed start: the spec's initial state, but in {verdict.counter} {run.starts_at}"
    for gap in run.gaps[:MAX_LISTED]:
        yield f"  assumed missing: the lines of {_count(gap.steps, 'step')} {gap.where}"
    if rest := run.gaps[MAX_LISTED:]:
        yield f"  assumed missing: the lines of {_count(sum(gap.steps for gap in rest), 'step')} in other gaps"
    if run.undone:
        yield f"  assumed undone by a crash: {_abridge([f'{line.file}:{line.line}' for line in run.undone])}"
    yield f"  age of messages: no limit; the oldest is {run.oldest_message} behind its receiver's {verdict.counter}"
