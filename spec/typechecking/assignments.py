"""Type-check assignments to variables, map entries, records and lists."""

from dataclasses import replace

from oneleader.spec import syntax
from oneleader.spec.compound import CompoundType, part_name, refer_to_part, spell
from oneleader.spec.protocol import Assign, Expression, Let, Read, Statement
from oneleader.spec.syntax import Word
from oneleader.spec.typechecking import type_advice
from oneleader.spec.typechecking.definitions import walk_with_definitions
from oneleader.spec.typechecking.expressions import check_expression, check_value, run_all_checks
from oneleader.spec.typechecking.flatten import extract_parts, find_literal_key, infer_shape
from oneleader.spec.typechecking.names import AlreadyReportedError, Context, Names
from oneleader.spec.types import MapType


def check_assignment(tree: syntax.AssignStatement, context: Context, names: Names) -> tuple[Statement, ...]:
    """Type-check an assignment and return its translation. Raise `AlreadyReportedError` on error."""
    assert context.kind is not None
    target = tree.target
    shape = names.shapes.get(context.kind, {}).get(target.text) if target.text not in context.locals else None
    if shape is None:
        _reject_part_of_list(target, context.kind, context, names)
        return (_check_simple_assignment(tree, context, names),)
    if shape.keys is not None:
        return _assign_integer_map(tree, shape, shape.keys, context, names)
    if tree.key is not None:
        if shape.entry is None:
            raise names.report("E0304", f"`{target}` has type `{shape}`", target.span, "expected a map before `[`")
        shape = shape.entry
    elif shape.entry is not None and infer_shape(tree.value, context, names) != shape:
        shape = shape.entry
    return _sequence_assignments(_assign_all_parts(tree, shape, context, names), names)


def _reject_part_of_list(target: Word, kind: str, context: Context, names: Names) -> None:
    """Reject an assignment such as `log_size := 0`. Lookups and comparisons rely on unused entries being 0."""
    for name, shape in names.shapes.get(kind, {}).items():
        is_list = (shape.entry or shape).element is not None
        parts = (part_name(name, field) for field, _ in shape.fields)
        if is_list and target.text in parts and target.text not in context.locals:
            hint = f"assign the whole list, as in `{name} := first({name}, 1)` or `{name} := append({name}, 1)`"
            raise names.report("E0312", f"`{target}` is a part of a list", target.span, "cannot be assigned", hint)


def _assign_integer_map(
    tree: syntax.AssignStatement, shape: CompoundType, keys: range, context: Context, names: Names
) -> tuple[Statement, ...]:
    """Translate an assignment to one entry, or to all entries, of a map with integer keys."""
    key, value = tree.key, tree.value
    if key is None:
        if infer_shape(value, context, names) is not None:
            return _sequence_assignments(_assign_all_parts(tree, shape, context, names), names)
        return _sequence_assignments(
            [
                _check_simple_assignment(_make_part_assignment(tree, name, value), context, names)
                for name, _ in shape.fields
            ],
            names,
        )
    whole = replace(tree, key=None)
    if (position := find_literal_key(key, keys, context, names)) is not None:
        return (_check_simple_assignment(_make_part_assignment(whole, str(keys[position]), value), context, names),)
    assigned = []
    for number in keys:
        current = syntax.NameOf(refer_to_part(Word(tree.target.text, tree.span), str(number)), tree.span)
        is_selected = syntax.Binary("==", key, syntax.Number(number, key.span), key.span)
        assigned.append(
            _check_simple_assignment(
                _make_part_assignment(whole, str(number), syntax.IfThenElse(is_selected, value, current, value.span)),
                context,
                names,
            )
        )
    return _sequence_assignments(assigned, names)


def _make_part_assignment(tree: syntax.AssignStatement, part: str, value: syntax.Expression) -> syntax.AssignStatement:
    return syntax.AssignStatement(refer_to_part(tree.target, part), tree.key, value, tree.span)


def _assign_all_parts(
    tree: syntax.AssignStatement, shape: CompoundType, context: Context, names: Names
) -> list[Assign]:
    values = extract_parts(tree.value, shape, context, names)
    return [
        _check_simple_assignment(_make_part_assignment(tree, name, value), context, names)
        for (name, _), value in zip(shape.fields, values, strict=True)
    ]


def _sequence_assignments(assigned: list[Assign], names: Names) -> tuple[Statement, ...]:
    """Turn simultaneous assignments into an equivalent sequence.

    A key or a value that reads a part that is assigned earlier in the sequence is first saved in a `let`. Its local
    enters no scope, so no name in the spec can refer to it.
    """
    # The first part of a list is its size, on which the new entries depend, so assign it last.
    assigned = [*assigned[1:], assigned[0]]
    temporaries: list[Let] = []

    def save(value: Expression, name: str, position: int) -> Expression:
        changed = {earlier.variable for earlier in assigned[:position]}
        if not any(isinstance(node, Read) and node.variable in changed for node in walk_with_definitions(value, names)):
            return value
        local = names.create_local(Word(name, assigned[position].span), value.type)
        temporaries.append(Let(local, value, assigned[position].span))
        return local

    for position, later in enumerate(assigned):
        key = None if later.key is None else save(later.key, f"key_{later.variable}", position)
        assigned[position] = replace(later, key=key, value=save(later.value, f"next_{later.variable}", position))
    return (*temporaries, *assigned)


def _check_simple_assignment(tree: syntax.AssignStatement, context: Context, names: Names) -> Assign:
    assert context.kind is not None
    word = tree.target
    variables = {v.name: v for v in names.kinds[context.kind].variables}
    if word.text in context.locals or spell(word.text) not in variables:
        if word.text in names.broken:
            raise AlreadyReportedError()
        if word.text in context.locals:
            raise names.report(
                "E0312",
                f"`{word}` is not a variable",
                word.span,
                "cannot be assigned",
                "parameters and `let` bindings are immutable; use another `let` or a process variable",
            )
        if any(timer.name == word.text for timer in names.kinds[context.kind].timers):
            raise names.report(
                "E0305",
                f"`{word}` is a timer and cannot be assigned",
                word.span,
                "here",
                f"use `reset {word}` or `stop {word}`",
            )
        raise names.report_undeclared("E0201", "variable", word, variables, context.kind)
    variable = variables[spell(word.text)]
    if variable.given is not None:
        hint = "`given` declares a constant; use a variable for a value that changes"
        raise names.report("E0318", f"`{word}` is a constant", word.span, "cannot be assigned", hint)
    if tree.key is None:
        if isinstance(variable.type, MapType):
            value = check_expression(tree.value, context, names, variable.type.value)
            if value.type != variable.type:
                value = check_value(tree.value, variable.type.value, context, names)
            return Assign(variable.name, None, value, tree.span)
        return Assign(variable.name, None, check_value(tree.value, variable.type, context, names), tree.span)
    if not isinstance(variable.type, MapType):
        hint = type_advice.advise_on_indexed_variable(str(word), tree.key, variable.type)
        raise names.report(
            "E0304", f"`{word}` has type `{variable.type}`", word.span, "expected a map before `[`", hint
        )
    map_type = variable.type
    key = tree.key
    checked_key, value = run_all_checks(
        [
            lambda: check_value(key, map_type.key, context, names),
            lambda: check_value(tree.value, map_type.value, context, names),
        ]
    )
    return Assign(variable.name, checked_key, value, tree.span)
