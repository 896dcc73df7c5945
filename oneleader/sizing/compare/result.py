"""The data classes that hold the results of a comparison and the assumptions behind them."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, Searched, Tested
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.scopes import list_safety_questions, proves_size
from oneleader.modelcheck.evidence.table import Answer, Mark
from oneleader.modelcheck.fault_tolerance.excuses import Excuse
from oneleader.modelcheck.liveness.models.needs import Need, describe_needs, merge_needs
from oneleader.modelcheck.liveness.results import Handover, TimelyResult
from oneleader.modelcheck.proof.explain.facts import Induction
from oneleader.modelcheck.search.verdict import collect_needs
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.modelcheck.traces.trace import Trace
from oneleader.sizing.compare.check_results import (
    Facts,
    Figures,
    SafetyScope,
    find_answer,
    find_figures,
    find_safety,
    list_refuted,
)
from oneleader.sizing.compare.quorums import Quorum
from oneleader.sizing.compare.tolerance import Availability, Tolerance
from oneleader.sizing.compare.trials import Elections, IdleStatistics, Plan
from oneleader.sizing.compare.write_latency import Writes
from oneleader.sizing.compare.zones import Layout, Placement
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.trials.probe import SweepParameters
from oneleader.sizing.trials.world import World
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Protocol

NOT_ASKED = "not asked"
PROVED = "proved"
NOT_PROVED = "not proved"
OUT_OF_TIME = "the time limit was reached"
SCHEDULING_MARGIN = 0.1
"""The seconds by which a busy machine may lengthen a pause without making the recommended timers unsuitable."""


@immutable
class Assumptions:
    """The assumptions behind the figures, in addition to the spec.

    `within` gives the search bounds in the syntax of a check. `each` is the fraction of the time that each process is
    up. `samples` is the number of write latencies to sample. `given` has the values of the constants for the largest
    size, of which a smaller size takes the first.
    """

    within: str
    each: float
    world: World
    timers: Mapping[str, tuple[float, float]]
    plan: Plan
    samples: int
    given: Beginning = ()
    excuses: tuple[Excuse, ...] = ()
    """The states that the fault tolerance leaves out."""


@immutable
class SizeResult:
    """The results for one cluster size.

    `quorum` and `writes` are None if the spec has no quorums. `elections` and `idle` are None if the simulation never
    reached a stable leader or a trial violated the protocol; `problem` then gives the reason.
    """

    nodes: int
    protocol: Protocol
    model: Model
    quorum: Quorum | None
    tolerance: Tolerance
    availability: Availability
    writes: Writes | None
    elections: Elections | None
    idle: IdleStatistics | None
    problem: str
    searched: Facts
    """What the model checker's searches have established."""
    facts: tuple[Fact, ...] = ()
    """What the prover, the tests and earlier commands have established about this size."""
    violation: Trace | None = None
    """A run from the prover that violates safety beyond the bounds of the check."""
    timely: tuple[TimelyResult, ...] = ()
    """The findings of the timely runs."""
    is_unstable: bool = False
    """Whether a trial had no stable leader even before the crash."""

    @property
    def sizes(self) -> tuple[int, ...]:
        """The number of processes of each type."""
        return self.model.sizes

    @property
    def explored(self) -> Figures:
        return find_figures(self.searched)

    @property
    def needs(self) -> dict[str, tuple[Need, ...]]:
        """The conditions of the `recovers` properties, from the model check and from the timely runs."""
        sources = self.explored.needs, collect_needs((), self.timely)
        return {
            name: merge_needs(need for own in sources for need in own.get(name, ())) for own in sources for name in own
        }

    @property
    def violations(self) -> list[Refuted]:
        """The violations, starting with that of the searches."""
        return list_refuted((*self.searched, *self.facts))

    @property
    def answer(self) -> Answer:
        return Answer.VIOLATED if self.violations else find_answer(self.searched)

    @property
    def reason(self) -> str:
        return next((fact.reason for fact in self.violations), self.explored.reason)

    @property
    def violated(self) -> str:
        """The first property that is false, or an empty string."""
        return next((fact.name for fact in self.violations), "")

    @property
    def violated_in_trial(self) -> str:
        """The property that only a simulated trial has violated, if any. Such a violation has no trace."""
        return next((fact.name for fact in self.violations if fact.method is Method.SIMULATION), "")

    @property
    def is_unsafe_elsewhere(self) -> bool:
        """Whether safety fails in a run that the searches do not contain."""
        return self.violation is not None or bool(self.violated_in_trial)

    @property
    def safety(self) -> SafetyScope | None:
        """The runs in which the searches have found that safety holds."""
        return None if self.is_unsafe_elsewhere else find_safety(self.searched)

    @property
    def is_proved(self) -> bool:
        proofs = [fact for fact in self.facts if isinstance(fact, Proved)]
        return not self.is_unsafe_elsewhere and proves_size(self.protocol, proofs, self.sizes)

    @property
    def induction(self) -> Induction | None:
        """The details of the safety proof or of its failure, or None if the prover was not asked."""
        kind = Proved if self.is_proved else Open
        # An obstacle to the whole proof has no property, and says more than that of a single one.
        attempts = sorted((fact for fact in self.facts if isinstance(fact, kind)), key=lambda fact: bool(fact.name))
        return next((fact.detail for fact in attempts if isinstance(fact.detail, Induction)), None)

    @property
    def proof_status(self) -> str:
        if self.is_proved:
            return PROVED
        return NOT_ASKED if self.induction is None and not self.is_unsafe_elsewhere else NOT_PROVED

    @property
    def proved_goals(self) -> list[str]:
        """The `recovers` properties whose goal every quorum is proved to be able to reach."""
        violated = {fact.name for fact in self.violations}
        own = (fact for fact in self.facts if fact.method is Method.RECOVERY_PROOF and fact.scope.sizes == self.sizes)
        return [fact.name for fact in own if fact.name not in violated]

    @cached_property
    def has_safety_answer(self) -> bool:
        """Whether a property is violated, or every safety property holds at least within some bounds."""
        table = Ledger(self.protocol, self.state_facts("")).tabulate({Method.SEARCH: Mark.CHECKED})
        return table.answer is not Answer.UNKNOWN

    def state_facts(self, bounds: str) -> Iterator[Fact]:
        """Yield what each method says about each property, for a comparison with these bounds."""
        yield from self.violations
        yield from (fact for fact in self.facts if isinstance(fact, Open) and fact.method is Method.TIMELY_RUNS)
        declared = {claim.name: claim for claim in self.protocol.properties}
        questions = dict(list_safety_questions(self.protocol, self.sizes))
        unbounded = Scope.of_spec(self.protocol, self.sizes)
        is_proved = self.is_proved
        for name in property_names(self.protocol):
            without = sorted(kind.value for kind in declared[name].without) if name in declared else []
            excluded = f"without {' or '.join(without)}" if without else ""
            conditions = tuple(filter(None, [excluded, describe_needs(self.needs.get(name, ()))]))
            if name in questions:
                yield self._state_search(name, replace(questions[name], bounds=bounds), conditions)
                if is_proved:
                    yield Proved(name, questions[name], Method.INDUCTION, conditions)
            elif name in self.proved_goals:
                yield Proved(name, unbounded, Method.RECOVERY_PROOF, conditions)
            elif self.answer is Answer.HOLDS and declared[name].kind in LIVENESS_KINDS:
                kind = Tested if name in self.explored.tested else Searched
                yield kind(name, replace(unbounded, bounds=bounds), Method.SEARCH, conditions)

    def _state_search(self, name: str, scope: Scope, conditions: tuple[str, ...]) -> Searched | Open:
        """State a safety property. A search that has covered only the short runs leaves it open."""
        safety = self.safety
        is_exhaustive = safety is not None and safety.steps is None
        if not is_exhaustive and self.answer is not Answer.HOLDS:
            return Open(name, scope, Method.SEARCH, self.reason)
        if safety is not None and safety.lower_bounds:
            scope = replace(scope, bounds=safety.lower_bounds)
        return Searched(name, scope, Method.SEARCH, conditions, detail=self.explored)

    def add(self, *facts: Fact) -> SizeResult:
        return replace(self, facts=(*self.facts, *facts))


