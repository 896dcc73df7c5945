"""Test a `recovers` on random states within the bounds, if its state graph is too large to search.

A property that passes is *tested*, and is not known to hold. A dead end is a violation like any other. Inputs
are treated as in `recovers`.
"""

import time
from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.counterexamples.dead_end_check import DeadEndCheck
from oneleader.modelcheck.liveness.counterexamples.dead_ends import (
    describe_unaided_run,
    doubt_dead_end,
    replay_in_checked_model,
    trace_lost_messages,
)
from oneleader.modelcheck.liveness.counterexamples.escapes import find_escape
from oneleader.modelcheck.liveness.counterexamples.violations import describe_dead_end
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.graphs.samples import Gone, Reach, Samples, choose_headroom, open_samples
from oneleader.modelcheck.liveness.models.needs import (
    NO_AIDS,
    OLD_MESSAGES,
    ONLY_OLD_MESSAGES,
    Aids,
    Attempt,
    Explanation,
    find_needs,
)
from oneleader.modelcheck.liveness.models.preparation_check import check_preparation, check_survivors
from oneleader.modelcheck.liveness.models.recovers_model import MAX_EXTRA_CAPACITY, build_recovers_model
from oneleader.modelcheck.liveness.models.survivors import count_max_down, list_crash_groups
from oneleader.modelcheck.liveness.models.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.liveness.results import Reason, RecoversResult
from oneleader.modelcheck.liveness.searches.recovers import RecoveryProver, list_aids, try_proof
from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.spec.protocol import Property

type Case = tuple[int, Gone]
"""The index of a sample, and the processes that are permanently down from then on."""


def sample_recovers(
    model: Model, claim: Property, run: RunContext, *, finds_needs: bool = True
) -> RecoversResult | None:
    """Test a property, or return None if the model cannot be compiled. Raises like `run.check`.

    Unless it `finds_needs`, it withholds only old messages. Only a violation may then be shown, because any other
    result lacks its conditions.
    """
    start_time = time.monotonic()
    extra_capacity = 0 if model.network.is_growing_set else MAX_EXTRA_CAPACITY
    prepare = partial(build_recovers_model, model, claim, extra_capacity=extra_capacity)
    raised_by = choose_headroom(prepare) if model.caps.declared else 0
    blank = RecoversResult(
        claim,
        raised_by=raised_by,
        extra_capacity=extra_capacity,
        max_down=count_max_down(model, claim),
        is_sampled=True,
    )
    try:
        groups, phase = list_crash_groups(model, claim)
        prepared = prepare(raised_by)
        check_preparation(model, prepared, claim)
        check_survivors(model, claim, groups)
        with open_samples(prepared, goals_of(claim), phase, run) as samples:
            result = _RecoveryTest(model, claim, samples).decide(blank, finds_needs=finds_needs)
    except NativeUnavailableError:
        return None
    except SearchStoppedError as stop:
        return replace(blank, stopped=stop.status)
    except MemoryError:
        return replace(blank, stopped=Status.MEMORY)
    return replace(result, seconds=time.monotonic() - start_time)


def add_sampled_runs(model: Model, result: RecoversResult, run: RunContext) -> RecoversResult:
    """Illustrate with random runs the conditions for which a search without messages has found no short run."""
    tested = sample_recovers(model, result.claim, run)
    if tested is None or tested.stopped is Status.CANCELLED:
        return tested or result
    examples = {tuple(need.inputs): need for need in tested.needs if need.run}
    pairs = ((need, need if need.run else examples.get(tuple(need.inputs), need)) for need in result.needs)
    return replace(result, needs=tuple(replace(n, run=shown.run, calls=shown.calls or n.calls) for n, shown in pairs))


def try_proof_with_inputs(
    model: Model, claim: Property, prover: RecoveryProver, run: RunContext
) -> RecoversResult | None:
    """Decide a property if sampled dead ends show that some inputs are necessary, and a proof that they suffice."""
    tested = sample_recovers(model, claim, run)
    if tested is not None and tested.stopped is Status.CANCELLED:
        return tested
    needs = () if tested is None else tested.needs
    if not needs or not all(need.is_certain and len(need.aids) == len(need.inputs) == 1 for need in needs):
        return None
    proved = try_proof(model, claim, partial(prover, inputs=frozenset(need.inputs[0] for need in needs)))
    return None if proved is None else replace(proved, needs=needs)


