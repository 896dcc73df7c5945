"""Measure the planned hand-overs of the compared clusters, in the same way as `check`."""

from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.results import Handover
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.handovers import measure_handovers
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.sizing.compare.columns import list_columns
from oneleader.sizing.compare.goals import build_pace
from oneleader.sizing.compare.result import Comparison

MAX_COLUMNS = 2


def add_handovers(comparison: Comparison, run: RunContext, *, has_delays: bool) -> Comparison:
    """Add the figures of the smallest clusters that have a quorum without their leader.

    Messages are quick unless the user `has_delays` or zones, so that the figures are those of `check`.
    """
    world, timers = comparison.assumptions.world, comparison.assumptions.timers
    columns = sorted(list_columns(comparison), key=lambda column: (column.size.nodes < SMALL_SIZE, column.size.nodes))
    found: dict[tuple[str, bool], tuple[Model, Handover]] = {}
    for column in columns[:MAX_COLUMNS]:
        pace = build_pace(world if column.placement is None else column.placement.layout.spread(world), timers)
        pace = pace if has_delays or column.placement is not None else replace(pace, delays=())
        model = replace(column.size.model, pace=Pace() if comparison.protocol.timed else pace)
        for handover in recall_or_compute(("hand-overs", model), partial(_measure, model, run), lambda _: True, run):
            found.setdefault((handover.input, handover.is_slow), (model, handover))
    return replace(comparison, handovers=tuple(found.values()))


def _measure(model: Model, run: RunContext) -> tuple[Handover, ...]:
    return measure_handovers(Cluster(model), run.check)
