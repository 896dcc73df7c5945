"""Derive the atoms of candidate invariants from a protocol's declarations.

An atom is a predicate over a few process variables and at most two number variables. There are atoms for the state of
processes (`x.role == leader`, `x.voted_for == y`, `y in x.votes`, `x.term < y.term`), for each message that may be in
flight between two of them, and for the leader history.
"""

from collections.abc import Callable, Iterator
from itertools import permutations, product
from operator import eq, lt
from typing import assert_never

from oneleader.modelcheck.proof.invariants.common.atom import (
    Atom,
    Sample,
    between,
    conjoin_expressions,
    equality,
    is_narrow,
)
from oneleader.modelcheck.proof.invariants.templates.message_atoms import (
    incoming_message_atoms,
    message_atoms,
    open_ended_message_atoms,
)
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.environment import find_state_losses
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clocks import hidden_variables
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import substitute_self, walk_nodes
from oneleader.spec.types import kind_of

RING_MODULUS = 1 << 16
"""A modulus larger than any process count, for computing distances around a ring."""


@immutable
class _NumericTerm:
    expression: ir.Expression
    variables: tuple[ir.Local, ...]
    value: Callable[[Sample, tuple[types.Value, ...]], int]
    narrow: bool | None = None
    """Whether the number has a small range and so is not a term. None if it may be either."""
    forgotten: int | None = None
    """The value to which a restart resets it."""


def build_atoms(protocol: Protocol, processes: tuple[ir.Local, ...], numbers: tuple[ir.Local, ...]) -> tuple[Atom, ...]:
    """Return the atoms over the given variables. Two variables of one kind stand for distinct processes."""
    atoms = [
        *_iter_state_atoms(protocol, processes),
        *_number_atoms(protocol, processes, numbers),
        *message_atoms(protocol, processes, numbers),
        *_history_atoms(protocol, processes, numbers),
        *_order_atoms(protocol, processes),
    ]
    return tuple({repr(atom.expression): atom for atom in atoms}.values())


def _iter_locations(
    protocol: Protocol, processes: tuple[ir.Local, ...]
) -> Iterator[
    tuple[ir.Expression, types.Type, tuple[ir.Local, ...], Callable[[Sample, tuple[types.Value, ...]], types.Value]]
]:
    """Yield the expression, type, free variables and sample reader of each process variable and map entry."""
    for process in processes:
        kind = kind_of(process.type)
        clocks = hidden_variables(protocol.kind(kind)) if protocol.clocks is not None else ()
        for index, variable in enumerate(protocol.kind(kind).variables):
            if variable.name in clocks:
                continue  # A spec cannot refer to clock variables directly.
            place = ir.Read(process, variable.name, variable.type)
            if not isinstance(variable.type, types.MapType):
                yield place, variable.type, (process,), lambda s, v, k=kind, i=index: s.values[k][v[0]][i]  # type: ignore[misc]
                continue
            for key in processes:
                if key.type == variable.type.key:
                    type_ = variable.type.value
                    at = ir.Entry(place, key, type_)
                    yield at, type_, (process, key), lambda s, v, k=kind, i=index: s.values[k][v[0]][i][v[1]]  # type: ignore[misc]


def _iter_state_atoms(protocol: Protocol, processes: tuple[ir.Local, ...]) -> Iterator[Atom]:
    for place, type_, variables, read in _iter_locations(protocol, processes):
        match type_:
            case types.BoolType():
                yield Atom(place, variables, lambda s, v, r=read: bool(r(s, v)))  # type: ignore[misc]
            case types.EnumType(values):
                for value in values:
                    is_value = equality(place, ir.Constant(value, type_))
                    yield Atom(is_value, variables, lambda s, v, r=read, c=value: r(s, v) == c)  # type: ignore[misc]
            case types.OptionType(inner):
                yield Atom(
                    equality(place, ir.Constant(None, type_)),
                    variables,
                    lambda s, v, r=read: r(s, v) is None,  # type: ignore[misc]
                )
                for other in processes:
                    if other.type == inner:
                        whole = (*variables, other)
                        yield Atom(equality(place, other), whole, lambda s, v, r=read: r(s, v) == v[-1])  # type: ignore[misc]
            case types.SetType(inner):
                for other in processes:
                    if other.type == inner:
                        whole = (*variables, other)
                        yield Atom(ir.Member(other, place), whole, lambda s, v, r=read: v[-1] in r(s, v))  # type: ignore[misc]
            case types.NatType() | types.IntType() | types.NumberType() | types.ProcessType() | types.MapType():
                pass
            case _:
                assert_never(type_)


def _number_atoms(protocol: Protocol, processes: tuple[ir.Local, ...], numbers: tuple[ir.Local, ...]) -> Iterator[Atom]:
    places = [
        _NumericTerm(place, variables, read, is_narrow(type_), _get_reset_value(protocol, place))
        for place, type_, variables, read in _iter_locations(protocol, processes)
        if types.is_number(type_)
    ]
    terms = [*(_NumericTerm(local, (local,), lambda _, v: v[0]) for local in numbers), *places]
    compared = sorted(find_compared_constants(protocol))
    literals = [_make_constant(value) for value in compared]
    for value in dict.fromkeys(first.forgotten for first in places if first.forgotten not in (None, *compared)):
        assert value is not None
        for first in terms:
            if first.expression in numbers or first.forgotten == value:
                yield _make_comparison(ir.Comparison.EQUAL, first, _make_constant(value))
    terms += literals
    for index, first in enumerate(terms):
        for other in terms[index + 1 :]:
            if not first.variables and not other.variables:
                continue
            if first.narrow is not None and other.narrow is not None and first.narrow != other.narrow:
                continue
            binds = first.expression in numbers and not isinstance(other.expression, ir.Local | ir.Constant)
            yield _make_comparison(ir.Comparison.LESS, first, other)
            yield _make_comparison(ir.Comparison.LESS, other, first)
            yield _make_comparison(ir.Comparison.EQUAL, first, other, binds)


