"""Mutation operators: small, plausible edits to a spec's text, located through its syntax tree.

Only the protocol's behaviour and its definition of a leader are mutated, never its properties, network or faults. An
edit need not produce a valid spec; `oneleader.addons.mutate.mutants` discards those that do not.
"""

import re
from collections.abc import Iterator
from enum import Enum
from functools import cached_property
from itertools import accumulate
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span
from oneleader.spec.traversal import walk_nodes


class MutationOperator(Enum):
    """The mutation operators, ordered by how common the bug is in real broken elections (see spec/broken)."""

    GUARD = "a condition is not asked"
    VOLATILE = "a durable variable is volatile"
    STATEMENT = "a statement is left out"
    QUORUM = "a quorum is one smaller"
    COMPARISON = "a comparison is off by one"
    CASE = "a case is forgotten"
    STALE = "one number is taken for another"
    SUM = "a part of a sum is forgotten"
    NEGATION = "a `not` is forgotten"
    HANDLER = "a handler is forgotten"
    TIME = "a timer runs for another time"


@immutable
class Edit:
    """An edit that replaces the text from `start` to `end` with `instead`. `description` describes it."""

    sort: MutationOperator
    start: int
    end: int
    instead: str
    description: str


@immutable
class SourceText:
    """Source text with conversions between syntax tree spans and character offsets."""

    text: str

    @cached_property
    def _line_starts(self) -> tuple[int, ...]:
        """The offset at which each line starts."""
        return (0, *accumulate(len(line) + 1 for line in self.text.split("\n")))

    def offset_at(self, line: int, column: int) -> int:
        return self._line_starts[line - 1] + column - 1

    def start(self, span: Span) -> int:
        return self.offset_at(span.line, span.column)

    def end(self, span: Span) -> int:
        return self.offset_at(span.end_line, span.end_column)

    def line_of(self, place: int) -> int:
        """Return the line of the first non-blank character at or after the offset `place`."""
        blanks = re.compile(r"\s*").match(self.text, place)
        return self.text.count("\n", 0, place if blanks is None else blanks.end()) + 1

    def get_text(self, start: int, end: int) -> str:
        """Return the text between two offsets, on one line and without comments."""
        return " ".join(re.sub("#.*", "", self.text[start:end]).split())

    def get_span_text(self, span: Span) -> str:
        return self.get_text(self.start(span), self.end(span))


def iter_edits(file: syntax.File, source: SourceText) -> Iterator[Edit]:
    """Yield all edits, declaration by declaration. `source` is the text that `file` was parsed from."""
    timed = any(isinstance(item, syntax.TimedItem) for item in file.items)
    kinds = tuple(item.name.text for item in file.items if isinstance(item, syntax.ProcessItem))
    mutator = _EditFinder(source, file, kinds, timed)
    for item in file.items:
        match item:
            case syntax.ProcessItem():
                yield from mutator.mutate_process(item)
            case syntax.HandlerItem():
                yield from mutator.mutate_handler(item)
            case syntax.ProcedureItem():
                yield from mutator.mutate_body(item.body, mutator.find_confusable_numbers(item))
            case syntax.DefinitionItem():
                yield from mutator.mutate_expression(item.body)
            case syntax.LeaderItem():
                yield from mutator.mutate_expression(item.condition)
            case (
                syntax.ProtocolItem()
                | syntax.DescriptionItem()
                | syntax.TypeItem()
                | syntax.RecordItem()
                | syntax.MessageItem()
                | syntax.WritesItem()
                | syntax.RefinesItem()
                | syntax.AssumeItem()
                | syntax.PropertyItem()
                | syntax.NetworkItem()
                | syntax.FaultsItem()
                | syntax.FairnessItem()
                | syntax.CheckItem()
                | syntax.TimedItem()
            ):
                pass
            case _:
                assert_never(item)


NEIGHBOURS = {">": ">=", ">=": ">", "<": "<=", "<=": "<"}
"""The off-by-one replacement for each comparison operator."""


