"""Convert Lark's parse tree into the syntax tree of `spec.syntax`."""

from dataclasses import replace
from typing import Any, NamedTuple

from lark import Token
from lark.tree import Meta
from lark.visitors import Transformer_NonRecursive, v_args

from oneleader.spec import syntax
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.source import Source, Span
from oneleader.spec.syntax import Expression, Word
from oneleader.spec.traversal import field_names
from oneleader.spec.types import MAX_NUMBER

RESERVED = frozenset(
    ("if", "then", "else", "and", "or", "not", "implies", "in", "exists", "forall", "true", "false", "none", "self")
)
"""Words that are keywords in every expression, so a name spelled like one could never be used."""

MAX_SETTING = 999_999_999
"""The largest number in a duration, a rate of drift or the limit of a fault."""

NODE_RULES: dict[str, type] = {
    "parameter": syntax.Parameter,
    "protocol": syntax.ProtocolItem,
    "clock_timer": syntax.ClockPart,
    "named_type": syntax.NamedType,
    "range_type": syntax.RangeType,
    "option": syntax.OptionOf,
    "set_type": syntax.SetOfType,
    "map_type": syntax.MapFrom,
    "table_type": syntax.TableOf,
    "assign_entry": syntax.AssignStatement,
    "send": syntax.SendStatement,
    "broadcast": syntax.BroadcastStatement,
    "let": syntax.LetStatement,
    "call_statement": syntax.CallStatement,
    "pass_statement": syntax.PassStatement,
    "assert_statement": syntax.AssertStatement,
    "unreachable": syntax.UnreachableStatement,
    "wait_statement": syntax.WaitStatement,
    "name": syntax.NameOf,
    "call": syntax.CallOf,
    "none": syntax.NoneLiteral,
    "myself": syntax.SelfLiteral,
    "group": syntax.Group,
    "conditional": syntax.IfThenElse,
    "method": syntax.FieldOf,
    "index": syntax.IndexOf,
}
"""The grammar rules whose children are the fields of a node, in order."""
LIST_RULES: dict[str, type] = {
    "network": syntax.NetworkItem,
    "faults": syntax.FaultsItem,
    "fairness": syntax.FairnessItem,
    "assumption": syntax.AssumptionPart,
    "timed": syntax.TimedItem,
    "enumeration": syntax.Enumeration,
    "record_value": syntax.TupleLiteral,
    "set_literal": syntax.SetLiteral,
}
"""The rules whose children form the only field of a node."""
CLAUSE_RULES = (
    "at",
    "guard",
    "endpoint_from",
    "endpoint_to",
    "until",
    "elected_by",
    "within",
    "body",
    "fault_of",
    "element",
)
"""The rules that become a `Part` with their only child."""
TRANSPARENT_RULES = ("start", "description", "number")
"""The rules that stand for their only child."""


class Part(NamedTuple):
    """An optional clause of a declaration, tagged with the name of its grammar rule."""

    rule: str
    content: Any


