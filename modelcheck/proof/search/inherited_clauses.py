"""Supply the clauses about the election, so that the user has to write only those about the application's data."""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import merge_clauses
from oneleader.modelcheck.proof.search.attempts import TRIAL_SECONDS, ProofOptions, make_setting
from oneleader.modelcheck.proof.search.open_obligations import guess_implied
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses, omit_properties
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT, list_standard_claims
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import Assumptions, resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue, pad_answers
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, PropertyKind, Protocol


def find_inherited_clauses(protocol: Protocol, options: ProofOptions, run: RunContext) -> tuple[ClauseDeclaration, ...]:
    """Return the clauses of a built-in spec that still hold, unless the spec's own already cover the election.

    They are only a guess, and are proved together with the others. Raises MissingSolverError, or like `run.check`.
    """
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    own = [claim.name for claim in protocol.properties if claim.kind is PropertyKind.INVARIANT]
    if not own or protocol.timed or any(claim.without for claim in protocol.properties if claim.kind in IN_EVERY_STATE):
        return ()
    with suppress(SpecError, UnprovableError):
        bare = omit_properties(protocol, own)
        _, stored = next(list_stored_invariants(bare), ("", ()))
        if stored and not _covers_election(protocol, assumptions, run):
            return merge_clauses(protocol, _keep_preserved(bare, stored, assumptions, run))
    return ()


def _list_state_properties(protocol: Protocol) -> tuple[str, ...]:
    return tuple(claim.name for claim in protocol.properties if claim.kind in IN_EVERY_STATE)


def _covers_election(protocol: Protocol, assumptions: Assumptions, run: RunContext) -> bool:
    setting = make_setting(protocol, FIRST_SIZE, assumptions)
    standard = frozenset(claim.name for claim in list_standard_claims(setting))
    implied = guess_implied(replace(setting, goals=standard), _list_state_properties(protocol), TRIAL_SECONDS / 2, run)
    return implied >= standard - {MINORITY_CANNOT_ELECT}


def _keep_preserved(
    protocol: Protocol, clauses: tuple[ClauseDeclaration, ...], assumptions: Assumptions, run: RunContext
) -> tuple[ClauseDeclaration, ...]:
    """Drop the clauses that some step breaks, and then those that relied on them."""
    names, extended = frozenset(clause.name for clause in clauses), append_clauses(protocol, clauses)
    setting = replace(make_setting(extended, FIRST_SIZE, assumptions), goals=names)
    problem = SizeProblem(FIRST_SIZE, setting, _list_state_properties(extended))
    broken: set[str] = set()
    with open_z3_pool(run) as pool:
        queue = SolverQueue(pool, TRIAL_SECONDS)
        futures = [queue.submit(problem.text(item, {}, names), reuses_context=True) for item in problem.obligations]
        for obligation, future in zip(problem.obligations, futures, strict=True):
            goals = [goal.name for goal in obligation.goals if goal.name in names]
            answers = zip(goals, pad_answers(queue.wait(future)[0], len(goals)), strict=True)
            broken.update(goal for goal, (answer, _) in answers if answer != UNSAT)
    kept = tuple(clause for clause in clauses if clause.name not in broken)
    return _keep_preserved(protocol, kept, assumptions, run) if broken and kept else kept
