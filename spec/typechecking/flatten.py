"""Desugar expressions over records and lists into expressions over their parts.

For example, `promised < (b, self)` becomes `promised_round < b or promised_round == b and promised_owner < self`. The
rewrite works on syntax, before type checking, so each part is checked as if it had been written out and a `Protocol`
never contains a record. See `compound.py` for the naming of parts.
"""

from oneleader.spec import syntax
from oneleader.spec.compound import CompoundType, refer_to_part
from oneleader.spec.source import Span
from oneleader.spec.syntax import Binary, CallOf, IfThenElse, NameOf, Number, Word
from oneleader.spec.typechecking.declarations import resolve_shape
from oneleader.spec.typechecking.names import Context, Names
from oneleader.spec.typechecking.narrowing import expect_process
from oneleader.spec.types import NUMBER, IntType, ProcessType

APPEND, FIRST, LAST = "append", "first", "last"
"""The built-in list functions. A spec's own definitions of these names take precedence."""
COMPARED = ("==", "!=", "<", "<=", ">", ">=")


def infer_shape(tree: syntax.Expression, context: Context, names: Names) -> CompoundType | None:
    """Return the compound type of an expression, or None for a simple value or a literal.

    May raise `AlreadyReportedError`.
    """
    match tree:
        case syntax.Group(inner, _):
            return infer_shape(inner, context, names)
        case syntax.NameOf(word, _):
            if word.text in context.locals:
                return None
            return context.shapes.get(word.text) or names.shapes.get(context.kind or "", {}).get(word.text)
        case syntax.FieldOf(owner, name, None, _):
            kinds = [kind for kind, shapes in names.shapes.items() if name.text in shapes]
            if not kinds or infer_shape(owner, context, names) is not None:
                return None
            return names.shapes[_resolve_owner_kind(owner, kinds, context, names)].get(name.text)
        case syntax.IndexOf(container, _, _):
            shape = infer_shape(container, context, names)
            return shape.entry if shape is not None else None
        case syntax.IfThenElse(_, yes, no, _):
            return infer_shape(yes, context, names) or infer_shape(no, context, names)
        case syntax.CallOf(function, arguments, _):
            if function.text in names.compound_definitions:
                return names.compound_definitions[function.text]
            if function.text == "next" and len(arguments) == 1:
                return infer_shape(arguments[0], context, names)
            if _is_list_builtin(function, names, APPEND, FIRST) and len(arguments) == 2:
                shape = infer_shape(arguments[0], context, names)
                return shape if shape is not None and shape.element is not None else None
            return None
        case syntax.FieldOf(_, name, _, _):
            return names.compound_definitions.get(name.text)
        case _:
            return None


def _resolve_owner_kind(owner: syntax.Expression, kinds: list[str], context: Context, names: Names) -> str:
    """Return the process type of `owner`. Type-checking it is unnecessary if the spec has only one process type."""
    if len(names.ordered) == 1:
        return kinds[0]
    owner_type = expect_process(names.check_expression(owner, context, names), owner.span, context, names).type
    assert isinstance(owner_type, ProcessType)
    return owner_type.kind


def _is_list_builtin(function: Word, names: Names, *known: str) -> bool:
    return function.text in known and function.text not in names.definition_items


# Parts ---------------------------------------------------------------------------------------------------------------


