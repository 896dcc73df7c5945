"""Inspect the obligations that an attempt left unproved, to decide whether more lemmas can help."""

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import IMPLIED_PREFIX, render_obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool
from oneleader.modelcheck.proof.trusted.solving.size_problem import (
    SizeProof,
    build_size_obligations,
    combine_answers,
    describe_disjoint_quorums,
)
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue


def list_open_obligations(sizes: tuple[SizeProof, ...]) -> list[str]:
    """Return the names of the obligations that are unproved at some size."""
    return list(dict.fromkeys(answer.file.name for size in sizes for answer in size.answers if not answer.shown))


def only_implications_fail(sizes: tuple[SizeProof, ...]) -> bool:
    """Return whether the clauses are inductive, so that at most their implication of some properties is unproved."""
    return all(map(_is_implication, list_open_obligations(sizes))) and not all(item.refused for item in sizes)


def _is_implication(obligation: str) -> bool:
    return obligation.startswith(IMPLIED_PREFIX) and obligation != IMPLIED_PREFIX + MINORITY_CANNOT_ELECT


def guess_inductive(setting: Setting, clauses: tuple[str, ...], seconds: float, run: RunContext) -> bool | None:
    """Predict `only_implications_fail` for a fixed size, or return None if the solver gives no answer at once.

    This takes half the time of a proof, because it neither computes unsat cores nor confirms them.
    """
    if setting.carries_sets or describe_disjoint_quorums(setting):
        return None
    cache: dict[object, str] = {}
    try:
        obligations = [item for item in build_size_obligations(setting, clauses) if not _is_implication(item.name)]
        with open_z3_pool(run) as pool:
            queue = SolverQueue(pool, seconds)
            futures = [
                queue.submit(render_obligation(setting, item, {}, cache), reuses_context=True) for item in obligations
            ]
            answers = {answer for future in futures for answer, _ in queue.wait(future)[0]}
    except UnprovableError:
        return None
    return {UNSAT: True, "sat": False}.get(combine_answers(answers))


def guess_implied(setting: Setting, clauses: tuple[str, ...], seconds: float, run: RunContext) -> set[str]:
    """Return the goals of a fixed size that follow from the clauses, as far as the solver shows that at once."""
    return {name for name, answers in _solve_implications(setting, clauses, seconds, run).items() if answers == [UNSAT]}


def guess_unimplied(setting: Setting, clauses: tuple[str, ...], seconds: float, run: RunContext) -> tuple[str, ...]:
    """Return the goals of a fixed size for which the solver shows at once that they do not follow from the clauses."""
    answers = _solve_implications(setting, clauses, seconds, run)
    return tuple(name for name in answers if answers[name] == ["sat"])


def _solve_implications(
    setting: Setting, clauses: tuple[str, ...], seconds: float, run: RunContext
) -> dict[str, list[str]]:
    if setting.carries_sets or describe_disjoint_quorums(setting):
        return {}
    cache: dict[object, str] = {}
    try:
        obligations = [item for item in build_size_obligations(setting, clauses) if _is_implication(item.name)]
        with open_z3_pool(run) as pool:
            queue = SolverQueue(pool, seconds)
            futures = {
                item.goals[0].name: queue.submit(render_obligation(setting, item, {}, cache), reuses_context=True)
                for item in obligations
            }
            return {name: [answer for answer, _ in queue.wait(future)[0]] for name, future in futures.items()}
    except UnprovableError:
        return {}


def select_lemmas(sizes: tuple[SizeProof, ...]) -> tuple[str, ...]:
    """Return the properties that follow from the invariant, if it is inductive but does not imply all of them.

    The remaining properties may follow once these are added as lemmas.
    """
    if not list_open_obligations(sizes) or not only_implications_fail(sizes):
        return ()
    names = dict.fromkeys(
        answer.file.name for size in sizes for answer in size.answers if answer.file.name.startswith(IMPLIED_PREFIX)
    )
    missing = {*list_open_obligations(sizes), IMPLIED_PREFIX + MINORITY_CANNOT_ELECT}
    return tuple(name.removeprefix(IMPLIED_PREFIX) for name in names if name not in missing)
