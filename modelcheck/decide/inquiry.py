"""The one way to ask for a verdict. `decide` follows a plan, whose steps enter their facts in a ledger.

A step is one method, such as the cheap search or the proof from a stored invariant. All steps work on the same
`Inquiry`, so a plan may have searches and proofs in any order. A step that is to run beside the following ones starts a
job, and registers it with `Inquiry.cleanup`.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from typing import TYPE_CHECKING

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Fact, Open, Proved, Refuted
from oneleader.modelcheck.evidence.ledger import ONLY_VIOLATIONS, Grades, Ledger
from oneleader.modelcheck.evidence.table import Table
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

if TYPE_CHECKING:
    from oneleader.modelcheck.liveness.results import TimelyResult
    from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
    from oneleader.modelcheck.proof.task import Conclusion, ProofTask
    from oneleader.modelcheck.search.advice.iterative_bounds import DeepeningResult
    from oneleader.modelcheck.search.schedule.tasks import Agenda
    from oneleader.modelcheck.search.verdict import Verdict


class End(Enum):
    """What a step returns instead of a `Reason` if no later one is needed."""

    DECIDED = auto()


type Step = Strategy[Inquiry, End]


@immutable
class Plan:
    """The steps of a command in their order.

    Attributes:
        prepare: Starts whatever runs beside all steps, and returns their context.
        conclude: Enters the facts that are known only once the steps have ended, for the reason that it is given.
        needs_every_step: Whether no step can stand in for another. One that runs out of time may then have left no
            fact, and the table would not show the gap, so `follow` raises OutOfTimeError.
    """

    steps: tuple[Step, ...]
    prepare: Callable[[Inquiry, RunContext], RunContext] = lambda _, run: run
    conclude: Callable[[Inquiry, End | Reason], None] = lambda *_: None
    needs_every_step: bool = False


@dataclass(eq=False)
class Inquiry:
    """A request in progress. Besides the ledger, it has the engines' own results, which a renderer shows in detail.

    Attributes:
        verdicts: The verdicts of the checks, up to the first violation.
        agenda: The model checker's state after its last search.
        deepening: The result of the search with larger bounds.
        timely: The results of the timely runs that a proof has to state as conditions.
        liveness_failure: A violation of a liveness property, after which only safety is still proved.
        conclusion: The final result of the prover.
        finished_checks: How many of the spec's checks have run around the proof.
        has_sought_violation: Whether the cheap search for a violation has had its turn.
        is_interrupted: Whether Ctrl-C has ended a search, whose partial results are kept.
        wait_for_source_check: Returns once the spec has been compared with its text.
        cleanup: Stops the work that outlives its step.
    """

    request: Request
    ledger: Ledger
    verdicts: list[Verdict] = field(default_factory=list)
    agenda: Agenda | None = None
    deepening: DeepeningResult | None = None
    timely: tuple[TimelyResult, ...] = ()
    liveness_failure: ProofFailure | None = None
    conclusion: Conclusion | None = None
    finished_checks: int = 0
    has_sought_violation: bool = False
    is_interrupted: bool = False
    wait_for_source_check: Callable[[], object] = lambda: None
    cleanup: ExitStack = field(default_factory=ExitStack)

    @property
    def task(self) -> ProofTask:
        assert self.request.task is not None, "a plan with steps of the prover needs a task"
        return self.request.task

    @property
    def has_searched_safety(self) -> bool:
        """Whether the last search has found each of its models safe, apart from those that only serve a proof."""
        agenda = self.agenda
        return agenda is not None and all(entry.is_safe or entry.model.for_proofs for entry in agenda.record.entries)

    def follow(self, plan: Plan, run: RunContext) -> None:
        """Take the steps of a plan until one decides the request. Another plan may continue from the results."""
        with self.cleanup:
            take_steps = _take_every_step if plan.needs_every_step else run_strategies
            end = take_steps(plan.steps, self, plan.prepare(self, run))
        plan.conclude(self, end)


def _take_every_step(steps: Iterable[Step], inquiry: Inquiry, run: RunContext) -> End | Reason:
    for step in steps:
        if run_strategies((step,), inquiry, run) is Reason.OUT_OF_TIME:
            raise OutOfTimeError
    return End.DECIDED


def decide(request: Request, plan: Plan, run: RunContext) -> Inquiry:
    """Answer a request. A caller that shows results meanwhile calls `open_inquiry` and `follow` itself."""
    inquiry = open_inquiry(request, run)
    inquiry.follow(plan, run)
    return inquiry


def plan_method(attempt: Callable[[RunContext], Iterable[Fact]]) -> Plan:
    """Return the plan of a command with a single method of its own. It enters each fact as soon as that is yielded."""

    def enter_facts(inquiry: Inquiry, run: RunContext) -> End:
        for fact in attempt(run):
            inquiry.ledger.add(fact)
        return End.DECIDED

    return Plan((Strategy("", enter_facts),), needs_every_step=True)


def judge(protocol: Protocol, facts: Iterable[Fact], run: RunContext, required: Grades = ONLY_VIOLATIONS) -> Table:
    """Return the table of facts that were established about another form of the spec, and pass them on."""
    ledger = open_ledger(protocol, run)
    ledger.add(*facts)
    return ledger.tabulate(required)


def open_inquiry(request: Request, run: RunContext) -> Inquiry:
    has_own_proofs = request.task is None or request.task.has_own_assumptions
    return Inquiry(request, open_ledger(request.protocol, run, shares_proofs=has_own_proofs))


def open_ledger(protocol: Protocol, run: RunContext, *, shares_proofs: bool = True) -> Ledger:
    """Return an empty ledger that stores its violations, and its proofs if they have the spec's own assumptions."""
    return Ledger(protocol, keep=partial(_keep, protocol, run, shares_proofs=shares_proofs))


def _keep(protocol: Protocol, run: RunContext, facts: Sequence[Fact], *, shares_proofs: bool) -> None:
    from oneleader.modelcheck.decide.known_proofs import keep_proofs
    from oneleader.modelcheck.decide.known_runs import keep_run

    runs = {id(fact.run): fact.run for fact in facts if isinstance(fact, Refuted) and fact.run is not None}
    for trace in runs.values():
        keep_run(protocol, trace, run)
    lasting = [fact for fact in facts if isinstance(fact, Proved) or (isinstance(fact, Open) and fact.is_final)]
    if lasting and shares_proofs:
        keep_proofs(protocol, lasting, run)
