"""Evaluate expressions of generated Python symbolically.

A value is either one from `modelcheck.proof.trusted.encode.values`, where processes and numbers are terms and sets are
membership predicates, or one of a few Python-only values.
"""

import ast
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Entries, Maybe, Members, Symbolic, read_variable
from oneleader.modelcheck.translation_validation.effects import Effects
from oneleader.modelcheck.translation_validation.operators import (
    PYTHONS,
    evaluate_attribute,
    evaluate_binary,
    evaluate_call,
    evaluate_comparison,
    evaluate_negation,
    evaluate_subscript,
)
from oneleader.modelcheck.translation_validation.source import (
    Source,
    UnsupportedSourceError,
    fields_of,
    method_of,
    parameters_of,
    resolve_import,
)
from oneleader.modelcheck.translation_validation.values import (
    AllProcesses,
    MessageValue,
    NoneValue,
    ObjectValue,
    SequenceValue,
    StringValue,
    TimerElement,
    Value,
    coerce_to_type,
    everyone_of,
    merge_values,
    require_frozen_set,
    select_value,
    set_of,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Variable
from oneleader.spec.types import Type


@immutable
class Module:
    """A generated module at one model size, with the spec's types for its variables and message parameters."""

    setting: Setting
    kind: str
    source: Source
    variables: Mapping[str, Type]
    messages: Mapping[str, tuple[str, Mapping[str, Type]]]
    """For each message class, the message's name and its parameters."""
    constants: Mapping[tuple[str, str], Variable] = field(default_factory=dict)
    """The `given` constants of all process types, by the type and their name in Python."""


@dataclass
class Evaluation(ABC):
    """An expression evaluator with its local variables and path condition. A subclass implements statements."""

    module: Module
    effects: Effects
    locals: dict[str, Value]
    live: logic.Term
    """The condition under which execution reaches this point without having returned or raised."""
    depth: int

    @property
    def setting(self) -> Setting:
        return self.module.setting

    @abstractmethod
    def run(self, function: ast.FunctionDef, given: Sequence[Value]) -> Value:
        """Call a function under the current path condition, and return its result."""

    @abstractmethod
    def at_module_scope(self) -> Evaluation:
        """Return an evaluator for module scope, which has no local variables."""

    def evaluate_condition(self, node: ast.expr) -> logic.Term:
        result = self.evaluate(node)
        if isinstance(result, logic.Term) and result.sort == logic.BOOL:
            return result
        raise UnsupportedSourceError("a non-boolean condition", node)

    def evaluate(self, node: ast.expr) -> Value:
        match node:
            case ast.Constant(bool(value)):
                return logic.TRUE if value else logic.FALSE
            case ast.Constant(int(value)):
                return logic.number(value)
            case ast.Constant(str(value)):
                return StringValue(value)
            case ast.Constant(None):
                return NoneValue()
            case ast.UnaryOp(ast.USub(), ast.Constant(int(value))) if not isinstance(value, bool):
                return logic.number(-value)
            case ast.UnaryOp(ast.USub(), operand):
                return evaluate_negation(self.setting, self.evaluate(operand), node)
            case ast.UnaryOp(ast.Not(), operand):
                return logic.negation(self.evaluate_condition(operand))
            case ast.Name(name) if name in self.locals:
                return self.locals[name]
            case ast.Name(name):
                raise UnsupportedSourceError(f"`{name}`", node)
            case ast.Attribute(value, attribute):
                return evaluate_attribute(self.evaluate(value), attribute, node)
            case ast.Subscript(value, index):
                return evaluate_subscript(self.setting, self.evaluate(value), self.evaluate(index), node)
            case ast.BoolOp(operator, operands):
                return self._evaluate_bool_op(isinstance(operator, ast.And), operands)
            case ast.Compare(left, [operator], [right]):
                return evaluate_comparison(self.setting, operator, self.evaluate(left), self.evaluate(right), node)
            case ast.BinOp(left, operator, right):
                return evaluate_binary(self.setting, operator, self.evaluate(left), self.evaluate(right), node)
            case ast.IfExp(test, body, orelse):
                holds = self.evaluate_condition(test)
                yes = self.on(holds, lambda: self.evaluate(body))
                no = self.on(logic.negation(holds), lambda: self.evaluate(orelse))
                return select_value(self.setting, holds, yes, no, node)
            case ast.Set(elements) | ast.Tuple(elements):
                return SequenceValue(tuple(map(self.evaluate, elements)), isinstance(node, ast.Set))
            case ast.JoinedStr([ast.Constant(str(start)), ast.FormattedValue(key, -1, None), ast.Constant("]")]) if (
                start.endswith("[") and isinstance(process := self.evaluate(key), logic.Term)
            ):
                return TimerElement(start.removesuffix("["), process)
            case ast.Call(function, given, keywords):
                return self._evaluate_call(function, given, keywords, node)
            case _:
                raise UnsupportedSourceError(f"a {type(node).__name__}", node)

    def on(self, path: logic.Term, read: Callable[[], Value]) -> Value:
        """Evaluate `read` under an additional path condition."""
        before = self.live
        self.live = logic.conjunction((before, path))
        result = read()
        self.live = before
        return result

    def _evaluate_bool_op(self, is_and: bool, operands: Sequence[ast.expr]) -> logic.Term:
        """Evaluate `and` or `or` with short-circuiting."""
        result: list[logic.Term] = []
        for operand in operands:
            path = logic.conjunction(result if is_and else map(logic.negation, result))
            condition = self.on(path, lambda operand=operand: self.evaluate_condition(operand))  # type: ignore[misc]
            assert isinstance(condition, logic.Term)
            result.append(condition)
        return logic.conjunction(result) if is_and else logic.disjunction(result)

    # Calls

    def _evaluate_call(
        self, function: ast.expr, given: Sequence[ast.expr], keywords: Sequence[ast.keyword], node: ast.AST
    ) -> Value:
        match function:
            case ast.Attribute(ast.Name(name), method) if isinstance(thing := self.locals.get(name), ObjectValue):
                return self._call_method(thing, method, given, keywords, node)
            case ast.Name("Now" | "State" | "Step" as name):
                return self._construct(name, given, keywords, node)
            case ast.Name("frozenset") if not keywords:
                return self._frozenset(given, node)
            case ast.Name("any" | "all" as name) if len(given) == 1 and not keywords:
                return self._evaluate_quantifier(name == "all", given[0], node)
            case ast.Name("tuple") if len(given) == 1 and not keywords:
                return self._tuple(given[0], node)
            case ast.Name(name) if name in self.locals:
                raise UnsupportedSourceError(f"a call of `{name}`", node)
            case ast.Name("given_to") if not keywords:
                self.is_imported("given_to", node)
                return self._read_constant([self.evaluate(argument) for argument in given], node)
            case ast.Name(name) if name in self.module.source.functions and not keywords:
                values = [self.evaluate(argument) for argument in given]
                before = self.effects.fails
                result = self.run(self.module.source.functions[name], values)
                if self.effects.fails is not before:
                    self.live = logic.conjunction((self.live, logic.negation(self.effects.fails)))
                return result
            case ast.Name(name) if name in self.module.messages and not given:
                return self._build_message(name, keywords, node)
            case ast.Name(name) if not keywords:
                values = [self.evaluate(argument) for argument in given]
                if name not in PYTHONS:
                    self.is_imported(name, node)
                result, fails = evaluate_call(self.setting, name, values, node)
                self.fail(fails, node)
                return result
            case _:
                raise UnsupportedSourceError("a call", node)

    def _read_constant(self, arguments: Sequence[Value], node: ast.AST) -> Value:
        """Evaluate `given_to`, which reads the configured value of a constant for any process."""
        match arguments:
            case [AllProcesses(), StringValue(kind), StringValue(python), logic.Term() as process] if (
                process.sort == process_sort(kind) and (kind, python) in self.module.constants
            ):
                constant = self.module.constants[kind, python]
                symbol = f"{kind}.{constant.name}"
                return read_variable(self.setting, base_view(self.setting), symbol, constant.type, (process,))
            case _:
                raise UnsupportedSourceError("the arguments of `given_to`", node)

    def is_imported(self, name: str, node: ast.AST) -> None:
        """Raise UnsupportedSourceError unless `name` is imported. Its origin is checked in `wiring`."""
        resolve_import(self.module.source.imported, name, node)

    def fail(self, when: logic.Term, node: ast.AST) -> None:
        """Record that the step fails here if `when` holds."""
        if when is not logic.FALSE:
            self.effects.change(node)
            self.effects.fail(logic.conjunction((self.live, when)))

    def _build_message(self, name: str, keywords: Sequence[ast.keyword], node: ast.AST) -> MessageValue:
        message, parameters = self.module.messages[name]
        self.is_imported(name, node)
        if {keyword.arg for keyword in keywords} != set(parameters):
            raise UnsupportedSourceError(f"the arguments of `{name}`", node)
        arguments = {keyword.arg: self.evaluate(keyword.value) for keyword in keywords if keyword.arg is not None}
        return MessageValue(
            message,
            {key: coerce_to_type(self.setting, value, parameters[key], node) for key, value in arguments.items()},
        )

    def _call_method(
        self, thing: ObjectValue, method: str, given: Sequence[ast.expr], keywords: Sequence[ast.keyword], node: ast.AST
    ) -> Value:
        """Evaluate a method call on `Now`, which either has an effect or ends the step."""
        values = [self.evaluate(argument) for argument in given]
        if keywords or thing.class_name != "Now":
            raise UnsupportedSourceError(f"a call of `{method}`", node)
        if method != "done" or values:
            self.live = self.effects.apply_method(self.setting, thing, method, values, self.live, node)
            return NoneValue()
        function = method_of(self.module.source.classes["Now"], "done")
        if parameters_of(function) != ["self"]:
            raise UnsupportedSourceError("the parameters of `done`", function)
        result = self.run(function, [thing])
        self.effects.change(node)
        self.effects.ended = True
        return result

    # Objects

    def _construct(self, name: str, given: Sequence[ast.expr], keywords: Sequence[ast.keyword], node: ast.AST) -> Value:
        """Evaluate a constructor call of `Now`, `State` or `Step`."""
        declared = self.module.source.classes.get(name)
        match name, given, keywords:
            case "Now", [_, _, _], [] if declared is not None:
                if self.effects.begun:
                    raise UnsupportedSourceError("a step that begins twice", node)
                self.effects.begun = True
                now = ObjectValue(name, {})
                self.run(method_of(declared, "__init__"), [now, *map(self.evaluate, given)])
                if set(now.attributes) != {"me", "armed", "everyone", *self.module.variables}:
                    raise UnsupportedSourceError("a step that does not initialize all of its state", node)
                return now
            case "State", [], _ if declared is not None:
                return self._build_state(declared, keywords, node)
            case "Step", [state, ast.Call(ast.Name("tuple"), [ast.Attribute(ast.Name("self"), "effects")], [])], []:
                self.is_imported(name, node)
                if not isinstance(own := self.locals.get("self"), ObjectValue) or own.class_name != "Now":
                    raise UnsupportedSourceError("effects outside a step", node)
                return ObjectValue(name, {"state": self.evaluate(state)})
            case _:
                raise UnsupportedSourceError(f"a call of `{name}`", node)

    def _build_state(self, declared: ast.ClassDef, keywords: Sequence[ast.keyword], node: ast.AST) -> ObjectValue:
        fields = fields_of(declared)
        types = self.module.variables
        arguments = {keyword.arg: self.evaluate(keyword.value) for keyword in keywords if keyword.arg is not None}
        if not set(arguments) <= set(fields) or len(arguments) < len(keywords):
            raise UnsupportedSourceError("the fields of a state", node)
        # Python evaluates every default once, whether or not it is used.
        defaults = {
            name: self.at_module_scope().evaluate(default) for name, default in fields.items() if default is not None
        }
        if missing := set(fields) - {*arguments, *defaults}:
            raise UnsupportedSourceError(f"a state without `{min(missing)}`", node)
        field_values = {**defaults, **arguments}
        return ObjectValue(
            "State",
            {
                name: coerce_to_type(self.setting, value, types[name], node) if name in types else value
                for name, value in field_values.items()
            },
        )

    # Sets and maps

    def _frozenset(self, given: Sequence[ast.expr], node: ast.AST) -> Members:
        match given:
            case []:
                return Members("", lambda _: logic.FALSE)
            case [ast.Set() as written]:
                return set_of(self.evaluate(written), node)
            case [ast.GeneratorExp(ast.Name(name), [ast.comprehension(ast.Name(target), domain, conditions, 0)])]:
                if name != target:
                    raise UnsupportedSourceError("a set comprehension that transforms its elements", node)
                members = require_frozen_set(self.evaluate(domain), node)
                membership = {
                    process: logic.conjunction(
                        (members.has(process), *(self._evaluate_for(target, process, c) for c in conditions))
                    )
                    for process in everyone_of(self.setting, members.kind)
                }

                def has(process: logic.Term) -> logic.Term:
                    result = logic.FALSE
                    for candidate, inside in membership.items():
                        result = logic.choice(logic.equal(process, candidate), inside, result)
                    return result

                return Members(members.kind, has)
            case _:
                raise UnsupportedSourceError("a set", node)

    def _evaluate_for(self, name: str, process: logic.Term, node: ast.expr) -> logic.Term:
        """Evaluate a condition with `name` bound to one process, rejecting side effects."""
        before, changes = self.locals, self.effects.changes
        self.locals = {**before, name: process}
        result = self.evaluate_condition(node)
        self.locals = before
        if self.effects.changes != changes:
            raise UnsupportedSourceError("a side effect while iterating over an unordered set", node)
        return result

    def _evaluate_quantifier(self, every: bool, given: ast.expr, node: ast.AST) -> logic.Term:
        match given:
            case ast.GeneratorExp(body, [ast.comprehension(ast.Name(target), domain, [], 0)]):
                members = require_frozen_set(self.evaluate(domain), node)
                everyone = everyone_of(self.setting, members.kind)
                parts = [(members.has(process), self._evaluate_for(target, process, body)) for process in everyone]
                if every:
                    return logic.conjunction(logic.implication(inside, held) for inside, held in parts)
                return logic.disjunction(logic.conjunction(part) for part in parts)
            case _:
                raise UnsupportedSourceError("a quantifier", node)

    def _tuple(self, given: ast.expr, node: ast.AST) -> Entries:
        """Evaluate `tuple(check(entry) for entry in map)`, which checks every entry of a map."""
        match given:
            case ast.GeneratorExp(ast.Call(), [ast.comprehension(ast.Name(target), domain, [], 0)]):
                source = self.evaluate(domain)
                if not isinstance(source, Entries):
                    raise UnsupportedSourceError("a map", node)
                kept: dict[logic.Term, Symbolic] = {}
                before = self.locals
                sent = len(self.effects.sent)
                for process in self.setting.processes[source.key]:
                    self.locals = {**before, target: source.at(process)}
                    entry = self.evaluate(given.elt)
                    if not isinstance(entry, logic.Term | Members | Maybe | Entries) or len(self.effects.sent) != sent:
                        raise UnsupportedSourceError("the entries of a map", node)
                    kept[process] = entry
                self.locals = before
                return Entries(source.key, lambda key: _look_up(kept, key, node))
            case _:
                raise UnsupportedSourceError("a tuple", node)


def _look_up(held: Mapping[logic.Term, Symbolic], key: logic.Term, node: ast.AST) -> Symbolic:
    result: Symbolic | None = None
    for candidate, entry in held.items():
        result = entry if result is None else merge_values(logic.equal(key, candidate), entry, result, node)
    assert result is not None
    return result
