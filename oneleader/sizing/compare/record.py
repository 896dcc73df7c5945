"""Keep the best evidence for each cell of a comparison, so that it can show what it knows at any time."""

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import cache

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.timely_plans import needs_timely_runs, state_timely_failures
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, state_run
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.scopes import proves_size
from oneleader.modelcheck.fault_tolerance.models import build_scenario_model
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.fault_tolerance.scenarios import Scenario, ScenarioResult, iter_crash_scenarios
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, RecoveryProof
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.sizing.compare.check_results import Facts, find_figures, find_safety, list_refuted, state_unknown
from oneleader.sizing.compare.proofs import Prover, find_violation
from oneleader.sizing.compare.quorums import compute_quorum
from oneleader.sizing.compare.request import Listener, Request
from oneleader.sizing.compare.result import OUT_OF_TIME, Comparison, SizeResult, drop_contradicted_proofs
from oneleader.sizing.compare.sizes import sizes_of
from oneleader.sizing.compare.tolerance import UNKNOWN_AVAILABILITY, Tolerance, compute_availability, evaluate_tolerance
from oneleader.sizing.compare.trials import SimulationResult, allows_all_trials
from oneleader.sizing.compare.write_latency import Writes, writes_of
from oneleader.sizing.compare.zones import Layout, Placement, analyze_placement
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind, Protocol

NOT_SAFETY = (*LIVENESS_KINDS, PropertyKind.REACHABLE)
STOPPED = "the comparison stopped at a safety violation"


@immutable
class ToleranceEvidence:
    """The results of the fault scenarios of one size, and what the engines were given.

    Attributes:
        proofs: The proofs of elections that the engines could use.
        is_sampled: Whether the exhaustive search was disabled, so that only random states could be tested.
        is_too_large: Whether the size is known to have too many states for an exhaustive search.
    """

    tolerance: Tolerance
    proofs: tuple[RecoveryProof, ...]
    is_sampled: bool
    is_too_large: bool


@immutable
class Cells:
    """What the searches have found out about one size. A field is None until a stage has filled it.

    Attributes:
        stored: What an earlier `check` has established about safety.
        brief: What brief searches show about safety.
        whole: The model check with the full limits, if the proofs had to wait for it.
        checked: The final model check.
        earlier_run: A run that violates safety, from an earlier command.
        refuting_run: Such a run from the model checker's cheap search for a violation.
        timely: The findings of the timely runs, once those have ended.
    """

    nodes: int
    sizes: tuple[int, ...]
    stored: Facts = ()
    brief: Facts | None = None
    whole: Facts | None = None
    checked: Facts | None = None
    tolerance: ToleranceEvidence | None = None
    earlier_run: Trace | None = None
    has_sought_violation: bool = False
    refuting_run: Trace | None = None
    timely: tuple[TimelyResult, ...] | None = None

    @property
    def best_check(self) -> Facts:
        """The check that says the most. Nothing replaces a violation."""
        checks = [check for check in (self.checked, self.whole, self.brief) if check is not None]
        if (decided := next(filter(list_refuted, checks), self.checked)) is not None:
            return decided
        return next(filter(find_safety, (self.stored, *checks)), ())

    @property
    def is_small(self) -> bool:
        """Whether a brief search has covered every state without reductions."""
        return find_figures(self.brief or ()).is_whole


