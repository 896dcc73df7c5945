"""Keep the best evidence for each question of a command, so that it can show what it knows at any time."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import assert_never

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import liveness_properties, make_stopped_result
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.search.answers import (
    PROVED_REASON,
    add_liveness_answers,
    decide_exploration,
    describe_exhaustive_search,
    iter_property_results,
    report_unstarted,
)
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.schedule.evidence import (
    Evidence,
    FinishedSearch,
    LivenessCheck,
    PartialSearch,
    SafetyProof,
    answers,
    is_same_model,
)
from oneleader.modelcheck.search.verdict import Exploration, Result
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.spec.protocol import Property

DEFERRED_REASON = "the check ended before its liveness properties"


@dataclass(eq=False)
class Entry:
    """What is known about one model. Only a `Record` changes it.

    Attributes:
        claims: The liveness properties that are asked about.
        result: What a verdict shows for the model, or None if safety is still open.
        partial: The furthest safety search that has not ended.
        liveness: The liveness results by name, including those that wait for safety.
        is_proved: Whether a proof covers safety. The `result` still needs a brief search for witnesses.
    """

    model: Model
    claims: list[Property]
    result: Exploration | None = None
    partial: Exploration | None = None
    liveness: dict[str, LivenessResult] = field(default_factory=dict)
    is_proved: bool = False

    @property
    def is_open(self) -> bool:
        return self.result is None or self.result.is_deferred

    @property
    def is_safe(self) -> bool:
        return self.result is not None and self.result.is_safe

    @property
    def is_violated(self) -> bool:
        return self.result is not None and self.result.answer is Answer.VIOLATED

    def list_open_questions(self) -> list[Question]:
        """Return safety first, and then the liveness properties in the order of the spec."""
        claims = [claim for claim in self.claims if claim.name not in self.liveness]
        safety = [Question(self.model)] if self.result is None else []
        return [*safety, *(Question(self.model, claim) for claim in claims if self.is_open)]


class Record:
    """One entry for each distinct model. A violation replaces any other result, and nothing replaces a violation."""

    def __init__(self, models: Iterable[Model], options: Options, *, asks_liveness: bool = True) -> None:
        self.entries: list[Entry] = []
        self.proofs: list[SafetyProof] = []
        self._options = options
        for model in models:
            if not any(is_same_model(entry.model, model) for entry in self.entries):
                self.entries.append(Entry(model, liveness_properties(model) if asks_liveness else []))

    def get_entry(self, model: Model) -> Entry:
        return next(entry for entry in self.entries if is_same_model(entry.model, model))

    def is_proved(self, model: Model) -> bool:
        """Return whether a proof covers the safety of a model, which need not have an entry."""
        return any(answers(proof, Question(model)) for proof in self.proofs)

    def add(self, evidence: Evidence) -> None:
        """Give the evidence to every question that it answers."""
        if isinstance(evidence, SafetyProof):
            self.proofs.append(evidence)
        for entry in (entry for entry in self.entries if not entry.is_violated):
            match evidence:
                case FinishedSearch(exploration=exploration):
                    if answers(evidence, Question(entry.model)):
                        self._add_search(entry, exploration)
                case PartialSearch(exploration=exploration):
                    if is_same_model(exploration.model, entry.model):
                        entry.partial = exploration
                case LivenessCheck():
                    if any(answers(evidence, question) for question in entry.list_open_questions()):
                        self._add_liveness(entry, evidence)
                case SafetyProof():
                    entry.is_proved |= answers(evidence, Question(entry.model))
                case _:
                    assert_never(evidence)

    def stop(self, entry: Entry, status: Status, run: RunContext) -> None:
        """Close the open questions of a model as unknown, because of Ctrl-C or a time limit."""
        if entry.result is None:
            entry.result = report_unstarted(entry.model, status, run)
            if entry.partial is not None and entry.partial.outcome is not None:
                outcome = replace(entry.partial.outcome, status=status)
                _, reason = decide_exploration(entry.model, outcome, None, None, False, run)
                has_violation = entry.partial.answer is Answer.VIOLATED  # Disjoint quorums need no run.
                entry.result = replace(
                    entry.partial, outcome=outcome, reason=entry.partial.reason if has_violation else reason
                )
        elif entry.is_open:
            claim = entry.list_open_questions()[0].claim
            if claim is not None and all(result.stopped is not status for result in entry.liveness.values()):
                entry.liveness[claim.name] = make_stopped_result(claim, status)
            entry.result = self._combine(entry.result, entry.liveness, is_final=True)

    def abandon(self, entry: Entry, run: RunContext) -> None:
        """Call `stop` for lack of time, but without the figures of an unfinished search."""
        entry.partial = None
        self.stop(entry, Status.TIME, run)

    def _add_search(self, entry: Entry, exploration: Exploration) -> None:
        if entry.is_open or exploration.answer is Answer.VIOLATED:
            entry.result = exploration
            entry.liveness |= {result.claim.name: result for result in exploration.liveness}
            lacks_liveness = len(exploration.liveness) < len(entry.claims)
            if lacks_liveness and (exploration.answer is Answer.HOLDS or exploration.is_deferred):
                entry.result = self._combine(exploration, entry.liveness)

    def _add_liveness(self, entry: Entry, check: LivenessCheck) -> None:
        name = check.result.claim.name
        entry.liveness[name] = check.result
        if entry.result is not None:
            safety = replace(entry.result, remarks=(*entry.result.remarks, *check.remarks))
            entry.result = self._combine(safety, entry.liveness)
        elif check.result.is_violated:
            assert entry.partial is not None, "the small search comes first"
            entry.result = self._combine(entry.partial, {name: check.result})

    def _combine(
        self, safety: Exploration, results: dict[str, LivenessResult], *, is_final: bool = False
    ) -> Exploration:
        """Add liveness results to a safety search that holds, or a violated one to any safety search."""
        model, outcome, options = safety.model, safety.outcome, self._options
        assert outcome is not None
        claims = liveness_properties(model)
        liveness = tuple(results[claim.name] for claim in claims if claim.name in results)
        reason = PROVED_REASON if safety.is_proved else describe_exhaustive_search([outcome])
        answer, reason = add_liveness_answers(
            liveness, Answer.HOLDS, reason, options.distribution is not None, options.run
        )
        has_disjoint_quorums = any(
            item.name == QUORUMS_INTERSECT and item.result is Result.VIOLATED for item in safety.properties
        )
        is_deferred = len(liveness) < len(claims) and answer is not Answer.VIOLATED and not is_final
        return replace(
            safety,
            answer=Answer.UNKNOWN if is_deferred else answer,
            reason=DEFERRED_REASON if is_deferred else reason,
            properties=tuple(
                iter_property_results(model, outcome, has_disjoint_quorums, liveness, is_proved=safety.is_proved)
            ),
            trace=next((result.trace for result in liveness if result.is_violated), None),
            liveness=liveness,
            is_deferred=is_deferred,
        )
