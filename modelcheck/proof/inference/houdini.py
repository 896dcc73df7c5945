"""Find the largest inductive subset of the candidates with Houdini (Flanagan and Leino, FME 2001).

Houdini assumes all clauses, looks for a step from a state that satisfies them to one that violates some, and drops the
violated clauses, until no such step exists. The encoding is propositional (`modelcheck.proof.encode.propositional`), so
one incremental SAT solver holds all steps and a set of clauses is a set of assumptions.

The result is not trusted: the proof obligations are rebuilt from its text and proved separately.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any

from oneleader.modelcheck.proof.encode.claims import MINORITY_CANNOT_ELECT, Claim, encode_unchanged
from oneleader.modelcheck.proof.encode.claims import list_constant_claims as given_claims
from oneleader.modelcheck.proof.encode.clocks import clock_symbols
from oneleader.modelcheck.proof.encode.initial import initial_view
from oneleader.modelcheck.proof.encode.instantiation import Numbers, collect_ground_numbers
from oneleader.modelcheck.proof.encode.logic import (
    NUMBER,
    NUMERIC,
    POSITION,
    TRUE,
    Term,
    apply,
    disjunction,
    substitute,
)
from oneleader.modelcheck.proof.encode.obligations import list_state_goals, list_step_goals
from oneleader.modelcheck.proof.encode.propositional import TRUE_LITERAL, CnfBuilder
from oneleader.modelcheck.proof.encode.setting import Setting, View, base_view
from oneleader.modelcheck.proof.encode.steps import encode_steps
from oneleader.modelcheck.proof.encode.units import Unit
from oneleader.modelcheck.proof.inference.candidate_clauses import (
    AtomTable,
    LiteralEncoder,
    PostState,
    Violations,
    hypotheses,
    shared_constant,
)
from oneleader.modelcheck.proof.inference.candidates import Candidate
from oneleader.modelcheck.proof.inference.deadline import NO_DEADLINE, Deadline
from oneleader.modelcheck.proof.solvers import create_sat_solver, is_satisfiable
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Apply

STATE_GOAL = -1
"""Used in place of a case index for a goal about states, not about a step."""


@dataclass
class HoudiniSearch:
    """The steps and candidates of one setting, loaded into a SAT solver.

    Attributes:
        selectors: For each candidate, the literal that enables it as a hypothesis.
        cases: The initialization, and each step for each choice of acting processes.
        goals: For each property, the index of each relevant case and the literal that is true if it is violated.
        hard: The candidates that assert that a message or a quorum exists.
    """

    setting: Setting
    candidates: tuple[Candidate | Claim, ...]
    clauses: CnfBuilder
    selectors: list[int]
    cases: list[Case]
    goals: dict[str, list[tuple[int, int]]]
    hard: set[int]
    solver: Any
    making: LiteralEncoder
    violations: Violations
    table: AtomTable
    given: int
    """The number of SAT clauses already passed to the solver."""
    queries: int = 0
    alive: set[int] = field(default_factory=set)
    until: Deadline = NO_DEADLINE


@dataclass
class Case:
    """A step, with the literals for each candidate whose disjunction means that the step violates it."""

    unit: Unit | None
    active: int
    broken: dict[int, list[int]]
    fails: int
    after: PostState


def build_houdini_search(
    setting: Setting,
    assumed: tuple[Claim, ...],
    candidates: tuple[Candidate | Claim, ...],
    any_quorums: bool = False,
    until: Deadline = NO_DEADLINE,
) -> HoudiniSearch:
    """Encode the steps, properties and candidates of a setting in a new SAT solver.

    Args:
        setting: The protocol at a fixed size.
        assumed: Claims that hold in every pre-state.
        candidates: The clauses that may form the invariant.
        any_quorums: Assume nothing about quorums except that they intersect.
        until: The deadline of the search.

    Raises:
        UnprovableError: The setting has no propositional encoding.
        MissingSolverError: No SAT solver is installed.
        DeadlineExceededError: The deadline has passed.
    """
    before = base_view(setting)
    start, fails = initial_view(setting, "first/")
    steps: list[tuple[Unit | None, View, Term, Term]] = [(None, start, TRUE, fails)]
    for unit in encode_steps(setting, before):
        for chosen in _iter_actor_assignments(setting, unit):
            fixed = _bind_processes(unit, chosen)
            steps.append((fixed, fixed.after(before), fixed.enabled, fixed.fails))
    table = AtomTable(setting, before)
    most = _count_shared_constants(candidates, table)
    encoder = LiteralEncoder(setting, _collect_ground_numbers(setting, steps, most), any_quorums)
    clauses = encoder.clauses
    violations = Violations(encoder, candidates, table, before)
    cases = []
    goals: dict[str, list[tuple[int, int]]] = {claim.name: [] for claim in list_step_goals(setting)}
    goals[FAILURE] = []
    for at, (unit_or_none, after, enabled, failing) in enumerate(steps):
        until.check()
        active = clauses.fresh()
        for clause in clauses.clauses_of(encoder.hypothesis(enabled)):
            clauses.add(-active, *clause)
        failure = clauses.literal(encoder.eliminate_quantifiers(failing, True))
        if failure != -TRUE_LITERAL:
            goals[FAILURE].append((at, failure))
        then = violations.initial_state(after) if unit_or_none is None else violations.after(unit_or_none.changes)
        cases.append(Case(unit_or_none, active, violations.broken(then), failure, then))
        if unit_or_none is not None:
            for name, literal in _iter_step_violations(encoder, unit_or_none, before, after):
                goals[name].append((at, literal))
    for claim in list_state_goals(setting):
        if claim.name != MINORITY_CANNOT_ELECT:  # It follows from `leader_holds_quorum` and is proved later.
            goals[claim.name] = [(STATE_GOAL, encoder.encode_violation(claim.holds(before)))]
    for claim in assumed:
        clauses.require(encoder.hypothesis(claim.holds(before)))
    for claim in given_claims(setting):  # These also hold in the initial state.
        clauses.require(encoder.hypothesis(claim.holds(start)))
    selectors = []
    for candidate in candidates:
        until.check()
        selector = clauses.fresh()
        selectors.append(selector)
        for clause in hypotheses(encoder, candidate, violations.then, table):
            clauses.add(-selector, *clause)
    clauses.close()
    solver = create_sat_solver(clauses.clauses)
    hard = {owner for owner, entry in enumerate(candidates) if _is_hard(entry)}
    everything = set(range(len(candidates)))
    given = len(clauses.clauses)
    return HoudiniSearch(
        setting,
        candidates,
        clauses,
        selectors,
        cases,
        goals,
        hard,
        solver,
        encoder,
        violations,
        table,
        given,
        0,
        everything,
        until,
    )


def add_candidates(search: HoudiniSearch, more: Iterable[Candidate]) -> range:
    """Add candidates over atoms that the search already has, and return their indices. They are not yet alive."""
    first_index = len(search.selectors)
    clauses = search.clauses
    for candidate in more:
        owner = len(search.selectors)
        search.candidates = (*search.candidates, candidate)
        if _is_hard(candidate):
            search.hard.add(owner)
        instances = search.violations.place(owner, candidate)
        for case in search.cases:
            case.broken |= search.violations.encode_instance_violations(case.after, instances)
        search.selectors.append(clauses.fresh())
        for clause in hypotheses(search.making, candidate, search.violations.then, search.table):
            clauses.add(-search.selectors[-1], *clause)
    for added in clauses.clauses[search.given :]:
        search.solver.add_clause(list(added))
    search.given = len(clauses.clauses)
    return range(first_index, len(search.selectors))


def _is_hard(one: Candidate | Claim) -> bool:
    """Return whether a clause asserts that a quorum or message exists, which is hardest to prove for any size."""
    if isinstance(one, Candidate):
        return any(sign and atom.carried is not None for atom, sign in one.parts)
    parts = walk_nodes(one.expression) if one.expression is not None else ()
    return any(isinstance(part, Apply) and part.definition.startswith("quorum") for part in parts)


def _iter_step_violations(making: LiteralEncoder, unit: Unit, before: View, after: View) -> Iterator[tuple[str, int]]:
    """Yield the name and violation literal of each step property that the step can affect."""
    setting = making.setting
    for claim in list_step_goals(setting):
        read = claim.reads & set(unit.changes)
        if read:
            held = disjunction((claim.holds(before, after), encode_unchanged(setting, read, before, after)))
            yield claim.name, making.encode_violation(held)


MIN_SHARED_CONSTANTS = 3
"""The minimum number of shared constants for the numbers, and for the positions, in a violated clause."""


def _count_shared_constants(candidates: tuple[Candidate | Claim, ...], table: AtomTable) -> dict[str, int]:
    """Return the maximum count of numbers and of positions that a violated clause needs as witnesses."""
    taken = [table.witness_offsets(candidate)[-1] for candidate in candidates if isinstance(candidate, Candidate)]
    return {sort: max((counts[place] for counts in taken), default=0) for place, sort in enumerate((NUMBER, POSITION))}


def _collect_ground_numbers(
    setting: Setting, steps: list[tuple[Unit | None, View, Term, Term]], most: Mapping[str, int]
) -> Numbers:
    """Return the ground numbers and positions with which hypotheses are instantiated."""
    terms: list[Term] = []
    for unit, _, enabled, fails in steps:
        terms += [enabled, fails]
        if unit is not None:
            terms += [changed.body for changed in unit.changes.values()]
    clocks = clock_symbols(setting)  # No message carries a clock value.
    ground = {
        sort: {number: None for number in numbers if number.name not in clocks}
        for sort, numbers in collect_ground_numbers(terms).items()
    }
    ground[POSITION] = {position: None for position in ground[POSITION] if position.operator == "apply"}
    for symbol in setting.symbols.values():
        if symbol.result not in NUMERIC or symbol.name in clocks:
            continue
        ranges = [setting.processes.get(sort.removeprefix("process/"), ()) for sort in symbol.arguments]
        for arguments in product(*ranges):
            ground[symbol.result][apply(symbol.name, symbol.result, *arguments)] = None
    for sort in (NUMBER, POSITION) if setting.has_positions else (NUMBER,):
        ground[sort] |= {shared_constant(sort, index): None for index in range(max(most[sort], MIN_SHARED_CONSTANTS))}
    return {sort: tuple(numbers) for sort, numbers in ground.items()}


# Choices of processes ------------------------------------------------------------------------------------------------


def _iter_actor_assignments(setting: Setting, unit: Unit) -> Iterator[dict[Term, Term]]:
    """Yield the assignments of a step's processes (actor, sender and arguments), up to symmetry."""
    whose = [c for c in unit.constants if c.sort.startswith("process/")]
    ranges = [setting.processes[c.sort.removeprefix("process/")] for c in whose]
    for chosen in product(*ranges):
        if _is_canonical_choice(setting, chosen):
            yield dict(zip(whose, chosen, strict=True))


