"""Define the context that the C generators share: row addresses, expression contexts and event functions."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import assert_never

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.expressions import Context
from oneleader.modelcheck.native.handlers import Bounds, EventFunction, is_same_event
from oneleader.modelcheck.native.labels import ActionKind, labels_of, list_actions
from oneleader.modelcheck.native.state_layout import Layout
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Expression, Handler, OnAction, OnInput, OnMessage, OnStart, OnTimeout, ProcessKind
from oneleader.spec.types import Type


@immutable
class Goals:
    """The goals of a liveness check.

    `expressions` are the conditions of a property. They can refer to `Self` if `about` names a process type. If
    `elects` is true there are two built-in goals instead: a process leads with a token greater than any used before
    stabilization, and a process leads with at least the greatest of those tokens.
    """

    expressions: tuple[Expression, ...] = ()
    about: str | None = None
    elects: bool = False


@immutable
class LivenessCheck:
    """The goals of one liveness property, and the model and the reductions with which it is checked."""

    model: Model
    reductions: Reductions
    goals: Goals

    def can_share_program(self, other: LivenessCheck) -> bool:
        """Return whether two checks have the same steps, the same packed states and the same symmetry reduction.

        Sharing a program then changes neither a state count nor a counterexample.
        """
        return self._shared_part == other._shared_part

    @property
    def _shared_part(self) -> object:
        return (
            self.model.without_properties(),
            replace(self.reductions, variables=(), messages=(), epochs=(), left_out=()),
            any(claim.quorum_is_own for claim in self.model.protocol.properties),
            self.goals.elects,
        )


@dataclass(frozen=True)
class EmitContext:
    layout: Layout
    bounds: Bounds
    properties: tuple[CheckedProperty, ...]
    reductions: Reductions
    goals: Goals | None = None
    """The goals, if the program is for a liveness check."""
    other_checks: tuple[LivenessCheck, ...] = ()
    """The further liveness checks that the program can run. `model_property` selects them, starting with 1."""

    @property
    def reductions_by_property(self) -> tuple[Reductions, ...]:
        return (self.reductions, *(check.reductions for check in self.other_checks))

    @property
    def labelled(self) -> bool:
        """Whether steps are labelled with their action."""
        return self.goals is not None

    @cached_property
    def labels(self) -> dict[tuple[ActionKind, str, str], int]:
        return labels_of(list_actions(self.layout))

    @property
    def model(self) -> Model:
        return self.layout.model

    def context(self, state: str, after: str | None = None) -> Context:
        return Context(self.layout, None, "me", state, after)

    def row(self, index: int, number: str, rows: str) -> str:
        return f"({rows} + {self.layout.offsets[index]} + {number} * {self.layout.rows[index].words})"

    def emit_process_loop(self, index: int, body: str, variable: str = "me") -> str:
        size = self.model.sizes[index]
        return f"    for (int64_t {variable} = 0; {variable} < {size}; {variable}++) {{\n{body}\n    }}"

    def emit_acting_loop(self, index: int, body: str) -> str:
        """Return a C loop over the processes of one type that should take steps.

        With partial-order reduction, those are the processes with global indices in [`first`, `last`).
        """
        if not self.reductions.partial_order:
            return self.emit_process_loop(index, body)
        offset, size = sum(self.model.sizes[:index]), self.model.sizes[index]
        header = f"int64_t me = first > {offset} ? first - {offset} : 0; me < {size} && me < last - {offset}; me++"
        return f"    for ({header}) {{\n{body}\n    }}"

    def copy_row(self, index: int, rows: str = "from") -> str:
        return f"copy_words(y, {self.row(index, 'me', rows)}, {self.layout.rows[index].words});"

    def kinds(self) -> Iterator[tuple[int, ProcessKind]]:
        yield from enumerate(self.model.protocol.kinds)

    def functions(self) -> Iterator[EventFunction]:
        for kind in self.model.protocol.kinds:
            seen: list[Handler] = []
            for handler in self.model.protocol.handlers:
                if handler.kind != kind.name or any(is_same_event(handler.event, other.event) for other in seen):
                    continue
                seen.append(handler)
                same = tuple(
                    h
                    for h in self.model.protocol.handlers
                    if h.kind == kind.name and is_same_event(h.event, handler.event)
                )
                parameters: tuple[Type, ...] = ()
                match handler.event:
                    case OnMessage(message, locals_, sender):
                        name = f"message_{message}"
                        parameters = (sender.type, *(local.type for local in locals_))
                    case OnInput(name, locals_):
                        name = f"input_{name}"
                        parameters = tuple(local.type for local in locals_)
                    case OnTimeout(timer):
                        name = f"timeout_{timer}"
                    case OnAction(name):
                        name = f"action_{name}"
                    case OnStart():
                        name = "start"
                    case _:
                        assert_never(handler.event)
                yield EventFunction(f"{kind.name}___{name}", kind, same, parameters)

    def function(self, kind: str, name: str) -> EventFunction | None:
        full_name = f"{kind}___{name}"
        return next((f for f in self.functions() if f.name == full_name), None)
