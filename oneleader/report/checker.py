"""Run the model checker for a report, in such a way that a reader gets the same results on any machine.

The checks follow a plan without CPU budgets. The cheap search for a violation has some, so a report keeps only the run
that it finds, which a reader replays. `earlier_checks` says which results of `check` a report may take.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.decide.inquiry import Inquiry, decide, open_ledger
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.known_runs import RunFilter, find_run
from oneleader.modelcheck.decide.request import Listener, Request
from oneleader.modelcheck.decide.run_files import InvalidViolationError, replay_violation, write_violation
from oneleader.modelcheck.decide.search_plans import CHEAP_SEARCH, plan_repeatable_check
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.evidence import facts
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.evidence.scopes import covers
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.explain.facts import state_recovery
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.render.summary import describe_passed_size
from oneleader.modelcheck.replay.run import add_aftermath
from oneleader.modelcheck.search.advice.coverage_gaps import judge_coverage
from oneleader.modelcheck.search.advice.leader_change import cover_leader_change
from oneleader.modelcheck.search.advice.premises import add_unmet_premises
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import CHECK_ENGINE, Options, build_default_options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.source_check.pending import defer_checks, wait_for_checks
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report.earlier_checks import iter_earlier_results
from oneleader.report.evidence import add_leader_witness
from oneleader.report.model import StepDuration
from oneleader.report.scope import Scope
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Property, Protocol, Row

RAISED_CHECK = "change of leader"
"""The name under which the time limit notes the search of raised bounds. No declared check has a space in its name."""


@immutable
class ProverViolation:
    """A run that was found outside the checks, and the trace file from which it was replayed."""

    trace: Trace
    text: str


def read_violation(text: str, protocol: Protocol) -> ProverViolation:
    """Replay an untrusted trace file. Raises InvalidViolationError."""
    return ProverViolation(add_aftermath(replay_violation(text, protocol, with_liveness=True)), text)


@immutable
class _CertifiedProver:
    """A `RecoveryProver` that does not prove again what a certificate has."""

    protocol: Protocol
    proofs: tuple[RecoveryProof, ...]

    def __call__(
        self, model: Model, claim: Property, run: RunContext = DEFAULT_RUN, inputs: frozenset[str] = frozenset()
    ) -> bool:
        unconditional = (proof for proof in state_recovery(self.protocol, self.proofs) if not proof.conditions)
        is_proved = any(covers(proof, claim.name, facts.Scope.of_model(model)) for proof in unconditional)
        return is_proved or ScheduleProver()(model, claim, run, inputs)


@dataclass
class Checker:
    """The checks of one report. `on_result` receives a line for each result. 0 bytes mean all free memory."""

    protocol: Protocol
    run: RunContext
    scope: Scope
    on_result: Callable[[str], None]
    memory_bytes: int
    time_limit: TimeLimit = field(default_factory=TimeLimit)
    pace: Pace = field(default_factory=Pace)
    verdicts: list[Verdict] = field(default_factory=list)
    measured: list[StepDuration] = field(default_factory=list)

    @property
    def is_violated(self) -> bool:
        return any(verdict.answer is Answer.VIOLATED for verdict in self.verdicts)

    @property
    def _listener(self) -> Listener:
        return Listener(on_size=lambda searches: self.on_result(describe_passed_size(searches)))

    @property
    def _options(self) -> Options:
        return Options(
            Limits(self.run.jobs, self.memory_bytes, run=self.run),
            replace(CHECK_ENGINE, is_repeatable=True),
            pace=self.pace,
            recovery_prover=ScheduleProver(),
            recovery_budget=0 if self.scope.is_thorough else budgets.RECOVERY_BUDGET_STATES,
        )

    def run_checks(
        self, checks: Sequence[Check], proofs: Sequence[Proved] = (), recovery: Sequence[RecoveryProof] = ()
    ) -> None:
        """Decide what the proofs leave open. Most stored results are not used, because a reader would get others."""
        options, is_strict = self._options, self.scope.is_strict()
        if recovery:
            options = replace(options, recovery_prover=_CertifiedProver(self.protocol, tuple(recovery)))
        protocol = add_leader_witness(self.protocol)
        for check in checks:
            with defer_checks(self.run.labelled(f"check {check.name}")) as run:
                request = Request(
                    protocol,
                    (check,),
                    options,
                    is_strict=is_strict,
                    reuses_searches=False,
                    proofs=proofs,
                    evidence=list(iter_earlier_results(self.protocol, check, options, proofs)),
                    listener=self._listener,
                )
                inquiry = Inquiry(request, open_ledger(self.protocol, run))  # The witness is no part of the spec.
                inquiry.follow(plan_repeatable_check(self.time_limit, is_thorough=self.scope.is_thorough), run)
                (verdict,) = inquiry.verdicts
                if is_strict:
                    verdict = judge_coverage(protocol, check, verdict, options.with_run(run))
                self._announce(verdict)
                raise_if_interrupted(verdict)
                wait_for_checks(run)  # A report with a counterexample still lists what holds.
            self.measured += (_measure_exploration(check, exploration) for exploration in verdict.explorations)
            self.verdicts.append(verdict)
            if is_strict and self.is_violated:
                return

    def cover_leader_change(self, checks: Sequence[Check], proofs: Sequence[Proved]) -> None:
        """Raise the bounds of the checks that have run, unless they contain a change of leader."""
        if self.is_violated or not (self.scope.covers_leader_change() and self.run.budgets.tests_randomly):
            return
        own = [check for check in checks if any(verdict.check == check.name for verdict in self.verdicts)]
        last = cover_leader_change(
            self.verdicts, own, self._options, may_raise=True, search=self._search_raised_row, proofs=proofs
        )
        if last.reason != self.verdicts[-1].reason:
            self._announce(last)
        self.verdicts[-1] = last

    def _search_raised_row(self, protocol: Protocol, row: Row) -> Verdict:
        check = Check(RAISED_CHECK, (row,))
        with defer_checks(self.run.labelled(check.name)) as run:
            request = Request(protocol, (check,), self._options, reuses_searches=False, listener=self._listener)
            inquiry = Inquiry(request, open_ledger(self.protocol, run))
            inquiry.follow(plan_repeatable_check(self.time_limit, is_thorough=self.scope.is_thorough), run)
            (verdict,) = inquiry.verdicts
            raise_if_interrupted(verdict)
            wait_for_checks(run)
        return verdict

    def test_premises(self) -> None:
        """Look for a property that holds only because its premise is never true, if all checks have run."""
        if self.scope.is_strict() and len(self.verdicts) == len(self.protocol.checks):
            self.verdicts[-1] = add_unmet_premises(self.verdicts, self._options, is_strict=True)

    def seek_violation(self) -> ProverViolation | Verdict | None:
        """Run the cheap search of `check`, and look for a stored run.

        A violation that has no run for a reader to replay becomes a verdict.
        """
        protocol = self.protocol
        if is_known_to_pass(protocol):
            return None
        request = Request(
            protocol,
            protocol.checks,
            replace(build_default_options(ScheduleProver(), self.run.jobs), pace=self.pace),
            walks=WalkScope(),
            timely=WalkScope(),
            model_seconds=budgets.PREFLIGHT_CHECK_SECONDS,
            proofs=recall_proofs(protocol, self.run),
            listener=self._listener,
        )
        inquiry = decide(request, CHEAP_SEARCH, self.run.labelled("testing"))
        raise_if_interrupted(inquiry)
        for verdict in inquiry.verdicts:
            for search in (search for search in verdict.explorations if search.answer is Answer.VIOLATED):
                self._announce(verdict)
                with suppress(InvalidViolationError):
                    if search.trace is not None:
                        return read_violation(write_violation(search.trace), protocol)
                return replace(verdict, explorations=(search,), skipped=(), skipped_models=())
        stored = find_run(protocol, self.run, RunFilter(has_other_timers=bool(self.pace.timers)))
        return None if stored is None else read_violation(write_violation(stored), protocol)

    def _announce(self, verdict: Verdict) -> None:
        if verdict.answer is not Answer.HOLDS:
            self.on_result(f"check {verdict.check}: {verdict.answer.value} ({verdict.reason})")


def _measure_exploration(check: Check, exploration: Exploration) -> StepDuration:
    seconds = exploration.outcome.seconds if exploration.outcome is not None else 0.0
    seconds += sum(result.seconds for result in exploration.liveness)
    return StepDuration(what=f"check {check.name}, {describe_sizes(exploration.model)}", seconds=round(seconds, 2))