@immutable
class _EditFinder:
    written: SourceText
    file: syntax.File
    kinds: tuple[str, ...]
    timed: bool

    def _remove(self, sort: MutationOperator, start: int, end: int) -> Edit:
        return Edit(sort, start, end, "", f"remove `{self.written.get_text(start, end)}`")

    # Processes -------------------------------------------------------------------------------------------------------

    def mutate_process(self, item: syntax.ProcessItem) -> Iterator[Edit]:
        for member in item.members:
            start = self.written.start(member.span)
            match member:
                case syntax.VariableMember(name, durable=True):
                    end = self.written.start(name.span)
                    marks = "output " if member.output else ""
                    yield Edit(MutationOperator.VOLATILE, start, end, marks, f"remove `durable` from `{name}`")
                case syntax.VariableMember() | syntax.GivenMember():
                    pass
                case syntax.TimerMember():
                    yield from self._mutate_timer(member) if self.timed else ()
                case _:
                    assert_never(member)

    def _mutate_timer(self, timer: syntax.TimerMember) -> Iterator[Edit]:
        """Double or halve a timer's duration. This matters only in a timed spec: otherwise it may fire at any time."""
        durations = [timer.low, *([timer.high] if timer.high is not None else [])]
        start = self.written.start(durations[0].span)
        end = self.written.end(durations[-1].span)
        longer = " .. ".join(f"{2 * duration.amount} {duration.unit}" for duration in durations)
        yield Edit(MutationOperator.TIME, start, end, longer, f"double the duration of `{timer.name}`")
        if all(duration.amount % 2 == 0 for duration in durations):
            shorter = " .. ".join(f"{duration.amount // 2} {duration.unit}" for duration in durations)
            yield Edit(MutationOperator.TIME, start, end, shorter, f"halve the duration of `{timer.name}`")

    # Handlers and statements -----------------------------------------------------------------------------------------

    def mutate_handler(self, item: syntax.HandlerItem) -> Iterator[Edit]:
        start = self.written.start(item.span)
        if item.event != "start":
            end = start + len(self.written.text[start : self.written.end(item.span)].rstrip())
            blank_lines = "\n" * self.written.text.count("\n", start, end)  # Preserve the numbers of all other lines.
            yield Edit(
                MutationOperator.HANDLER, start, end, blank_lines, f"remove `{self.written.get_span_text(item.head)}`"
            )
        if item.guard is not None:
            yield from self._mutate_guard(item.guard, start)
        yield from self.mutate_body(item.body, self.find_confusable_numbers(item))

    def _mutate_guard(self, condition: syntax.Expression, head: int) -> Iterator[Edit]:
        """Mutate a handler's guard, and remove it unless it is a conjunction. `head` is the handler's offset."""
        yield from self.mutate_expression(condition)
        if not (isinstance(condition, syntax.Binary) and condition.operator == "and"):
            start = self.written.start(condition.span)
            end = self.written.end(condition.span)
            before = self.written.text[head:start]
            keyword = re.search(r"\s*\bif\s*$", before)
            if keyword is not None:
                yield self._remove(MutationOperator.GUARD, head + keyword.start(), end)

    def mutate_body(self, body: tuple[syntax.Statement, ...], numbers: tuple[str, ...]) -> Iterator[Edit]:
        for statement in body:
            start = self.written.start(statement.span)
            end = self.written.end(statement.span)
            match statement:
                case syntax.IfStatement(arms):
                    for arm in arms:
                        if arm.condition is not None:
                            yield from self._mutate_if_condition(arm.condition)
                        yield from self.mutate_body(arm.body, numbers)
                    continue
                case syntax.ForStatement(_, domain, inner):
                    yield from self.mutate_expression(domain)
                    yield from self.mutate_body(inner, numbers)
                    continue
                case syntax.SendStatement() | syntax.BroadcastStatement():
                    yield from self._swap_numbers(statement.arguments, numbers)
                case syntax.AssignStatement():
                    yield from self._swap_numbers((statement.value,), numbers)
                case syntax.CallStatement():
                    yield from self._swap_numbers(statement.arguments, numbers)
                case syntax.TimerStatement(since=since) if since is not None:
                    other = self.written.end(statement.timer.span)
                    yield self._remove(MutationOperator.TIME, other, end)
                case syntax.TimerStatement() | syntax.WaitStatement():
                    pass
                case (
                    syntax.LetStatement()
                    | syntax.PassStatement()
                    | syntax.AssertStatement()
                    | syntax.UnreachableStatement()
                    | syntax.WhileStatement()
                    | syntax.ChooseStatement()
                ):
                    yield from self._mutate_expressions(statement)
                    continue  # Removing these statements either changes nothing or makes the spec invalid.
                case _:
                    assert_never(statement)
            yield Edit(MutationOperator.STATEMENT, start, end, "pass", f"remove `{self.written.get_text(start, end)}`")
            yield from self._mutate_expressions(statement)

    def _mutate_if_condition(self, condition: syntax.Expression) -> Iterator[Edit]:
        """Mutate the condition of an `if`, and replace it with `true` unless it is a conjunction."""
        yield from self.mutate_expression(condition)
        if not (isinstance(condition, syntax.Binary) and condition.operator == "and"):
            start = self.written.start(condition.span)
            end = self.written.end(condition.span)
            description = f"make `if {self.written.get_text(start, end)}` always true"
            yield Edit(MutationOperator.GUARD, start, end, "true", description)

    def _mutate_expressions(self, statement: syntax.Statement) -> Iterator[Edit]:
        """Mutate the expressions directly within a statement."""
        for part in _iter_expressions(statement):
            yield from self.mutate_expression(part)

    # Numbers ---------------------------------------------------------------------------------------------------------

    def find_confusable_numbers(self, item: syntax.HandlerItem | syntax.ProcedureItem) -> tuple[str, ...]:
        """Return the `nat` parameters and process variables that could be confused with each other in a body."""
        kind = item.kind.text if item.kind is not None else None
        parameters: list[str] = []
        if isinstance(item, syntax.HandlerItem) and item.event == "message" and item.name is not None:
            name = item.name.text
            message = next(
                node for node in self.file.items if isinstance(node, syntax.MessageItem) and node.name.text == name
            )
            kind = message.receiver.text if message.receiver is not None else None
            parameters = [
                word.text
                for word, parameter in zip(item.parameters, message.parameters, strict=True)
                if isinstance(word, syntax.Word) and _is_nat(parameter.type)
            ]
        else:
            parameters = [
                node.name.text for node in item.parameters if isinstance(node, syntax.Parameter) and _is_nat(node.type)
            ]
        process = next(
            node
            for node in self.file.items
            if isinstance(node, syntax.ProcessItem) and (kind is None or node.name.text == kind)
        )
        variables = (node for node in process.members if isinstance(node, syntax.VariableMember) and _is_nat(node.type))
        return (*parameters, *(node.name.text for node in variables))

    def _swap_numbers(self, values: tuple[syntax.Expression, ...], numbers: tuple[str, ...]) -> Iterator[Edit]:
        for value in values:
            if isinstance(value, syntax.NameOf) and value.word.text in numbers:
                start = self.written.start(value.span)
                end = self.written.end(value.span)
                for other in numbers:
                    if other != value.word.text:
                        yield Edit(MutationOperator.STALE, start, end, other, f"replace `{value.word}` with `{other}`")

    # Expressions -----------------------------------------------------------------------------------------------------

    def mutate_expression(self, whole: syntax.Expression) -> Iterator[Edit]:
        joined: set[int] = set()  # The ids of nodes that are the left operand of a longer chain.
        for part in walk_nodes(whole):
            match part:
                case syntax.Binary("and" | "or" as operator, left):
                    if isinstance(left, syntax.Binary) and left.operator == operator:
                        joined.add(id(left))
                    if id(part) not in joined:
                        yield from self._remove_each(
                            _flatten_chain(part), MutationOperator.GUARD if operator == "and" else MutationOperator.CASE
                        )
                case syntax.Binary(operator, left, right) if operator in NEIGHBOURS:
                    start, end = self._locate_operator(left, right, operator)
                    new = NEIGHBOURS[operator]
                    description = f"replace `{operator}` with `{new}` in `{self.written.get_span_text(part.span)}`"
                    yield Edit(MutationOperator.COMPARISON, start, end, new, description)
                case syntax.Binary("+" | "-" as operator, left, right):
                    yield self._remove(MutationOperator.SUM, self.written.end(left.span), self.written.end(right.span))
                    if isinstance(right, syntax.SetLiteral) and operator == "+":
                        yield self._remove(
                            MutationOperator.SUM, self.written.start(left.span), self.written.start(right.span)
                        )
                case syntax.Binary("in", _, syntax.SetLiteral(elements)) if len(elements) > 1:
                    yield from self._remove_each(list(elements), MutationOperator.CASE)
                case syntax.Unary("not", operand):
                    start, end = self.written.start(part.span), self.written.start(operand.span)
                    yield Edit(
                        MutationOperator.NEGATION,
                        start,
                        end,
                        "",
                        f"remove `not` from `{self.written.get_span_text(part.span)}`",
                    )
                case syntax.CallOf(function, (members,)) if function.text == "quorum":
                    yield from self._weaken_quorum(part, members)
                case _:
                    pass

    def _remove_each(self, parts: list[syntax.Expression], sort: MutationOperator) -> Iterator[Edit]:
        """Remove each part of a chain or list in turn, together with its adjacent operator or comma."""
        for number, part in enumerate(parts):
            if number:
                yield self._remove(sort, self.written.end(parts[number - 1].span), self.written.end(part.span))
            else:
                yield self._remove(sort, self.written.start(part.span), self.written.start(parts[1].span))

    def _locate_operator(self, left: syntax.Expression, right: syntax.Expression, operator: str) -> tuple[int, int]:
        """Return the offsets of the operator between two expressions, ignoring occurrences in comments."""
        between = re.compile(f"#.*|{re.escape(operator)}")
        matches = between.finditer(self.written.text, self.written.end(left.span), self.written.start(right.span))
        token = next(match for match in matches if match[0] == operator)
        return token.start(), token.end()

    def _weaken_quorum(self, part: syntax.CallOf, members: syntax.Expression) -> Iterator[Edit]:
        """Weaken a quorum test by adding an arbitrary member to the set.

        One edit is generated per process type, and the type checker rejects those with the wrong type.
        """
        fresh_name = "anybody"
        while fresh_name in self.written.text:
            fresh_name += "_"
        start = self.written.start(part.span)
        end = self.written.end(part.span)
        for kind in self.kinds:
            replacement = (
                f"(exists {fresh_name} in {kind}: quorum({self.written.get_span_text(members.span)} + "
                f"{{{fresh_name}}}))"
            )
            yield Edit(
                MutationOperator.QUORUM,
                start,
                end,
                replacement,
                f"accept one member too few in `{self.written.get_span_text(part.span)}`",
            )