def extract_part(tree: syntax.Expression, position: int, context: Context, names: Names) -> syntax.Expression:
    """Return the syntax for part number `position` of a compound expression. Part 0 of a list is its size."""
    span = tree.span

    def name_of_part(word: Word) -> Word:
        shape = infer_shape(tree, context, names)
        assert shape is not None
        return refer_to_part(word, shape.fields[position][0])

    match tree:
        case syntax.Group(inner, _):
            return extract_part(inner, position, context, names)
        case NameOf(word, _):
            return NameOf(name_of_part(word), span)
        case syntax.FieldOf(owner, name, arguments, _):
            return syntax.FieldOf(owner, name_of_part(name), arguments, span)
        case syntax.IndexOf(container, key, _):
            return syntax.IndexOf(extract_part(container, position, context, names), key, span)
        case IfThenElse(condition, yes, no, _):
            # A position means the same part in both branches only if they have the same type.
            if (shape := infer_shape(tree, context, names) or _infer_tuple_shape(tree)) is not None:
                expect(tree, shape, context, names)
            return IfThenElse(
                condition, extract_part(yes, position, context, names), extract_part(no, position, context, names), span
            )
        case syntax.TupleLiteral(elements, _):
            return elements[position]
        case syntax.SetLiteral((), _):
            return Number(0, span)
        case CallOf(Word("next") as function, (inner,), _):
            return CallOf(function, (extract_part(inner, position, context, names),), span)
        case CallOf(function, (container, other), _) if _is_list_builtin(function, names, APPEND):
            size = extract_part(container, 0, context, names)
            if position == 0:
                return Binary("+", size, Number(1, span), span)
            is_next = Binary("==", size, Number(position - 1, span), span)
            return IfThenElse(is_next, other, extract_part(container, position, context, names), span)
        case CallOf(function, (container, other), _) if _is_list_builtin(function, names, FIRST):
            current = extract_part(container, position, context, names)
            if position == 0:
                return CallOf(Word("min", span), (current, other), span)
            return IfThenElse(Binary("<=", Number(position, span), other, span), current, Number(0, span), span)
        case CallOf(function, arguments, _):
            return CallOf(name_of_part(function), arguments, span)
        case _:
            raise TypeError(f"{tree} has no parts")


def flatten_expression(tree: syntax.Expression, context: Context, names: Names) -> syntax.Expression:
    """Rewrite a field access, lookup or comparison on compound values in terms of their parts.

    Other simple expressions are returned unchanged.

    Raises:
        AlreadyReportedError: The expression is invalid, or is itself compound where a single value is required.
    """
    match tree:
        case syntax.FieldOf(container, name, None, span) if (
            shape := infer_shape(container, context, names)
        ) is not None:
            known = [field for field, _ in shape.fields] if shape.element is None else []
            if name.text not in known:
                raise names.report_undeclared("E0201", "part", name, known, shape.text)
            return extract_part(container, known.index(name.text), context, names)
        case syntax.IndexOf(container, key, span) if (
            shape := infer_shape(container, context, names)
        ) and shape.element is not None:
            return _index_list(container, key, span, context, names)
        case syntax.IndexOf(container, key, _) if (
            shape := infer_shape(container, context, names)
        ) and shape.keys is not None:
            return _index_integer_map(container, key, shape.keys, context, names)
        case CallOf(function, (container,), span) if _is_list_builtin(function, names, "size", LAST):
            shape = infer_shape(container, context, names)
            if shape is None or shape.element is None:
                return tree
            size = extract_part(container, 0, context, names)
            return size if function.text == "size" else _index_list(container, size, span, context, names)
        case Binary(operator, _, _, _) if operator in COMPARED:
            return _flatten_comparison(tree, context, names)
        case Binary(("in" | "not in") as operator, element, syntax.SetLiteral(others, _), span) if others:
            if infer_shape(element, context, names) is None and _infer_tuple_shape(element) is None:
                return tree
            disjunction = _flatten_comparison(Binary("==", element, others[0], span), context, names)
            for other in others[1:]:
                disjunction = Binary("or", disjunction, Binary("==", element, other, span), span)
            return syntax.Unary("not", disjunction, span) if operator == "not in" else disjunction
        case syntax.TupleLiteral():
            raise names.report("E0317", "a tuple is not allowed here", tree.span, "expected a single value")
        case NameOf() | syntax.FieldOf() | CallOf() | syntax.IndexOf():
            compound = infer_shape(tree, context, names)
            if compound is None:
                return tree
            raise names.report(
                "E0317",
                f"a value of type `{compound}` is not allowed here",
                tree.span,
                "expected a single value",
                _suggest_selection(tree, compound, names),
            )
        case _:
            return tree


