"""The abstract syntax tree of a spec, before name resolution and type checking.

Every node records its source span. An "item" is a top-level declaration.
"""

from dataclasses import field

from oneleader.spec.immutable import immutable
from oneleader.spec.source import Source, Span


@immutable
class Word:
    """A name as written."""

    text: str
    span: Span

    def __str__(self) -> str:
        return self.text


# Expressions ---------------------------------------------------------------------------------------------------------


@immutable
class NameOf:
    word: Word
    span: Span


@immutable
class Number:
    value: int
    span: Span


@immutable
class Boolean:
    value: bool
    span: Span


@immutable
class NoneLiteral:
    span: Span


@immutable
class SelfLiteral:
    span: Span


@immutable
class Group:
    """An expression in parentheses."""

    inner: Expression
    span: Span


@immutable
class CallOf:
    function: Word
    arguments: tuple[Expression, ...]
    span: Span


@immutable
class FieldOf:
    """A field access, `object.name`, or a call on a process, `object.name(arguments)`."""

    object: Expression
    name: Word
    arguments: tuple[Expression, ...] | None
    span: Span


@immutable
class IndexOf:
    object: Expression
    key: Expression
    span: Span


@immutable
class Unary:
    """`not x` or `-x`."""

    operator: str
    operand: Expression
    span: Span


@immutable
class Binary:
    operator: str
    left: Expression
    right: Expression
    span: Span


@immutable
class SetLiteral:
    elements: tuple[Expression, ...]
    span: Span


@immutable
class TupleLiteral:
    """A tuple `(a, b)`, which lists the values of a record in field order."""

    elements: tuple[Expression, ...]
    span: Span


@immutable
class SetFilter:
    variable: Word
    domain: Expression
    condition: Expression
    span: Span


@immutable
class QuantifiedOver:
    quantifier: str
    variables: tuple[Word, ...]
    domain: Expression
    body: Expression
    span: Span


@immutable
class MessagesOver:
    """A quantifier over in-flight messages: `forall MESSAGE(a, b) from p to q: body`.

    `later` holds an optional `before MESSAGE(c)` or `beside MESSAGE(c)` clause.
    """

    quantifier: str
    message: Word
    names: tuple[Word, ...]
    sender: Word
    receiver: Word
    later: tuple[str, Word, tuple[Word, ...]] | None
    body: Expression
    span: Span


@immutable
class LeadersOver:
    """A quantifier over past and present leaders: `forall p led with t: body`."""

    quantifier: str
    process: Word
    token: Word
    body: Expression
    span: Span


@immutable
class IfThenElse:
    condition: Expression
    yes: Expression
    no: Expression
    span: Span


Expression = (
    NameOf
    | Number
    | Boolean
    | NoneLiteral
    | SelfLiteral
    | Group
    | CallOf
    | FieldOf
    | IndexOf
    | Unary
    | Binary
    | SetLiteral
    | TupleLiteral
    | SetFilter
    | QuantifiedOver
    | MessagesOver
    | LeadersOver
    | IfThenElse
)

# Types ---------------------------------------------------------------------------------------------------------------


@immutable
class NamedType:
    word: Word
    span: Span


@immutable
class RangeType:
    low: int
    high: int
    span: Span


@immutable
class OptionOf:
    of: TypeExpression
    span: Span


@immutable
class SetOfType:
    of: TypeExpression
    span: Span


@immutable
class ListOf:
    """The type `list low..high of T`, where `low` and `high` bound the length."""

    low: int
    high: int
    of: TypeExpression
    span: Span


@immutable
class MapFrom:
    key: Word
    value: TypeExpression
    span: Span


@immutable
class TableOf:
    """A map type with integer keys: `map from low..high to T`."""

    low: int
    high: int
    value: TypeExpression
    span: Span


@immutable
class Enumeration:
    values: tuple[Word, ...]
    span: Span


TypeExpression = NamedType | RangeType | OptionOf | SetOfType | ListOf | MapFrom | TableOf | Enumeration

# Statements ----------------------------------------------------------------------------------------------------------


@immutable
class AssignStatement:
    target: Word
    key: Expression | None
    value: Expression
    span: Span


@immutable
class ConditionalArm:
    """A branch of an `if`. `condition` is None for `else`. The span runs from the keyword to the condition's end."""

    condition: Expression | None
    body: tuple[Statement, ...]
    span: Span


