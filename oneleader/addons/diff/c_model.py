"""Generate C for the synchronous product of two protocols.

Each step of the first protocol is taken in both, and the search continues while they are observably equal.
`oneleader.addons.diff.trace_inclusion` defines the semantics.
"""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.addons.diff.product import ProductProtocol
from oneleader.addons.diff.trace_inclusion import build_initial_event
from oneleader.modelcheck.native.generation.emit import ModelSource, assemble_program
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.expressions import emit_expression
from oneleader.modelcheck.native.generation.flags import emit_flag_test
from oneleader.modelcheck.native.generation.handlers import (
    Emitter,
    EventFunction,
    ReturnTemplates,
    bounds_of,
    emit_event_function,
    emit_load,
)
from oneleader.modelcheck.native.generation.rows import block_masks
from oneleader.modelcheck.native.generation.steps import expand
from oneleader.modelcheck.native.generation.time import emit_advance_clocks, may_fire
from oneleader.modelcheck.native.generation.values import c_type, field_name, kind_name, restart_names
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.spec.environment import Flag
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.protocol import Compare, Comparison, OnTimeout, ProcessKind, Protocol, Read, Self, TimerClock
from oneleader.spec.types import ProcessType

PARTED = CheckedProperty("parted", True, True)
"""The search target: a step after which the two protocols are observably different."""
OF_ITSELF = ReturnTemplates(
    result="enum handled",
    ran="return HANDLED;",
    idle="return HANDLED;",
    beyond="{{ bound_reached(w, {bound}); return BEYOND; }}",
    failed="return FAILED;",
)
"""The exits of one protocol's handler. It returns a status and leaves its changes in the process's row."""


@immutable
class _ProductEmission(EmitContext):
    """An emission that has `start` and `nothing` events even without handlers, because lost state is observable."""

    def function(self, kind: str, name: str) -> EventFunction | None:
        event = super().function(kind, name)
        if event is None and name in ("start", "nothing"):
            return EventFunction(f"{kind_name(kind)}___{name}", self.model.protocol.kind(kind), (), ())
        return event


def emit_product(united: ProductProtocol, *, heeds_bounds: bool) -> ModelSource:
    """Generate the C model of the product.

    If `heeds_bounds` is true, a step in which only the other protocol exceeds a bound is reported as a possible
    divergence. Otherwise such steps are not covered.

    Raises:
        UnsupportedModelError: The initial states differ, or the native engine cannot represent the model.
    """
    restart_names()
    start = build_initial_event(united.problem)
    if start.both is None:
        raise UnsupportedModelError("the initial states differ")
    layout = Layout(united.model, united.reductions.armed)
    e = _ProductEmission(layout, bounds_of(layout), (PARTED,), united.reductions)
    state = united.combine_states(start.both)
    program = assemble_program(
        e,
        state,
        lambda emission: _emit_events(emission, united, heeds_bounds),
        lambda emission: expand(
            emission,
            lambda _, index, kind: _emit_timeouts(emission, index, kind, united),
            lambda _: _emit_tick(emission, united),
        ),
    )
    first = Successor(Step(StepKind.ACTION, None, "start"), state, None, None, frozenset(), ())
    return ModelSource(program, layout, e.properties, e.bounds, e.reductions, first)


def _emit_events(e: EmitContext, united: ProductProtocol, heeds_bounds: bool) -> Iterator[str]:
    yield f"#define HEEDS_BOUNDS {int(heeds_bounds)}"
    yield "enum handled { HANDLED, BEYOND, FAILED };"
    for index, kind in e.kinds():
        emitter = Emitter(e.layout, e.bounds, kind, e.context("base"), OF_ITSELF)
        yield _emit_observable_equality(united, emitter)
        yield _emit_merge(e, united, index, kind)
        seen = [
            item for item in e.functions() if item.kind == kind and not isinstance(item.handlers[0].event, OnTimeout)
        ]
        names = [item.name for item in seen]
        always = [item for name in ("start", "nothing") if (item := e.function(kind.name, name)) is not None]
        for function in (*seen, *(item for item in always if item.name not in names)):
            yield from _emit_event(function, emitter, united)
        for timer in _list_timers(united, kind):
            own = (OnTimeout(timer), OnTimeout(united.prefix + timer))
            handlers = tuple(item for item in e.model.protocol.handlers if item.kind == kind.name and item.event in own)
            function = EventFunction(f"{kind_name(kind.name)}___timeout_{timer}", kind, handlers, ())
            yield from _emit_event(function, emitter, united, timed=True)
        for other_timer in united.other.kind(kind.name).timers:
            if other_timer.name.removeprefix(united.prefix) not in _list_timers(united, kind):
                yield from _emit_unshared_timeout(other_timer.name, emitter, united)