def _is_canonical_choice(setting: Setting, chosen: tuple[Term, ...]) -> bool:
    """Return whether a choice is the representative of its symmetry class, which uses the first processes in order."""
    seen: dict[str, list[Term]] = {}
    for process in chosen:
        kind = process.sort.removeprefix("process/")
        if setting.kinds[kind].ordered:
            continue
        known = seen.setdefault(kind, [])
        if process not in known:
            if setting.processes[kind].index(process) != len(known):
                return False
            known.append(process)
    return True


def _bind_processes(unit: Unit, chosen: Mapping[Term, Term]) -> Unit:
    """Substitute the chosen processes into a step."""
    changes = {name: replace(changed, body=substitute(changed.body, chosen)) for name, changed in unit.changes.items()}
    enabled, fails = substitute(unit.enabled, chosen), substitute(unit.fails, chosen)
    return replace(unit, enabled=enabled, fails=fails, changes=changes)


# The search ----------------------------------------------------------------------------------------------------------


def run_houdini(search: HoudiniSearch) -> set[int]:
    """Run Houdini on `search.alive` and return the indices of the largest inductive subset."""
    stable_cases = 0
    position = 0
    while stable_cases < len(search.cases) and search.alive:
        case = search.cases[position % len(search.cases)]
        position += 1
        stable_cases = stable_cases + 1 if not _drop_violated(search, case) else 0
    return search.alive