def _suggest_selection(tree: syntax.Expression, shape: CompoundType, names: Names) -> str:
    text = names.text(tree.span)
    if shape.keys is not None:
        return f"select an entry, as in `{text}[{shape.keys[0]}]`"
    if shape.element is not None:
        return f"select an entry with `{text}[1]` or `last({text})`, or get the length with `size({text})`"
    return "select a field: " + " or ".join(f"`{text}.{name}`" for name, _ in shape.fields)


def _index_list(
    container: syntax.Expression, key: syntax.Expression, span: Span, context: Context, names: Names
) -> syntax.Expression:
    """Return the syntax for a 1-based list lookup. A computed index that is out of range gives 0."""
    shape = infer_shape(container, context, names)
    assert shape is not None
    capacity = len(shape.fields) - 1
    if isinstance(key, Number):
        if not 1 <= key.value <= capacity:
            raise names.report("E0304", f"`{shape}` has no entry {key.value}", key.span, f"expected 1 to {capacity}")
        return extract_part(container, key.value, context, names)
    lookup: syntax.Expression = Number(0, span)
    for position in range(capacity, 0, -1):
        is_selected = Binary("==", key, Number(position, key.span), key.span)
        lookup = IfThenElse(is_selected, extract_part(container, position, context, names), lookup, span)
    return lookup


def _index_integer_map(
    container: syntax.Expression, key: syntax.Expression, keys: range, context: Context, names: Names
) -> syntax.Expression:
    """Return the syntax for a lookup in a map with integer keys."""
    if (position := find_literal_key(key, keys, context, names)) is not None:
        return extract_part(container, position, context, names)
    lookup = extract_part(container, len(keys) - 1, context, names)
    for position in range(len(keys) - 2, -1, -1):
        is_selected = Binary("==", key, Number(keys[position], key.span), key.span)
        lookup = IfThenElse(is_selected, extract_part(container, position, context, names), lookup, key.span)
    return lookup


def find_literal_key(key: syntax.Expression, keys: range, context: Context, names: Names) -> int | None:
    """Return the position of a literal key in `keys`, or None if the key is not a literal.

    Raises:
        AlreadyReportedError: The key may be out of range.
    """
    expected = f"expected {keys[0]} to {keys[-1]}"
    if isinstance(key, Number):
        if key.value not in keys:
            raise names.report("E0304", f"the map has no key {key.value}", key.span, expected)
        return keys.index(key.value)
    type_ = names.check_expression(key, context, names).type
    if not isinstance(type_, IntType) or type_.low not in keys or type_.high not in keys:
        hint = f"use a variable or parameter of type `int {keys[0]}..{keys[-1]}`"
        raise names.report("E0304", f"unexpected key type `{type_}`", key.span, expected, hint)
    return None


# Comparisons ---------------------------------------------------------------------------------------------------------


def _flatten_comparison(tree: Binary, context: Context, names: Names) -> syntax.Expression:
    """Expand a comparison of compound values: equality part by part, and ordering lexicographically."""
    operator, left, right, span = tree.operator, tree.left, tree.right, tree.span
    shape = (
        infer_shape(left, context, names)
        or infer_shape(right, context, names)
        or _infer_tuple_shape(left)
        or _infer_tuple_shape(right)
    )
    if shape is None:
        return tree
    for side in (left, right):
        expect(side, shape, context, names)
    if shape.keys is not None and operator not in ("==", "!="):
        raise names.report("E0304", "maps are not ordered", span, "expected `==` or `!=`")
    if shape.element is not None and operator not in ("==", "!="):
        hint = "to compare logs as Raft does, use `(last(a), size(a)) < (last(b), size(b))`"
        raise names.report("E0304", "lists are not ordered", span, "expected `==` or `!=`", hint)
    positions = range(len(shape.fields))
    pairs = [
        (extract_part(left, position, context, names), extract_part(right, position, context, names))
        for position in positions
    ]
    if operator in ("==", "!="):
        equal: syntax.Expression = Binary("==", *pairs[0], span)
        for left_part, right_part in pairs[1:]:
            equal = Binary("and", equal, Binary("==", left_part, right_part, span), span)
        return equal if operator == "==" else syntax.Unary("not", equal, span)
    ordered: syntax.Expression = Binary(operator, *pairs[-1], span)
    for left_part, right_part in reversed(pairs[:-1]):
        rest = Binary("and", Binary("==", left_part, right_part, span), ordered, span)
        ordered = Binary("or", Binary(operator[0], left_part, right_part, span), rest, span)
    return ordered


