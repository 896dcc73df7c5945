"""Obtain a DRUP refutation from a SAT solver, and trim it for the checker."""

from collections.abc import Iterable, Iterator

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.search.drup.trim import trim
from oneleader.modelcheck.proof.trusted.certificate.drup import Clause, ProofError, ProofStep, read_drup
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable


def refute(clauses: Iterable[Clause], run: RunContext = DEFAULT_RUN) -> tuple[ProofStep, ...] | None:
    """Return a refutation that the checker accepts, or None if the clauses are satisfiable.

    Raises:
        MissingSolverError: PySAT is not installed.
        ProofError: The formula contains the literal 0, or the solver's proof is invalid.
    """
    formula = tuple(clauses)
    names = sorted({abs(literal) for clause in formula for literal in clause})
    if names[:1] == [0]:
        raise ProofError("the formula contains the invalid literal 0")
    # Renumber densely: the solver allocates memory up to the largest variable, and aborts if that fails.
    numbers = {name: number for number, name in enumerate(names, 1)}
    numbers |= {-name: -number for name, number in numbers.items()}
    numbered = [[numbers[literal] for literal in clause] for clause in formula]
    with create_sat_solver(numbered, with_proof=True) as solver:
        if is_satisfiable(solver, run=run):
            return None
        lines: list[str] = solver.get_proof()
    text = "".join(f"{line}\n" for line in lines)
    return trim(formula, _iter_additions(read_drup(text), {number: name for name, number in numbers.items()}))


def _iter_additions(steps: Iterable[ProofStep], names: dict[int, int]) -> Iterator[ProofStep]:
    """Yield the solver's additions, then the empty clause, which it omits if it finds a conflict while loading.

    Deletions are dropped, because the solver shortens clauses silently and may delete ones that the checker never saw.
    A proof stays valid without its deletions, and trimming restores those that matter for speed.
    """
    for step in steps:
        if not step.deletes:
            yield ProofStep(tuple(names[literal] for literal in step.clause))
    yield ProofStep(())
