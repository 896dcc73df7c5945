"""Translate a model to C. This module assembles the pieces that the other generators in this package produce."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.compilation.program import Dimensions, Program
from oneleader.modelcheck.native.generation import partial_order
from oneleader.modelcheck.native.generation.canonical import emit_canonical
from oneleader.modelcheck.native.generation.checks import check, emit_commit_functions
from oneleader.modelcheck.native.generation.emit_context import EmitContext, Goals
from oneleader.modelcheck.native.generation.goals import emit_definitions, emit_goal_functions
from oneleader.modelcheck.native.generation.handlers import Bounds, Emitter, bounds_of, emit_event_function
from oneleader.modelcheck.native.generation.network import (
    emit_drop_undeliverable,
    emit_link_helpers,
    emit_partition_helpers,
)
from oneleader.modelcheck.native.generation.reduce import emit_reductions
from oneleader.modelcheck.native.generation.rows import emit_accessors, emit_pack_functions
from oneleader.modelcheck.native.generation.shift_numbers import emit_rebase
from oneleader.modelcheck.native.generation.steps import expand
from oneleader.modelcheck.native.generation.values import restart_names
from oneleader.modelcheck.native.generation.world import emit_erase_functions, emit_partition_functions
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states import fingerprints
from oneleader.modelcheck.native.states.packing import pack
from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty, list_checked_properties
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.immutable import immutable


@immutable
class ModelSource:
    """A model's C program, and the meaning of the numbers in it.

    With partial-order reduction, every property in `checked` is evaluated like a step property, when a state is
    expanded.

    Attributes:
        layout: The position of each value in a packed state.
        checked: The properties, in the order in which the program numbers them.
        bounds: The bounds that can cut off a step, in the order in which the program numbers them.
        start: The initial step.
    """

    program: Program
    layout: Layout
    checked: tuple[CheckedProperty, ...]
    bounds: Bounds
    reductions: Reductions
    start: Successor

    @property
    def text(self) -> str:
        """The program as one translation unit."""
        return self.program.text

    def extend(self, *sources: str) -> ModelSource:
        """Return the model with more C code after the engine."""
        return replace(self, program=self.program.extend(*sources))


def emit(model: Model, reductions: Reductions, goals: Goals | None = None) -> ModelSource:
    """Translate a model to a C program.

    Args:
        model: The model to translate.
        reductions: The reductions to apply.
        goals: The goals of a liveness check. If given, the program includes `liveness.c`.

    Raises:
        UnsupportedModelError: A packed state cannot represent the model, or initialization fails or exceeds a bound.
    """
    restart_names()
    layout = Layout(model, reductions.armed)
    start = take_initial_step(model)
    if start.state is None or start.beyond is not None:
        raise UnsupportedModelError("initialization fails or exceeds a bound")
    emission = EmitContext(layout, bounds_of(layout), list_checked_properties(model), reductions, goals)
    if not reductions.partial_order:
        return ModelSource(
            assemble_program(emission, start.state), layout, emission.properties, emission.bounds, reductions, start
        )
    emission = replace(emission, properties=(*emission.properties, partial_order.TOO_MUCH))
    step_properties = tuple(replace(checked, in_step=True) for checked in emission.properties)
    program = assemble_program(emission, start.state, steps=partial_order.expand)
    return ModelSource(program, layout, step_properties, emission.bounds, reductions, start)


def assemble_program(
    emission: EmitContext,
    start: State,
    events: Callable[[EmitContext], Iterator[str]] | None = None,
    steps: Callable[[EmitContext], str] = expand,
) -> Program:
    """Assemble the C program. `events` emits the functions of the events, and `steps` the code that calls them."""
    layout, reductions, goals = emission.layout, emission.reductions, emission.goals
    model = [
        *emit_accessors(layout),
        emit_pack_functions(layout),
        *emit_partition_helpers(layout),
        *emit_link_helpers(layout),
        emit_drop_undeliverable(layout),
        *emit_reductions(layout, reductions),
        emit_rebase(layout, reductions.epochs),
        _emit_canonical(layout, reductions),
        *emit_commit_functions(emission),
        *emit_erase_functions(emission),
        *(events or _emit_event_functions)(emission),
        *emit_partition_functions(emission),
        steps(emission),
        check(emission),
        "" if reductions.partial_order else _INITIAL,
        "" if goals is None else emit_goal_functions(emission),
    ]
    dimensions = Dimensions(
        layout.words, len(emission.properties), len(emission.model.protocol.points), len(emission.bounds.names)
    )
    row_words = max(layout.row_words, 1)
    macros = f"#define ROW_WORDS {row_words}\n"
    macros += emit_definitions(emission)
    if reductions.partial_order:
        macros += partial_order.emit_definitions(emission)
        model += map(read_c_source, ("partial_order/unfold.c", "partial_order/local_states.c"))
    program = Program(
        dimensions,
        macros,
        "\n\n".join(model),
        start=tuple(pack(layout, start)),
        has_liveness=goals is not None,
        has_partial_order=reductions.partial_order,
        has_constants=bool(emission.model.given),
    )
    if reductions.fingerprints is not None:
        program = program.specialize(fingerprints.emit_definitions(layout.words, reductions.fingerprints))
    return program


def _emit_canonical(layout: Layout, reductions: Reductions) -> str:
    """Return the C function `canonical(rows)`. Symmetry can be switched off at run time."""
    if not reductions.symmetry:
        return _emit_without_symmetry(layout, "canonical")
    return "\n".join(
        [
            emit_canonical(layout).replace("void canonical(", "void canonical_of_orbit("),
            _emit_without_symmetry(layout, "canonical_alone"),
            "static inline void canonical(uint64_t *rows)\n{",
            "    if (model_symmetric)\n        canonical_of_orbit(rows);\n    else\n        canonical_alone(rows);\n}",
        ]
    )


def _emit_without_symmetry(layout: Layout, name: str) -> str:
    normalize = "normalise_sides(rows); " if layout.has_sides else ""
    return f"static inline void {name}(uint64_t *rows) {{ {normalize}(void)rows; }}"


_INITIAL = (
    "static void model_initial(struct worker *w)\n{\n"
    "    uint64_t state[STATE_CAPACITY];\n    model_canonical(model_start, state);\n    emit(w, state, 0, 1);\n}"
)


def _emit_event_functions(context: EmitContext) -> Iterator[str]:
    emitter = Emitter(context.layout, context.bounds, context.model.protocol.kinds[0], context.context("base"))
    for function in context.functions():
        yield emit_event_function(function, replace(emitter, kind=function.kind))
