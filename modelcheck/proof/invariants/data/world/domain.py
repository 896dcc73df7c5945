"""Give a small cluster its processes and its numbers, and create the values of each type."""

from itertools import combinations, pairwise

from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, TRUE, Bits, Circuit, Map, Number
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.environment import may_be_down
from oneleader.spec.traversal import find_nodes

UP = "/up"
ARMED = "/armed/"
"""The name of the cell that says whether a process is up, and the prefix for that of a timer."""
FEWEST_NUMBERS = 5
MOST_NUMBERS = 9
"""The number of values in a range. Beyond the fewest, it has room for each literal of the spec and its successor."""


class Domain:
    """The values of a cluster with `size` processes of each type, apart from the singleton types.

    Attributes:
        cells: For each process type, the type of each variable, timer and flag.
        valid: The conditions on the values that `create` has returned.

    Raises:
        UnprovableError: The spec has a construct that the circuit lacks.
    """

    def __init__(self, protocol: ir.Protocol, size: int) -> None:
        if protocol.timed or protocol.leader is None or any(kind.ordered for kind in protocol.kinds):
            raise UnprovableError("time, ordered processes or a spec without a leader")
        self.protocol = protocol
        self.leader = protocol.leader
        self.circuit = Circuit()
        counts = (count or size for count in expand_size(protocol, size))
        self.sizes = dict(zip((kind.name for kind in protocol.kinds), counts, strict=True))
        self.processes = {
            kind: [tuple(int(at == own) for at in range(count)) for own in range(count)]
            for kind, count in self.sizes.items()
        }
        self.definitions = {item.name: item for item in protocol.definitions}
        self.numbers = _count_numbers(protocol)
        self.cells = {kind.name: _list_cells(kind, crashes=may_be_down(protocol.faults)) for kind in protocol.kinds}
        self.valid: list[int] = []

    def count_members(self, type_: types.Type) -> int:
        """Return the length of the tuple for a value that is neither a number, nor a Boolean, nor a map."""
        inner = strip(type_)
        if isinstance(inner, types.ProcessType):
            return self.sizes[inner.kind]
        return len(inner.values) if isinstance(inner, types.EnumType) else 2

    def list_numbers(self, type_: types.Type) -> list[int]:
        """Return the values of a numeric type, which may be optional. Raises UnprovableError."""
        inner = strip(type_)
        low = inner.low if isinstance(inner, types.IntType) else 0
        high = inner.high if isinstance(inner, types.IntType) else types.MAX_NUMBER
        values = list(range(low, min(high, low + self.numbers - 1) + 1))
        if inner is not type_ and not 0 <= low < MOST_NUMBERS:
            raise UnprovableError(f"a variable of the type `{type_}`")
        return values if inner is type_ else [-1, *values]

    def encode_constant(self, value: types.Value, type_: types.Type) -> Bits:
        if isinstance(value, bool):
            return int(value)
        if isinstance(inner := strip(type_), types.EnumType):
            return tuple(int(name == value) for name in inner.values)
        return Number(value) if isinstance(value, int) else ()

    def create(self, type_: types.Type) -> Bits:
        """Return a value that consists of new bits of the state."""
        circuit = self.circuit
        if isinstance(type_, types.MapType):
            return Map(self.create(type_.value) for _ in range(self.sizes[type_.key.kind]))
        if type_ == types.BOOL:
            return circuit.add_leaf()
        if types.is_number(strip(type_)):
            values = self.list_numbers(type_)
            reaches = [circuit.add_leaf() for _ in values[1:]]
            self.valid += [circuit.implies(higher, lower) for lower, higher in pairwise(reaches)]
            return _make_number(values, reaches)
        bits = tuple(circuit.add_leaf() for _ in range(self.count_members(type_)))
        if not isinstance(type_, types.SetType):
            self.valid += [circuit.both(*pair) ^ 1 for pair in combinations(bits, 2)]
        if not isinstance(type_, types.SetType | types.OptionType):
            self.valid.append(circuit.any(bits))
        return bits

    def draw(self, type_: types.Type, *, favours_small: bool = False) -> Bits:
        """Return a value that a step chooses. Any random bits give a valid one."""
        circuit = self.circuit
        if type_ == types.BOOL:
            return circuit.add_leaf()
        if isinstance(type_, types.SetType):
            return tuple(circuit.add_leaf() for _ in range(self.count_members(type_)))
        if types.is_number(strip(type_)):
            values = self.list_numbers(type_)
            cases = self.draw_case(len(values), favours_small=favours_small)
            return _make_number(values, [circuit.any(cases[at:]) for at in range(1, len(cases))])
        count = self.count_members(type_)
        return tuple(self.draw_case(count + isinstance(type_, types.OptionType))[:count])

    def draw_case(self, count: int, *, favours_small: bool = False) -> list[int]:
        """Return literals of which exactly one is true."""
        if count == 1:
            return [TRUE]
        bit = self.circuit.add_leaf()
        split = min(count - 1, 1 + (count > 3)) if favours_small else (count + 1) // 2
        lower = self.draw_case(split)
        upper = self.draw_case(count - split, favours_small=favours_small)
        both = self.circuit.both
        return [*(both(bit ^ 1, case) for case in lower), *(both(bit, case) for case in upper)]

    def pad(self, members: tuple[int, ...], type_: types.Type) -> tuple[int, ...]:
        return members + (FALSE,) * (self.count_members(type_) - len(members))


def strip(type_: types.Type) -> types.Type:
    """Return the type of the members of a set, or of an option's value."""
    return type_.of if isinstance(type_, types.OptionType | types.SetType) else type_


def _make_number(values: list[int], reaches: list[int]) -> Number:
    """Return the number that is at least each later value if its literal is true. The values may have gaps."""
    gaps = zip(pairwise(values), reaches, strict=True)
    return Number(values[0], tuple(bit for (lower, higher), bit in gaps for _ in range(lower, higher)))


def _list_cells(kind: ir.ProcessKind, *, crashes: bool) -> dict[str, types.Type]:
    if any(variable.founders for variable in kind.variables):
        raise UnprovableError("`founders`")
    cells = {variable.name: variable.type for variable in kind.variables}
    cells |= {ARMED + timer.name: types.BOOL for timer in kind.timers}
    return cells | ({UP: types.BOOL} if crashes else {})


def _count_numbers(protocol: ir.Protocol) -> int:
    literals = [item.value for item in find_nodes(protocol.routines, ir.Constant)]
    literals += [variable.initial for kind in protocol.kinds for variable in kind.variables]
    needed = (value + 2 for value in literals if isinstance(value, int) and value + 2 <= MOST_NUMBERS)
    return max(FEWEST_NUMBERS, *needed, 0)