@immutable
class IfStatement:
    arms: tuple[ConditionalArm, ...]
    span: Span


@immutable
class SendStatement:
    message: Word
    arguments: tuple[Expression, ...]
    receiver: Expression
    span: Span


@immutable
class BroadcastStatement:
    message: Word
    arguments: tuple[Expression, ...]
    span: Span


@immutable
class TimerStatement:
    """`reset timer`, `reset timer since other` or `stop timer`. `key` is the `k` in `reset timer[k]`."""

    verb: str
    timer: Word
    span: Span
    since: Word | None = None
    key: Expression | None = field(default=None, repr=False)


@immutable
class LetStatement:
    name: Word
    value: Expression
    span: Span


@immutable
class ForStatement:
    variable: Word
    domain: Expression
    body: tuple[Statement, ...]
    span: Span


@immutable
class WhileStatement:
    """A `while` loop. It is parsed only so that the type checker can explain why it is not supported."""

    condition: Expression
    body: tuple[Statement, ...]
    span: Span


@immutable
class CallStatement:
    procedure: Word
    arguments: tuple[Expression, ...]
    span: Span


@immutable
class PassStatement:
    span: Span


@immutable
class AssertStatement:
    condition: Expression
    span: Span


@immutable
class UnreachableStatement:
    span: Span


@immutable
class WaitStatement:
    span: Span


@immutable
class ChooseStatement:
    """A nondeterministic choice: `choose NAME in SET`."""

    name: Word
    domain: Expression
    span: Span


Statement = (
    AssignStatement
    | IfStatement
    | SendStatement
    | BroadcastStatement
    | TimerStatement
    | LetStatement
    | ForStatement
    | WhileStatement
    | CallStatement
    | PassStatement
    | AssertStatement
    | UnreachableStatement
    | WaitStatement
    | ChooseStatement
)

# Top-level declarations ----------------------------------------------------------------------------------------------


@immutable
class ProtocolItem:
    name: Word
    span: Span


@immutable
class DescriptionItem:
    text: str
    span: Span


@immutable
class TypeItem:
    name: Word
    values: tuple[Word, ...]
    span: Span


@immutable
class RecordItem:
    """A record type, such as `type ballot = (round: nat, owner: node?)`."""

    name: Word
    fields: tuple[Parameter, ...]
    span: Span


@immutable
class VariableMember:
    name: Word
    durable: bool
    type: TypeExpression
    initial: Expression
    span: Span
    output: bool = False


@immutable
class GivenMember:
    """A per-process constant, such as `given id: distinct int 1..3`."""

    name: Word
    distinct: bool
    type: TypeExpression
    span: Span


@immutable
class Duration:
    amount: int
    unit: Word
    span: Span


@immutable
class TimerMember:
    name: Word
    low: Duration
    high: Duration | None
    span: Span
    index: Word | None = field(default=None, repr=False)
    """The process type in `timer NAME: map from TYPE to DURATION`."""


Member = VariableMember | GivenMember | TimerMember


@immutable
class ProcessItem:
    name: Word
    ordered: bool
    members: tuple[Member, ...]
    span: Span


@immutable
class Parameter:
    name: Word
    type: TypeExpression
    span: Span


@immutable
class MessageItem:
    name: Word
    parameters: tuple[Parameter, ...]
    sender: Word | None
    receiver: Word | None
    span: Span


@immutable
class HandlerItem:
    """A handler declaration.

    Attributes:
        event: One of "start", "timeout", "message", "action" and "input".
        name: The name of the timer, message, action or input.
        parameters: Typed parameters for an input, or plain names for a message.
        sender: The name for the sender of a message, or for the index of an indexed timer.
        head: The span of the handler's header.
    """

    event: str
    name: Word | None
    parameters: tuple[Word, ...] | tuple[Parameter, ...]
    sender: Word | None
    kind: Word | None
    guard: Expression | None
    body: tuple[Statement, ...]
    head: Span
    span: Span


@immutable
class ProcedureItem:
    name: Word
    parameters: tuple[Parameter, ...]
    kind: Word | None
    body: tuple[Statement, ...]
    span: Span


@immutable
class DefinitionItem:
    name: Word
    parameters: tuple[Parameter, ...]
    kind: Word | None
    body: Expression
    span: Span


@immutable
class LeaderItem:
    kind: Word | None
    condition: Expression
    token: Expression
    elected_by: Expression | None
    confirmed_by: tuple[Word, Word] | None
    span: Span
    until: Word | None = None
    may_overlap: bool = False


