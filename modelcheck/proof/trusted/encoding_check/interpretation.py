"""Give the encoder's symbols and sorts their values in a concrete cluster, and read states back from them.

A process is its index, and a value of an enumeration is its name. A state has several representations, because the
payload of an empty option, the gaps between queue positions and the names of two sides are arbitrary. They are random.
"""

import operator
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import cache
from itertools import combinations, islice
from random import Random
from typing import Any, assert_never

from oneleader.modelcheck.proof.trusted.encode.setting import Setting, cut_symbol, spent_symbol
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import (
    DOMAINS,
    NUMERIC_SORTS,
    SHARED_VALUES,
    bind_definition,
)
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment, Script
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import draw_value, list_packets, with_packets
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.semantics.initial_states import Beginning, make_consecutive_values, read_given_values
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State
from oneleader.modelcheck.semantics.properties import meets_definition
from oneleader.spec import types
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.types import MapType, OptionType, ProcessType, SetType, Type, Value

MAX_WORK = 30_000
"""The most values that the quantifiers may try in one state."""
SAMPLED_NUMBERS = range(4)


class TooMuchWorkError(Exception):
    """Nested quantifiers take too long with this many processes."""


class MalformedStateError(Exception):
    """The values of the symbols represent no state."""


class Interpretation:
    """The meaning of a setting's symbols in a cluster of some sizes, which must include the setting's fixed ones."""

    def __init__(self, setting: Setting, sizes: tuple[int, ...], rng: Random, max_work: int = MAX_WORK) -> None:
        self.setting, self.rng, self._max_work = setting, rng, max_work
        protocol = assign_founders(setting.protocol, sizes)
        given = make_consecutive_values(protocol, sizes)
        self.model: Model = replace(setting.model, protocol=protocol, sizes=sizes, given=given)
        self._list_domain = cache(self._compute_domain)
        self._fixed: Environment = {
            value.name: value.name.removeprefix("value/") for group in setting.enumerations.values() for value in group
        }
        for sort in ("number", "position"):
            self._fixed |= {f"{sort}/at-most": operator.le, f"{sort}/successor": lambda a: a + 1}
        self._fixed["number/predecessor"] = lambda a: max(a - 1, 0)
        for kind, size in zip(setting.kinds, sizes, strict=True):
            self._fixed |= _interpret_processes(kind, size)
        for system in setting.quorum_systems.values():
            self._fixed[f"member/{system.called}"] = _is_in
        self.skips = set[Skip]()

    @contextmanager
    def allow_skip(self, subject: Skip) -> Iterator[None]:
        """Abandon a comparison that takes too long, and record that."""
        try:
            yield
        except TooMuchWorkError:
            self.skips.add(subject)

    def define(self, preamble: Script) -> None:
        """Add the definitions of a preamble, such as the enumerated quorums."""
        for name, definition in preamble.definitions.items():
            self._fixed[name] = bind_definition(name, definition, self._fixed | {SHARED_VALUES: {}})

    def interpret(self, state: State, after: State | None = None) -> Environment:
        """Return the environment of a state, in which the symbols of the post-state describe `after`."""
        given = read_given_values(self.model, state) if self.setting.constant_quorum else ()
        work = 0

        def list_domain(sort: str) -> Sequence[Any]:
            nonlocal work
            values = self._list_domain(sort, given)
            if (work := work + len(values)) > self._max_work:
                raise TooMuchWorkError
            return values

        environment = {**self._fixed, DOMAINS: list_domain, SHARED_VALUES: {}}
        environment.update(self._iter_symbols(state))
        if after is not None:
            environment.update((POST_STATE_PREFIX + name, value) for name, value in self._iter_symbols(after))
        return environment

    def _compute_domain(self, sort: str, given: Beginning) -> Sequence[Any]:
        if sort == "Bool" or sort in NUMERIC_SORTS:
            return (False, True) if sort == "Bool" else SAMPLED_NUMBERS
        if sort in self.setting.enumerations:
            return [self._fixed[value.name] for value in self.setting.enumerations[sort]]
        family, kind, *_ = sort.split("/")
        size = self.model.size(kind)
        if family == "process":
            return range(size)
        system = next((item for item in self.setting.quorum_systems.values() if item.sort == sort), None)
        if (2 if system or family == "set" else 4) ** size > self._max_work:
            raise TooMuchWorkError
        sets = [frozenset(members) for count in range(size + 1) for members in combinations(range(size), count)]
        if family == "set":
            return sets
        if system is None:
            return [(whole, part) for whole in sets for part in sets if len(part) == len(whole) // 2 + 1]
        model = replace(self.model, given=given)
        minimal: list[frozenset[int]] = []
        for members in sets:
            if not any(map(members.issuperset, minimal)) and meets_definition(model, system.definition, members):
                minimal.append(members)
        return minimal

    # From a state

    def _iter_symbols(self, state: State) -> Iterator[tuple[str, Any]]:
        sides = self.represent_sides(state.sides)
        for index, (kind, group) in enumerate(zip(self.model.protocol.kinds, state.processes, strict=True)):
            values, armed, up = zip(*group, strict=True)
            for variable, column in zip(kind.variables, zip(*values, strict=True), strict=True):
                yield from self._iter_cells(f"{kind.name}.{variable.name}", variable.type, column.__getitem__)
            for timer, column in zip(kind.timers, zip(*armed, strict=True), strict=True):
                yield f"{kind.name}/armed/{timer.name}", column.__getitem__
            yield f"{kind.name}/up", up.__getitem__
            yield cut_symbol(kind.name), sides[index].__getitem__
        yield from zip(map(spent_symbol, self.model.bounded_faults), state.spent, strict=True)
        yield "led", state.led
        yield from self._iter_network_symbols(state)

    def represent_sides(self, sides: Sequence[Sequence[bool]]) -> list[list[bool]]:
        """Return who is cut off. Either side can be, if there is no first process."""
        is_swapped = bool(sides) and self.setting.sizes[0] is None and self.rng.random() < 0.5
        return [[cut != is_swapped for cut in group] for group in sides or [[False] * n for n in self.model.sizes]]

    def _iter_cells(self, name: str, type_: Type, read: Callable[..., Value]) -> Iterator[tuple[str, Any]]:
        match type_:
            case MapType(_, inner):
                yield from self._iter_cells(name, inner, lambda *at: read(*at[:-1])[at[-1]])
            case SetType():
                yield name, lambda *at: at[-1] in read(*at[:-1])
            case OptionType(ProcessType()):
                yield name, lambda *at: at[-1] == read(*at[:-1])
            case OptionType(inner):
                leftover = draw_value(self.model, inner, self.rng)
                yield f"{name}.given", lambda *at: read(*at) is not None
                yield name, lambda *at: leftover if read(*at) is None else read(*at)
            case (
                types.BoolType()
                | types.EnumType()
                | types.NatType()
                | types.IntType()
                | types.NumberType()
                | ProcessType()
            ):
                yield name, read
            case _:
                assert_never(type_)

    def _iter_network_symbols(self, state: State) -> Iterator[tuple[str, Any]]:
        setting, packets = self.setting, list_packets(state)
        rows: dict[str, set[tuple[Any, ...]]] = {f"sent/{name}": set() for name in setting.messages}
        ends: dict[tuple[Name, Name], int] = {}
        if setting.has_positions and setting.network.reordering:
            self.rng.shuffle(packets)
        for message, sender, receiver, arguments in packets:
            row = [sender.number, receiver.number]
            if setting.has_positions:
                row.append(ends.get((sender, receiver), 0) + self.rng.randrange(2))
                ends[sender, receiver] = row[-1] + 1
            for value, (_, type_) in zip(arguments, setting.messages[message].parameters, strict=True):
                row += self.encode_columns(value, type_)
            rows[f"sent/{message}"].add(tuple(row))
        yield from rows.items()
        for link in setting.links:
            yield f"end/{link[0]}/{link[1]}", lambda p, q, link=link: ends.get((Name(link[0], p), Name(link[1], q)), 0)

    def encode_columns(self, value: Value, type_: Type) -> tuple[Any, ...]:
        """Return the columns in which a message carries a value."""
        match type_:
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)) if kind in self.setting.processes:
                members = value if isinstance(type_, SetType) else {value}
                return tuple(process in members for process in range(self.model.size(kind)))
            case OptionType(inner):
                default = inner.values[0] if isinstance(inner, types.EnumType) else 0
                return (False, default) if value is None else (True, value)
            case (
                SetType()
                | MapType()
                | types.BoolType()
                | types.EnumType()
                | types.NatType()
                | types.IntType()
                | types.NumberType()
                | ProcessType()
            ):
                return (value,)
            case _:
                assert_never(type_)

    # Back to a state

    def read_state(self, before: State, environment: Environment, changed: Collection[str]) -> State:
        """Return the state that differs from `before` in the `changed` symbols. Raises MalformedStateError."""
        model, processes = self.model, []
        for kind, group in zip(model.protocol.kinds, before.processes, strict=True):
            values, armed = [list(item.values) for item in group], [list(item.armed) for item in group]
            everyone = range(len(group))
            for index, variable in enumerate(kind.variables):
                name = f"{kind.name}.{variable.name}"
                for p in everyone if name in changed or f"{name}.given" in changed else ():
                    values[p][index] = self._read_value(environment, name, variable.type, (p,))
            for index, timer in enumerate(kind.timers):
                for p in everyone if (name := f"{kind.name}/armed/{timer.name}") in changed else ():
                    armed[p][index] = environment[name](p)
            is_up = environment[f"{kind.name}/up"]
            processes.append(tuple([ProcessState(tuple(values[p]), tuple(armed[p]), is_up(p)) for p in everyone]))
        cuts = [list(map(environment[cut_symbol(kind)], range(model.size(kind)))) for kind in model.kinds]
        sides = tuple(tuple(cut != cuts[0][0] for cut in group) for group in cuts) if any(map(any, cuts)) else ()
        spent = tuple(environment[spent_symbol(fault)] for fault in model.bounded_faults)
        state = State(tuple(processes), before.packets, before.links, sides, spent, frozenset(environment["led"]))
        if any(name.startswith(("sent/", "end/")) for name in changed):
            return with_packets(model, state, self._read_packets(environment))
        return state

    def _read_value(self, environment: Environment, name: str, type_: Type, at: tuple[int, ...]) -> Value:
        match type_:
            case MapType(key, inner):
                keys = range(self.model.size(key.kind))
                return tuple([self._read_value(environment, name, inner, (*at, p)) for p in keys])
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
                return _read_members([environment[name](*at, p) for p in range(self.model.size(kind))], type_)
            case OptionType():
                return environment[name](*at) if environment[f"{name}.given"](*at) else None
            case (
                types.BoolType()
                | types.EnumType()
                | types.NatType()
                | types.IntType()
                | types.NumberType()
                | ProcessType()
            ):
                return environment[name](*at)
            case _:
                assert_never(type_)

    def _read_packets(self, environment: Environment) -> list[Packet]:
        packets: dict[tuple[int, Name, Name], Packet] = {}
        for message in self.model.protocol.messages:
            for sender, receiver, *rest in environment[f"sent/{message.name}"]:
                columns, position = iter(rest), len(packets)
                ends = Name(message.sender, sender), Name(message.receiver, receiver)
                if self.setting.has_positions:
                    end = environment[f"end/{message.sender}/{message.receiver}"](sender, receiver)
                    position = next(columns)
                    if (position, *ends) in packets or not 0 <= position < end:
                        raise MalformedStateError(f"a message {message.name} at a position that is not free")
                arguments = tuple([self._read_columns(columns, type_) for _, type_ in message.parameters])
                packets[position, *ends] = Packet(message.name, *ends, arguments)
        return [packets[key] for key in sorted(packets)]

    def _read_columns(self, remaining: Iterator[Any], type_: Type) -> Value:
        if not isinstance(type_, SetType | OptionType):
            return next(remaining)
        columns = tuple(islice(remaining, len(self.setting.columns(type_))))
        if isinstance(type_.of, ProcessType) and type_.of.kind in self.setting.processes:
            return _read_members(columns, type_)
        value = columns[-1] if isinstance(type_, SetType) or columns[0] else None
        if columns != self.encode_columns(value, type_):
            raise MalformedStateError("a message that carries a value beside `none`")
        return value


def _read_members(bits: Sequence[bool], type_: Type) -> Value:
    members = [process for process, is_member in enumerate(bits) if is_member]
    if isinstance(type_, SetType):
        return frozenset(members)
    if len(members) > 1:
        raise MalformedStateError(f"several processes in one `{type_}`")
    return members[0] if members else None


def _is_in(process: int, members: frozenset[int]) -> bool:
    return process in members


def _interpret_processes(kind: str, size: int) -> Environment:
    """Return the symbols of a process type that no step changes."""
    return {
        **{f"{kind}.{process + 1}": process for process in range(size)},
        f"order/{kind}": operator.le,
        f"first/{kind}": 0,
        f"none/{kind}": 0,
        f"successor/{kind}": lambda p: (p + 1) % size,
        f"predecessor/{kind}": lambda p: (p - 1) % size,
        f"number-of-others/{kind}": size - 1,
        f"ballot/{kind}": lambda round_, p: round_ * size + p,
        f"owner/{kind}": lambda ballot, p: ballot % size == p,
        f"in/{kind}": _is_in,
        f"in-electorate/{kind}": lambda p, majority: p in majority[0],
        f"in-majority/{kind}": lambda p, majority: p in majority[1],
    }
