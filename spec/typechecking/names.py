"""The type checker's symbol table (`Names`) and scopes (`Context`), and the resolution of type expressions.

All declarations are collected before any expression is checked, so they can appear in any order.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from typing import assert_never

from oneleader.spec import syntax, types
from oneleader.spec.compound import PART_SEPARATOR, CompoundType, Shape, refer_to_part
from oneleader.spec.diagnostics import Diagnostic, find_similar_name, suggest_name
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.foreign import NAMES, suggest_native_name
from oneleader.spec.protocol import CoveragePoint, Definition, Expression, Local, Message, OnInput, ProcessKind
from oneleader.spec.source import Source, Span

BUILT_IN = ("size", "min", "max", "quorum", "successor", "predecessor", "next", "up", "armed", "elapsed", "paused")
STANDARD_PROPERTIES = (
    *("failure", "one_leader_per_token", "token_never_goes_backwards", "leader_holds_quorum", "quorums_intersect"),
    "writes_follow_tokens",
)
"""The names of the built-in properties, which a spec cannot reuse."""
RESERVED = (
    "true",
    "false",
    "none",
    "self",
    "and",
    "or",
    "not",
    "implies",
    "in",
    "if",
    "then",
    "else",
    "exists",
    "forall",
)
MAX_LISTED_LINES = 20


class AlreadyReportedError(Exception):
    """Raised to abandon the current construct after its error has been recorded in `Names.problems`."""


@dataclass
class Names:
    """The symbol table of a spec, with the diagnostics and coverage points collected during type checking."""

    source: Source
    check_expression: Callable[[syntax.Expression, Context, Names], Expression]
    """The checker of expressions. It calls `definitions.py` and `flatten.py`, which recurse through this field."""
    problems: list[Diagnostic] = field(default_factory=list)
    kinds: dict[str, ProcessKind] = field(default_factory=dict)
    ordered: dict[str, bool] = field(default_factory=dict)
    enums: dict[str, types.EnumType] = field(default_factory=dict)
    values: dict[str, types.EnumType] = field(default_factory=dict)
    messages: dict[str, Message] = field(default_factory=dict)
    procedures: dict[str, tuple[syntax.ProcedureItem, str, tuple[Local, ...]]] = field(default_factory=dict)
    procedure_scopes: dict[str, Context] = field(default_factory=dict)
    """The scope of each procedure's body."""
    inputs: list[tuple[str, OnInput]] = field(default_factory=list)
    """Each input with its process type."""
    definition_items: dict[str, syntax.DefinitionItem] = field(default_factory=dict)
    definitions: dict[str, Definition] = field(default_factory=dict)
    definitions_begun: list[str] = field(default_factory=list)
    declared_variables: dict[str, set[str]] = field(default_factory=dict)
    """The names of each process type's variables, before flattening."""
    records: dict[str, CompoundType] = field(default_factory=dict)
    """The record types, by name."""
    shapes: dict[str, dict[str, CompoundType]] = field(default_factory=dict)
    """The variables of compound type, by process type and variable name."""
    message_parameters: dict[str, tuple[tuple[str, Shape], ...]] = field(default_factory=dict)
    """The parameters of each message, before flattening."""
    compound_definitions: dict[str, CompoundType] = field(default_factory=dict)
    """The definitions whose value has a compound type. Each part is also a separate definition."""
    requirements: dict[str, tuple[tuple[Local, ...], Expression, tuple[str, ...]]] = field(default_factory=dict)
    """The parameters of each definition, and the condition and errors of its body. See `requirements.py`."""
    broken: set[str] = field(default_factory=set)
    """Names whose declaration is invalid. Their uses are not reported as further errors."""
    leading: str | None = None
    """The process type of the `leader` clause."""
    term: tuple[str, str] | None = None
    """That process type and its token, if the token is a `nat` variable."""
    has_leader: bool = False
    """Whether the spec has a `leader` clause, even one whose process type is unknown."""
    omissions: dict[str, tuple[Diagnostic, list[int]]] = field(default_factory=dict)
    """For each kind of omission, its first diagnostic and all its lines. See `report_omission`."""
    pair_token_process: types.Type | None = None
    """The type of the second part of the fencing token, if the token is a pair."""
    past_tokens: set[Local] = field(default_factory=set)
    """The locals that `led with` binds to fencing tokens."""
    pending_unwraps: list[tuple[Local, Expression]] = field(default_factory=list)
    """Locals that stand for narrowed options and that the enclosing condition has yet to bind. See `narrowing.py`."""
    points: list[CoveragePoint] = field(default_factory=list)
    identities: int = 0
    timed: bool = False
    """Whether the spec has a `timed` declaration."""

    def report(
        self, code: str, message: str, span: Span, label: str = "", help: str = "", replacement: str | None = None
    ) -> AlreadyReportedError:
        """Record a diagnostic, and return an exception that the caller can raise if it cannot continue."""
        self.problems.append(Diagnostic(code, message, span, label, help).replacing(replacement))
        return AlreadyReportedError()

    def report_omission(self, what: str, problem: Diagnostic) -> AlreadyReportedError:
        """Report that `what` is missing. If it is missing in several places, the first diagnostic lists the others."""
        first, lines = self.omissions.setdefault(what, (problem, []))

        def summarize() -> Diagnostic:
            others = sorted(set(lines) - {first.span.line})
            listed = ", ".join(map(str, others[:MAX_LISTED_LINES]))
            if len(others) > MAX_LISTED_LINES:
                listed += ", ..."
            note = f"{what} is also missing on line{'s' if len(others) > 1 else ''} {listed}" if others else ""
            return replace(first, help="; ".join(filter(None, (first.help, note))))

        if lines and summarize() in self.problems:
            self.problems.remove(summarize())
        lines.append(problem.span.line)
        self.problems.append(summarize())
        return AlreadyReportedError()

    def report_missing_kind(
        self, code: str, message: str, span: Span, label: str = "", help: str = ""
    ) -> AlreadyReportedError:
        """Report a declaration whose process type is neither given nor inferred."""
        return self.report_omission("a process type", Diagnostic(code, message, span, label, help))

    def require_timed_spec(self, what: str, span: Span) -> AlreadyReportedError:
        """Report that `what` requires a `timed` spec. The error is recorded at most once per spec."""
        if any(problem.code == "E0217" for problem in self.problems):
            return AlreadyReportedError()
        help = "add `timed: tick 1 s` to model time in steps of one second"
        return self.report(
            "E0217", f"`{what}` is only allowed in a `timed` spec", span, "this spec does not model time", help
        )

    def create_local(self, word: syntax.Word, type_: types.Type) -> Local:
        """Create a local with a fresh identity."""
        self.identities += 1
        return Local(self.identities, word.text, type_, word.span)

    def add_coverage_point(self, label: Span, unreachable: bool, prefix: str = "") -> int:
        """Register a coverage point and return its index."""
        self.points.append(CoveragePoint(prefix + self.text(label), unreachable, label))
        return len(self.points) - 1

    def text(self, span: Span) -> str:
        """Return the source text of `span`, joined into one line."""
        if span.line == span.end_line:
            return self.source.line(span.line)[span.column - 1 : span.end_column - 1]
        first = self.source.line(span.line)[span.column - 1 :]
        between = [self.source.line(number) for number in range(span.line + 1, span.end_line)]
        last = self.source.line(span.end_line)[: span.end_column - 1]
        return " ".join(part.split("#")[0].strip() for part in (first, *between, last))

    def sole_kind(self) -> str | None:
        return next(iter(self.ordered)) if len(self.ordered) == 1 else None

    def resolve_kind(self, word: syntax.Word) -> str:
        if word.text not in self.ordered:
            raise self.report_undeclared("E0202", "process type", word, self.ordered)
        return word.text

    def resolve_optional_kind(
        self, word: syntax.Word | None, span: Span, what: str, text: str = "add `at PROCESS_TYPE`"
    ) -> str:
        """Return the process type that `word` names, or the spec's only process type if `word` is None.

        If the type is ambiguous, report an error with the hint `text`.
        """
        if word is not None:
            return self.resolve_kind(word)
        sole = self.sole_kind()
        if sole is None:
            kinds = ", ".join(f"`{kind}`" for kind in self.ordered)
            raise self.report_missing_kind(
                "E0203",
                f"this {what} needs a process type, because the spec has several",
                span,
                f"choose from {kinds}",
                text,
            )
        return sole

    def report_undeclared(
        self, code: str, what: str, word: syntax.Word, known: Iterable[str], of: str = ""
    ) -> AlreadyReportedError:
        """Report an undeclared name, with suggestions from `known`. `of` is the process type that was searched."""
        if word.text in self.broken:  # Its declaration has an error already.
            return AlreadyReportedError()
        known = list(dict.fromkeys(name.partition(PART_SEPARATOR)[0] for name in known))
        kind = word.text.rstrip("0123456789")
        if kind in self.ordered and "variable" in what:
            alternatives = (
                f"a `given` constant or an `ordered` process type, where `forall n in {kind}: self <= n` "
                "selects the first"
            )
            return self.report(
                code,
                f"cannot refer to `{word}`, because processes have no names in a spec",
                word.span,
                "",
                f"to single out a process, use {alternatives}",
            )
        hint, replacement = suggest_native_name(word.text, what)
        # The advice for a name from another language gives way only to a very close match.
        if similar := find_similar_name(word.text, known, 0.8 if hint else 0.6):
            hint, replacement = f"did you mean `{similar}`?", similar
        if not hint and known:
            hint = "available: " + ", ".join(f"`{name}`" for name in known[:8]) + (" ..." if len(known) > 8 else "")
        where = f" in `{of}`" if of else ""
        return self.report(code, f"there is no {what} `{word}`{where}", word.span, "not declared", hint, replacement)


