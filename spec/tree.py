"""Convert Lark's parse tree into the syntax tree of `spec.syntax`."""

from __future__ import annotations

from typing import Any, NamedTuple

from lark import Token
from lark.tree import Meta
from lark.visitors import Transformer_NonRecursive, v_args

from oneleader.spec import syntax
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.source import Source, Span
from oneleader.spec.syntax import Expression, Word

RESERVED = frozenset(
    ("if", "then", "else", "and", "or", "not", "implies", "in", "exists", "forall", "true", "false", "none", "self")
)
"""Words that are keywords in every expression, so a name spelled like one could never be used."""

MAXIMUM_DIGITS = 9


class Part(NamedTuple):
    """An optional clause of a declaration, tagged with the name of its grammar rule."""

    rule: str
    content: Any


@v_args(meta=True)
class Builder(Transformer_NonRecursive[Token, Any]):
    """A Lark transformer that builds the syntax tree of one declaration.

    Each public method handles the grammar rule or terminal of the same name. `offset` is the number of lines in the
    file before the declaration.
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

    def NAME(self, token: Token) -> Word:
        if token in RESERVED:
            message = f"`{token}` is a reserved word"
            raise _make_spec_error(Diagnostic("E0108", message, self._token_span(token), "expected another name"))
        return Word(str(token), self._token_span(token))

    def NUMBER(self, token: Token) -> syntax.Number:
        if len(token) > MAXIMUM_DIGITS:
            label = f"expected at most {MAXIMUM_DIGITS} digits"
            raise _make_spec_error(Diagnostic("E0109", "the number is too large", self._token_span(token), label))
        return syntax.Number(int(token), self._token_span(token))

    def STRING(self, token: Token) -> syntax.DescriptionItem:
        return syntax.DescriptionItem(str(token)[1:-1], self._token_span(token))

    # Clauses

    def start(self, _: Meta, children: list[Any]) -> Any:
        return children[0]

    def ordered(self, _: Meta, __: list[Any]) -> Part:
        return Part("ordered", True)

    def durable(self, _: Meta, __: list[Any]) -> Part:
        return Part("durable", True)

    def at(self, _: Meta, children: list[Any]) -> Part:
        return Part("at", children[0])

    def guard(self, _: Meta, children: list[Any]) -> Part:
        return Part("guard", children[0])

    def endpoint_from(self, _: Meta, children: list[Any]) -> Part:
        return Part("from", children[0])

    def endpoint_to(self, _: Meta, children: list[Any]) -> Part:
        return Part("to", children[0])

    def description_of(self, _: Meta, children: list[Any]) -> Part:
        return Part("description", children[0].text)

    def until(self, _: Meta, children: list[Any]) -> Part:
        return Part("until", children[0])

    def elected_by(self, _: Meta, children: list[Any]) -> Part:
        return Part("elected_by", children[0])

    def confirmed_by(self, _: Meta, children: list[Any]) -> Part:
        return Part("confirmed_by", (children[0], children[1]))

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

    def within(self, _: Meta, children: list[Any]) -> Part:
        return Part("within", children[0])

    def body(self, _: Meta, children: list[Any]) -> Part:
        return Part("body", children[0])

    def leads_to_body(self, _: Meta, children: list[Any]) -> Part:
        return Part("leads_to_body", (children[0], children[1]))

    def parameter(self, meta: Meta, children: list[Any]) -> syntax.Parameter:
        return syntax.Parameter(children[0], children[1], self._span(meta))

    # Top-level declarations

    def protocol(self, meta: Meta, children: list[Any]) -> syntax.ProtocolItem:
        return syntax.ProtocolItem(children[0], self._span(meta))

    def description(self, _: Meta, children: list[Any]) -> Any:
        return children[0]

    def type_declaration(self, meta: Meta, children: list[Any]) -> syntax.TypeItem:
        return syntax.TypeItem(children[0], tuple(children[1:]), self._span(meta))

    def record(self, meta: Meta, children: list[Any]) -> syntax.RecordItem:
        return syntax.RecordItem(children[0], tuple(children[1:]), self._span(meta))

    def process(self, meta: Meta, children: list[Any]) -> syntax.ProcessItem:
        members = tuple(c for c in children[1:] if not isinstance(c, Part))
        return syntax.ProcessItem(children[0], _find_part(children, "ordered", False), members, self._span(meta))

    def variable(self, meta: Meta, children: list[Any]) -> syntax.VariableMember:
        name, of, initial = (c for c in children if not isinstance(c, Part))
        return syntax.VariableMember(name, _find_part(children, "durable", False), of, initial, self._span(meta))

    def given(self, meta: Meta, children: list[Any]) -> syntax.GivenMember:
        name = next(child for child in children if isinstance(child, Word))
        distinct = any(isinstance(child, Token) and child.type == "DISTINCT" for child in children)
        return syntax.GivenMember(name, distinct, children[-1], self._span(meta))

    def timer(self, meta: Meta, children: list[Any]) -> syntax.TimerMember:
        high = children[2] if len(children) > 2 else None
        return syntax.TimerMember(children[0], children[1], high, self._span(meta))

    def duration(self, meta: Meta, children: list[Any]) -> syntax.Duration:
        return syntax.Duration(children[0].value, children[1], self._span(meta))

    def message(self, meta: Meta, children: list[Any]) -> syntax.MessageItem:
        return syntax.MessageItem(
            children[0],
            _find_part(children, "parameters", ()),
            _find_part(children, "from", None),
            _find_part(children, "to", None),
            self._span(meta),
        )

    def _build_handler(self, event: str, meta: Meta, children: list[Any]) -> syntax.HandlerItem:
        words = [c for c in children if isinstance(c, Word)]
        span = self._span(meta)
        parameters = _find_part(children, "names", None)
        if parameters is None:
            parameters = _find_part(children, "parameters", ())
        guard = _find_part(children, "guard", None)
        ends = [w.span for w in words] + [c.content.span for c in children if isinstance(c, Part) and c.rule == "at"]
        ends += [guard.span] if guard else []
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
        condition, token = (c for c in children if not isinstance(c, Part))
        return syntax.LeaderItem(
            _find_part(children, "at", None),
            condition,
            token,
            _find_part(children, "elected_by", None),
            _find_part(children, "confirmed_by", None),
            self._span(meta),
            _find_part(children, "until", None),
        )

    def writes(self, meta: Meta, children: list[Any]) -> syntax.WritesItem:
        variable = next(c for c in children if isinstance(c, Word))
        return syntax.WritesItem(_find_part(children, "at", None), variable, self._span(meta))

    def seen(self, meta: Meta, children: list[Any]) -> syntax.MappingPart:
        return syntax.MappingPart(children[0], _find_part(children, "at", None), children[-1], self._span(meta))

    def refines(self, meta: Meta, children: list[Any]) -> syntax.RefinesItem:
        return syntax.RefinesItem(children[0], tuple(children[1:]), self._span(meta))

    def without(self, _: Meta, children: list[Any]) -> Part:
        """Collect the excluded faults, joining `disk loss` into a single word."""
        words: list[Word] = []
        for child in children:
            last = words[-1] if words else None
            if last is not None and last.span.end_line == child.span.line and last.text == "disk":
                words[-1] = Word(f"{last} {child}", last.span.to(child.span))
            else:
                words.append(child)
        return Part("without", tuple(words))

    def property(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        description, kind = _find_part(children, "description", ""), _find_part(children, "at", None)
        body = _find_part(children, "body", None)
        without = _find_part(children, "without", ())
        span = self._span(meta)
        return syntax.PropertyItem(str(children[0]), children[1], description, kind, body, None, span, None, without)

    def recovers(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        return self._build_liveness_property("recovers", meta, children)

    def stays(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        return self._build_liveness_property("stays", meta, children)

    def _build_liveness_property(self, keyword: str, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        description, kind = _find_part(children, "description", ""), _find_part(children, "at", None)
        body, quorum = _find_part(children, "body", None), _find_part(children, "with_quorum", None)
        within = _find_part(children, "within", None)
        without = _find_part(children, "without", ())
        return syntax.PropertyItem(
            keyword, children[0], description, kind, body, None, self._span(meta), quorum, without, within
        )

    def leads_to(self, meta: Meta, children: list[Any]) -> syntax.PropertyItem:
        description, kind = _find_part(children, "description", ""), _find_part(children, "at", None)
        body, then = _find_part(children, "leads_to_body", None)
        return syntax.PropertyItem("leads_to", children[0], description, kind, body, then, self._span(meta))

    def network(self, meta: Meta, children: list[Any]) -> syntax.NetworkItem:
        return syntax.NetworkItem(tuple(children), self._span(meta))

    def no_faults(self, meta: Meta, _: list[Any]) -> syntax.FaultsItem:
        return syntax.FaultsItem((), self._span(meta))

    def faults(self, meta: Meta, children: list[Any]) -> syntax.FaultsItem:
        return syntax.FaultsItem(tuple(children), self._span(meta))

    def no_fairness(self, meta: Meta, _: list[Any]) -> syntax.FairnessItem:
        return syntax.FairnessItem((), self._span(meta))

    def fairness(self, meta: Meta, children: list[Any]) -> syntax.FairnessItem:
        return syntax.FairnessItem(tuple(children), self._span(meta))

    def assumption(self, meta: Meta, children: list[Any]) -> syntax.AssumptionPart:
        return syntax.AssumptionPart(tuple(children), self._span(meta))

    def fault(self, meta: Meta, children: list[Any]) -> syntax.FaultPart:
        words = tuple(c for c in children if isinstance(c, Word))
        limits = [c.value for c in children if isinstance(c, syntax.Number)]
        kind = _find_part(children, "fault_of", None)
        return syntax.FaultPart(words, limits[0] if limits else None, self._span(meta), kind)

    def fault_of(self, _: Meta, children: list[Any]) -> Part:
        return Part("fault_of", children[0])

    def check(self, meta: Meta, children: list[Any]) -> syntax.CheckItem:
        rows = tuple(children[1:])
        block = rows[0].span.line > children[0].span.line
        return syntax.CheckItem(children[0], rows, block, self._span(meta))

    def another_size(self, meta: Meta, children: list[Any]) -> syntax.SizePart:
        return syntax.SizePart((children[0].value,), None, self._span(meta))

    def size(self, meta: Meta, children: list[Any]) -> syntax.SizePart:
        return syntax.SizePart((children[0].value,), children[1], self._span(meta))

    def bound(self, meta: Meta, children: list[Any]) -> syntax.BoundPart:
        words = [c for c in children if isinstance(c, Word)]
        limit = next(c for c in children if isinstance(c, syntax.Number))
        return syntax.BoundPart(words[0] if len(words) > 1 else None, words[-1], limit.value, self._span(meta))

    def left_out(self, meta: Meta, children: list[Any]) -> syntax.ExcludedFaultPart:
        words = [c for c in children if isinstance(c, Word)]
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

    def timed(self, meta: Meta, children: list[Any]) -> syntax.TimedItem:
        return syntax.TimedItem(tuple(children), self._span(meta))

    def clock_duration(self, meta: Meta, children: list[Any]) -> syntax.ClockPart:
        high = children[2] if len(children) > 2 else None
        return syntax.ClockPart(children[0], children[1], self._span(meta), high)

    def clock_timer(self, meta: Meta, children: list[Any]) -> syntax.ClockPart:
        return syntax.ClockPart(children[0], children[1], self._span(meta))

    def clock_rate(self, meta: Meta, children: list[Any]) -> syntax.ClockPart:
        return syntax.ClockPart(children[0], (children[1].value, children[-1].value), self._span(meta))

    # Types

    def named_type(self, meta: Meta, children: list[Any]) -> syntax.NamedType:
        return syntax.NamedType(children[0], self._span(meta))

    def signed(self, _: Meta, children: list[Any]) -> int:
        return int(children[-1].value) * (-1 if len(children) > 1 else 1)

    def range_type(self, meta: Meta, children: list[Any]) -> syntax.RangeType:
        return syntax.RangeType(children[0], children[1], self._span(meta))

    def option(self, meta: Meta, children: list[Any]) -> syntax.OptionOf:
        return syntax.OptionOf(children[0], self._span(meta))

    def set_type(self, meta: Meta, children: list[Any]) -> syntax.SetOfType:
        return syntax.SetOfType(children[0], self._span(meta))

    def map_type(self, meta: Meta, children: list[Any]) -> syntax.MapFrom:
        return syntax.MapFrom(children[0], children[1], self._span(meta))

    def table_type(self, meta: Meta, children: list[Any]) -> syntax.TableOf:
        return syntax.TableOf(children[0], children[1], children[2], self._span(meta))

    def list_type(self, meta: Meta, children: list[Any]) -> syntax.ListOf:
        return syntax.ListOf(children[1], children[2], children[3], self._span(meta))

    def enumeration(self, meta: Meta, children: list[Any]) -> syntax.Enumeration:
        return syntax.Enumeration(tuple(children), self._span(meta))

    # Statements

    def assign(self, meta: Meta, children: list[Any]) -> syntax.AssignStatement:
        return syntax.AssignStatement(children[0], None, children[1], self._span(meta))

    def assign_entry(self, meta: Meta, children: list[Any]) -> syntax.AssignStatement:
        return syntax.AssignStatement(children[0], children[1], children[2], self._span(meta))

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

    def send(self, meta: Meta, children: list[Any]) -> syntax.SendStatement:
        return syntax.SendStatement(children[0], children[1], children[2], self._span(meta))

    def broadcast(self, meta: Meta, children: list[Any]) -> syntax.BroadcastStatement:
        return syntax.BroadcastStatement(children[0], children[1], self._span(meta))

    def reset(self, meta: Meta, children: list[Any]) -> syntax.TimerStatement:
        since = children[1] if len(children) > 1 else None
        return syntax.TimerStatement("reset", children[0], self._span(meta), since)

    def stop(self, meta: Meta, children: list[Any]) -> syntax.TimerStatement:
        return syntax.TimerStatement("stop", children[0], self._span(meta))

    def let(self, meta: Meta, children: list[Any]) -> syntax.LetStatement:
        return syntax.LetStatement(children[0], children[1], self._span(meta))

    def call_statement(self, meta: Meta, children: list[Any]) -> syntax.CallStatement:
        return syntax.CallStatement(children[0], children[1], self._span(meta))

    def pass_statement(self, meta: Meta, _: list[Any]) -> syntax.PassStatement:
        return syntax.PassStatement(self._span(meta))

    def assert_statement(self, meta: Meta, children: list[Any]) -> syntax.AssertStatement:
        return syntax.AssertStatement(children[0], self._span(meta))

    def unreachable(self, meta: Meta, _: list[Any]) -> syntax.UnreachableStatement:
        return syntax.UnreachableStatement(self._span(meta))

    def choose(self, meta: Meta, children: list[Any]) -> syntax.ChooseStatement:
        return syntax.ChooseStatement(children[1], children[-1], self._span(meta))

    def wait_statement(self, meta: Meta, _: list[Any]) -> syntax.WaitStatement:
        return syntax.WaitStatement(self._span(meta))

    # Expressions

    def name(self, meta: Meta, children: list[Any]) -> syntax.NameOf:
        return syntax.NameOf(children[0], self._span(meta))

    def call(self, meta: Meta, children: list[Any]) -> syntax.CallOf:
        return syntax.CallOf(children[0], children[1], self._span(meta))

    def number(self, _: Meta, children: list[Any]) -> Any:
        return children[0]

    def boolean(self, meta: Meta, children: list[Any]) -> syntax.Boolean:
        return syntax.Boolean(str(children[0]) == "true", self._span(meta))

    def none(self, meta: Meta, _: list[Any]) -> syntax.NoneLiteral:
        return syntax.NoneLiteral(self._span(meta))

    def myself(self, meta: Meta, _: list[Any]) -> syntax.SelfLiteral:
        return syntax.SelfLiteral(self._span(meta))

    def group(self, meta: Meta, children: list[Any]) -> syntax.Group:
        return syntax.Group(children[0], self._span(meta))

    def empty_set(self, meta: Meta, _: list[Any]) -> syntax.SetLiteral:
        return syntax.SetLiteral((), self._span(meta))

    def record_value(self, meta: Meta, children: list[Any]) -> syntax.TupleLiteral:
        return syntax.TupleLiteral(tuple(children), self._span(meta))

    def set_literal(self, meta: Meta, children: list[Any]) -> syntax.SetLiteral:
        return syntax.SetLiteral(tuple(children), self._span(meta))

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
        words = tuple(c for c in children if isinstance(c, Word))
        domain, body = children[1 + len(words) :]
        return syntax.QuantifiedOver(str(children[0]), words, domain, body, self._span(meta))

    def before(self, _: Meta, children: list[Any]) -> Part:
        return Part("later", ("before", children[0], _find_part(children, "names", ())))

    def beside(self, _: Meta, children: list[Any]) -> Part:
        return Part("later", ("beside", children[0], _find_part(children, "names", ())))

    def underway(self, meta: Meta, children: list[Any]) -> syntax.MessagesOver:
        message, sender, receiver = (c for c in children[1:-1] if isinstance(c, Word))
        names, later = _find_part(children, "names", ()), _find_part(children, "later", None)
        span = self._span(meta)
        return syntax.MessagesOver(str(children[0]), message, names, sender, receiver, later, children[-1], span)

    def led(self, meta: Meta, children: list[Any]) -> syntax.LeadersOver:
        quantifier, process, token, body = children
        return syntax.LeadersOver(str(quantifier), process, token, body, self._span(meta))

    def conditional(self, meta: Meta, children: list[Any]) -> syntax.IfThenElse:
        return syntax.IfThenElse(children[0], children[1], children[2], self._span(meta))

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

    def method(self, meta: Meta, children: list[Any]) -> syntax.FieldOf:
        return syntax.FieldOf(children[0], children[1], children[2], self._span(meta))

    def index(self, meta: Meta, children: list[Any]) -> syntax.IndexOf:
        return syntax.IndexOf(children[0], children[1], self._span(meta))


def _make_spec_error(problem: Diagnostic) -> SpecError:
    """Wrap a diagnostic in an error that has no source. The parser catches it and attaches the full source."""
    return SpecError(Source("", ""), (problem,))


def _find_part(children: list[Any], rule: str, default: Any) -> Any:
    return next((c.content for c in children if isinstance(c, Part) and c.rule == rule), default)
