"""Infer an inductive invariant from sampled states, with Houdini and unsat cores.

Sampled states of small instances refute candidates. Houdini keeps those that are inductive at the first sizes. Unsat
cores select the clauses that the properties need, and these are checked at the other sizes. If they fail at one, that
size is added to Houdini and the search continues.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from oneleader.modelcheck.checkpoint.result_cache import compute_cached, digest_key, is_keeping
from oneleader.modelcheck.proof import parallel
from oneleader.modelcheck.proof.encode.claims import (
    Claim,
    claim_from_expression,
    list_declared_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.encode.obligations import list_state_properties
from oneleader.modelcheck.proof.encode.setting import Setting, UnprovableError
from oneleader.modelcheck.proof.inference.atom import Literal, make_sample
from oneleader.modelcheck.proof.inference.backward_search import BackwardSearch
from oneleader.modelcheck.proof.inference.candidates import (
    Candidate,
    Shape,
    build_shapes,
    compute_truth_rows,
    enumerate_candidates,
    weaken_clauses,
)
from oneleader.modelcheck.proof.inference.deadline import NO_DEADLINE, Deadline, DeadlineExceededError, deadline_after
from oneleader.modelcheck.proof.inference.diagnose import InductionDiagnosis, diagnose_induction_failure
from oneleader.modelcheck.proof.inference.houdini import (
    HoudiniSearch,
    build_houdini_search,
    find_common_inductive_subset,
    find_goal_support,
    find_support,
    run_houdini,
)
from oneleader.modelcheck.proof.inference.message_atoms import list_messages_with_many_patterns
from oneleader.modelcheck.proof.inference.pool import Pool
from oneleader.modelcheck.proof.inference.quorum_lemmas import build_quorum_lemmas
from oneleader.modelcheck.proof.inference.sampled_states import sample_initial_models, sample_reachable_states
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import (
    IN_EVERY_STATE,
    Expression,
    MessageQuantification,
    Protocol,
)

SIZES = (3, 4, 5)
"""The sizes at which clauses are checked, in order.