@v_args(meta=True)
class Builder(Transformer_NonRecursive[Token, Any]):
    """A Lark transformer that builds the syntax tree of one declaration.

    Each public method handles the grammar rule or terminal of the same name, and the tables above describe the
    other rules. `offset` is the number of lines in the file before the declaration.
    """

    def __init__(self, offset: int) -> None:
        super().__init__(visit_tokens=True)
        self.offset = offset

    def _span(self, meta: Meta) -> Span:
        if meta.empty:
            return Span(self.offset + 1, 1, self.offset + 1, 1)
        return Span(meta.line + self.offset, meta.column, meta.end_line + self.offset, meta.end_column)

    def _token_span(self, token: Token) -> Span:
        line, column = (token.line or 1) + self.offset, token.column or 1
        return Span(line, column, (token.end_line or 1) + self.offset, token.end_column or column + 1)

    def __default__(self, rule: str, children: list[Any], meta: Meta) -> Any:
        """Build the node of a rule that has no method."""
        if rule in NODE_RULES:
            field_count = (field_names(NODE_RULES[rule]) or ()).index("span")
            return NODE_RULES[rule](*children[:field_count], self._span(meta))
        if rule in LIST_RULES:
            return LIST_RULES[rule](tuple(children), self._span(meta))
        if rule in CLAUSE_RULES:
            return Part(rule, children[0])
        assert rule in TRANSPARENT_RULES, f"the grammar rule `{rule}` has no syntax node"
        return children[0]

    def NAME(self, token: Token) -> Word:
        if token in RESERVED:
            message = f"`{token}` is a reserved word"
            raise _make_spec_error(Diagnostic("E0108", message, self._token_span(token), "expected another name"))
        return Word(str(token), self._token_span(token))

    def NUMBER(self, token: Token) -> syntax.Number:
        if len(token) > len(str(MAX_NUMBER)) or int(token) > MAX_NUMBER:
            label = "expected less than 2^63"
            raise _make_spec_error(Diagnostic("E0109", "the number is too large", self._token_span(token), label))
        return syntax.Number(int(token), self._token_span(token))

    def STRING(self, token: Token) -> syntax.DescriptionItem:
        return syntax.DescriptionItem(str(token)[1:-1], self._token_span(token))

    # Clauses

    def ordered(self, _: Meta, __: list[Any]) -> Part:
        return Part("ordered", True)

    def durable(self, _: Meta, __: list[Any]) -> Part:
        return Part("durable", True)

    def output(self, _: Meta, __: list[Any]) -> Part:
        return Part("output", True)

    def description_of(self, _: Meta, children: list[Any]) -> Part:
        return Part("description", children[0].text)

    def confirmed_by(self, _: Meta, children: list[Any]) -> Part:
        return Part("confirmed_by", (children[0], children[1]))

    def may_overlap(self, _: Meta, __: list[Any]) -> Part:
        return Part("may_overlap", True)

    def parameters(self, _: Meta, children: list[Any]) -> Part:
        return Part("parameters", tuple(children))

    def names(self, _: Meta, children: list[Any]) -> Part:
        return Part("names", tuple(children))

    def arguments(self, _: Meta, children: list[Any]) -> tuple[Expression, ...]:
        return tuple(children)

    def block(self, _: Meta, children: list[Any]) -> Part:
        return Part("block", tuple(children))

    def with_quorum(self, meta: Meta, children: list[Any]) -> Part:
        return Part("with_quorum", syntax.QuorumPart(children[0] if children else None, self._span(meta)))

    def with_one(self, meta: Meta, children: list[Any]) -> Part:
        return Part("with_quorum", syntax.QuorumPart(children[0], self._span(meta), one=True))

    def leads_to_body(self, _: Meta, children: list[Any]) -> Part:
        return Part("leads_to_body", (children[0], children[1]))

    # Top-level declarations

    def type_declaration(self, meta: Meta, children: list[Any]) -> syntax.TypeItem:
        return syntax.TypeItem(children[0], tuple(children[1:]), self._span(meta))

    def record(self, meta: Meta, children: list[Any]) -> syntax.RecordItem:
        return syntax.RecordItem(children[0], tuple(children[1:]), self._span(meta))

    def process(self, meta: Meta, children: list[Any]) -> syntax.ProcessItem:
        members = tuple(child for child in children[1:] if not isinstance(child, Part))
        return syntax.ProcessItem(children[0], _find_part(children, "ordered", False), members, self._span(meta))

    def variable(self, meta: Meta, children: list[Any]) -> syntax.VariableMember:
        name, type_, initial = (child for child in children if not isinstance(child, Part))
        durable, output = (_find_part(children, mark, False) for mark in ("durable", "output"))
        return syntax.VariableMember(name, durable, type_, initial, self._span(meta), output)

    def given(self, meta: Meta, children: list[Any]) -> syntax.GivenMember:
        name = next(child for child in children if isinstance(child, Word))
        distinct = any(isinstance(child, Token) and child.type == "DISTINCT" for child in children)
        return syntax.GivenMember(name, distinct, children[-1], self._span(meta))

    def timer(self, meta: Meta, children: list[Any]) -> syntax.TimerMember:
        name, *index = (child for child in children if isinstance(child, Word))
        low, *high = (child for child in children if isinstance(child, syntax.Duration))
        return syntax.TimerMember(name, low, next(iter(high), None), self._span(meta), next(iter(index), None))

    def duration(self, meta: Meta, children: list[Any]) -> syntax.Duration:
        return syntax.Duration(_read_setting(children[0]), children[1], self._span(meta))

    def message(self, meta: Meta, children: list[Any]) -> syntax.MessageItem:
        return syntax.MessageItem(
            children[0],
            _find_part(children, "parameters", ()),
            _find_part(children, "endpoint_from", None),
            _find_part(children, "endpoint_to", None),
            self._span(meta),
        )

    def _build_handler(self, event: str, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        words = [child for child in children if isinstance(child, Word)]
        span = self._span(meta)
        parameters = _find_part(children, "names", None)
        if parameters is None:
            parameters = _find_part(children, "parameters", ())
        guard = _find_part(children, "guard", None)
        ends = [word.span for word in words] + [
            child.content.span for child in children if isinstance(child, Part) and child.rule == "at"
        ]
        ends += [guard.span] if guard else []
        if event == "timeout" and len(words) > 1:
            ends.append(replace(words[1].span, end_column=words[1].span.end_column + len("]")))
        last = max(ends, key=lambda s: (s.end_line, s.end_column), default=Span(*(span.line, span.column) * 2))
        head = Span(span.line, span.column, last.end_line, last.end_column)
        if not ends:
            head = Span(span.line, span.column, span.line, span.column + len("on start"))
        return syntax.HandlerItem(
            event,
            words[0] if words else None,
            parameters,
            words[1] if len(words) > 1 else None,
            _find_part(children, "at", None),
            guard,
            _find_part(children, "block", ()),
            head,
            span,
        )

    def on_start(self, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        return self._build_handler("start", meta, children)

    def on_timeout(self, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        return self._build_handler("timeout", meta, children)

    def on_message(self, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        return self._build_handler("message", meta, children)

    def on_action(self, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        return self._build_handler("action", meta, children)

    def on_input(self, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        return self._build_handler("input", meta, children)

    def procedure(self, meta: Meta, children: list[Any]) -> syntax.ProcedureItem:
        parameters, kind = _find_part(children, "parameters", ()), _find_part(children, "at", None)
        return syntax.ProcedureItem(children[0], parameters, kind, _find_part(children, "block", ()), self._span(meta))

    def definition(self, meta: Meta, children: list[Any]) -> syntax.DefinitionItem:
        parameters, kind = _find_part(children, "parameters", ()), _find_part(children, "at", None)
        return syntax.DefinitionItem(
            children[0], parameters, kind, _find_part(children, "body", None), self._span(meta)
        )

    def leader(self, meta: Meta, children: list[Any]) -> syntax.LeaderItem:
        condition, token = (child for child in children if not isinstance(child, Part))
        return syntax.LeaderItem(
            _find_part(children, "at", None),
            condition,
            token,
            _find_part(children, "elected_by", None),
            _find_part(children, "confirmed_by", None),
            self._span(meta),
            _find_part(children, "until", None),
            _find_part(children, "may_overlap", False),
        )

    def writes(self, meta: Meta, children: list[Any]) -> syntax.WritesItem:
        variable = next(child for child in children if isinstance(child, Word))
        return syntax.WritesItem(_find_part(children, "at", None), variable, self._span(meta))

    def seen(self, meta: Meta, children: list[Any]) -> syntax.MappingPart:
        return syntax.MappingPart(children[0], _find_part(children, "at", None), children[-1], self._span(meta))

    def refines(self, meta: Meta, children: list[Any]) -> syntax.RefinesItem:
        return syntax.RefinesItem(children[0], tuple(children[1:]), self._span(meta))

    def excluded_input(self, _: Meta, children: list[Any]) -> Part:
        return Part("input", children[0])

    def without(self, _: Meta, children: list[Any]) -> Part:
        """Collect the excluded faults and inputs, joining `disk loss` into a single word."""
        words: list[Word] = []
        inputs = tuple(_find_part([child], "input", None) for child in children if isinstance(child, Part))
        for child in (child for child in children if isinstance(child, Word)):
            last = words[-1] if words else None
            if last is not None and last.span.end_line == child.span.line and last.text == "disk":
                words[-1] = Word(f"{last} {child}", last.span.to(child.span))
            else:
                words.append(child)
        return Part("without", (tuple(words), inputs))

    def assume(self, meta: Meta, children: list[Any]) -> syntax.AssumeItem:
        description, body = _find_part(children, "description", ""), _find_part(children, "body", None)
        return syntax.AssumeItem(children[0], description, body, self._span(meta))

    def property(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        return self._build_property(str(children[0]), meta, children[1:])

    def recovers(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        return self._build_property("recovers", meta, children)

    def stays(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        return self._build_property("stays", meta, children)

    def _build_property(self, keyword: str, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        description, kind = _find_part(children, "description", ""), _find_part(children, "at", None)
        body, quorum = _find_part(children, "body", None), _find_part(children, "with_quorum", None)
        within = _find_part(children, "within", None)
        without, inputs = _find_part(children, "without", ((), ()))
        return syntax.PropertyItem(
            keyword, children[0], description, kind, body, None, self._span(meta), quorum, without, within, inputs
        )

    def leads_to(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        description, kind = _find_part(children, "description", ""), _find_part(children, "at", None)
        body, then = _find_part(children, "leads_to_body", None)
        span, within = self._span(meta), _find_part(children, "within", None)
        return syntax.PropertyItem("leads_to", children[0], description, kind, body, then, span, within=within)

    def no_faults(self, meta: Meta, _: list[Any]) -> syntax.FaultsItem:
        return syntax.FaultsItem((), self._span(meta))

    def no_fairness(self, meta: Meta, _: list[Any]) -> syntax.FairnessItem:
        return syntax.FairnessItem((), self._span(meta))

    def fault(self, meta: Meta, children: list[Any]) -> syntax.FaultPart:
        words = tuple(child for child in children if isinstance(child, Word))
        limits = [_read_setting(child) for child in children if isinstance(child, syntax.Number)]
        kind = _find_part(children, "fault_of", None)
        return syntax.FaultPart(words, limits[0] if limits else None, self._span(meta), kind)

    def check(self, meta: Meta, children: list[Any]) -> syntax.CheckItem:
        rows = tuple(children[1:])
        block = rows[0].span.line > children[0].span.line
        return syntax.CheckItem(children[0], rows, block, self._span(meta))

    def another_size(self, meta: Meta, children: list[Any]) -> syntax.SizePart:
        return syntax.SizePart((children[0].value,), None, self._span(meta))

    def size(self, meta: Meta, children: list[Any]) -> syntax.SizePart:
        return syntax.SizePart((children[0].value,), children[1], self._span(meta))

    def bound(self, meta: Meta, children: list[Any]) -> syntax.BoundPart:
        words = [child for child in children if isinstance(child, Word)]
        limit = next(child for child in children if isinstance(child, syntax.Number))
        return syntax.BoundPart(words[0] if len(words) > 1 else None, words[-1], limit.value, self._span(meta))

    def left_out(self, meta: Meta, children: list[Any]) -> syntax.ExcludedFaultPart:
        words = [child for child in children if isinstance(child, Word)]
        span = words[0].span.to(words[-1].span)
        return syntax.ExcludedFaultPart(Word(" ".join(word.text for word in words), span), self._span(meta))

    def row(self, meta: Meta, children: list[Any]) -> syntax.CheckRow:
        """Build a row of a check, merging `3`, `4` and `5 nodes` into one size part."""
        parts: list[syntax.SizePart | syntax.BoundPart | syntax.ExcludedFaultPart] = []
        for child in children:
            last = parts[-1] if parts else None
            if isinstance(child, syntax.SizePart) and isinstance(last, syntax.SizePart) and last.kind is None:
                span = last.span.to(child.span)
                parts[-1] = syntax.SizePart(last.counts + child.counts, child.kind, span)
            else:
                parts.append(child)
        return syntax.CheckRow(tuple(parts), self._span(meta))

    def clock_duration(self, meta: Meta, children: list[Any]) -> syntax.ClockPart:
        high = children[2] if len(children) > 2 else None
        return syntax.ClockPart(children[0], children[1], self._span(meta), high)

    def clock_rate(self, meta: Meta, children: list[Any]) -> syntax.ClockPart:
        return syntax.ClockPart(
            children[0], (_read_setting(children[1]), _read_setting(children[-1])), self._span(meta)
        )

    # Types

    def signed(self, _: Meta, children: list[Any]) -> int:
        return int(children[-1].value) * (-1 if len(children) > 1 else 1)

    def list_type(self, meta: Meta, children: list[Any]) -> syntax.ListOf:
        return syntax.ListOf(children[1], children[2], children[3], self._span(meta))

    # Statements

    def assign(self, meta: Meta, children: list[Any]) -> syntax.AssignStatement:
        return syntax.AssignStatement(children[0], None, children[1], self._span(meta))

    def if_statement(self, meta: Meta, children: list[Any]) -> syntax.IfStatement:
        span = self._span(meta)
        condition, block = children[0], children[1]
        head = Span(span.line, span.column, condition.span.end_line, condition.span.end_column)
        first = syntax.ConditionalArm(condition, block.content, head)
        return syntax.IfStatement((first, *children[2:]), span)

    def elif_arm(self, meta: Meta, children: list[Any]) -> syntax.ConditionalArm:
        span = self._span(meta)
        condition = children[0]
        head = Span(span.line, span.column, condition.span.end_line, condition.span.end_column)
        return syntax.ConditionalArm(condition, children[1].content, head)

    def otherwise(self, meta: Meta, children: list[Any]) -> syntax.ConditionalArm:
        span = self._span(meta)
        head = Span(span.line, span.column, span.line, span.column + len("else"))
        return syntax.ConditionalArm(None, children[0].content, head)

    def for_statement(self, meta: Meta, children: list[Any]) -> syntax.ForStatement:
        return syntax.ForStatement(children[0], children[1], children[2].content, self._span(meta))

    def while_statement(self, meta: Meta, children: list[Any]) -> syntax.WhileStatement:
        return syntax.WhileStatement(children[0], children[1].content, self._span(meta))

    def reset(self, meta: Meta, children: list[Any]) -> syntax.TimerStatement:
        since = next((child for child in children[1:] if isinstance(child, Word)), None)
        return syntax.TimerStatement(
            "reset", children[0], self._span(meta), since, _find_part(children, "element", None)
        )

    def stop(self, meta: Meta, children: list[Any]) -> syntax.TimerStatement:
        return syntax.TimerStatement("stop", children[0], self._span(meta), key=_find_part(children, "element", None))

    def choose(self, meta: Meta, children: list[Any]) -> syntax.ChooseStatement:
        return syntax.ChooseStatement(children[1], children[-1], self._span(meta))

    # Expressions

    def boolean(self, meta: Meta, children: list[Any]) -> syntax.Boolean:
        return syntax.Boolean(str(children[0]) == "true", self._span(meta))

    def empty_set(self, meta: Meta, _: list[Any]) -> syntax.SetLiteral:
        return syntax.SetLiteral((), self._span(meta))

    def set_filter(self, meta: Meta, children: list[Any]) -> syntax.SetFilter:
        generator, condition = children
        if (
            isinstance(generator, syntax.Binary)
            and generator.operator == "in"
            and isinstance(generator.left, syntax.NameOf)
        ):
            return syntax.SetFilter(generator.left.word, generator.right, condition, self._span(meta))
        hint = "for example, `{n in node if ...}`"
        raise _make_spec_error(
            Diagnostic("E0104", "invalid set filter", generator.span, "expected `NAME in SET`", hint)
        )

    def quantified(self, meta: Meta, children: list[Any]) -> syntax.QuantifiedOver:
        words = tuple(child for child in children if isinstance(child, Word))
        domain, body = children[1 + len(words) :]
        return syntax.QuantifiedOver(str(children[0]), words, domain, body, self._span(meta))

    def before(self, _: Meta, children: list[Any]) -> Part:
        return Part("later", ("before", children[0], _find_part(children, "names", ())))

    def beside(self, _: Meta, children: list[Any]) -> Part:
        return Part("later", ("beside", children[0], _find_part(children, "names", ())))

    def underway(self, meta: Meta, children: list[Any]) -> syntax.MessagesOver:
        message, sender, receiver = (child for child in children[1:-1] if isinstance(child, Word))
        names, later = _find_part(children, "names", ()), _find_part(children, "later", None)
        span = self._span(meta)
        return syntax.MessagesOver(str(children[0]), message, names, sender, receiver, later, children[-1], span)

    def led(self, meta: Meta, children: list[Any]) -> syntax.LeadersOver:
        quantifier, process, token, body = children
        return syntax.LeadersOver(str(quantifier), process, token, body, self._span(meta))

    def unary(self, meta: Meta, children: list[Any]) -> syntax.Unary:
        return syntax.Unary(str(children[0]), children[1], self._span(meta))

    def binary(self, meta: Meta, children: list[Any]) -> syntax.Binary:
        self._reject_chained_comparison(children[0], children[1])
        return syntax.Binary(str(children[1]), children[0], children[2], self._span(meta))

    def _reject_chained_comparison(self, left: object, operator: Token) -> None:
        """Reject a chained comparison after a quantifier or a conditional.

        The trailing expression of such a construct absorbs the first comparison, so a second one would apply to the
        whole construct.
        """
        if isinstance(left, syntax.QuantifiedOver | syntax.MessagesOver | syntax.LeadersOver | syntax.IfThenElse):
            help = "comparisons cannot be chained; use `(a == b) == c`"
            message, label = f"`{operator}` was not expected here", "expected `and`, `or` or the end of the expression"
            raise _make_spec_error(Diagnostic("E0101", message, self._token_span(operator), label, help))

    def not_in(self, meta: Meta, children: list[Any]) -> syntax.Binary:
        self._reject_chained_comparison(children[0], children[1])
        return syntax.Binary("not in", children[0], children[3], self._span(meta))

    def field(self, meta: Meta, children: list[Any]) -> syntax.FieldOf:
        return syntax.FieldOf(children[0], children[1], None, self._span(meta))


def _read_setting(number: syntax.Number) -> int:
    if number.value > MAX_SETTING:
        raise _make_spec_error(Diagnostic("E0109", "the number is too large", number.span, "expected at most 9 digits"))
    return number.value


def _make_spec_error(problem: Diagnostic) -> SpecError:
    """Wrap a diagnostic in an error that has no source. The parser catches it and attaches the full source."""
    return SpecError(Source("", ""), (problem,))


def _find_part(children: list[Any], rule: str, default: Any) -> Any:
    return next((child.content for child in children if isinstance(child, Part) and child.rule == rule), default)
