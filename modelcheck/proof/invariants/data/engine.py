"""Run circuits on many states at once, and search for clauses. This binds `lanes.c` and `clause_search.c`."""

import weakref
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.native.compilation.build import build, load
from oneleader.modelcheck.native.source import declare_functions, read_c_source
from oneleader.modelcheck.proof.invariants.data.clause import DataClause, DataFrame, Sign
from oneleader.modelcheck.proof.invariants.data.world.gates import Circuit
from oneleader.modelcheck.proof.invariants.data.world.solver import Leaves

SOURCES = ("lanes.c", "clause_search.c")
WORDS = 16
LANES = 64 * WORDS
MAX_LITERALS = 7
"""The same constants as in those files."""
MAX_CUBES = 2
"""The clauses that one generalization returns."""

type Words = NDArray[np.uint64]
"""Bits of states, with `WORDS` words for each in the last dimension. A *block* has all bits of `LANES` states."""
type Literals = Sequence[int] | NDArray[np.int32]


class Program(NamedTuple):
    """The part of a circuit that computes some literals. `outputs` are their literals among its `size` values."""

    code: NDArray[np.int32]
    size: int
    outputs: NDArray[np.int32]


class Engine:
    """The compiled library, with its random numbers and its work areas.

    Raises:
        CompilerNotFoundError: There is no C compiler.
        CompilationError: The compiler has failed.
    """

    def __init__(self, seed: int, run: RunContext) -> None:
        self.core = load(build("\n".join(map(read_c_source, SOURCES)), "-O2", run))
        for name in SOURCES:
            declare_functions(self.core, name)
        self.random = np.random.default_rng(seed)
        self.handle = _require_memory(self.core.lanes_new(seed + 1))
        weakref.finalize(self, self.core.lanes_free, self.handle)

    def call(self, name: str, *arguments: int | NDArray[Any] | None) -> int:
        result: int = getattr(self.core, f"lanes_{name}")(self.handle, *map(_pass, arguments))
        return result

    def compile(self, circuit: Circuit, literals: Literals) -> Program:
        roots = np.asarray(literals, np.int32)
        gates, length = circuit.gates.buffer_info()
        code = np.empty(_require_memory(self.call("measure", gates, length // 2, roots, len(roots))), np.int32)
        self.call("compile", gates, roots, len(roots), code)
        return Program(code, 1 + int(code[0]) + int(code[1]), code[len(code) - len(roots) :])

    def run(self, program: Program, block: Words, values: Words | None = None) -> Words:
        """Return all values of a program for a block, in which a leaf beyond its bits is random."""
        values = np.empty((program.size, WORDS), np.uint64) if values is None else values
        self.call("run", program.code, block, len(block), None, values)
        return values

    def find_lanes(self, program: Program, leaves: Leaves) -> int:
        """Return the mask of those among 64 states in which all outputs are true."""
        return self.call("run_word", program.code, leaves, None)

    def read(self, circuit: Circuit, literals: Literals, leaves: Leaves) -> Words:
        """Return the value of each literal in the first lane, as 0 or 1."""
        results = np.empty(len(literals), np.uint64)
        self.call("run_word", self.compile(circuit, literals).code, leaves, results)
        return results & np.uint64(1)


class ClauseFinder:
    """The search for the clauses that hold on the *pages*, which are the samples that every candidate is tried on."""

    def __init__(self, engine: Engine, frames: Sequence[DataFrame]) -> None:
        self._engine = engine
        self._frames = list(frames)
        self._handle = _require_memory(engine.core.clauses_new(engine.handle))
        weakref.finalize(self, engine.core.clauses_free, self._handle)
        self._lent: list[NDArray[Any]] = []
        for frame in frames:
            costs = [
                [atom.cost * bool(atom.signs & sign) for sign in (Sign.FALSE, Sign.TRUE)] for atom, _ in frame.atoms
            ]
            self._call("add_frame", len(costs), frame.cost, self._lend(np.array(costs, np.uint8)))

    def set_table(self, frame: int, world: int, table: NDArray[np.int32]) -> None:
        self._call("set_table", frame, world, len(table), self._lend(table))

    def add_page(self, world: int, values: Words) -> None:
        self._call("add_page", world, self._lend(values))

    def ban(self, clause: DataClause) -> None:
        """Keep `generalize` from returning a clause."""
        self._call("ban", *self._describe(clause))

    def is_excluded(self, clause: DataClause) -> bool:
        """Return whether a clause is banned, or false on a page."""
        return bool(self._call("is_excluded", *self._describe(clause)))

    def generalize(
        self, world: int, atoms: Program, leaves: Leaves, max_cost: int, work: int
    ) -> tuple[list[DataClause], int]:
        """Return the cheapest clauses that exclude a state, and the work spent. A unit takes about 15 nanoseconds."""
        rows = np.zeros((MAX_CUBES, 2 + MAX_LITERALS), np.int32)
        count = self._call("generalize", world, atoms.code, leaves, max_cost, work, rows, MAX_CUBES)
        found = [
            DataClause(self._frames[frame], tuple(sorted(rest[:length])))
            for frame, length, *rest in rows[:count].tolist()
        ]
        return found, work - self._call("get_work_left")

    def _describe(self, clause: DataClause) -> tuple[int, int, NDArray[np.int32]]:
        return self._frames.index(clause.frame), len(clause.literals), np.array(clause.literals, np.int32)

    def _lend(self, array: NDArray[Any]) -> NDArray[Any]:
        """Keep an array alive, because the library stores its address."""
        self._lent.append(array)
        return array

    def _call(self, name: str, *arguments: int | NDArray[Any]) -> int:
        library = self._engine.core
        result: int = getattr(library, f"clauses_{name}")(self._handle, *map(_pass, arguments))
        if library.clauses_is_out_of_memory(self._handle):
            raise MemoryError
        return result


def _pass(argument: int | NDArray[Any] | None) -> int | None:
    return argument.__array_interface__["data"][0] if isinstance(argument, np.ndarray) else argument


def _require_memory(result: int | None) -> int:
    if not result:
        raise MemoryError
    return result
