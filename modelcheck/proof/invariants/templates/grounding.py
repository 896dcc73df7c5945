"""Evaluate the literals of a shape for every assignment of its variables, in sampled states and in small worlds."""

from collections.abc import Mapping, Sequence
from functools import cache
from itertools import groupby, permutations, product

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.proof.invariants.common.atom import Atom, Sample, Test
from oneleader.modelcheck.proof.invariants.common.generalization import pack_rows
from oneleader.modelcheck.proof.invariants.common.small_state import State
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate, Shape
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import TRUE_LITERAL
from oneleader.modelcheck.proof.trusted.encode.logic import number
from oneleader.spec.protocol import Local
from oneleader.spec.types import ProcessType, is_number, kind_of

MAX_SAMPLE_NUMBERS = 6
"""A number variable ranges over at most this many of the largest numbers in a sampled state."""
CELL_BUDGET = 10_000_000
"""The number of truth values to compute per shape and size. Beyond it, only every Nth sampled state is used."""


class Grounding:
    """The instances of a shape, for some numbers of processes and `number_count` numbers.

    Attributes:
        atoms: The distinct ground atoms, each with the indices of the processes and numbers that its variables have.
        index: A row for each assignment, with a column for each literal. The entry `2 * i + 2` asserts ground atom `i`,
            and the next one denies it. If there are too few processes, the literals about a missing one are 0 and 1,
            which both stand for true.
        is_sorted: Whether each assignment has its processes in ascending order. The others are renamings of these.
    """

    def __init__(self, shape: Shape, sizes: Mapping[str, int], number_count: int) -> None:
        by_kind = []
        for kind, variables in groupby(shape.processes, lambda process: kind_of(process.type)):
            count = len(list(variables))
            available = [*range(sizes[kind]), *[-1] * (count - sizes[kind])]
            by_kind.append(list(dict.fromkeys(permutations(available, count))))
        choices = list(product(*by_kind, *[[(at,) for at in range(number_count)]] * len(shape.numbers)))
        self.is_sorted = np.array([all(list(part) == sorted(part) for part in choice) for choice in choices])
        assignments = np.array([sum(choice, ()) for choice in choices])
        self.atoms: list[tuple[Atom, tuple[int, ...]]] = []
        variables_in_order = (*shape.processes, *shape.numbers)
        positions = dict[object, int]()
        columns = []
        for atom in shape.atoms:
            chosen = list(map(tuple, assignments[:, list(map(variables_in_order.index, atom.mentioned))].tolist()))
            for values in dict.fromkeys(chosen):
                if -1 not in values and (atom.key, values) not in positions:
                    self.atoms.append((atom, tuple(values[atom.mentioned.index(local)] for local in atom.variables)))
                    positions[atom.key, values] = 2 * len(self.atoms)
            column = np.array([positions.get((atom.key, values), 0) for values in chosen])
            columns += [column, column + 1]
        self.index = np.stack(columns, axis=1)


def list_sampled_rows(shape: Shape, sizes: Mapping[str, int], samples: Sequence[Sample]) -> set[int]:
    """Return the rows of a shape in sampled states that have the same numbers of processes."""
    count = min(max((len(sample.numbers) for sample in samples), default=0), MAX_SAMPLE_NUMBERS) or 1
    grounding = Grounding(shape, sizes, count)

    @cache
    def list_tests(numbers: tuple[int, ...]) -> list[tuple[Test, tuple[int, ...]]]:
        def resolve(variable: Local, at: int) -> int:
            return numbers[at % len(numbers)] if is_number(variable.type) else at

        return [(atom.test, tuple(map(resolve, atom.variables, values))) for atom, values in grounding.atoms]

    rows = [
        [True, *[test(sample, values) for test, values in list_tests(sample.numbers[-count:] or (0,))]]
        for sample in samples[:: len(samples) * grounding.index.size // CELL_BUDGET + 1]
    ]
    truths = np.array(rows, dtype=np.bool_).reshape(-1, 1 + len(grounding.atoms))
    literals = np.stack((truths, ~truths), axis=2).reshape(-1, 2 * truths.shape[1])
    literals[:, 1] = True
    return set(pack_rows(literals[:, grounding.index].reshape(-1, grounding.index.shape[1])))


class EncodedShape:
    """The SAT literals of a shape in one state of a small world, with a row for each assignment."""

    def __init__(self, shape: Shape, state: State) -> None:
        self._clauses, processes = state.world.clauses, state.world.setting.processes
        numbers = [number(value) for value in self._clauses.numbers]
        grounding = Grounding(shape, {kind: len(everyone) for kind, everyone in processes.items()}, len(numbers))
        literals = [TRUE_LITERAL, TRUE_LITERAL]
        for atom, values in grounding.atoms:
            bindings = {
                local.identity: processes[local.type.kind][at] if isinstance(local.type, ProcessType) else numbers[at]
                for local, at in zip(atom.variables, values, strict=True)
            }
            literals += [literal := state.literal(atom.expression, bindings), -literal]
        self._literals: NDArray[np.int32] = np.array(literals, dtype=np.int32)[grounding.index]
        self._is_sorted = grounding.is_sorted

    def encode(self, clause: Candidate) -> int:
        """Return the literal that a clause holds."""
        instances = dict.fromkeys(map(tuple, (-self._literals[:, clause.literals]).tolist()))
        return self._clauses.all_of([-self._clauses.all_of(instance) for instance in instances])

    def read_rows(self, model: Truths, *, has_renamings: bool) -> list[int]:
        """Return the rows in a SAT model."""
        literals = self._literals if has_renamings else self._literals[self._is_sorted]
        return pack_rows(model[np.abs(literals)] == (literals > 0))
