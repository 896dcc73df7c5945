"""Combine the default random walks with the searches of `check`.

The walks run once: when a search turns out to be large, or else after the first check. Neither moment depends on
timing. A violation within the bounds ends only a large search, because a small one soon has the shortest run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.base.budgets import UNREDUCED_SHORTENING_FACTOR
from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.liveness.check import SMALL_SIZE
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.search.checks import plan_models
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.exploration import RemarkCallback, report_unstarted, search_safety
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Answer, Exploration, Verdict
from oneleader.modelcheck.search.walk_plan import WalkScope
from oneleader.modelcheck.search.walks import WalkViolation, find_walk_violation
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import defer_checks
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

LARGE_CLUSTER_DEPTH = 12
"""A brief search of a large cluster rarely gets deeper, so it would only delay a longer run."""
TIME_SHARE = 0.25
"""The most of the user's remaining time that the walks may take from the searches."""


class SearchesSuperseded(BaseException):
    """The walks have decided the command. Like a cancellation, this passes the handlers of errors."""


@dataclass
class CheckWalks:
    """The walks of one command.

    Attributes:
        scope: How far they may go, or None if there are none.
        is_strict: Whether a violation beyond the bounds decides the command.
        on_beyond: Receives such a violation at once, if it does not.
        passed: The searches so far in which safety holds.
        tested: The models in which the walks have found no violation.
    """

    protocol: Protocol
    checks: Sequence[Check]
    options: Options
    scope: WalkScope | None
    is_strict: bool
    on_beyond: Callable[[WalkViolation], None]
    on_remark: RemarkCallback
    passed: list[Exploration] = field(default_factory=list)
    tested: list[Model] = field(default_factory=list)
    beyond: WalkViolation | None = None
    is_interrupted: bool = False
    _within: tuple[Check, WalkViolation] | None = None
    _has_run: bool = False
    _failures: list[str] = field(default_factory=list)

    def run_before_large_search(self, *safe: Model) -> None:
        """Raise SearchesSuperseded if the search is no longer needed, or KeyboardInterrupt after Ctrl-C."""
        self.run(*safe)
        if self._within is not None:
            raise SearchesSuperseded
        if self.is_interrupted:
            raise KeyboardInterrupt

    def run(self, *safe: Model) -> None:
        """Walk only once. A strict command raises SearchesSuperseded at a violation beyond its bounds."""
        if self._has_run or self.scope is None:
            return
        self._has_run = True
        options = self.options.with_run(
            self.options.run.take_share(TIME_SHARE).within(self.options.limits.seconds or None)
        )
        safe += tuple(search.model for search in self.passed)
        try:
            if found := find_walk_violation(
                self.protocol, self.checks, self.scope, options, safe, self._failures.append, self.tested.append
            ):
                self.is_interrupted = found.outcome.status is Status.CANCELLED
                self._classify(found)
        except KeyboardInterrupt:
            self.is_interrupted = True
        except OutOfTimeError:
            self._failures.append("the random walks did not finish within the time limit")

    def _classify(self, found: WalkViolation) -> None:
        for check in self.checks:
            with suppress(SpecError):  # The check reports its own errors.
                for model in plan_models(self.protocol, check, self.options):
                    if moved := found.move_to(model):
                        self._within = check, moved
                        return
        self.beyond = found
        if self.is_strict:
            raise SearchesSuperseded
        self.on_beyond(found)

    def conclude(self, verdicts: Sequence[Verdict]) -> list[Verdict]:
        """Return the verdicts of the command, given those of the searches that have ended."""
        if any(search.answer is Answer.VIOLATED for verdict in verdicts for search in verdict.explorations):
            return list(verdicts)
        if self.is_strict and self.beyond is not None:
            # Which searches have ended by now depends on the cache, so they are left out.
            return [build_verdict(self.protocol, self.beyond.check, [self.beyond.to_exploration(self.options)], ())]
        if self._within is not None:
            check, found = self._within
            index = self.checks.index(check)
            skipped = (self._report_skipped(earlier, check) for earlier in self.checks[len(verdicts) : index])
            return [*verdicts[:index], *skipped, self._build_verdict(check, self._shorten(found, verdicts))]
        failures = ["the random walks were interrupted"] if self.is_interrupted else self._failures
        if self.is_strict and failures and verdicts[-1].answer is Answer.HOLDS:
            return [*verdicts[:-1], replace(verdicts[-1], answer=Answer.UNKNOWN, reason=failures[0])]
        return list(verdicts)

    def report_interruption(self, verdicts: Sequence[Verdict]) -> Iterator[Verdict]:
        """Yield the verdicts that follow the given ones after a Ctrl-C between searches, with all that has passed."""
        self.is_interrupted = True
        if any(verdict.answer is Answer.VIOLATED or verdict.is_interrupted for verdict in verdicts):
            return
        for check in self.checks[len(verdicts) :]:
            models = plan_models(self.protocol, check, self.options)
            passed = [search for search in self.passed if search.model in models]
            if missing := [model for model in models if all(search.model != model for search in passed)]:
                yield self._build_verdict(check, report_unstarted(missing[0]))
                return
            yield self._build_verdict(check, replace(passed[-1], stopped_after=Status.CANCELLED))

    def _report_skipped(self, check: Check, violated: Check) -> Verdict:
        """Return a verdict for an unfinished check, so that the later ones keep their positions in the JSON."""
        verdict = build_verdict(self.protocol, check.name, [], tuple(plan_models(self.protocol, check, self.options)))
        reason = f"not finished, because the check {violated.name} is violated"
        return replace(verdict, answer=Answer.UNKNOWN, reason=reason)

    def _build_verdict(self, check: Check, last: Exploration) -> Verdict:
        models = plan_models(self.protocol, check, self.options)
        # A model is announced again after its liveness checks, and for each check that has it.
        latest = (next((item for item in reversed(self.passed) if item.model == model), None) for model in models)
        searches = [*(search for search in latest if search is not None and search.model != last.model), last]
        skipped = tuple(model for model in models if all(search.model != model for search in searches))
        return build_verdict(self.protocol, check.name, searches, skipped)

    def _shorten(self, found: WalkViolation, verdicts: Sequence[Verdict]) -> Exploration:
        """Return the result of a brief breadth-first search if that finds a violation too, or else the known one."""
        self.is_interrupted |= any(verdict.is_interrupted for verdict in verdicts)
        is_in_reach = max(found.trace.model.sizes) <= SMALL_SIZE or len(found.trace) <= LARGE_CLUSTER_DEPTH
        try:
            if is_in_reach and not self.is_interrupted:
                brief = self._search_briefly(found)
                if brief.trace is not None:
                    return brief
                self.is_interrupted = brief.is_interrupted
        except (KeyboardInterrupt, OutOfTimeError) as error:
            self.is_interrupted = isinstance(error, KeyboardInterrupt)
        if self.is_interrupted:
            found = replace(found, outcome=replace(found.outcome, status=Status.CANCELLED))
        return found.to_exploration(self.options)

    def _search_briefly(self, found: WalkViolation) -> Exploration:
        model, choice = found.trace.model, replace(self.options.choice, reduced_after=None)
        words = choice.shortening_words * (1 if steps_commute(model) else UNREDUCED_SHORTENING_FACTOR)
        states = 1 + words // Layout(model, frozenset()).words
        plain = replace(self.options, choice=choice, checkpoint_directory=None, distribution=None)
        label = f"{found.property_name} (violated; looking for a shorter run)"
        with defer_checks(plain.run.labelled(label)) as run:  # Only a violation counts, so no check is awaited.
            return search_safety(model, plain.with_limits(max_states=states, run=run), self.on_remark)
