"""Generate `model_expand`, the C function that computes all successors of a state."""

from collections.abc import Callable, Iterator

from oneleader.modelcheck.native.generation.deliveries import from_links, from_set
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.flags import is_able
from oneleader.modelcheck.native.generation.handler_calls import run
from oneleader.modelcheck.native.generation.handlers import emit_limit
from oneleader.modelcheck.native.generation.time import emit_tick_step, may_fire
from oneleader.modelcheck.native.generation.values import c_type, emit_constant, from_code, kind_name
from oneleader.modelcheck.native.generation.world import emit_fault_steps
from oneleader.spec.protocol import OnAction, OnInput, ProcessKind
from oneleader.spec.types import count_of, is_nat

type Timeouts = Callable[[EmitContext, int, ProcessKind], Iterator[str]]


def expand(
    context: EmitContext,
    timeouts: Timeouts | None = None,
    passing: Callable[[EmitContext], Iterator[str]] = emit_tick_step,
) -> str:
    """Return the C function `model_expand`.

    `timeouts` and `passing` can replace the default generators for the timeouts of process `me` and the passage of
    time.
    """
    return f"""
static void model_expand(struct worker *w, const uint64_t *state)
{{
    uint64_t from[ROW_WORDS];
    unpack(state, from);
{_emit_steps(context, timeouts or _emit_timeouts, passing)}
}}"""


def emit_process_range_steps(context: EmitContext) -> str:
    """Return the C function `steps_of`, which expands a range of processes. Every step must belong to one process."""
    return f"""
static void steps_of(struct worker *w, const uint64_t *from, int64_t first, int64_t last)
{{
{_emit_steps(context, _emit_timeouts, emit_tick_step)}
}}"""


def _emit_steps(context: EmitContext, timeouts: Timeouts, passing: Callable[[EmitContext], Iterator[str]]) -> str:
    widest = max(1, *(row.words for row in context.layout.rows))
    parts = [
        "    static const uint64_t nothing[COVER_WORDS];",
        f"    uint64_t base[ROW_WORDS], y[{max(widest, 1)}];",
        "    (void)nothing; (void)base; (void)y;",
    ]
    for index, kind in context.kinds():
        able = f"    if (!({is_able(context, kind, context.row(index, 'me', 'from'))})) continue;"
        local_steps = [able, *timeouts(context, index, kind), *_emit_requests(context, index, kind)]
        if context.model.network.is_growing_set:
            parts.append(context.emit_acting_loop(index, "\n".join([*local_steps, *from_set(context, index, kind)])))
        else:
            loop = context.emit_process_loop(index, "\n".join(local_steps))
            parts += ["    if (!model_only_delivers)", loop, *from_links(context, index, kind)]
    return "\n".join([*parts, *emit_fault_steps(context), *passing(context)])


def _emit_timeouts(context: EmitContext, index: int, kind: ProcessKind) -> Iterator[str]:
    """Yield C code that fires the timers of process `me`, which must be able to act."""
    row = context.row(index, "me", "from")
    copy_row = context.copy_row(index)
    for timer in kind.timers:
        armed = f"{kind_name(kind.name)}___armed_{timer.name}"
        due = f"{armed}({row}) && {may_fire(context, kind, timer.name, row)}"
        fire = run(context, index, f"timeout_{timer.name}", "from")
        yield f"    if ({due}) {{ {copy_row} set_{armed}(y, 0); {fire} }}"


def _emit_requests(context: EmitContext, index: int, kind: ProcessKind) -> Iterator[str]:
    """Yield C code for the actions and inputs of process `me`, which must be able to act."""
    copy_row = context.copy_row(index)
    for function in context.functions():
        event = function.handlers[0].event
        if function.kind == kind and isinstance(event, OnAction):
            yield f"    {copy_row} {run(context, index, f'action_{event.name}', 'from')}"
        elif function.kind == kind and isinstance(event, OnInput):
            names = tuple(f"x{i}" for i in range(len(function.parameters)))
            step = f"{copy_row} {run(context, index, f'input_{event.name}', 'from', names)}"
            model = context.model
            tried = (caps.narrow_parameters(kind.name, event) for caps in (model.faulty_caps, model.caps))
            domains = zip(names, function.parameters, *tried, model.representatives[event], strict=True)
            for name, declared, lower, type_, values in reversed(list(domains)):
                value_count, value = str(len(values) or count_of(type_, model.size)), from_code(type_, f"{name}_code")
                if values:
                    table = ", ".join(emit_constant(item, declared) for item in values)
                    value = f"((const int64_t[]){{{table}}})[{name}_code]"
                elif is_nat(declared):
                    value_count = f"(uint64_t){emit_limit(count_of(type_, model.size), count_of(lower, model.size))}"
                loop = f"for (uint64_t {name}_code = 0; {name}_code < {value_count}; {name}_code++)"
                step = f"{loop} {{ const {c_type(type_)} {name} = {value}; {step} }}"
            yield f"    {step}"
