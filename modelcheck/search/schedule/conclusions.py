"""Derive the verdicts of a request from its record, whether or not the plan has ended."""

import math
from dataclasses import replace

from oneleader.modelcheck.base.scheduler import time_stage
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import list_timely_properties
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.witnesses import borrow_coverage, complete_coverage
from oneleader.modelcheck.search.safety.full_links import account_for_full_links, state_full_links
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.schedule.record import Entry
from oneleader.modelcheck.search.schedule.tasks import Agenda
from oneleader.modelcheck.search.verdict import UNTESTED_TIMING, PythonLimit, Verdict, attach_timely_results
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import is_deferring, wait_for_checks


class Conclusions:
    """The verdicts so far, in the order of the checks. None holds before the compilation checks have passed."""

    def __init__(self, agenda: Agenda) -> None:
        self._agenda, self._request = agenda, agenda.request
        self._announced: dict[Entry, bool] = {}
        self.verdicts: list[Verdict] = []

    @property
    def is_violated(self) -> bool:
        walks = self._agenda.walks
        return (
            any(entry.is_violated for entry in self._agenda.record.entries)
            or (self._request.needs_coverage and any(verdict.answer is Answer.VIOLATED for verdict in self.verdicts))
            or (self._request.is_strict and (walks.beyond is not None or walks.ends_at_stall))
        )

    def needs(self, entry: Entry) -> bool:
        """Return whether some verdict still waits for a model."""
        return entry.is_open and any(entry in group and not _is_finished(group) for group in self._agenda.groups)

    def update(self, options: Options) -> None:
        """Conclude the finished checks. Raises KeyboardInterrupt."""
        for group in self._agenda.groups[len(self.verdicts) : len(self._request.checks)]:
            if self.is_violated or not _is_finished(group):
                return
            verdict = account_for_full_links(self._build(group), self._request.checks[len(self.verdicts)], options)
            verdict = self._confirm(self._add_coverage(verdict, options), options)
            self._publish(verdict)
            raise_if_interrupted(verdict)

    def finish(self, status: Status | None, options: Options) -> None:
        """Add the remaining verdicts up to the first violation. `status` says what has stopped the plan."""
        agenda, walks = self._agenda, self._agenda.walks
        if walks.within is not None and not any(entry.is_violated for entry in agenda.record.entries):
            found = walks.within.to_exploration(options)
            agenda.record.add(FinishedSearch(replace(found, stopped_after=status)))
        violated = [index for index, group in enumerate(agenda.groups) if any(entry.is_violated for entry in group)]
        stalls = [stall for stall in walks.stalls if stall.trace.violation and not stall.trace.violation.excuses]
        if violated:
            self._finish_violated(violated[0], status, options)
        elif self._request.is_strict and walks.beyond is not None:
            self.verdicts.clear()  # Which searches have ended by now depends on the cache.
            self._publish(
                build_verdict(self._request.protocol, walks.beyond.check, [walks.beyond.to_exploration(options)], ())
            )
        elif self._request.is_strict and stalls:
            self.verdicts.clear()
            stall = stalls[0].to_exploration(options)
            self._publish(build_verdict(self._request.protocol, self._request.checks[0].name, [stall], ()))
        elif not self.is_violated:
            if status is not None:
                self._finish_stopped(status, options)
            self._account_for_tests(status, options)
        if self._request.timely is not None:
            self.verdicts = attach_timely_results(self.verdicts, walks.timely)

    def _finish_violated(self, index: int, status: Status | None, options: Options) -> None:
        del self.verdicts[index:]
        reason = f"not finished, because the check {self._request.checks[index].name} is violated"
        for group in self._agenda.groups[len(self.verdicts) : index]:  # The JSON keeps the positions of the checks.
            self._publish(replace(state_full_links(self._build(group, status)), answer=Answer.UNKNOWN, reason=reason))
        verdict = state_full_links(self._build(self._agenda.groups[index], status))
        self._request_constants_check(verdict, options)  # A caller may wait for it, and then state what holds.
        self._publish(verdict)

    def _finish_stopped(self, status: Status, options: Options) -> None:
        groups = self._agenda.groups[len(self.verdicts) :]
        required = 0 if any(verdict.is_interrupted for verdict in self.verdicts) else 1
        while status is Status.CANCELLED and len(groups) > required and not any(entry.result for entry in groups[-1]):
            groups.pop()
        for group in groups:
            has_reason = any(
                not entry.is_open and entry.result and entry.result.answer is Answer.UNKNOWN for entry in group
            )
            if not has_reason and (waiting := [entry for entry in group if entry.is_open]):
                self._agenda.record.stop(waiting[0], status, options.run)
            verdict = self._build(group, status)
            # There is no time for longer links, so a size that needs them is withdrawn.
            check = self._request.checks[len(self.verdicts)]
            verdict = account_for_full_links(verdict, check, options, is_interrupted=status is Status.CANCELLED)
            if status is not Status.CANCELLED:
                verdict = self._confirm(verdict, options)
            self._publish(verdict)

    def _account_for_tests(self, status: Status | None, options: Options) -> None:
        """Note the tests that have not run. If the user has cut them short, a strict request is unknown."""
        request, walks = self._request, self._agenda.walks
        if not self.verdicts or self.verdicts[-1].answer is Answer.VIOLATED:
            return
        models = (entry.model for entry in self._agenda.record.entries)
        lacks_passes = request.allows_timely_runs and len(walks.timely_passes) < 2
        lacks_timely_runs = lacks_passes and any(map(list_timely_properties, models))
        if self.verdicts[-1].answer is Answer.UNKNOWN:
            if lacks_timely_runs and request.is_strict and status is Status.TIME:
                self.verdicts[-1] = replace(self.verdicts[-1], skipped_tests=UNTESTED_TIMING)
            return
        lacks_walks = request.walks is not None and not walks.has_finished
        is_unfinished = lacks_walks or lacks_timely_runs
        has_time_limit = options.limits.seconds or options.run.seconds_left < math.inf
        if is_unfinished and request.is_strict and (status is not None or has_time_limit):
            cause = "were interrupted" if status is Status.CANCELLED else "did not finish within the time limit"
            self._publish(replace(self.verdicts.pop(), answer=Answer.UNKNOWN, reason=f"the random walks {cause}"))
        elif reason := next(iter(walks.failures), "the random walks did not finish" if lacks_walks else ""):
            self.verdicts[-1] = replace(self.verdicts[-1], skipped_tests=reason)

    def _build(self, group: list[Entry], status: Status | None = None) -> Verdict:
        results = [entry.result for entry in group if entry.result is not None]
        skipped = tuple(entry.model for entry in group if entry.result is None)
        verdict = build_verdict(self._request.protocol, self._request.checks[len(self.verdicts)].name, results, skipped)
        return _mark_interrupted(verdict) if status is Status.CANCELLED else verdict

    def _add_coverage(self, verdict: Verdict, options: Options) -> Verdict:
        if not self._request.needs_coverage:
            return verdict
        log = time_stage("coverage", f"check {verdict.check}", options.run)
        check = self._request.checks[len(self.verdicts)]
        completed = borrow_coverage(verdict, self.verdicts) or complete_coverage(verdict, check, options)
        if completed is not verdict:
            log(completed.answer.value)
        return completed

    def _confirm(self, verdict: Verdict, options: Options) -> Verdict:
        """Wait for the compilation checks, unless the caller has deferred them too."""
        if verdict.is_interrupted:
            return verdict
        log = time_stage("compilation checks", f"check {verdict.check}", options.run)
        try:
            self._request_constants_check(verdict, options)
            if not is_deferring(self._request.options.run):
                wait_for_checks(options.run)
                log("passed")
        except KeyboardInterrupt:
            return _mark_interrupted(verdict)
        return verdict

    def _request_constants_check(self, verdict: Verdict, options: Options) -> None:
        if any(search.is_safe for search in verdict.explorations):
            models = [entry.model for entry in self._agenda.groups[len(self.verdicts)]]
            request_constants_check(models, options.run)

    def _publish(self, verdict: Verdict) -> None:
        self.verdicts.append(verdict)
        if verdict.explorations:
            self.verdicts[-1] = self._request.on_verdict(verdict)

    def announce_size(self, model: Model) -> None:
        """Announce the size of a model once its safety holds, and again once everything does."""
        entries = [
            entry for entry in self._agenda.record.entries if _identify_size(entry.model) == _identify_size(model)
        ]
        results = [entry.result for entry in entries if entry.result is not None]
        have_passed = all(result.answer is Answer.HOLDS or result.is_deferred for result in results)
        is_open = any(entry.is_open for entry in entries)
        is_news = self._announced.get(entries[0]) != is_open and not model.for_proofs
        if have_passed and len(results) == len(entries) and is_news:
            self._announced[entries[0]] = is_open
            self._request.on_size(results)


def _is_finished(group: list[Entry]) -> bool:
    is_cut_short = any(entry.result and entry.result.python_limit is PythonLimit.STATES for entry in group)
    return is_cut_short or not any(entry.is_open for entry in group)


def _mark_interrupted(verdict: Verdict) -> Verdict:
    """Return a verdict that does not hold, but keeps the sizes that have been announced."""
    if verdict.is_interrupted or not verdict.explorations:
        return verdict
    *earlier, last = verdict.explorations
    results = [*earlier, replace(last, stopped_after=Status.CANCELLED)]
    return build_verdict(verdict.protocol, verdict.check, results, verdict.skipped_models)


def _identify_size(model: Model) -> tuple[object, ...]:
    return model.sizes, model.caps.declared, model.channel, model.for_proofs
