"""Run the checks of one command so that the quick answers come first.

The first pass searches every model for safety, from the smallest cluster of each check to the largest, and checks the
liveness of the small ones. The second pass checks the liveness of the large ones.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import zip_longest
from typing import Any

from oneleader.modelcheck.base.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.search.background import BackgroundExplorer
from oneleader.modelcheck.search.checks import ends_check, explore, plan_models, rank_by_size, run_check
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.exploration import RemarkCallback, report_unstarted, report_unstarted_liveness
from oneleader.modelcheck.search.no_compiler import count_python_states
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.proof_race import SafetyProver, open_race
from oneleader.modelcheck.search.sampling_turns import sample_in_turns
from oneleader.modelcheck.search.verdict import Answer, Exploration, Verdict
from oneleader.modelcheck.search.witnesses import complete_coverage
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

SizeCallback = Callable[[Sequence[Exploration]], None]
"""Receives the explorations of one size and its bounds, once all of them hold or only await their liveness checks."""


def run_series(
    protocol: Protocol,
    checks: Sequence[Check],
    options: Options,
    on_remark: RemarkCallback,
    on_size: SizeCallback,
    prover: SafetyProver | None = None,
    is_interrupted: Callable[[], bool] = lambda: False,
) -> Generator[Verdict]:
    """Yield the verdict of each check once it is final, up to the first violation. Raises like `run_check`.

    Close the iterator to stop its workers. The `prover` runs beside the safety searches if they take long.
    `is_interrupted` tells whether the caller has received Ctrl-C since the last verdict.
    """
    if options.sampling is not None:
        yield from sample_in_turns(protocol, checks, options, options.sampling, on_remark)
        return
    tracker = _Tracker(plan_series(protocol, checks, options), on_size, is_interrupted)
    waiting: list[Verdict] = []
    python_states = 0
    with (
        open_race(tracker.models, prover, options.run) as race,
        BackgroundExplorer(
            tracker.models, replace(options, race=race, on_large_search=None), partial(explore, may_defer=True)
        ) as background,
    ):
        for check, next_check in zip_longest(checks, checks[1:]):
            verdict = run_check(
                protocol,
                check,
                replace(options, python_states=python_states, race=race),
                on_remark=on_remark,
                reuse=is_reuse_enabled(),
                next_check=next_check,
                background=background,
                decide=partial(tracker.explore, may_defer=True),
                rank=rank_by_size,
            )
            verdict = complete_coverage(verdict, check, options)
            python_states += count_python_states(verdict.explorations)
            if verdict.is_interrupted and verdict.answer is Answer.UNKNOWN and (found := background.interrupt()):
                waiting += _add_violation(verdict, found, checks, options)
                break
            if waiting or any(search.is_deferred for search in verdict.explorations):
                waiting.append(verdict)
            else:
                yield verdict
            if verdict.answer is Answer.VIOLATED or verdict.is_interrupted:
                break
    yield from _check_deferred(waiting, options, tracker)


def _add_violation(verdict: Verdict, found: Exploration, checks: Sequence[Check], options: Options) -> list[Verdict]:
    """Return an interrupted verdict together with a worker's violation, which may belong to a later check."""
    protocol = verdict.protocol
    found = replace(found, stopped_after=Status.CANCELLED)
    others = [search for search in verdict.explorations if search.model != found.model]
    if found.model in verdict.skipped_models or len(others) < len(verdict.explorations):
        skipped = tuple(model for model in verdict.skipped_models if model != found.model)
        return [build_verdict(protocol, verdict.check, [*others, found], skipped)]
    check = next(check for check in checks if found.model in plan_models(protocol, check, options))
    skipped = tuple(model for model in plan_models(protocol, check, options) if model != found.model)
    return [verdict, build_verdict(protocol, check.name, [found], skipped)]


def plan_series(protocol: Protocol, checks: Sequence[Check], options: Options) -> list[Model]:
    """Return the models of all checks, in the order of the first pass."""
    models: list[Model] = []
    with suppress(SpecError):  # The check reports its own errors, and no later one runs.
        for check in checks:
            models += sorted(plan_models(protocol, check, options), key=rank_by_size)
    return models


def _check_deferred(verdicts: Sequence[Verdict], options: Options, tracker: _Tracker) -> Iterator[Verdict]:
    """Yield the verdicts with their deferred liveness checks, unless the first pass has ended the command."""
    searches = [search for verdict in verdicts for search in verdict.explorations]
    deferred = [search for search in searches if search.is_deferred]
    models = [search.model for search in deferred]
    has_ended = any(ends_check(search, options.run) for search in searches)

    def resume(model: Model, options: Options) -> Exploration:
        return explore(model, options, safety=deferred[models.index(model)])

    # This process starts with the first model, so no worker is needed for that.
    with BackgroundExplorer(models[1:], options, resume) as background:
        if not has_ended:
            background.start()
        for verdict in verdicts:
            results = list(verdict.explorations)
            for index, search in sorted(enumerate(results), key=lambda entry: rank_by_size(entry[1].model)):
                if search.is_deferred and not has_ended:
                    results[index] = tracker.explore(
                        search.model, options, safety=search, reuse=is_reuse_enabled(), background=background
                    )
                    has_ended = ends_check(results[index], options.run)
            final = build_verdict(verdict.protocol, verdict.check, results, verdict.skipped_models)
            yield final
            if final.answer is Answer.VIOLATED:
                return


class _Tracker:
    """Numbers the models in the lines of progress, and announces each size whose models have all passed."""

    def __init__(self, models: Sequence[Model], on_size: SizeCallback, is_interrupted: Callable[[], bool]) -> None:
        self._is_interrupted = is_interrupted
        self.models = models
        self._on_size = on_size
        self._results: dict[int, Exploration] = {}

    def explore(self, model: Model, options: Options, **arguments: Any) -> Exploration:
        """Call `checks.explore`."""
        if self._is_interrupted():
            safety = arguments.get("safety")
            return (
                report_unstarted(model)
                if safety is None
                else report_unstarted_liveness(safety, Status.CANCELLED, options.run)
            )
        siblings = [
            number for number, other in enumerate(self.models) if _identify_size(other) == _identify_size(model)
        ]
        own = [
            number for number in siblings if self.models[number].given == model.given and self.models[number] == model
        ]
        if len(self.models) > 1:
            options = options.with_run(options.run.labelled(f"model {own[0] + 1} of {len(self.models)}"))
        exploration = explore(model, options, **arguments)
        self._results |= dict.fromkeys(own, exploration)
        results = [self._results[number] for number in siblings if number in self._results]
        have_passed = all(result.answer is Answer.HOLDS or result.is_deferred for result in results)
        is_repeated = "safety" in arguments and any(result.is_deferred for result in results)
        if have_passed and len(results) == len(siblings) and not model.for_proofs and not is_repeated:
            self._on_size(results)
        return exploration


def _identify_size(model: Model) -> tuple[object, ...]:
    return model.sizes, model.caps.declared, model.channel, model.for_proofs
