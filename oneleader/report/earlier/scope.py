"""Read from a stored report what it covers, so that today's methods verify that and no more."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

import msgspec

from oneleader.build_id import is_this_build
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.build import CHECKS, FIRST_CHECK
from oneleader.report.earlier.bounds import apply_stated_bounds
from oneleader.report.earlier.formats import (
    FIRST_FORMAT_WITH_DESIGN,
    FIRST_FORMAT_WITH_ENVIRONMENT,
    FIRST_FORMAT_WITH_FINDINGS,
    FIRST_FORMAT_WITH_LOSSES,
    FIRST_FORMAT_WITH_SUBJECT,
    FIRST_FORMAT_WITH_TABLE,
)
from oneleader.report.earlier.lost_messages import mentions_old_messages, needs_old_messages, remove_loss, restore_loss
from oneleader.report.earlier.omissions import find_stated_omissions
from oneleader.report.earlier.weaker_results import restrict_evidence
from oneleader.report.evidence import Evidence
from oneleader.report.model import NO_INPUTS, AuthorInputs, ClaimStatus, Report, Statement
from oneleader.report.scope import Scope
from oneleader.report.subject import Subject
from oneleader.report.wording import Wording
from oneleader.spec.protocol import Check, Protocol, Row

TIMELY_FINDING = "not_claimed.real_timers"
NEEDLESS_ELECTIONS = "claim.needless_elections"


@dataclass(frozen=True)
class StatedScope(Scope):
    """The scope of a stored report. Its `wording` shows which kinds of results its author could state.

    A scope that `keeps_messages` searches under the report's condition that delayed messages can still arrive.
    """

    stored: Report
    wording: Wording
    is_thorough: bool = False
    keeps_messages: bool = False

    @property
    def author(self) -> AuthorInputs:
        inputs = self.stored.author_inputs if self.stored.format >= FIRST_FORMAT_WITH_DESIGN else NO_INPUTS
        inputs = inputs if self.prefers_deployed_sizes() else msgspec.structs.replace(inputs, nodes=())
        return inputs if self.follows_deployment() else msgspec.structs.replace(inputs, environment=None)

    def follows_deployment(self) -> bool:
        return self.stored.format >= FIRST_FORMAT_WITH_ENVIRONMENT

    def has_earlier_first_start(self) -> bool:
        return "covered.bootstrap_disposable" not in self.wording.phrases

    def is_strict(self) -> bool:
        return self.stored.format >= FIRST_FORMAT_WITH_TABLE

    def proves_first(self) -> bool:
        return self.stored.format >= FIRST_FORMAT_WITH_FINDINGS

    def covers_leader_change(self) -> bool:
        return "not_claimed.leader_change" in self.wording.phrases

    def prefers_deployed_sizes(self) -> bool:
        return self.stored.format >= FIRST_FORMAT_WITH_FINDINGS

    def get_memory_bytes(self) -> int:
        return super().get_memory_bytes() if self.is_strict() else 2**28

    def runs_later_checks(self, default: bool, *, is_proved: bool, has_counterexample: bool) -> bool:
        if self.is_strict():
            return default
        asked = self.stored.asked
        return CHECKS in asked or not (FIRST_CHECK in asked or is_proved or has_counterexample)

    def choose_crash_row(self, subject: Subject) -> Row | None:
        if self.stored.format < FIRST_FORMAT_WITH_SUBJECT:
            return None
        is_conditional = not self.is_strict() and mentions_old_messages(self.stored.tolerance)
        return remove_loss(subject.row) if is_conditional and subject.protocol.network.is_growing_set else subject.row

    def list_unfinished(self) -> tuple[str, ...]:
        return self.stored.unfinished or ()

    def list_checks(self, protocol: Protocol) -> tuple[Check, ...]:
        if is_this_build(self.stored.made_by):
            return protocol.checks
        checks = (apply_stated_bounds(check, self.stored, protocol) for check in protocol.checks)
        if self.keeps_messages:
            return tuple(replace(check, rows=tuple(map(remove_loss, check.rows))) for check in checks)
        return tuple(checks)

    def list_omissions(self, protocol: Protocol) -> Mapping[str, str]:
        return find_stated_omissions(self.stored, protocol)

    def narrow_subject(self, subject: Subject) -> Subject:
        return subject if self.stored.format >= FIRST_FORMAT_WITH_SUBJECT else replace(subject, deployment=None)

    def narrow_evidence(self, evidence: Evidence) -> Evidence:
        evidence = restore_loss(evidence, self.stored) if self.keeps_messages else evidence
        timely = [result for result in evidence.timely if self._covers_test(result)]
        dropped = [result.trace for result in evidence.timely if result not in timely and result.trace is not None]
        if not self.is_strict():  # Such a report states a livelock as a condition.
            dropped += [result.trace for result in timely if result.is_stall and result.trace is not None]
        if "claim.outages" not in self.wording.phrases:
            timely = [replace(result, times=None) for result in timely]
        timely = list(map(self._narrow_disturbances, timely))
        further = tuple(refuted for refuted in evidence.further if refuted.run not in dropped)
        return restrict_evidence(self.stored, replace(evidence, timely=tuple(timely), further=further))

    def _narrow_disturbances(self, result: TimelyResult) -> TimelyResult:
        """Keep only the disturbances and the hand-overs that the author's release has tried."""
        phrases = self.wording.phrases
        counts = tuple(own for own in result.disturbances if f"disturbance.{own.disturbance.value}" in phrases)
        return replace(result, disturbances=counts, handovers=result.handovers if "claim.handover" in phrases else ())

    def _covers_test(self, result: TimelyResult) -> bool:
        """Return whether the report has to agree with the result of a test with realistic timing."""
        if TIMELY_FINDING not in self.wording.phrases:
            return False
        if result.needs_restart and NEEDLESS_ELECTIONS not in self.wording.phrases:
            return False  # The author's `stays` said nothing about the time for which a process is down.
        if "claim.outages" in self.wording.phrases or result.is_certain:
            return True
        # An author who measured no outages took fewer runs, and may have missed what only some runs show.
        gaps = (gap for gap in self.stored.not_claimed if isinstance(gap, Statement) and gap.kind == TIMELY_FINDING)
        stated = [gap.values.get("name") for gap in gaps] + list(_list_violated(self.stored))
        return result.claim.name in stated

    def find_alternative(self, computed: Report, evidence: Evidence) -> StatedScope | None:
        """Return another way to verify a report of another build, if the result of this one may not refute it."""
        stored = self.stored
        if is_this_build(stored.made_by):
            return None
        conditional = [refuted for refuted in evidence.refuted if needs_old_messages(stored, refuted.name)]
        if conditional and evidence.protocol.network.is_growing_set and not (self.keeps_messages or self.is_strict()):
            return replace(self, keeps_messages=True)
        # The cheapest methods may stop at another violation, or only test what the author has searched.
        is_tested, was_tested = (any("tested" in check.answer for check in own.checks) for own in (computed, stored))
        may_differ = stored.standing is computed.standing is ClaimStatus.REFUTED or (is_tested and not was_tested)
        return replace(self, is_thorough=True) if may_differ and not self.is_thorough else None


def _list_violated(report: Report) -> Iterator[str]:
    return (row.name for row in report.properties if row.answer == Result.VIOLATED.value)


def list_unrecorded_inputs(stored: Report) -> Iterator[str]:
    """Yield what a reader cannot verify about the author's inputs, because the report's format does not record it."""
    inputs = stored.author_inputs
    if inputs.settings is not None and stored.format < FIRST_FORMAT_WITH_SUBJECT:
        yield "that the configuration lists the spec's `actions`, or any other key that this format does not record"
    if inputs.baseline is not None and stored.format < FIRST_FORMAT_WITH_LOSSES:
        yield "that the changes keep the baseline's guarantees, which this format does not state"
