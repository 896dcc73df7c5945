"""Remove the quantifiers from a formula about any number of nodes, by Skolemization and finite instantiation.

The solver answers `unknown` if it is given the quantifiers. Here each quantified subformula becomes a Boolean constant,
with a witness for one truth value and a few instances for the other. Every real cluster that satisfies the original
formula also satisfies the result, so a refutation of the result is valid.

Only three facts about quorums are used. They hold for majorities of two or more nodes: a quorum has at least two
members, it intersects every other quorum, and every superset of it is a quorum.
"""

from collections.abc import Sequence
from itertools import count

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, quorum_sort
from oneleader.modelcheck.proof.trusted.recovery.rounds import Predicate


def ground(
    kind: str,
    facts: Sequence[logic.Term],
    failures: Sequence[logic.Term],
    known_quorum: Predicate | None,
    *,
    is_shallow: bool = False,
) -> list[logic.Term]:
    """Return quantifier-free consequences of some formulas.

    Args:
        kind: The name of the process type.
        facts: The formulas about the state before the schedule.
        failures: The formulas that say that each schedule fails.
        known_quorum: A set that is assumed to be a majority, if there is one.
        is_shallow: Whether to omit the instances and the non-members of subformulas that mention a witness. The
            result is a subset of the full one, up to the names of constants. It is a third as large, and often enough.
    """
    grounder = _Grounder(kind, known_quorum, is_shallow)
    seen: set[logic.Term] = set()
    parts = (part for formula in (*facts, *failures) for part in logic.subterms(formula, seen))
    processes = [
        part for part in parts if part.operator == "apply" and part.sort == grounder.sort and not part.arguments
    ]
    formulas = [grounder.abstract(fact) for fact in facts]
    processes += grounder.members
    formulas += [grounder.abstract(failure) for failure in failures]
    processes += grounder.witnesses if known_quorum is None else grounder.non_members
    for holds, variable, body in list(grounder.universals):
        formulas += [
            logic.implication(holds, grounder.abstract(logic.substitute(body, {variable: p}))) for p in processes
        ]
    return formulas + grounder.constraints


class _Grounder:
    def __init__(self, kind: str, known_quorum: Predicate | None, is_shallow: bool) -> None:
        self.is_shallow = is_shallow
        self.kind = kind
        self.sort = process_sort(kind)
        self.known_quorum = known_quorum
        self.constraints: list[logic.Term] = []
        self.universals: list[tuple[logic.Term, logic.Term, logic.Term]] = []
        self.witnesses: list[logic.Term] = []
        self.members: list[logic.Term] = []
        self.non_members: list[logic.Term] = []
        self._results: dict[logic.Term, logic.Term] = {}
        self._quorum_tests: dict[logic.Term, logic.Term] = {}
        self._numbers = count()
        self._has_witness: dict[logic.Term, bool] = {}

    def abstract(self, term: logic.Term) -> logic.Term:
        """Replace each outermost quantifier with a Boolean constant, and record what is known about it."""
        if term not in self._results:
            if term.operator in ("forall", "exists"):
                self._results[term] = self._abstract_quantifier(term)
            else:
                self._results[term] = logic.rebuild(term, tuple(map(self.abstract, term.arguments)))
        return self._results[term]

    def _new_constant(self, sort: str, category: list[logic.Term]) -> logic.Term:
        category.append(logic.apply(f"witness/{next(self._numbers)}", sort))
        self._has_witness[category[-1]] = True
        return category[-1]

    def _is_omitted(self, term: logic.Term) -> bool:
        """Return whether the grounding is shallow and `term` mentions a witness."""
        if self.is_shallow and term not in self._has_witness:
            self._has_witness[term] = any(map(self._is_omitted, term.arguments))
        return self.is_shallow and self._has_witness[term]

    def _abstract_quantifier(self, term: logic.Term) -> logic.Term:
        name = logic.apply(f"quantifier/{next(self._numbers)}", logic.BOOL)
        *variables, body = term.arguments
        quorums = [variable for variable in variables if variable.sort == quorum_sort(self.kind)]
        variables = [variable for variable in variables if variable not in quorums]
        if term.operator == "exists" and not variables:
            if len(quorums) == 1:
                self._constrain_quorum(name, quorums[0], body)
            return name
        if term.operator == "exists":
            body = logic.exists(quorums, body)
        elif quorums:
            return name
        if any(variable.sort != self.sort for variable in variables):
            return name
        holds, body = (name, body) if term.operator == "forall" else (logic.negation(name), logic.negation(body))
        witnesses = {variable: self._new_constant(self.sort, self.witnesses) for variable in variables}
        self.constraints.append(
            logic.disjunction((holds, logic.negation(self.abstract(logic.substitute(body, witnesses)))))
        )
        if len(variables) == 1 and not self._is_omitted(term):
            self.universals.append((holds, variables[0], body))
        return name

    def _constrain_quorum(self, is_quorum: logic.Term, quorum: logic.Term, body: logic.Term) -> None:
        """Constrain a formula that says that a set contains a quorum. Any other formula stays unconstrained."""
        if body.operator != "forall" or len(body.arguments) != 2:
            return
        member, condition = body.arguments
        membership = logic.apply(f"member/{self.kind}", logic.BOOL, member, quorum)
        in_set = logic.substitute(condition, {membership: logic.TRUE})
        if logic.substitute(condition, {membership: logic.FALSE}) is not logic.TRUE or quorum in logic.subterms(in_set):
            return

        # The same set can be written with different bound variables, for example in a guard and in the goal.
        known = self._quorum_tests.setdefault(
            logic.substitute(in_set, {member: logic.apply("member", self.sort)}), is_quorum
        )
        if known is not is_quorum:
            self.constraints.append(logic.equal(is_quorum, known))
            return

        def contains(process: logic.Term) -> logic.Term:
            return self.abstract(logic.substitute(in_set, {member: process}))

        first, second = (self._new_constant(self.sort, self.members) for _ in range(2))
        two_members = logic.conjunction((contains(first), contains(second), logic.negation(logic.equal(first, second))))
        self.constraints.append(logic.implication(is_quorum, two_members))
        if self.known_quorum is not None and not self._is_omitted(in_set):
            missing = self._new_constant(self.sort, self.non_members)
            lacks_member = logic.conjunction((self.known_quorum(missing), logic.negation(contains(missing))))
            self.constraints.append(logic.choice(is_quorum, self.known_quorum(first), lacks_member))
