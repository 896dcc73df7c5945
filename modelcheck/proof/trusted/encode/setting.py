"""Define the setting of a proof: a protocol, its network, faults and sizes, and the symbols of its states.

A process type has either a fixed number of processes, which are constants, or any number. In the second case its
processes are an uninterpreted sort, numbers are a total order with a successor, and quorums are a separate sort.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, fields, replace
from functools import cached_property, lru_cache
from itertools import count
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import number
from oneleader.modelcheck.proof.trusted.encode.quorum_systems import (
    QuorumSystem,
    find_intersecting_systems,
    find_quorum_systems,
)
from oneleader.modelcheck.proof.trusted.encode.sorts import enum_sort, process_sort, set_sort, sort_of
from oneleader.modelcheck.semantics.initial_states import pick_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Definition, Fault, GivenConstraint, Let, Message, Network, ProcessKind, Protocol
from oneleader.spec.traversal import find_nodes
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
    count_of,
    kind_of,
)


@dataclass(frozen=True, slots=True)
class Symbol:
    """A function, or a constant if it has no arguments, that represents part of a state."""

    name: str
    arguments: tuple[str, ...]
    result: str


type View = Callable[[str, tuple[logic.Term, ...]], logic.Term]
"""A symbolic state, which maps a symbol and its arguments to a term."""

_variable_counter = count()
_FLAG = re.compile(r"\w+/(up|armed|cut-off)\b")
"""The flags of a process type, which may be named `sent` or `end`. Nothing in a spec can be named `up` or `armed`."""


def fresh_variable(name: str, sort: str) -> logic.Term:
    """Return a variable with a unique name."""
    return logic.variable(f"{name}!{next(_variable_counter)}", sort)


def spent_symbol(fault: Fault) -> str:
    """Return the symbol that counts the occurrences of a bounded fault."""
    return "spent/" + fault.kind.value.replace(" ", "-")


def cut_symbol(kind: str) -> str:
    """Return the symbol for a process's side of a partition. It cannot collide, as names in specs have no hyphens."""
    return f"{kind}/cut-off"


def is_message_symbol(name: str) -> bool:
    """Return whether a symbol, or a ground instance of it, is the relation that holds a message type."""
    return name.startswith("sent/") and not _FLAG.match(name)


def is_link_end_symbol(name: str) -> bool:
    """Return whether a symbol, or a ground instance of it, is the next free position of a link."""
    return name.startswith("end/") and not _FLAG.match(name)


def literal(value: Value, type_: Type) -> logic.Term:
    """Return the term for a scalar value."""
    match type_:
        case BoolType():
            return logic.TRUE if value else logic.FALSE
        case EnumType():
            return logic.constant(f"value/{value}", enum_sort(type_))
        case NatType() | IntType() | NumberType() | ProcessType() | OptionType() | SetType() | MapType():
            return number(value)
        case _:
            assert_never(type_)


def default_term(type_: Type) -> logic.Term:
    """Return the payload of an empty option."""
    match type_:
        case BoolType():
            return logic.FALSE
        case EnumType(values):
            return literal(values[0], type_)
        case NatType() | IntType() | NumberType() | ProcessType() | OptionType() | SetType() | MapType():
            return number(0)
        case _:
            assert_never(type_)


