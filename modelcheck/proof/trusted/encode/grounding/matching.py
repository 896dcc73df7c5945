"""Eliminate quantifiers at a fixed size by Skolemization and instantiation with matching terms.

This is used when messages carry sets, because there are then too many possible messages to enumerate. A hypothesis
about all messages, or all past leaders, is instantiated only for those that the formulas mention. That is sound,
because weakening the hypotheses cannot prove more.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import find_guards
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, finite_values, is_message_symbol

INSTANTIATION_ROUNDS = 2
"""An instance can mention further messages, which trigger more instances. This limits the number of rounds."""

type Known = Mapping[str, Iterable[logic.Term]]
"""The ground applications of each relation that occur in the formulas."""


def instantiate_quantifiers(
    setting: Setting, asserted: Sequence[logic.Term], supposed: Sequence[logic.Term]
) -> tuple[tuple[logic.Term, ...], tuple[logic.Term, ...]]:
    """Return quantifier-free consequences of `asserted` and `supposed`.

    The `supposed` formulas hold in every state, and are instantiated only at terms that the others give rise to. Raises
    Unprovable.
    """
    witnesses: dict[tuple[logic.Term, logic.Term], logic.Term] = {}
    first = [_Instantiator(setting, {}, (), witnesses).eliminate(formula, True) for formula in asserted]
    formulas = first
    for _ in range(INSTANTIATION_ROUNDS):
        ground = _Instantiator(setting, _collect_relations(formulas), _collect_numbers(formulas), witnesses)
        formulas = [ground.eliminate(formula, True) for formula in (*asserted, *supposed)]
    return tuple(formulas[: len(asserted)]), tuple(formulas[len(asserted) :])


def _is_relation(name: str) -> bool:
    return name == "led" or is_message_symbol(name)


def _collect_relations(formulas: Iterable[logic.Term]) -> Known:
    result: dict[str, dict[logic.Term, None]] = {}
    seen: set[logic.Term] = set()
    for formula in formulas:
        for part in logic.subterms(formula, seen):
            if part.operator == "apply" and _is_relation(part.name):
                result.setdefault(part.name, {})[part] = None
    return result


def _collect_numbers(formulas: Iterable[logic.Term]) -> tuple[logic.Term, ...]:
    seen: set[logic.Term] = set()
    parts = (part for formula in formulas for part in logic.subterms(formula, seen))
    return tuple(dict.fromkeys(p for p in parts if p.sort in logic.NUMERIC and p.operator in ("apply", "number")))


@dataclass
class _Instantiator:
    """One round of instantiation. `witnesses` holds the Skolem constants by formula and variable, for all rounds."""

    setting: Setting
    applications: Known
    numbers: tuple[logic.Term, ...]
    witnesses: dict[tuple[logic.Term, logic.Term], logic.Term]
    _results: dict[tuple[logic.Term, bool], logic.Term] = field(default_factory=dict)

    def eliminate(self, part: logic.Term, holds: bool) -> logic.Term:
        """Return a quantifier-free consequence of `part`, or of its negation if `holds` is false."""
        if not logic.has_quantifier(part):
            return part if holds else logic.negation(part)
        result = self._results.get((part, holds))
        if result is None:
            result = self._results[part, holds] = self._instantiate(part, holds)
        return result

    def _instantiate(self, part: logic.Term, holds: bool) -> logic.Term:
        match part.operator:
            case "not":
                return self.eliminate(part.arguments[0], not holds)
            case "and" | "or":
                join = logic.conjunction if (part.operator == "and") is holds else logic.disjunction
                return join(self.eliminate(term, holds) for term in part.arguments)
            case "=>":
                condition, consequence = part.arguments
                join = logic.disjunction if holds else logic.conjunction
                return join((self.eliminate(condition, not holds), self.eliminate(consequence, holds)))
            case "=" | "ite" if part.arguments[1].sort == logic.BOOL:
                condition, yes = part.arguments[:2]
                no = part.arguments[2] if part.operator == "ite" else logic.negation(yes)
                first = logic.disjunction((self.eliminate(condition, False), self.eliminate(yes, holds)))
                return logic.conjunction(
                    (first, logic.disjunction((self.eliminate(condition, True), self.eliminate(no, holds))))
                )
            case "forall" | "exists":
                *bound, body = part.arguments
                if (part.operator == "forall") is holds:
                    return self._instantiate_forall(tuple(bound), body if holds else logic.negation(body))
                return self.eliminate(
                    logic.substitute(body, {term: self._witness(part, term) for term in bound}), holds
                )
            case _:
                inside = self._expand_process_quantifiers(part)
                return inside if holds else logic.negation(inside)

    def _witness(self, part: logic.Term, variable: logic.Term) -> logic.Term:
        result = self.witnesses.get((part, variable))
        if result is None:
            name = self.setting.name_constant("some", len(self.witnesses))
            result = self.witnesses[part, variable] = logic.apply(name, variable.sort)
        return result

    def _expand_process_quantifiers(self, part: logic.Term) -> logic.Term:
        """Expand the quantifiers over processes inside a count or a comparison."""
        return logic.replace_quantifiers(part, self._expand_over_processes, {})

    def _expand_over_processes(self, part: logic.Term) -> logic.Term:
        *bound, body = part.arguments
        ranges = [self.setting.processes.get(term.sort.removeprefix("process/")) for term in bound]
        if any(values is None for values in ranges):
            raise UnprovableError("a quantifier over messages or numbers within a count")
        chosen = product(*(values for values in ranges if values is not None))
        parts = (
            self._expand_process_quantifiers(logic.substitute(body, dict(zip(bound, values, strict=True))))
            for values in chosen
        )
        return logic.join_instances(part.operator, parts)

    def _instantiate_forall(self, bound: tuple[logic.Term, ...], body: logic.Term) -> logic.Term:
        inside = set(logic.subterms(body))
        bound = tuple(term for term in bound if term in inside)
        if not bound:
            return self.eliminate(body, True)
        if body.operator == "and":
            return logic.conjunction(self._instantiate_forall(bound, part) for part in body.arguments)
        guards = [term for term in find_guards(body) if _is_relation(term.name) and set(bound) & set(term.arguments)]
        if guards:
            guard = max(guards, key=lambda term: len(set(bound) & set(term.arguments)))
            return logic.conjunction(
                self._instantiate_match(bound, body, guard, term) for term in self.applications.get(guard.name, ())
            )
        first, *others = bound
        values = finite_values(self.setting, first.sort) or [term for term in self.numbers if term.sort == first.sort]
        return logic.conjunction(
            self._instantiate_forall(tuple(others), logic.substitute(body, {first: value})) for value in values
        )

    def _instantiate_match(
        self, bound: tuple[logic.Term, ...], body: logic.Term, guard: logic.Term, known: logic.Term
    ) -> logic.Term:
        """Instantiate a universal formula for one known application of its guard relation."""
        chosen, same = logic.match_arguments(bound, guard, known.arguments)
        remaining = tuple(term for term in bound if term not in chosen)
        return (
            logic.TRUE
            if same is logic.FALSE
            else self._instantiate_forall(remaining, logic.implication(same, logic.substitute(body, chosen)))
        )
