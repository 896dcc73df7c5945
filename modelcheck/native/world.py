"""Generate the C code for the steps of the environment: the faults and recoveries defined in `spec.environment`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.native.emit_context import EmitContext
from oneleader.modelcheck.native.flags import are, emit_set_flags
from oneleader.modelcheck.native.handler_calls import fault_label, run
from oneleader.modelcheck.native.labels import HEAL, ActionKind
from oneleader.modelcheck.native.parameters import emit_bits, emit_if, emit_number
from oneleader.modelcheck.native.rows import get
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.values import emit_constant
from oneleader.spec.environment import RECOVERY, RESUMPTION, NetworkStep, ProcessStep, StateLoss
from oneleader.spec.protocol import Fault, ProcessKind, Variable
from oneleader.spec.types import MapType


def emit_fault_steps(e: EmitContext) -> Iterator[str]:
    """Yield C code for all faults and recoveries.

    Faults occur only before stabilization, and crashed processes do not recover from the phase LEFT on. See `enum
    phase`.
    """
    clocks = e.model.protocol.clocks
    for fault, step in e.model.steps_of_faults:
        if fault.up_to != 0:
            yield _emit_fault(e, fault, step)
    for index, kind in e.kinds():
        recovery = _emit_process_step(e, index, kind, RECOVERY, "from")
        yield emit_if(e.layout.has_crash, f"    if (model_phase < LEFT) {{\n{recovery}\n    }}")
    if e.layout.has_sides:
        yield f"    LABEL({e.emit_label(ActionKind.RETURN, HEAL)});\n    heal(w, from);"
    for pause in clocks.pauses if clocks is not None else ():
        index = e.model.kind_index[pause.kind]
        yield _emit_process_step(e, index, e.model.protocol.kinds[index], RESUMPTION, "from")


def _emit_fault(e: EmitContext, fault: Fault, step: ProcessStep | NetworkStep) -> str:
    """Return C code for the steps of one fault. Each step increments the fault's counter if it is bounded."""
    condition, base, increment = "model_phase == FAULTY", "from", ""
    if fault.up_to is not None:
        block, offset = e.layout.rows[-1].blocks[f"spent{e.model.bounded_faults.index(fault)}"], e.layout.offsets[-1]
        condition += f" && {get(block, f'(from + {emit_number(offset)})')} < {fault.up_to}"
        base = "base"
        word = emit_number(offset + block.word)
        increment = f"memcpy(base, from, ROW_BYTES); base[{word}] += {emit_bits(1 << block.shift)};"
    match step:
        case ProcessStep():
            affected = ((index, kind) for index, kind in e.kinds() if fault.happens_to(kind.name))
            steps = "\n".join(_emit_process_step(e, index, kind, step, base) for index, kind in affected)
        case NetworkStep():
            steps = f"    split(w, from, {base});"
        case _:
            assert_never(step)
    return f"    if ({condition}) {{\n    {increment} {fault_label(e)}\n{steps}\n    }}"


def _emit_process_step(e: EmitContext, index: int, kind: ProcessKind, step: ProcessStep, base: str) -> str:
    """Return C code that applies an environment step to each eligible process of one type."""
    fault = "STEP" if step in (RECOVERY, RESUMPTION) else "FAULT"
    name = "start" if step.starts else "nothing"
    spared = [f"me == {process.number}" for process in e.model.spared if process.kind == kind.name and fault == "FAULT"]
    skipped = f"if ({' || '.join(spared)}) continue;" if spared else ""
    return e.emit_acting_loop(
        index,
        f"""
        {skipped}
        if (!({are(e, kind, step.needs, e.row(index, "me", "from"))})) continue;
        {e.copy_row(index)}
        {emit_erase_call(kind, step.forgets)}
        {emit_set_flags(e, kind, step.sets)}
        {run(e, index, name, base, step=fault)}""",
    )


# State loss ----------------------------------------------------------------------------------------------------------


def emit_erase_call(kind: ProcessKind, what: StateLoss) -> str:
    """Return a C statement that erases the volatile state, or all state, of the process in row `y`."""
    return "" if what is StateLoss.NOTHING else f"{kind.name}___forget_{what.name.lower()}(y);"


def emit_erase_functions(e: EmitContext) -> Iterator[str]:
    """Yield the C functions that `emit_erase_call` calls. They also stop all timers."""
    for _, kind in e.kinds():
        for what in (StateLoss.MEMORY, StateLoss.DISK):
            lost = [v for v in kind.variables if not v.survives(disk_loss=what is StateLoss.DISK)]
            lines = [
                *(_emit_reset(e, kind, variable) for variable in lost),
                *(f"set_{kind.name}___armed_{timer.name}(y, 0);" for timer in kind.timers),
            ]
            head = f"static inline void {kind.name}___forget_{what.name.lower()}(uint64_t *y)"
            yield head + "\n{\n    (void)y;\n" + "".join(f"    {line}\n" for line in lines) + "}"


def _emit_reset(e: EmitContext, kind: ProcessKind, variable: Variable) -> str:
    of, setter = variable.type, f"set_{kind.name}__{variable.name}"
    if isinstance(of, MapType):
        value = emit_constant(variable.initial, of.value)
        return f"for (int64_t key = 0; key < {e.model.size(of.key.kind)}; key++) {setter}(y, key, {value});"
    return f"{setter}(y, {emit_constant(variable.initial, of)});"


# Partitions ----------------------------------------------------------------------------------------------------------


def emit_partition_functions(e: EmitContext) -> Iterator[str]:
    """Yield the C functions `split` and `heal` and their helpers, if the network can be partitioned."""
    if not e.layout.has_sides:
        return
    read, write, first = [], [], 0
    for index, kind in e.kinds():
        row = e.row(index, "k", "rows")
        size = e.model.sizes[index]
        loop = f"    for (int k = 0; k < {size}; k++)\n        "
        read.append(f"{loop}cut |= (uint64_t){kind.name}___side({row}) << ({first} + k);")
        write.append(f"{loop}set_{kind.name}___side({row}, (int64_t)(cut >> ({first} + k) & 1));")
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