def resolve_type(tree: syntax.TypeExpression, names: Names) -> types.Type:
    """Resolve a type expression to a simple type. Raise `AlreadyReportedError` if it is invalid or compound."""
    match tree:
        case syntax.NamedType(word, _):
            if word.text == "bool":
                return types.BOOL
            if word.text == "nat":
                return types.NAT
            if word.text in names.ordered:
                return types.ProcessType(word.text)
            if word.text in names.enums:
                return names.enums[word.text]
            if word.text in names.broken:
                raise AlreadyReportedError()
            if word.text in names.records:
                raise _report_compound_type(tree.span, word.text, names)
            known = ("bool", "nat", "int", *names.ordered, *names.enums, *names.records)
            raise names.report_undeclared("E0204", "type", word, known)
        case syntax.RangeType(low, high, span):
            if low > high:
                raise names.report("E0205", f"the range {low}..{high} is empty", span, "expected low..high")
            return types.IntType(low, high)
        case syntax.Enumeration(values, span):
            return declare_enumeration("", values, span, names)
        case syntax.OptionOf(type_, span):
            if isinstance(type_, syntax.NamedType) and type_.word.text in names.records:
                raise _report_compound_type(
                    span, f"{type_.word}?", names, "a record cannot be optional; make one of its fields an option"
                )
            inner = resolve_type(type_, names)
            if isinstance(inner, types.OptionType | types.SetType | types.MapType):
                raise names.report("E0206", f"`{inner}` cannot be optional", span, "expected a scalar type before `?`")
            return types.OptionType(inner)
        case syntax.SetOfType(type_, span):
            if isinstance(type_, syntax.NamedType) and type_.word.text in names.records:
                raise _report_compound_type(
                    span,
                    f"set of {type_.word}",
                    names,
                    f"to store one record per process, use `map from PROCESS_TYPE to {type_.word}`",
                )
            inner = resolve_type(type_, names)
            if not isinstance(inner, types.ProcessType):
                raise names.report(
                    "E0206",
                    f"a set cannot contain `{inner}`",
                    span,
                    "expected a process type after `set of`",
                    "sets can contain only processes",
                )
            return types.SetType(inner)
        case syntax.ListOf(_, _, _, span):
            raise _report_compound_type(span, "a list", names)
        case syntax.TableOf(span=span):
            raise _report_compound_type(span, "a map with integer keys", names)
        case syntax.MapFrom(key, value, span):
            kind = names.resolve_kind(key)
            inner = resolve_type(value, names)
            if isinstance(inner, types.MapType):
                raise names.report(
                    "E0206", "maps cannot be nested", span, "expected a scalar, an option or a set as the value type"
                )
            return types.MapType(types.ProcessType(kind), inner)
        case _:
            assert_never(tree)


