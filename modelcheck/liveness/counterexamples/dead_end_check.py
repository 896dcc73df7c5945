"""Decide whether the goal of a `recovers` stays unreachable beyond the bounds on variables and arguments."""

from collections.abc import Collection
from functools import partial

from oneleader.modelcheck.analysis.every_argument import EveryArgumentSearch, Future, list_argument_bounds
from oneleader.modelcheck.liveness.models.model_preparation import reads_messages
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, follow_stable_step, holds, ignore_progress
from oneleader.modelcheck.semantics.model import Model, Name, State


class DeadEndCheck:
    """The check of possible dead ends in a prepared model. The processes in `gone` are permanently down.

    Attributes:
        argument_bounds: The bounds that make a search omit calls after faults stop.
    """

    def __init__(self, prepared: Model, phase: Phase, on_visit: VisitCallback = ignore_progress) -> None:
        (claim,) = prepared.protocol.properties
        self.argument_bounds = list_argument_bounds(prepared, prepared.withheld)
        self._may_search = bool(self.argument_bounds) and not reads_messages(prepared.protocol, claim)
        self._analysis = UnreachabilityAnalysis(prepared, claim)
        self._search = EveryArgumentSearch(prepared, on_visit)
        self._future = Future(
            partial(follow_stable_step, prepared, phase=phase),
            partial(holds, prepared, claim, claim.expression),
        )

    def confirm(self, seed: State, gone: Collection[Name]) -> bool:
        """Return whether a state is certainly a dead end, given that a search from it met neither goal nor bound."""
        return not self.argument_bounds or self.is_unreachable(seed, gone)

    def is_unreachable(self, seed: State, gone: Collection[Name]) -> bool:
        """Return whether the goal is provably unreachable from a state, regardless of all bounds."""
        if self._analysis.is_unreachable(seed, gone):
            return True
        return self._may_search and self._search.is_unreachable(seed, self._future)
