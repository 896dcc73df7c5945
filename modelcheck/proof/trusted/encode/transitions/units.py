"""Represent one kind of step as a guard and a set of updates."""

from collections.abc import Callable, Mapping

from oneleader.modelcheck.proof.trusted.encode.logic import FALSE, Term, apply, conjunction, substitute, variable
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import SendEffect
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Handler

POST_STATE_PREFIX = "next/"
"""The name prefix for the post-state value of a symbol that a step changes."""

Changes = dict[str, Callable[[tuple[Term, ...]], Term]]
"""The new values of symbols, by name, as functions of their arguments. Each is expressed over the pre-state."""

type Functions = tuple[tuple[str, tuple[str, ...], str], ...]
"""Function declarations, as (name, argument sorts, result sort)."""


@immutable
class SymbolDefinition:
    """The definition of a symbol as a function of its arguments."""

    parameters: tuple[Term, ...]
    body: Term

    def at(self, arguments: tuple[Term, ...]) -> Term:
        return substitute(self.body, dict(zip(self.parameters, arguments, strict=True)))


@immutable
class Arrival:
    """The message that a step delivers. `columns` are the constants for its arguments."""

    message: str
    sender: Term
    columns: tuple[Term, ...]


@immutable
class Unit:
    """One kind of step.

    `constants` and `functions` are its parameters, and the step can be taken for any values of them that satisfy
    `enabled`. `handler` is None if no handler runs. `sent` lists its sends in order.
    """

    name: str
    step: StepKind
    actor: str
    handler: Handler | None
    constants: tuple[Term, ...]
    functions: Functions
    enabled: Term
    fails: Term
    changes: Mapping[str, SymbolDefinition]
    sent: tuple[SendEffect, ...] = ()
    arrival: Arrival | None = None

    @property
    def has_actor(self) -> bool:
        """Whether one process takes the step, unlike a tick, a partition or the loss of a message."""
        return self.constants[:1] == (actor_term(self.actor),)

    def after(self, before: View) -> View:
        """Return the post-state, with the definitions of the changed symbols inlined."""

        def view(symbol: str, arguments: tuple[Term, ...]) -> Term:
            changed = self.changes.get(symbol)
            return changed.at(arguments) if changed is not None else before(symbol, arguments)

        return view

    def after_named(self, setting: Setting) -> View:
        """Return the post-state, which refers to the changed symbols by name, as in `next/node.term`."""

        def view(symbol: str, arguments: tuple[Term, ...]) -> Term:
            sort = setting.symbols[symbol].result
            return apply(POST_STATE_PREFIX + symbol if symbol in self.changes else symbol, sort, *arguments)

        return view


@immutable
class IntermediateState:
    """A state in the middle of a step, expressed over the pre-state."""

    setting: Setting
    view: View

    def after(self, changes: Changes) -> IntermediateState:
        """Return this state with `changes` applied."""

        def view(symbol: str, arguments: tuple[Term, ...]) -> Term:
            changed = changes.get(symbol)
            return changed(arguments) if changed is not None else self.view(symbol, arguments)

        return IntermediateState(self.setting, view)


@immutable
class HandlerEffects:
    """The effects of a handler: its changes, its failure condition and its sends."""

    handler: Handler | None
    changes: Changes
    fails: Term = FALSE
    sent: tuple[SendEffect, ...] = ()


def actor_term(kind: str) -> Term:
    """Return the constant for the process that takes the step."""
    return apply("actor", process_sort(kind))


def make_unit(
    before: IntermediateState,
    name: str,
    step: StepKind,
    kind: str,
    constants: tuple[Term, ...],
    enabled: tuple[Term, ...],
    outcome: HandlerEffects,
    functions: Functions = (),
) -> Unit:
    """Build the unit for a step of a process of type `kind`, omitting the changes that have no effect."""
    changes = {}
    for symbol, function in outcome.changes.items():
        parameters = tuple(
            variable(f"x{i + 1}!", sort) for i, sort in enumerate(before.setting.symbols[symbol].arguments)
        )
        body = function(parameters)
        if body is not before.view(symbol, parameters):
            changes[symbol] = SymbolDefinition(parameters, body)
    guard = conjunction(enabled)
    return Unit(name, step, kind, outcome.handler, constants, functions, guard, outcome.fails, changes, outcome.sent)
