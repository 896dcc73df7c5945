"""Define a request to the model checker, the work on each of its models, and the stages that do this work."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import cached_property

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_walks
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.search.reuse import EarlierRun, is_reusable
from oneleader.modelcheck.search.safety.exploration import RemarkCallback
from oneleader.modelcheck.search.safety.flooded_search import FloodMemory
from oneleader.modelcheck.search.safety.searcher import Searcher, SearchResult
from oneleader.modelcheck.search.schedule.background_proof import BackgroundProof, ProverNews
from oneleader.modelcheck.search.schedule.evidence import Evidence, FinishedSearch, SafetyProof
from oneleader.modelcheck.search.schedule.record import Entry, Record
from oneleader.modelcheck.search.schedule.resume import ExplorationCheckpoint
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Check, Property, Protocol

NO_ANSWER = "no answer"

type SafetyProver = Callable[[Sequence[Model], RunContext, bool, Callable[[], None]], Iterable[SafetyProof | Trace]]
"""Tries to prove that some models are safe. The flag allows a search for an invariant if no stored one suffices.

It calls the function once only the self-checks of a proof remain.
"""


def ignore(_: object) -> None:
    """Do nothing, as the default of a callback."""


@immutable
class Request:
    """The checks that a command wants decided, and the evidence that it accepts.

    Attributes:
        reuse: Whether results that hold are stored in the cache directory, and taken from there.
        model_seconds: The CPU budget of each model. Unlike a time limit, it is not part of the key of a stored result.
        asks_liveness: Whether the liveness properties are among the questions.
        walks: How far the random walks may go, or None if there are none.
        timely: The same for the timely runs, which look for stalls.
        is_strict: Whether a stall or a violation beyond the bounds decides the command.
        prover: What may replace the safety searches and the random walks.
        evidence: What the command already knows.
        known_runs: Yields the violations that earlier commands have found, or is None if they do not count.
        has_known_runs: Returns whether any are stored. The prover's violations count under the same condition.
        needs_coverage: Whether a vacuous check ends the work. Flooding and proofs then need further witnesses.
        on_size: Receives the results of one size and its bounds, once they hold or only await liveness checks.
        on_beyond: Receives a violation beyond the bounds at once, unless the request is strict.
        on_stall: Receives each stall at once.
        on_timely: Receives all results of the timely runs so far, after each of their passes.
        on_verdict: Receives each verdict that has a search as soon as it is known, and may add to it.
    """

    protocol: Protocol
    checks: Sequence[Check]
    options: Options
    reuse: bool = False
    model_seconds: float = math.inf
    asks_liveness: bool = True
    walks: WalkScope | None = None
    timely: WalkScope | None = None
    is_strict: bool = True
    prover: SafetyProver | None = None
    evidence: Sequence[Evidence] = ()
    known_runs: Callable[[], Iterable[Trace]] | None = None
    has_known_runs: Callable[[], bool] = lambda: True
    needs_coverage: bool = False
    on_remark: RemarkCallback = ignore
    on_size: Callable[[Sequence[Exploration]], None] = ignore
    on_beyond: Callable[[WalkViolation], None] = ignore
    on_stall: Callable[[WalkViolation], None] = ignore
    on_timely: Callable[[Sequence[TimelyResult]], None] = ignore
    on_verdict: Callable[[Verdict], Verdict] = lambda verdict: verdict

    @property
    def allows_timely_runs(self) -> bool:
        """Whether timely runs are requested and possible. They have no limit on their length."""
        return self.timely is not None and self.options.limits.max_depth is None


@dataclass
class WalkFindings:
    """What the random walks have found, mostly in models that no question is about.

    Attributes:
        tested: The models in which they have found no violation.
        within: A violation in a model of the record, which a small search may still find with a shorter run.
        failures: The reasons why some models were not walked.
        timely_passes: The passes of the timely runs that no time limit has cut short. True is that of small clusters.
        timely: The results of the timely runs, other than a dead end.
        stalls: The runs of those results that have one.
        ends_at_stall: Whether no further search is needed to classify the stalls.
    """

    has_finished: bool = False
    tested: list[Model] = field(default_factory=list)
    within: WalkViolation | None = None
    beyond: WalkViolation | None = None
    failures: list[str] = field(default_factory=list)
    timely_passes: set[bool] = field(default_factory=set)
    timely: list[TimelyResult] = field(default_factory=list)
    stalls: list[WalkViolation] = field(default_factory=list)
    ends_at_stall: bool = False


@dataclass(eq=False)
class Agenda:
    """A request in progress.

    Attributes:
        groups: The entries of each check, in the order of its declaration.
        tasks: The work on each entry, in the order in which a round visits them.
        attempts: The names of the stages for the whole spec that have been tried.
        cleanup: Stops the jobs that outlive their stage.
        proof: The job that may answer safety questions during any stage.
        overruns: The numbers of processes with which a stage has spent its budget on a property. It is then tried
            only with fewer.
    """

    request: Request
    record: Record
    groups: list[list[Entry]]
    tasks: list[Task] = field(default_factory=list)
    walks: WalkFindings = field(default_factory=WalkFindings)
    attempts: set[str] = field(default_factory=set)
    cleanup: ExitStack = field(default_factory=ExitStack)
    proof: BackgroundProof = field(default_factory=BackgroundProof)
    flooding: FloodMemory = field(default_factory=FloodMemory)
    overruns: dict[tuple[Stage, str], list[int]] = field(default_factory=dict)

    @property
    def declared_tasks(self) -> list[Task]:
        """The tasks in the order of the declarations."""
        return sorted(self.tasks, key=lambda task: self.record.entries.index(task.entry))

    @property
    def asks_only_liveness(self) -> bool:
        only, claims = self.request.options.only, self.request.protocol.properties
        return only is not None and only <= {claim.name for claim in claims if claim.kind in LIVENESS_KINDS}

    @property
    def is_refuted_by_stall(self) -> bool:
        """Whether a stall decides the answer. Properties that the user has named are searched in any case."""
        has_stall = any(result.is_stall and result.fails_strictly for result in self.walks.timely)
        return has_stall and self.request.is_strict and not self.asks_only_liveness

    @cached_property
    def walk_models(self) -> list[Model]:
        """The models of the random walks."""
        request, scope = self.request, self.request.walks
        if scope is None or not (checks := scope.checks or request.checks):
            return []
        return [target.model for target in plan_walks(request.protocol, checks, scope, request.options)]

    def list_unproved_walks(self) -> list[Model]:
        return [model for model in self.walk_models if not self.record.is_proved(model)]

    def take_proofs(self) -> None:
        for evidence in self.interpret(self.proof.take()):
            self.record.add(evidence)

    def interpret(self, results: Iterable[ProverNews]) -> Iterator[Evidence]:
        """Yield the evidence in the prover's results. A violation counts like one that the walks have found."""
        for news in results:
            if isinstance(news, SafetyProof):
                yield news
            elif self.walks.within is None:
                self.note_violation(news)
                within: Iterable[WalkViolation] = filter(None, [self.walks.within])
                yield from (FinishedSearch(found.to_exploration(self.request.options)) for found in within)

    def note_violation(self, found: WalkViolation) -> None:
        """Keep a violation from a walk, in a model of the record if one contains it."""
        walks = self.walks
        walks.within = next(filter(None, (found.move_to(entry.model) for entry in self.record.entries)), None)
        # A safety violation matters more than a dead end.
        if walks.within is None and (walks.beyond is None or found.outcome.violations):
            walks.beyond = found
            if not self.request.is_strict:
                self.request.on_beyond(found)


