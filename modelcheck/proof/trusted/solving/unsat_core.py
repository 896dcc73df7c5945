"""Select the hypotheses that a goal needs with a SAT unsat core, for goals on which the SMT solver times out.

The result is only a hint: the SMT solver still has to prove the goal from these hypotheses.
"""

from dataclasses import replace

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import instantiate_obligation
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import CnfBuilder
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable


def find_needed_hypotheses(
    setting: Setting, obligation: Obligation, goal: Goal, run: RunContext = DEFAULT_RUN
) -> tuple[str, ...] | None:
    """Return the names of sufficient hypotheses, or None if the SAT encoding cannot prove the goal from all of them."""
    try:
        negated_goal, instances = instantiate_obligation(setting, replace(obligation, goals=(goal,)))
        clauses = CnfBuilder(setting)
        for formula in negated_goal:
            clauses.require(formula)
        names: dict[int, str] = {}
        for hypothesis, formula in zip(obligation.hypotheses, instances, strict=True):
            selector = clauses.fresh()
            names[selector] = hypothesis.name
            for clause in clauses.clauses_of(formula):
                clauses.add(-selector, *clause)
        clauses.close()
    except UnprovableError:
        return None
    with create_sat_solver(clauses.clauses) as solver:
        if is_satisfiable(solver, tuple(names), run):
            return None
        core = list(solver.get_core() or ())
        for candidate in tuple(core):
            others = [other for other in core if other != candidate]
            if len(others) < len(core) and not is_satisfiable(solver, others, run):
                core = list(solver.get_core() or ())
    return tuple(name for selector, name in names.items() if selector in core)
