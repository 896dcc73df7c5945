"""Define shapes, the clause templates whose literals are atoms.

A clause is a disjunction of literals over a few variables, which stand for distinct processes and for numbers. Each
number must be bound by a premise: an in-flight message carries it, a process has led with it, or a variable equals it.
"""

from dataclasses import dataclass
from functools import cached_property
from itertools import permutations

from oneleader.modelcheck.proof.invariants.common.atom import Atom
from oneleader.modelcheck.proof.invariants.templates.defined_atoms import iter_definition_atoms
from oneleader.modelcheck.proof.invariants.templates.invariant_atoms import (
    build_atoms,
    ordering_atoms,
    passing_atoms,
    receiving_atoms,
)
from oneleader.modelcheck.proof.invariants.templates.message_atoms import (
    duplicate_message_atoms,
    message_order_atoms,
    self_message_atoms,
)
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec.protocol import Local, Neighbour, Protocol
from oneleader.spec.traversal import contains_node
from oneleader.spec.types import NAT, IntType, NatType, ProcessType


@dataclass(frozen=True, eq=False)
class Shape:
    """A clause template: the variables of a family of clauses and the atoms over them.

    A clause has at most `longest` literals, where all those that bind its numbers count as one. Literal `2 * i` asserts
    atom `i`, and literal `2 * i + 1` denies it.
    """

    processes: tuple[Local, ...]
    numbers: tuple[Local, ...]
    atoms: tuple[Atom, ...]
    longest: int


@dataclass(frozen=True, eq=False)
class Candidate:
    """A clause, given by the sorted indices of its literals in a shape. Clauses are equal up to variable renaming."""

    shape: Shape
    literals: tuple[int, ...]

    @cached_property
    def parts(self) -> tuple[tuple[Atom, bool], ...]:
        """Each atom, and whether the clause asserts it."""
        return tuple((self.shape.atoms[at // 2], at % 2 == 0) for at in self.literals)

    @cached_property
    def used(self) -> tuple[Local, ...]:
        """The variables that occur in the clause."""
        spoken = {local for atom, _ in self.parts for local in atom.variables}
        return tuple(local for local in (*self.shape.processes, *self.shape.numbers) if local in spoken)

    @cached_property
    def cost(self) -> int:
        """The length, plus one if the clause asserts that a message exists, which is hardest to prove for any size."""
        return len(self.literals) + any(sign and atom.carried is not None for atom, sign in self.parts)

    @cached_property
    def _key(self) -> tuple[tuple[str, bool, tuple[int, ...]], ...]:
        parts = [(atom.key, sign, [self.used.index(local) for local in atom.mentioned]) for atom, sign in self.parts]
        return min(
            tuple(sorted((key, sign, tuple(order[at] for at in places)) for key, sign, places in parts))
            for order in permutations(range(len(self.used)))
        )

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Candidate) and self._key == other._key

    def __hash__(self) -> int:
        return hash(self._key)


def build_shapes(
    protocol: Protocol, singletons: frozenset[str], *, has_long_clauses: bool = False
) -> tuple[Shape, ...]:
    """Return the clause templates to search, cheapest first.

    `has_long_clauses` adds more literals and more variables. `singletons` are the kinds that have exactly one process.
    """

    def list_processes(count: int) -> tuple[Local, ...]:
        kinds = [kind.name for kind in protocol.kinds for _ in range(1 if kind.name in singletons else count)]
        return tuple(
            make_variable(Purpose.SHAPE_PROCESS, f"p{at + 1}", ProcessType(kind), at) for at, kind in enumerate(kinds)
        )

    several = len(protocol.kinds) - len(singletons)
    single, two_each = list_processes(1), list_processes(2)
    pair, triple = list_processes(2 if several < 3 else 1), list_processes(3 if several < 2 else 2)
    is_ring = contains_node(protocol.routines, Neighbour)
    has_numbers = protocol.leader is not None or contains_node((protocol.kinds, protocol.messages), NatType | IntType)
    first = make_variable(Purpose.SHAPE_NUMBER, "t", NAT, 0)
    second = make_variable(Purpose.SHAPE_NUMBER, "u", NAT, 1)
    one, two = ((first,), (first, second)) if has_numbers else ((), ())
    network = protocol.network
    is_fifo = not network.reordering and not network.is_growing_set  # Each extra literal is then expensive.
    has_long_triples = (is_ring or has_long_clauses) and not is_fifo
    shapes = [
        Shape(single, (first,), self_message_atoms(protocol, single, first), 1),
        Shape(two_each, (), () if network.is_growing_set else tuple(duplicate_message_atoms(protocol, two_each)), 1),
        Shape(pair, one, build_atoms(protocol, pair, one), 2 if is_fifo else 3),
        Shape(triple, one, build_atoms(protocol, triple, one), 3 if has_long_triples else 2),
    ]
    if has_numbers and is_fifo:
        shapes.append(Shape(single, two, ordering_atoms(protocol, single, (first, second)), 2))
    if has_long_clauses and not network.duplication:
        # A token is in only one place, so clauses relate two processes at a time and leave the other endpoints open.
        shapes.append(Shape(two_each, (), passing_atoms(protocol, two_each), 2))
    if has_long_clauses and is_fifo:
        atoms = (*build_atoms(protocol, pair, (first,)), *iter_definition_atoms(protocol, pair))
        shapes.append(Shape(pair, (first,), (*atoms, *message_order_atoms(protocol, pair, first)), 3))
    if has_long_clauses and not is_fifo:
        shapes.append(Shape(pair, two, receiving_atoms(protocol, pair, two), 4))
        if is_ring:
            shapes.append(Shape(triple, one, receiving_atoms(protocol, triple, one), 4))
    return tuple(shape for shape in shapes if shape.atoms)
