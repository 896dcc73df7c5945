"""Run an incremental Z3 session for the bounded model checker, with SMT-LIB text as its input."""

from collections.abc import Callable, Iterable
from enum import Enum
from typing import TYPE_CHECKING

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import Raw
from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, NUMERIC

if TYPE_CHECKING:
    import z3

from oneleader.modelcheck.proof.trusted.solvers import check_interruptibly, set_z3_timeout, z3_version

Z3_OPTIONS = {"smt.arith.solver": 2, "smt.phase_selection": 0}
"""The fastest options tried on Raft's election, by a factor of four. Numbers there are only compared and incremented.
"""


class Reply(Enum):
    POSSIBLE = "possible"
    IMPOSSIBLE = "impossible"
    UNKNOWN = "unknown"


class Session:
    """An incremental solver."""

    def __init__(self, run: RunContext = DEFAULT_RUN) -> None:
        z3_version()
        import z3

        self._context = z3.Context()
        self._solver = z3.Solver(ctx=self._context)
        for option, value in Z3_OPTIONS.items():
            self._solver.set(option, value)
        self._run = run
        self.queries = 0
        self.why = ""
        """The solver's reason for its last `unknown` answer."""

    def add_assertions(self, texts: Iterable[str]) -> None:
        """Add declarations and assertions in SMT-LIB syntax."""
        for text in texts:
            self._solver.from_string(text)

    def ask(self, literal: str, max_seconds: float | None = None) -> Reply:
        """Check satisfiability, assuming the Boolean constant `literal`. Raises like `run.check`."""
        import z3

        self.queries += 1
        set_z3_timeout(self._solver, max_seconds)
        answer = check_interruptibly(self._solver, self._run, z3.Bool(literal, self._context))
        if answer == z3.sat:
            return Reply.POSSIBLE
        if answer == z3.unsat:
            return Reply.IMPOSSIBLE
        self.why = str(self._solver.reason_unknown())
        return Reply.UNKNOWN

    def make_model_reader(self, values: Callable[[str], tuple[str, ...] | None]) -> Callable[[str, str], Raw]:
        """Return a function that reads a constant from the last model, given its name and sort.

        `values` returns the values of an enum sort in the order of their encoding, or None for a process sort.
        """
        import z3

        model: z3.ModelRef = self._solver.model()
        assignments = {declared.name(): model[declared] for declared in model.decls() if declared.arity() == 0}

        def read(name: str, sort: str) -> Raw:
            value = assignments.get(name)
            if sort == BOOL:
                return value is not None and bool(z3.is_true(value))
            number = 0 if value is None else int(value.as_long())
            enum_values = None if sort in NUMERIC else values(sort)
            return number if enum_values is None else enum_values[min(number, len(enum_values) - 1)]

        return read
