"""Work back from the properties to an inductive invariant.

Each counterexample to induction (CTI) is excluded by the cheapest clause that the samples satisfy, and each clause that
a proof uses becomes a goal in turn. Many clauses hold only in the samples, and the search is lost if it builds on one
for long. It therefore attacks each clause before its first use, and proves the costliest one first.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, count, product
from typing import NamedTuple

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.clause import DataClause, Part, get_cost
from oneleader.modelcheck.proof.invariants.data.learner import Effort, Learner, World
from oneleader.modelcheck.proof.invariants.data.queries import GUESS_CONFLICTS, MAX_CONFLICTS, NoCore
from oneleader.modelcheck.proof.invariants.data.world.solver import Leaves

USUAL_EFFORT = Effort(12, 100_000_000)
LIKELY_CLAUSE_EFFORT = Effort(14, 150_000_000)
PROPERTY_EFFORT = Effort(17, 600_000_000)
"""The generalization of any CTI, and the second attempt for one of a cheap clause and for one of a property."""
LIKELY_COST = 6
CTIS_PER_EXPLORATION = 50
"""A long search is usually caused by a false clause, so it gets more samples at these intervals."""
MAX_CTIS_PER_STEP = 60
"""A clause is abandoned if one step has more. It is then probably false, but only in long runs."""
MAX_RECALLED = 6
"""The most unused clauses of earlier CTIs that become hypotheses for one CTI."""


class Query(NamedTuple):
    """The index of a world, and that of a step."""

    world: int
    step: int


class Obstacle(NamedTuple):
    """A CTI of a property, which satisfies everything that is known."""

    world: World
    goal: str
    step: int
    leaves: Leaves


class StuckError(Exception):
    """No clause excludes a CTI of a property."""


class DataSearch:
    """The search for one spec. Its methods raise like `run.check`.

    Attributes:
        goals: The properties to prove.
        support: For each goal and each query, the parts from which it follows that the step preserves the goal.
    """

    def __init__(self, learner: Learner) -> None:
        self._learner = learner
        self._worlds = learner.worlds
        self.first_world = learner.worlds[0]
        self._step_count = len(learner.worlds[0].cluster.steps)
        self._live: dict[Part, None] = {}
        """The hypotheses that are available."""
        self._cti_count = 0
        self.goals: list[str] = []
        self.support: dict[Part, dict[Query, list[Part]]] = {}

    def add_goals(self, names: Sequence[str]) -> None:
        self.goals += names
        self._live |= dict.fromkeys(name for name in names if name in self.first_world.instances.hypotheses)

    def prove(self, world_count: int) -> None:
        """Make the goals inductive in the first worlds, in one after another. Raises StuckError."""
        for last in range(1, world_count + 1):
            queries = list(map(Query._make, product(range(last), range(self._step_count))))
            wanted = set(queries)
            while unfinished := [
                goal for goal in self.list_needed() if not wanted <= self.support.get(goal, {}).keys()
            ]:
                self._advance(max(unfinished, key=get_cost), queries)

    def list_support(self, goal: Part, step: int) -> list[Part]:
        """Return the hypotheses with which a step preserves a goal in some world."""
        known = self.support.get(goal, {})
        return list(dict.fromkeys(part for query, parts in known.items() if query.step == step for part in parts))

    def list_needed(self) -> list[Part]:
        """Return the goals, and the parts that their proofs have used so far."""
        needed: dict[Part, None] = {}
        pending = deque[Part](self.goals)
        while pending:
            if (goal := pending.popleft()) not in needed:
                needed[goal] = None
                pending += chain(*self.support.get(goal, {}).values())
        return list(needed)

    def list_settled(self) -> set[Part]:
        """Return the parts that are inductive in the first world, and depend on no open goal."""
        queries = {Query(0, step) for step in range(self._step_count)}
        settled = {goal for goal, known in self.support.items() if known.keys() >= queries}
        while unfounded := {goal for goal in settled if not settled.issuperset(chain(*self.support[goal].values()))}:
            settled -= unfounded
        return settled

    def find_obstacle(self, run: RunContext) -> Obstacle | None:
        """Return a CTI of a property with small terms that satisfies all clauses, or else all settled ones."""
        settled = self.list_settled()
        for parts in (list(self._live), [part for part in self._live if isinstance(part, str) or part in settled]):
            for world, goal, step in product(self._worlds, self.goals, range(self._step_count)):
                queries = world.queries
                queries.solver.run = run
                if queries.find_core(goal, step, parts, GUESS_CONFLICTS) is not NoCore.COUNTEREXAMPLE:
                    continue
                latest = world.cluster.network.read_latest(world.cluster.before)
                for limit in range(1, latest.high + 2):
                    if (
                        queries.find_core(goal, step, parts, MAX_CONFLICTS, [latest.at_least(limit) ^ 1])
                        is NoCore.COUNTEREXAMPLE
                    ):
                        return Obstacle(world, goal, step, world.reader.read(goal, step, parts))
        return None

    def _advance(self, goal: Part, queries: Iterable[Query]) -> None:
        """Prove a goal up to the next step that needs other hypotheses. Those go first, because they may be false."""
        known = self.support.setdefault(goal, {})
        for query in (query for query in queries if query not in known):
            guess = list(
                dict.fromkeys(chain([goal] if goal in self._live else [], self.list_support(goal, query.step)))
            )
            core = self._worlds[query.world].queries.find_core(goal, query.step, guess, GUESS_CONFLICTS)
            if isinstance(core, NoCore):
                if (found := self._find_support(goal, query)) is not None:
                    known[query] = found
                return
            known[query] = core

    def _find_support(self, goal: Part, query: Query) -> list[Part] | None:
        """Return the hypotheses for one step, or None after dropping the goal."""
        world = self._worlds[query.world]
        needed = set(self.list_needed())
        chosen = set(needed)
        attempts = count()
        while not isinstance(goal, DataClause) or (goal in self._live and next(attempts) < MAX_CTIS_PER_STEP):
            parts = sorted(
                filter(chosen.__contains__, self._live), key=lambda part: (part not in needed, get_cost(part))
            )
            known = list(filter(needed.__contains__, parts))
            core = world.queries.find_core(goal, query.step, parts, MAX_CONFLICTS)
            if core is NoCore.TOO_HARD:
                return parts
            if core is NoCore.COUNTEREXAMPLE:
                chosen.update(self._exclude_cti(world, goal, query.step, parts))
                continue
            core = world.queries.shrink_core(goal, query.step, known, core)
            if all(self._learner.survives_attack(part) for part in reversed(core) if isinstance(part, DataClause)):
                return core
            self._drop_refuted()
        self._abandon(goal)
        return None

    def _exclude_cti(self, world: World, goal: Part, step: int, parts: Sequence[Part]) -> Sequence[Part]:
        """Return further hypotheses against the solver's last model. If there are none, the goal is in doubt."""
        self._cti_count += 1
        if self._cti_count % CTIS_PER_EXPLORATION == 0:
            self._learner.explore()
            self._drop_refuted()
            return []
        leaves = world.reader.read(goal, step, parts)
        used = set(parts)
        spare = [part for part in self._live if part not in used]
        if recalled := sorted(world.list_violated(spare, leaves), key=get_cost)[:MAX_RECALLED]:
            return recalled
        for effort in _iter_efforts(goal):
            if clauses := self._learner.generalize(world, leaves, effort):
                self._live |= dict.fromkeys(clauses)
                return clauses
        if not isinstance(goal, DataClause):
            raise StuckError(goal)
        self._abandon(goal)
        likely = [part for part in self.list_needed() if part in self._live and get_cost(part) <= LIKELY_COST]
        self._learner.admit(world, leaves, step, likely)
        self._drop_refuted()
        return []

    def _abandon(self, clause: DataClause) -> None:
        if clause in self._live:
            self._learner.ban(clause)
            self._drop(clause)

    def _drop_refuted(self) -> None:
        for part in self.list_needed():
            if isinstance(part, DataClause):
                self._learner.holds(part)
        for part in [part for part in self._live if part in self._learner.refuted]:
            self._drop(part)

    def _drop(self, part: Part) -> None:
        self._live.pop(part, None)
        self.support.pop(part, None)
        for known in self.support.values():
            for query in [query for query, parts in known.items() if part in parts]:
                del known[query]


def _iter_efforts(goal: Part) -> Iterator[Effort]:
    yield USUAL_EFFORT
    if not isinstance(goal, DataClause):
        yield PROPERTY_EFFORT
    elif goal.cost <= LIKELY_COST:
        yield LIKELY_CLAUSE_EFFORT
