"""Generate C code for the flags that the environment controls: up, paused, and the side of a partition."""

from typing import assert_never

from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.values import field_name, kind_name
from oneleader.spec.environment import ABLE, Flag, Flags
from oneleader.spec.protocol import ProcessKind


def emit_flag_test(context: EmitContext, kind: ProcessKind, flag: Flag, row: str) -> str:
    """Return a C condition that tests one flag of the process in `row`."""
    match flag:
        case Flag.UP:
            return f"{kind_name(kind.name)}___up({row})"
        case Flag.PAUSED:
            clocks = context.model.protocol.clocks
            pause = clocks.pause(kind.name) if clocks is not None else None
            return "0" if pause is None else f"{field_name(kind.name, pause.variable)}({row})"
        case _:
            assert_never(flag)


def are(context: EmitContext, kind: ProcessKind, wanted: Flags, row: str) -> str:
    """Return a C condition that tests whether the flags have the `wanted` values."""
    return " && ".join(f"{'' if value else '!'}{emit_flag_test(context, kind, which, row)}" for which, value in wanted)


def is_able(context: EmitContext, kind: ProcessKind, row: str) -> str:
    return are(context, kind, ABLE, row)


def emit_set_flags(context: EmitContext, kind: ProcessKind, wanted: Flags) -> str:
    """Return C statements that set the flags of the process in row `y`."""
    return " ".join(_emit_set_flag(context, kind, which, value) for which, value in wanted)


def _emit_set_flag(context: EmitContext, kind: ProcessKind, flag: Flag, value: bool) -> str:
    match flag:
        case Flag.UP:
            return f"set_{kind_name(kind.name)}___up(y, {int(value)});"
        case Flag.PAUSED:
            clocks = context.model.protocol.clocks
            pause = clocks.pause(kind.name) if clocks is not None else None
            assert pause is not None
            lasted = "" if pause.lasted is None else f" set_{field_name(kind.name, pause.lasted)}(y, 0);"
            return f"set_{field_name(kind.name, pause.variable)}(y, {int(value)});{lasted}"
        case _:
            assert_never(flag)


def emit_connectivity_test(context: EmitContext, sender: int, receiver: int) -> str:
    """Return a C condition that tests whether a message from process `j` can reach process `me`.

    Both must be on the same side of any partition. In the phase CUT_OFF, the sender must also be up.
    """
    (of_sender, of_receiver), kinds = (sender, receiver), context.model.protocol.kinds
    row, to = context.row(of_sender, "j", "from"), context.row(of_receiver, "me", "from")
    up = f"(model_phase != CUT_OFF || {kind_name(kinds[sender].name)}___up({row}))"
    if not context.layout.has_sides:
        return up
    return f"{up} && {kind_name(kinds[receiver].name)}___side({to}) == {kind_name(kinds[sender].name)}___side({row})"
