"""Encode the status of a process that the environment controls: up, paused or partitioned."""

from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.expressions import is_up
from oneleader.modelcheck.proof.trusted.encode.setting import cut_symbol
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Changes, IntermediateState
from oneleader.spec.environment import ABLE, Flag, Flags
from oneleader.spec.protocol import Message


def encode_flags_match(before: IntermediateState, kind: str, process: logic.Term, wanted: Flags) -> logic.Term:
    """Return the formula that the flags of a process have the `wanted` values."""
    flags = ((_read_flag(before, kind, process, flag), value) for flag, value in wanted)
    return logic.conjunction(holds if value else logic.negation(holds) for holds, value in flags)


def is_able(before: IntermediateState, kind: str, process: logic.Term) -> logic.Term:
    return encode_flags_match(before, kind, process, ABLE)


def _read_flag(before: IntermediateState, kind: str, process: logic.Term, flag: Flag) -> logic.Term:
    match flag:
        case Flag.UP:
            return is_up(before.setting, before.view, kind, process)
        case Flag.PAUSED:
            return is_paused(before, kind, process)
        case _:
            assert_never(flag)


def is_paused(before: IntermediateState, kind: str, process: logic.Term) -> logic.Term:
    clocks = before.setting.protocol.clocks
    pause = clocks.pause(kind) if clocks is not None else None
    return logic.FALSE if pause is None else before.view(f"{kind}.{pause.variable}", (process,))


def encode_flag_changes(before: IntermediateState, kind: str, me: logic.Term, wanted: Flags) -> Changes:
    """Return the changes that set the flags of the process `me` to the `wanted` values."""
    changes = Changes()
    for flag, value in wanted:
        match flag:
            case Flag.UP:
                changes |= _set_flag(before, f"{kind}/up", me, value)
            case Flag.PAUSED:
                clocks = before.setting.protocol.clocks
                pause = clocks.pause(kind) if clocks is not None else None
                assert pause is not None
                changes |= _set_flag(before, f"{kind}.{pause.variable}", me, value)
                if pause.lasted is not None:
                    changes |= _reset_counter(before, f"{kind}.{pause.lasted}", me)
            case _:
                assert_never(flag)
    return changes


def _set_flag(before: IntermediateState, symbol: str, me: logic.Term, value: bool) -> Changes:
    def new_value(arguments: tuple[logic.Term, ...]) -> logic.Term:
        old_value = before.view(symbol, arguments)
        is_me = logic.equal(arguments[0], me)
        return logic.disjunction((old_value, is_me)) if value else logic.conjunction((old_value, logic.negation(is_me)))

    return {symbol: new_value}


def _reset_counter(before: IntermediateState, symbol: str, me: logic.Term) -> Changes:
    def new_value(arguments: tuple[logic.Term, ...]) -> logic.Term:
        old_value = before.view(symbol, arguments)
        return logic.choice(logic.equal(arguments[0], me), logic.number(0, old_value.sort), old_value)

    return {symbol: new_value}


def may_receive(before: IntermediateState, message: Message, sender: logic.Term, receiver: logic.Term) -> logic.Term:
    """Return the formula that the receiver can act and is on the sender's side of any partition."""
    able = is_able(before, message.receiver, receiver)
    if not before.setting.splits:
        return able
    sides = (before.view(cut_symbol(message.sender), (sender,)), before.view(cut_symbol(message.receiver), (receiver,)))
    return logic.conjunction((able, logic.equal(*sides)))
