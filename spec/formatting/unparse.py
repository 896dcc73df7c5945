"""Convert syntax trees into documents for `spec.formatting.pretty` to lay out.

A document has the same tokens in the same order as the source, because the formatter counts tokens to position
comments. Breaks appear only where `spec.parsing.layout` and the grammar allow a line to continue.
"""

from collections.abc import Iterable
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.formatting.pretty import Break, Document, Group, Indent, enclose, join_documents
from oneleader.spec.protocol import Connective, Notation, Operator, SetOperator
from oneleader.spec.syntax import Expression, TypeExpression, Word

INFIX = {operator.value for operator in Operator if operator.notation is not Notation.CALL}
CHAINED = INFIX | {operator.value for operator in (*Connective, *SetOperator)}
LEADING = {connective.value for connective in Connective}
"""Operators that start the continuation line. All others stay at the end of the broken line."""


def unparse_expression(tree: Expression) -> Document:
    match tree:
        case syntax.NameOf(word, _):
            return word.text
        case syntax.Number(value, _):
            return str(value)
        case syntax.Boolean(value, _):
            return "true" if value else "false"
        case syntax.NoneLiteral():
            return "none"
        case syntax.SelfLiteral():
            return "self"
        case syntax.Group(inner, _):
            return enclose("(", unparse_expression(inner), ")")
        case syntax.CallOf(function, arguments, _):
            return call(function, arguments)
        case syntax.FieldOf(owner, name, arguments, _):
            return (unparse_expression(owner), ".", name.text if arguments is None else call(name, arguments))
        case syntax.IndexOf(owner, key, _):
            return (unparse_expression(owner), enclose("[", unparse_expression(key), "]"))
        case syntax.Unary(operator, operand, _):
            return (operator, " " if operator == "not" else "", unparse_expression(operand))
        case syntax.Binary(operator, _, _, _) if operator in CHAINED:
            return _format_chain(tree)
        case syntax.Binary(operator, left, right, _):
            return Group((unparse_expression(left), f" {operator}", Indent((Break(), unparse_expression(right)))))
        case syntax.SetLiteral(elements, _):
            return enclose("{", _format_list(elements), "}") if elements else "{}"
        case syntax.TupleLiteral(elements, _):
            return enclose("(", _format_list(elements), ")")
        case syntax.SetFilter(variable, domain, condition, _):
            drawn = (f"{variable} in ", unparse_expression(domain))
            return enclose("{", (drawn, Break(), "if ", _format_hanging(condition)), "}")
        case syntax.QuantifiedOver(quantifier, variables, domain, body, _):
            names = ", ".join(word.text for word in variables)
            return Group(
                (
                    f"{quantifier} {names} in ",
                    unparse_expression(domain),
                    ":",
                    Indent((Break(), unparse_expression(body))),
                )
            )
        case syntax.MessagesOver(quantifier, message, given, sender, receiver, later, body, _):
            ahead: Document = (f" {later[0]} {later[1]}", unparse_parameters(later[2])) if later is not None else ""
            over = (f"{quantifier} {message}", unparse_parameters(given), f" from {sender} to {receiver}", ahead)
            return Group((*over, ":", Indent((Break(), unparse_expression(body)))))
        case syntax.LeadersOver(quantifier, process, token, body, _):
            return Group((f"{quantifier} {process} led with {token}:", Indent((Break(), unparse_expression(body)))))
        case syntax.IfThenElse():
            return _format_conditional(tree)
        case _:
            assert_never(tree)


def _format_conditional(tree: syntax.IfThenElse) -> Document:
    """Format a chain of conditionals, with one `if` or `else` per line if it does not fit on one."""
    parts: list[Document] = []
    rest: Expression = tree
    while isinstance(rest, syntax.IfThenElse):
        yes = Group((unparse_expression(rest.condition), Indent((Break(), "then ", unparse_expression(rest.yes)))))
        parts += [Break(), "else if ", yes] if parts else ["if ", yes]
        rest = rest.no
    return Group((*parts, Break(), "else ", unparse_expression(rest)))


def _format_chain(tree: syntax.Binary) -> Document:
    """Format a chain like `a and b and c`, breaking at all of its operators or at none."""
    first, rest = _split_chain(tree)
    parts: list[Document] = [_format_operand(first)]
    for operator, operand in rest:
        if operator in LEADING:
            parts += [Break(), f"{operator} ", _format_operand(operand)]
        else:
            parts += [f" {operator}", Break(), _format_operand(operand)]
    return Group(tuple(parts))


