"""Execute generated functions symbolically on all paths at once, guarding each effect with its path condition."""

import ast
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from oneleader.modelcheck.proof.trusted.encode.logic import (
    FALSE,
    TRUE,
    Term,
    choice,
    conjunction,
    disjunction,
    negation,
)
from oneleader.modelcheck.translation_validation.effects import Effects
from oneleader.modelcheck.translation_validation.expressions import Evaluation, Module
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError, is_taken, parameters_of
from oneleader.modelcheck.translation_validation.values import (
    AllProcesses,
    IndexText,
    MessageValue,
    NoneValue,
    ObjectValue,
    StringValue,
    TimerElement,
    TimerSet,
    Value,
    coerce_to_type,
    everyone_of,
    select_value,
    set_of,
)

MAX_CALL_DEPTH: Final = 20
"""The maximum call depth."""
SPLIT_TIMER: Final = "name, _, index = timer.removesuffix(']').partition('[')"
"""The only statement that takes a string apart."""


def call(module: Module, name: str, given: Sequence[Value], effects: Effects) -> Value:
    """Call a function of a module symbolically, and return its result. Raises UnsupportedSourceError."""
    function = module.source.functions.get(name)
    if function is None:
        raise UnsupportedSourceError(f"there is no function `{name}`")
    return Frame(module, effects, {}, TRUE, 0).run(function, given)


