"""Define a transition system with an inductive invariant, and turn it into proof obligations."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import ClassVar

from oneleader.modelcheck.proof.trusted.encode.obligations import ObligationFile
from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    REAL,
    Formula,
    Function,
    SymbolicUniverse,
    Universal,
    Universe,
    Value,
    all_of,
    call,
    choose,
    negate,
    render,
    same,
)
from oneleader.modelcheck.proof.trusted.solvers import BEGIN, END

Signature = Mapping[str, tuple[str, ...]]
"""The sorts of each function's arguments, followed by the sort of its result."""


class State:
    """An immutable state. Each attribute is a function, such as `state.term(node)`."""

    def __init__(self, functions: Mapping[str, Function]) -> None:
        self.functions = functions

    def __getattr__(self, name: str) -> Function:
        try:
            return self.functions[name]
        except KeyError:
            raise AttributeError(name) from None

    def where(self, matches: Function, **values: Value) -> State:
        """Return a state in which the named functions have new values for the arguments that satisfy `matches`.

        A value may be a function of the same arguments.
        """

        def update(old: Function, new: Value, *arguments: Value) -> Value:
            is_changed = matches(*arguments)
            if is_changed is False:
                return old(*arguments)
            value = new(*arguments) if callable(new) else new
            return value if is_changed is True else choose(is_changed, value, old(*arguments))

        # A run that is executed would otherwise evaluate its early states again for every later one.
        updated = {name: cache(partial(update, self.functions[name], value)) for name, value in values.items()}
        return State({**self.functions, **updated})

    def at(self, *key: Value, **values: Value) -> State:
        """Return a state in which the named functions have new values for the arguments that start with `key`."""
        return self.where(lambda *arguments: all_of(*map(same, arguments, key)), **values)


Step = tuple[Value, State]
"""The condition under which a step is enabled, and the state after it."""
type Hint = tuple[Value, ...]
"""The name of an axiom or a clause, followed by the terms at which to instantiate it."""


class Model(ABC):
    """A transition system. Each entry of `STEPS` names a method `(state, *arguments) -> Step`.

    `fixed` holds the functions of `FIXED`, which never change. By default, they and the universe are symbolic. Pass
    Python functions and a `FiniteUniverse` to execute the model. `flaw` selects one of the `FLAWS`, which are negative
    controls: each must make the proof fail.
    """

    NAME: ClassVar[str]
    FIXED: ClassVar[Signature]
    VARIABLES: ClassVar[Signature]
    STEPS: ClassVar[Mapping[str, tuple[str | tuple[str, ...], ...]]]
    """The sorts of each step's arguments. A tuple stands for a function with that signature."""
    FLAWS: ClassVar[tuple[str, ...]]
    HINTED: ClassVar[tuple[str, ...]] = ()
    """The axioms and clauses that are assumed only through `hints`, because solvers would get lost in them."""

    def __init__(
        self, universe: Universe | None = None, fixed: Mapping[str, Function] | None = None, flaw: str = ""
    ) -> None:
        if flaw and flaw not in self.FLAWS:
            raise ValueError(f"{self.NAME} has no negative control {flaw!r}")
        self.every = (universe or SymbolicUniverse()).every
        self.fixed = State(_make_symbols(self.FIXED) if fixed is None else fixed)
        self.flaw = flaw

    @abstractmethod
    def axioms(self) -> Mapping[str, Value]:
        """Return what is assumed about the fixed functions."""

    @abstractmethod
    def initial(self) -> State:
        """Return the initial state."""

    @abstractmethod
    def invariant(self, state: State) -> Mapping[str, Value]:
        """Return the clauses of the inductive invariant."""

    @abstractmethod
    def claims(self, state: State) -> Mapping[str, Value]:
        """Return the properties that the invariant implies."""

    def hints(self, state: State, step: str, arguments: Sequence[Value], goal: str, *some: Value) -> Iterable[Hint]:
        """Return the instances that prove the clause or claim `goal` for the elements `some`.

        `step` is empty for a claim. A wrong hint can only make the proof fail.
        """
        return ()

    def make_state(self, **values: Value) -> State:
        """Return a state with the given functions or constant values. All other variables are false or zero."""
        defaults = {name: False if sorts[-1] == BOOL else 0 for name, sorts in self.VARIABLES.items()}
        return State({name: _as_function(value) for name, value in (defaults | values).items()})


def _as_function(value: Value) -> Function:
    return value if callable(value) else lambda *_: value