def _is_nat(tree: syntax.TypeExpression) -> bool:
    return isinstance(tree, syntax.NamedType) and tree.word.text == "nat"


def _iter_expressions(statement: syntax.Statement) -> Iterator[syntax.Expression]:
    """Yield the top-level expressions of a statement that has no block."""
    match statement:
        case syntax.AssignStatement(_, key, value):
            yield from (value,) if key is None else (key, value)
        case syntax.SendStatement(_, arguments, receiver):
            yield from (*arguments, receiver)
        case syntax.BroadcastStatement(_, arguments) | syntax.CallStatement(_, arguments):
            yield from arguments
        case syntax.LetStatement(_, value):
            yield value
        case syntax.AssertStatement(condition):
            yield condition
        case syntax.ChooseStatement(_, domain):
            yield domain
        case syntax.TimerStatement() | syntax.PassStatement() | syntax.UnreachableStatement() | syntax.WaitStatement():
            pass
        case syntax.IfStatement() | syntax.ForStatement() | syntax.WhileStatement():
            pass  # Their expressions are handled together with their blocks.
        case _:
            assert_never(statement)


def _flatten_chain(whole: syntax.Binary) -> list[syntax.Expression]:
    """Flatten a chain of one operator, such as `a and b and c`, into its operands."""
    left = whole.left
    if isinstance(left, syntax.Binary) and left.operator == whole.operator:
        return [*_flatten_chain(left), whole.right]
    return [left, whole.right]