def find_common_inductive_subset(searches: tuple[HoudiniSearch, ...], among: set[int]) -> set[int]:
    """Return the largest subset of `among` that is inductive in every search."""
    left = set(among)
    while True:
        before = set(left)
        for search in searches:
            search.alive = set(left)
            left = set(run_houdini(search))
        if left == before:
            return left


def _drop_violated(search: HoudiniSearch, case: Case) -> bool:
    """Drop the clauses that one step violates, and return whether there were any."""
    changed = False
    while True:
        search.until.check()
        watched = [owner for owner in search.alive if owner in case.broken]
        if not watched:
            return changed
        selector = search.clauses.fresh()
        search.solver.add_clause([-selector, *(literal for owner in watched for literal in case.broken[owner])])
        search.queries += 1
        assumptions = [selector, case.active, -case.fails, *(search.selectors[owner] for owner in sorted(search.alive))]
        if not is_satisfiable(search.solver, assumptions):
            return changed
        model = search.solver.get_model()
        violated = {owner for owner in watched if any(_is_true(model, literal) for literal in case.broken[owner])}
        assert violated
        search.alive -= violated
        changed = True


def _is_true(model: list[int], literal: int) -> bool:
    index = abs(literal) - 1
    return index < len(model) and model[index] == literal


def find_support(search: HoudiniSearch, owner: int, among: set[int], first: Iterable[int] = ()) -> set[int] | None:
    """Return clauses from `among` that suffice for every step to preserve clause `owner`, or None if none do.

    The clause itself and those in `first` are preferred to the others.
    """
    needed: set[int] = {owner, *first} & among
    for case in search.cases:
        core = _find_case_core(search, case, case.broken.get(owner), among - needed, needed)
        if core is None:
            return None
        needed |= core
    return needed


