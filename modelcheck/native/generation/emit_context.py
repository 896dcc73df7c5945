"""Define the context that the C generators share: row addresses, expression contexts and event functions."""

from collections.abc import Iterator
from functools import cached_property
from typing import assert_never

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.generation.expressions import Context
from oneleader.modelcheck.native.generation.handlers import Bounds, EventFunction
from oneleader.modelcheck.native.generation.rows import emit_row_address
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.states.labels import ActionKind, labels_of, list_actions
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.events import group_handlers
from oneleader.spec.immutable import immutable
from oneleader.spec.types import Type


@immutable
class Goals:
    """The goals of a liveness check.

    `expressions` are the conditions of a property. They can refer to `Self` if `about` names a process type. If
    `elects` is true there are two built-in goals instead: a process leads with a token greater than any used before
    stabilization, and a process leads with at least the greatest of those tokens.
    """

    expressions: tuple[ir.Expression, ...] = ()
    about: str | None = None
    elects: bool = False


def goals_of(claim: ir.Property) -> Goals:
    return Goals((claim.expression,) if claim.then is None else (claim.expression, claim.then), claim.about)


@immutable
class EmitContext:
    layout: Layout
    bounds: Bounds
    properties: tuple[CheckedProperty, ...]
    reductions: Reductions
    goals: Goals | None = None
    """The goals, if the program is for a liveness check."""

    @property
    def labelled(self) -> bool:
        """Whether steps are labelled with their action."""
        return self.goals is not None

    @cached_property
    def labels(self) -> dict[tuple[ActionKind, str, str], int]:
        return labels_of(list_actions(self.layout))

    def emit_label(self, sort: ActionKind, name: str = "", kind: str = "") -> str:
        """Return a C expression for the first label of a group of actions. See `labels_of`."""
        return str(self.labels[sort, name, kind] if self.labelled else 0)

    @property
    def model(self) -> Model:
        return self.layout.model

    def context(self, state: str, after: str | None = None) -> Context:
        return Context(self.layout, None, "me", state, after)

    def row(self, index: int, number: str, rows: str) -> str:
        return emit_row_address(self.layout, index, number, rows)

    def emit_process_loop(self, index: int, body: str, variable: str = "me") -> str:
        size = self.model.sizes[index]
        return f"    for (int64_t {variable} = 0; {variable} < {size}; {variable}++) {{\n{body}\n    }}"

    def emit_acting_loop(self, index: int, body: str) -> str:
        """Return a C loop over the processes of one type that should take steps.

        With partial-order reduction, those are the processes with global indices in [`first`, `last`).
        """
        if not self.reductions.partial_order:
            return self.emit_process_loop(index, body)
        offset = sum(self.model.sizes[:index])
        size = self.model.sizes[index]
        header = f"int64_t me = first > {offset} ? first - {offset} : 0; me < {size} && me < last - {offset}; me++"
        return f"    for ({header}) {{\n{body}\n    }}"

    def copy_row(self, index: int, rows: str = "from") -> str:
        return f"copy_words(y, {self.row(index, 'me', rows)}, {self.layout.rows[index].words});"

    def kinds(self) -> Iterator[tuple[int, ir.ProcessKind]]:
        yield from enumerate(self.model.protocol.kinds)

    def functions(self) -> Iterator[EventFunction]:
        for kind in self.model.protocol.kinds:
            for handlers in group_handlers(self.model.protocol, kind.name).values():
                handler, same = handlers[0], tuple(handlers)
                parameters: tuple[Type, ...] = ()
                match handler.event:
                    case ir.OnMessage(message, locals_, sender):
                        name = f"message_{message}"
                        parameters = (sender.type, *(local.type for local in locals_))
                    case ir.OnInput(name, locals_):
                        name = f"input_{name}"
                        parameters = tuple(local.type for local in locals_)
                    case ir.OnTimeout(timer):
                        name = f"timeout_{timer}"
                    case ir.OnAction(name):
                        name = f"action_{name}"
                    case ir.OnStart():
                        name = "start"
                    case _:
                        assert_never(handler.event)
                yield EventFunction(f"{kind_name(kind.name)}___{name}", kind, same, parameters)

    def function(self, kind: str, name: str) -> EventFunction | None:
        full_name = f"{kind_name(kind)}___{name}"
        return next((f for f in self.functions() if f.name == full_name), None)
