"""Derive the condition under which an expression has no runtime error.

An expression can fail by passing a number outside its declared range to a definition, by appending to a full list, or
by asking for a negative number of entries. The expressions of a `Protocol` never fail, so the type checker puts their
*requirement* in front of them: as an assertion in a handler, and as a condition in a property.

A requirement follows the order of evaluation in the text, because flattening evaluates only the parts of a record or a
list that are needed. Only `and`, `or`, `implies` and `if` skip an operand.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import islice
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.compound import flatten_parameters
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.ranges import is_within, list_range_tests, widen_to_fit
from oneleader.spec.parsing.early_limits import MAX_NODES, report_too_large
from oneleader.spec.traversal import substitute_locals, substitute_self, transform_tree, walk_expression, walk_nodes
from oneleader.spec.typechecking.declarations import bind_parameters, resolve_shapes
from oneleader.spec.typechecking.definitions import find_definition
from oneleader.spec.typechecking.expressions import (
    check_any_quantifier,
    check_condition,
    check_expression,
    check_value,
    check_values,
    process_of,
)
from oneleader.spec.typechecking.flatten import APPEND, FIRST, extract_part, infer_shape
from oneleader.spec.typechecking.names import AlreadyReportedError, Context, Names
from oneleader.spec.typechecking.narrowing import bind_unwrapped_options, find_narrowed_options, isolate_unwraps
from oneleader.spec.typechecking.type_rules import sum_type
from oneleader.spec.types import BOOL, NAT, OptionType, ProcessType, SetType, Type

TRUE = ir.Constant(True, BOOL)


@immutable
class Requirement:
    """A condition that excludes some runtime errors, and a description of each. It is falsy if there are none."""

    condition: ir.Expression = TRUE
    errors: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.errors)

    def __and__(self, other: Requirement) -> Requirement:
        if not (self and other) or self == other:
            return self or other
        errors = tuple(dict.fromkeys((*self.errors, *other.errors)))
        return Requirement(ir.Logical(ir.Connective.AND, self.condition, other.condition, self.condition.span), errors)

    def map(self, change: Callable[[ir.Expression], ir.Expression]) -> Requirement:
        """Return the requirement with another condition, unless it requires nothing."""
        return replace(self, condition=change(self.condition)) if self else self

    def when(self, premise: ir.Expression) -> Requirement:
        """Return the requirement of code that is evaluated only if `premise` is true."""
        return self.map(lambda condition: ir.Logical(ir.Connective.IMPLIES, premise, condition, condition.span))

    def conjoin(self, claim: ir.Expression) -> ir.Expression:
        """Return a condition that is true if `claim` can be evaluated and is true."""
        return ir.Logical(ir.Connective.AND, self.condition, claim, claim.span) if self else claim

    def to_assertions(self) -> tuple[ir.Assert, ...]:
        return (ir.Assert(self.condition, self.condition.span, ", or ".join(self.errors)),) if self else ()


NOTHING = Requirement()


def derive_requirement(
    tree: syntax.Expression, context: Context, names: Names, *, is_stored: bool = False
) -> Requirement:
    """Return the requirement of a valid expression.

    Args:
        tree: The expression.
        context: Its scope.
        names: The symbol table.
        is_stored: Whether the value is assigned, sent or passed, which checks the range of each of its parts anyway.

    Raises:
        AlreadyReportedError: An operand that flattening has dropped is invalid, or a range cannot be tested.
    """
    if not any(_may_fail(node, names) for node in walk_nodes(tree)):
        return NOTHING
    identities, definitions = names.identities, len(names.definitions)
    with isolate_unwraps(names):
        requirement = _derive(tree, context, names, is_stored)
        requirement = requirement.map(lambda condition: bind_unwrapped_options(condition, 0, context.narrowed, names))
    if not requirement and len(names.definitions) == definitions:
        names.identities = identities  # The stored obligations of a certificate contain the identities of locals.
    return requirement


def derive_for_all(
    trees: Iterable[syntax.Expression], context: Context, names: Names, *, is_stored: bool = False
) -> Requirement:
    """Return the requirement of expressions that are all evaluated."""
    requirement = NOTHING
    for tree in trees:
        requirement &= derive_requirement(tree, context, names, is_stored=is_stored)
    return requirement


def derive_for_send(
    tree: syntax.SendStatement | syntax.BroadcastStatement, sent: ir.Send | ir.Broadcast, context: Context, names: Names
) -> Requirement:
    """Return the requirement of a `send` or a `broadcast`, whose arguments are evaluated only if it has a receiver."""
    arguments = derive_for_all(tree.arguments, context, names, is_stored=True)
    if isinstance(tree, syntax.SendStatement) and isinstance(sent, ir.Send):
        if isinstance(sent.receiver.type, OptionType):
            none = ir.Constant(None, sent.receiver.type)
            arguments = arguments.when(ir.Compare(ir.Comparison.DIFFERENT, sent.receiver, none, sent.span))
        return derive_requirement(tree.receiver, context, names) & arguments
    kind = ProcessType(names.messages[sent.message].receiver)
    if not arguments or kind.kind != context.kind:
        return arguments
    peer = names.create_local(syntax.Word("peer", sent.span), kind)
    is_other = ir.Compare(ir.Comparison.DIFFERENT, peer, ir.Self(kind), sent.span)
    return arguments.when(ir.Quantification(ir.Quantifier.EXISTS, peer, ir.Everyone(SetType(kind)), is_other))


def restrict_to_defined(definition: ir.Definition, names: Names) -> ir.Definition:
    """Return a condition that is false where it has a runtime error, for uses that have no call in the text."""
    parameters, requirement = _derive_for_declaration(definition.name, names)
    own = dict(zip(parameters, definition.parameters, strict=True))
    body = requirement.map(lambda condition: substitute_locals(condition, own)).conjoin(definition.body)
    return replace(definition, body=body)


def _may_fail(node: object, names: Names) -> bool:
    if isinstance(node, syntax.CallOf):
        return node.function.text in (APPEND, FIRST) or find_definition(node.function, names) is not None
    return isinstance(node, syntax.FieldOf) and node.arguments is not None


def _derive(tree: syntax.Expression, context: Context, names: Names, is_stored: bool) -> Requirement:
    def require(*operands: syntax.Expression) -> Requirement:
        return derive_for_all(operands, context, names)

    def require_if(test: syntax.Expression, holds: bool, operand: syntax.Expression) -> Requirement:
        condition = check_condition(test, context, names)
        inner = context.narrow(find_narrowed_options(condition, holds))
        requirement = derive_requirement(operand, inner, names, is_stored=is_stored)
        return requirement.when(condition if holds else ir.Not(condition, condition.span))

    match tree:
        case syntax.NameOf() | syntax.Number() | syntax.Boolean() | syntax.NoneLiteral() | syntax.SelfLiteral():
            return NOTHING
        case syntax.Group(inner):
            return derive_requirement(inner, context, names, is_stored=is_stored)
        case syntax.Unary(_, operand):
            return require(operand)
        case syntax.Binary(operator, left, right):
            if operator in ("and", "or", "implies"):
                return require(left) & require_if(left, operator != "or", right)
            return require(left, right)
        case syntax.IfThenElse(condition, yes, no):
            return require(condition) & require_if(condition, True, yes) & require_if(condition, False, no)
        case syntax.SetLiteral(elements) | syntax.TupleLiteral(elements):
            return require(*elements)
        case syntax.IndexOf(container, key):
            return require(container, key)
        case syntax.SetFilter(variable, domain, condition, span):
            return _derive(syntax.QuantifiedOver("forall", (variable,), domain, condition, span), context, names, False)
        case syntax.QuantifiedOver():
            return require(tree.domain) & _derive_for_body(tree, context, names)
        case syntax.MessagesOver() | syntax.LeadersOver():
            return _derive_for_body(tree, context, names)
        case syntax.FieldOf(owner, name, arguments):
            return require(owner) & (NOTHING if arguments is None else _derive_for_call(tree, name, context, names))
        case syntax.CallOf(function):
            return _derive_for_call(tree, function, context, names, is_stored)
        case _:
            assert_never(tree)


def _derive_for_body(
    tree: syntax.QuantifiedOver | syntax.MessagesOver | syntax.LeadersOver, context: Context, names: Names
) -> Requirement:
    """Require the body for every element, because the elements of a set have no order in which to stop early."""
    body = NOTHING

    def derive_body(written: syntax.Expression, inner: Context, _: Names) -> ir.Expression:
        nonlocal body
        body = derive_requirement(written, inner, names)
        return body.condition

    for_all = check_any_quantifier(replace(tree, quantifier="forall"), context, names, derive_body)
    return body.map(lambda _: for_all)


def _derive_for_call(
    tree: syntax.CallOf | syntax.FieldOf, function: syntax.Word, context: Context, names: Names, is_stored: bool = False
) -> Requirement:
    arguments = tree.arguments or ()
    if (definition := find_definition(function, names)) is not None:
        owner = tree.object if isinstance(tree, syntax.FieldOf) else None
        passed = derive_for_all(arguments, context, names)
        return passed & _derive_for_definition(str(definition), owner, arguments, context, names)
    if function.text == "next":
        later = derive_for_all(arguments, context.after_step(), names)
        return later.map(lambda condition: ir.Next(condition, BOOL, tree.span))
    requirement = derive_for_all(arguments, context, names)
    shape = infer_shape(tree, context, names) if function.text in (APPEND, FIRST) else None
    if shape is None or shape.element is None:
        return requirement
    text, operand = names.text(tree.span), check_value(arguments[1], shape.element, context, names)
    if is_stored:
        return requirement
    if function.text == FIRST:
        return requirement & _require_range(operand, NAT, f"`{text}` asks for a negative number of entries", names)
    size = check_expression(extract_part(arguments[0], 0, context, names), context, names)
    has_room = ir.Compare(ir.Comparison.LESS, size, ir.Constant(len(shape.fields) - 1, NAT), tree.span)
    requirement &= Requirement(has_room, (f"`{text}` appends to a full list",))
    error = f"`{text}` appends a number outside the range of {shape.element}"
    return requirement & _require_range(operand, shape.element, error, names)


def _derive_for_definition(
    name: str, owner: syntax.Expression | None, arguments: tuple[syntax.Expression, ...], context: Context, names: Names
) -> Requirement:
    """Require that the arguments are within their ranges, and that the body has no runtime error for them."""
    parameters, body = _derive_for_declaration(name, names)
    shapes = resolve_shapes(names.definition_items[name].parameters, names)
    values = check_values(arguments, shapes, context, names)
    declared = zip((parameter.name.text for parameter in names.definition_items[name].parameters), shapes, strict=True)
    requirement = NOTHING
    for value, (parameter, type_) in zip(values, flatten_parameters(declared), strict=True):
        requirement &= _require_range(value, type_, f"{name}'s {parameter} is outside the range of {type_}", names)
    if body and owner is not None:
        process = process_of(owner, context, names)
        body = body.map(lambda condition: substitute_self(condition, process))
    passed = dict(zip(parameters, values, strict=True))
    return requirement & body.map(lambda condition: transform_tree(substitute_locals(condition, passed), _retype))


def _retype(node: object) -> object:
    """Widen the type of a number in which an argument, which may be out of range, has replaced a parameter."""
    if isinstance(node, ir.Arithmetic):
        return replace(node, type=sum_type(node.operator, node.left, node.right))
    return replace(node, type=widen_to_fit(node.type, node.yes, node.no)) if isinstance(node, ir.Conditional) else node


def _derive_for_declaration(name: str, names: Names) -> tuple[tuple[ir.Local, ...], Requirement]:
    """Return the parameters of a definition, and the requirement of its body in terms of them."""
    if name not in names.requirements:
        item = names.definition_items[name]
        kind = names.resolve_kind(item.kind) if item.kind else names.sole_kind()
        scope = Context(kind, {}, others=True, observes=True)
        identities = names.identities
        parameters, scope = bind_parameters(item.parameters, scope, names)
        names.requirements[name] = parameters, TRUE, ()  # Recursion has its own diagnostic.
        body = derive_requirement(item.body, scope, names)
        if next(islice(walk_expression(body.condition), MAX_NODES, None), None) is not None:
            names.problems.append(report_too_large(item.name.span))
            raise AlreadyReportedError()
        names.requirements[name] = parameters, body.condition, body.errors
        if not body and names.identities == identities + len(parameters):
            names.identities = identities
    parameters, condition, errors = names.requirements[name]
    return parameters, Requirement(condition, errors)


def _require_range(value: ir.Expression, type_: Type, error: str, names: Names) -> Requirement:
    if is_within(value, type_):
        return NOTHING
    if not isinstance(value.type, OptionType):
        requirement = NOTHING
        for test in list_range_tests(value, type_):
            requirement &= Requirement(test, (error,))
        return requirement
    if isinstance(value, ir.Conditional):
        yes, no = (_require_range(branch, type_, error, names) for branch in (value.yes, value.no))
        return yes.when(value.condition) & no.when(ir.Not(value.condition))
    hint = "an optional number cannot be compared with a limit; declare the parameter with a range that includes it"
    raise names.report("E0304", f"unexpected type `{value.type}`", value.span, f"expected `{type_}`", hint)