class _RecoveryTest:
    """The test of one property. Most samples recover without any aid, so only the others are searched repeatedly."""

    def __init__(self, model: Model, claim: Property, samples: Samples) -> None:
        self._model, self._claim, self._samples = model, claim, samples
        self._aids = list_aids(model, claim)
        self._cases = list(self._choose_cases())
        self._is_easy = cache(partial(samples.try_runs, withheld=self._aids))
        self._get_analysis = cache(partial(UnreachabilityAnalysis, samples.model, claim))
        self._check = DeadEndCheck(samples.model, list_crash_groups(model, claim)[1], samples.walks.context.check)

    def decide(self, blank: RecoversResult, *, finds_needs: bool) -> RecoversResult:
        result = replace(blank, start_states=len({number for number, _ in self._cases}))
        match self._find_failure(NO_AIDS):
            case None:
                needs = find_needs(self._aids if finds_needs else self._aids & ONLY_OLD_MESSAGES, self._try_without)
                return replace(result, reason=Reason.TESTED, needs=needs)
            case Reach.DEAD_END, (number, gone):
                trace = replay_in_checked_model(self._model, self._samples.walks.reconstruct_run(number)[0])
                trace = replace(trace, violation=describe_dead_end(self._model, self._claim, gone, 0, True, ()))
                result = replace(result, reason=Reason.DEAD_END, failing_states=1, trace=trace)
                is_certain = self._check.confirm(self._samples.read_start(number, gone, NO_AIDS), gone)
                return result if is_certain else doubt_dead_end(result, gone, self._check.argument_bounds)
        return replace(result, reason=Reason.NO_PATH_FROM_SAMPLE, blocked_states=1)

    def _choose_cases(self) -> Iterator[Case]:
        """Yield the initial state with every group of crashed processes, and the other samples with each in turn."""
        groups = list(list_crash_groups(self._model, self._claim)[0])
        for position, number in enumerate(self._samples.numbers):
            first = position % len(groups)
            for gone in groups[first:] + groups[:first]:
                if self._samples.is_covered(number, gone, NO_AIDS):
                    yield number, gone
                    if position:
                        break

    def _find_failure(self, withheld: Aids) -> tuple[Reach, Case] | None:
        """Return a dead end, or else a case without an answer, or None if every case reaches the goal."""
        open_cases: list[Case] = []
        for case in (case for case in self._cases if not self._is_easy(*case)):
            reach = self._samples.search(*case, withheld, partial(self._is_hopeless, withheld, case[1]))
            if reach is Reach.DEAD_END:
                return reach, case
            open_cases += [case] if reach is Reach.OPEN else []
            if len(open_cases) == budgets.MAX_OPEN_SAMPLES:
                break
        return (Reach.OPEN, open_cases[0]) if open_cases else None

    def _is_hopeless(self, withheld: Aids, gone: Gone, start: State) -> bool:
        return (self._get_analysis(withheld) if withheld else self._check).is_unreachable(start, gone)

    def _try_without(self, withheld: Aids) -> Attempt:
        match self._find_failure(withheld):
            case None:
                return Attempt(True)
            case Reach.DEAD_END, (number, gone) if withheld == ONLY_OLD_MESSAGES:
                samples, (_, phase) = self._samples, list_crash_groups(self._model, self._claim)
                taken, seed = samples.walks.reconstruct_run(number)[0], samples.read_start(number, gone, withheld)
                trace = trace_lost_messages(self._model, samples.model, taken, seed, gone, phase)
                return Attempt(None) if trace is None else Attempt(False, dead_end=trace)
            case Reach.DEAD_END, (number, gone):
                return Attempt(False, partial(self._explain, number, gone, withheld))
        return Attempt(None)

    def _explain(self, number: int, gone: Gone, withheld: Aids) -> Explanation:
        prepared, walks = self._samples.model, self._samples.walks
        start, (_, phase) = (
            self._samples.read_start(number, gone, withheld),
            list_crash_groups(self._model, self._claim),
        )
        calls = find_escape(prepared, start, phase, withheld - {OLD_MESSAGES}, (walks.compiled, walks.context))
        return describe_unaided_run(prepared, walks.reconstruct_run(number)[0], gone, withheld), calls