@dataclass
class Frame(Evaluation):
    """A stack frame of the symbolic execution."""

    returned: list[tuple[Term, Value]] = field(default_factory=list)

    def run(self, function: ast.FunctionDef, given: Sequence[Value]) -> Value:
        names = parameters_of(function)
        if len(names) != len(given):
            raise UnsupportedSourceError(f"`{function.name}` is given {len(given)} arguments", function)
        if self.depth > MAX_CALL_DEPTH:
            raise UnsupportedSourceError(f"`{function.name}` calls itself", function)
        frame = Frame(self.module, self.effects, dict(zip(names, given, strict=True)), self.live, self.depth + 1)
        frame._run_body(function.body)
        return frame._merge_returns(function)

    def at_module_scope(self) -> Frame:
        return Frame(self.module, Effects(ended=True), {}, TRUE, self.depth + 1)

    def _merge_returns(self, function: ast.FunctionDef) -> Value:
        """Merge the returned values. If any path returns, then all paths must."""
        if not self.returned:
            return NoneValue()
        if self.live is not FALSE:
            raise UnsupportedSourceError(f"`{function.name}` does not return a value on every path", function)
        (_, result), *others = reversed(self.returned)
        for when, value in others:
            result = select_value(self.setting, when, value, result, function)
        return result

    def _run_body(self, body: Sequence[ast.stmt]) -> None:
        for statement in body:
            self._run_statement(statement)

    def _run_statement(self, node: ast.stmt) -> None:
        match node:
            case ast.Expr(ast.Constant(str())) | ast.Pass():
                pass
            case ast.Expr(
                ast.Call(ast.Attribute(ast.Call(ast.Name("super"), [], []), "__init__"), [me, ast.expr() as armed], [])
            ):
                now = self._get_object("self", node)
                if now.class_name != "Now" or now.attributes:
                    raise UnsupportedSourceError("a step that begins twice", node)
                now.attributes.update(me=self.evaluate(me), armed=self.evaluate(armed))
            case ast.Assign([ast.Tuple()]) if ast.unparse(node) == SPLIT_TIMER:
                self._split_timer(node)
            case ast.Expr(value) | ast.Assign([ast.Name("_")], value):
                self.evaluate(value)
            case ast.Assign([ast.Name(name)], value):
                self._bind(name, self.evaluate(value), node)
            case ast.Assign([ast.Attribute(ast.Name(name), attribute)], value) | ast.AnnAssign(
                ast.Attribute(ast.Name(name), attribute), _, ast.expr() as value
            ):
                self._assign(self._get_object(name, node), attribute, self.evaluate(value), node)
            case ast.AugAssign(ast.Attribute(ast.Name(name), "armed"), ast.Sub(), ast.Set(elements)):
                self._disarm(self._get_object(name, node), elements, node)
            case ast.If(test, body, orelse):
                self._run_if(test, body, orelse)
            case ast.For(ast.Name(name), ast.Call(ast.Name("sorted"), [domain], []), body, []):
                self._run_for(name, domain, body, node)
            case ast.Return(value):
                self.returned.append((self.live, NoneValue() if value is None else self.evaluate(value)))
                self.live = FALSE
            case ast.Raise(ast.Call(ast.Name("Impossible" as name), [ast.Constant(str())], []), None):
                self.is_imported(name, node)
                self.fail(TRUE, node)
                self.live = FALSE
            case ast.Match(subject, cases):
                self._run_match(self.evaluate(subject), cases)
            case _:
                raise UnsupportedSourceError(f"a {type(node).__name__}", node)

    # Assignments

    def _get_object(self, name: str, node: ast.AST) -> ObjectValue:
        result = self.locals.get(name)
        if not isinstance(result, ObjectValue):
            raise UnsupportedSourceError(f"an attribute of `{name}`", node)
        return result

    def _bind(self, name: str, value: Value, node: ast.AST) -> None:
        if is_taken(name):
            raise UnsupportedSourceError(f"the reserved name `{name}`", node)
        old = self.locals.get(name)
        if old is not None and self.live is not TRUE:
            value = select_value(self.setting, self.live, value, old, node)
        self.locals[name] = value

    def _split_timer(self, node: ast.AST) -> None:
        match self.locals.get("timer"):
            case TimerElement(timer, key):
                parts: tuple[Value, Value] = StringValue(timer), IndexText(key)
            case StringValue(timer) if timer.isidentifier():
                parts = StringValue(timer), StringValue("")
            case _:
                raise UnsupportedSourceError("the parts of a value that is not a timer", node)
        self.locals.pop("_", None)
        for name, part in zip(("name", "index"), parts, strict=True):
            self._bind(name, part, node)

    def _assign(self, thing: ObjectValue, attribute: str, value: Value, node: ast.AST) -> None:
        type_ = self.module.variables.get(attribute)
        old = thing.attributes.get(attribute)
        begins = attribute == "everyone" and old is None and isinstance(value, AllProcesses)
        if thing.class_name != "Now" or "me" not in thing.attributes or (type_ is None and not begins):
            raise UnsupportedSourceError(f"a change of `{attribute}`", node)
        self.effects.change(node)
        if type_ is not None:
            value = coerce_to_type(self.setting, value, type_, node)
        thing.attributes[attribute] = value if old is None else select_value(self.setting, self.live, value, old, node)

    def _disarm(self, thing: ObjectValue, elements: Sequence[ast.expr], node: ast.AST) -> None:
        """Disarm the timer that has fired. The runtime already knows this, so it is not recorded as a timer
        operation.
        """
        timers = thing.attributes.get("armed")
        if not isinstance(timers, TimerSet) or thing.class_name != "Now":
            raise UnsupportedSourceError("a change of timers", node)
        self.effects.change(node)
        armed = dict(timers.armed)
        for element in elements:
            word = self.evaluate(element)
            if isinstance(word, TimerElement) and word is self.effects.fired and not self.effects.elements:
                continue  # The handler must stop the element that has fired, unless it resets it.
            if not isinstance(word, StringValue) or word.text not in armed:
                raise UnsupportedSourceError("an unknown timer", element)
            armed[word.text] = choice(self.live, FALSE, armed[word.text])
        thing.attributes["armed"] = TimerSet(armed)

    # Control flow

    def _run_scoped(self, bound: Mapping[str, Value], run: Callable[[], None]) -> None:
        """Run a block and then forget the variables that it introduced, because they may be unbound on other paths."""
        before = dict(self.locals)
        self.locals |= bound
        run()
        self.locals = {name: value for name, value in self.locals.items() if name in before}

    def _run_if(self, test: ast.expr, body: Sequence[ast.stmt], orelse: Sequence[ast.stmt]) -> None:
        holds = self.evaluate_condition(test)
        before = self.live
        self.live = conjunction((before, holds))
        self._run_scoped({}, lambda: self._run_body(body))
        after = self.live
        self.live = conjunction((before, negation(holds)))
        self._run_scoped({}, lambda: self._run_body(orelse))
        self.live = disjunction((after, self.live))

    def _run_for(self, name: str, domain: ast.expr, body: Sequence[ast.stmt], node: ast.AST) -> None:
        members = set_of(self.evaluate(domain), domain)
        if name in self.locals:
            raise UnsupportedSourceError(f"`{name}`, which the loop changes", node)
        if any(True for _ in _find_early_exits(body)):
            raise UnsupportedSourceError("a loop that is left early", node)
        for process in everyone_of(self.setting, members.kind):
            before = self.live
            self.live = conjunction((before, members.has(process)))
            self._run_scoped({name: process}, lambda: self._run_body(body))
            self.live = before

    def _run_match(self, subject: Value, cases: Sequence[ast.match_case]) -> None:
        match cases[-1]:
            case ast.match_case(ast.MatchAs(None, None), None, [ast.Raise(ast.Call(ast.Name("TypeError")), None)]):
                pass
            case _:
                raise UnsupportedSourceError("a `match` without a final case that raises an error", cases[-1].pattern)
        for case in cases[:-1]:
            if self._is_chosen(subject, case):
                self._run_body(case.body)
                return
        raise UnsupportedSourceError("a value that no case matches")

    def _is_chosen(self, subject: Value, case: ast.match_case) -> bool:
        """Return whether a case matches the subject, which is a message or a timer's name."""
        match case.pattern, case.guard, subject:
            case ast.MatchClass(ast.Name(name), [], [], []), None, MessageValue(message, _) if (
                name in self.module.messages
            ):
                self.is_imported(name, case.pattern)
                return self.module.messages[name][0] == message
            case ast.MatchValue(ast.Constant(str(text))), None, StringValue(word):
                return text == word
            case _:
                raise UnsupportedSourceError("a case", case.pattern)


def _find_early_exits(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    """Yield the `return`, `break` and `continue` statements in a loop's body."""
    for statement in body:
        for node in ast.walk(statement):
            if isinstance(node, ast.Return | ast.Break | ast.Continue):
                yield node
