"""Symbolic semantics of the operators, attributes, subscripts and built-in functions in generated Python."""

import ast
from collections.abc import Callable, Sequence

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Entries, Maybe, Members, make_founders_set
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError
from oneleader.modelcheck.translation_validation.values import (
    AllProcesses,
    ConditionalValue,
    IndexText,
    MessageValue,
    NoneValue,
    ObjectValue,
    ProcessCount,
    ProcessOffset,
    SequenceValue,
    StringValue,
    UniformMap,
    Value,
    are_equal,
    coerce_like,
    combine_sets,
    evaluate_at_most,
    everyone_of,
    is_inside,
    is_process,
    merge_values,
    offset_process,
    require_frozen_set,
    resolve_count,
    set_of,
)
from oneleader.spec.analysis.founders import FOUNDERS, find_founder_variables
from oneleader.spec.types import kind_of

SIGNS = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*"}
PYTHONS = ("int", "len", "min", "max")
"""The supported Python built-ins. All other functions come from the runtime."""


def evaluate_attribute(value: Value, attribute: str, node: ast.AST) -> Value:
    if isinstance(value, ObjectValue) and attribute in value.attributes:
        return value.attributes[attribute]
    if isinstance(value, MessageValue) and attribute in value.arguments:
        return value.arguments[attribute]
    raise UnsupportedSourceError(f"an attribute `{attribute}`", node)


def evaluate_subscript(setting: Setting, value: Value, index: Value, node: ast.AST) -> Value:
    match value, index:
        case AllProcesses(), StringValue(kind) if kind in setting.processes:
            return Members(kind, lambda _: logic.TRUE)
        case AllProcesses(), StringValue(word) if word == FOUNDERS and (
            founders := find_founder_variables(setting.protocol)
        ):
            return make_founders_set(kind_of(founders[0].type))
        case Entries(kind, at), logic.Term() as key if key.sort == process_sort(kind):
            return at(key)
        case _:
            raise UnsupportedSourceError("an entry", node)


def evaluate_negation(setting: Setting, value: Value, node: ast.AST) -> logic.Term:
    value = resolve_count(setting, value)
    if isinstance(value, logic.Term) and value.sort == logic.NUMBER:
        return logic.arithmetic("-", logic.number(0), value)
    raise UnsupportedSourceError("the negation of a non-number", node)


def evaluate_binary(setting: Setting, operator: ast.operator, left: Value, right: Value, node: ast.AST) -> Value:
    """Evaluate a binary operator."""
    match operator, left, right:
        case ast.Add() | ast.Sub() | ast.Mult(), logic.Term(sort="number") | ProcessCount(), logic.Term(
            sort="number"
        ) | ProcessCount():
            one, other = resolve_count(setting, left), resolve_count(setting, right)
            assert isinstance(one, logic.Term) and isinstance(other, logic.Term)
            return logic.arithmetic(SIGNS[type(operator)], one, other)
        case ast.Mult(), SequenceValue((item,), False), ProcessCount(kind):
            return UniformMap(kind, item)
        case ast.Add() | ast.Sub(), logic.Term() as process, logic.Term(operator="number") as by if is_process(process):
            return ProcessOffset(process, by.value if isinstance(operator, ast.Add) else -by.value)
        case ast.Mod(), ProcessOffset(process, by), ProcessCount(kind) if process.sort == process_sort(kind):
            return offset_process(setting, process, by, kind)
        case ast.BitOr() | ast.BitAnd() | ast.Sub(), _, _:
            return combine_sets(operator, require_frozen_set(left, node), set_of(right, node), node)
        case _:
            raise UnsupportedSourceError("an operation", node)