def _split_chain(tree: syntax.Binary) -> tuple[Expression, list[tuple[str, Expression]]]:
    family = {"+", "-", "&"} if tree.operator in ("+", "-", "&") else {tree.operator}
    rest: list[tuple[str, Expression]] = []
    if tree.operator == "implies":
        first, step = tree.left, tree.right
        operator = tree.operator
        while isinstance(step, syntax.Binary) and step.operator in family:
            rest.append((operator, step.left))
            operator, step = step.operator, step.right
        return first, [*rest, (operator, step)]
    step = tree
    while isinstance(step, syntax.Binary) and step.operator in family:
        rest.append((step.operator, step.right))
        step = step.left
    return step, rest[::-1]


def _format_operand(tree: Expression) -> Document:
    """Format an operand, indenting its own line breaks further than those of the enclosing chain."""
    inner = unparse_expression(tree)
    return Indent(inner) if isinstance(tree, syntax.Binary) else inner


def _format_hanging(tree: Expression, levels: int = 1) -> Document:
    """Format an expression that starts in the middle of a line, with a hanging indent of `levels`.

    Bracketed expressions get no extra indent, because the closing bracket shows where they end.
    """
    document = unparse_expression(tree)
    if not isinstance(tree, syntax.SetLiteral | syntax.SetFilter | syntax.CallOf | syntax.Group):
        for _ in range(levels):
            document = Indent(document)
    return document


def call(function: Word, arguments: tuple[Expression, ...]) -> Document:
    if not arguments:
        return f"{function}()"
    if len(arguments) == 1 and isinstance(arguments[0], syntax.SetLiteral | syntax.SetFilter | syntax.CallOf):
        return (f"{function}(", unparse_expression(arguments[0]), ")")
    return enclose(f"{function}(", _format_list(arguments), ")")


def _format_list(trees: Iterable[Expression]) -> Document:
    return join_documents((unparse_expression(tree) for tree in trees), (",", Break()))


def unparse_type(tree: TypeExpression) -> Document:
    match tree:
        case syntax.NamedType(word, _):
            return word.text
        case syntax.RangeType(low, high, _):
            return f"int {low}..{high}"
        case syntax.OptionOf(type_, _):
            return (unparse_type(type_), "?")
        case syntax.SetOfType(type_, _):
            return ("set of ", unparse_type(type_))
        case syntax.ListOf(low, high, type_, _):
            return (f"list {low}..{high} of ", unparse_type(type_))
        case syntax.MapFrom(key, value, _):
            return (f"map from {key} to ", unparse_type(value))
        case syntax.TableOf(low, high, value, _):
            return (f"map from {low}..{high} to ", unparse_type(value))
        case syntax.Enumeration(values, _):
            return _format_enumeration(values)
        case _:
            assert_never(tree)


def _format_enumeration(values: tuple[Word, ...]) -> Document:
    return Group(join_documents((value.text for value in values), (" |", Break())))


def unparse_parameters(trees: tuple[Word, ...] | tuple[syntax.Parameter, ...]) -> Document:
    """Format a parenthesized parameter list, with types if it has them."""
    if not trees:
        return "()"
    listed = (tree.text if isinstance(tree, Word) else _format_parameter(tree) for tree in trees)
    return enclose("(", join_documents(listed, (",", Break())), ")")


def _format_parameter(tree: syntax.Parameter) -> Document:
    return (f"{tree.name}: ", unparse_type(tree.type))


def unparse_statement(tree: syntax.Statement) -> Document:
    """Format a simple statement or a loop header. An `if` raises `ValueError`; use `arm` for its branches."""
    match tree:
        case syntax.AssignStatement(target, key, value, _):
            entry = enclose("[", unparse_expression(key), "]") if key is not None else ""
            return (target.text, entry, " := ", _format_hanging(value))
        case syntax.SendStatement(message, arguments, receiver, _):
            return ("send ", call(message, arguments), " to ", _format_hanging(receiver))
        case syntax.BroadcastStatement(message, arguments, _):
            return ("broadcast ", call(message, arguments))
        case syntax.TimerStatement(verb, timer, _):
            if tree.key is not None:
                return (
                    f"{verb} {timer}[",
                    unparse_expression(tree.key),
                    "]",
                    f" since {tree.since}" if tree.since else "",
                )
            return f"{verb} {timer}" + (f" since {tree.since}" if tree.since is not None else "")
        case syntax.LetStatement(name, value, _):
            return (f"let {name} = ", _format_hanging(value))
        case syntax.ForStatement(variable, domain, _, _):
            return (f"for {variable} in ", _format_hanging(domain, 2), ":")
        case syntax.WhileStatement(condition, _, _):
            return ("while ", _format_hanging(condition, 2), ":")
        case syntax.CallStatement(procedure, arguments, _):
            return call(procedure, arguments)
        case syntax.PassStatement():
            return "pass"
        case syntax.AssertStatement(condition, _):
            return ("assert ", _format_hanging(condition))
        case syntax.UnreachableStatement():
            return "unreachable"
        case syntax.ChooseStatement(name, domain, _):
            return (f"choose {name} in ", _format_hanging(domain))
        case syntax.WaitStatement():
            return "wait"
        case syntax.IfStatement():
            pass
        case _:
            assert_never(tree)
    raise ValueError(f"{tree} has no line of its own")