Quorums of 3 processes are so small that many clauses hold only there, and some hold for 3 and 4 but not for 5.
"""
QUORUM_LEMMA_PREFIX = "backed_"
"""The name prefix of quorum lemmas."""
SMALLEST_SIZE = 1
"""The invariant must also hold for a single process, for which clauses about two processes are vacuous."""
ALL_SIZES = (SMALLEST_SIZE, 2, *SIZES)
SAMPLE_STRIDE = 3
"""At larger sizes, shapes with over two processes use only every Nth sample, because each has many assignments."""
MAX_HOUDINI_CANDIDATES = 1500
"""With more candidates than this, the backward search selects those that the properties need."""
SHORT_CANDIDATE_COUNT = 800
"""The number of shortest candidates that Houdini checks before the backward search."""
MAX_ATOMS_BY_LITERALS = {3: 128, 4: 84}
"""The most atoms of a shape over one or two processes, by the length of its clauses. Enumeration is too slow beyond."""
SAMPLES_BY_SIZE = {1: 60, 2: 100, 3: 400, 4: 250, 5: 120}
MINIMIZATION_SECONDS = 60.0
"""The time limit for minimizing an invariant. Redundant clauses only slow the proof and burden the reader."""
MAX_WEAKENED_CLAUSES = 400
"""The maximum number of weakened clauses to derive from non-inductive ones if the others do not suffice."""
QUORUM_LEMMA_SAMPLES = 80
"""The number of states per size that are used to refute quorum lemmas."""


@dataclass(frozen=True)
class InferenceResult:
    """An inductive invariant, and the properties that it does not imply."""

    clauses: tuple[Candidate | Claim, ...]
    unproved: tuple[str, ...]
    inductive: tuple[Candidate | Claim, ...] = ()
    """All clauses that are known to be inductive at the checked sizes."""
    lacking: InductionDiagnosis | None = None


ProgressCallback = Callable[[str], None]


def infer(
    settings: dict[int, Setting],
    singletons: frozenset[str],
    effort: int,
    notify: ProgressCallback,
    anywhere: bool = False,
    enough: Callable[[InferenceResult], bool] = lambda _: False,
    until: Deadline = NO_DEADLINE,
    report_limit: ProgressCallback = lambda _: None,
) -> InferenceResult:
    """Infer an inductive invariant that implies as many properties as possible.

    Args:
        settings: The protocol's setting for each size.
        singletons: The kinds that have exactly one process.
        effort: Higher values try longer clauses and more variables.
        notify: Receives progress messages.
        anywhere: Omit clauses that assert that a message is in flight, so that the invariant holds on any network.
        enough: Returns true to accept an invariant without checking it at the remaining sizes.
        until: The deadline of the search.
        report_limit: Receives a description of each part of the spec that the candidates leave out.

    Returns:
        The invariant and the properties that remain unproved.

    Raises:
        UnprovableError: The spec uses a feature that the search does not support.
        DeadlineExceededError: The deadline has passed.
    """
    # The candidates depend on the assumed network, which may differ from the one in the spec.
    settings = {
        size: replace(item, protocol=replace(item.protocol, network=item.network)) for size, item in settings.items()
    }
    first = settings[SIZES[0]]
    clocks = first.protocol.clocks
    if clocks is not None and clocks.delay is not None:
        raise UnprovableError("a message `delay`", clocks.timing.span)
    shapes = build_shapes(first.protocol, singletons, effort)
    _check_limits(first.protocol, shapes, report_limit)
    tried = _generate_candidates(settings, shapes, effort, notify, until)
    tried = [item for item in tried if not anywhere or not _requires_message(item)]
    sizes = [SIZES[0], SMALLEST_SIZE]
    pool = Pool([item for item in tried if isinstance(item, Candidate)])
    if len(tried) <= MAX_HOUDINI_CANDIDATES:
        result = _find_inductive_subset(settings, tried, sizes, not anywhere, notify, enough, until)
        return result if anywhere or effort or not result.unproved else _add_diagnosis(settings, result, pool, until)
    claims = [item for item in tried if isinstance(item, Claim)]
    while True:
        size_count = len(sizes)
        chosen = _select_relevant_clauses(settings, sizes, claims, pool, notify, until)
        result = _find_inductive_subset(settings, chosen, sizes, False, notify, enough, until)
        if not result.unproved:
            return result
        if len(sizes) == size_count:
            return result if anywhere or effort else _add_diagnosis(settings, result, pool, until)


def _check_limits(protocol: Protocol, shapes: Sequence[Shape], report_limit: ProgressCallback) -> None:
    """Raise UnprovableError if a shape is too large, and report the messages that the shapes cover only in part."""
    for shape in shapes:
        limit = MAX_ATOMS_BY_LITERALS.get(shape.longest)
        if len(shape.processes) < 3 and limit is not None and len(shape.atoms) > limit:
            raise UnprovableError(f"more than {limit} conditions on variables and message fields")
    for shape in shapes:
        for name in list_messages_with_many_patterns(protocol, shape.processes, shape.numbers[:1]):
            report_limit(f"the search for short clauses considers only one field of `{name}` at a time")


def _add_diagnosis(
    settings: dict[int, Setting], result: InferenceResult, tried: Pool, until: Deadline
) -> InferenceResult:
    """Add a diagnosis of the first unproved property to the result, if time allows."""
    given = _list_fixed_claims(settings[SIZES[0]])
    known = [clause for clause in result.inductive if clause not in given][:SHORT_CANDIDATE_COUNT]
    properties = [at for at, claim in enumerate(given) if claim.name in result.unproved]
    try:
        (search,) = _build_searches(settings, SIZES[:1], (*given, *known, *tried.iter_unit_clauses()), until)
        missing = diagnose_induction_failure(search, set(range(len(given) + len(known))), properties, tried)
    except DeadlineExceededError:
        return result
    if missing is None:
        return result
    more = [clause for clause in missing.known if clause not in result.clauses and clause not in given]
    return replace(result, clauses=(*result.clauses, *more), lacking=missing)


def _find_inductive_subset(
    settings: dict[int, Setting],
    tried: list[Candidate | Claim],
    sizes: list[int],
    may_weaken: bool,
    notify: ProgressCallback,
    enough: Callable[[InferenceResult], bool],
    until: Deadline,
) -> InferenceResult:
    """Find the inductive subset of `tried` that the properties need, adding each failing size to `sizes`."""
    candidates = (*_list_fixed_claims(settings[SIZES[0]]), *tried)
    alive = set(range(len(candidates)))
    searches: list[HoudiniSearch] = []

    def run_searches() -> tuple[set[int], set[int], tuple[str, ...]]:
        # A clause that is needed at one size may need further support at another.
        searches.extend(_build_searches(settings, sizes[len(searches) :], candidates, until))
        until.check()
        return _find_needed_at_all_sizes(tuple(searches), alive, notify, until)

    while True:
        cache_key = "what is inductive", settings, sizes, _cache_key(candidates), alive
        needed, left, unproved = compute_cached(cache_key, run_searches, lambda _: not until.is_over)
        if unproved and may_weaken:
            may_weaken = False
            dropped, held = (
                [clause for clause in map(candidates.__getitem__, some) if isinstance(clause, Candidate)]
                for some in (sorted(alive - left), sorted(left))
            )
            if more := weaken_clauses(dropped, held, MAX_WEAKENED_CLAUSES):
                notify(f"{', '.join(unproved)}: not implied; trying {len(more)} weaker clauses")
                candidates = (*candidates, *more)
                alive = set(range(len(candidates)))  # A dropped clause may be inductive with a weaker one.
                searches.clear()
                continue
        alive = left
        chosen = tuple(candidates[index] for index in sorted(needed))
        result = InferenceResult(chosen, unproved, tuple(candidates[index] for index in sorted(left)))
        if unproved or enough(result):
            return result
        failed = _find_failing_size(settings, chosen, notify)
        if failed is None:
            return result
        sizes.append(failed)


def _cache_key(clauses: Sequence[Candidate | Claim]) -> list[object]:
    """Convert clauses to plain data for a cache key. The result is empty if checkpointing is off."""
    return [
        (clause.name, clause.expression)
        if isinstance(clause, Claim)
        else (clause.shape.variables, [(atom.expression, sign) for atom, sign in clause.parts])
        for clause in clauses
        if is_keeping()
    ]


def _select_relevant_clauses(
    settings: dict[int, Setting],
    sizes: list[int],
    claims: list[Claim],
    pool: Pool,
    notify: ProgressCallback,
    until: Deadline,
) -> list[Candidate | Claim]:
    """Select from a large pool the clauses that the properties depend on, with the cached backward search."""
    cache_key = digest_key(("what is wanted", settings, sizes, _cache_key((*claims, *pool.clauses)), pool.closed))
    work = partial(_run_backward_search, settings, sizes, claims, pool, notify, until, cache_key)
    selected, closed = compute_cached(cache_key, lambda: (_detach_claims(work()), pool.closed), among=pool.clauses)
    pool.open[closed] = False
    return list(_instantiate_claims(settings[SIZES[0]], selected))


def _run_backward_search(
    settings: dict[int, Setting],
    sizes: list[int],
    claims: list[Claim],
    pool: Pool,
    notify: ProgressCallback,
    until: Deadline,
    cache_key: str,
) -> list[Candidate | Claim]:
    given = _list_fixed_claims(settings[SIZES[0]])
    short = [at for at in range(min(SHORT_CANDIDATE_COUNT, len(pool.clauses))) if pool.open[at]]
    candidates: tuple[Candidate | Claim, ...] = (*given, *claims, *(pool.clauses[at] for at in short))
    # Give the solvers a unit clause for every atom, so that any candidate can be added later.
    searches = _build_searches(settings, sizes, (*candidates, *pool.iter_unit_clauses()), until)
    free = compute_cached(
        (cache_key, "at once"), lambda: find_common_inductive_subset(searches, set(range(len(candidates))))
    )
    notify(f"{len(free)} of {len(candidates)} short clauses are inductive; {len(pool.clauses)} more candidates remain")
    chain = BackwardSearch(searches, pool, until, free, set(range(len(candidates))) - free)
    chain.placed = dict(zip(range(len(given) + len(claims), len(candidates)), short, strict=True))
    chain.prove_goals([at for at, claim in enumerate(given) if claim.name in searches[0].goals], notify, cache_key)
    selected = find_common_inductive_subset(searches, {*chain.wanted, *chain.free})  # needed if a goal was dropped
    needed = [_find_needed_clauses(search, selected) for search in searches]
    if not any(unproved for _, unproved in needed):
        selected = set().union(*(used for used, _ in needed))
    named = (searches[0].candidates[item] for item in sorted(selected))
    return [item for item in named if not isinstance(item, Claim) or item not in given]


def _build_searches(
    settings: dict[int, Setting],
    sizes: Iterable[int],
    candidates: tuple[Candidate | Claim, ...],
    until: Deadline,
) -> tuple[HoudiniSearch, ...]:
    return tuple(
        build_houdini_search(
            setting,
            list_well_formedness_claims(setting),
            _instantiate_claims(setting, _detach_claims(candidates)),
            any_quorums=size == SIZES[0],
            until=until,
        )
        for size, setting in ((size, settings[size]) for size in sizes)
    )


def _find_failing_size(
    settings: dict[int, Setting], chosen: tuple[Candidate | Claim, ...], notify: ProgressCallback
) -> int | None:
    """Return the first size at which the chosen clauses are not inductive, or None."""

    bare = _detach_claims(chosen)

    def count_inductive(size: int) -> int:
        setting = settings[size]
        return len(
            run_houdini(
                build_houdini_search(setting, list_well_formedness_claims(setting), _instantiate_claims(setting, bare))
            )
        )

    sizes = tuple(size for size in (2, *SIZES[1:]) if size in settings)
    cache_key = "how many are inductive", settings, _cache_key(chosen)
    counts = dict(zip(sizes[::-1], parallel.map_distributed(count_inductive, sizes[::-1], cache_key), strict=True))
    for size in sizes:
        notify(f"{counts[size]} of {len(chosen)} clauses are inductive at size {size}")
    return next((size for size in sizes if counts[size] < len(chosen)), None)


def _generate_candidates(
    settings: dict[int, Setting], shapes: Sequence[Shape], effort: int, notify: ProgressCallback, until: Deadline
) -> list[Candidate | Claim]:
    first = settings[SIZES[0]]
    backings = build_quorum_lemmas(first.protocol)

    def sample_size(size: int) -> tuple[list[list[int]], list[bool]]:
        """Sample one size, and return the rows of each shape and which quorum lemmas hold."""
        models = sample_initial_models(settings[size])
        seen = [
            (model, state)
            for model in models
            for state in sample_reachable_states(model, SAMPLES_BY_SIZE[size] // len(models) + 1)
        ]
        samples = tuple(make_sample(model, state) for model, state in seen)
        counts = {kind: number or 0 for kind, number in settings[size].size.items()}
        after = [(model, state) for model, state in seen if state.led]
        scopes = [
            build_property_scope(model, state) for model, state in after[:: len(after) // QUORUM_LEMMA_SAMPLES + 1]
        ]
        held = [all(bool(evaluate(item, scope)) for scope in scopes) for item in backings]
        few = samples[::SAMPLE_STRIDE] if size > SIZES[0] else samples
        return [compute_truth_rows(s, few if len(s.processes) > 2 else samples, counts) for s in shapes], held

    _ = [shape.renamings for shape in shapes]  # Fill the cache once, before the workers start.
    cache_key = digest_key(
        (settings, [_cache_key([Candidate(item, ((at, True),)) for at in range(len(item.atoms))]) for item in shapes])
    )
    by_size = parallel.map_distributed(
        sample_size, sorted(settings, reverse=True), ("samples", cache_key, effort, backings)
    )
    candidates: list[Candidate | Claim] = [
        claim_from_expression(first, f"{QUORUM_LEMMA_PREFIX}{number}", expression, None)
        for number, expression in enumerate(backings)
        if all(held[number] for _, held in by_size)
    ]
    rows = [sorted(set().union(*(of[index] for of, _ in by_size))) for index in range(len(shapes))]

    def unrefuted(index: int) -> list[tuple[Literal, ...]]:
        until.check()
        return [item.literals for item in enumerate_candidates(shapes[index], rows[index], until)]

    by_shape = parallel.map_distributed(unrefuted, range(len(shapes)), ("candidates", cache_key, effort))
    for shape, seen, more in zip(shapes, rows, by_shape, strict=True):
        if shape.atoms:
            notify(f"{len(more)} candidates over {len(shape.atoms)} atoms hold in all {len(seen)} sampled states")
        candidates += (Candidate(shape, literals) for literals in more)
    return candidates


def _requires_message(clause: Candidate | Claim) -> bool:
    """Return whether losing a message may violate the clause."""
    if isinstance(clause, Claim):
        return any(isinstance(part, MessageQuantification) for part in walk_nodes(clause.expression))
    return any(sign and atom.carried is not None for atom, sign in clause.parts)


def _size(setting: Setting) -> int:
    return max(size or 0 for size in setting.sizes)


def _list_fixed_claims(setting: Setting) -> list[Claim]:
    """Return the claims that are always candidates: the leader history claim, the user's clauses and the properties."""
    history = make_history_claim(setting)
    own = list_declared_claims(setting, IN_EVERY_STATE)
    known = {claim.name for claim in own}
    standard = [
        claim for claim in list_state_properties(setting) if claim.name not in known and "minority" not in claim.name
    ]
    return [*([history] if history is not None else []), *own, *standard]