@dataclass(eq=False)
class Task:
    """What the stages of one model pass on to each other, apart from evidence.

    Attributes:
        paused: The engine and the result of the small search, if that has not finished.
        may_flood: Whether flooding is allowed, and has not failed.
        is_slow: Whether a stage has spent its budget.
        attempts: The stages that have been tried, each with the name of its liveness property or an empty string.
        cpu_seconds: The time of those stages.
    """

    agenda: Agenda
    entry: Entry
    checkpoint: ExplorationCheckpoint | None = None
    earlier_run: EarlierRun | None = None
    paused: tuple[Searcher, SearchResult] | None = None
    may_flood: bool = False
    is_slow: bool = False
    attempts: set[tuple[Stage, str]] = field(default_factory=set)
    cpu_seconds: float = 0.0

    @property
    def model(self) -> Model:
        return self.entry.model

    @property
    def request(self) -> Request:
        return self.agenda.request

    @property
    def is_small_cluster(self) -> bool:
        return max(self.model.sizes) <= SMALL_SIZE

    @property
    def has_many_states(self) -> bool:
        """Whether the safety search is known to be large. A stored result gives the same answer as a new search."""
        result = self.entry.result
        if result is None or result.outcome is None:
            return self.paused is not None
        is_reduced = result.is_proved or result.outcome.reduced_after is not None
        return is_reduced or result.outcome.states >= budgets.LARGE_SEARCH_STATES

    @property
    def is_native(self) -> bool:
        """Whether the native engine has searched the model."""
        search = self.entry.result or self.entry.partial
        return search is not None and search.engine == "native"

    @property
    def is_costly(self) -> bool:
        """Whether cheaper methods should come before any more work on this model or a later one."""
        return self.is_slow or (self.is_native and self.has_many_states)

    @property
    def may_restart(self) -> bool:
        """Whether stages have budgets. Starting again would waste a checkpoint, or the work of the slow engine."""
        return self.is_native and is_reusable(self.request.options)

    def is_required(self, claim: Property) -> bool:
        """Return whether a test of a liveness property is not enough.

        It is for the clusters above the smallest one of three or more, unless the user has selected something.
        """
        request = self.request
        if not request.options.recovery_budget or tuple(request.checks) != request.protocol.checks:
            return True
        sizes = (max(entry.model.sizes) for entry in self.agenda.record.entries if claim in entry.claims)
        return max(self.model.sizes) <= min((size for size in sizes if size >= SMALL_SIZE), default=SMALL_SIZE)

    def count_assignments(self) -> int:
        """Return for how many values of the constants the size of this model is checked."""
        return len({task.model.given for task in self.agenda.tasks if task.model.sizes == self.model.sizes})


