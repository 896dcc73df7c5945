"""Find out which of a user's clauses each goal needs, which the search knows for the clauses that it finds itself.

A proof for four or five processes can take minutes with all hypotheses, and seconds with these.
"""

from collections.abc import Collection, Iterable, Sequence

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.clause import Part
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.instances import Instances
from oneleader.modelcheck.proof.invariants.data.order import extract_spec, find_sorting, keep_all_messages
from oneleader.modelcheck.proof.invariants.data.proposal import assign_needs
from oneleader.modelcheck.proof.invariants.data.queries import GUESS_CONFLICTS, MAX_CONFLICTS, NoCore, Queries
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.state import Shapes
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.solving.discharge import Needs
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM
from oneleader.spec.traversal import walk_with_callees


def derive_needs(setting: Setting, sizes: Iterable[int], clauses: Collection[str], run: RunContext) -> Needs | None:
    """Return the hypotheses that suffice in the clusters of some sizes, or None if the clauses do not.

    Raises:
        UnprovableError: The circuit does not support the spec.
        OutOfTimeError: The deadline has passed.
    """
    spec = extract_spec(setting)
    sorting = (find_sorting(spec) if has_order_entry(clauses) else None) or keep_all_messages(spec)
    facts = Facts(spec, sorting)
    shapes = Shapes()
    lengths = {claim.name: len(list(walk_with_callees(spec, claim))) for claim in spec.properties}
    support: dict[str, dict[int, list[str]]] = {}
    implications: dict[tuple[str, str], tuple[str, ...]] = {}
    worlds = [Instances(facts, Cluster(spec, size, sorting, shapes)) for size in sizes]
    given: list[str] = []
    for instances in worlds:
        queries = Queries(instances, run)
        parts = [name for name in instances.hypotheses if name in clauses]
        parts.sort(key=lambda name: lengths.get(name, 0))
        given = [name for name in parts if not queries.solver.is_possible(instances.negate(name))]
        for goal in (*parts, *instances.origins, *instances.implied, *queries.step_claims, FAILURE):
            for index in range(len(instances.cluster.steps)):
                known = support.setdefault(goal, {}).setdefault(index, [*given, *([goal] if goal in parts else [])])
                if (added := _find_further(queries, goal, index, known, parts)) is None:
                    return None
                known += added
        for goal in (name for name in instances.hypotheses if name not in parts):
            known = list(implications.get(("", goal), given))
            if (added := _find_further(queries, goal, None, known, parts)) is None:
                return None
            implications["", goal] = (*known, *added)
    needs = {**assign_needs(setting, worlds[0], support, given), **implications}
    return needs | {("", MINORITY_CANNOT_ELECT): implications.get(("", LEADER_HOLDS_QUORUM), (LEADER_HOLDS_QUORUM,))}


def _find_further(
    queries: Queries, goal: str, index: int | None, known: Sequence[str], parts: Sequence[str]
) -> list[str] | None:
    """Return few parts that prove a goal together with the `known` ones, or None if all of them do not."""
    if not isinstance(queries.find_core(goal, index, known, GUESS_CONFLICTS), NoCore):
        return []
    others = [part for part in parts if part not in known]
    core: list[Part] | NoCore = queries.find_core(goal, index, [*known, *others], MAX_CONFLICTS)
    if isinstance(core, NoCore):
        return others if core is NoCore.TOO_HARD else None
    core = queries.shrink_core(goal, index, known, core)
    return [part for part in others if part in core]
