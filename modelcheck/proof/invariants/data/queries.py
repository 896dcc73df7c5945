"""Ask whether a step of one cluster preserves a goal, and which parts of an invariant that needs."""

from collections.abc import Sequence
from enum import Enum, auto
from functools import cache

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.clause import Part
from oneleader.modelcheck.proof.invariants.data.instances import Instances
from oneleader.modelcheck.proof.invariants.data.world.claims import encode_step_violation
from oneleader.modelcheck.proof.invariants.data.world.gates import TRUE
from oneleader.modelcheck.proof.invariants.data.world.solver import Solver
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.protocol import PropertyKind

GUESS_CONFLICTS = 3000
MAX_CONFLICTS = 30_000
"""The limits of a query with the likely hypotheses, and with all. A harder query is left to the final proof."""


class NoCore(Enum):
    COUNTEREXAMPLE = auto()
    TOO_HARD = auto()


class Queries:
    """The solver of one cluster. A goal is a part of an invariant, the name of a step property, or `FAILURE`."""

    def __init__(self, instances: Instances, run: RunContext) -> None:
        self._instances = instances
        self._cluster = instances.cluster
        self.solver = Solver(self._cluster.circuit, run)
        self.solver.require((*self._cluster.valid, *self._cluster.canonical))
        claims = self._cluster.protocol.properties
        self.step_claims = {claim.name: claim for claim in claims if claim.kind is PropertyKind.STEP}
        self.list_breaches = cache(self._list_breaches)
        self._break = cache(lambda goal: self.solver.demand(self.list_breaches(goal)))
        self._suppose = cache(lambda part: self.solver.forbid(instances.list_violations(part, self._cluster.before)))
        self._is_sorted = cache(self._may_assume_order)

    def list_conditions(self, goal: Part, index: int) -> list[int]:
        """Return the literals that a step is taken, as far as a goal has to consider it."""
        cluster = self._cluster
        step = cluster.steps[index]
        if goal == FAILURE:
            return [cluster.taken[index], step.enabled, step.fails]
        if goal in self._instances.implied:
            return []
        if goal in self._instances.origins:
            return [cluster.taken[index], step.enabled, step.fails ^ 1, step.is_sent, self._instances.origins_hold]
        is_in_order = cluster.is_in_order(step) if self._is_sorted(goal) else TRUE
        return [cluster.taken[index], step.enabled, step.fails ^ 1, is_in_order]

    def find_core(
        self, goal: Part, index: int | None, parts: Sequence[Part], conflicts: int, further: Sequence[int] = ()
    ) -> list[Part] | NoCore:
        """Return those of some parts that show that a step preserves a goal, or without a step that imply it.

        `further` literals restrict the states. Raises like `run.check`.
        """
        if index is None:
            switches = [self.solver.name(self._instances.negate(goal))]
        else:
            others = (is_taken ^ 1 for at, is_taken in enumerate(self._cluster.taken) if at != index)
            switches = [*map(self.solver.name, (*self.list_conditions(goal, index), *others)), self._break(goal)]
        switches += map(self.solver.name, further)
        answer = self.solver.solve([*switches, *map(self._suppose, parts)], conflicts)
        if answer is not False:
            return NoCore.COUNTEREXAMPLE if answer else NoCore.TOO_HARD
        core = self.solver.read_core()
        return [part for part in parts if self._suppose(part) in core]

    def shrink_core(self, goal: Part, index: int | None, known: Sequence[Part], core: list[Part]) -> list[Part]:
        """Leave out the parts of a core that are not needed beside the `known` ones, the last ones first."""
        for part in reversed([part for part in core if part not in known]):
            if part in core:
                others = [other for other in dict.fromkeys((*known, *core)) if other != part]
                if not isinstance(smaller := self.find_core(goal, index, others, GUESS_CONFLICTS), NoCore):
                    core = smaller
        return core

    def _list_breaches(self, goal: Part) -> list[tuple[int, ...]]:
        """Return the cubes of which a step must make one true to break a goal."""
        cluster = self._cluster
        if goal == FAILURE:
            return [(TRUE,)]
        if isinstance(goal, str) and goal in self.step_claims:
            return [(encode_step_violation(cluster, self.step_claims[goal]),)]
        if goal in self._instances.implied:
            return self._instances.list_violations(goal, cluster.before)
        old = set(self._instances.list_violations(goal, cluster.before))
        return [cube for cube in self._instances.list_violations(goal, cluster.after) if cube not in old]

    def _may_assume_order(self, goal: Part) -> bool:
        claim = self.step_claims.get(goal) if isinstance(goal, str) else None
        return claim is None or self._cluster.sorting.is_local(self._cluster.protocol, claim)
