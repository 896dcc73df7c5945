"""Convert a fixed-size obligation to CNF, so that a small checker can verify its refutation."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from itertools import product
from math import comb, inf, perm, prod

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import expand_finite_quantifiers
from oneleader.modelcheck.proof.trusted.encode.grounding.instantiation import (
    Numbers,
    collect_ground_numbers,
    instantiate_numbers,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.matching import instantiate_quantifiers
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import Clause, CnfBuilder, define_exact_quorums
from oneleader.modelcheck.proof.trusted.encode.logic import (
    NUMERIC,
    QUANTIFIERS,
    Term,
    apply,
    conjunction,
    subterms,
    unfold_definitions,
)
from oneleader.modelcheck.proof.trusted.encode.numbers import is_product
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, negate_goals
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, finite_values
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX

TOO_LARGE = "the propositional encoding would be too large"


class _LimitedCnfBuilder(CnfBuilder):
    """A builder that first counts the pairs for the congruence axioms and the triples for those of the order."""

    def __init__(self, setting: Setting, max_congruences: float) -> None:
        super().__init__(setting)
        self._max_congruences = max_congruences

    def close(self) -> None:
        pair_count = sum(comb(len(uses), 2) for uses in self._applications.values())
        triple_count = perm(len({base for pair in self._differences for base in pair}), 3)
        if max(pair_count, triple_count) > self._max_congruences:
            raise UnprovableError(TOO_LARGE)
        super().close()


def obligation_to_cnf(
    setting: Setting, obligation: Obligation, max_congruences: float = inf
) -> tuple[tuple[Clause, ...], tuple[str, ...]]:
    """Return clauses that are unsatisfiable only if the obligation holds, and a legend of their variables.

    Raises UnprovableError for formulas that have no propositional encoding, such as sums of unknowns. Products with
    unknowns are also rejected, because they need too many clauses for the simple checker, and so is an encoding
    that needs more than `max_congruences` congruence axioms, or transitivity for as many triples of numbers.
    """
    unit = obligation.unit
    changes = unit.changes.items() if unit is not None else ()
    formulas = [goal.formula for goal in (*obligation.hypotheses, *obligation.goals)]
    formulas += [unit.enabled, *(changed.body for _, changed in changes)] if unit is not None else []
    seen: set[Term] = set()
    if any(is_product(part) for formula in formulas for part in subterms(formula, seen)):
        raise UnprovableError("a product of numbers")
    if setting.carries_sets:
        clauses = _LimitedCnfBuilder(setting, max_congruences)
        for parts in instantiate_obligation(setting, obligation):
            for formula in parts:
                clauses.require(formula)
        return _finish_cnf(clauses)
    meanings: dict[str, Callable[[tuple[Term, ...]], Term]] = dict(define_exact_quorums(setting))
    bodies = {
        name: replace(changed, body=expand_finite_quantifiers(setting, changed.body)) for name, changed in changes
    }
    meanings |= {POST_STATE_PREFIX + name: changed.at for name, changed in bodies.items()}

    def expand(term: Term) -> Term:
        return unfold_definitions(expand_finite_quantifiers(setting, term), meanings)

    goal_formula = expand(conjunction(goal.formula for goal in obligation.goals))
    negated_goal = instantiate_numbers(
        goal_formula, _collect_state_numbers(setting), _make_skolem_factory("some"), False
    )
    guards = [expand(unit.enabled)] if unit is not None else []
    after = [expand(changed.body) for changed in bodies.values()]
    numbers = _collect_numbers(setting, [negated_goal, *guards, *after])
    # Instantiate the goal again, now also with the numbers of the step and its own Skolem constants.
    negated_goal = instantiate_numbers(goal_formula, numbers, _make_skolem_factory("some"), False)
    clauses = _LimitedCnfBuilder(setting, max_congruences)
    clauses.require(negated_goal)
    for index, formula in enumerate(guards):
        clauses.require(instantiate_numbers(formula, numbers, _make_skolem_factory(f"step.{index}"), True))
    for index, hypothesis in enumerate(obligation.hypotheses):
        clauses.require(
            instantiate_numbers(expand(hypothesis.formula), numbers, _make_skolem_factory(f"other.{index}"), True)
        )
    return _finish_cnf(clauses)


def count_state_numbers(setting: Setting) -> int:
    return sum(map(len, _collect_state_numbers(setting).values()))


def estimate_size(setting: Setting, obligation: Obligation) -> int:
    """Estimate the number of terms that `obligation_to_cnf` has to instantiate, without doing so."""
    # A step and a goal add about three numbers to those of the state.
    numbers = count_state_numbers(setting) + 3

    @cache
    def count(term: Term) -> int:
        if term.operator not in QUANTIFIERS or setting.carries_sets:  # Only matching messages are then instantiated.
            return 1 + sum(map(count, term.arguments))
        *bound, body = term.arguments
        ranges = (numbers if item.sort in NUMERIC else len(finite_values(setting, item.sort) or ()) for item in bound)
        return prod(ranges) * count(body)

    return sum(count(hypothesis.formula) for hypothesis in obligation.hypotheses)


def _finish_cnf(clauses: CnfBuilder) -> tuple[tuple[Clause, ...], tuple[str, ...]]:
    clauses.close()
    meaning = tuple(f"{number} is {description}" for number, description in sorted(clauses.meaning.items()))
    return tuple(clauses.clauses), meaning


def instantiate_obligation(setting: Setting, obligation: Obligation) -> tuple[tuple[Term, ...], tuple[Term, ...]]:
    """Instantiate an obligation for the messages that its step and goals mention.

    Return two groups of quantifier-free formulas: the negated goals with the step's guard, and the hypotheses. Raises
    Unprovable.
    """
    unit = obligation.unit
    meanings: dict[str, Callable[[tuple[Term, ...]], Term]] = dict(define_exact_quorums(setting))
    if unit is not None:
        meanings |= {POST_STATE_PREFIX + name: changed.at for name, changed in unit.changes.items()}
    negated_goals = [negate_goals(obligation.goals).formula, *([unit.enabled] if unit is not None else [])]
    hypotheses = (hypothesis.formula for hypothesis in obligation.hypotheses)
    return instantiate_quantifiers(
        setting,
        [unfold_definitions(goal, meanings) for goal in negated_goals],
        [unfold_definitions(hypothesis, meanings) for hypothesis in hypotheses],
    )


def _make_skolem_factory(prefix: str) -> Callable[[str, int], Term]:
    return lambda sort, index: apply(f"{prefix}.{sort}.{index}", sort)


def _collect_state_numbers(setting: Setting) -> Numbers:
    """Return the numeric terms of the state itself."""
    return _collect_numbers(setting, [])


def _collect_numbers(setting: Setting, terms: list[Term]) -> Numbers:
    by_sort = {sort: dict.fromkeys(numbers) for sort, numbers in collect_ground_numbers(terms).items()}
    for symbol in setting.symbols.values():
        if symbol.result not in NUMERIC:
            continue
        ranges = [setting.processes.get(sort.removeprefix("process/"), ()) for sort in symbol.arguments]
        for arguments in product(*ranges):
            by_sort[symbol.result][apply(symbol.name, symbol.result, *arguments)] = None
    return {sort: tuple(numbers) for sort, numbers in by_sort.items()}