@immutable
class MappingPart:
    """One entry of a refinement mapping, such as `role = follower`, which defines a variable of the abstract spec."""

    variable: Word
    kind: Word | None
    value: Expression
    span: Span


@immutable
class RefinesItem:
    """A refinement claim, such as `refines members, role = follower`."""

    core: Word
    seen: tuple[MappingPart, ...]
    span: Span


@immutable
class WritesItem:
    """A declaration of fenced storage, such as `writes at storage with token newest`."""

    kind: Word | None
    variable: Word
    span: Span


@immutable
class AssumeItem:
    """An assumption about the `given` constants, such as `assume few: size({n in node if n.witness}) <= 1`."""

    name: Word
    description: str
    body: Expression
    span: Span


@immutable
class QuorumPart:
    """The clause `with a quorum of node`, or `with one client` if `one` is true. `kind` is None if omitted."""

    kind: Word | None
    span: Span
    one: bool = False


@immutable
class PropertyItem:
    """A property declaration.

    `keyword` is `safety`, `invariant`, `step`, `reachable`, `recovers`, `stays` or `leads_to`. `then` is the right-hand
    side of a `leads_to`. `quorum` applies only to `recovers` and `stays`, and `within` to those three.
    """

    keyword: str
    name: Word
    description: str
    kind: Word | None
    body: Expression
    then: Expression | None
    span: Span
    quorum: QuorumPart | None = None
    without: tuple[Word, ...] = ()
    """The excluded faults. Each is a single `Word`, even `disk loss`."""
    within: Duration | None = None
    without_inputs: tuple[Word, ...] = ()


@immutable
class NetworkItem:
    words: tuple[Word, ...]
    span: Span


@immutable
class FaultPart:
    """One fault. `words` spell its name, and `kind` is the affected process type, if one is specified."""

    words: tuple[Word, ...]
    up_to: int | None
    span: Span
    kind: Word | None = None


@immutable
class FaultsItem:
    faults: tuple[FaultPart, ...]
    span: Span


@immutable
class AssumptionPart:
    """A fairness assumption, such as `eventually calm` or `weak timeout election`."""

    words: tuple[Word, ...]
    span: Span


@immutable
class FairnessItem:
    assumptions: tuple[AssumptionPart, ...]
    span: Span


@immutable
class SizePart:
    """Process counts, such as `3, 4, 5 nodes`. `kind` is the type's name in singular or plural, or None if omitted."""

    counts: tuple[int, ...]
    kind: Word | None
    span: Span


@immutable
class BoundPart:
    """A bound on a variable, such as `term <= 3` or `node.term <= 3`."""

    kind: Word | None
    variable: Word
    limit: int
    span: Span


@immutable
class ExcludedFaultPart:
    """An excluded fault, such as `without disk loss`. Its name is stored as a single `Word`."""

    fault: Word
    span: Span


@immutable
class CheckRow:
    parts: tuple[SizePart | BoundPart | ExcludedFaultPart, ...]
    span: Span


@immutable
class CheckItem:
    name: Word
    rows: tuple[CheckRow, ...]
    block: bool
    span: Span


@immutable
class ClockPart:
    """One setting of a `timed` declaration.

    `value` is a duration for `tick 1 s`, a pair for `drift 1 in 10`, or a timer name for `free pace`. On the command
    line, a setting can also override a timer's duration with the range from `value` to `high`.
    """

    word: Word
    value: Duration | tuple[int, int] | Word
    span: Span
    high: Duration | None = None


@immutable
class TimedItem:
    parts: tuple[ClockPart, ...]
    span: Span


Item = (
    ProtocolItem
    | DescriptionItem
    | TypeItem
    | RecordItem
    | ProcessItem
    | MessageItem
    | HandlerItem
    | ProcedureItem
    | DefinitionItem
    | LeaderItem
    | WritesItem
    | RefinesItem
    | AssumeItem
    | PropertyItem
    | NetworkItem
    | FaultsItem
    | FairnessItem
    | CheckItem
    | TimedItem
)


@immutable
class Comment:
    """A comment, including its `#`. `alone` is true if there is no code on its line."""

    text: str
    alone: bool
    span: Span


@immutable
class File:
    """A parsed file: its declarations in order, and its comments, which are not attached to declarations."""

    source: Source
    items: tuple[Item, ...]
    comments: tuple[Comment, ...]
