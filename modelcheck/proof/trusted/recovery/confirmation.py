"""Solve the obligations of recovery, and confirm the strategies and the lemmas that a search proposes."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from weakref import WeakKeyDictionary

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.accounting.outline import reject_omissions
from oneleader.modelcheck.proof.trusted.accounting.recovery import find_recovery_gaps
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.logic import Term
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    Goal,
    Invariant,
    Obligation,
    build_obligations,
    render_obligation,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.check import identify_setting
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip, compare_once
from oneleader.modelcheck.proof.trusted.recovery.obligation import RecoveryObligation, Side, list_sides
from oneleader.modelcheck.proof.trusted.recovery.queries import write_query
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, Strategy
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, Z3Pool, z3_answers, z3_values

QUERY_SECONDS = 5.0

_proved: WeakKeyDictionary[RecoveryObligation, set[Strategy]] = WeakKeyDictionary()
"""The strategies that `solve_strategy` has proved, so that confirming one needs no second query."""


def solve_strategy(
    obligation: RecoveryObligation, strategy: Strategy, seconds: float, run: RunContext, values: Sequence[Term] = ()
) -> tuple[str, Sequence[str]]:
    """Return `unsat` if a strategy succeeds from every state, or else the answer and the values in a counterexample."""
    is_general = obligation.side is None
    answer, texts = z3_values(obligation.write(strategy, values, is_shallow=is_general), seconds, run)
    if is_general and answer != UNSAT:
        query = write_query(obligation.setting, obligation.invariant, obligation.goal, None, strategy)
        answer, texts = z3_values(query, seconds, run)
    if answer == UNSAT:
        _proved.setdefault(obligation, set()).add(strategy)
    return answer, texts


def is_proved(
    obligation: RecoveryObligation, strategy: Strategy, seconds: float, run: RunContext = DEFAULT_RUN
) -> bool:
    return strategy in _proved.get(obligation, ()) or solve_strategy(obligation, strategy, seconds, run)[0] == UNSAT


def confirm_recovery(
    setting: Setting,
    invariant: Sequence[StatePredicate],
    goal: str,
    proposals: Sequence[tuple[RecoveryObligation, Strategy]],
    seconds: float,
    run: RunContext,
) -> RecoveryProof | None:
    """Return the proof of a goal, or None unless each group of survivors has a strategy that the solver proves.

    Raises:
        UnprovableError: Recovery proofs do not support the spec or the goal.
        SourceMismatchError: The formulas of a schedule differ from the reference semantics.
    """
    required = [(setting, tuple(invariant), goal, side) for side in list_sides(setting, goal)]
    if [(item.setting, item.invariant, item.goal, item.side) for item, _ in proposals] != required:
        return None
    if not all(is_proved(obligation, strategy, seconds, run) for obligation, strategy in proposals):
        return None
    for obligation, strategy in proposals:
        check_rounds(obligation, strategy)
    proof = RecoveryProof(goal, setting.sizes[0], tuple(strategy for _, strategy in proposals))
    check_survivors(setting, proof, [item.side for item, strategy in proposals if strategy in _proved.get(item, ())])
    return proof


def check_survivors(setting: Setting, proof: RecoveryProof, sides: Collection[Side]) -> None:
    """Raise SourceMismatchError unless the queries for these groups of survivors cover what a proof claims."""
    rounds = (round_ for strategy in proof.strategies for schedule in strategy.schedules for round_ in schedule)
    calls = [round_.name for round_ in rounds if round_.kind == "input"]
    reject_omissions(setting.protocol, find_recovery_gaps(setting.model, proof.size, proof.goal, sides, calls))


def check_schedules(setting: Setting, proof: RecoveryProof) -> set[Skip]:
    """Call `check_rounds` for each group of survivors, and return what it has skipped."""
    skips = set[Skip]()
    for side, strategy in zip(list_sides(setting, proof.goal), proof.strategies, strict=True):
        skips |= check_rounds(RecoveryObligation(setting, (), proof.goal, side), strategy)
    return skips


def check_rounds(obligation: RecoveryObligation, strategy: Strategy) -> set[Skip]:
    """Call `compare_rounds`, unless this build has done that before. Raises SourceMismatchError."""

    def compare() -> set[Skip]:
        from oneleader.modelcheck.proof.trusted.recovery.rounds_check import compare_rounds

        return compare_rounds(obligation, strategy)

    return compare_once(
        f"rounds {identify_setting(obligation.setting)} {obligation.goal} {obligation.side} {strategy}", compare
    )


def confirm_lemmas(
    pool: Z3Pool, setting: Setting, invariant: Invariant, lemmas: list[StatePredicate], initially: tuple[Goal, ...] = ()
) -> list[StatePredicate]:
    """Return the largest subset of the lemmas that is inductive relative to the invariant."""
    texts: dict[object, str] = {}
    while lemmas:
        names = {lemma.name for lemma in lemmas}
        extended = replace(invariant, clauses=(*invariant.clauses, *lemmas))
        for obligation in build_obligations(setting, extended):
            hypotheses = (*obligation.hypotheses, *(initially if obligation.name == "initial" else ()))
            names -= find_unproved(pool, setting, replace(obligation, hypotheses=hypotheses), names, texts)
        if len(names) == len(lemmas):
            break
        lemmas = [lemma for lemma in lemmas if lemma.name in names]
    return lemmas


def find_unproved(
    pool: Z3Pool, setting: Setting, obligation: Obligation, names: Collection[str], texts: dict[object, str]
) -> set[str]:
    """Return the named goals that are not proved. `texts` caches the rendered hypotheses of one setting."""
    goals = [goal.name for goal in obligation.goals if goal.name in names]
    if not goals:
        return set()
    query = render_obligation(setting, obligation, {}, texts, only=goals)
    answers = pool.call(partial(z3_answers, reuses_context=True), query, QUERY_SECONDS)
    if len(answers) != len(goals):
        return set(goals)
    return {goal for goal, (answer, _) in zip(goals, answers, strict=True) if answer != UNSAT}
