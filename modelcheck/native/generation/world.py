"""Generate the C code for the steps of the environment: the faults and recoveries defined in `spec.environment`."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.native.c_syntax import emit_bits, emit_if
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.flags import are, emit_set_flags
from oneleader.modelcheck.native.generation.handler_calls import fault_label, run
from oneleader.modelcheck.native.generation.rows import get
from oneleader.modelcheck.native.generation.values import emit_constant, field_name, kind_name
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states.labels import HEAL, ActionKind
from oneleader.spec.environment import RECOVERY, RESUMPTION, NetworkStep, ProcessStep, StateLoss
from oneleader.spec.protocol import Fault, ProcessKind, Variable
from oneleader.spec.types import MapType


def emit_fault_steps(context: EmitContext) -> Iterator[str]:
    """Yield C code for all faults and recoveries.

    Faults occur only before stabilization, and crashed processes do not recover from the phase LEFT on. See `enum
    phase`.
    """
    clocks = context.model.protocol.clocks
    for fault, step in context.model.steps_of_faults:
        if fault.up_to != 0:
            yield _emit_fault(context, fault, step)
    for index, kind in context.kinds():
        recovery = _emit_process_step(context, index, kind, RECOVERY, "from")
        yield emit_if(context.layout.has_crash, f"    if (model_phase < LEFT) {{\n{recovery}\n    }}")
    if context.layout.has_sides:
        yield f"    LABEL({context.emit_label(ActionKind.RETURN, HEAL)});\n    heal(w, from);"
    for pause in clocks.pauses if clocks is not None else ():
        index = context.model.kind_index[pause.kind]
        yield _emit_process_step(context, index, context.model.protocol.kinds[index], RESUMPTION, "from")


def _emit_fault(context: EmitContext, fault: Fault, step: ProcessStep | NetworkStep) -> str:
    """Return C code for the steps of one fault. Each step increments the fault's counter if it is bounded."""
    condition, base, increment = "model_phase == FAULTY", "from", ""
    if fault.up_to is not None:
        block, offset = (
            context.layout.rows[-1].blocks[f"spent{context.model.bounded_faults.index(fault)}"],
            context.layout.offsets[-1],
        )
        condition += f" && {get(block, f'(from + {offset})')} < {fault.up_to}"
        base = "base"
        word = offset + block.word
        increment = f"memcpy(base, from, ROW_BYTES); base[{word}] += {emit_bits(1 << block.shift)};"
    match step:
        case ProcessStep():
            affected = ((index, kind) for index, kind in context.kinds() if fault.happens_to(kind.name))
            steps = "\n".join(_emit_process_step(context, index, kind, step, base) for index, kind in affected)
        case NetworkStep():
            steps = f"    split(w, from, {base});"
        case _:
            assert_never(step)
    return f"    if ({condition}) {{\n    {increment} {fault_label(context)}\n{steps}\n    }}"


def _emit_process_step(context: EmitContext, index: int, kind: ProcessKind, step: ProcessStep, base: str) -> str:
    """Return C code that applies an environment step to each eligible process of one type."""
    fault = "STEP" if step in (RECOVERY, RESUMPTION) else "FAULT"
    name = "start" if step.starts else "nothing"
    spared = [
        f"me == {process.number}" for process in context.model.spared if process.kind == kind.name and fault == "FAULT"
    ]
    skipped = f"if ({' || '.join(spared)}) continue;" if spared else ""
    return context.emit_acting_loop(
        index,
        f"""
        {skipped}
        if (!({are(context, kind, step.needs, context.row(index, "me", "from"))})) continue;
        {context.copy_row(index)}
        {emit_erase_call(kind, step.forgets)}
        {emit_set_flags(context, kind, step.sets)}
        {run(context, index, name, base, step=fault)}""",
    )


# State loss ----------------------------------------------------------------------------------------------------------


def emit_erase_call(kind: ProcessKind, what: StateLoss) -> str:
    """Return a C statement that erases the volatile state, or all state, of the process in row `y`."""
    return "" if what is StateLoss.NOTHING else f"{kind_name(kind.name)}___forget_{what.name.lower()}(y);"


def emit_erase_functions(context: EmitContext) -> Iterator[str]:
    """Yield the C functions that `emit_erase_call` calls. They also stop all timers."""
    for _, kind in context.kinds():
        for loss in (StateLoss.MEMORY, StateLoss.DISK):
            lost = [v for v in kind.variables if not v.survives(disk_loss=loss is StateLoss.DISK)]
            lines = [
                *(_emit_reset(context, kind, variable) for variable in lost),
                *(f"set_{kind_name(kind.name)}___armed_{timer.name}(y, 0);" for timer in kind.timers),
            ]
            head = f"static inline void {kind_name(kind.name)}___forget_{loss.name.lower()}(uint64_t *y)"
            yield head + "\n{\n    (void)y;\n" + "".join(f"    {line}\n" for line in lines) + "}"


def _emit_reset(context: EmitContext, kind: ProcessKind, variable: Variable) -> str:
    type_, setter = variable.type, f"set_{field_name(kind.name, variable.name)}"
    if isinstance(type_, MapType):
        value = emit_constant(variable.initial, type_.value)
        return f"for (int64_t key = 0; key < {context.model.size(type_.key.kind)}; key++) {setter}(y, key, {value});"
    return f"{setter}(y, {emit_constant(variable.initial, type_)});"


# Partitions ----------------------------------------------------------------------------------------------------------


def emit_partition_functions(context: EmitContext) -> Iterator[str]:
    """Yield the C functions `split` and `heal` and their helpers, if the network can be partitioned."""
    if not context.layout.has_sides:
        return
    read, write, first = [], [], 0
    for index, kind in context.kinds():
        row = context.row(index, "k", "rows")
        size = context.model.sizes[index]
        loop = f"    for (int k = 0; k < {size}; k++)\n        "
        read.append(f"{loop}cut |= (uint64_t){kind_name(kind.name)}___side({row}) << ({first} + k);")
        write.append(f"{loop}set_{kind_name(kind.name)}___side({row}, (int64_t)(cut >> ({first} + k) & 1));")
        first += size
    reads, writes = "\n".join(read), "\n".join(write)
    yield f"""
#define MODEL_PROCESSES {first}
static inline uint64_t cut_off(const uint64_t *rows)
{{
    uint64_t cut = 0;
{reads}
    return cut;
}}
static inline void set_cut_off(uint64_t *rows, uint64_t cut)
{{
{writes}
}}"""
    yield read_c_source("world.c")
