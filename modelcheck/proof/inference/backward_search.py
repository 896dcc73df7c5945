"""Search for an invariant backwards from the properties, when there are too many candidates to assume them all.

As in IC3, the search is driven by counterexamples to induction (CTIs). If a step violates a goal, the solver's model
gives the pre-state, and the most promising candidates that exclude it are added as hypotheses. The candidates in the
resulting unsat core become goals in turn. If no candidate excludes a CTI, the violated clause belongs to no inductive
invariant over the candidates. It is dropped, and the proofs that used it are redone.

When no goal is open, the remaining clauses are inductive. The search proves every property that Houdini would prove
with all candidates, but it only queries the candidates that the property leads to.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from oneleader.modelcheck.checkpoint.result_cache import CacheEntry, checkpoint_periodically
from oneleader.modelcheck.proof.encode.claims import Claim
from oneleader.modelcheck.proof.inference.deadline import Deadline
from oneleader.modelcheck.proof.inference.houdini import (
    STATE_GOAL,
    HoudiniSearch,
    add_candidates,
)
from oneleader.modelcheck.proof.inference.pool import Pool, Truths, model_to_array
from oneleader.modelcheck.proof.solvers import is_satisfiable
from oneleader.modelcheck.semantics.properties import FAILURE

ProgressCallback = Callable[[str], None]
MAX_CLAUSES_PER_CTI = 12
"""The maximum number of clauses added to exclude one CTI."""
CTIS_PER_REPORT = 50
"""The number of CTIs between progress reports."""

CaseIndex = tuple[int, int]
"""The index of a search and the index of one of its cases."""
ProofGoal = int | str
"""A proof goal: the index of a clause or the name of a step property."""


@dataclass(frozen=True)
class BackwardCheckpoint:
    """A checkpoint of the mutable state of the search, including the pool's `closed` clauses."""

    tried: set[int]
    wanted: list[int]
    placed: dict[int, int]
    waiting: list[ProofGoal]
    used: dict[tuple[ProofGoal, CaseIndex], frozenset[int]]
    states: int
    closed: list[int]


