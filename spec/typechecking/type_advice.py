"""Hints for type errors that come from habits in other languages."""

import re

from oneleader.spec import syntax
from oneleader.spec.typechecking.names import Context, Names
from oneleader.spec.types import EnumType, OptionType, SetType, Type, is_number


def as_condition(tree: syntax.Expression, type_: Type, names: Names) -> str:
    """Return the explicit comparison for a set, number or option that is used as a truth value, if there is one."""
    if not isinstance(tree, syntax.NameOf | syntax.FieldOf | syntax.IndexOf):
        return ""
    if isinstance(type_, SetType):
        empty_value = "{}"
    elif isinstance(type_, OptionType):
        empty_value = "none"
    elif is_number(type_):
        empty_value = "0"
    else:
        empty_value = ""
    return f"{names.text(tree.span)} != {empty_value}" if empty_value else ""


def advise_on_indexed_state(tree: syntax.IndexOf, context: Context, names: Names) -> str:
    """Suggest a fix for process state that is indexed like an array, as in `node[a].term` or `term[a]`."""
    if not isinstance(tree.object, syntax.NameOf):
        return ""
    word = tree.object.word.text
    key = names.text(tree.key.span)
    if word in names.ordered:
        rest_of_line = names.source.line(tree.span.end_line)[tree.span.end_column - 1 :]
        field = re.match(r"\.\w+", rest_of_line)
        return f"`{key}` is already a process; use `{key}{field[0] if field else ''}`"
    if isinstance(tree.key, syntax.SelfLiteral):
        return advise_on_indexed_variable(word, tree.key)
    return f"the variable of another process is written `{key}.{word}`" if context.others else ""


def advise_on_indexed_variable(variable: str, key: syntax.Expression, type_: Type | None = None) -> str:
    """Suggest a fix for indexing a variable that is not a map, as in `term[self]` or `votes[v] := true`."""
    if isinstance(type_, SetType):
        return (
            f"add to a set with `{variable} := {variable} + {{...}}`, and remove with `{variable} := "
            f"{variable} - {{...}}`"
        )
    if isinstance(key, syntax.SelfLiteral):
        return f"a process's own variables need no index; use `{variable}`"
    return "a process can only assign its own variables; send the other process a message"


def advise_on_qualified_value(tree: syntax.FieldOf, context: Context, names: Names) -> str:
    """Suggest a fix for an enumeration value that is qualified with its type, as in `phase.candidate`."""
    value = tree.name.text
    if not isinstance(tree.object, syntax.NameOf) or value not in names.values or tree.arguments is not None:
        return ""
    word = tree.object.word.text
    variables = names.kinds[context.kind].variables if context.kind else ()
    if word in (*context.locals, *names.ordered, *names.broken):
        return ""
    if any(v.name == word and not isinstance(v.type, EnumType) for v in variables):
        return ""
    return f"enumeration values need no prefix; use `{value}`"
