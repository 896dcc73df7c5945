"""Find the instances of the hypotheses that prove a goal on which the solver's own instantiation does not end.

A clause such as "every commit has a quorum" leads from a message to a quorum, from there to its members, and from them
to further messages. This search instantiates a clause only where the latest model violates it, and so only at messages
that the step, the goal or another instance mentions. It takes the instances with the oldest terms first.

The result is only a hint. `encode.instances` turns it into a query, which a solver still has to refute.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import cache
from itertools import islice

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.instances import (
    HINT_PREFIX,
    NAME_PREFIX,
    GroundQuery,
    Step,
    list_premises,
)
from oneleader.modelcheck.proof.trusted.encode.logic import Term
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solving.finite_model import CONNECTIVES, FiniteModel, split_connective
from oneleader.modelcheck.proof.trusted.solving.ground_solver import GroundSolver, UndecidedError
from oneleader.spec.immutable import immutable

MAX_STEPS = 4000
"""The limit of the instances and witnesses, and so of the size of the resulting query."""
MAX_EXCEPTIONS, MAX_INSTANCES = 200, 6
"""The violations of one quantifier in one model that are considered, and how many of them become instances."""
EAGER_GENERATIONS = (1, 3)
"""The length of a chain of witnesses beyond which another hypothesis gets its turn, in each attempt."""


@immutable
class InstanceResult:
    """The hypotheses and the hint that prove a goal, or else the hypothesis that has kept the search from ending."""

    uses: tuple[str, ...] = ()
    suspect: str = ""


def find_instances(
    setting: Setting, obligation: Obligation, goal: Goal, seconds: float, run: RunContext
) -> InstanceResult:
    """Search for at most `seconds` of CPU time. Raises like `run.check`."""
    result = InstanceResult()
    for generations in EAGER_GENERATIONS:
        search = _Search(setting, obligation, goal, generations, run.within_cpu(seconds / len(EAGER_GENERATIONS)))
        try:
            return search.run()
        except OutOfTimeError, UndecidedError:
            run.check()
            result = InstanceResult(suspect=search.name_suspect())
        except ValueError:  # A quantifier cannot be instantiated.
            break
    return result


class _Search:
    """The steps so far. `_origins` maps each term and quantifier to the number of the assertion that introduced it."""

    def __init__(self, setting: Setting, obligation: Obligation, goal: Goal, generations: int, run: RunContext) -> None:
        self._setting, self._eager_generations, self._run = setting, generations, run
        self._premises = list_premises(setting, obligation.unit, goal.formula)
        self._hypotheses = dict(enumerate(obligation.hypotheses, len(self._premises)))
        formulas = [*self._premises, *(item.formula for item in obligation.hypotheses)]
        self._query = GroundQuery(setting, formulas)
        self._roots = tuple(self._query.assertions)
        self._solver = GroundSolver(setting)
        self._steps: dict[int, Step] = {}
        self._bodies: defaultdict[Term, dict[tuple[Term, ...], Term]] = defaultdict(dict)
        seen: set[Term] = set()
        self._origins = {part: at for at, formula in enumerate(formulas) for part in logic.subterms(formula, seen)}
        self._generations: Counter[Term] = Counter()

    def run(self) -> InstanceResult:
        solver, query = self._solver, self._query
        while len(self._steps) < MAX_STEPS:
            self._run.check()
            for assertion in query.assertions[solver.count :]:
                solver.add(assertion)
            for term in query.terms:
                solver.name_term(term)
            if (core := solver.find_core(list(range(solver.count)))) is not None:
                return InstanceResult(self._write_hint(self._minimize(core)))
            if not (steps := self._choose_steps()):
                return InstanceResult()  # The goal is false, or needs an axiom about rings, ballots or sets.
            for step in steps:
                self._take(step)
        return InstanceResult(suspect=self.name_suspect())

    def name_suspect(self) -> str:
        """Return the hypothesis that has led to the most witnesses."""
        counts: Counter[str] = Counter()
        for number in (number for number, step in self._steps.items() if not step.values):
            root = number
            while root in self._steps:
                root = self._origins[self._steps[root].quantifier]
            if root in self._hypotheses:
                counts[self._hypotheses[root].name] += 1
        return max(counts, key=counts.__getitem__, default="")

    def _find_generation(self, step: Step) -> int:
        """Return the length of the longest chain of witnesses behind a step."""
        return max(self._generations[term] for term in (step.quantifier, *step.values))

    def _take(self, step: Step) -> None:
        query = self._query
        number, term_count, name_count = len(query.assertions), len(query.terms), len(query.names)
        self._bodies[step.quantifier][step.values] = query.take(step)
        self._steps[number] = step
        for term in (*islice(query.terms, term_count, None), *islice(query.names, name_count, None)):
            self._origins[term] = number
            self._generations[term] = self._find_generation(step) + (not step.values)

    def _choose_steps(self) -> list[Step]:
        """Return the steps that rule out the solver's model, preferring those that lead to no new witnesses."""
        model, assumed = self._read_relevant_model()
        if witnesses := [
            Step(item, ()) for item, holds in assumed.items() if not holds and () not in self._bodies[item]
        ]:
            return witnesses
        # A hypothesis with nested quantifiers is taken up only once those in use are satisfied, or have gone deep.
        groups: defaultdict[tuple[bool, bool], list[Term]] = defaultdict(list)
        for item in sorted(filter(assumed.get, assumed), key=self._origins.__getitem__):
            is_unused = self._origins[item] in self._hypotheses and not self._bodies[item]
            is_nested = logic.has_quantifier(item.arguments[-1])
            groups[is_nested and is_unused, is_nested].append(item)
        postponed: list[Step] = []
        for (is_unused, is_nested), quantifiers in sorted(groups.items()):
            steps = [step for quantifier in quantifiers for step in self._iter_instances(model, quantifier)]
            if not steps:
                continue
            oldest = min(steps, key=self._find_generation)
            if is_unused:
                return [oldest]
            if not is_nested:
                return steps
            postponed = [step for step in steps if self._find_generation(step) == self._find_generation(oldest)]
            if self._find_generation(oldest) <= self._eager_generations:
                break
        return postponed

    def _iter_instances(self, model: FiniteModel, quantifier: Term) -> Iterator[Step]:
        """Yield the oldest new instances that the model violates."""
        steps = []
        for binding in islice(model.iter_exceptions(quantifier, {}), MAX_EXCEPTIONS):
            domains = ((item, model.domains[item.sort]) for item in quantifier.arguments[:-1])
            terms = [domain.get(binding.get(item, next(iter(domain), 0))) for item, domain in domains]
            if None not in terms and (values := tuple(filter(None, terms))) not in self._bodies[quantifier]:
                steps.append(Step(quantifier, values))
        yield from sorted(dict.fromkeys(steps), key=self._find_generation)[:MAX_INSTANCES]

    def _read_relevant_model(self) -> tuple[FiniteModel, dict[Term, bool]]:
        """Return the part of the solver's model that makes the query true, and the quantifiers on which it relies."""
        whole, model = (FiniteModel(self._solver.constants, self._run.check) for _ in range(2))
        values = self._solver.read_model()
        quantifiers = {name: quantifier for quantifier, name in self._query.names.items()}

        def evaluate(term: Term) -> int:
            if term not in values:
                if term.operator in CONNECTIVES:
                    needs_all, operands = split_connective(term, True)
                    values[term] = (all if needs_all else any)(evaluate(part) == truth for part, truth in operands)
                else:
                    values[term] = whole.evaluate(term, {})
            return values[term]

        for term, value in list(values.items()):
            whole.functions[term.name][tuple(map(evaluate, term.arguments))] = value
        assumed: dict[Term, bool] = {}
        relevant: set[Term] = set()
        waiting = list(self._roots)
        while waiting:
            if (term := waiting.pop()) in relevant:
                continue
            relevant.add(term)
            if (quantifier := quantifiers.get(term)) is not None:
                holds = assumed[quantifier] = bool(values[term])
                waiting += (body for terms, body in self._bodies[quantifier].items() if bool(terms) == holds)
                waiting += _list_closed_terms(quantifier)
            elif term.operator in CONNECTIVES:
                needs_all, operands = split_connective(term, bool(evaluate(term)))
                reasons = (part for part, truth in operands if evaluate(part) == truth)
                waiting += reasons if needs_all else [min(reasons, key=_has_quantifier_name)]
            else:
                waiting += term.arguments
                if term.operator == "apply":
                    model.functions[term.name][tuple(map(evaluate, term.arguments))] = evaluate(term)
        for term in sorted(self._query.terms, key=self._generations.__getitem__):
            if term in relevant or (term.operator != "apply" and not term.arguments):
                model.domains[term.sort].setdefault(evaluate(term), term)
        return model, assumed

    def _minimize(self, core: list[int]) -> list[int]:
        """Remove the assertions that the contradiction does not need, starting with the hypotheses."""
        for number in sorted(core, key=lambda number: (number in self._steps, -number)):
            if number in core and number >= len(self._premises):
                self._run.check()
                core = self._solver.find_core([other for other in core if other != number]) or core
        return core

    def _write_hint(self, core: Sequence[int]) -> tuple[str, ...]:
        """Repeat the steps of the core, and those that introduce their terms, in a query of their own."""
        needed = set(core)
        for number, step in reversed(self._steps.items()):
            if number in needed:
                needed.update(self._origins.get(term, 0) for term in (step.quantifier, *step.values))
        hypotheses = [hypothesis for number, hypothesis in self._hypotheses.items() if number in needed]
        query = GroundQuery(self._setting, (*self._premises, *(item.formula for item in hypotheses)))
        query.witnesses = self._query.witnesses
        texts = []
        for step in (step for number, step in self._steps.items() if number in needed):
            texts.append(query.format_step(step))
            query.take(step)
        return *(item.name for item in hypotheses), HINT_PREFIX + "/".join(texts)


@cache
def _list_closed_terms(quantifier: Term) -> tuple[Term, ...]:
    parts = logic.subterms(quantifier)
    return tuple(part for part in parts if part.sort != logic.BOOL and not logic.collect_variables(part))


@cache
def _has_quantifier_name(formula: Term) -> bool:
    return formula.name.startswith(NAME_PREFIX) or any(map(_has_quantifier_name, formula.arguments))
