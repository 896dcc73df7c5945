"""Translate formulas over a fixed number of processes to CNF, with an eager encoding of difference logic.

Processes and enums have few values, so only numbers need special treatment. Specs compare numbers and add constants to
them, so every numeric atom has the form `x - y <= c` and becomes a propositional variable. A quantifier over numbers in
a hypothesis is instantiated with the numbers that the step and the goal mention, which is sound because it only weakens
the hypothesis. Axioms of the integers (transitivity and congruence) are added for the numbers that occur.

If the clauses are unsatisfiable, so is the formula. The converse need not hold.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import combinations, pairwise, product
from operator import neg

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.ballots import OWNER, is_ballot_symbol
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.numbers import (
    are_comparable,
    close_difference_bounds,
    find_ballot_owner,
    format_application,
    format_offset_term,
    scale_term,
    split_factor,
    term_sort_key,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.smtlib import quorum_kinds
from oneleader.spec.analysis.constants import find_constant_quorum

type Clause = tuple[int, ...]
type Case = tuple[int, logic.Term | None, int]
"""(literal, base, offset): if the literal is true, the number is `base + offset`. A base of None stands for zero."""

TRUE_LITERAL = 1
"""The literal that is always true."""


def define_exact_quorums(setting: Setting) -> dict[str, Callable[[tuple[logic.Term, ...]], logic.Term]]:
    """Return the definition of each `quorum/KIND` as a function of the membership bits."""
    return {f"quorum/{kind}": _make_quorum_predicate(minimal_quorums(setting, kind)) for kind in quorum_kinds(setting)}


def _make_quorum_predicate(smallest: tuple[frozenset[int], ...]) -> Callable[[tuple[logic.Term, ...]], logic.Term]:
    return lambda membership: logic.disjunction(
        logic.conjunction(membership[index] for index in sorted(quorum)) for quorum in smallest
    )


# Clauses -------------------------------------------------------------------------------------------------------------


class CnfBuilder:
    """Builds the CNF for one setting with the Tseitin transformation. Variable 1 is true, and the others start at 2."""

    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        self.clauses: list[Clause] = [(TRUE_LITERAL,)]
        self.variables = 1
        # Weighted votes need this. Released certificates hold hashes of clauses, so other specs must keep theirs.
        self._merges_sums = bool(setting.protocol.assumptions) or find_constant_quorum(setting.protocol) is not None
        self.meaning: dict[int, str] = {}
        self._literals: dict[logic.Term, int] = {}
        self._atoms: dict[tuple[object, ...], int] = {}
        self._gates: dict[tuple[int, ...], int] = {}
        self._cases: dict[logic.Term, list[tuple[int, logic.Term]]] = {}
        self._numbers: dict[logic.Term, list[Case]] = {}
        self._differences: dict[tuple[logic.Term | None, logic.Term | None], dict[int, int]] = {}
        self._scaled_limits: set[int] = set()
        self._applications: dict[tuple[object, ...], list[tuple[tuple[tuple[logic.Term | None, int], ...], int]]] = {}
        self._values: dict[str, tuple[logic.Term, ...]] = dict(setting.enumerations)
        for kind, processes in setting.processes.items():
            self._values[f"process/{kind}"] = processes

    def fresh(self, meaning: str = "") -> int:
        self.variables += 1
        if meaning:
            self.meaning[self.variables] = meaning
        return self.variables

    def add(self, *clause: int) -> None:
        if TRUE_LITERAL not in clause:
            self.clauses.append(tuple(dict.fromkeys(literal for literal in clause if literal != -TRUE_LITERAL)))

    def require(self, term: logic.Term) -> None:
        """Assert a quantifier-free formula."""
        for clause in self.clauses_of(term):
            self.add(*clause)

    def clauses_of(self, term: logic.Term) -> list[Clause]:
        """Convert a formula to clauses over the literals of its subformulas."""
        if term.operator == "and":
            return [clause for part in term.arguments for clause in self.clauses_of(part)]
        if term.operator == "or":
            return [tuple(self.literal(part) for part in term.arguments)]
        if term.operator == "=>":
            condition, consequence = term.arguments
            parts = condition.arguments if condition.operator == "and" else (condition,)
            left = tuple(-self.literal(part) for part in parts)
            return [(*left, *clause) for clause in self.clauses_of(consequence)]
        return [(self.literal(term),)]

    # Literals

    def literal(self, term: logic.Term) -> int:
        """Return a literal that is equivalent to the formula `term`."""
        result = self._literals.get(term)
        if result is None:
            result = self._literals[term] = self._encode_formula(term)
        return result

    def _encode_formula(self, term: logic.Term) -> int:
        match term.operator:
            case "true":
                return TRUE_LITERAL
            case "false":
                return -TRUE_LITERAL
            case "not":
                return -self.literal(term.arguments[0])
            case "and":
                return self.all_of(self.literal(part) for part in term.arguments)
            case "or":
                return -self.all_of(-self.literal(part) for part in term.arguments)
            case "=>":
                condition, consequence = term.arguments
                return -self.all_of((self.literal(condition), -self.literal(consequence)))
            case "ite":
                return self._encode_ite(*map(self.literal, term.arguments))
            case "=":
                return self._encode_equal(*term.arguments)
            case "<=":
                return self._encode_at_most(*term.arguments)
            case "apply":
                return self._encode_predicate(term)
            case operator:
                raise UnprovableError(f"`{operator}` in a formula that is to be propositional")

    def all_of(self, parts: Iterable[int]) -> int:
        """Return a literal for the conjunction of `parts`."""
        conjuncts = set(parts)
        conjuncts.discard(TRUE_LITERAL)
        if len(conjuncts) < 2:
            return conjuncts.pop() if conjuncts else TRUE_LITERAL
        key = tuple(sorted(conjuncts))
        gate = self._gates.get(key)
        if gate is None:
            if -TRUE_LITERAL in conjuncts or not conjuncts.isdisjoint(map(neg, key)):
                return -TRUE_LITERAL
            gate = self._gates[key] = self.fresh()
            self._define_gate(gate, key)
        return gate

    def _define_gate(self, gate: int, inputs: tuple[int, ...]) -> None:
        self.clauses += [(-gate, part) for part in inputs]
        self.clauses.append((gate, *map(neg, inputs)))

    def _encode_ite(self, condition: int, yes: int, no: int) -> int:
        if yes == no:
            return yes
        return -self.all_of((-self.all_of((condition, yes)), -self.all_of((-condition, no))))

    def _encode_or(self, parts: Iterable[int]) -> int:
        return -self.all_of(-part for part in parts)

    def _encode_equal(self, left: logic.Term, right: logic.Term) -> int:
        if left.sort == logic.BOOL:
            left_literal, right_literal = self.literal(left), self.literal(right)
            return self._encode_ite(left_literal, right_literal, -right_literal)
        if left.sort in logic.NUMERIC:
            return self.all_of((self._encode_at_most(left, right), self._encode_at_most(right, left)))
        others = {value: when for when, value in self.values(right)}
        return self._encode_or(
            self.all_of((when, others[value])) for when, value in self.values(left) if value in others
        )

    # Values of finite sorts

    def values(self, term: logic.Term) -> list[tuple[int, logic.Term]]:
        """Return (literal, value) pairs for a term of a finite sort. Exactly one of the literals is true."""
        result = self._cases.get(term)
        if result is None:
            result = self._cases[term] = self._encode_values(term)
        return result

    def _encode_values(self, term: logic.Term) -> list[tuple[int, logic.Term]]:
        if term.operator == "constant":
            return [(TRUE_LITERAL, term)]
        if term.operator == "ite":
            condition, yes, no = term.arguments
            when = self.literal(condition)
            gathered: dict[logic.Term, list[int]] = {}
            for sign, part in ((when, yes), (-when, no)):
                for inner, value in self.values(part):
                    gathered.setdefault(value, []).append(self.all_of((sign, inner)))
            return [(self._encode_or(parts), value) for value, parts in gathered.items()]
        if term.operator != "apply":
            raise UnprovableError(f"`{term.operator}` as a value")
        merged: dict[logic.Term, list[int]] = {}
        for when, arguments in self._enumerate_arguments(term.arguments):
            key = (term.name, *arguments)
            for value in self._values[term.sort]:
                atom = self._get_atom((*key, value), f"{format_application(term.name, arguments)} = {value.name}")
                merged.setdefault(value, []).append(self.all_of((when, atom)))
            if ("one value", term.sort, *key) not in self._atoms:  # Each kind has its own `actor`.
                self._atoms["one value", term.sort, *key] = TRUE_LITERAL
                atoms = [self._atoms[*key, value] for value in self._values[term.sort]]
                self.add(*atoms)
                for one, other in combinations(atoms, 2):
                    self.add(-one, -other)
        return [(self._encode_or(parts), value) for value, parts in merged.items()]

    def _get_atom(self, key: tuple[object, ...], meaning: str) -> int:
        result = self._atoms.get(key)
        if result is None:
            result = self._atoms[key] = self.fresh(meaning)
        return result

    def _list_cases(self, argument: logic.Term) -> Sequence[tuple[int, logic.Term]]:
        if argument.sort in logic.NUMERIC:
            return [(TRUE_LITERAL, argument)]
        return self._boolean_cases(argument) if argument.sort == logic.BOOL else self.values(argument)

    def _enumerate_arguments(self, arguments: tuple[logic.Term, ...]) -> list[tuple[int, tuple[logic.Term, ...]]]:
        """Enumerate the values of the finite arguments, each with its condition. Numeric arguments are unchanged."""
        ranges = [self._list_cases(argument) for argument in arguments]
        return [
            (self.all_of(when for when, _ in chosen), tuple(value for _, value in chosen))
            for chosen in product(*ranges)
        ]

    def _boolean_cases(self, term: logic.Term) -> list[tuple[int, logic.Term]]:
        if term is logic.TRUE or term is logic.FALSE:
            return [(TRUE_LITERAL, term)]
        truth = self.literal(term)
        return [(truth, logic.TRUE), (-truth, logic.FALSE)]

    def _encode_predicate(self, term: logic.Term) -> int:
        """Encode a predicate application. Its numeric arguments are recorded, so that `close` can add congruence."""
        cases = []
        for when, arguments in self._enumerate_arguments(term.arguments):
            numbers = [self.number(argument) for argument in arguments if argument.sort in logic.NUMERIC]
            for chosen in product(*numbers):
                places = tuple((base, offset) for _, base, offset in chosen)
                rest = tuple(argument for argument in arguments if argument.sort not in logic.NUMERIC)
                key = (term.name, rest)
                atom = self._atoms.get((*key, places))
                if atom is None:
                    owner = (
                        find_ballot_owner(places[0], self._values[rest[0].sort])
                        if term.name.startswith(OWNER) and is_ballot_symbol(term)
                        else None
                    )
                    inside = (*rest, *(format_offset_term(base, offset) for base, offset in places))
                    if owner is None:
                        atom = self.fresh(format_application(term.name, inside))
                    else:
                        atom = TRUE_LITERAL if owner is rest[0] else -TRUE_LITERAL
                    self._atoms[*key, places] = atom
                    self._applications.setdefault(key, []).append((places, atom))
                cases.append(self.all_of((when, *(case for case, _, _ in chosen), atom)))
        return self._encode_or(cases)

    # Numbers

    def number(self, term: logic.Term) -> list[Case]:
        """Return the cases of a numeric term, each as a condition and a `base + offset`."""
        result = self._numbers.get(term)
        if result is None:
            result = self._numbers[term] = self._encode_number(term)
        return result

    def _merge_cases(self, cases: Iterable[Case]) -> list[Case]:
        """Join the cases that have the same value, so that a sum of n bits has n + 1 cases instead of 2 ** n."""
        gathered: dict[tuple[logic.Term | None, int], list[int]] = {}
        for condition, base, offset in cases:
            gathered.setdefault((base, offset), []).append(condition)
        return [(self._encode_or(conditions), *key) for key, conditions in gathered.items()]

    def _encode_number(self, term: logic.Term) -> list[Case]:
        match term.operator:
            case "number":
                return [(TRUE_LITERAL, None, term.value)]
            case "ite":
                condition, yes, no = term.arguments
                when = self.literal(condition)
                cases = [(sign, case) for sign, part in ((when, yes), (-when, no)) for case in self.number(part)]
                gathered: dict[tuple[logic.Term | None, int], list[int]] = {}
                for sign, (inner, base, offset) in cases:
                    gathered.setdefault((base, offset), []).append(self.all_of((sign, inner)))
                return [(self._encode_or(parts), *key) for key, parts in gathered.items()]
            case "+" | "-":
                left, right = term.arguments
                sign = 1 if term.operator == "+" else -1
                result = []
                for (left_condition, base, offset), (right_condition, other_base, other_offset) in product(
                    self.number(left), self.number(right)
                ):
                    if other_base is not None and (base is not None or sign < 0):
                        raise UnprovableError("a sum or difference of two numbers that are not constants")
                    unknown = base if other_base is None else other_base
                    result.append(
                        (self.all_of((left_condition, right_condition)), unknown, offset + sign * other_offset)
                    )
                return self._merge_cases(result) if self._merges_sums else result
            case "*":
                products: dict[tuple[logic.Term | None, int], list[int]] = {}
                for (left_condition, base, offset), (right_condition, other_base, other_offset) in product(
                    *map(self.number, term.arguments)
                ):
                    if base is not None and other_base is not None:
                        raise UnprovableError("a product of two numbers that are not constants")
                    unknown, factor, added = (
                        (base, other_offset, offset) if other_base is None else (other_base, offset, other_offset)
                    )
                    products.setdefault((scale_term(unknown, factor), factor * added), []).append(
                        self.all_of((left_condition, right_condition))
                    )
                return [(self._encode_or(parts), *key) for key, parts in products.items()]
            case "apply":
                cases_of: list[Case] = []
                for when, arguments in self._enumerate_arguments(term.arguments):
                    cases_of.append((when, logic.apply(term.name, term.sort, *arguments), 0))
                return cases_of
            case operator:
                raise UnprovableError(f"`{operator}` of numbers in a formula that is to be propositional")

    def _encode_at_most(self, left: logic.Term, right: logic.Term) -> int:
        cases = []
        for (left_condition, base, offset), (right_condition, other_base, other_offset) in product(
            self.number(left), self.number(right)
        ):
            cases.append(
                self.all_of(
                    (left_condition, right_condition, self._difference(base, other_base, other_offset - offset))
                )
            )
        return self._encode_or(cases)

    def _difference(self, left: logic.Term | None, right: logic.Term | None, limit: int) -> int:
        """Return the literal for `left - right <= limit`."""
        if left is right:
            return TRUE_LITERAL if limit >= 0 else -TRUE_LITERAL
        (left_unknown, left_factor), (right_unknown, right_factor) = split_factor(left), split_factor(right)
        factor = right_factor if left is None else left_factor
        if factor > 1 and (left is None or right is None or left_factor == right_factor):
            self._scaled_limits.add(limit)
            # Rounding down is exact for integers.
            return self._difference(left_unknown, right_unknown, limit // factor)
        if term_sort_key(left) > term_sort_key(right):
            return -self._difference(right, left, -limit - 1)
        known = self._differences.setdefault((left, right), {})
        if limit not in known:
            known[limit] = self.fresh(f"{format_offset_term(left, 0)} - {format_offset_term(right, 0)} <= {limit}")
        return known[limit]

    def close(self) -> None:
        """Add the congruence and order axioms for all terms so far. Call this once, before solving."""
        for uses in self._applications.values():
            for (places, atom), (others, other) in combinations(uses, 2):
                same = []
                for (base, offset), (other_base, other_offset) in zip(places, others, strict=True):
                    same.append(self._difference(base, other_base, other_offset - offset))
                    same.append(self._difference(other_base, base, offset - other_offset))
                if -TRUE_LITERAL not in same:
                    unequal = [-equality for equality in same]
                    self.add(*unequal, -atom, other)
                    self.add(*unequal, atom, -other)
        bases = sorted({base for pair in self._differences for base in pair}, key=term_sort_key)
        used_limits = {limit for known in self._differences.values() for limit in known} | self._scaled_limits
        limits = sorted(close_difference_bounds(used_limits, {split_factor(base)[1] for base in bases}))
        for base, second_base in combinations(bases, 2):
            if are_comparable(base, second_base):
                for low, high in pairwise(limits):
                    self.add(-self._difference(base, second_base, low), self._difference(base, second_base, high))
        limit_set = set(limits)
        for left, middle, right in product(bases, repeat=3):
            if left is middle or middle is right or left is right:
                continue
            if not (are_comparable(left, middle) and are_comparable(middle, right) and are_comparable(left, right)):
                continue
            for first, second in product(limits, repeat=2):
                total = first + second
                if total in limit_set:
                    self.add(
                        -self._difference(left, middle, first),
                        -self._difference(middle, right, second),
                        self._difference(left, right, total),
                    )
                elif total < limits[0]:
                    self.add(
                        -self._difference(left, middle, first),
                        -self._difference(middle, right, second),
                        self._difference(left, right, limits[0]),
                    )
