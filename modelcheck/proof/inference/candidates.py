"""Enumerate the candidate clauses that no sampled state refutes.

A clause is a disjunction of literals over a few variables, which stand for distinct processes and for numbers. Each
number must be bound by a premise: an in-flight message carries it, a process has led with it, or a variable equals it.
Only minimal clauses are kept, that is, those that no other candidate subsumes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations, permutations, product

from oneleader.modelcheck.proof.inference.accepted_messages import build_two_message_premises
from oneleader.modelcheck.proof.inference.atom import Atom, Literal, Sample, expression_key, get_process_kind
from oneleader.modelcheck.proof.inference.deadline import NO_DEADLINE, Deadline
from oneleader.modelcheck.proof.inference.defined_atoms import iter_definition_atoms
from oneleader.modelcheck.proof.inference.invariant_atoms import (
    build_atoms,
    ordering_atoms,
    passing_atoms,
    receiving_atoms,
)
from oneleader.modelcheck.proof.inference.message_atoms import (
    duplicate_message_atoms,
    message_order_atoms,
    self_message_atoms,
)
from oneleader.spec.fields import with_parts
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Local, Neighbour, Protocol
from oneleader.spec.types import NAT, IntType, NatType, ProcessType, Value


@dataclass(frozen=True)
class Shape:
    """A clause template: the variables of a family of clauses and the atoms over them.

    `longest` is the maximum number of literals. If `deep` is set, a clause that concludes that a message is in flight
    may have one more.
    """

    processes: tuple[Local, ...]
    numbers: tuple[Local, ...]
    atoms: tuple[Atom, ...]
    longest: int
    deep: bool = False
    supposed: tuple[tuple[Literal, ...], ...] = ()
    """Groups of premises that a clause may use regardless of `longest`, with one further literal."""

    @cached_property
    def variables(self) -> tuple[Local, ...]:
        return (*self.processes, *self.numbers)

    @cached_property
    def with_number(self) -> frozenset[int]:
        return frozenset(i for i, atom in enumerate(self.atoms) if any(v in self.numbers for v in atom.variables))

    @cached_property
    def renamings(self) -> tuple[tuple[int, ...], ...]:
        return _compute_renamings(self)


@dataclass(frozen=True)
class Candidate:
    """A clause over the variables of a shape."""

    shape: Shape
    literals: tuple[Literal, ...]

    @cached_property
    def parts(self) -> tuple[tuple[Atom, bool], ...]:
        return tuple((self.shape.atoms[index], sign) for index, sign in self.literals)

    @cached_property
    def used(self) -> tuple[Local, ...]:
        """The variables that occur in the clause."""
        spoken = {local for atom, _ in self.parts for local in atom.variables}
        return tuple(local for local in self.shape.variables if local in spoken)


def has_fifo_links(protocol: Protocol) -> bool:
    """Return whether links deliver messages in FIFO order."""
    return not protocol.network.reordering and not protocol.network.is_growing_set


def build_shapes(protocol: Protocol, singletons: frozenset[str], effort: int) -> tuple[Shape, ...]:
    """Return the clause templates to search, cheapest first.

    A higher `effort` adds longer clauses and more variables. `singletons` are the kinds that have exactly one process.
    """
    several = [kind.name for kind in protocol.kinds if kind.name not in singletons]
    in_a_ring = any(isinstance(part, Neighbour) for part in walk_nodes((protocol.handlers, protocol.procedures)))
    has_numbers = protocol.leader is not None or any(
        isinstance(part, NatType | IntType) for part in walk_nodes((protocol.kinds, protocol.messages))
    )
    first_number, second_number = Local(-1, "t", NAT), Local(-2, "u", NAT)
    in_order = has_fifo_links(protocol)
    short = 2 if in_order else 0  # With ordered links, each extra literal is expensive.
    shapes = []
    shapes.append(_make_self_message_shape(protocol, first_number))
    pair, triple = 2 if len(several) < 3 else 1, 3 if len(several) < 2 else 2
    two_each = _make_shape(protocol, singletons, 2, (), 1).processes
    if not protocol.network.is_growing_set:
        shapes.append(Shape(two_each, (), tuple(duplicate_message_atoms(protocol, two_each)), 1))
    shapes.append(
        _make_shape(
            protocol, singletons, pair, (first_number,) if has_numbers else (), short or 3 + (effort > 1), not short
        )
    )
    wider = short or (3 if in_a_ring or effort > 0 else 2)  # Betweenness in a ring needs a third literal.
    shapes.append(_make_shape(protocol, singletons, triple, (first_number,) if has_numbers else (), wider))
    if has_numbers and in_order:
        single = _make_shape(protocol, singletons, 1, (), 1).processes
        shapes.append(
            Shape(
                single,
                (first_number, second_number),
                ordering_atoms(protocol, single, (first_number, second_number)),
                3,
            )
        )
    if effort > 0 and not protocol.network.duplication:
        # A token is in only one place, so clauses relate two processes at a time and leave the other endpoints open.
        shapes.append(Shape(two_each, (), passing_atoms(protocol, two_each), 2))
    if in_order and effort > 0:
        both = _make_shape(protocol, singletons, pair, (), 1).processes
        atoms = (*build_atoms(protocol, both, (first_number,)), *iter_definition_atoms(protocol, both))
        shapes.append(Shape(both, (first_number,), (*atoms, *message_order_atoms(protocol, both, first_number)), 3))
    if not in_order and effort > 0:
        both, numbers = (
            _make_shape(protocol, singletons, pair, (), 1).processes,
            (first_number, second_number) if has_numbers else (),
        )
        atoms = receiving_atoms(protocol, both, numbers)
        shapes.append(Shape(both, numbers, atoms, 4, False, build_two_message_premises(protocol, atoms, both, numbers)))
        if in_a_ring:
            three = _make_shape(protocol, singletons, triple, (), 1).processes
            shapes.append(Shape(three, numbers[:1], receiving_atoms(protocol, three, numbers[:1]), 4))
    return tuple(shapes)


def _make_shape(
    protocol: Protocol,
    singletons: frozenset[str],
    count: int,
    numbers: tuple[Local, ...],
    longest: int,
    deep: bool = False,
) -> Shape:
    processes: list[Local] = []
    for kind in protocol.kinds:
        for _ in range(1 if kind.name in singletons else count):
            processes.append(Local(-10 - len(processes), f"p{len(processes) + 1}", ProcessType(kind.name)))
    whole = tuple(processes)
    return Shape(whole, numbers, build_atoms(protocol, whole, numbers), longest, deep)


def _make_self_message_shape(protocol: Protocol, number: Local) -> Shape:
    """Build the template for clauses stating that no process sends a message to itself."""
    processes = tuple(
        Local(-10 - index, f"p{index + 1}", ProcessType(kind.name)) for index, kind in enumerate(protocol.kinds)
    )
    return Shape(processes, (number,), self_message_atoms(protocol, processes, number), 1)


# Evaluation on samples -----------------------------------------------------------------------------------------------


def compute_truth_rows(shape: Shape, samples: tuple[Sample, ...], sizes: dict[str, int]) -> list[int]:
    """Return the distinct truth assignments of the atoms, as bit masks, over all samples and variable assignments.

    If there are too few processes, an atom about a missing process is undefined, which a second group of bits records.
    Processes are assigned in one order only, to the first variables. The other rows are derived by renaming variables.
    """
    chosen: list[Local] = []
    for kind in dict.fromkeys(map(get_process_kind, shape.processes)):
        chosen += [p for p in shape.processes if get_process_kind(p) == kind][: sizes[kind]]
    rows = _compute_rows(shape, tuple(chosen), samples, sizes)
    count = len(shape.atoms)
    all_rows: set[int] = set()
    bits = [(row, [place for place in range(2 * count) if row >> place & 1]) for row in rows]
    for table in shape.renamings:
        moved = [1 << at for at in table] + [1 << (at + count) for at in table]
        all_rows.update(sum([moved[place] for place in places]) for _, places in bits)
    return sorted(all_rows)


def _compute_rows(
    shape: Shape, processes: tuple[Local, ...], samples: tuple[Sample, ...], sizes: dict[str, int]
) -> set[int]:
    """Compute the rows for `compute_truth_rows`, assigning processes in one order and only to the variables
    `processes`.
    """
    groups: dict[tuple[Local, ...], list[tuple[int, Atom]]] = {}
    assigned = {*processes, *shape.numbers}
    undefined = 0
    for index, atom in enumerate(shape.atoms):
        if assigned.issuperset(atom.variables):
            groups.setdefault(atom.variables, []).append((index, atom))
        else:
            undefined |= 1 << (index + len(shape.atoms))
    choices = list(_iter_distinct_processes(processes, sizes))
    tables = [_AtomGroup(processes, shape.numbers, variables, group, choices) for variables, group in groups.items()]
    steady = [table for table in tables if not table.numbers]
    moving = [table for table in tables if table.numbers]
    all_rows: set[int] = set()
    for sample in samples:
        base_rows = [undefined] * len(choices)
        for table in steady:
            base_rows = table.joined(base_rows, sample, (), {})
        known: list[dict[tuple[int, ...], list[int]]] = [{} for _ in moving]
        for numbers in product(sample.numbers or (0,), repeat=len(shape.numbers)):
            rows = base_rows
            for table, cache in zip(moving, known, strict=True):
                rows = table.joined(rows, sample, numbers, cache)
            all_rows.update(rows)
    return all_rows


class _AtomGroup:
    """The atoms that have the same variables, with the projection of each full assignment onto those variables."""

    def __init__(
        self,
        processes: tuple[Local, ...],
        numbers: tuple[Local, ...],
        variables: tuple[Local, ...],
        atoms: list[tuple[int, Atom]],
        choices: list[tuple[int, ...]],
    ) -> None:
        self.tests = [atom.test for _, atom in atoms]
        self.bits = [1 << index for index, _ in atoms]
        places = dict(zip(variables, (Local(i, "", local.type) for i, local in enumerate(variables)), strict=True))
        self.name = "; ".join(repr(rename_variables(atom.expression, places)) for _, atom in atoms)
        """A key that ignores variable names, so that equivalent groups share their cached truth values."""
        self.numbers = [numbers.index(local) for local in variables if local in numbers]
        """The indices of the number variables that the atoms use."""
        whose = [processes.index(local) for local in variables if local not in numbers]
        keys = [tuple([chosen[place] for place in whose]) for chosen in choices]
        self.keys = list(dict.fromkeys(keys))
        self.at = [self.keys.index(key) for key in keys]
        self.order = [
            (True, numbers.index(local)) if local in numbers else (False, whose.index(processes.index(local)))
            for local in variables
        ]
        self.masks: dict[tuple[bool, ...], int] = {}

    def joined(
        self, rows: list[int], sample: Sample, numbers: tuple[int, ...], known: dict[tuple[int, ...], list[int]]
    ) -> list[int]:
        """Return `rows`, one per assignment, with the bits of these atoms added. `known` caches the bits by numbers."""
        spoken = tuple([numbers[place] for place in self.numbers])
        masks = known.get(spoken)
        if masks is None:
            truths = sample.truths.setdefault(self.name, {})
            masks = known[spoken] = [self._mask(sample, key, numbers, truths) for key in self.keys]
        return [row | masks[at] for row, at in zip(rows, self.at, strict=True)]

    def _mask(
        self,
        sample: Sample,
        key: tuple[int, ...],
        numbers: tuple[int, ...],
        truths: dict[tuple[Value, ...], tuple[bool, ...]],
    ) -> int:
        values = tuple([numbers[place] if is_numeric else key[place] for is_numeric, place in self.order])
        truth = truths.get(values)
        if truth is None:
            truth = truths[values] = tuple([test(sample, values) for test in self.tests])
        mask = self.masks.get(truth)
        if mask is None:
            mask = self.masks[truth] = sum(bit for bit, true in zip(self.bits, truth, strict=True) if true)
        return mask


def _iter_distinct_processes(processes: tuple[Local, ...], sizes: dict[str, int]) -> Iterator[tuple[int, ...]]:
    """Yield every choice of processes in which those of one kind are distinct and in ascending order."""
    kinds = list(dict.fromkeys(get_process_kind(p) for p in processes))
    counts = [sum(get_process_kind(p) == kind for p in processes) for kind in kinds]
    for chosen in product(*(combinations(range(sizes[k]), c) for k, c in zip(kinds, counts, strict=True))):
        yield tuple(number for part in chosen for number in part)


def _transpose(rows: list[int], count: int) -> list[int]:
    """Transpose `rows`: return for each atom a bit mask of the rows in which it is true."""
    return [int("".join("1" if row >> i & 1 else "0" for row in rows) or "0", 2) for i in range(count)]


# Clauses -------------------------------------------------------------------------------------------------------------


def enumerate_candidates(shape: Shape, rows: list[int], until: Deadline = NO_DEADLINE) -> list[Candidate]:
    """Return the minimal clauses of a shape that hold in every row.

    Raises:
        DeadlineExceededError: The deadline has passed.
    """
    minimal: list[frozenset[Literal]] = []
    plain = [i for i in range(len(shape.atoms)) if i not in shape.with_number]
    within = _mask([*plain, *(i + len(shape.atoms) for i in plain)])
    minimal += _find_minimal_clauses(sorted({row & within for row in rows}), plain, shape, (), minimal)
    for guard, atom in enumerate(shape.atoms):
        until.check()
        if not atom.binds or not _is_canonical(atom, shape):
            continue
        supposed = [row for row in rows if row >> guard & 1]
        others = [i for i in range(len(shape.atoms)) if i != guard]
        if supposed:
            minimal += _find_minimal_clauses(supposed, others, shape, ((guard, False),), minimal)
        elif not _is_equation(atom):
            minimal.append(frozenset({(guard, False)}))
    for together in shape.supposed:
        until.check()
        named = {index for index, _ in together}
        supposed = [row for row in rows if all((row >> index & 1) != sign for index, sign in together)]
        minimal += _find_minimal_clauses(
            supposed, [i for i in range(len(shape.atoms)) if i not in named], shape, together, minimal
        )
    clauses = [Candidate(shape, tuple(sorted(clause))) for clause in _deduplicate(shape, minimal)]
    return [clause for clause in clauses if len(shape.numbers) < 2 or _binds_all(clause)]


def weaken_clauses(dropped: list[Candidate], kept: list[Candidate], most: int) -> list[Candidate]:
    """Weaken each dropped clause by one literal, omitting results that a kept clause subsumes.

    At most `most` clauses are returned. Shapes with few atoms come first, because few of their states are sampled.
    Within a shape, shorter clauses come first.
    """
    weakened: list[Candidate] = []
    for shape in sorted({candidate.shape for candidate in dropped}, key=lambda shape: len(shape.atoms)):
        known = {frozenset(candidate.literals) for candidate in kept if candidate.shape is shape}
        known |= {moved for clause in known for moved in _iter_renamed_clauses(shape, clause)}
        longer = []
        for candidate in sorted(dropped, key=lambda candidate: len(candidate.literals)):
            if candidate.shape is shape and len(candidate.literals) < shape.longest:
                used = {index for index, _ in candidate.literals}
                new = ((index, sign) for index in range(len(shape.atoms)) for sign in (True, False))
                clauses = (frozenset((*candidate.literals, literal)) for literal in new if literal[0] not in used)
                longer += [clause for clause in clauses if not _is_subsumed(clause, known)]
        extended = (Candidate(shape, tuple(sorted(clause))) for clause in _deduplicate(shape, longer))
        weakened += [clause for clause in extended if len(shape.numbers) < 2 or _binds_all(clause)]
        if len(weakened) > most:
            break
    return weakened[:most]


def _iter_renamed_clauses(shape: Shape, clause: frozenset[Literal]) -> Iterator[frozenset[Literal]]:
    for table in shape.renamings:
        yield frozenset((table[index], sign) for index, sign in clause)


def _binds_all(clause: Candidate) -> bool:
    """Return whether each number variable of the clause is bound by a premise."""
    bound = {local for atom, sign in clause.parts if atom.binds and not sign for local in atom.variables}
    return bound.issuperset(local for local in clause.used if local in clause.shape.numbers)


def _mask(indices: list[int]) -> int:
    return sum(1 << index for index in indices)


def _is_canonical(atom: Atom, shape: Shape) -> bool:
    """Return whether an atom uses the first variables of each kind. All other atoms are renamings of such atoms."""
    seen: dict[str, int] = {}
    for local in dict.fromkeys(v for v in atom.variables if v in shape.processes):
        first = [p for p in shape.processes if p.type == local.type]
        position = seen.get(get_process_kind(local), 0)
        if first[position] is not local:
            return False
        seen[get_process_kind(local)] = position + 1
    return True


def _find_minimal_clauses(
    rows: list[int],
    atoms: list[int],
    shape: Shape,
    supposed: tuple[Literal, ...],
    known: list[frozenset[Literal]],
) -> list[frozenset[Literal]]:
    """Return the minimal sets of literals that cover every row. The `supposed` literals are part of every clause."""
    all_rows = (1 << len(rows)) - 1
    count = len(shape.atoms)
    columns = _transpose(rows, 2 * count)
    literals = [
        ((i, sign), columns[i] | columns[i + count] if sign else all_rows & ~columns[i])
        for i in atoms
        for sign in (True, False)
    ]
    literals = [(literal, bits) for literal, bits in literals if bits]
    max_size = max(shape.longest - len(supposed), 1)
    equation = bool(supposed) and _is_equation(shape.atoms[supposed[0][0]])
    whole = frozenset(supposed)
    clauses: list[frozenset[Literal]] = []
    smaller = set(known)

    def keep(clause: frozenset[Literal]) -> None:
        if equation and not any(_holds_number(shape.atoms[index]) for index, _ in clause - whole):
            return  # The clause has an equivalent without the number.
        clauses.append(clause)
        smaller.add(clause)

    if not all_rows:
        return clauses
    for size in range(1, max_size + 1):
        _enumerate_clauses(literals, all_rows, size, whole, smaller, keep)
    if equation and shape.deep:
        # A clause that concludes that a message is in flight may have one more premise.
        carried = [((i, sign), bits) for (i, sign), bits in literals if sign and _holds_number(shape.atoms[i])]
        plain = [((i, sign), bits) for (i, sign), bits in literals if i not in shape.with_number]
        for literal, bits in carried:
            missing = all_rows & ~bits
            narrowed = [(other, more & missing) for other, more in plain if more & missing not in (0, missing)]
            if missing:
                _enumerate_clauses(narrowed, missing, max_size, whole | {literal}, smaller, keep)
    return clauses


def _enumerate_clauses(
    literals: list[tuple[Literal, int]],
    all_rows: int,
    size: int,
    whole: frozenset[Literal],
    smaller: set[frozenset[Literal]],
    keep: Callable[[frozenset[Literal]], None],
) -> None:
    """Call `keep` for each clause that extends `whole` by exactly `size` literals, covers all rows and is minimal."""
    if size == 1:
        for literal, bits in literals:
            if bits == all_rows:
                clause = whole | {literal}
                if not _is_subsumed(clause, smaller):
                    keep(clause)
        return
    alone = {literal for literal, bits in literals if bits == all_rows}
    literals = [(literal, bits) for literal, bits in literals if literal not in alone]
    if size == 2:
        for position, (first, bits) in enumerate(literals):
            missing = all_rows & ~bits
            for other, more in literals[position + 1 :]:
                if not missing & ~more and other[0] != first[0]:
                    clause = whole | {first, other}
                    if not _is_subsumed(clause, smaller):
                        keep(clause)
        return
    for position, (first, bits) in enumerate(literals):
        missing = all_rows & ~bits
        narrowed = [
            (other, more & missing)
            for other, more in literals[position + 1 :]
            if other[0] != first[0] and more & missing and more & missing != missing
        ]
        _enumerate_clauses(narrowed, missing, size - 1, whole | {first}, smaller, keep)


def _is_equation(atom: Atom) -> bool:
    return atom.binds and type(atom.expression).__name__ == "Compare"


def _holds_number(atom: Atom) -> bool:
    """Return whether an atom binds its number through a message or the leader history."""
    return atom.binds and not _is_equation(atom)


def _is_subsumed(clause: frozenset[Literal], smaller: set[frozenset[Literal]]) -> bool:
    """Return whether a subset of the clause is in `smaller`."""
    members = sorted(clause)
    count = len(members)
    return any(frozenset(members[i] for i in range(count) if bits >> i & 1) in smaller for bits in range(1, 1 << count))


def _deduplicate(shape: Shape, clauses: list[frozenset[Literal]]) -> list[frozenset[Literal]]:
    """Remove clauses that are duplicates up to renaming variables of the same kind."""
    representatives: dict[tuple[Literal, ...], frozenset[Literal]] = {}
    for clause in clauses:
        key = min(tuple(sorted(variant)) for variant in _iter_renamed_clauses(shape, clause))
        representatives.setdefault(key, clause)
    return list(representatives.values())


def _compute_renamings(shape: Shape) -> tuple[tuple[int, ...], ...]:
    """Return, for each permutation of same-kind variables, the permutation that it induces on the atoms."""
    places = {expression_key(atom.expression): index for index, atom in enumerate(shape.atoms)}
    kinds = list(dict.fromkeys(get_process_kind(p) for p in shape.processes))
    groups = [[p for p in shape.processes if get_process_kind(p) == kind] for kind in kinds]
    tables = []
    for chosen in product(*(permutations(group) for group in groups)):
        renaming = {
            old: new for group, order in zip(groups, chosen, strict=True) for old, new in zip(group, order, strict=True)
        }
        tables.append(
            tuple(places[expression_key(rename_variables(atom.expression, renaming))] for atom in shape.atoms)
        )
    return tuple(tables)


def rename_variables(part: object, renaming: dict[Local, Local]) -> object:
    """Apply a variable renaming to an expression."""
    if isinstance(part, Local):
        return renaming.get(part, part)
    return with_parts(part, lambda child: rename_variables(child, renaming))
