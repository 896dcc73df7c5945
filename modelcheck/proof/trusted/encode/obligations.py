"""Build the proof obligations for an inductive invariant and the properties, and print them as SMT-LIB.

- *initial*: the initial state has no runtime error and satisfies the invariant.
- *step*, one per kind of step: from a state that satisfies the invariant, the step has no runtime error and preserves
  the invariant.
- *implied*: the invariant implies a property.
- *step property*: a step from a state that satisfies the invariant satisfies a step property.

Each goal is negated, so that a solver proves it by answering `unsat`.

Nothing is assumed about the application: the step of an input covers every state and every argument.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import field, replace
from functools import lru_cache
from itertools import product
from math import prod
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.accounting.outline import Outline
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.alternation import has_quorum_alternation
from oneleader.modelcheck.proof.trusted.encode.ballots import kinds_with_ballots
from oneleader.modelcheck.proof.trusted.encode.claims import (
    MINORITY_CANNOT_ELECT,
    StatePredicate,
    StepClaim,
    encode_unchanged,
    list_constant_claims,
    list_declared_claims,
    list_declared_step_claims,
    list_standard_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.instance_hints import apply_instance_hints
from oneleader.modelcheck.proof.trusted.encode.instances import GroundQuery, apply_hint
from oneleader.modelcheck.proof.trusted.encode.literals import Literals, collect_literals, merge_literals
from oneleader.modelcheck.proof.trusted.encode.logic import number as literal
from oneleader.modelcheck.proof.trusted.encode.member_majorities import list_kinds_with_majorities
from oneleader.modelcheck.proof.trusted.encode.numbers import list_number_symbols
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import (
    Printer,
    Text,
    format_comment,
    format_sexpr,
    format_sort,
    iter_printed_terms,
    render_number_symbols,
    render_preamble,
)
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit
from oneleader.modelcheck.proof.trusted.encode.values import founders_name
from oneleader.modelcheck.proof.trusted.solvers import BEGIN
from oneleader.modelcheck.semantics.properties import FAILURE, QUORUMS_INTERSECT, STANDARD_TEXTS
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, Constant
from oneleader.spec.types import SetType, kind_of

IMPLIED_PREFIX = "implied-"
"""The name prefix of the obligations that the invariant implies a property."""
CACHED_FORMULAS = 1024
"""The size of each cache of results about a formula. Most formulas occur in many queries."""


@immutable
class Goal:
    """A named formula to prove or assume, with its text for display. `rule` is its name in the accounting."""

    name: str
    text: str
    formula: logic.Term
    rule: str = ""


@immutable
class Obligation:
    """The claim that `goals` follow from `hypotheses`, after the step `unit` if there is one."""

    name: str
    title: str
    hypotheses: tuple[Goal, ...]
    unit: Unit | None
    goals: tuple[Goal, ...]
    functions: tuple[tuple[str, tuple[str, ...], str], ...] = ()
    trivial: tuple[Goal, ...] = ()
    """The goals that need no solver, because they are literally `true`."""
    number: int = 0
    """The position of `unit` among the steps of the setting, counted from 1, if `build_obligations` has made this."""

    def set_trivial_aside(self) -> Obligation:
        trivial = tuple(goal for goal in self.goals if goal.formula is logic.TRUE)
        return replace(self, goals=tuple(goal for goal in self.goals if goal not in trivial), trivial=trivial)


@immutable
class ObligationFile:
    """An obligation as an SMT-LIB script. `goals` names its queries, in order."""

    name: str
    title: str
    text: str
    goals: tuple[str, ...]
    outline: Outline | None = field(default=None, compare=False, repr=False)


@immutable
class Invariant:
    """The well-formedness conditions of the encoding, and the clauses of the invariant."""

    assumed: tuple[StatePredicate, ...]
    clauses: tuple[StatePredicate, ...]

    @property
    def claims(self) -> tuple[StatePredicate, ...]:
        return (*self.assumed, *self.clauses)


def build_invariant(setting: Setting, names: Iterable[str]) -> Invariant:
    """Build an invariant from the named properties and the well-formedness conditions."""
    selected = set(names)
    history = make_history_claim(setting)
    clauses = tuple(claim for claim in list_state_properties(setting) if claim.name in selected)
    return Invariant((*list_well_formedness_claims(setting), *((history,) if history is not None else ())), clauses)


def list_state_properties(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return the state properties: the spec's own, then the standard ones."""
    return (*list_declared_claims(setting, IN_EVERY_STATE), *list_standard_claims(setting))