def _make_symbols(signature: Signature, prefix: str = "") -> dict[str, Function]:
    return {name: partial(call, prefix + name) for name in signature}


def build_model_obligations(model: Model) -> Iterator[ObligationFile]:
    """Yield the scripts which show that a symbolic model's invariant is inductive and implies its claims."""
    before = State(_make_symbols(model.VARIABLES))
    invariant = model.invariant(before)
    assumed = {**model.axioms(), **invariant}
    initial, definitions = _define_state(model, model.initial(), before)
    title = "the invariant holds initially"
    yield _write_script(model, "initial", title, model.axioms(), definitions, model.invariant(initial), lambda *_: ())
    for step, parameters in model.STEPS.items():
        names = {f"argument{index}": sort for index, sort in enumerate(parameters, 1)}
        arguments = [Formula(name) if isinstance(sort, str) else partial(call, name) for name, sort in names.items()]
        guard, changed = getattr(model, step)(before, *arguments)
        after, definitions = _define_state(model, changed, before)
        declarations = (_declare(name, (sort,) if isinstance(sort, str) else sort) for name, sort in names.items())
        lines = [f"; the step {step}", *declarations, f"(assert {render(guard)})", *definitions]
        if goals := {name: clause for name, clause in model.invariant(after).items() if clause != invariant[name]}:
            title = f"{step} preserves the invariant"
            hints = partial(model.hints, before, step, arguments)
            yield _write_script(model, f"step-{step}", title, assumed, lines, goals, hints)
    title = "the invariant implies the claims"
    hints = partial(model.hints, before, "", ())
    yield _write_script(model, "claims", title, assumed, [], model.claims(before), hints)


def make_lemma(name: str, script: str) -> ObligationFile:
    """Return the obligation of a script with one query, whose first line is a comment that states it."""
    title = script.partition("\n")[0].removeprefix("; ")
    return ObligationFile(name, title, script, (title,))


def _write_script(
    model: Model,
    name: str,
    title: str,
    assumed: Mapping[str, Value],
    step: Sequence[str],
    goals: Mapping[str, Value],
    hints: Function,
) -> ObligationFile:
    signature = {**model.FIXED, **model.VARIABLES}
    sorts = dict.fromkeys(sort for listed in signature.values() for sort in listed if sort not in (BOOL, INT, REAL))
    lines = [f"; {model.NAME}: {title}", "(set-logic ALL)", *(f"(declare-sort {sort} 0)" for sort in sorts)]
    lines += (_declare(function, listed) for function, listed in signature.items())
    lines += (f"; {key}\n(assert {render(assumed[key])})" for key in assumed if key not in model.HINTED)
    lines += step
    for goal, formula in goals.items():
        some = {f"some{index}": sort for index, sort in enumerate(getattr(formula, "sorts", ()), 1)}
        instance = formula.body(*map(Formula, some)) if isinstance(formula, Universal) else formula
        lines += (f"; goal: {goal}", BEGIN, *(_declare(constant, (sort,)) for constant, sort in some.items()))
        for key, *terms in hints(goal, *map(Formula, some)):
            lines.append(f"; an instance of: {key}\n(assert {render(assumed[key].body(*terms))})")
        lines += (f"(assert {render(negate(instance))})", "(check-sat)", END)
    return ObligationFile(f"{model.NAME}-{name}", f"{model.NAME}: {title}", "\n".join(lines) + "\n", tuple(goals))


def _declare(name: str, sorts: tuple[str, ...]) -> str:
    return f"(declare-fun {name} ({' '.join(sorts[:-1])}) {sorts[-1]})"


def _define_state(model: Model, state: State, before: State) -> tuple[State, list[str]]:
    """Name each function that differs from `before`. Return the state in terms of these names, and the definitions."""
    changed = {
        name: sorts for name, sorts in model.VARIABLES.items() if state.functions[name] is not before.functions[name]
    }
    definitions = []
    for name, (*sorts, result) in changed.items():
        parameters = [f"?x{index}" for index in range(1, len(sorts) + 1)]
        binders = " ".join(f"({parameter} {sort})" for parameter, sort in zip(parameters, sorts, strict=True))
        body = render(state.functions[name](*map(Formula, parameters)))
        body = f"{body}.0" if result == REAL and body.isdecimal() else body
        definitions.append(f"(define-fun next/{name} ({binders}) {result} {body})")
    return State({**before.functions, **_make_symbols(changed, "next/")}), definitions