class Record:
    """A comparison in progress.

    Attributes:
        cells: The results of each size, from the smallest upward.
        prover: The proofs in progress, or None if the request needs none.
        is_promising: Whether a proof of elections is likely to follow from an invariant.
        deadline: The moment at which the searches and the proofs end.
        is_out_of_time: Whether that has left out a stage, or cut one short.
        needs_timely_runs: Whether the answer depends on those. A report has its own.
        simulations: The trials of each size, followed by those of each placement.
        cleanup: Stops the jobs that outlive their stage.
    """

    def __init__(self, request: Request, listener: Listener, run: RunContext) -> None:
        protocol = request.protocol
        self.request, self.listener, self.settings = request, listener, request.build_settings()
        self.cells = {nodes: Cells(nodes, sizes_of(protocol, nodes)) for nodes in sorted(request.nodes)}
        needs_prover = request.proofs is None and request.prove is not False
        self.prover = Prover(protocol, request.nodes, run, is_required=bool(request.prove)) if needs_prover else None
        self.is_promising = False
        self.deadline = run.deadline
        self.is_out_of_time = False
        self.needs_timely_runs = request.proofs is None and needs_timely_runs(protocol, run)
        self.wait_for_trials: Callable[[], list[SimulationResult]] = list
        self.simulations: list[SimulationResult] = []
        self.cleanup = ExitStack()
        self._sample_writes = cache(self._sample_writes_uncached)
        self.build_model = cache(self._build_model_uncached)
        self._place = cache(self._place_uncached)

    @property
    def proofs(self) -> tuple[Fact, ...]:
        """The facts of the prover, or those of a report's certificate."""
        return self.request.proofs or (() if self.prover is None else self.prover.facts)

    @property
    def ledger(self) -> Ledger:
        """The proofs, and the violations that may contradict them."""
        violations = (fact for cells in self.cells.values() for fact in self.list_violations(cells))
        return Ledger(self.request.protocol, (*self.proofs, *violations))

    @property
    def smallest(self) -> Cells:
        return self.cells[min(self.cells)]

    def list_smaller(self, cells: Cells) -> list[Cells]:
        return [other for other in self.cells.values() if other.nodes < cells.nodes]

    def is_proved(self, cells: Cells) -> bool:
        return proves_size(self.request.protocol, self.ledger.proofs, cells.sizes)

    def is_fully_proved(self, cells: Cells) -> bool:
        """Return whether the proofs also cover the liveness properties of a size."""
        return self.is_proved(cells) and self.prover is not None and self.prover.proves_liveness(cells.sizes)

    def list_election_proofs(self, cells: Cells) -> tuple[RecoveryProof, ...]:
        """Return the proofs that the quorums of a size can elect a leader, with or without inputs."""
        return self._list_election_proofs(cells.nodes)

    def _list_election_proofs(self, size: int | None) -> tuple[RecoveryProof, ...]:
        details = (fact.detail for fact in self.ledger.proofs if fact.method is Method.ELECTION_PROOF)
        return tuple(proof for proof in details if isinstance(proof, RecoveryProof) and proof.size == size)

    def list_violations(self, cells: Cells) -> list[Refuted]:
        """Return the violation of a size's check, or else that of a run beyond the bounds of the check."""
        if refuted := list_refuted(cells.best_check):
            return refuted
        runs = (find_violation(self.proofs), cells.refuting_run, cells.earlier_run)
        trace = next((run for run in runs if run is not None and run.model.sizes == cells.sizes), None)
        if trace is None:
            return []
        fact = state_run(trace, Method.REPLAY)
        return [replace(fact, reason=f"{fact.name}: violated after {len(trace)} steps, in a run that the prover found")]

    def is_unsafe(self, cells: Cells) -> bool:
        others = {claim.name for claim in self.request.protocol.properties if claim.kind in NOT_SAFETY}
        return any(fact.name and fact.name not in others for fact in self.list_violations(cells))

    @property
    def must_stop(self) -> bool:
        """Whether safety is violated. A report goes on, because its reader has to get the same figures."""
        return self.request.proofs is None and any(map(self.is_unsafe, self.cells.values()))

    def summarize(self, seconds: float = 0.0) -> Comparison:
        """Return the results so far."""
        request, is_stopped = self.request, self.must_stop
        sizes = [self._summarize_size(self.cells[nodes]) for nodes in request.nodes]
        layouts = () if is_stopped else request.layouts
        placements = [self._place(layout, self._get_tolerance(sum(layout.counts))) for layout in layouts]
        if self.simulations:
            counts = (*request.nodes, *(sum(layout.counts) for layout in request.layouts))
            simulated = list(zip(counts, self.simulations, strict=True))
            sizes = [
                _add_trials(request.protocol, size, [trials for count, trials in simulated if count == size.nodes])
                for size in sizes
            ]
            placements = [
                replace(placement, elections=trials.elections, problem=trials.problem, is_unstable=trials.is_unstable)
                for placement, trials in zip(placements, self.simulations[len(sizes) :], strict=True)
            ]
        proved = {proof.goal for proof in self._list_election_proofs(None)}
        goal = next((goal for goal in ELECTION_GOALS if goal in proved), None)
        results = drop_contradicted_proofs(request.protocol, sizes), seconds, tuple(placements), goal
        return Comparison(
            request.protocol, request.assumptions, *results, is_stopped=is_stopped, is_out_of_time=self.is_out_of_time
        )

    def _get_tolerance(self, nodes: int) -> Tolerance:
        """Return the tolerance. Its searches and proofs may fire any timer, so a livelock leaves it open."""
        cells = self.cells[nodes]
        if cells.tolerance is None and not self.must_stop:
            return evaluate_tolerance(self.request.protocol, cells.sizes, _leave_open)
        if cells.tolerance is None:
            scenario = next(iter(iter_crash_scenarios(self.request.protocol, cells.sizes)))
            return Tolerance((ScenarioResult(scenario, Survival.UNKNOWN, (), 0, 0.0, STOPPED),), ())
        failures = (item for item in cells.timely or () if item.fails_strictly)
        stalls = (item for item in failures if item.claim.kind is PropertyKind.RECOVERS)
        if (stall := next(stalls, None)) is None:
            return cells.tolerance.tolerance
        return cells.tolerance.tolerance.withdraw(f"{stall.claim.name} fails with realistic timing")

    def _build_model_uncached(self, nodes: int) -> Model:
        request = self.request
        return build_scenario_model(request.protocol, request.row, self.cells[nodes].sizes, request.assumptions.given)

    def _summarize_size(self, cells: Cells) -> SizeResult:
        model, tolerance = self.build_model(cells.nodes), self._get_tolerance(cells.nodes)
        availability = UNKNOWN_AVAILABILITY
        if cells.tolerance is not None:
            each = self.request.assumptions.each
            availability = compute_availability(self.request.protocol, cells.sizes, tolerance, each)
        figures = compute_quorum(model), tolerance, availability, self._sample_writes(cells.nodes)
        problem = STOPPED if self.must_stop else ""
        violations = self.list_violations(cells)
        beyond = [fact for fact in violations if fact.run is not None]
        attempts = (fact for fact in self.proofs if not isinstance(fact, Refuted))
        proofs = (
            f for f in attempts if f.scope.sizes == cells.sizes or (isinstance(f, Proved) and None in f.scope.sizes)
        )
        stalls = [] if violations else state_timely_failures(cells.timely or ())[:1]
        is_untested = self.is_out_of_time and self.needs_timely_runs and cells.timely is None
        untested = [Open("", Scope.of_model(model), Method.TIMELY_RUNS, OUT_OF_TIME)] if is_untested else []
        searched = cells.best_check
        if self.is_out_of_time and not (statistics := find_figures(searched)).reason:
            searched += (state_unknown(self.request.protocol, cells.sizes, replace(statistics, reason=OUT_OF_TIME)),)
        return SizeResult(
            cells.nodes,
            self.request.protocol,
            model,
            *figures,
            elections=None,
            idle=None,
            problem=problem,
            searched=searched,
            facts=(*beyond, *stalls, *untested, *proofs),
            violation=find_violation(beyond),
            timely=cells.timely or (),
        )

    def _sample_writes_uncached(self, nodes: int) -> Writes | None:
        assumptions, world = self.request.assumptions, self.request.assumptions.world
        return writes_of(self.build_model(nodes), world.delay, world.store, assumptions.samples, assumptions.plan.seed)

    def _place_uncached(self, layout: Layout, tolerance: Tolerance) -> Placement:
        model, assumptions = self.build_model(sum(layout.counts)), self.request.assumptions
        return analyze_placement(
            model, tolerance, layout, assumptions.each, assumptions.world, assumptions.samples, assumptions.plan.seed
        )


def _leave_open(_protocol: Protocol, _sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
    return ScenarioResult(scenario, Survival.UNKNOWN, (), 0, 0.0, OUT_OF_TIME)


def _add_trials(protocol: Protocol, size: SizeResult, trials: Sequence[SimulationResult]) -> SizeResult:
    """Add the first of the trials. Mark the size as violated if any has failed within the spec's assumptions."""
    own = trials[0]
    size = replace(size, elections=own.elections, idle=own.idle, problem=own.problem, is_unstable=own.is_unstable)
    failed = next((result for result in trials if result.violated), None)
    if failed is None or size.violations or not allows_all_trials(protocol):
        return size
    reason = f"{failed.violated}: in a simulated trial, {failed.problem}"
    if size.is_proved:
        reason += "; this contradicts the proof, so Oneleader has a bug"
    return size.add(Refuted(failed.violated, Scope.of_model(size.model), Method.SIMULATION, reason))
