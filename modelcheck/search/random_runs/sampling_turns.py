"""Let the models of a command take turns at random walks, so that none waits for the time limits of the others.

Each turn starts again with the same seed and more walks. A model's result is therefore that of a single search, and
only one model at a time needs memory.
"""

import math
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.budgets import FIRST_TURN_WALKS, PROOF_INVARIANT_SECONDS
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Outcome, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.answers import decide_exploration, report_unstarted
from oneleader.modelcheck.search.combine import build_verdict, ends_check
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options, Sampling
from oneleader.modelcheck.search.questions import plan_models, rank_by_size
from oneleader.modelcheck.search.safety.exploration import (
    RemarkCallback,
    report_bad_initial_state,
    search_with_engine,
)
from oneleader.modelcheck.search.safety.sampling import Walker, prepare_walker
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Check, Protocol

GROWTH = 4
"""The factor between the walks of two turns. The repeated walks add a third to the time."""
EARLY_SHARE = 1 / 8
"""The part of a model's time limit for all turns but the last, which repeats their walks."""


def sample_in_turns(
    protocol: Protocol, checks: Sequence[Check], options: Options, sampling: Sampling, on_remark: RemarkCallback
) -> Iterator[Verdict]:
    """Yield the verdict of each check that has had a turn, up to the first violation. Raises like `run_check`."""
    groups = [
        [_Sampler(model, options, sampling) for model in plan_models(protocol, check, options)] for check in checks
    ]
    queue = deque(item for group in groups for item in sorted(group, key=lambda item: rank_by_size(item.model)))
    while queue:
        result = queue[0].take_turn(on_remark)
        if ends_check(result, options.run):
            for sampler in queue if result.answer is not Answer.VIOLATED else ():
                sampler.mark_stopped(Status.CANCELLED if result.is_interrupted else Status.TIME)
            break
        if not (sampler := queue.popleft()).is_finished:
            queue.append(sampler)
    for check, group in zip(checks, groups, strict=True):
        if results := [item.result for item in group if item.result is not None]:
            skipped = tuple(item.model for item in group if item.result is None)
            yield build_verdict(protocol, check.name, results, skipped)
        if any(result.answer is Answer.VIOLATED for result in results):
            return


class _Sampler:
    """The turns of one model. `result` is that of the turn that got furthest."""

    def __init__(self, model: Model, options: Options, sampling: Sampling) -> None:
        self.model = model
        self.result: Exploration | None = None
        self.is_finished = False
        self._options = options.with_run(options.run.labelled(describe_sizes(model)))
        self._sampling = sampling
        self._walker: Walker | None = None
        self._walks = FIRST_TURN_WALKS
        self._budget_seconds = min(
            options.limits.seconds or math.inf, PROOF_INVARIANT_SECONDS if model.for_proofs else math.inf
        )
        self._spent_seconds = 0.0
        self._is_last_turn = False
        self._last: Outcome | None = None

    def take_turn(self, on_remark: RemarkCallback) -> Exploration:
        """Walk once more, and return the result of this turn."""
        try:
            self._options.run.check()
            result = report_bad_initial_state(self.model) or self._walk(on_remark)
        except STOP_ERRORS as error:
            result = report_unstarted(self.model, Status.from_error(error), self._options.run)
        outcome, last = result.outcome, self._last
        if outcome is None or last is None or outcome.violations or outcome.steps >= last.steps:
            self.result = result
        if outcome is None or self._is_final(outcome):
            self.is_finished = True
        else:
            self._plan_next_turn(outcome)
            if outcome.status is Status.TIME and result.answer is Answer.UNKNOWN:
                self.mark_stopped(Status.WALKS)  # The user's time limit is not reached yet.
        return result

    def _is_final(self, outcome: Outcome) -> bool:
        """Return whether the model gets no turn after the one with this outcome."""
        if self._is_last_turn or outcome.seconds >= self._compute_seconds_left():
            return True
        if outcome.status is not Status.WALKS:
            return outcome.status is not Status.TIME
        if self._sampling.walks:
            return self._walks >= self._sampling.walks
        return self._last is not None and outcome.states == self._last.states

    def _plan_next_turn(self, outcome: Outcome) -> None:
        """Charge a turn to the budget. The next one is the last if it would not fit into the early share."""
        self._spent_seconds += outcome.seconds
        self._last, self._walks = outcome, GROWTH * self._walks
        is_too_long = GROWTH * outcome.seconds >= self._compute_seconds_left(EARLY_SHARE)
        self._is_last_turn = outcome.status is Status.TIME or is_too_long

    def _compute_seconds_left(self, share: float = 1.0) -> float:
        return share * self._budget_seconds - self._spent_seconds

    def _walk(self, on_remark: RemarkCallback) -> Exploration:
        if self._walker is None:
            self._walker = prepare_walker(self.model, self._options.choice, self._options.run)
        sampling, seconds = self._sampling, self._compute_seconds_left()
        if not self._is_last_turn:
            sampling = replace(sampling, walks=min(self._walks, sampling.walks or self._walks))
            seconds = self._compute_seconds_left(EARLY_SHARE)
        options = self._options.with_limits(seconds=0.0 if seconds == math.inf else seconds)
        return search_with_engine(self.model, self._walker(sampling), options, on_remark)

    def mark_stopped(self, status: Status) -> None:
        """Let the result say why the model gets no further turn."""
        if self.result is not None and self.result.outcome is not None and self.result.outcome.sampled is not None:
            outcome = replace(self.result.outcome, status=status)
            _, reason = decide_exploration(self.model, outcome, None, None, False, self._options.run)
            self.result = replace(self.result, outcome=outcome, reason=reason)
