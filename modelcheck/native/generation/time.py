"""Generate the C code for discrete time, in which a tick advances all clocks at once.

See `spec.lowering.clocks` and `modelcheck.semantics.reference` for the semantics.
"""

from collections.abc import Iterator

from oneleader.modelcheck.native.c_syntax import emit_bits
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.flags import emit_flag_test, is_able
from oneleader.modelcheck.native.generation.values import field_name, kind_name
from oneleader.modelcheck.native.states.labels import TICK, ActionKind
from oneleader.spec.environment import Flag
from oneleader.spec.protocol import Clocks, PauseClock, ProcessKind, TimerClock


def may_fire(context: EmitContext, kind: ProcessKind, timer: str, row: str) -> str:
    """Return a C condition that tests whether an armed timer has run for at least its minimum duration."""
    clocks = context.model.protocol.clocks
    clock = clocks.timer(kind.name, timer) if clocks is not None else None
    if clock is None or clock.index is not None:  # The handler of an indexed timer tests its elements.
        return "1"
    return f"{field_name(kind.name, clock.variable)}({row}) >= {clock.shortest}"


def emit_advance_clocks(context: EmitContext, clocks: Clocks) -> str:
    """Return C statements that advance `rows` by one tick, or set `may` to 0 if a deadline blocks the tick."""
    pauses = [_emit_advance_pause(context, pause) for pause in clocks.pauses if pause.lasted is not None]
    timers = [_emit_advance_timer(context, clock) for clock in clocks.timers]
    ages = _emit_age_messages(context, clocks.delay) if clocks.delay is not None else ()
    return "\n".join([*pauses, *timers, *ages])


def emit_tick_step(context: EmitContext) -> Iterator[str]:
    """Yield the C code for the tick step, if the protocol has clocks."""
    clocks = context.model.protocol.clocks
    if clocks is None:
        return
    body = emit_advance_clocks(context, clocks)
    # A labelled search may measure durations, so it needs the tick even if no clock changes.
    label = f"LABEL({context.emit_label(ActionKind.FAULT, TICK)});"
    yield f"""
    {{
        uint64_t rows[ROW_WORDS];
        int may = 1;
        memcpy(rows, from, ROW_BYTES);
{body}
        {label}
        if (may && (MODEL_HAS_GOALS || !same_words(rows, from, ROW_WORDS))) finish(w, from, rows, STEP, 1);
    }}"""


def _emit_advance_pause(context: EmitContext, pause: PauseClock) -> str:
    index = context.model.kind_index[pause.kind]
    row = context.row(index, "me", "rows")
    assert pause.lasted is not None
    lasted = field_name(pause.kind, pause.lasted)
    return context.emit_process_loop(
        index,
        f"""
        if (!{field_name(pause.kind, pause.variable)}({row})) continue;
        if ({lasted}({row}) == {pause.longest}) {{ may = 0; break; }}
        set_{lasted}({row}, {lasted}({row}) + 1);""",
    )


def _emit_advance_timer(context: EmitContext, clock: TimerClock) -> str:
    index = context.model.kind_index[clock.kind]
    row = context.row(index, "me", "rows")
    name = field_name(clock.kind, clock.variable)
    paused = emit_flag_test(context, context.model.protocol.kinds[index], Flag.PAUSED, row)
    place = row if clock.index is None else f"{row}, key"
    body = f"""
        const int64_t count = {name}({place});
        if (count >= {clock.longest} && !{paused}) {{ may = 0; break; }}
        if (count >= 0 && count < {clock.top}) set_{name}({place}, count + 1);"""
    if clock.index is not None:
        body = context.emit_process_loop(context.model.kind_index[clock.index], body, "key")
    return context.emit_process_loop(index, body)


def _emit_age_messages(context: EmitContext, delay: int) -> Iterator[str]:
    """Yield C code that ages all in-flight messages by one tick.

    The age is a message's last argument, so adding 1 to a code ages it and keeps the codes in order. A message that has
    reached the maximum delay blocks the tick if it can be delivered.
    """
    for receiver, receiving in context.kinds():
        to = context.row(receiver, "me", "from")
        for sender, sending in context.kinds():
            ranges = context.layout.code_ranges(sending.name, receiving.name)
            if not ranges:
                continue
            link = f"{kind_name(sending.name)}___{receiving.name}"
            row = context.row(sender, "j", "rows")
            origin = context.row(sender, "j", "from")
            sides = f"{kind_name(receiving.name)}___side({to}) == {kind_name(sending.name)}___side({origin})"
            first = "".join(
                f"code < {emit_bits(start + count)} ? {emit_bits(start)} : " for _, start, count in ranges[:-1]
            )
            yield context.emit_process_loop(
                receiver,
                f"""
        for (int64_t j = 0; j < {context.model.sizes[sender]}; j++)
        for (int64_t i = 0; i < {context.model.channel}; i++) {{
            const uint64_t code = cell_{link}({row}, me, i);
            if (!code) break;
            const uint64_t first = {first}{emit_bits(ranges[-1][1])};
            if ((code - first) % {delay + 1} < {delay}) put_cell_{link}({row}, me, i, code + 1);
            else if ({is_able(context, receiving, to)} && {sides}) may = 0;
        }}""",
            )