def _infer_tuple_shape(tree: syntax.Expression) -> CompoundType | None:
    """Return an anonymous shape for a tuple literal, or None. Only the number of parts is meaningful."""
    match tree:
        case syntax.Group(inner, _):
            return _infer_tuple_shape(inner)
        case IfThenElse(_, yes, no, _):
            return _infer_tuple_shape(yes) or _infer_tuple_shape(no)
        case syntax.TupleLiteral(elements, _):
            return CompoundType("", tuple((str(number), NUMBER) for number in range(1, len(elements) + 1)))
        case _:
            return None


def split_pair(
    tree: syntax.Expression, context: Context, names: Names
) -> tuple[syntax.Expression, syntax.Expression] | None:
    """Return the two parts of a compound value that has exactly two and is not a list, or else None."""
    shape = infer_shape(tree, context, names) or _infer_tuple_shape(tree)
    if shape is None or shape.element is not None or len(shape.fields) != 2:
        return None
    return extract_part(tree, 0, context, names), extract_part(tree, 1, context, names)


def make_definition_context(item: syntax.DefinitionItem, names: Names) -> Context:
    """Return a scope for flattening a definition's body. Only the compound parameters are bound in it."""
    kind = names.resolve_kind(item.kind) if item.kind else names.sole_kind()
    shapes = {parameter.name.text: resolve_shape(parameter.type, names) for parameter in item.parameters}
    compound = {name: shape for name, shape in shapes.items() if isinstance(shape, CompoundType)}
    return Context(kind, {}, others=True, observes=True, shapes=compound)


def definition_shape(item: syntax.DefinitionItem, names: Names) -> CompoundType | None:
    """Return the compound type of a definition's value, or None if it is simple. May raise `AlreadyReportedError`."""
    return infer_shape(item.body, make_definition_context(item, names), names) or _infer_tuple_shape(item.body)


def expect(tree: syntax.Expression, shape: CompoundType, context: Context, names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` unless the expression has the given compound type."""
    match tree:
        case syntax.Group(inner, _):
            return expect(inner, shape, context, names)
        case IfThenElse(_, yes, no, _):
            expect(yes, shape, context, names)
            return expect(no, shape, context, names)
        case syntax.TupleLiteral(elements, _):
            fits = shape.element is None and shape.keys is None and len(elements) == len(shape.fields)
            description = f"a tuple of {len(elements)} values"
        case syntax.SetLiteral((), _) if shape.element is not None:
            return None
        case _:
            actual = infer_shape(tree, context, names)
            if actual is None:
                description, fits = f"`{names.check_expression(tree, context, names).type}`", False
            else:
                both_records = (
                    actual.element is None and shape.element is None and actual.keys is None and shape.keys is None
                )
                is_anonymous = "" in (actual.text, shape.text) and both_records
                description, fits = (
                    f"`{actual}`",
                    actual == shape or (is_anonymous and len(actual.fields) == len(shape.fields)),
                )
    if not fits:
        expected = f"`{shape}`" if shape.text else f"a tuple of {len(shape.fields)} values"
        raise names.report("E0304", f"type mismatch: found {description}", tree.span, f"expected {expected}")
    return None


def extract_parts(
    tree: syntax.Expression, shape: CompoundType, context: Context, names: Names
) -> list[syntax.Expression]:
    """Check that an expression has the given compound type, and return the syntax for each of its parts."""
    expect(tree, shape, context, names)
    return [extract_part(tree, position, context, names) for position in range(len(shape.fields))]
