"""Define the value of an expression.

Operands are evaluated even if they cannot change the result, because they can have a runtime error. Only `and`, `or`,
`implies` and `if` skip one. In particular, a quantifier evaluates its body for every element.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import combinations, permutations, product
from typing import Any, NamedTuple, assert_never

from oneleader.modelcheck.source_check.text.declarations import Cluster, Type, name_type
from oneleader.modelcheck.source_check.text.values import (
    List,
    Map,
    MeaninglessError,
    Process,
    ProcessState,
    Record,
    SpecRuntimeError,
    Value,
    World,
    are_equal,
    is_below,
    name_timer,
)
from oneleader.spec import syntax

type Binder = syntax.QuantifiedOver | syntax.MessagesOver | syntax.LeadersOver


class Scope(NamedTuple):
    """Where an expression is evaluated. `me` is the value of `self`, and `after` is the state that `next` reads."""

    world: World
    me: Process | None
    locals: Mapping[str, Value]
    after: World | None = None

    def bind(self, names: Mapping[str, Value]) -> Scope:
        return Scope(self.world, self.me, {**self.locals, **names}, self.after)

    def get_state(self, process: Process | None) -> ProcessState:
        if process is None or process not in self.world.processes:
            raise MeaninglessError("it reads `none`" if process is None else "it reads another process")
        return self.world.processes[process]


class Evaluator:
    """Evaluates expressions. A subclass can observe each condition in `test`, each comparison and each name."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.spec = cluster.spec

    def test(self, condition: syntax.Expression, scope: Scope) -> bool:
        """Evaluate a condition that decides something."""
        return bool(self.evaluate(condition, scope))

    def test_each(self, binder: Binder, scopes: Iterator[Scope]) -> list[bool]:
        """Evaluate the body of a quantifier for each element."""
        return [self.test(binder.body, scope) for scope in scopes]

    def evaluate(self, expression: syntax.Expression, scope: Scope) -> Value:
        """Return the value of an expression. Raises SpecRuntimeError and MeaninglessError."""
        match expression:
            case syntax.NameOf():
                return self.look_up(expression.word.text, scope)
            case syntax.Binary():
                return self._apply_operator(expression, scope)
            case syntax.FieldOf(owner, name, arguments):
                whole = self.evaluate(owner, scope)
                if isinstance(whole, Record):
                    return whole[
                        [field.name.text for field in self.spec.records[whole.type.word.text]].index(name.text)
                    ]
                if arguments is None:
                    return self.read(whole, name.text, scope)
                return self._call(name.text, arguments, whole, scope)
            case syntax.Number() | syntax.Boolean():
                return expression.value
            case syntax.CallOf(function, arguments):
                return self._call(function.text, arguments, scope.me, scope)
            case syntax.SelfLiteral():
                return scope.me
            case syntax.NoneLiteral():
                return None
            case syntax.Group(inner):
                return self.evaluate(inner, scope)
            case syntax.Unary(operator, operand):
                return not self.evaluate(operand, scope) if operator == "not" else -self.evaluate(operand, scope)
            case syntax.IndexOf(container, key):
                entries, index = self.evaluate(container, scope), self.evaluate(key, scope)
                if not isinstance(entries, Map):
                    return entries[index - 1] if index in range(1, len(entries) + 1) else 0
                if index not in entries:
                    raise MeaninglessError("it looks up a key that the map does not have")
                return entries[index]
            case syntax.SetLiteral(elements):
                return frozenset(self.evaluate(element, scope) for element in elements)
            case syntax.TupleLiteral(elements):
                return tuple(self.evaluate(element, scope) for element in elements)
            case syntax.SetFilter(variable, domain, condition):
                members = sorted(self.evaluate(domain, scope))
                return frozenset(item for item in members if self.test(condition, scope.bind({variable.text: item})))
            case syntax.QuantifiedOver() | syntax.MessagesOver() | syntax.LeadersOver():
                results = self.test_each(expression, self._iter_scopes(expression, scope))
                return any(results) if expression.quantifier == "exists" else all(results)
            case syntax.IfThenElse(condition, yes, no):
                return self._adopt_type(
                    self.evaluate(yes if self.test(condition, scope) else no, scope), expression, scope
                )
            case _:
                assert_never(expression)

    # Names

    def look_up(self, name: str, scope: Scope) -> Value:
        """Return the value of a bare name. The name of a part, such as `b_round`, gives way to every declared name."""
        if name in scope.locals:
            return scope.locals[name]
        if scope.me is not None and name in self.spec.variables[scope.me.kind]:
            return self.read(scope.me, name, scope)
        if name in self.spec.values:
            return name
        if name in self.spec.kinds:
            return frozenset(self.cluster.processes[name])
        if scope.me is not None and self._find_part(scope.me, name):
            return self.read(scope.me, name, scope)
        for whole, value in scope.locals.items():
            if name in (parts := self._name_parts(whole, value)):
                return parts[name]
        raise MeaninglessError(f"`{name}` is not declared")

    def _name_parts(self, whole: str, value: Value) -> dict[str, Value]:
        """Return the parts of a value by their names. Those of a tuple are numbered from 1."""
        if type(value) is tuple:
            return {f"{whole}_{position}": part for position, part in enumerate(value, 1)}
        suffixes = [suffix for suffix, _ in self.spec.list_parts(value.type)] if hasattr(value, "type") else [""]
        return {whole + suffix: part for suffix, part in zip(suffixes, self.spec.split(value), strict=True)}

    def read(self, process: Process, name: str, scope: Scope) -> Value:
        """Return the value of a process's variable, or of one part of it."""
        variables = scope.get_state(process).variables
        if name in variables:
            return variables[name]
        if (part := self._find_part(process, name)) is None:
            raise MeaninglessError(f"a `{process.kind}` has no variable `{name}`")
        return self.spec.split(self.read(process, part[0], scope))[part[1]]

    def _find_part(self, process: Process, name: str) -> tuple[str, int] | None:
        members = self.spec.variables[process.kind]
        return self.spec.find_part(name, {whole: member.type for whole, member in members.items()})

    def _iter_scopes(self, binder: Binder, scope: Scope) -> Iterator[Scope]:
        """Yield a scope for each element that a quantifier ranges over."""
        rows: Iterator[Sequence[Value]]
        if isinstance(binder, syntax.QuantifiedOver):
            words = binder.variables
            rows = product(sorted(self.evaluate(binder.domain, scope)), repeat=len(words))
        elif isinstance(binder, syntax.LeadersOver):
            words, rows = (binder.process, binder.token), iter(scope.world.past_leaders)
        elif binder.later is None:
            words = (binder.sender, binder.receiver, *binder.names)
            named = (message for message in scope.world.messages if message.name == binder.message.text)
            rows = ((message.sender, message.receiver, *message.fields) for message in named)
        else:
            relation, other, other_names = binder.later
            words = (binder.sender, binder.receiver, *binder.names, *other_names)
            pair_up: Callable[..., Iterator[Any]] = combinations if relation == "before" else permutations
            rows = (
                (first.sender, first.receiver, *first.fields, *second.fields)
                for first, second in pair_up(scope.world.messages, 2)
                if (first.name, second.name) == (binder.message.text, other.text)
                and (first.sender, first.receiver) == (second.sender, second.receiver)
            )
        return (scope.bind({word.text: value for word, value in zip(words, row, strict=True)}) for row in rows)

    # Operators

    def _apply_operator(self, expression: syntax.Binary, scope: Scope) -> Value:
        operator = expression.operator
        if operator == "and":
            return self.test(expression.left, scope) and self.test(expression.right, scope)
        if operator == "or":
            return self.test(expression.left, scope) or self.test(expression.right, scope)
        if operator == "implies":
            return not self.test(expression.left, scope) or self.test(expression.right, scope)
        left = self.evaluate(expression.left, scope)
        if operator in ("in", "not in"):
            if isinstance(expression.right, syntax.SetLiteral):  # It can list values of any type.
                listed = [self.evaluate(element, scope) for element in expression.right.elements]
                return any(are_equal(left, element) for element in listed) == (operator == "in")
            return (left in self.evaluate(expression.right, scope)) == (operator == "in")
        right = self.evaluate(expression.right, scope)
        if operator == "+":
            return left | right if isinstance(left, frozenset) else left + right
        if operator in ("-", "*", "&"):
            return left - right if operator == "-" else left * right if operator == "*" else left & right
        return self.compare(expression, left, right)

    def compare(self, comparison: syntax.Binary, left: Value, right: Value) -> bool:
        """Apply a comparison to the values of its operands."""
        if isinstance(left, tuple) or isinstance(right, tuple):
            left, right = self.decode_tokens(left, right), self.decode_tokens(right, left)
        operator = comparison.operator
        if are_equal(left, right):
            return operator in ("==", "<=", ">=")
        if operator in ("==", "!="):
            return operator == "!="
        return is_below(left, right) if operator in ("<", "<=") else is_below(right, left)

    def decode_tokens(self, value: Value, other: Value) -> Value:
        """Replace each number that is compared with a pair, and so is a past token, with the pair that it encodes."""
        if isinstance(other, Process) or not isinstance(other, tuple):
            return value
        if isinstance(value, int):
            return self.cluster.decode_token(value)
        return tuple(map(self.decode_tokens, value, other)) if type(value) is tuple else value

    # Calls

    def _call(self, name: str, arguments: Sequence[syntax.Expression], process: Process | None, scope: Scope) -> Value:
        """Call a definition or a built-in function for `process`. The arguments belong to the caller's scope."""
        if name == "next":
            if scope.after is None:
                raise MeaninglessError("there is no next state")
            return self.evaluate(arguments[0], Scope(scope.after, scope.me, scope.locals))
        if name in ("armed", "elapsed"):
            age = self.read_timer(process, self._name_timer(arguments[0], scope), scope)
            return age if name == "elapsed" else age >= 0
        values = [self.evaluate(argument, scope) for argument in arguments]
        if name in self.spec.definitions:
            return self.apply(self.spec.definitions[name], values, process, scope)
        call: list[Value] = [name, *values]
        match call:
            case "quorum", members:
                return self.is_majority(members)
            case "latest", limit:
                (leader,) = self.spec.select(syntax.LeaderItem)
                others = self.cluster.processes[str(self.spec.resolve_kind(leader.kind))]
                return all(self.evaluate(leader.token, Scope(scope.world, other, {})) <= limit for other in others)
            case "size", elements:
                return len(elements)
            case "min" | "max", left, right:
                return min(left, right) if name == "min" else max(left, right)
            case "successor" | "predecessor", Process(kind, number):
                ring = self.cluster.processes[kind]
                return ring[(number + (1 if name == "successor" else -1)) % len(ring)]
            case "up" | "paused", other:
                state = scope.get_state(other)
                return state.is_up if name == "up" else state.is_paused
            case "append", List() as entries, entry:
                return self.cluster.fit((*entries, entry), entries.type)
            case "first", List() as entries, count:
                if count < 0:
                    raise SpecRuntimeError
                return List(entries[:count], entries.type)
            case "last", List() as entries:
                return entries[-1] if entries else 0
        return self._call_for_part(name, values, process, scope)

    def apply(
        self, item: syntax.DefinitionItem, values: Sequence[Value], process: Process | None, scope: Scope
    ) -> Value:
        """Evaluate a definition. Its body sees only the parameters, and `process` as `self`."""
        world = scope.world
        if item.name.text == "quorum" and world.peers is not None:
            peers = {name: self._keep_constants(name, state) for name, state in world.peers.items()}
            world = World({**peers, **world.processes})
        return self.evaluate(item.body, Scope(world, process, self.pass_values(values, item.parameters)))

    def _keep_constants(self, process: Process, state: ProcessState) -> ProcessState:
        members = self.spec.variables[process.kind].items()
        names = (name for name, member in members if isinstance(member, syntax.GivenMember))
        return ProcessState({name: state.variables[name] for name in names}, {})

    def pass_values(self, values: Sequence[Value], parameters: Sequence[syntax.Parameter]) -> dict[str, Value]:
        pairs = zip(values, parameters, strict=True)
        return {parameter.name.text: self.cluster.fit(value, parameter.type) for value, parameter in pairs}

    def _name_timer(self, timer: syntax.Expression, scope: Scope) -> str:
        if isinstance(timer, syntax.IndexOf):
            return name_timer(self._name_timer(timer.object, scope), self.evaluate(timer.key, scope))
        if not isinstance(timer, syntax.NameOf):
            raise MeaninglessError("it asks for a timer that has no name")
        return timer.word.text

    def read_timer(self, process: Process | None, timer: str, scope: Scope) -> int:
        """Return the ticks since a timer was reset, or -1 if it is not armed."""
        return scope.get_state(process).timers.get(timer, -1)

    def is_majority(self, members: frozenset[Process]) -> bool:
        return bool(members) and 2 * len(members) > len(self.cluster.processes[min(members).kind])

    def _call_for_part(self, name: str, values: Sequence[Value], process: Process | None, scope: Scope) -> Value:
        """Evaluate a call such as `best_round()`, which selects a part of the value of `best()`."""
        for whole, item in self.spec.definitions.items():
            if name.startswith(f"{whole}_") and len(item.parameters) == len(values):
                parts = self._name_parts(whole, self.apply(item, values, process, scope))
                if name in parts:
                    return parts[name]
        raise MeaninglessError(f"`{name}` is not defined for these arguments")

    # The type of `(1, self)` or `{}` in one branch of a conditional

    def _adopt_type(self, value: Value, conditional: syntax.IfThenElse, scope: Scope) -> Value:
        """Turn a tuple into a record, or `{}` into a list, if the other branch has such a type."""
        if type(value) is not tuple and value != frozenset():
            return value
        local_types = {
            name: name_type(local.kind) if isinstance(local, Process) else getattr(local, "type", None)
            for name, local in scope.locals.items()
        }
        type_ = self._find_type(conditional, local_types, scope.me.kind if scope.me else None)
        if isinstance(type_, syntax.ListOf):
            return List((), type_)
        return Record(value, type_) if isinstance(type_, syntax.NamedType) and type(value) is tuple else value

    def _find_type(self, tree: syntax.Expression, locals: Mapping[str, Type | None], kind: str | None) -> Type | None:
        """Return the declared type that an expression takes from a name, without evaluating it."""
        if isinstance(tree, syntax.Group):
            return self._find_type(tree.inner, locals, kind)
        if isinstance(tree, syntax.IfThenElse):
            return self._find_type(tree.yes, locals, kind) or self._find_type(tree.no, locals, kind)
        if isinstance(tree, syntax.IndexOf):
            return getattr(self._find_type(tree.object, locals, kind), "value", None)
        if isinstance(tree, syntax.NameOf):
            member = self.spec.variables.get(kind or "", {}).get(tree.word.text)
            return locals.get(tree.word.text, member.type if member else None)
        if not isinstance(tree, syntax.CallOf | syntax.FieldOf):
            return None
        name = (tree.function if isinstance(tree, syntax.CallOf) else tree.name).text
        if isinstance(tree, syntax.FieldOf) and tree.arguments is None:
            owner = self._find_type(tree.object, locals, kind)
            owner = owner.of if isinstance(owner, syntax.OptionOf) else owner
            kinds = [str(getattr(owner, "word", kind)), *self.spec.kinds]  # The name usually decides by itself.
            members = (self.spec.variables.get(candidate, {}).get(name) for candidate in kinds)
            return next((member.type for member in members if member is not None), None)
        if (item := self.spec.definitions.get(name)) is not None:
            parameters = {parameter.name.text: parameter.type for parameter in item.parameters}
            return self._find_type(item.body, parameters, self.spec.resolve_kind(item.kind) or kind)
        is_same_type = name in ("append", "first", "next")
        return self._find_type(tree.arguments[0], locals, kind) if tree.arguments and is_same_type else None
