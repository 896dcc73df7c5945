"""Replace a random run to a dead end with the shortest one."""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import STOP_ERRORS, RunContext
from oneleader.modelcheck.liveness.results import RecoversResult
from oneleader.modelcheck.liveness.searches.recovers import check_recovers, reject_lost_messages
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walks import can_walk
from oneleader.modelcheck.search.safety.searcher import limit_memory
from oneleader.modelcheck.semantics.model import Model


def shorten_dead_end(model: Model, known: RecoversResult, options: Options, whole: RunContext) -> RecoversResult:
    """Return the shortest run if a search within a budget of states finds it, or else the known one.

    The search has the limits of the `whole` request, and not the budget of the current stage.
    """
    if not can_walk(options):
        return known
    run = whole.limit_optimization(UNOPTIMISED).labelled("violated; looking for a shorter run")
    limits = limit_memory(options.with_run(replace(run, pending=options.run.pending)).limits)
    with suppress(*STOP_ERRORS, *NATIVE_ERRORS):
        brief = replace(limits, max_graph_states=budgets.DEAD_END_SHORTENING_STATES)
        shortest = reject_lost_messages(
            check_recovers(model, known.claim, brief, options.choice.reductions, native=True)
        )
        if shortest.is_violated and shortest.trace is not None:
            return shortest
    return known
