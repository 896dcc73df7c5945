"""Encode the steps of the environment that `spec.environment` defines: faults and recovery from them."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import cut_symbol, spent_symbol
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.flags import encode_flag_changes, encode_flags_match
from oneleader.modelcheck.proof.trusted.encode.transitions.outcomes import build_outcome, run_start_handler
from oneleader.modelcheck.proof.trusted.encode.transitions.units import (
    Changes,
    HandlerEffects,
    IntermediateState,
    Unit,
    actor_term,
    make_unit,
)
from oneleader.modelcheck.proof.trusted.encode.values import convert_for_storage, extract_cell, from_constant
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.environment import (
    HEALING,
    RECOVERY,
    RESUMPTION,
    NetworkStep,
    ProcessStep,
    StateLoss,
    steps_of_faults,
)
from oneleader.spec.protocol import Fault, ProcessKind


def encode_environment_steps(before: IntermediateState) -> Iterator[Unit]:
    """Yield the environment's steps, except for message delivery, message loss and ticks."""
    setting = before.setting
    kinds, clocks = setting.protocol.kinds, setting.protocol.clocks
    for fault, step in steps_of_faults(setting.happening, timed=clocks is not None):
        match step:
            case ProcessStep():
                affected = (kind for kind in kinds if fault.happens_to(kind.name))
                yield from (_encode_process_step(before, kind, step, fault) for kind in affected)
            case NetworkStep():
                yield _encode_partition(before, step, fault)
            case _:
                assert_never(step)
    if setting.crashes:
        yield from (_encode_process_step(before, kind, RECOVERY) for kind in kinds)
    if setting.splits:
        yield _encode_heal(before)
    for pause in clocks.pauses if clocks is not None else ():
        yield _encode_process_step(before, setting.kinds[pause.kind], RESUMPTION)


def _encode_fault_budget(before: IntermediateState, fault: Fault | None) -> tuple[logic.Term, Changes]:
    """Return the condition that a fault may occur again, and the change that counts it."""
    if fault is None or fault.up_to is None:
        return logic.TRUE, {}
    symbol = spent_symbol(fault)
    spent = before.view(symbol, ())
    return logic.less(spent, logic.number(fault.up_to)), {
        symbol: lambda _: logic.arithmetic("+", spent, logic.number(1))
    }


def _encode_process_step(
    before: IntermediateState, kind: ProcessKind, step: ProcessStep, fault: Fault | None = None
) -> Unit:
    me = actor_term(kind.name)
    has_budget, budget_changes = _encode_fault_budget(before, fault)
    at_once = {
        **encode_state_loss(before, kind, me, step.forgets),
        **encode_flag_changes(before, kind.name, me, step.sets),
    }
    outcome = HandlerEffects(None, {})
    if step.starts:
        began = before.after(at_once)
        run, handler = run_start_handler(began, kind.name, me)
        outcome = build_outcome(run, began, handler)
    enabled = (encode_flags_match(before, kind.name, me, step.needs), has_budget)
    effects = HandlerEffects(
        outcome.handler, {**at_once, **outcome.changes, **budget_changes}, outcome.fails, outcome.sent
    )
    return make_unit(before, f"a {kind.name} {step.words}", StepKind(step.name), kind.name, (me,), enabled, effects)


def encode_state_loss(before: IntermediateState, kind: ProcessKind, me: logic.Term, what: StateLoss) -> Changes:
    """Return the changes that reset the variables that a process loses, and disarm its timers."""
    changes = Changes()
    setting = before.setting
    if what is StateLoss.NOTHING:
        return changes
    for declared in kind.variables:
        if declared.survives(disk_loss=what is StateLoss.DISK):
            continue
        name, of = f"{kind.name}.{declared.name}", declared.type
        value = convert_for_storage(setting, from_constant(declared.initial, of), of)
        for part in setting.cells(name, of):
            changes[part.name] = (
                lambda a, s=part.name, v=value, of=of, n=name: logic.choice(  # type: ignore[misc]
                    logic.equal(a[0], me), extract_cell(v, of, n, s, a[1:]), before.view(s, a)
                )
            )
    for timer in kind.timers:
        symbol = f"{kind.name}/armed/{timer.name}"
        changes[symbol] = lambda a, s=symbol: logic.conjunction(
            (before.view(s, a), logic.negation(logic.equal(a[0], me)))
        )  # type: ignore[misc]
    return changes


# Partitions ----------------------------------------------------------------------------------------------------------


def _encode_partition(before: IntermediateState, step: NetworkStep, fault: Fault) -> Unit:
    """Encode a partition into two sides that differs from the current one.

    The first process is always on the side that is not cut off. If there is no first process, a constraint instead
    excludes the current partition with its sides swapped.
    """
    setting, kinds = before.setting, before.setting.protocol.kinds
    has_budget, budget_changes = _encode_fault_budget(before, fault)
    functions = []
    changes = Changes()
    some_cut_off, some_connected, some_moved, some_stayed = [], [], [], []
    for kind in kinds:
        symbol = f"chosen/{cut_symbol(kind.name)}"
        cut_off = cut_symbol(kind.name)
        functions.append((symbol, (process_sort(kind.name),), logic.BOOL))

        def chosen(p: logic.Term, symbol: str = symbol) -> logic.Term:
            return logic.apply(symbol, logic.BOOL, p)

        def same(p: logic.Term, symbol: str = symbol, cut_off: str = cut_off) -> logic.Term:
            return logic.equal(logic.apply(symbol, logic.BOOL, p), before.view(cut_off, (p,)))

        changes[cut_off] = lambda a, s=symbol: logic.apply(s, logic.BOOL, a[0])  # type: ignore[misc]
        some_cut_off.append(setting.some(kind.name, chosen))
        some_connected.append(setting.some(kind.name, lambda p, c=chosen: logic.negation(c(p))))  # type: ignore[misc]
        some_stayed.append(setting.some(kind.name, same))
        some_moved.append(setting.some(kind.name, lambda p, s=same: logic.negation(s(p))))  # type: ignore[misc]
    first = setting.processes.get(kinds[0].name, ())
    if first:
        is_canonical = logic.negation(logic.apply(f"chosen/{cut_symbol(kinds[0].name)}", logic.BOOL, first[0]))
    else:
        is_canonical = logic.conjunction((logic.disjunction(some_connected), logic.disjunction(some_stayed)))
    enabled = (has_budget, logic.disjunction(some_cut_off), logic.disjunction(some_moved), is_canonical)
    effects = HandlerEffects(None, {**changes, **budget_changes})
    return make_unit(
        before,
        step.words,
        StepKind(step.name),
        kinds[0].name,
        constants=(),
        enabled=enabled,
        outcome=effects,
        functions=tuple(functions),
    )


def _encode_heal(before: IntermediateState) -> Unit:
    kinds = before.setting.protocol.kinds
    is_partitioned = logic.disjunction(
        before.setting.some(kind.name, lambda p, name=kind.name: before.view(cut_symbol(name), (p,)))  # type: ignore[misc]
        for kind in kinds
    )
    healed: Changes = {cut_symbol(kind.name): lambda _: logic.FALSE for kind in kinds}
    return make_unit(
        before,
        HEALING.words,
        StepKind(HEALING.name),
        kinds[0].name,
        constants=(),
        enabled=(is_partitioned,),
        outcome=HandlerEffects(None, healed),
    )