def _find_case_core(
    search: HoudiniSearch, case: Case, broken: list[int] | None, among: set[int], given: Iterable[int] = ()
) -> set[int] | None:
    """Return clauses that, with the `given` ones, rule out the violations `broken` in a case, or None."""
    return set() if not broken else _find_minimal_core(search, broken, [case.active, -case.fails], among, given)


def _find_minimal_core(
    search: HoudiniSearch, broken: list[int], where: list[int], among: set[int], given: Iterable[int]
) -> set[int] | None:
    selector = search.clauses.fresh()
    search.solver.add_clause([-selector, *broken])
    base = [selector, *where, *(search.selectors[index] for index in sorted(given))]
    # Use hard clauses only if the others do not suffice.
    for chosen in (among - search.hard, among) if among & search.hard else (among,):
        search.queries += 1
        by_selector = {search.selectors[index]: index for index in sorted(chosen)}
        if not is_satisfiable(search.solver, [*base, *by_selector]):
            break
    else:
        return None
    core = {by_selector[literal] for literal in search.solver.get_core() or () if literal in by_selector}
    for index in sorted(core, reverse=True):
        search.queries += 1
        rest = core - {index}
        if not is_satisfiable(search.solver, [*base, *(search.selectors[other] for other in sorted(rest))]):
            core = rest
    return core


def find_goal_support(search: HoudiniSearch, goal: str, among: set[int]) -> set[int] | None:
    """Return clauses from `among` that imply a property in every relevant case, or None if they do not."""
    needed: set[int] = set()
    for at, literal in search.goals[goal]:
        case = search.cases[at] if at != STATE_GOAL else None
        fails = [] if case is None or goal == FAILURE else [-case.fails]
        core = _find_minimal_core(
            search, [literal], [case.active, *fails] if case is not None else [], among - needed, needed
        )
        if core is None:
            return None
        needed |= core
    return needed