def arm(tree: syntax.ConditionalArm, first: bool) -> Document:
    if tree.condition is None:
        return "else:"
    return ("if " if first else "elif ", _format_hanging(tree.condition, 2), ":")


def unparse_member(tree: syntax.Member) -> Document:
    match tree:
        case syntax.VariableMember(name, durable, type_, initial, _, output):
            word = ("durable " if durable else "") + ("output " if output else "")
            return (f"{word}{name}: ", Indent(unparse_type(type_)), " = ", _format_hanging(initial))
        case syntax.GivenMember(name, distinct, type_, _):
            return (f"given {name}: " + ("distinct " if distinct else ""), Indent(unparse_type(type_)))
        case syntax.TimerMember(name, low, high, _):
            index = "" if tree.index is None else f"map from {tree.index} to "
            return f"timer {name}: {index}{_format_duration(low)}" + (f" .. {_format_duration(high)}" if high else "")
        case _:
            assert_never(tree)


def _format_duration(tree: syntax.Duration) -> str:
    return f"{tree.amount} {tree.unit}"


def unparse_header(tree: syntax.Item, described: bool) -> Document:
    """Format the header of a declaration, or the whole declaration if it has no block.

    `described` specifies whether a property has a description, since the tree does not distinguish an empty one from
    none.
    """
    match tree:
        case syntax.ProtocolItem(name, _):
            return f"protocol {name}"
        case syntax.DescriptionItem(text, _):
            return f'"{text}"'
        case syntax.TypeItem(name, values, _):
            return (f"type {name} = ", Indent(_format_enumeration(values)))
        case syntax.RecordItem(name, fields, _):
            return (f"type {name} = ", Indent(unparse_parameters(fields)))
        case syntax.ProcessItem(name, ordered, members, _):
            return f"process {name}" + (" ordered" if ordered else "") + (":" if members else "")
        case syntax.MessageItem(name, fields, sender, receiver, _):
            endpoints = (f" from {sender}" if sender else "") + (f" to {receiver}" if receiver else "")
            return (f"message {name}", unparse_parameters(fields), endpoints)
        case syntax.HandlerItem():
            return _format_handler(tree)
        case syntax.ProcedureItem(name, fields, kind, _, _):
            return (f"procedure {name}", unparse_parameters(fields), _format_at(kind), ":")
        case syntax.DefinitionItem(name, fields, kind, body, _):
            return Group(
                (
                    f"define {name}",
                    unparse_parameters(fields),
                    _format_at(kind),
                    ":",
                    Indent((Break(), unparse_expression(body))),
                )
            )
        case syntax.LeaderItem():
            return _format_leader(tree)
        case syntax.WritesItem(kind, variable, _):
            return f"writes{_format_at(kind)} with token {variable}"
        case syntax.RefinesItem(core, seen, _):
            mappings = (
                (",", Break(), f"{entry.variable}{_format_at(entry.kind)} = ", _format_hanging(entry.value))
                for entry in seen
            )
            return Group((f"refines {core}", Indent(tuple(mappings))))
        case syntax.AssumeItem(name, text, body, _):
            description = f' "{text}"' if described else ""
            return Group((f"assume {name}{description}:", Indent((Break(), unparse_expression(body)))))
        case syntax.PropertyItem(keyword, name, text, kind, body, then, _, quorum, without, within, inputs):
            description = f' "{text}"' if described else ""
            formula = unparse_expression(body)
            if then is not None:
                formula = Group((formula, " ~>", Break(), unparse_expression(then)))
            return Group(
                (
                    f"{keyword} {name}{description}",
                    _format_at(kind),
                    _format_quorum(quorum),
                    f" within {_format_duration(within)}" if within is not None else "",
                    _format_without(without, inputs),
                    ":",
                    Indent((Break(), formula)),
                )
            )
        case syntax.NetworkItem(words, _):
            return ("network: ", Group(Indent(join_documents((word.text for word in words), (",", Break())))))
        case syntax.FaultsItem(faults, _):
            parts = join_documents((_format_fault(part) for part in faults), (",", Break())) if faults else "none"
            return ("faults: ", Group(Indent(parts)))
        case syntax.FairnessItem(assumptions, _):
            phrases = (" ".join(word.text for word in part.words) for part in assumptions)
            listed = join_documents(phrases, (",", Break())) if assumptions else "none"
            return ("fairness: ", Group(Indent(listed)))
        case syntax.CheckItem(name, rows, block, _):
            return f"check {name}:" if block else (f"check {name}: ", Indent(unparse_row(rows[0])))
        case syntax.TimedItem(parts, _):
            if not parts:
                return "timed"
            return (
                "timed: ",
                Group(Indent(join_documents((_format_clock_setting(part) for part in parts), (",", Break())))),
            )
        case _:
            assert_never(tree)