def list_state_goals(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return the state properties that this setting has to prove."""
    return tuple(claim for claim in list_state_properties(setting) if setting.is_goal(claim.name))


def list_step_goals(setting: Setting) -> tuple[StepClaim, ...]:
    """Return the step properties that this setting has to prove."""
    return tuple(claim for claim in list_declared_step_claims(setting) if setting.is_goal(claim.name))


def _make_goals(claims: tuple[StatePredicate, ...], view: View) -> tuple[Goal, ...]:
    return tuple(Goal(claim.name, claim.text, claim.holds(view)) for claim in claims)


class _EncodedClaim:
    """A claim's formulas before and after each step. Steps that change the same symbols of it share one formula."""

    def __init__(self, setting: Setting, claim: StatePredicate) -> None:
        self._setting, self._claim = setting, claim
        self._reads: set[str] = set()
        self._goals: dict[frozenset[str], Goal | None] = {frozenset(): None}
        before = base_view(setting)

        def read(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            self._reads.add(symbol)
            return before(symbol, arguments)

        self.hypothesis = Goal(claim.name, claim.text, claim.holds(read))

    def encode_after(self, unit: Unit) -> Goal | None:
        """Return the goal that the claim holds after a step, or None if the step cannot affect it."""
        changed = frozenset(self._reads.intersection(unit.changes))
        if changed not in self._goals:
            formula = self._claim.holds(unit.after_named(self._setting))
            self._goals[changed] = replace(self.hypothesis, formula=formula) if _mentions_post_state(formula) else None
        return self._goals[changed]


def build_obligations(setting: Setting, invariant: Invariant) -> tuple[Obligation, ...]:
    """Build all obligations for `invariant` and the properties. Raises UnprovableError."""
    return tuple(_iter_obligations(setting, invariant))


def _iter_obligations(setting: Setting, invariant: Invariant) -> Iterator[Obligation]:
    _reject_reserved_names(setting)
    start, fails = initial_view(setting)
    initial_goals = (
        Goal(FAILURE, STANDARD_TEXTS[FAILURE], logic.negation(fails)),
        *_make_goals(invariant.claims, start),
    )
    before = base_view(setting)
    title = "the initial state satisfies the invariant"
    yield Obligation(
        name="initial",
        title=title,
        hypotheses=_make_goals(list_constant_claims(setting), before),
        unit=None,
        goals=initial_goals,
        functions=_declare_founders(setting),
    )
    encoded = [_EncodedClaim(setting, claim) for claim in invariant.claims]
    hypotheses = tuple(claim.hypothesis for claim in encoded)
    steps = encode_steps(setting, before)
    for number, unit in enumerate(steps, start=1):
        no_failure = Goal(FAILURE, STANDARD_TEXTS[FAILURE], logic.negation(unit.fails))
        affected = [goal for claim in encoded if (goal := claim.encode_after(unit)) is not None]
        goals = (*((no_failure,) if no_failure.formula is not logic.TRUE else ()), *affected)
        title = f"the invariant is preserved by: {unit.name}"
        if goals:
            yield Obligation(f"step-{number:02}", title, hypotheses, unit, goals, number=number)
    for claim in list_state_goals(setting):
        if any(claim.name == clause.name for clause in invariant.clauses):
            continue
        functions = _declare_minority(setting) if claim.name == MINORITY_CANNOT_ELECT else ()
        goal = Goal(claim.name, claim.text, claim.holds(before))
        yield Obligation(
            f"{IMPLIED_PREFIX}{claim.name}", f"the invariant implies {claim.name}", hypotheses, None, (goal,), functions
        )
    for step_claim in list_step_goals(setting):
        for number, unit in enumerate(steps, start=1):
            if not step_claim.reads & set(unit.changes):
                continue
            after = unit.after_named(setting)
            same = encode_unchanged(setting, step_claim.reads & set(unit.changes), before, after)
            formula = logic.disjunction((step_claim.holds(before, after), same))
            title = f"{step_claim.name} holds for: {unit.name}"
            goal = Goal(step_claim.name, step_claim.text, formula)
            yield Obligation(
                f"step-property-{step_claim.name}-{number:02}", title, hypotheses, unit, (goal,), number=number
            )


def _reject_reserved_names(setting: Setting) -> None:
    """Raise UnprovableError if a property has a reserved name, because goals are identified by name."""
    history = make_history_claim(setting)
    others = [
        *list_well_formedness_claims(setting),
        *list_standard_claims(setting),
        *([history] if history is not None else []),
    ]
    taken = {FAILURE, QUORUMS_INTERSECT, *(claim.name for claim in others)}
    for declared_property in setting.protocol.properties:
        if declared_property.name in taken:
            raise UnprovableError(
                f"a property named `{declared_property.name}`, because proofs reserve that name", declared_property.span
            )


def _mentions_post_state(formula: logic.Term) -> bool:
    """Return whether a formula mentions a symbol that the step changes. If not, it is already a hypothesis."""
    return any(part.operator == "apply" and part.name.startswith(POST_STATE_PREFIX) for part in logic.subterms(formula))


def _declare_founders(setting: Setting) -> tuple[tuple[str, tuple[str, ...], str], ...]:
    kinds = dict.fromkeys(kind_of(variable.type) for variable in find_founder_variables(setting.protocol))
    return tuple((founders_name(kind), (process_sort(kind),), logic.BOOL) for kind in kinds)


def _declare_minority(setting: Setting) -> tuple[tuple[str, tuple[str, ...], str], ...]:
    leader = setting.protocol.leader
    assert leader is not None
    assert leader.elected_by is not None
    voters_type = leader.elected_by.type
    assert isinstance(voters_type, SetType)
    return ((f"minority/{voters_type.of.kind}", (process_sort(voters_type.of.kind),), logic.BOOL),)


# Text ----------------------------------------------------------------------------------------------------------------

type Uses = Mapping[str, tuple[str, ...]]
"""The names of the hypotheses that are sufficient for each goal."""

BEFORE = "invariant-before/"
"""The name prefix of a hypothesis in an SMT-LIB script."""


def render_obligation(
    setting: Setting,
    obligation: Obligation,
    uses: Uses,
    cache: dict[object, str] | None = None,
    only: Collection[str] | None = None,
    cores: bool = False,
) -> str:
    """Render an obligation as a self-contained SMT-LIB 2 script, with one query per goal, in order.

    A goal is proved if its query is `unsat`.

    Args:
        setting: The setting of the obligation.
        obligation: The obligation to render.
        uses: The hypotheses to assert for each goal. A goal without an entry gets all of them.
        cache: Holds the text of the declarations and formulas that the obligations of one setting share.
        only: If given, the names of the goals to include.
        cores: Whether to request an unsat core after each query.
    """
    cache = {} if cache is None else cache
    goals = [goal for goal in obligation.goals if only is None or goal.name in only]
    printer = Printer(setting, cache)
    option = "(set-option :produce-unsat-cores true)\n" if cores else ""
    queries = [_build_ground_query(setting, obligation, goal, uses.get(goal.name) or ()) for goal in goals]
    instances = [assertion for query in queries if query is not None for assertion in query.assertions]
    declarations = render_declarations(setting, obligation, cache, instances)
    parts = [f"; {obligation.title}\n{option}(set-logic ALL)\n", declarations]
    for name, arguments, result in obligation.functions:
        parts.append(render_function_declaration(setting, name, arguments, result))
    if obligation.unit is not None:
        parts.append(render_step(setting, printer, obligation.unit))
    sections = [
        _render_goal_query(printer, obligation, goal, uses.get(goal.name), query, cores)
        for goal, query in zip(goals, queries, strict=True)
    ]
    needed = {name for _, names in sections for name in names}
    if needed:
        parts.append("\n; the invariant in the pre-state: the clauses that are needed here\n")
    parts += [
        _define_hypothesis(printer, hypothesis) for hypothesis in obligation.hypotheses if hypothesis.name in needed
    ]
    return "".join((*parts, *(text for text, _ in sections)))


def _define_hypothesis(printer: Printer, hypothesis: Goal) -> str:
    definition = printer.render_definition(BEFORE + hypothesis.name, (), logic.BOOL, hypothesis.formula)
    return f"\n{format_comment(f'{hypothesis.name}: {hypothesis.text}')}{definition}\n"


def _build_ground_query(
    setting: Setting, obligation: Obligation, goal: Goal, uses: tuple[str, ...]
) -> GroundQuery | None:
    selected = [hypothesis.formula for hypothesis in obligation.hypotheses if hypothesis.name in uses]
    return apply_hint(setting, uses, obligation.unit, goal.formula, selected)


def _render_goal_query(
    printer: Printer,
    obligation: Obligation,
    goal: Goal,
    uses: tuple[str, ...] | None,
    query: GroundQuery | None,
    cores: bool,
) -> tuple[str, list[str]]:
    """Return the query for one goal, and the names of the hypotheses that must be defined for it."""
    setting, negated = printer.setting, negate_goals((goal,))
    lines = [f"\n{format_comment(f'goal: {goal.name}: {goal.text}')}{BEGIN}\n"]
    formulas = {hypothesis.name: hypothesis.formula for hypothesis in obligation.hypotheses}
    if query is not None:
        selected = (name for name in formulas if name in (uses or ()))
        lines.append(format_comment(f"instances of {', '.join(('the negated goal', *selected))}"))
        lines += (f"(declare-const {term.name} {format_sort(setting, term.sort)})\n" for term in query.list_constants())
        return "".join((*lines, *map(printer.render_assertion, query.assertions), "(check-sat)\n(pop 1)\n")), []
    further, instances = apply_instance_hints(setting, uses or (), formulas, goal.formula, negated.constants)
    constants = (*negated.constants, *further)
    lines += [f"(declare-const {term.name} {format_sort(setting, term.sort)})\n" for term in constants]
    lines += map(printer.render_assertion, instances)
    names = []
    suffixes = AT_TOKEN_SUFFIX, EVERYWHERE_SUFFIX, AT_GOAL_SUFFIX
    used_hypotheses = {name.removesuffix(end) for name in uses or () for end in suffixes}
    for hypothesis in obligation.hypotheses:
        if uses is not None and hypothesis.name not in used_hypotheses:
            continue
        instantiations = _choose_instantiations(setting, obligation, hypothesis, negated.constants)
        if uses is not None and hypothesis.name + EVERYWHERE_SUFFIX in uses:
            instantiations = iter([(hypothesis.name + EVERYWHERE_SUFFIX, None)])
        elif uses is not None and hypothesis.name + AT_GOAL_SUFFIX in uses:
            instantiations = iter([(hypothesis.name + AT_GOAL_SUFFIX, _match_constants(hypothesis, negated.constants))])
        for name, terms in instantiations:
            if uses is not None and name not in uses:
                continue
            formula = hypothesis.formula if terms is None else _instantiate(hypothesis.formula, tuple(terms))
            if terms is None:
                names.append(hypothesis.name)
                defined = logic.apply(BEFORE + hypothesis.name, logic.BOOL)
                lines.append(printer.render_assertion(defined, CORE_NAME_PREFIX + name if cores else ""))
            elif formula is not logic.TRUE:
                lines.append(f"; {hypothesis.name}, instantiated for the processes and numbers of this goal\n")
                lines.append(printer.render_assertion(formula, CORE_NAME_PREFIX + name if cores else ""))
    lines.append(printer.render_assertion(negated.formula) + "(check-sat)\n")
    lines.append("(get-unsat-core)\n(pop 1)\n" if cores else "(pop 1)\n")
    return "".join(lines), names


CORE_NAME_PREFIX = "use-of/"
"""The name prefix of a hypothesis in an unsat core."""
AT_TOKEN_SUFFIX = "/at-token"
"""The name suffix of a hypothesis that is instantiated at the leaders' literal fencing token."""
EVERYWHERE_SUFFIX = "/everywhere"
"""The name suffix of a hypothesis that keeps its quantifiers, where its plain name would mean a few instances."""
AT_GOAL_SUFFIX = "/at-goal"
"""The name suffix of a hypothesis that is instantiated only at the Skolem constants of the goal."""


@immutable
class NegatedGoals:
    """The negation of some goals, with Skolem constants for their outer universal quantifiers."""

    constants: tuple[logic.Term, ...]
    formula: logic.Term


@lru_cache(maxsize=CACHED_FORMULAS)
def negate_goals(goals: tuple[Goal, ...]) -> NegatedGoals:
    """Negate the conjunction of `goals`, Skolemizing each goal's outer universal quantifier."""
    constants: list[logic.Term] = []
    parts = []
    for goal in goals:
        formula = goal.formula
        if formula.operator == "forall":
            *bound, body = formula.arguments
            skolems = [logic.apply(f"some/{len(constants) + i + 1}", variable.sort) for i, variable in enumerate(bound)]
            constants += skolems
            formula = logic.substitute(body, dict(zip(bound, skolems, strict=True)))
        parts.append(logic.negation(formula))
    return NegatedGoals(tuple(constants), logic.disjunction(parts))


def render_combined_query(setting: Setting, obligation: Obligation, cache: dict[object, str] | None = None) -> str:
    """Render all hypotheses and the negated goals. A model of the result is a counterexample to induction."""
    negated = negate_goals(obligation.goals)
    printer = Printer(setting, cache)
    parts = [f"; {obligation.title}\n(set-logic ALL)\n", render_declarations(setting, obligation, {})]
    parts += [f"(declare-const {term.name} {format_sort(setting, term.sort)})\n" for term in negated.constants]
    parts += [render_function_declaration(setting, *function) for function in obligation.functions]
    if obligation.unit is not None:
        parts.append(render_step(setting, printer, obligation.unit))
    parts += [printer.render_assertion(hypothesis.formula) for hypothesis in obligation.hypotheses]
    return "".join((*parts, printer.render_assertion(negated.formula)))


MAX_INSTANCE_TERMS = 100_000
"""A hypothesis keeps its quantifiers if its instances would have more terms than this, as with two messages."""
type Choices = list[tuple[logic.Term, ...]]
"""Tuples of terms to substitute for the variables of a universal formula."""


def _match_constants(hypothesis: Goal, constants: tuple[logic.Term, ...]) -> Choices | None:
    """Return the instances of a hypothesis at `constants`. There is only one if they fit its variables in order."""
    if hypothesis.formula.operator != "forall":
        return None
    sorts = [term.sort for term in hypothesis.formula.arguments[:-1]]
    if sorts == [term.sort for term in constants]:
        return [constants]
    return list(product(*([term for term in constants if term.sort == sort] for sort in sorts)))


def _choose_instantiations(
    setting: Setting, obligation: Obligation, hypothesis: Goal, constants: tuple[logic.Term, ...]
) -> Iterator[tuple[str, Choices | None]]:
    """Yield the forms in which a hypothesis is asserted, each as a name and its instances (None for the whole).

    A hypothesis that asserts a quorum for all processes or numbers creates a cycle between the sorts of processes and
    quorums, so instantiation would not terminate. It is instantiated only at the processes and numbers of the step and
    the goal, which keeps the query in a decidable fragment. Weakening a hypothesis is sound.

    If the fencing token is a literal, no other term mentions that number, so the hypothesis is also instantiated there,
    under a separate name. A goal that needs few hypotheses can request the whole one with `EVERYWHERE_SUFFIX`.
    """
    if not setting.any_number or not has_quorum_alternation(hypothesis.formula):
        yield hypothesis.name, None
        return
    bound = hypothesis.formula.arguments[:-1]
    terms = [*constants, *(obligation.unit.constants if obligation.unit is not None else ())]
    ranges: dict[str, list[logic.Term]] = {}
    for term in terms:
        ranges.setdefault(term.sort, []).append(term)
    numbers = ranges.setdefault(logic.NUMBER, [])
    for symbol in setting.symbols.values():
        if symbol.result == logic.NUMBER and len(symbol.arguments) == 1:
            numbers += [
                logic.apply(symbol.name, logic.NUMBER, process) for process in ranges.get(symbol.arguments[0], [])
            ]
    if prod(len(ranges.get(v.sort, [])) for v in bound) * _summarize(hypothesis.formula).size > MAX_INSTANCE_TERMS:
        yield hypothesis.name, None
        return
    yield hypothesis.name, list(product(*(ranges.get(v.sort, []) for v in bound)))
    token = _literal_token(setting)
    if token is not None:
        ranges[logic.NUMBER] = [*numbers, token]
        choices = product(*(ranges.get(v.sort, []) for v in bound))
        yield hypothesis.name + AT_TOKEN_SUFFIX, [chosen for chosen in choices if token in chosen]


@lru_cache(maxsize=CACHED_FORMULAS)
def _instantiate(formula: logic.Term, choices: tuple[tuple[logic.Term, ...], ...]) -> logic.Term:
    """Return the conjunction of the instances of a universal formula."""
    *bound, body = formula.arguments
    return logic.conjunction(logic.substitute(body, dict(zip(bound, chosen, strict=True))) for chosen in choices)


def _literal_token(setting: Setting) -> logic.Term | None:
    """Return the fencing token if the spec gives it as a literal."""
    leader = setting.protocol.leader
    if leader is None or not isinstance(leader.token, Constant):
        return None
    value = leader.token.value
    return literal(value) if isinstance(value, int) else None


class _Summary(NamedTuple):
    size: int
    kinds_with_ballots: tuple[str, ...]
    kinds_with_majorities: tuple[str, ...]
    number_symbols: tuple[str, ...]


@lru_cache(maxsize=CACHED_FORMULAS)
def _summarize(formula: logic.Term) -> _Summary:
    parts = list(logic.subterms(formula))
    return _Summary(
        len(parts),
        kinds_with_ballots(parts),
        list_kinds_with_majorities(parts),
        list_number_symbols(parts),
    )


@lru_cache(maxsize=CACHED_FORMULAS)
def _find_literals(formula: logic.Term) -> Literals:
    return collect_literals(iter_printed_terms(logic.subterms(formula)))


def render_declarations(
    setting: Setting, obligation: Obligation, cache: dict[object, str], instances: Collection[logic.Term] = ()
) -> str:
    """Declare what an obligation uses. Its `instances` can have further literals, such as 4 for `x + 1` at 3."""
    terms = [goal.formula for goal in (*obligation.hypotheses, *obligation.goals)]
    unit = obligation.unit
    if unit is not None:
        terms += [unit.enabled, unit.fails, *(changed.body for changed in unit.changes.values())]
    summaries = [_summarize(term) for term in terms]
    literals = merge_literals(map(_find_literals, (*terms, *instances) if setting.any_number else ()))
    kinds = tuple(sorted({kind for summary in summaries for kind in summary.kinds_with_ballots}))
    electorates = tuple(sorted({kind for summary in summaries for kind in summary.kinds_with_majorities}))
    numbers = tuple(sorted({name for summary in summaries for name in summary.number_symbols}))
    key = ("declarations", literals, kinds, electorates, numbers)
    if key not in cache:
        cache[key] = render_preamble(setting, literals, kinds, electorates) + render_number_symbols(numbers)
    return cache[key]


def render_function_declaration(setting: Setting, name: str, arguments: tuple[str, ...], result: str) -> str:
    sorts: list[Text] = [format_sort(setting, sort) for sort in arguments]
    return format_sexpr(["declare-fun", name, sorts, format_sort(setting, result)]) + "\n"


def render_step(setting: Setting, printer: Printer, unit: Unit) -> str:
    """Render a step: its parameters, its guard and the definitions of the post-state."""
    lines = [f"\n; the step: {unit.name}"]
    lines += [f"(declare-const {c.name} {format_sort(setting, c.sort)})" for c in unit.constants]
    lines += [render_function_declaration(setting, *function).rstrip() for function in unit.functions]
    lines.append(printer.render_assertion(unit.enabled).rstrip())
    for name, changed in unit.changes.items():
        sort = setting.symbols[name].result
        lines.append(printer.render_definition(POST_STATE_PREFIX + name, changed.parameters, sort, changed.body))
    return "\n".join(lines) + "\n"