def _make_constant(value: int) -> _NumericTerm:
    return _NumericTerm(ir.Constant(value, types.NAT), (), lambda _s, _v: value)


def _get_reset_value(protocol: Protocol, place: ir.Expression) -> int | None:
    """Return the value of a numeric variable after a state loss, or None if it is never lost."""
    if not isinstance(place, ir.Read) or not isinstance(place.process, ir.Local):
        return None
    kind = protocol.kind(kind_of(place.process.type))
    variable = kind.variable(place.variable)
    is_kept = variable.durable or not find_state_losses(protocol.faults, kind.name)
    return None if is_kept or not isinstance(variable.initial, int) else variable.initial


def _make_comparison(comparison: ir.Comparison, left: _NumericTerm, right: _NumericTerm, binds: bool = False) -> Atom:
    compare = eq if comparison is ir.Comparison.EQUAL else lt
    cut = len(left.variables)
    return Atom(
        ir.Compare(comparison, left.expression, right.expression),
        (*left.variables, *right.variables),
        lambda s, v: compare(left.value(s, v[:cut]), right.value(s, v[cut:])),
        binds,
    )


def find_compared_constants(protocol: Protocol) -> set[int]:
    """Return the integer constants that the protocol uses in comparisons."""
    constants = set()
    for part in walk_nodes((protocol.handlers, protocol.procedures, protocol.definitions)):
        if isinstance(part, ir.Compare):
            for side in (part.left, part.right):
                if isinstance(side, ir.Constant) and types.is_number(side.type) and isinstance(side.value, int):
                    constants.add(side.value)
    return constants


def _history_atoms(
    protocol: Protocol, processes: tuple[ir.Local, ...], numbers: tuple[ir.Local, ...]
) -> Iterator[Atom]:
    leader = protocol.leader
    if leader is None:
        return
    for process in processes:
        if kind_of(process.type) != leader.kind:
            continue
        for number in numbers[:1]:
            who = make_variable(Purpose.ATOM_LEADER, "who", process.type)
            token = make_variable(Purpose.ATOM_TOKEN, "token", types.NAT)
            matches = conjoin_expressions([equality(who, process), equality(token, number)])
            yield Atom(
                ir.LeaderQuantification(ir.Quantifier.EXISTS, who, token, matches),
                (process, number),
                lambda s, v: (v[0], v[1]) in s.led,
                True,
            )
        holds: ir.Expression = substitute_self(leader.condition, process)
        if any(fault.kind.value == "crash" for fault in protocol.faults):
            holds = ir.Logical(ir.Connective.AND, ir.IsUp(process), holds)
        if process in walk_nodes(holds):  # A condition such as `false` says nothing about the process.
            yield Atom(holds, (process,), lambda s, v: s.leading[v[0]])


def _order_atoms(protocol: Protocol, processes: tuple[ir.Local, ...]) -> Iterator[Atom]:
    for first, other in product(processes, repeat=2):
        if first is not other and first.type == other.type and protocol.kind(kind_of(first.type)).ordered:
            yield Atom(ir.Compare(ir.Comparison.LESS, first, other), (first, other), lambda _, v: v[0] < v[1])


def receiving_atoms(
    protocol: Protocol, processes: tuple[ir.Local, ...], numbers: tuple[ir.Local, ...]
) -> tuple[Atom, ...]:
    """Return atoms about process state, messages to the processes from any sender, and betweenness in a ring."""
    own = _iter_state_atoms(protocol, processes)
    about_numbers = _number_atoms(protocol, processes, numbers)
    return (
        *own,
        *about_numbers,
        *incoming_message_atoms(protocol, processes, numbers),
        *_iter_ring_atoms(protocol, processes),
    )


def passing_atoms(protocol: Protocol, processes: tuple[ir.Local, ...]) -> tuple[Atom, ...]:
    """Return atoms about non-numeric process state and messages from or to the processes."""
    return (*_iter_state_atoms(protocol, processes), *open_ended_message_atoms(protocol, processes))


def _iter_ring_atoms(protocol: Protocol, processes: tuple[ir.Local, ...]) -> Iterator[Atom]:
    """Yield the atoms stating that, going around the ring from one process, a second comes before a third."""
    for around in permutations(processes, 3):
        if len({local.type for local in around}) > 1 or not protocol.kind(kind_of(around[0].type)).ordered:
            continue
        yield Atom(between(*around), around, _is_between)


def _is_between(_: Sample, places: tuple[types.Value, ...]) -> bool:
    first, middle, last = map(int, places)
    return (middle - first) % RING_MODULUS < (last - first) % RING_MODULUS


def ordering_atoms(
    protocol: Protocol, processes: tuple[ir.Local, ...], numbers: tuple[ir.Local, ir.Local]
) -> tuple[Atom, ...]:
    """Return atoms about two numbers: who has led with the first, which messages carry them, and in which order."""
    first, other = numbers
    carrying = [*message_atoms(protocol, processes, numbers), *message_atoms(protocol, processes, (other,))]
    history = [atom for atom in _history_atoms(protocol, processes, numbers) if atom.binds]
    return tuple(
        atom
        for atom in (*history, *carrying, *_number_atoms(protocol, (), numbers))
        if first in atom.variables or other in atom.variables
        if not isinstance(atom.expression, ir.Compare) or len(atom.variables) > 1
    )