@dataclass(frozen=True, eq=False)
class Setting:
    """A protocol with the sizes and assumptions under which it is encoded.

    `sizes` has the number of processes of each type, in order, or None for any number. If `quantified` is true,
    quantifiers over small finite sorts, such as a fixed set of processes, are kept instead of expanded.
    """

    protocol: Protocol
    sizes: tuple[int | None, ...]
    network: Network
    faults: tuple[Fault, ...]
    quantified: bool = False
    spells_out: bool = False
    """Whether arithmetic on small ranges is expanded into cases. This requires well-typed states, which every proof
    assumes.
    """
    goals: frozenset[str] | None = None
    """The properties to prove, or None for all of them, including the standard ones. The others may serve as hypotheses
    if they are proved as well.
    """
    founders: int | frozenset[int] | None = None
    """The initial members of `model`, from whose initial state `bmc` starts. A proof covers every set of them."""
    fixes_actor: bool = False
    """Whether the obligations of a safety proof use the `symmetry` of the processes."""

    def __getstate__(self) -> dict[str, object]:
        """Omit the cached properties, because formulas are not valid in another process."""
        return {field.name: getattr(self, field.name) for field in fields(self)}

    def is_goal(self, name: str) -> bool:
        return self.goals is None or name in self.goals

    @cached_property
    def carries_sets(self) -> bool:
        """Whether some message carries a set, which makes the possible messages too many to enumerate."""
        return any(isinstance(type_, SetType) for message in self.protocol.messages for _, type_ in message.parameters)

    @cached_property
    def carries_optional_processes(self) -> bool:
        """Whether some message carries an optional process, which is a set of membership bits at a fixed size."""
        types = (type_ for message in self.protocol.messages for _, type_ in message.parameters)
        return any(isinstance(type_, OptionType) and isinstance(type_.of, ProcessType) for type_ in types)

    @property
    def any_number(self) -> bool:
        """Whether some type has any number of processes, in which case numbers are only a total order."""
        return None in self.sizes

    @cached_property
    def kinds(self) -> dict[str, ProcessKind]:
        return {kind.name: kind for kind in self.protocol.kinds}

    @cached_property
    def size(self) -> dict[str, int | None]:
        return dict(zip(self.kinds, self.sizes, strict=True))

    def name_constant(self, stem: str, number: int) -> str:
        """Return a name for a numbered constant that differs from the names of all processes."""
        return f"{stem}-{number}" if stem in self.kinds else f"{stem}.{number}"

    @cached_property
    def processes(self) -> dict[str, tuple[logic.Term, ...]]:
        """The process constants of each type that has a fixed size."""
        return {
            kind: tuple(logic.constant(f"{kind}.{index + 1}", process_sort(kind)) for index in range(size))
            for kind, size in self.size.items()
            if size is not None
        }

    @cached_property
    def enumerations(self) -> dict[str, tuple[logic.Term, ...]]:
        """The values of each enum type, by sort."""
        enum_types = _list_enum_types(self.protocol)
        return {enum_sort(type_): tuple(literal(value, type_) for value in type_.values) for type_ in enum_types}

    @cached_property
    def messages(self) -> dict[str, Message]:
        return {message.name: message for message in self.protocol.messages}

    @cached_property
    def computed(self) -> frozenset[int]:
        """The locals that are parameters of definitions or bound by `let`.

        They are not stored, so no range check applies, and their values may lie outside their types.
        """
        named = (node.local for node in find_nodes(self.protocol, Let))
        given = (parameter for definition in self.protocol.definitions for parameter in definition.parameters)
        return frozenset(local.identity for local in (*named, *given))

    @cached_property
    def model(self) -> Model:
        """The unbounded model of these sizes, which is the reference for quorums and for replay.

        A type with any number of processes gets one process, and the `given` constants get one of their valid
        assignments.
        """
        sizes = tuple(size or 1 for size in self.sizes)
        given = pick_given_values(self.protocol, sizes)
        return Model(
            assign_founders(self.protocol, sizes, self.founders),
            sizes,
            Caps({}, {}, 0),
            self.network,
            self.faults,
            1 << 30,
            given=given,
        )

    @cached_property
    def constant_quorum(self) -> Definition | None:
        """The `quorum` definition, if all processes share it and it reads constants.

        Its quorums differ between assignments, so they cannot be enumerated, and `model` shows only some of them.
        """
        definition = find_constant_quorum(self.protocol)
        return definition if definition is not None and definition.kind is None else None

    def has_constant_quorum(self, kind: str) -> bool:
        """Return whether `constant_quorum` defines the quorums of a process type."""
        return self.constant_quorum is not None and kind_of(self.constant_quorum.parameters[0].type) == kind

    @property
    def has_enough_values(self) -> bool:
        """Whether every `given` constant that must be distinct has enough values."""
        try:
            self.require_enough_values()
        except UnprovableError:
            return False
        return True

    def require_enough_values(self) -> None:
        """Raise UnprovableError if a distinct `given` constant has fewer values than there are processes.

        There would be no initial state, so every property would hold vacuously.
        """
        for kind in self.protocol.kinds:
            size = self.size[kind.name]
            for declared in kind.variables:
                if declared.given is not GivenConstraint.DISTINCT or isinstance(declared.type, NatType):
                    continue
                if size is None or size > count_of(declared.type, lambda _: 1):
                    many = "any number of" if size is None else str(size)
                    raise UnprovableError(
                        f"distinct values of `{declared.type}` for {many} {kind.name}s", declared.span
                    )

    @cached_property
    def quorum_systems(self) -> Mapping[str, QuorumSystem]:
        """The quorum systems, by the names of their definitions. See the module `quorum_systems`."""
        return {system.definition.name: system for system in self._find_quorum_systems()}

    @cached_property
    def meeting_quorums(self) -> tuple[tuple[QuorumSystem, QuorumSystem], ...]:
        """The pairs of quorum systems that are to be proved intersecting."""
        return tuple(find_intersecting_systems(self._find_quorum_systems(), self._make_resized_model))

    def _find_quorum_systems(self) -> tuple[QuorumSystem, ...]:
        unsized = {kind for kind, size in self.size.items() if size is None}
        return find_quorum_systems(self.protocol, unsized, self._make_resized_model)

    def _make_resized_model(self, kind: str, size: int) -> Model:
        return resize_setting(self, kind, size).model

    @cached_property
    def crashes(self) -> bool:
        """Whether a process can be down."""
        return may_be_down(self.happening)

    @cached_property
    def splits(self) -> bool:
        return may_be_split(self.happening)

    @cached_property
    def counted(self) -> tuple[Fault, ...]:
        """The faults that have a positive limit on their occurrences."""
        return tuple(f for f in self.model.bounded_faults if f.up_to)

    @cached_property
    def happening(self) -> tuple[Fault, ...]:
        """The faults that can occur, which excludes those with a limit of zero."""
        return tuple(fault for fault in self.faults if fault.up_to != 0)

    @cached_property
    def has_positions(self) -> bool:
        """Whether the network is a queue or a bag, in which every message has a position."""
        return not self.network.is_growing_set

    @cached_property
    def symbols(self) -> dict[str, Symbol]:
        """All symbols of a state, by name."""
        return {symbol.name: symbol for symbol in self._symbols()}

    def _symbols(self) -> Iterator[Symbol]:
        for kind in self.protocol.kinds:
            sort = process_sort(kind.name)
            for declared in kind.variables:
                for cell in self.cells(f"{kind.name}.{declared.name}", declared.type):
                    yield Symbol(cell.name, (sort, *cell.arguments), cell.result)
            for timer in kind.timers:
                yield Symbol(f"{kind.name}/armed/{timer.name}", (sort,), logic.BOOL)
            if self.crashes:
                yield Symbol(f"{kind.name}/up", (sort,), logic.BOOL)
            if self.splits:
                yield Symbol(cut_symbol(kind.name), (sort,), logic.BOOL)
        for message in self.protocol.messages:
            ends = (process_sort(message.sender), process_sort(message.receiver))
            position = (logic.POSITION,) if self.has_positions else ()
            columns = tuple(sort for _, type_ in message.parameters for sort in self.columns(type_))
            yield Symbol(f"sent/{message.name}", (*ends, *position, *columns), logic.BOOL)
        if self.has_positions:
            for sender, receiver in self.links:
                yield Symbol(f"end/{sender}/{receiver}", (process_sort(sender), process_sort(receiver)), logic.POSITION)
        for fault in self.counted:
            yield Symbol(spent_symbol(fault), (), logic.NUMBER)
        if self.protocol.leader is not None:
            yield Symbol("led", (process_sort(self.protocol.leader.kind), logic.NUMBER), logic.BOOL)

    @cached_property
    def links(self) -> tuple[tuple[str, str], ...]:
        """The (sender, receiver) pairs of process types that exchange messages."""
        return tuple(dict.fromkeys((m.sender, m.receiver) for m in self.protocol.messages))

    def cells(self, name: str, type_: Type) -> Iterator[Symbol]:
        """Yield the symbols that store a value of type `type_`. Their arguments exclude the owning process."""
        match type_:
            case MapType(key, value):
                for cell in self.cells(name, value):
                    yield Symbol(cell.name, (process_sort(key.kind), *cell.arguments), cell.result)
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
                yield Symbol(name, (process_sort(kind),), logic.BOOL)
            case OptionType(inner):
                yield Symbol(f"{name}.given", (), logic.BOOL)
                yield Symbol(name, (), self.sort(inner))
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
                yield Symbol(name, (), self.sort(type_))
            case _:
                assert_never(type_)

    def sort(self, type_: Type) -> str:
        """Return the sort of a scalar that is stored in a variable."""
        return logic.INTEGER if self.any_number and isinstance(type_, IntType) and type_.low < 0 else sort_of(type_)

    def sort_carried(self, type_: Type) -> str:
        """Return the sort of a scalar in a message or an input."""
        if self.sort(type_) == logic.INTEGER:
            raise UnprovableError(f"negative values of `{type_}` in messages or inputs, for any number of processes")
        return sort_of(type_)

    def columns(self, type_: Type) -> tuple[str, ...]:
        """Return the sorts of the columns that represent a value of type `type_` in a message."""
        match type_:
            case SetType(ProcessType(kind)) if self.size[kind] is None:
                return (set_sort(kind),)
            case OptionType(ProcessType(kind)) if self.size[kind] is None:
                return logic.BOOL, process_sort(kind)
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
                return (logic.BOOL,) * len(self.processes[kind])
            case OptionType(inner):
                return logic.BOOL, self.sort_carried(inner)
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
                return (self.sort_carried(type_),)
            case _:
                assert_never(type_)

    # Quantifiers over processes

    def every(self, kind: str, body: Callable[[logic.Term], logic.Term], name: str = "p") -> logic.Term:
        if kind in self.processes and not self.quantified:
            return logic.conjunction(body(process) for process in self.processes[kind])
        bound = fresh_variable(name, process_sort(kind))
        return logic.for_all((bound,), body(bound))

    def each(self, kind: str, body: Callable[[logic.Term], logic.Term]) -> logic.Term:
        """Quantify universally over the members of sets.

        Unlike `every`, this always expands at a fixed size if messages carry sets or optional processes. Solvers find
        no instances for a variable that occurs only next to membership bits.
        """
        if kind in self.processes and (self.carries_sets or self.carries_optional_processes):
            return logic.conjunction(body(process) for process in self.processes[kind])
        return self.every(kind, body)

    def some(self, kind: str, body: Callable[[logic.Term], logic.Term], name: str = "p") -> logic.Term:
        if kind in self.processes and not self.quantified:
            return logic.disjunction(body(process) for process in self.processes[kind])
        bound = fresh_variable(name, process_sort(kind))
        return logic.exists((bound,), body(bound))

    def precedes(self, kind: str, left: logic.Term, right: logic.Term) -> logic.Term:
        """Return the formula `left <= right` for processes of an ordered type."""
        if kind not in self.processes:
            return logic.equal(left, right) if left is right else logic.apply(f"order/{kind}", logic.BOOL, left, right)
        everyone = self.processes[kind]
        return logic.disjunction(
            logic.conjunction(
                (logic.equal(left, process), logic.disjunction(logic.equal(right, other) for other in everyone[index:]))
            )
            for index, process in enumerate(everyone)
        )


def resize_setting(setting: Setting, kind: str, size: int) -> Setting:
    """Return `setting` with `size` processes of the type `kind`."""
    return replace(setting, sizes=tuple(size if name == kind else number for name, number in setting.size.items()))


@lru_cache(maxsize=8)  # A proof makes dozens of settings for the same protocol.
def _list_enum_types(protocol: Protocol) -> tuple[EnumType, ...]:
    return tuple(sorted(set(find_nodes(protocol, EnumType)), key=enum_sort))


def base_view(setting: Setting) -> View:
    """Return an arbitrary state, in which every symbol is uninterpreted."""
    symbols = setting.symbols

    def view(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
        return logic.apply(symbol, symbols[symbol].result, *arguments)

    return view


def finite_values(setting: Setting, sort: str) -> tuple[logic.Term, ...] | None:
    """Return all values of a sort, or None if they are unknown or too many."""
    if sort == logic.BOOL:
        return logic.FALSE, logic.TRUE
    if sort.startswith("process/"):
        return setting.processes.get(sort.removeprefix("process/"))
    # At a fixed size, only numbers may remain quantified.
    return None if setting.any_number else setting.enumerations.get(sort)