def _emit_unshared_timeout(timer: str, emitter: Emitter, united: ProductProtocol) -> Iterator[str]:
    """Emit the other protocol's handler for a timer that `subject` lacks. It may have to fire before time advances."""
    kind = emitter.kind
    event = OnTimeout(timer)
    if handlers := tuple(
        handler for handler in united.other.handlers if handler.kind == kind.name and handler.event == event
    ):
        name = f"other_{kind_name(kind.name)}___timeout_{timer.removeprefix(united.prefix)}"
        yield emit_event_function(EventFunction(name, kind, handlers, ()), emitter)


def _emit_event(
    function: EventFunction, emitter: Emitter, united: ProductProtocol, *, timed: bool = False
) -> Iterator[str]:
    """Emit each protocol's handler function for an event, and the function that calls both.

    For a timeout, `other_fires` is 0 if the timer cannot fire in the other protocol. Raises UnsupportedModelError if a
    handler uses `wait` or `choose`.
    """
    if any(handler.waits or handler.choices for handler in function.handlers):
        raise UnsupportedModelError("the native engine cannot compare specs that use `wait` or `choose`")
    words = emitter.layout.rows[emitter.layout.model.kind_index[function.kind.name]].words
    arguments = "".join(f", x{i}" for i in range(len(function.parameters)))
    results = []
    for side, row, of in (("mine", "y", united.subject), ("other", "z", united.other)):
        result = "HANDLED"
        if handlers := tuple(handler for handler in function.handlers if handler in of.handlers):
            own = replace(function, name=f"{side}_{function.name}", handlers=handlers)
            yield emit_event_function(own, emitter)
            result = f"{own.name}(w, from, base, {row}, me, step{arguments})"
        results.append(result)
    parameters = "".join(f", {c_type(of)} x{i}" for i, of in enumerate(function.parameters))
    if timed:
        parameters, results[1] = ", int other_fires", f"other_fires ? {results[1]} : HANDLED"
    yield (
        f"static void {function.name}(struct worker *w, const uint64_t *from, const uint64_t *base, uint64_t *y, "
        f"int64_t me, uint32_t step{parameters})\n{{\n"
        f"    uint64_t z[{words + 1}];\n    copy_words(z, y, {words});\n"
        f"    const enum handled by_mine = {results[0]};\n"
        f"    if (!moves_{kind_name(function.kind.name)}(from, base, me, y, by_mine))\n        return;\n"
        f"    const enum handled by_other = {results[1]};\n"
        f"    meet_{kind_name(function.kind.name)}(w, from, base, me, y, by_mine, z, by_other, step);\n}}"
    )


def _emit_merge(e: EmitContext, united: ProductProtocol, index: int, kind: ProcessKind) -> str:
    """Emit the code that compares and merges the results after both protocols have handled an event."""
    row = e.layout.rows[index]

    def bits(protocol: Protocol) -> str:
        masks = [0] * row.words
        own = protocol.kind(kind.name)
        names = [
            f"var_{variable.name}" for variable in own.variables if (kind.name, variable.name) not in united.shared
        ]
        for name in (*names, *(f"armed_{timer.name}" for timer in own.timers)):
            block = row.blocks.get(name)  # A timer that is always armed has no block.
            for word, mask in block_masks(block).items() if block is not None else ():
                masks[word] |= mask
        return ", ".join(f"UINT64_C({hex(mask)})" for mask in masks) or "0"

    words = {"LENGTH": row.words, "OFFSET": e.layout.offsets[index], "PROCESSES": e.layout.offsets[-1]}
    own = {"BITS_OF_MINE": bits(united.subject), "BITS_OF_OTHER": bits(united.other)}
    return read_c_source("product_step.c", {**words, **own, "KIND": kind_name(kind.name)})