@immutable
class TimerAdvice:
    """The timers for one size or placement in an environment with pauses or a slow network.

    Attributes:
        cluster: The title of the size or the placement.
        current: The measurement of the spec's timers. If there is none, `problem` gives the reason.
        recommended: The measurement of acceptable timers, which may be the spec's, or None if none were found.
        lacks_margin: Whether the spec's timers fail only if the scheduler lengthens the pauses.
        failing_goal: A `recovers` property that has ruled out some otherwise acceptable timers.
        own_failing_goal: One that fails with the current timers, although they keep a leader.
    """

    cluster: str
    world: World
    ground: SweepParameters | None = None
    current: Measurement | None = None
    recommended: Measurement | None = None
    problem: str = ""
    lacks_margin: bool = False
    failing_goal: str = ""
    own_failing_goal: str = ""

    @property
    def rejects_current(self) -> bool:
        return self.current is not None and (self.recommended is None or not self.recommended.setting.own)


@immutable
class OpenDeadline:
    """A deadline that the test with the timers and round trips of one size or placement has not decided."""

    name: str
    cluster: str
    reason: str


@immutable
class Comparison:
    """The results for all sizes, in the order requested. `seconds` is the duration of the comparison."""

    protocol: Protocol
    assumptions: Assumptions
    of_sizes: tuple[SizeResult, ...]
    seconds: float
    placements: tuple[Placement, ...] = ()
    any_number_goal: str | None = None
    """The election goal that is proved for any number of nodes, if there is one."""
    placed_sizes: tuple[SizeResult, ...] = ()
    """The results of each placement, if the placements have different values of a constant."""
    timers: TimerAdvice | None = None
    is_stopped: bool = False
    """Whether a safety violation has ended the comparison, which then has no placements and no trials."""
    is_out_of_time: bool = False
    """Whether the time limit has ended a search or a proof, so that some cells may have weaker evidence."""
    failed_check: tuple[Refuted, ...] = ()
    """The violations that only the spec's first check or the test of the timers has found."""
    check_problem: str = ""
    """The first check's violation with the command that shows the run, or the reason why that check has no answer."""
    handovers: tuple[tuple[Model, Handover], ...] = ()
    """The time without a leader after each input that can end a leadership."""
    open_deadlines: tuple[OpenDeadline, ...] = ()
    leader_change: str = ""
    """A remark if the bounds of the sizes contain no change of leader."""
    unfinished: tuple[Open, ...] = ()
    """What keeps the answer unknown although every size has one."""

    @property
    def is_violated(self) -> bool:
        return bool(self.failed_check) or any(size.violations for size in self.all_sizes)

    @property
    def all_sizes(self) -> tuple[SizeResult, ...]:
        return (*self.of_sizes, *(size for size in self.placed_sizes if all(size is not own for own in self.of_sizes)))

    def add_failed_check(self, violations: Sequence[Refuted], problem: str) -> Comparison:
        """Return the comparison with these violations, each of which also counts for its size."""
        sizes = (size.add(*(fact for fact in violations if fact.scope.sizes == size.sizes)) for size in self.of_sizes)
        trusted = drop_contradicted_proofs(self.protocol, list(sizes))
        return replace(self, of_sizes=trusted, failed_check=tuple(violations), check_problem=problem)

    def add_timer_advice(self, advice: TimerAdvice | None) -> Comparison:
        """Return the comparison with the advice, and with any violation that the current timers cause."""
        advised = replace(self, timers=advice)
        if advice is None or advice.ground is None or not advice.own_failing_goal:
            return advised
        goal, sizes = advice.own_failing_goal, tuple(advice.ground.sizes.values())
        reason = f"{goal} fails with these timers and round trips"
        fact = Refuted(goal, Scope.of_spec(self.protocol, sizes), Method.TIMELY_RUNS, reason)
        return replace(advised, failed_check=(*self.failed_check, fact))

    def get_size(self, placement: Placement) -> SizeResult:
        """Return the results for the placement's nodes that do not depend on the failures of zones."""
        if self.placed_sizes:
            return self.placed_sizes[[own.layout for own in self.placements].index(placement.layout)]
        return next(size for size in self.of_sizes if size.nodes == sum(placement.layout.counts))