@immutable
class SafetyStage:
    """A method for the safety question of a model. Its attempt may raise like `RunContext.check`."""

    name: str
    attempt: Callable[[Task, Options], Evidence | None]
    applies: Callable[[Task], bool] = lambda _: True
    cpu_seconds: float = math.inf


@immutable
class LivenessStage:
    """A method that is tried on each open liveness property of a model, each time with the whole budget."""

    name: str
    attempt: Callable[[Task, Property, Options], Evidence | None]
    applies: Callable[[Task, Property], bool]
    cpu_seconds: float = math.inf


@immutable
class SpecStage:
    """A method that is tried at most once, for all open questions together.

    Attributes:
        runs_ahead: Whether it may start on another core during the preceding round. It must not depend on that round.
            The workers of the next parallel round may run beside it too, so it can start no job.
        describe: Returns the result for the log, if the stage has no evidence for the record.
    """

    name: str
    attempt: Callable[[Agenda, Options], Iterable[Evidence]]
    applies: Callable[[Agenda], bool]
    cpu_seconds: float = math.inf
    runs_ahead: bool = False
    describe: Callable[[Agenda], str] = lambda _: NO_ANSWER

    def is_due(self, agenda: Agenda) -> bool:
        return self.name not in agenda.attempts and self.applies(agenda)


type Stage = SafetyStage | LivenessStage


@immutable
class Round:
    """Some stages, all of which are tried on one model before the next. None is tried twice on a question.

    Attributes:
        select: Yields the models. It sees the results for those that it has yielded.
        is_parallel: Whether workers may take models from the end.
        must_finish: Whether no later round has these stages.
    """

    select: Callable[[Agenda], Iterable[Task]]
    stages: tuple[Stage, ...]
    is_parallel: bool = False
    must_finish: bool = False


type Plan = tuple[Round | SpecStage, ...]