DetachedClause = Candidate | tuple[str, Expression | None, str | None]


def _detach_claims(clauses: Sequence[Candidate | Claim]) -> tuple[DetachedClause, ...]:
    """Reduce claims, which are tied to one setting and one OS process, to the data from which they are rebuilt."""
    return tuple(
        (clause.name, clause.expression, clause.about) if isinstance(clause, Claim) else clause for clause in clauses
    )


def _instantiate_claims(setting: Setting, clauses: tuple[DetachedClause, ...]) -> tuple[Candidate | Claim, ...]:
    known = {claim.name: claim for claim in _list_fixed_claims(setting)}

    def claim(name: str, expression: Expression | None, about: str | None) -> Claim:
        if name in known:
            return known[name]
        assert expression is not None, "only what is given is said in words alone"
        return claim_from_expression(setting, name, expression, about)

    return tuple(clause if isinstance(clause, Candidate) else claim(*clause) for clause in clauses)


def _find_needed_at_all_sizes(
    searches: tuple[HoudiniSearch, ...], among: set[int], notify: ProgressCallback, until: Deadline
) -> tuple[set[int], set[int], tuple[str, ...]]:
    """Return the needed clauses, all clauses that are inductive in every search, and the unproved properties."""
    alive = find_common_inductive_subset(searches, among)
    needed: set[int] = set()
    unproved: list[str] = []
    for search in searches:
        more, missing = _find_needed_clauses(search, alive)
        needed |= more
        unproved += missing
    count = len(needed)
    needed = _minimize_invariant(searches, needed, tuple(unproved), until)
    sizes = " and ".join(str(_size(search.setting)) for search in searches)
    notify(
        f"{len(alive)} of {len(among)} candidates are inductive at size {sizes}; {count} are used, "
        f"{len(needed)} are needed; {sum(search.queries for search in searches)} queries"
    )
    return needed, alive, tuple(dict.fromkeys(unproved))


