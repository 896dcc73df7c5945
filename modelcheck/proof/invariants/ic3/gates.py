"""Build a circuit of AND gates, and answer queries about parts of it. A literal is a number, negated by its sign."""

from collections.abc import Iterable, Sequence
from itertools import combinations

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable

TRUE, FALSE = 1, -1
MAX_GATES = 500_000
GATES_PER_POLL = 1024
MAX_INLINED_OPERANDS = 8


class Gates:
    """A circuit in which equal gates are shared. `axioms` holds clauses that restrict its free variables."""

    def __init__(self, run: RunContext) -> None:
        self.run = run
        self.operands: dict[int, tuple[int, ...]] = {}
        self.axioms: list[Sequence[int]] = [(TRUE,)]
        self._gates: dict[tuple[int, ...], int] = {}
        self._clauses: dict[int, list[list[int]]] = {}
        self._count = TRUE

    def create_variable(self) -> int:
        """Return a free variable. Raises UnprovableError if the circuit is too large, and like `run.check`."""
        self._count += 1
        if self._count % GATES_PER_POLL == 0:
            self.run.check()
            if self._count > MAX_GATES:
                raise UnprovableError(f"a spec whose circuit has more than {MAX_GATES:,} gates")
        return self._count

    def create_choice(self, count: int) -> list[int]:
        """Return `count` literals, of which exactly one is true."""
        if count <= 2:
            return [TRUE] if count == 1 else [first := self.create_variable(), -first]
        literals = [self.create_variable() for _ in range(count)]
        self.require_one(literals)
        return literals

    def require_one(self, literals: Sequence[int]) -> None:
        self.axioms += [literals, *((-first, -second) for first, second in combinations(literals, 2))]

    def conjoin(self, *literals: int) -> int:
        parts = set(literals) - {TRUE}
        if FALSE in parts or any(-part in parts for part in parts):
            return FALSE
        if len(parts) <= 1:
            return parts.pop() if parts else TRUE
        key = tuple(sorted(parts))
        if key not in self._gates:
            self._gates[key] = self.create_variable()
            self.operands[self._gates[key]] = key
        return self._gates[key]

    def disjoin(self, *literals: int) -> int:
        return -self.conjoin(*[-literal for literal in literals])

    def select(self, condition: int, yes: int, no: int) -> int:
        return yes if yes == no else self.disjoin(self.conjoin(condition, yes), self.conjoin(-condition, no))

    def equate(self, first: int, second: int) -> int:
        return self.select(first, second, -second)

    def list_consequences(self, literal: int) -> list[list[int]]:
        """Return clauses that are equivalent to a gate's literal. Small gates are inlined, to save variables."""
        if literal not in self._clauses:
            operands = self.operands[abs(literal)]
            if literal > 0:
                self._clauses[literal] = [self._list_disjuncts(part) for part in operands]
            else:
                self._clauses[literal] = [[-part for part in operands]]
        return self._clauses[literal]

    def _list_disjuncts(self, literal: int) -> list[int]:
        operands = self.operands.get(-literal, ())
        return [-part for part in operands] if 0 < len(operands) <= MAX_INLINED_OPERANDS else [literal]


class GateSolver:
    """A SAT solver that learns a gate only when it is used, and only in the direction in which it is used.

    Unlike `CircuitSolver`, it numbers the variables itself. IC3 asks very many easy questions, whose cost is that of
    assigning every variable up to the highest.
    """

    def __init__(self, gates: Gates, facts: Iterable[int] = ()) -> None:
        self._gates = gates
        self._solver = create_sat_solver((), "minisat22")
        self._numbers: dict[int, int] = {}
        self._encoded: dict[int, int] = {}
        self._free: list[tuple[int, int]] = []
        self._count = self._axiom_count = self._switch = 0
        self._assumed: Sequence[int] = ()
        self.query_count = 0
        for fact in facts:
            self.add_clause((fact,))

    def add_clause(self, literals: Iterable[int]) -> None:
        self._solver.add_clause(self._encode_all(literals))

    def solve(self, assumed: Sequence[int], clause: Iterable[int] | None = None) -> bool:
        """Return whether the `assumed` literals can hold, with a `clause` that counts only for this query."""
        for axiom in self._gates.axioms[self._axiom_count :]:
            self.add_clause(axiom)
        self._axiom_count = len(self._gates.axioms)
        if self._switch:
            self._solver.add_clause([-self._switch])
        self._assumed, self._switch = assumed, 0
        numbers = self._encode_all(assumed)
        if clause is not None:
            self._switch = self._count = self._count + 1
            self._solver.add_clause([-self._switch, *self._encode_all(clause)])
            numbers.insert(0, self._switch)
        self.query_count += 1
        return is_satisfiable(self._solver, numbers, self._gates.run)

    def read_core(self) -> set[int]:
        """Return assumptions that suffice to make the last query unsatisfiable."""
        core = set(self._solver.get_core() or ())
        return {literal for literal in self._assumed if self._encoded[literal] in core}

    def read_model(self) -> list[int]:
        """Return the true literal of each free variable that the solver knows, after a satisfiable query."""
        model = self._solver.get_model()
        return [variable if model[index] > 0 else -variable for variable, index in self._free]

    def _encode_all(self, literals: Iterable[int]) -> list[int]:
        encoded = self._encoded
        return [encoded.get(literal) or self._encode(literal) for literal in literals]

    def _encode(self, literal: int) -> int:
        pending = [literal]
        while pending:
            if (current := pending.pop()) not in self._encoded:
                number = self._encoded[current] = self._number(current)
                for clause in self._gates.list_consequences(current) if abs(current) in self._gates.operands else ():
                    self._solver.add_clause([-number, *map(self._number, clause)])
                    pending += clause
        return self._encoded[literal]

    def _number(self, literal: int) -> int:
        if literal not in self._numbers:
            variable = abs(literal)
            if variable not in self._gates.operands:
                self._free.append((variable, self._count))
            self._count += 1
            self._numbers[variable], self._numbers[-variable] = self._count, -self._count
        return self._numbers[literal]