def _format_without(faults: tuple[Word, ...], inputs: tuple[Word, ...]) -> str:
    excluded = [*map(str, faults), *(f"input {name}" for name in inputs)]
    return f" without {', '.join(excluded)}" if excluded else ""


def _format_clock_setting(part: syntax.ClockPart) -> str:
    if isinstance(part.value, tuple):
        return f"{part.word} {part.value[0]} in {part.value[1]}"
    high = f" .. {_format_duration(part.high)}" if part.high is not None else ""
    return f"{part.word} {part.value if isinstance(part.value, Word) else _format_duration(part.value)}{high}"


def _format_quorum(quorum: syntax.QuorumPart | None) -> str:
    if quorum is None:
        return ""
    if quorum.one:
        return f" with one {quorum.kind}"
    return " with a quorum" + (f" of {quorum.kind}" if quorum.kind else "")


def _format_at(kind: Word | None) -> str:
    return f" at {kind}" if kind else ""


def _format_handler(tree: syntax.HandlerItem) -> Document:
    parameter_list = unparse_parameters(tree.parameters)
    begin: Document
    match tree.event:
        case "start":
            begin = "on start"
        case "timeout":
            begin = f"on timeout {tree.name}" + (f"[{tree.sender}]" if tree.sender else "")
        case "message":
            begin = (f"on {tree.name}", parameter_list, f" from {tree.sender}")
        case "action":
            begin = f"action {tree.name}"
        case _:
            begin = (f"input {tree.name}", parameter_list)
    guard: Document = (" if ", _format_hanging(tree.guard, 2)) if tree.guard is not None else ""
    return (begin, _format_at(tree.kind), guard, ":")


def _format_leader(tree: syntax.LeaderItem) -> Document:
    clauses: list[Document] = []
    if tree.until is not None:
        clauses += [",", Break(), f"until {tree.until}"]
    if tree.elected_by is not None:
        clauses += [",", Break(), "elected by ", unparse_expression(tree.elected_by)]
    if tree.confirmed_by is not None:
        message, timer = tree.confirmed_by
        clauses += [",", Break(), f"confirmed by {message} from a quorum within {timer}"]
    if tree.may_overlap:
        clauses += [",", Break(), "may overlap"]
    token = (Break(), "with token ", unparse_expression(tree.token))
    first = Group((f"leader{_format_at(tree.kind)} if ", _format_hanging(tree.condition), Indent(token)))
    return Group((first, Indent(tuple(clauses))))


def _format_fault(tree: syntax.FaultPart) -> Document:
    words = " ".join(word.text for word in tree.words) + (f" of {tree.kind}" if tree.kind is not None else "")
    return words if tree.up_to is None else f"{words} up to {tree.up_to}"


def unparse_row(tree: syntax.CheckRow) -> Document:
    parts: list[Document] = []
    for part in tree.parts:
        match part:
            case syntax.SizePart(counts, kind, _):
                listed = ", ".join(str(count) for count in counts)
                parts.append(f"{listed} {kind}" if kind else listed)
            case syntax.BoundPart(kind, variable, limit, _):
                parts.append(f"{kind}.{variable} <= {limit}" if kind else f"{variable} <= {limit}")
            case syntax.ExcludedFaultPart(fault, _):
                parts.append(f"without {fault}")
            case _:
                assert_never(part)
    return Group(join_documents(parts, (",", Break())))