def _report_compound_type(span: Span, what: str, names: Names, help: str = "") -> AlreadyReportedError:
    label = "expected a simple type"
    return names.report("E0206", f"a compound type is not allowed here: {what}", span, label, help)


def declare_enumeration(name: str, values: tuple[syntax.Word, ...], span: Span, names: Names) -> types.EnumType:
    """Declare the values of an enumeration and return its type. Identical inline enumerations are the same type."""
    enum_type = types.EnumType(tuple(word.text for word in values), name)
    for position, word in enumerate(values):
        if word.text in enum_type.values[:position]:
            raise names.report("E0207", f"`{word}` is listed twice", word.span, "remove this duplicate")
        existing = names.values.get(word.text)
        if existing is not None and existing != enum_type:
            raise names.report(
                "E0207",
                f"`{word}` is already a value of another enumeration, `{existing}`",
                word.span,
                "used twice",
                "enumeration values are global; rename one of them, or declare one shared enumeration with `type`",
            )
        reject_reserved_name(word, names)
        names.values[word.text] = enum_type
    return enum_type


def reject_reserved_name(word: syntax.Word, names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` if `word` is a reserved or built-in name."""
    if word.text in RESERVED or word.text in BUILT_IN:
        raise names.report("E0208", f"`{word}` is a reserved name", word.span, "choose another name")


def to_milliseconds(duration: syntax.Duration, names: Names) -> int:
    factors = {"ms": 1, "s": 1000, "min": 60_000}
    if duration.unit.text not in factors:
        raise names.report(
            "E0210", f"unknown time unit `{duration.unit}`", duration.unit.span, "expected `ms`, `s` or `min`"
        )
    return duration.amount * factors[duration.unit.text]


def evaluate_initializer(tree: syntax.Expression, type_: types.Type, names: Names) -> types.Value:
    """Evaluate a variable's initializer, which must be a literal. For a map, return the value of each entry."""
    if isinstance(type_, types.MapType):
        return evaluate_initializer(tree, type_.value, names)
    match tree, type_:
        case syntax.Boolean(value, _), types.BoolType():
            return value
        case syntax.Number(value, _), types.NatType():
            return value
        case ((syntax.Number() | syntax.Unary("-", syntax.Number(), _)), types.IntType(low, high)):
            value = tree.value if isinstance(tree, syntax.Number) else -_get_number_value(tree.operand)
            if low <= value <= high:
                return value
            raise names.report("E0302", f"{value} is not in {low}..{high}", tree.span, f"expected `{type_}`")
        case syntax.NameOf(word, _), types.EnumType(values) if word.text in values:
            return word.text
        case syntax.NoneLiteral(), types.OptionType():
            return None
        case _, types.OptionType(inner) if not isinstance(inner, types.ProcessType):
            return evaluate_initializer(tree, inner, names)
        case syntax.SetLiteral((), _), types.SetType():
            return frozenset()
    help, replacement = "", None
    if isinstance(type_, types.ProcessType):
        help = f"a variable that holds a process must start as `none`; declare it as `{type_}?`"
    if isinstance(type_, types.EnumType) and isinstance(tree, syntax.NameOf):
        replacement = find_similar_name(tree.word.text, type_.values)
        help = suggest_name(tree.word.text, type_.values) or "its values are " + ", ".join(
            f"`{v}`" for v in type_.values
        )
    if isinstance(type_, types.SetType):
        help = "a set starts empty: `{}`"
    if isinstance(tree, syntax.NameOf):
        keyword = NAMES.get(tree.word.text)
        if (keyword == "none" and isinstance(type_, types.OptionType)) or (
            keyword in ("true", "false") and isinstance(type_, types.BoolType)
        ):
            help, replacement = f"write `{keyword}`", keyword
    raise names.report(
        "E0301",
        f"invalid initial value for type `{type_}`",
        tree.span,
        f"expected a literal of type `{type_}`",
        help,
        replacement,
    )


def _get_number_value(tree: syntax.Expression) -> int:
    assert isinstance(tree, syntax.Number)
    return tree.value


@immutable
class Context:
    """The scope of an expression: the variables and locals that it can see, and the constructs that it can use.

    Attributes:
        kind: The process type of `self`, if there is one.
        others: Whether it can read the variables of other processes.
        steps: Whether it can use `next(...)`.
        observes: Whether it can use `up`, `armed`, `elapsed` and `paused`.
        network: Whether it can quantify over in-flight messages and past leaders.
    """

    kind: str | None
    locals: dict[str, Local | None]
    """The locals by name. A name whose declaration is invalid maps to None."""
    others: bool = False
    steps: bool = False
    observes: bool = False
    network: bool = False
    shapes: dict[str, CompoundType] = field(default_factory=dict)
    """The locals of compound type. Their parts are in `locals`."""

    narrowed: frozenset[Expression] = frozenset()
    """The options that are known not to be `none` in this scope."""

    def narrow(self, options: frozenset[Expression]) -> Context:
        return replace(self, narrowed=self.narrowed | options) if options else self

    def after_step(self) -> Context:
        """Return the scope inside `next(...)`, where nothing is known about the options."""
        return replace(self, steps=False, narrowed=frozenset())

    def with_parts(self, whole: syntax.Word, shape: CompoundType, parts: Iterable[Local]) -> Context:
        """Return a scope in which `whole` is a compound local, with one of `parts` for each field."""
        keys = (refer_to_part(whole, name).text for name, _ in shape.fields)
        locals = {**self.locals, **dict(zip(keys, parts, strict=True))}
        return replace(self, locals=locals, shapes={**self.shapes, whole.text: shape})

    def with_local(self, local: Local) -> Context:
        return replace(self, locals={**self.locals, local.name: local})

    def without(self, name: str) -> Context:
        """Return a scope in which `name` is marked as invalid, so that its uses cause no further errors."""
        return replace(self, locals={**self.locals, name: None})


def bind(word: syntax.Word, type_: types.Type, context: Context, names: Names) -> Local:
    """Create a local after checking its name.

    A local can shadow an enumeration value, since a sender is often called `candidate`, but not another local, a
    variable or a process type.
    """
    reject_reserved_name(word, names)
    reject_shadowing(word, context, names)
    return names.create_local(word, type_)


def reject_shadowing(word: syntax.Word, context: Context, names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` if `word` would shadow a local, a variable or a process type."""
    shadowed = None
    if word.text in context.locals or word.text in context.shapes:
        shadowed = "another local name"
    elif context.kind is not None and word.text in names.declared_variables[context.kind]:
        shadowed = f"a variable of `{context.kind}`"
    elif word.text in names.ordered:
        shadowed = "a process type"
    if shadowed:
        raise names.report("E0211", f"`{word}` would shadow {shadowed}", word.span, "choose another name")