@dataclass
class BackwardSearch:
    """The state of a backward search.

    `free` holds the clauses that are known to be inductive together, `tried` the other clauses that may be assumed, and
    `wanted` the clauses that must be proved.
    """

    searches: tuple[HoudiniSearch, ...]
    pool: Pool
    until: Deadline
    free: set[int]
    tried: set[int]
    wanted: dict[int, None] = field(default_factory=dict)
    placed: dict[int, int] = field(default_factory=dict)
    """Maps the index of a clause that came from the pool to its index in the pool."""
    waiting: deque[ProofGoal] = field(default_factory=deque)
    used: dict[tuple[ProofGoal, CaseIndex], frozenset[int]] = field(default_factory=dict)
    """For each goal and case, the clauses used to prove that the case preserves the goal."""
    states: int = 0

    def __post_init__(self) -> None:
        self.rows = [self.pool.rows(search) for search in self.searches]

    def prove_goals(self, first: Iterable[int], notify: ProgressCallback, about: str = "") -> None:
        """Search for clauses that make the `first` clauses and the step properties inductive.

        Progress is reported to `notify` and checkpointed under the key `about`.

        Raises:
            DeadlineExceededError: The deadline has passed.
        """
        goals = self.searches[0].goals
        properties = set(first)
        self.wanted = dict.fromkeys(sorted(properties))
        self.waiting.extend(name for name in goals if any(at != STATE_GOAL for at, _ in goals[name]))
        self.waiting.extend(self.wanted)
        entry = CacheEntry[BackwardCheckpoint]((about, "so far"))
        if entry.found:
            self._restore_checkpoint(entry.found[0])
        with checkpoint_periodically(entry, self._make_checkpoint) as checkpoint:
            while self.waiting and properties <= self.wanted.keys():
                checkpoint()
                aim = self.waiting.popleft()
                for at, search in enumerate(self.searches):
                    for number in range(len(search.cases)):
                        if isinstance(aim, int) and aim not in self.wanted:
                            break  # The goal was dropped.
                        if (aim, (at, number)) not in self.used:
                            self._show(aim, (at, number), notify)
        lost = [self.searches[0].candidates[clause] for clause in sorted(properties - self.wanted.keys())]
        names = ", ".join(clause.name for clause in lost if isinstance(clause, Claim))
        outcome = (
            f"no clause preserves {names}" if lost else f"{len(self.wanted)} clauses are needed, and all are proved"
        )
        notify(f"{self.states} states examined; {outcome}")

    def _make_checkpoint(self) -> BackwardCheckpoint:
        placed, used = dict(self.placed), dict(self.used)
        return BackwardCheckpoint(
            set(self.tried), list(self.wanted), placed, list(self.waiting), used, self.states, self.pool.closed
        )

    def _restore_checkpoint(self, before: BackwardCheckpoint) -> None:
        for search in self.searches:
            add_candidates(
                search, [self.pool.clauses[at] for index, at in before.placed.items() if index not in self.placed]
            )
        self.tried, self.wanted, self.placed = before.tried, dict.fromkeys(before.wanted), before.placed
        self.waiting, self.used, self.states = deque(before.waiting), before.used, before.states
        self.pool.open[before.closed] = False

    def _show(self, aim: ProofGoal, place: CaseIndex, notify: ProgressCallback) -> None:
        """Prove that a case preserves a goal, or drop the goal."""
        search = self.searches[place[0]]
        violations, base = _build_query(search, aim, place[1])
        while violations:
            self.until.check()
            known = {*self.wanted, *self.free}
            more = self.tried - known
            for assumed in (known, known | (more - search.hard), known | more):
                core = _find_unsat_core(search, base, assumed)
                if core is not None:
                    self._record_core(search, base, aim, place, core)
                    return
            model = model_to_array(search.solver.get_model(), search.clauses.variables)
            self.states += 1
            if self.states % CTIS_PER_REPORT == 0:
                notify(
                    f"{self.states} states examined, {len(self.waiting)} of {len(self.wanted)} clauses still to prove"
                )
            if not self._block_cti(model, place[0]):
                self._drop_violated(aim, place, model)
                return
        self.used[aim, place] = frozenset()

    def _record_core(
        self, search: HoudiniSearch, base: list[int], aim: ProofGoal, place: CaseIndex, core: set[int]
    ) -> None:
        """Minimize an unsat core, record it, and queue its new clauses as goals."""
        known = {*self.wanted, *self.free}
        for index in sorted(core - known, reverse=True):
            if index in core and (smaller := _find_unsat_core(search, base, known | core - {index})) is not None:
                core = smaller
        self.used[aim, place] = frozenset(core)
        for index in sorted(core - known):
            self.wanted[index] = None
            self.waiting.append(index)

    def _block_cti(self, model: Truths, at: int) -> bool:
        """Add hypotheses that exclude a CTI, and return whether there were any."""
        refuted = self.pool.refuted([rows.false_in(model) for rows in self.rows[at]])
        taken = set(self.placed.values())
        chosen = [pool_index for pool_index in map(int, refuted) if pool_index not in taken][:MAX_CLAUSES_PER_CTI]
        for search in self.searches:
            added = add_candidates(search, [self.pool.clauses[pool_index] for pool_index in chosen])
            self.placed |= dict(zip(added, chosen, strict=True))
            self.tried |= set(added)
        return bool(chosen)

    def _drop_violated(self, aim: ProofGoal, place: CaseIndex, model: Truths) -> None:
        """Drop every clause violated in a CTI that no candidate excludes, and requeue the goals that used them."""
        broken = self.searches[place[0]].cases[place[1]].broken
        dropped = {
            index
            for index in (*self.wanted, *self.tried)
            if any(_is_true(model, literal) for literal in broken.get(index, ()))
        }
        dropped |= {aim} if isinstance(aim, int) else set()
        for index in dropped:
            self.wanted.pop(index, None)
            self.tried.discard(index)
            if index in self.placed:
                self.pool.open[self.placed[index]] = False
        for key in [key for key, used in self.used.items() if used & dropped]:
            del self.used[key]
            if key[0] not in self.waiting:
                self.waiting.append(key[0])


def _build_query(search: HoudiniSearch, aim: ProofGoal, number: int) -> tuple[list[int], list[int]]:
    """Return the literals whose disjunction means that a case violates `aim`, and the assumptions for that query."""
    case = search.cases[number]
    if isinstance(aim, int):
        violations = case.broken.get(aim, [])
    else:
        violations = [literal for at, literal in search.goals[aim] if at == number]
    selector = search.clauses.fresh()
    search.solver.add_clause([-selector, *violations])
    return violations, [selector, case.active, *([] if aim == FAILURE else [-case.fails])]


def _find_unsat_core(search: HoudiniSearch, base: list[int], assumed: Iterable[int]) -> set[int] | None:
    """Return the clauses in the unsat core of a query, or None if the query is satisfiable."""
    search.queries += 1
    by_selector = {search.selectors[index]: index for index in sorted(assumed)}
    if is_satisfiable(search.solver, [*base, *by_selector]):
        return None
    return {by_selector[literal] for literal in search.solver.get_core() or () if literal in by_selector}


def _is_true(model: Truths, literal: int) -> bool:
    return bool(model[abs(literal)]) == (literal > 0)
