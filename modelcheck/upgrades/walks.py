"""Take the default random walks of a mixed cluster with each size that may be upgraded.

The search of an upgrade is often affordable only for a cluster that is too small to show a bug.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.random_runs.walks import find_walk_violation
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster, Sizes
from oneleader.modelcheck.upgrades.quorums import map_disjoint_quorums

NO_SUCH_CLUSTER = "the two specs do not both allow that size"


class Walked(NamedTuple):
    """A verdict with the result of the walks, and the sizes that they have left out, each with its reason."""

    verdict: Verdict
    untested: Mapping[Sizes, str]


def walk_sizes(cluster: MixedCluster, verdict: Verdict, sizes: Sequence[Sizes], options: Options) -> Walked:
    """Test a cluster whose searches have the `verdict` that it holds. A violation is added as another exploration."""
    untested = map_disjoint_quorums(cluster, sizes)
    searched = [search.model for search in verdict.explorations]
    for counts in sizes:
        if counts in untested:
            continue
        failures: list[str] = []
        passed: list[Model] = []
        scope = WalkScope((counts,))
        try:
            found = find_walk_violation(
                cluster.protocol, [cluster.check], scope, options, searched, failures.append, passed.append
            )
        except STOP_ERRORS as error:
            return Walked(_mark_stopped(verdict, Status.from_error(error)), untested)
        if found is not None:
            search = found.to_exploration(options)
            explorations = (*verdict.explorations, search)
            return Walked(replace(verdict, explorations=explorations, answer=search.answer, reason=search.reason), {})
        if not passed and all(model.sizes != counts for model in searched):
            untested[counts] = failures[0] if failures else NO_SUCH_CLUSTER
    return Walked(verdict, untested)


def _mark_stopped(verdict: Verdict, status: Status) -> Verdict:
    reason = "the random walks with other sizes and bounds have not finished"
    *others, last = verdict.explorations
    last = replace(last, answer=Answer.UNKNOWN, reason=reason, stopped_after=status)
    return replace(verdict, explorations=(*others, last), answer=Answer.UNKNOWN, reason=reason)
