"""Replace the quantifiers of a query with the few instances that a hint lists.

Each outermost quantifier becomes a Boolean constant, which stands for `forall x: P(x)`. A step adds one lemma about it:

- An *instance* says that the constant implies `P(t)`, for terms `t` of the query.
- A *witness* says that its negation implies `not P(w)`, for constants `w` that belong to this quantifier alone.

A lemma brings new terms and quantifiers, which later steps can use. Every model of the query extends to a model of the
lemmas, so no hint can make a false goal provable. The hint `instances/4:7,0/9:` takes the instance of quantifier 4
at the terms 7 and 0, and then the witness of quantifier 9. Both are numbered in the order in which they appear.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import Term
from oneleader.modelcheck.proof.trusted.encode.numbers import has_difference
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit

HINT_PREFIX = "instances/"
NAME_PREFIX = "holds-for-all/"


class Step(NamedTuple):
    """An instance of a quantifier, or its witness if there are no `values`."""

    quantifier: Term
    values: tuple[Term, ...]


def list_premises(setting: Setting, unit: Unit | None, goal: Term) -> list[Term]:
    """Return what a query asserts besides its hypotheses: the negated goal, the guard and that quorums intersect."""
    changes = {} if unit is None else {POST_STATE_PREFIX + name: change.at for name, change in unit.changes.items()}
    formulas = logic.negation(goal), logic.TRUE if unit is None else unit.enabled
    return [*(logic.unfold_definitions(formula, changes) for formula in formulas), *_iter_intersections(setting)]


def _iter_intersections(setting: Setting) -> Iterator[Term]:
    for systems in setting.meeting_quorums:
        shared = logic.variable("shared!", process_sort(systems[0].kind))
        quorums = {logic.variable(f"quorum{at}!", system.sort): system for at, system in enumerate(systems)}
        both = (logic.apply(f"member/{item.called}", logic.BOOL, shared, quorum) for quorum, item in quorums.items())
        yield logic.for_all(quorums, logic.exists([shared], logic.conjunction(both)))


def list_values(setting: Setting, sort: str) -> tuple[Term, ...]:
    """Return the constants of a sort. An enumeration has them even for any number of processes."""
    if sort == logic.BOOL:
        return logic.FALSE, logic.TRUE
    return setting.enumerations.get(sort) or setting.processes.get(sort.removeprefix("process/"), ())


def split_quantifier(quantifier: Term) -> tuple[tuple[Term, ...], Term]:
    """Return the `x` and the `P` of a quantifier. `exists x: Q` is read as `not forall x: not Q`."""
    body = quantifier.arguments[-1]
    return quantifier.arguments[:-1], body if quantifier.operator == "forall" else logic.negation(body)


class GroundQuery:
    """Quantifier-free consequences of some closed formulas.

    Attributes:
        assertions: The formulas without their quantifiers, followed by the lemma of each step.
        names: The Boolean constant of each quantifier.
        terms: The number of each term that an instance may use. A difference may be negative, unlike any variable.
        witnesses: The constants of each quantifier whose witness was taken.
    """

    def __init__(self, setting: Setting, formulas: Iterable[Term]) -> None:
        self._setting = setting
        self._replaced: dict[Term, Term] = {}
        self._seen: set[Term] = set()
        self.names: dict[Term, Term] = {}
        self.terms: dict[Term, int] = {logic.number(0): 0}
        self.witnesses: dict[Term, tuple[Term, ...]] = {}
        self.assertions = [self._replace_quantifiers(formula) for formula in formulas]

    def take(self, step: Step) -> Term:
        """Add the lemma of a step, and return its `P`. Raises ValueError if the step does not fit its quantifier."""
        variables, body = split_quantifier(step.quantifier)
        fresh = (logic.apply(f"witness/{len(self.witnesses)}/{at}", item.sort) for at, item in enumerate(variables))
        values = step.values or self.witnesses.setdefault(step.quantifier, tuple(fresh))
        if [item.sort for item in variables] != [item.sort for item in values] or _find_bound(body) & set(variables):
            raise ValueError("the terms cannot be substituted")
        name = self.names[step.quantifier]
        instance = self._replace_quantifiers(logic.substitute(body, dict(zip(variables, values, strict=True))))
        self.assertions.append(logic.implication(name, instance) if step.values else logic.implication(instance, name))
        return instance

    def list_constants(self) -> list[Term]:
        return [*self.names.values(), *(constant for group in self.witnesses.values() for constant in group)]

    def format_step(self, step: Step) -> str:
        return f"{list(self.names).index(step.quantifier)}:{','.join(str(self.terms[term]) for term in step.values)}"

    def parse_step(self, text: str) -> Step:
        """Raise ValueError or IndexError unless the text names a known quantifier and known terms."""
        quantifier, values = text.split(":")
        terms = list(self.terms)
        return Step(list(self.names)[int(quantifier)], tuple(terms[int(at)] for at in values.split(",") if at))

    def _replace_quantifiers(self, formula: Term) -> Term:
        def name_quantifier(quantifier: Term) -> Term:
            name = self.names.setdefault(quantifier, logic.apply(f"{NAME_PREFIX}{len(self.names)}", logic.BOOL))
            return name if quantifier.operator == "forall" else logic.negation(name)

        for part in logic.subterms(formula, self._seen):
            if part.operator == "variable":
                for value in list_values(self._setting, part.sort):
                    self.terms.setdefault(value, len(self.terms))
            elif part.sort != logic.BOOL and not logic.collect_variables(part) and not has_difference(part):
                self.terms.setdefault(part, len(self.terms))
        return logic.replace_quantifiers(formula, name_quantifier, self._replaced)


@cache
def _find_bound(term: Term) -> frozenset[Term]:
    """Return the variables that the quantifiers inside a term bind."""
    own = term.arguments[:-1] if term.operator in logic.QUANTIFIERS else ()
    return frozenset(own).union(*(_find_bound(part) for part in term.arguments if logic.has_quantifier(part)))


def apply_hint(
    setting: Setting, hints: Iterable[str], unit: Unit | None, goal: Term, hypotheses: Sequence[Term]
) -> GroundQuery | None:
    """Return the query that one of the hints describes, or None if none fits."""
    hint = next((hint for hint in hints if hint.startswith(HINT_PREFIX)), None)
    if hint is None or not setting.any_number:  # A fixed size may have inherited the hint with the hypotheses.
        return None
    query = GroundQuery(setting, (*list_premises(setting, unit, goal), *hypotheses))
    try:
        for text in filter(None, hint.removeprefix(HINT_PREFIX).split("/")):
            query.take(query.parse_step(text))
        for assertion in query.assertions:  # Substitution adds up offsets, whose size is limited.
            Printer(setting).expression(assertion)
    except ValueError, IndexError, UnprovableError:
        return None
    return query
