"""Convert between concrete states and the values of the state symbols.

A raw value is a Boolean, an integer, the index of a process within its type, or the name of an enum value.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, NUMERIC, Term, constant, number, truth
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, cut_symbol, spent_symbol
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.semantics.model import Name, ProcessState, State
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
)

Raw = bool | int | str
Cell = tuple[str, tuple[int, ...]]
"""A symbol, and the indices of the processes that it is applied to."""
Read = Callable[[str, tuple[int, ...]], Raw]
"""Returns the value of a symbol at some process indices."""


def raw_to_term(setting: Setting, raw: Raw, sort: str) -> Term:
    if sort == BOOL:
        return truth(bool(raw))
    if sort in NUMERIC:
        return number(int(raw), sort)
    if sort.startswith("process/"):
        return setting.processes[sort.removeprefix("process/")][int(raw)]
    return constant(f"value/{raw}", sort)


def raw_default(type_: Type) -> Raw:
    """Return the payload of an empty option, which matches `setting.default_term`."""
    match type_:
        case BoolType():
            return False
        case EnumType(values):
            return values[0]
        case NatType() | IntType() | NumberType() | ProcessType() | OptionType() | SetType() | MapType():
            return 0
        case _:
            assert_never(type_)


# Encoding ------------------------------------------------------------------------------------------------------------


def state_to_cells(setting: Setting, state: State) -> dict[Cell, Raw]:
    """Return the value of every symbol in `state`, except for messages in flight and the leader history."""
    cells: dict[Cell, Raw] = {}
    for kind, processes in zip(setting.protocol.kinds, state.processes, strict=True):
        for index, process in enumerate(processes):
            for variable, value in zip(kind.variables, process.values, strict=True):
                for symbol, keys, raw in _iter_cells(setting, f"{kind.name}.{variable.name}", variable.type, value):
                    cells[symbol, (index, *keys)] = raw
            for timer, armed in zip(kind.timers, process.armed, strict=True):
                cells[f"{kind.name}/armed/{timer.name}", (index,)] = armed
            if setting.crashes:
                cells[f"{kind.name}/up", (index,)] = process.up
    if setting.splits:
        for names in setting.model.names:
            for name in names:
                cut = bool(state.sides) and state.sides[setting.model.kind_index[name.kind]][name.number]
                cells[cut_symbol(name.kind), (name.number,)] = cut
    spent = dict(zip(setting.model.bounded_faults, state.spent, strict=True))
    for fault in setting.counted:
        cells[spent_symbol(fault), ()] = spent[fault]
    return cells


def _iter_cells(setting: Setting, name: str, type_: Type, value: Value) -> Iterator[tuple[str, tuple[int, ...], Raw]]:
    match type_:
        case MapType(_, inner):
            for key, entry in enumerate(value):
                for symbol, keys, raw in _iter_cells(setting, name, inner, entry):
                    yield symbol, (key, *keys), raw
        case SetType(ProcessType(kind)):
            for member in range(setting.model.size(kind)):
                yield name, (member,), member in value
        case OptionType(ProcessType(kind)):
            for member in range(setting.model.size(kind)):
                yield name, (member,), value == member
        case OptionType(inner):
            yield f"{name}.given", (), value is not None
            yield name, (), raw_default(inner) if value is None else value
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
            yield name, (), value
        case _:
            assert_never(type_)


def value_to_columns(setting: Setting, value: Value, type_: Type) -> tuple[Raw, ...]:
    """Flatten a value into the columns of a message."""
    match type_:
        case SetType(ProcessType(kind)):
            return tuple(member in value for member in range(setting.model.size(kind)))
        case OptionType(ProcessType(kind)):
            return tuple(value == member for member in range(setting.model.size(kind)))
        case OptionType(inner):
            return (False, raw_default(inner)) if value is None else (True, value)
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            return (value,)
        case _:
            assert_never(type_)


# Decoding ------------------------------------------------------------------------------------------------------------


def decode_state(setting: Setting, read: Read) -> State:
    """Decode a state from the values of its symbols, with no messages in flight and no leader history."""
    model = setting.model
    processes = tuple(tuple(_decode_process(setting, name, read) for name in names) for names in model.names)
    sides: tuple[tuple[bool, ...], ...] = ()
    if setting.splits:
        sides = tuple(
            tuple(bool(read(cut_symbol(name.kind), (name.number,))) for name in names) for names in model.names
        )
        if not any(map(any, sides)):
            sides = ()
    spent = tuple(int(read(spent_symbol(f), ())) if f in setting.counted else 0 for f in model.bounded_faults)
    return State(processes, packets=frozenset(), links=frozenset(), sides=sides, spent=spent, led=frozenset())


def _decode_process(setting: Setting, name: Name, read: Read) -> ProcessState:
    kind = setting.kinds[name.kind]
    own = (name.number,)
    return ProcessState(
        tuple(_decode_value(setting, f"{kind.name}.{v.name}", v.type, own, read) for v in kind.variables),
        tuple(bool(read(f"{kind.name}/armed/{timer.name}", own)) for timer in kind.timers),
        bool(read(f"{kind.name}/up", own)) if setting.crashes else True,
    )


def _decode_value(setting: Setting, name: str, type_: Type, at: tuple[int, ...], read: Read) -> Value:
    match type_:
        case MapType(key, inner):
            keys = range(setting.model.size(key.kind))
            return tuple(_decode_value(setting, name, inner, (*at, entry), read) for entry in keys)
        case SetType(ProcessType(kind)):
            return frozenset(member for member in range(setting.model.size(kind)) if read(name, (*at, member)))
        case OptionType(ProcessType(kind)):
            return next((member for member in range(setting.model.size(kind)) if read(name, (*at, member))), None)
        case OptionType():
            return read(name, at) if read(f"{name}.given", at) else None
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
            return read(name, at)
        case _:
            assert_never(type_)


def decode_arguments(setting: Setting, message: str, columns: Sequence[Raw]) -> tuple[Value, ...]:
    """Decode the arguments of a message from its columns."""
    remaining = list(columns)
    return tuple(pop_column_value(setting, type_, remaining) for _, type_ in setting.messages[message].parameters)


def pop_column_value(setting: Setting, type_: Type, left: list[Raw]) -> Value:
    """Decode one value, and remove its columns from the front of `left`."""
    taken, left[:] = left[: len(setting.columns(type_))], left[len(setting.columns(type_)) :]
    match type_:
        case SetType():
            return frozenset(member for member, is_member in enumerate(taken) if is_member)
        case OptionType(ProcessType()):
            return next((member for member, is_member in enumerate(taken) if is_member), None)
        case OptionType():
            return taken[1] if taken[0] else None
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            return taken[0]
        case _:
            assert_never(type_)


def process_number(term: Term) -> int:
    """Return the zero-based index of a process constant within its type."""
    assert term.operator == "constant" and term.sort == process_sort(term.sort.removeprefix("process/"))
    return int(term.name.rsplit(".", 1)[1]) - 1


# Evaluation ----------------------------------------------------------------------------------------------------------


def evaluate_ground_term(term: Term, read: Callable[[str, str], Raw]) -> Raw:
    """Evaluate a quantifier-free term. `read` returns the value of a constant, given its name and sort."""
    match term.operator:
        case "true" | "false":
            return term.operator == "true"
        case "number":
            return term.value
        case "constant":
            if term.sort.startswith("process/"):
                return process_number(term)
            return term.name.removeprefix("value/")
        case "apply":
            assert not term.arguments, f"{term} is no constant"
            return read(term.name, term.sort)
        case "and":
            return all(evaluate_ground_term(operand, read) for operand in term.arguments)
        case "or":
            return any(evaluate_ground_term(operand, read) for operand in term.arguments)
        case "not":
            return not evaluate_ground_term(term.arguments[0], read)
        case "=>":
            return not evaluate_ground_term(term.arguments[0], read) or evaluate_ground_term(term.arguments[1], read)
        case "ite":
            return evaluate_ground_term(term.arguments[1 if evaluate_ground_term(term.arguments[0], read) else 2], read)
    operand, other = (evaluate_ground_term(argument, read) for argument in term.arguments)
    if term.operator == "=":
        return operand == other
    assert not isinstance(operand, str) and not isinstance(other, str)
    match term.operator:
        case "<=":
            return operand <= other
        case "+":
            return operand + other
        case "-":
            return operand - other
        case "*":
            return operand * other
        case "mod":
            return operand % other
    raise TypeError(f"not a formula without quantifiers: {term}")