def evaluate_comparison(setting: Setting, operator: ast.cmpop, left: Value, right: Value, node: ast.AST) -> logic.Term:
    """Evaluate a comparison."""
    match operator:
        case ast.Is() | ast.IsNot() if not isinstance(left, NoneValue) and not isinstance(right, NoneValue):
            raise UnsupportedSourceError("an identity comparison", node)
        case ast.Eq() | ast.Is():
            return are_equal(setting, left, right, node)
        case ast.NotEq() | ast.IsNot():
            return logic.negation(are_equal(setting, left, right, node))
        case ast.In():
            return is_inside(setting, left, right, node)
        case ast.NotIn():
            return logic.negation(is_inside(setting, left, right, node))
        case ast.Lt() | ast.Gt() if not isinstance(left, logic.Term | ProcessCount):
            raise UnsupportedSourceError("a strict comparison of sets", node)
        case ast.LtE():
            return evaluate_at_most(setting, left, right, node)
        case ast.GtE():
            return evaluate_at_most(setting, right, left, node)
        case ast.Lt():
            return logic.negation(evaluate_at_most(setting, right, left, node))
        case ast.Gt():
            return logic.negation(evaluate_at_most(setting, left, right, node))
        case _:
            raise UnsupportedSourceError("a comparison", node)


def evaluate_call(setting: Setting, name: str, given: Sequence[Value], node: ast.AST) -> tuple[Value, logic.Term]:
    """Return the result of a built-in or runtime function, and the condition under which it raises `Impossible`."""
    given = [operand if isinstance(operand, Members) else resolve_count(setting, operand) for operand in given]
    match name, given:
        case "int", [IndexText(key)]:
            return key, logic.FALSE
        case "len", [Members() as members]:
            return _count_members(setting, require_frozen_set(members, node)), logic.FALSE
        case "min" | "max", [logic.Term(sort="number") as term, logic.Term(sort="number") as other]:
            return logic.choice(
                logic.at_most(term, other) if name == "min" else logic.at_most(other, term), term, other
            ), logic.FALSE
        case "natural", [logic.Term(sort="number") as value]:
            return value, logic.less(value, logic.number(0))
        case "within", [
            logic.Term(sort="number") as value,
            logic.Term(operator="number") as low,
            logic.Term(operator="number") as high,
        ]:
            return value, _is_outside(value, low, high)
        case "optional_natural", [value]:
            return value, _is_invalid(value, lambda held: logic.less(held, logic.number(0)), node)
        case "optional_within", [value, logic.Term(operator="number") as low, logic.Term(operator="number") as high]:
            return value, _is_invalid(value, lambda held: _is_outside(held, low, high), node)
        case "replaced", [Entries(kind, at), logic.Term() as key, entry] if key.sort == process_sort(kind):
            held = coerce_like(setting, entry, at(setting.processes[kind][0]), node)
            return Entries(
                kind, lambda other: merge_values(logic.equal(other, key), held, at(other), node)
            ), logic.FALSE
        case _:
            raise UnsupportedSourceError(f"a call of `{name}`", node)


def _count_members(setting: Setting, members: Members) -> Value:
    everyone = everyone_of(setting, members.kind)
    if members.kind and all(members.has(term) is logic.TRUE for term in everyone):
        return ProcessCount(members.kind)
    total = logic.number(0)
    for term in everyone:
        total = logic.arithmetic("+", total, logic.choice(members.has(term), logic.number(1), logic.number(0)))
    return total


def _is_outside(value: logic.Term, low: logic.Term, high: logic.Term) -> logic.Term:
    return logic.negation(logic.conjunction((logic.at_most(low, value), logic.at_most(value, high))))


def _is_invalid(value: Value, is_wrong: Callable[[logic.Term], logic.Term], node: ast.AST) -> logic.Term:
    """Return the condition that an optional number is present and satisfies `is_wrong`."""
    match value:
        case NoneValue():
            return logic.FALSE
        case logic.Term(sort="number") as held:
            return is_wrong(held)
        case Maybe(given, held) if held.sort == logic.NUMBER:
            return logic.conjunction((given, is_wrong(held)))
        case ConditionalValue(when, yes, no):
            yes_is, no_is = _is_invalid(yes, is_wrong, node), _is_invalid(no, is_wrong, node)
            return logic.disjunction(
                (logic.conjunction((when, yes_is)), logic.conjunction((logic.negation(when), no_is)))
            )
        case _:
            raise UnsupportedSourceError("an optional number", node)
