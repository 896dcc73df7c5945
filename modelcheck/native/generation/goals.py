"""Generate the C functions that `liveness.c` needs besides the steps: goal tests and state transformations."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.native.c_syntax import emit_if
from oneleader.modelcheck.native.generation.checks import emit_has_led_above
from oneleader.modelcheck.native.generation.emit_context import EmitContext, Goals
from oneleader.modelcheck.native.generation.expressions import emit_expression
from oneleader.modelcheck.native.generation.flags import is_able
from oneleader.modelcheck.native.generation.rows import (
    block_masks,
    emit_clear_masks,
    emit_set_bit,
    emit_word_loop,
    merge_masks,
)
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.generation.world import emit_erase_call
from oneleader.modelcheck.native.states.labels import SORT_BITS, TICK, ActionKind, list_actions
from oneleader.spec.analysis.own_quorum import find_local_quorum, list_progress_numbers
from oneleader.spec.environment import StateLoss


def emit_definitions(context: EmitContext) -> str:
    """Return the macros that describe the model to `liveness.c`."""
    about = None if context.goals is None else context.goals.about
    values = {
        "MODEL_HAS_GOALS": context.labelled,
        "MODEL_ACTIONS": len(list_actions(context.layout)) if context.labelled else 0,
        "MODEL_TICK": context.labels[ActionKind.FAULT, TICK, ""] & (1 << SORT_BITS) - 1 if context.labelled else 0,
        "MODEL_SUBJECTS": 1 if about is None else context.model.size(about),
    }
    return "".join(f"#define {name} {value:d}\n" for name, value in values.items())


def emit_goal_functions(context: EmitContext) -> str:
    goals = context.goals
    assert goals is not None
    tests = _emit_goal_tests(context, goals)
    uses_own_quorum = any(claim.quorum_is_own for claim in context.model.protocol.properties)
    quorum_test = "\n".join(_emit_not_minimal_quorum(context)) if uses_own_quorum else ""
    return (
        "static int model_holds(const uint64_t *state, uint32_t which, int64_t me)\n{\n"
        "    uint64_t rows[ROW_WORDS];\n    unpack(state, rows);\n    (void)me; (void)rows;\n"
        f"{tests}\n    return 0;\n}}\n\n"
        "static void model_silenced(const uint64_t *state, uint64_t gone, int phase, uint64_t *out)\n{\n"
        "    uint64_t rows[ROW_WORDS], packed[STATE_CAPACITY];\n"
        "    unpack(state, rows);\n    (void)gone; (void)phase;\n"
        + "\n".join([*_emit_crash_gone(context, goals), *(_emit_collapse_history(context) if goals.elects else ())])
        + "\n    drop_what_goes_nowhere(rows);\n    pack(rows, packed);\n    model_canonical(packed, out);\n}\n\n"
        "static void model_without_messages(const uint64_t *state, uint64_t *out)\n{\n"
        "    uint64_t rows[ROW_WORDS];\n    unpack(state, rows);\n"
        + "\n".join(_clear_messages(context))
        + "\n    pack(rows, out);\n}\n\n"
        "static int model_is_not_asked(const uint64_t *state, uint64_t gone)\n{\n"
        "    uint64_t rows[ROW_WORDS];\n    unpack(state, rows);\n    (void)gone; (void)rows;\n"
        + ("" if goals.elects else "\n".join([*_emit_others_down(context), quorum_test]))
        + "\n    return 0;\n}"
    )


def _emit_goal_tests(emission: EmitContext, goals: Goals) -> str:
    """Return a C statement that returns whether goal number `which` holds, if there is such a goal."""
    if goals.elects:
        cases = _emit_election_goals(emission)
    else:
        context = replace(emission.context("rows"), kind=goals.about)
        tests = [emit_expression(goal, context) for goal in goals.expressions]
        cases = "\n".join(f"    case {number}: return !!({test});" for number, test in enumerate(tests))
    return f"    switch (which) {{\n{cases}\n    }}"


def _clear_messages(context: EmitContext) -> Iterator[str]:
    """Yield C code that empties the monotonic message set."""
    for index, _ in context.kinds():
        row = context.row(index, "me", "rows")
        blocks = (block for block in context.layout.rows[index].blocks.values() if block.name.startswith("sent_"))
        yield context.emit_process_loop(index, emit_clear_masks(row, merge_masks(map(block_masks, blocks))))


def _emit_others_down(context: EmitContext) -> Iterator[str]:
    first = 0
    for index, kind in context.kinds():
        row = context.row(index, "me", "rows")
        able = is_able(context, kind, row)
        yield context.emit_process_loop(index, f"    if (!({able}) && !(gone >> ({first} + me) & 1)) return 1;\n")
        first += context.model.sizes[index]


def _emit_not_minimal_quorum(context: EmitContext) -> Iterator[str]:
    """Yield C code that returns 1 unless the survivors are a minimal quorum, if quorums are defined per process.

    This mirrors `is_least_quorum` in `modelcheck.liveness.models.survivors`.
    """
    protocol = context.model.protocol
    own = find_local_quorum(protocol)
    if own is None or own.kind is None or not any(claim.quorum_is_own for claim in protocol.properties):
        return
    index = context.model.kind_index[own.kind]
    size, members = context.model.sizes[index], f"l{own.parameters[0].identity}"
    scope = replace(context.context("rows"), kind=own.kind)
    body = emit_expression(own.body, scope)
    first = sum(context.model.sizes[:index])
    numbers = [emit_expression(read, scope) for read in list_progress_numbers(protocol)]
    yield f"    const uint64_t all = UINT64_C({2**size - 1}), left = all & ~(gone >> {first});"
    yield f"    int64_t numbers[{size}][{len(numbers) + 1}];"
    stores = "".join(f"    numbers[me][{at}] = {number};\n" for at, number in enumerate(numbers))
    yield context.emit_process_loop(index, stores)
    yield "    for (int skips_outdated = 0, is_least = 0; !is_least; skips_outdated++) {"
    yield "    if (skips_outdated > 1) return 1;\n    is_least = 1;"
    yield f"    for (int out = -1; is_least && out < {size}; out++) {{"
    yield "    const uint64_t group = out < 0 ? left : left & ~(UINT64_C(1) << out);"
    yield "    if (out >= 0 && group == left) continue;"
    yield "    uint64_t agreeing = 0, outdated = 0;"
    yield context.emit_process_loop(
        index, f"    const uint64_t {members} = group;\n    if ({body}) agreeing |= UINT64_C(1) << me;"
    )
    compare = (
        "    int is_ahead = 0, is_behind = 0;\n"
        f"    for (int at = 0; at < {len(numbers)}; at++) {{\n"
        "        is_ahead |= numbers[other][at] > numbers[me][at];\n"
        "        is_behind |= numbers[other][at] < numbers[me][at];\n    }\n"
        "    if (!is_ahead) *(is_behind ? &behind : &level) |= UINT64_C(1) << other;"
    )
    yield context.emit_process_loop(
        index,
        "    if (!skips_outdated || !((group & agreeing) >> me & 1)) continue;\n    uint64_t behind = 0, level = 0;\n"
        + context.emit_process_loop(index, compare, "other")
        + f"\n    const uint64_t {members} = level & agreeing;\n    if ({body}) outdated |= behind;",
    )
    yield "    const int is_enough = group && !(group & ~agreeing & ~outdated);"
    yield "    if (out < 0 ? !is_enough && left != all : is_enough) is_least = 0;\n    }\n    }"


def _emit_crash_gone(context: EmitContext, goals: Goals) -> Iterator[str]:
    """Yield C code that crashes the processes in `gone` and heals any partition.

    If the goals are elections, the durable state of those processes is erased too. So are their sent messages in the
    phase CUT_OFF, where they can no longer arrive. Their constants remain, because `quorum` may read them.
    """
    first = 0
    for index, kind in context.kinds():
        row = context.row(index, "me", "rows")
        crash = f"    if (gone >> ({first} + me) & 1) {{ uint64_t *const y = {row};\n"
        if goals.elects:
            layout = context.layout.rows[index]
            kept = {"led", *(f"var_{variable.name}" for variable in kind.variables if variable.given)}
            masks = merge_masks(block_masks(block) for name, block in layout.blocks.items() if name not in kept)
            crash += f"    if (phase == CUT_OFF) {{ {emit_clear_masks('y', masks)} }}\n"
        erase = emit_erase_call(kind, StateLoss.DISK if goals.elects else StateLoss.MEMORY)
        crash += f"{erase}\n    set_{kind_name(kind.name)}___up(y, 0); }}\n"
        heal = f"    set_{kind_name(kind.name)}___side({row}, 0);\n" if context.layout.has_sides else ""
        yield context.emit_process_loop(index, emit_if(context.layout.has_crash, crash) + heal)
        first += context.model.sizes[index]


def _emit_election_goals(emission: EmitContext) -> str:
    """Return the C cases for the election goals. Every row's history holds only the greatest token used so far."""
    leader = emission.model.protocol.leader
    assert leader is not None
    index = emission.model.kind_index[leader.kind]
    row = emission.row(index, "me", "rows")
    context = replace(emission.context("rows"), kind=leader.kind)
    history = emission.layout.rows[index].blocks["led"]
    later, least = emit_has_led_above(history, row, "token"), emit_has_led_above(history, row, "token - 1")
    up = f"{kind_name(leader.kind)}___up({row})"
    lines = []
    for number, test in enumerate((f"!({least})", f"!({later})")):
        body = (
            f"    if ({up} && {emit_expression(leader.condition, context)}) {{\n"
            f"        const int64_t token = {emit_expression(leader.token, context)};\n"
            f"        if ({test}) return 1;\n    }}"
        )
        lines.append(f"    case {number}:\n{emission.emit_process_loop(index, body)}\n    return 0;")
    return "\n".join(lines)


def _emit_collapse_history(context: EmitContext) -> Iterator[str]:
    """Yield C code that replaces the leadership history of every process with the greatest token of any process."""
    leader = context.model.protocol.leader
    assert leader is not None
    index = context.model.kind_index[leader.kind]
    block = context.layout.rows[index].blocks["led"]
    row = context.row(index, "me", "rows")
    update = "if (bits) { const int64_t t = first_cell + 63 - __builtin_clzll(bits); if (t > greatest) greatest = t; }"
    yield "    int64_t greatest = -1;"
    yield context.emit_process_loop(index, emit_word_loop(block, row, update))
    record = f"if (greatest >= 0) {emit_set_bit(block, row, 'greatest')}"
    yield context.emit_process_loop(index, f"    {emit_clear_masks(row, block_masks(block))} {record}")
