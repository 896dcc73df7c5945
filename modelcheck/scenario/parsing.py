"""Parse a scenario: a line with the sizes, and then one step or one condition on each line."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from oneleader.modelcheck.replay.event_models import DEFAULT_BOUND, list_initial_numbers
from oneleader.modelcheck.scenario.steps import StepTextError, WrittenStep, index_examples, is_step, parse_step
from oneleader.modelcheck.search.advice.goal import Goal, merge_goals, parse_goal
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Bound, Protocol, Row
from oneleader.spec.source import Source, Span
from oneleader.spec.typechecking.overrides import check_from


@immutable
class Line:
    span: Span
    text: str
    content: WrittenStep | Goal


@immutable
class Scenario:
    """A parsed scenario.

    Attributes:
        protocol: The spec.
        row: The sizes and the bounds that the file states.
        model: A model of the spec with a `reachable` property for each condition, and with a bound for every number.
    """

    source: Source
    protocol: Protocol
    row: Row
    model: Model
    lines: tuple[Line, ...]


def is_scenario(text: str) -> bool:
    """Return whether a file starts with the sizes of a cluster, as no saved trace does."""
    return next((line[0].isdigit() for _, line in _iter_lines(text)), False)


def parse_scenario(source: Source, protocol: Protocol) -> Scenario:
    """Parse a file for which `is_scenario` is true. Raises SpecError."""
    (first_span, sizes), *others = _iter_lines(source.text)
    with _locate_errors(source, first_span):
        (row,) = check_from(sizes, protocol, source.name).rows
        if len(row.sizes) != 1:
            raise StepTextError("a scenario has only one cluster size", "keep one number for each process type")
        if not others:
            raise StepTextError("the scenario has no steps", "add one step or one condition on each further line")
    model = _build_model(protocol, row)
    examples, contents = index_examples(model), dict[str, WrittenStep | Goal]()
    written = [(span, " ".join(text.split())) for span, text in others]
    for span, words in written:
        with _locate_errors(source, span):
            if words not in contents:
                is_condition = not is_step(words)
                contents[words] = (
                    _parse_condition(model, protocol, words, source)
                    if is_condition
                    else parse_step(model, examples, words)
                )
    goals = {words: content for words, content in contents.items() if isinstance(content, Goal)}
    with _locate_errors(source, first_span):
        try:
            extended, merged = merge_goals(protocol, list(goals.values()))
        except SpecError as error:
            problem = f"the conditions together exceed a limit: {error.diagnostics[0].message}"
            raise StepTextError(problem, "write some of them as steps") from None
    contents |= zip(goals, merged, strict=True)
    lines = tuple(Line(span, words, contents[words]) for span, words in written)
    return Scenario(source, protocol, row, _build_model(extended, row), lines)


def _iter_lines(text: str) -> Iterator[tuple[Span, str]]:
    for number, line in enumerate(text.split("\n"), 1):
        if content := line.partition("#")[0].strip():
            column = line.index(content) + 1
            yield Span(number, column, number, column + len(content)), content


def _parse_condition(model: Model, protocol: Protocol, text: str, source: Source) -> Goal:
    try:
        goal = parse_goal(protocol, text, source.name)
    except ValueError as error:
        raise StepTextError(str(error)) from None
    for name in goal.processes:
        if name.number >= model.size(name.kind):
            raise StepTextError(f"the cluster has no {name}", "raise its size on the first line")
    return goal


@contextmanager
def _locate_errors(source: Source, line: Span) -> Iterator[None]:
    """Report the errors in the text of one line at their positions in the file."""

    def relocate(diagnostic: Diagnostic) -> Diagnostic:
        first, last = (line.column + column - 1 for column in (diagnostic.span.column, diagnostic.span.end_column))
        return replace(diagnostic, span=replace(line, column=first, end_column=last))

    try:
        yield
    except StepTextError as error:
        raise SpecError(source, (Diagnostic("E0101", str(error), line, help=error.hint),)) from None
    except SpecError as error:
        if error.source.name != source.name:
            raise
        raise SpecError(source, tuple(map(relocate, error.diagnostics))) from None


def _build_model(protocol: Protocol, row: Row) -> Model:
    """Build the model of a row. A number that it does not bound gets the bound of the spec's checks, or a default."""

    def build(bounds: list[Bound]) -> Model:
        last = {(bound.kind, bound.variable): bound for bound in (*bounds, *row.bounds)}
        return build_model(protocol, replace(row, bounds=tuple(last.values())), row.sizes[0], Options())

    declared = [bound for check in protocol.checks for other in check.rows for bound in other.bounds]
    declared.sort(key=lambda bound: bound.limit)
    try:
        return build(declared)
    except SpecError:
        defaults = [Bound(*place, max(DEFAULT_BOUND, value)) for place, value in list_initial_numbers(protocol).items()]
        return build(defaults + declared)