def _emit_observable_equality(united: ProductProtocol, emitter: Emitter) -> str:
    """Emit a C function that tests whether a process is observably equal in both protocols."""
    kind = emitter.kind
    subject = {variable.name: f"v_{variable.name}" for variable in kind.variables}
    context = replace(emitter.context, kind=kind.name, me="me", mine=subject)
    me = Self(ProcessType(kind.name))
    tests = []
    for of_kind, name in united.problem.seen:
        if of_kind == kind.name:
            of = kind.variable(name).type
            same = Compare(Comparison.EQUAL, Read(me, name, of), Read(me, united.prefix + name, of))
            tests.append(emit_expression(same, context))
    leaders = (united.subject.leader, united.other.leader)
    if united.problem.leads and all(one is not None and one.kind == kind.name for one in leaders):
        one, other = (f"!!{emit_expression(of.condition, context)}" for of in leaders if of is not None)
        tokens = " == ".join(emit_expression(of.token, context) for of in leaders if of is not None)
        tests.append(f"(!{kind_name(kind.name)}___up(y) || ({one} == {other} && (!{one} || {tokens})))")
    loads = "\n".join(f"    {emit_load(variable, emitter)}" for variable in kind.variables)
    return (
        f"static inline int look_alike_{kind_name(kind.name)}(int64_t me, const uint64_t *y)\n{{\n{loads}\n"
        f"    return {' && '.join(tests) or '1'};\n}}"
    )


# Timers and time -----------------------------------------------------------------------------------------------------


def _list_timers(united: ProductProtocol, kind: ProcessKind) -> tuple[str, ...]:
    """Return the names of the timers that `subject` declares for a process type."""
    return tuple(timer.name for timer in united.subject.kind(kind.name).timers)


def _emit_timeouts(e: EmitContext, index: int, kind: ProcessKind, united: ProductProtocol) -> Iterator[str]:
    """Emit the timeout steps of `subject`. The same timer also fires in the other protocol if it is enabled there."""
    row = e.row(index, "me", "from")
    copied = e.copy_row(index)
    known = {timer.name for timer in kind.timers}
    for timer in _list_timers(united, kind):
        other = united.prefix + timer
        armed, armed_there = f"{kind_name(kind.name)}___armed_{timer}", f"{kind_name(kind.name)}___armed_{other}"
        fires_there = f"{armed_there}({row}) && {may_fire(e, kind, other, row)}" if other in known else "0"
        disarmed_there = f" if (other_fires) set_{armed_there}(y, 0);" if other in known else ""
        yield (
            f"    if ({armed}({row}) && {may_fire(e, kind, timer, row)}) {{ const int other_fires = {fires_there}; "
            f"{copied} set_{armed}(y, 0);{disarmed_there} "
            f"{kind_name(kind.name)}___timeout_{timer}(w, from, from, y, me, STEP, other_fires); }}"
        )


def _emit_tick(e: EmitContext, united: ProductProtocol) -> Iterator[str]:
    """Emit the tick step of `subject`.

    A timer that is due in the other protocol fires silently if that has no effect. Otherwise time cannot advance
    there, and the protocols diverge.
    """
    subject, other = united.subject.clocks, united.other.clocks
    if subject is None or other is None:
        return
    yield f"""
    {{
        uint64_t rows[ROW_WORDS];
        int may = 1;
        memcpy(rows, from, sizeof rows);
{emit_advance_clocks(e, subject)}
        if (may && !same_words(rows, from, ROW_WORDS)) {{
            const uint64_t *const base = from;
            int follows = 1;
{"".join(_emit_timer_advance(e, clock, united) for clock in other.timers)}
            if (follows) finish(w, from, rows, STEP, 1);
            else found_in_step(w, 0);
        }}
    }}"""


def _emit_timer_advance(e: EmitContext, clock: TimerClock, united: ProductProtocol) -> str:
    """Emit the code that advances one of the other protocol's timers during a tick.

    If the timer is due, its handler runs on a copy of the process's row. Apart from dead variables, the result must
    equal the row with the timer disarmed.
    """
    index = e.model.kind_index[clock.kind]
    kind = e.model.protocol.kinds[index]
    words = e.layout.rows[index].words
    row = e.row(index, "me", "rows")
    count = field_name(clock.kind, clock.variable)
    handled = f"other_{kind_name(clock.kind)}___timeout_{clock.timer.removeprefix(united.prefix)}"
    return e.emit_process_loop(
        index,
        f"""
            const int64_t count = {count}({row});
            if (count >= {clock.longest} && !{emit_flag_test(e, kind, Flag.PAUSED, row)}) {{
                uint64_t z[{words + 1}], off[{words + 1}];
                copy_words(z, {row}, {words});
                set_{kind_name(clock.kind)}___armed_{clock.timer}(z, 0);
                copy_words(off, z, {words});
                set_{count}(off, {NOT_ARMED});
                const enum handled fired = {handled}(w, from, base, z, me, STEP);
                settle_{kind_name(clock.kind)}(z);
                settle_{kind_name(clock.kind)}(off);
                if (fired != HANDLED || !same_words(z, off, {words})) {{
                    follows = 0;
                    break;
                }}
                copy_words({row}, off, {words});
            }} else if (count >= 0 && count < {clock.top}) set_{count}({row}, count + 1);""",
    )
