"""Run the searches of any liveness property: choose the engine, share the time limit, and report why a search stopped.

Each kind of property supplies a prepared model and its algorithm in two versions, one for the native engine and one for
the reference semantics.
"""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import field, replace
from itertools import count
from typing import Any

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.checkpoint import seconds_left
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    SearchStoppedError,
    compute_liveness_reductions,
)
from oneleader.modelcheck.liveness.models.preparation_check import check_preparation, check_survivors
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback
from oneleader.modelcheck.liveness.results import BaseResult
from oneleader.modelcheck.native.bindings.engine import NumberOverflowError
from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property, PropertyKind


@immutable
class LivenessTask[ResultT: BaseResult]:
    """The check of one property, which can take several searches.

    Attributes:
        model: The checked model. It must already have been explored within its bounds without a violation.
        blank: A result without a verdict, which the searches fill in.
        limits: The time limit for all searches together, and the memory limit for each.
        reductions: The reductions to use where they apply.
        native: Whether to try the compiled engine before the reference semantics.
        is_long: Whether the searches will probably take longer than an optimized build.
    """

    model: Model
    blank: ResultT
    limits: Limits
    reductions: frozenset[str]
    native: bool
    is_long: bool = False
    start_time: float = field(default_factory=time.monotonic)

    @property
    def claim(self) -> Property:
        return self.blank.claim

    def remaining_limits(self) -> Limits:
        return replace(self.limits, seconds=seconds_left(self.limits, time.monotonic() - self.start_time))

    def search(
        self,
        prepared: Model,
        natively: Callable[[LivenessTask[ResultT], CompiledModel, Limits], ResultT],
        by_reference: Callable[[LivenessTask[ResultT], Model, VisitCallback], ResultT],
        **known: Any,
    ) -> ResultT:
        """Search a prepared model natively if it can be compiled, and otherwise with the reference semantics.

        `known` are the fields of the result that do not depend on the search. The algorithms find them in `blank`.
        """
        check_preparation(self.model, prepared, self.claim)
        if self.claim.kind is PropertyKind.RECOVERS:
            check_survivors(self.model, self.claim, list_crash_groups(self.model, self.claim)[0])
        limits = self.remaining_limits()
        clocks = prepared.protocol.clocks
        timing = () if clocks is None else tuple(describe_timing(clocks, drifts=prepared.drifts))
        blank = replace(self.blank, timing=timing, **known)
        try:
            if self.native and (compiled := self._compile(prepared, limits)) is not None:
                with suppress(NumberOverflowError):  # The reference semantics has unbounded integers.
                    return natively(replace(self, blank=blank), compiled, limits)
            blank = replace(blank, engine="python")
            return by_reference(replace(self, blank=blank), prepared, make_time_check(limits))
        except SearchStoppedError as stop:
            return replace(blank, stopped=stop.status)
        except MemoryError:
            return replace(blank, stopped=Status.MEMORY)

    def finish(self, result: ResultT) -> ResultT:
        """Return the final result with the time that all searches took."""
        return replace(result, seconds=time.monotonic() - self.start_time)

    def _compile(self, prepared: Model, limits: Limits) -> CompiledModel | None:
        (claim,) = prepared.protocol.properties
        try:
            reductions = compute_liveness_reductions(prepared, self.reductions, limits)
            return compile_with_goals(prepared, goals_of(claim), reductions, limits.run, is_long=self.is_long)
        except NativeUnavailableError:
            return None


def search_with_rising_bounds[ResultT: BaseResult](
    increments: Sequence[int], search: Callable[[int], ResultT], is_blocked: Callable[[ResultT], bool]
) -> ResultT:
    """Repeat a search with each increment of the bounds while its result `is_blocked` by them.

    If a later search reaches a limit, the previous result is returned with that limit.
    """
    result = search(increments[0])
    for increment in increments[1:]:
        if not is_blocked(result):
            break
        retry = search(increment)
        if retry.stopped not in (None, Status.CANCELLED):
            return replace(result, stopped_later=retry.stopped)
        result = retry
    return result


def make_time_check(limits: Limits) -> VisitCallback:
    """Return a callback that stops a search of the reference semantics at the limit on time or on states."""
    deadline, visits = time.monotonic() + limits.seconds, count()

    def check_time() -> None:
        limits.run.check()
        if limits.seconds and time.monotonic() > deadline:
            raise SearchStoppedError(Status.TIME)
        if limits.max_graph_states and next(visits) > limits.max_graph_states:
            raise SearchStoppedError(Status.DEPTH)

    return check_time