def _minimize_invariant(
    searches: tuple[HoudiniSearch, ...], needed: set[int], unproved: tuple[str, ...], until: Deadline
) -> set[int]:
    """Remove redundant clauses, hardest and longest first, until the time limit."""
    until = min(until, deadline_after(MINIMIZATION_SECONDS), key=lambda item: item.at)
    goals = [goal for goal in searches[0].goals if goal not in unproved]
    candidates = searches[0].candidates

    def weight(owner: int) -> tuple[int, int, int]:
        """Rank clauses that assert a message or quorum highest, since they are hardest to prove for any size."""
        item = candidates[owner]
        if isinstance(item, Candidate):
            return int(owner in searches[0].hard), len(item.literals), owner
        size = sum(1 for _ in walk_nodes(item.expression)) if item.expression is not None else 0
        return int(item.name.startswith(QUORUM_LEMMA_PREFIX)), size, owner

    left = set(needed)
    for owner in sorted(needed, key=weight, reverse=True):
        if until.is_over:
            break
        if owner in left:
            try:
                rest = find_common_inductive_subset(searches, left - {owner})
            except DeadlineExceededError:
                break
            if all(_is_proved(search, goal, rest) for search in searches for goal in goals):
                left = rest
    return left


def _is_proved(search: HoudiniSearch, goal: str, among: set[int]) -> bool:
    return (
        any(isinstance(clause := search.candidates[index], Claim) and clause.name == goal for index in among)
        or find_goal_support(search, goal, among) is not None
    )


def _find_needed_clauses(search: HoudiniSearch, alive: set[int]) -> tuple[set[int], tuple[str, ...]]:
    """Return the clauses that the properties transitively depend on, and the properties that they do not imply."""
    properties = {
        claim.name: index
        for index, claim in enumerate(search.candidates)
        if isinstance(claim, Claim) and claim.name in search.goals
    }
    waiting: list[int] = []
    unproved = []
    for goal in search.goals:
        own = properties.get(goal)
        others = alive - ({own} if own is not None else set())
        core = find_goal_support(search, goal, others)
        if core is None and own in alive and own is not None:
            core = {own}
        if core is None:
            unproved.append(goal)
        else:
            waiting += sorted(core)
    needed: set[int] = set()
    while waiting:
        owner = waiting.pop()
        if owner in needed:
            continue
        needed.add(owner)
        core = find_support(search, owner, alive, needed)
        assert core is not None, "an inductive clause has support"
        waiting += sorted(core - needed)
    return needed, tuple(unproved)