def drop_contradicted_proofs(protocol: Protocol, sizes: Sequence[SizeResult]) -> tuple[SizeResult, ...]:
    """Return the sizes without any proof if their ledger trusts none."""
    if not Ledger(protocol, (fact for size in sizes for fact in (*size.violations, *size.facts))).contradictions:
        return tuple(sizes)
    return tuple(replace(size, facts=tuple(f for f in size.facts if not isinstance(f, Proved))) for size in sizes)


def merge_comparisons(parts: Sequence[Comparison], nodes: Sequence[int], layouts: Sequence[Layout]) -> Comparison:
    """Combine comparisons that differ in their constants. Each size comes from the first part that has it."""
    if len(parts) == 1:
        return parts[0]
    if parts[-1].is_stopped:
        return replace(parts[-1], seconds=sum(part.seconds for part in parts))
    sizes = {size.nodes: size for part in reversed(parts) for size in part.of_sizes}
    placed = {each.layout: (each, part.get_size(each)) for part in parts for each in part.placements}
    return replace(
        parts[0],
        of_sizes=tuple(sizes[count] for count in nodes if count in sizes),
        seconds=sum(part.seconds for part in parts),
        is_out_of_time=any(part.is_out_of_time for part in parts),
        placements=tuple(placed[layout][0] for layout in layouts if layout in placed),
        placed_sizes=tuple(placed[layout][1] for layout in layouts if layout in placed),
    )
