"""Generate the Murphi rules for the process and network faults that `spec.environment` defines."""

from itertools import product
from typing import assert_never

from oneleader.addons.export.instance import find_start_handlers
from oneleader.addons.export.murphi.rules import add_rule, are, clock_of, finish, is_paused
from oneleader.addons.export.murphi.state import Lines, Module, call_of
from oneleader.addons.export.murphi.statements import Body
from oneleader.addons.export.murphi.text import FALSE, TRUE, Code, all_of, any_of, compare
from oneleader.spec.environment import (
    HEALING,
    RECOVERY,
    RESUMPTION,
    Flag,
    NetworkStep,
    ProcessStep,
    StateLoss,
)
from oneleader.spec.protocol import Fault, ProcessKind


def add_fault_rules(module: Module) -> None:
    """Add the rules for the allowed faults and for recovery from them."""
    instance = module.instance
    for fault, step in instance.steps_of_faults:
        match step:
            case ProcessStep():
                for kind in (kind for kind in instance.protocol.kinds if fault.happens_to(kind.name)):
                    _add_process_rule(module, kind, step, fault)
            case NetworkStep():
                _split(module, step, fault)
                _heal(module)
            case _:
                assert_never(step)
    for kind in instance.protocol.kinds:
        if module.tables.kinds[kind.name].up is not None:
            _add_process_rule(module, kind, RECOVERY)
        if is_paused(module, kind.name) != FALSE:
            _add_process_rule(module, kind, RESUMPTION)


def _count_fault(module: Module, fault: Fault | None) -> tuple[Code, Lines]:
    """Return the condition that a fault may occur again, and the lines that count the occurrence."""
    counter = module.counters.get(fault) if fault is not None else None
    if fault is None or counter is None:
        return TRUE, []
    return compare("<", Code(counter), Code(str(fault.up_to))), [f"{counter} := {counter} + 1;"]


def _add_process_rule(module: Module, kind: ProcessKind, step: ProcessStep, fault: Fault | None = None) -> None:
    is_allowed, count = _count_fault(module, fault)
    lines = [*count, *_forget(module, kind, step.forgets)]
    for flag, value in step.sets:
        lines += _set_flag(module, kind, flag, "true" if value else "false")
    compares = bool(count) and step.starts
    if step.starts:
        lines += call_of(module, "start", kind.name)
        end = finish(module, kind.name, find_start_handlers(module.instance.protocol, kind.name))
        if compares:
            # A fault that changes only its own counter is not a step.
            counters = module.counters.values()
            states = [(name, copy) for name, copy in module.copies.items() if name not in counters]
            changed = any_of(compare("!=", Code(name), Code(copy)) for name, copy in states)
            end.insert(len(end) - bool(module.judged), f"assume {changed.text};")
        lines += end
    else:
        lines += finish(module, None)
    body = Body(module.tables, kind.name, module.tables.names.open_scope())
    condition = all_of((are(module, kind.name, step.needs), is_allowed))
    add_rule(
        module, step.name, [("self", module.tables.kinds[kind.name].type)], condition, body, lines, compares=compares
    )


def _forget(module: Module, kind: ProcessKind, loss: StateLoss) -> Lines:
    match loss:
        case StateLoss.NOTHING:
            return []
        case StateLoss.MEMORY:
            return call_of(module, "crash", kind.name)
        case StateLoss.DISK:
            return [*call_of(module, "crash", kind.name), *call_of(module, "lose_disk_of", kind.name)]
        case _:
            assert_never(loss)


def _set_flag(module: Module, kind: ProcessKind, flag: Flag, truth: str) -> Lines:
    match flag:
        case Flag.UP:
            kind_names = module.tables.kinds[kind.name]
            return [f"{kind_names.states}[self].{kind_names.up} := {truth};"]
        case Flag.PAUSED:
            clocks = module.instance.protocol.clocks
            pause = clocks.pause(kind.name) if clocks is not None else None
            assert pause is not None
            lines = [f"{clock_of(module, kind.name, pause.variable)} := {truth};"]
            lasted = pause.lasted
            return lines if lasted is None else [*lines, f"{clock_of(module, kind.name, lasted)} := 0;"]
        case _:
            assert_never(flag)


# Partitions ----------------------------------------------------------------------------------------------------------


def _split(module: Module, step: NetworkStep, fault: Fault) -> None:
    """Add the rules that partition the network.

    The smaller side is chosen one process at a time. A process that is chosen twice counts once, so smaller sides are
    covered too.
    """
    is_allowed, count = _count_fault(module, fault)
    tables, instance = module.tables, module.instance
    kinds = instance.protocol.kinds
    for chosen in product(*(range(size + 1) for size in instance.sizes)):
        if not 1 <= sum(chosen) <= sum(instance.sizes) // 2:
            continue
        body = Body(tables, kinds[0].name, tables.names.open_scope())
        sides = {
            kind.name: [body.names.allocate(f"cut_off_{number + 1}") for number in range(some)]
            for kind, some in zip(kinds, chosen, strict=True)
        }
        quantifiers = [(name, tables.kinds[kind].type) for kind, names in sides.items() for name in names]
        lines: Lines = list(count)
        for (first, second), apart in module.apart.items():
            in_first = any_of(compare("=", Code("origin"), Code(name)) for name in sides[first])
            in_second = any_of(compare("=", Code("target"), Code(name)) for name in sides[second])
            lines += _for_each_pair(
                module, first, second, f"{apart}[origin][target] := {differs(in_first, in_second).text};"
            )
        if count:
            # Repeating the current partition is not a step.
            copies = {apart: body.names.allocate(f"old_{apart}") for apart in module.apart.values()}
            body.declarations += [f"{copy}: {module.state[apart]};" for apart, copy in copies.items()]
            lines = [*(f"{copy} := {apart};" for apart, copy in copies.items()), *lines]
            changed = any_of(compare("!=", Code(apart), Code(copy)) for apart, copy in copies.items())
            lines.append(f"assume {changed.text};")
        add_rule(module, step.name, quantifiers, is_allowed, body, lines + finish(module, None))


def _heal(module: Module) -> None:
    tables = module.tables
    body = Body(tables, module.instance.protocol.kinds[0].name, tables.names.open_scope())
    lines: Lines = []
    cut = []
    for (first, second), apart in module.apart.items():
        lines += _for_each_pair(module, first, second, f"{apart}[origin][target] := false;")
        inner = f"exists target: {tables.kinds[second].type} do {apart}[origin][target] end"
        cut.append(Code(f"(exists origin: {tables.kinds[first].type} do {inner} end)"))
    add_rule(module, HEALING.name, [], any_of(cut), body, lines + finish(module, None))


def differs(one: Code, other: Code) -> Code:
    """Return the exclusive or of two conditions."""
    return Code(f"{one.as_operand()} != {other.as_operand()}")


def _for_each_pair(module: Module, first: str, second: str, line: str) -> Lines:
    kinds = module.tables.kinds
    return [
        f"for origin: {kinds[first].type} do",
        f"  for target: {kinds[second].type} do",
        f"    {line}",
        "  end;",
        "end;",
    ]
