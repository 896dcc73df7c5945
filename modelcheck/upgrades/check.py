"""Model-check a rolling upgrade and its rollback, and try a full-cluster restart if the upgrade is unsafe.

The application may call any input of the spec that a node runs, or none. In particular, it need not repeat a report
after a restart. If the election of a leader needs an input, the result names it.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import field, replace
from functools import cache, cached_property, partial
from itertools import groupby

from oneleader.modelcheck.analysis.reductions import REBASED
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled, may_reuse
from oneleader.modelcheck.decide.edited_runs import replay_after_edit
from oneleader.modelcheck.decide.inquiry import open_ledger
from oneleader.modelcheck.decide.run_files import write_violation
from oneleader.modelcheck.evidence.facts import Fact, Method, Refuted, Scope, state_run
from oneleader.modelcheck.evidence.ledger import Grades, Ledger
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer, Mark, Table
from oneleader.modelcheck.liveness.models.needs import Need, merge_needs, rename_inputs
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.facts import state_searches, state_unfinished
from oneleader.modelcheck.search.schedule.background import BackgroundExplorer
from oneleader.modelcheck.search.schedule.checks import Options, explore, plan_models, recall_check, run_check
from oneleader.modelcheck.search.verdict import Exploration, Verdict, collect_needs
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, property_names
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.upgrades.mixed_cluster import (
    SOMEBODY_CAN_LEAD,
    MixedCluster,
    Sizes,
    World,
    build_mixed_cluster,
    has_bounds_above,
)
from oneleader.modelcheck.upgrades.proof import ProofAttempt
from oneleader.modelcheck.upgrades.quorums import find_disjoint_quorums, list_compared_sizes, map_disjoint_quorums
from oneleader.modelcheck.upgrades.shared_properties import list_shared_names
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.modelcheck.upgrades.walks import walk_sizes
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

LOWEST_BOUND = 1
GRADES: Grades = {Method.SEARCH: Mark.CHECKED, Method.INDUCTION: Mark.PROVED}
"""Each scenario needs an answer within its bounds. A proof is tried only on request, and must then succeed."""


@immutable
class ScenarioResult:
    """The result of checking one upgrade scenario. Handlers that never run within the bounds do not affect it."""

    mixed: MixedCluster
    verdict: Verdict
    tested: tuple[Sizes, ...] = ()
    """The sizes with which the random walks have found nothing, although no search has covered them."""
    untested: Mapping[Sizes, str] = field(default_factory=dict)
    """The sizes that may be upgraded, but have neither been searched nor walked, each with the reason."""

    @property
    def checked(self) -> tuple[Sizes, ...]:
        """The sizes of the searches that hold."""
        searches = self.verdict.explorations
        return tuple(dict.fromkeys(search.model.sizes for search in searches if search.answer is Answer.HOLDS))

    @property
    def decisive(self) -> Exploration:
        """The exploration with the worst answer."""
        order = [Answer.VIOLATED, Answer.UNKNOWN, Answer.HOLDS]
        return min(self.verdict.explorations, key=lambda exploration: order.index(exploration.answer))

    @cached_property
    def facts(self) -> tuple[Fact, ...]:
        """The facts about the mixed cluster. None of them says anything about either spec alone."""
        verdict = self.verdict
        # Ctrl-C may have come after the searches, but before the checks of their translation.
        is_unfinished = verdict.is_interrupted or any(item.answer is Answer.UNKNOWN for item in verdict.explorations)
        unfinished = [state_unfinished(verdict)] if is_unfinished else []
        return *state_searches(verdict.explorations), *unfinished

    @cached_property
    def answer(self) -> Answer:
        return Ledger(self.mixed.protocol, self.facts).tabulate(GRADES).answer

    @property
    def is_cut_off(self) -> bool:
        """Whether a limit or Ctrl-C has ended a search before it found a violation."""
        searches = self.verdict.explorations
        statuses = {search.stopped_after for search in searches}
        statuses |= {search.outcome.status for search in searches if search.outcome is not None}
        statuses |= {result.stopped for search in searches for result in search.liveness}
        is_stopped = not statuses.isdisjoint((Status.TIME, Status.MEMORY, Status.CANCELLED))
        return self.answer is not Answer.VIOLATED and (is_stopped or bool(self.verdict.skipped_models))

    @property
    def trace(self) -> Trace | None:
        return self.decisive.trace

    @property
    def needs(self) -> tuple[Need, ...]:
        """What the election of a leader relies on, with the names that the two specs give their inputs."""
        needs = collect_needs(self.verdict.explorations).get(SOMEBODY_CAN_LEAD, ())
        return rename_inputs(needs, {merged: own for own, merged in self.mixed.renaming.requests.items()})


@immutable
class Upgrade:
    """The results of an upgrade check. Scenarios that were not checked are None.

    Attributes:
        rolling: The rolling upgrade, in which each node switches to the new spec once.
        back: The rollback, in which each node switches from the new spec to the old one once.
        freely: Each node switches any number of times, as when an upgrade is abandoned halfway.
        violated_alone: The spec that has the same violation even without an upgrade, if any.
        is_cause_open: Whether a limit or Ctrl-C has left it open if the old spec has that violation too.
        stopped: The full-cluster restart, in which all nodes stop before any runs the new spec.
    """

    old: Protocol
    new: Protocol
    rolling: ScenarioResult
    back: ScenarioResult | None = None
    freely: ScenarioResult | None = None
    violated_alone: Protocol | None = None
    stopped: ScenarioResult | None = None
    proof: ProofAttempt | None = None
    """The attempt to prove token safety for any number of processes that switch any number of times."""
    obstacle: str = ""
    """Why no package can be generated for this upgrade, if that is so."""
    left_out: tuple[str, ...] = ()
    """The properties of both specs that were not checked, because one of them violates them without an upgrade."""
    disjoint_quorums: str = ""
    """A cluster in which a quorum of the old spec and one of the new spec are disjoint, if the user may have it."""
    excluded_quorums: Mapping[Sizes, str] = field(default_factory=dict)
    """Such a cluster for each size that the searches have left out, because the user has chosen others."""
    unaccepted: tuple[str, ...] = ()
    """The durable variables whose stored values an upgraded node discards, although the user has not named them."""
    is_new_undecided: bool = False
    """Whether the `obstacle` is that the safety of the new spec alone is neither proved nor checked."""
    problem_of_new: str = ""
    """A violation that the checks of the new spec alone have found, and the command that shows it."""
    smaller: Upgrade | None = None
    """The results within the lowest bounds, if the time was up before those within the real ones."""
    has_lowest_bounds: bool = False
    """Whether these are such results themselves, because they have a violation."""
    is_cause_open: bool = False
    facts: tuple[Fact, ...] = ()
    """All facts of the command's ledger, once its plan has ended. Until then, only those of the scenarios count."""

    @property
    def not_decided(self) -> list[str]:
        """The properties of the two specs that were not decided for every mixed cluster."""
        names = dict.fromkeys(name for spec in (self.old, self.new) for name in property_names(spec))
        declared = {claim.name for spec in (self.old, self.new) for claim in spec.properties}
        stated = [
            {item.name for item in result.mixed.shared if not item.is_partial and not item.is_weakened}
            for result in self.scenarios
        ]
        declared = {name for name in declared if not all(name in own for own in stated)}
        decided = [
            set(property_names(result.verdict.protocol)) - set(result.verdict.not_decided) for result in self.scenarios
        ]
        return [
            name for name in names if name in declared or not all(name in decided_names for decided_names in decided)
        ]

    @property
    def is_restart_only(self) -> bool:
        """Whether only the full-cluster restart was checked."""
        return self.rolling is self.stopped

    @property
    def scenarios(self) -> tuple[ScenarioResult, ...]:
        """The results that determine the overall answer."""
        return tuple(result for result in (self.rolling, self.back, self.freely) if result is not None)

    @property
    def needs(self) -> tuple[Need, ...]:
        """What the election of a leader relies on in any of the `scenarios`."""
        return merge_needs(need for result in self.scenarios for need in result.needs)

    @property
    def violated_scenario(self) -> ScenarioResult | None:
        """The first scenario that has a violation, if any."""
        return next((result for result in self.scenarios if result.answer is Answer.VIOLATED), None)

    @cached_property
    def table(self) -> Table:
        return Ledger(self.new, self.facts or self.state_scenarios()).tabulate(GRADES)

    @property
    def answer(self) -> Answer:
        return self.table.answer

    def state_scenarios(self) -> Iterator[Fact]:
        """Yield the facts of the scenarios, and any disjoint quorums."""
        violated = self.violated_scenario
        for scenario in self.scenarios:
            if scenario is violated and self._may_be_left_out(get_violated_property(scenario)):
                yield state_unfinished(scenario.verdict)
            else:
                yield from scenario.facts
        if self.disjoint_quorums:
            yield Refuted(QUORUMS_INTERSECT, build_scope(self.new), Method.SEARCH, self.disjoint_quorums)

    def _may_be_left_out(self, name: str) -> bool:
        """Return whether the old spec may violate a shared property too, in which case the upgrade may be safe."""
        return self.is_cause_open and name in list_shared_names(self.old, self.new) - {SOMEBODY_CAN_LEAD}


def build_scope(new: Protocol) -> Scope:
    """Return the scope of a fact about an upgrade as a whole."""
    return Scope.of_spec(new, (None,) * len(new.kinds))


@immutable
class _Scenario:
    """A mixed cluster, and the options with which to check it.

    The walks take the cluster from `build_walked`, which has the real bounds even if the searches have the lowest.
    Both rounds of `check_smallest_first` therefore share them. It also has the lost and slow messages of real nodes.
    """

    cluster: MixedCluster
    options: Options
    sizes: tuple[Sizes, ...]
    build_walked: Callable[[], MixedCluster]

    def check(self, background: BackgroundExplorer | None = None) -> ScenarioResult:
        cluster = self.cluster
        check_source(cluster.protocol)  # The mixed cluster is a spec too, with constructs that neither spec has.
        verdict = run_check(
            cluster.protocol, cluster.check, self.options, reuse=is_reuse_enabled(), background=background
        )
        result = ScenarioResult(cluster, verdict)
        if result.answer is not Answer.HOLDS:
            return result
        walked = self.build_walked()
        if (found := self._search_real_links(walked)) is not None:
            explorations = (*verdict.explorations, found)
            return ScenarioResult(
                walked, replace(verdict, explorations=explorations, answer=found.answer, reason=found.reason)
            )
        verdict, untested = walk_sizes(walked, verdict, self.sizes, self.options)
        result = ScenarioResult(walked if verdict.answer is Answer.VIOLATED else cluster, verdict, untested=untested)
        if result.answer is not Answer.HOLDS:
            return result
        return replace(result, tested=tuple(item for item in self.sizes if item not in (*result.checked, *untested)))

    def _search_real_links(self, walked: MixedCluster) -> Exploration | None:
        """Return a violation that needs a lost or slow message, which the walks of a timed spec rarely find."""
        own, real = self.cluster.protocol, walked.protocol
        if (own.network, own.timing) == (real.network, real.timing):
            return None
        options = self.options.with_limits(max_states=budgets.REAL_LINKS_STATES)
        for model in plan_models(real, walked.check, options):
            search = explore(model, options, asks_liveness=False)
            if search.answer is Answer.VIOLATED or search.is_interrupted:
                return search
        return None


@contextmanager
def _explore_ahead(plans: Iterable[Callable[[], _Scenario]], options: Options) -> Iterator[BackgroundExplorer]:
    """Start on other cores the scenarios that no earlier command has finished."""
    pending: list[tuple[Model, Options]] = []
    with suppress(IncompatibleSpecsError, SpecError):  # A scenario reports its errors only if its turn comes.
        for scenario in (plan() for plan in plans):
            protocol, check = scenario.cluster.protocol, scenario.cluster.check
            if recall_check(protocol, check, scenario.options) is None:
                pending += ((model, scenario.options) for model in plan_models(protocol, check, scenario.options))

    def explore_model(model: Model, limited: Options) -> Exploration:
        own = next(own for planned, own in pending if planned is model)
        return explore(model, replace(own, limits=limited.limits))

    with BackgroundExplorer([model for model, _ in pending], options, explore_model) as background:
        background.start()
        yield background


type ScenarioCallback = Callable[[str], None]
"""A progress callback that receives the name of each scenario before it is checked."""


def check_smallest_first(
    check: Callable[[World], Upgrade], specs: tuple[Protocol, Protocol], world: World, run: RunContext
) -> Upgrade:
    """Call `check`. If the time is limited, do so with the lowest bounds first, so that there is a result to show."""
    can_lower = world.within is None and any(has_bounds_above(spec, LOWEST_BOUND) for spec in specs)
    if run.seconds_left == math.inf or not can_lower:
        return check(world)
    smaller = check(replace(world, max_bound=LOWEST_BOUND))
    smaller = replace(smaller, has_lowest_bounds=smaller.answer is Answer.VIOLATED)
    is_interrupted = any(result.verdict.is_interrupted for result in smaller.scenarios)
    if is_interrupted or (run.is_expired and smaller.answer is not Answer.HOLDS):
        return smaller
    # Even after a violation, the claims about the other scenarios need the real bounds.
    upgrade = check(world)
    if upgrade.answer is not Answer.UNKNOWN or not run.is_expired:
        return upgrade
    return smaller if smaller.answer is Answer.VIOLATED else replace(upgrade, smaller=smaller)


def check_upgrade(
    old: Protocol,
    new: Protocol,
    world: World,
    options: Options,
    *,
    back: bool,
    freely: bool,
    stop: bool = False,
    on_scenario: ScenarioCallback = lambda _: None,
) -> Upgrade:
    """Check whether a cluster can be upgraded from `old` to `new`.

    The rolling upgrade is checked first. If it is safe, `back` adds the rollback and `freely` adds repeated
    switches. With `stop`, only a full-cluster restart is checked.

    Raises:
        IncompatibleSpecsError: The specs cannot be combined.
        SpecError: A variable has no bound.
    """
    world = replace(world, claims=list_shared_names(old, new) - {SOMEBODY_CAN_LEAD})
    left_out: list[str] = []
    while True:
        upgrade = _check_scenarios(old, new, world, options, on_scenario, back=back, freely=freely, stop=stop)
        name = "" if upgrade.violated_scenario is None else get_violated_property(upgrade.violated_scenario)
        # A spec that keeps its leaders apart only within its `delay` runs with `exclusive = false`.
        alone = upgrade.violated_alone
        is_slow = alone is not None and _limits_delay(alone) and name == (alone.leader and alone.leader.exclusion)
        if not (alone is old or is_slow) or name not in world.claims:
            return _compare_quorums(replace(upgrade, left_out=tuple(left_out)), world)
        # The upgrade is not the cause, and may well be meant to fix this.
        left_out.append(name)
        world = replace(world, claims=world.claims - {name}, may_overlap=world.may_overlap or is_slow)


def _limits_delay(spec: Protocol) -> bool:
    return spec.timing is not None and spec.timing.delay is not None


def _compare_quorums(upgrade: Upgrade, world: World) -> Upgrade:
    """Add a cluster with disjoint quorums. Unless the user has chosen the sizes, it may be a larger one."""
    mixed, searches = upgrade.rolling.mixed, upgrade.rolling.verdict.explorations
    if upgrade.violated_alone is not None or upgrade.is_cause_open or upgrade.rolling.verdict.is_interrupted:
        return upgrade
    if world.within is None:
        return replace(upgrade, disjoint_quorums=find_disjoint_quorums(mixed))
    models = (*(search.model for search in searches), *upgrade.rolling.verdict.skipped_models)
    if chosen := find_disjoint_quorums(mixed, models):
        return replace(upgrade, disjoint_quorums=chosen)
    others = dict.fromkeys((*list_compared_sizes(mixed, next(iter(world.sizes), None)), *world.sizes))
    excluded = map_disjoint_quorums(mixed, [sizes for sizes in others if sizes not in upgrade.rolling.checked])
    return replace(upgrade, excluded_quorums=excluded)


def _check_scenarios(
    old: Protocol,
    new: Protocol,
    world: World,
    options: Options,
    on_scenario: ScenarioCallback,
    *,
    back: bool,
    freely: bool,
    stop: bool,
) -> Upgrade:
    # The specs may not understand each other's messages, so a node may have to catch up one term at a time.
    assumes_bounds = REBASED not in options.choice.reductions

    def plan(first: Protocol, second: Protocol, mode: UpgradeMode, claims: frozenset[str] = world.claims) -> _Scenario:
        own = replace(world, by_old=first is new, claims=claims)
        cluster = build_mixed_cluster(first, second, own, mode)

        def build_walked() -> MixedCluster:
            has_real_links = all(spec.network.loss and not _limits_delay(spec) for spec in (old, new))
            if own.max_bound is None and has_real_links:
                return cluster
            return build_mixed_cluster(first, second, replace(own, max_bound=None, has_real_links=True), mode)

        prover = ScheduleProver(assumes_bounds=assumes_bounds, lemmas=cluster.lemmas)
        return _Scenario(cluster, replace(options, recovery_prover=prover), world.sizes, build_walked)

    def check_scenario(first: Protocol, second: Protocol, mode: UpgradeMode, label: str) -> ScenarioResult:
        on_scenario(label)
        return plan(first, second, mode).check()

    def add_cause(upgrade: Upgrade, name: str) -> Upgrade:
        for spec in (old, new):
            on_scenario(f"{spec.name} alone")
            alone = plan(spec, spec, UpgradeMode.NEVER, world.claims & {name}).check()
            if get_violated_property(alone) == name:
                _enter_own_violation(spec, alone, options.run.without_deadline())
                return replace(upgrade, violated_alone=spec)
            if spec is old and alone.is_cut_off:
                return replace(upgrade, is_cause_open=True)
        return upgrade

    if stop:
        if len(new.kinds) > 1:
            raise IncompatibleSpecsError(
                ("a full-cluster restart can be checked only for specs with one process type",)
            )
        stopped = check_scenario(old, new, UpgradeMode.STOPPED, "full-cluster restart")
        name = get_violated_property(stopped)
        upgrade = Upgrade(old, new, stopped, stopped=stopped)
        return add_cause(upgrade, name) if name in world.claims else upgrade
    plan_rollback = cache(partial(plan, new, old, UpgradeMode.ONCE))
    plan_repeated = cache(partial(plan, old, new, UpgradeMode.FREELY))
    on_scenario("rolling upgrade")
    rolling = plan(old, new, UpgradeMode.ONCE)
    later_plans = [later for later, is_wanted in ((plan_rollback, back), (plan_repeated, freely)) if is_wanted]
    with _explore_ahead(later_plans, options) as background:
        upgrade = Upgrade(old, new, rolling.check())
        if back and upgrade.answer is Answer.HOLDS:
            on_scenario("rollback")
            upgrade = replace(upgrade, back=plan_rollback().check(background))
        if freely and upgrade.answer is Answer.HOLDS:
            on_scenario("repeated upgrades and rollbacks")
            upgrade = replace(upgrade, freely=plan_repeated().check(background))
    if (repeated := upgrade.freely) and repeated.trace and not _has_rollback(repeated.mixed, repeated.trace):
        upgrade = Upgrade(old, new, repeated)  # The walks of the rolling upgrade have missed this run.
    if upgrade.violated_scenario is None:
        return upgrade
    upgrade = add_cause(upgrade, get_violated_property(upgrade.violated_scenario))
    if upgrade.violated_alone is not None or upgrade.is_cause_open:
        return upgrade
    if upgrade.rolling is upgrade.violated_scenario and len(new.kinds) == 1:
        upgrade = replace(upgrade, stopped=check_scenario(old, new, UpgradeMode.STOPPED, "full-cluster restart"))
    return upgrade


def _enter_own_violation(spec: Protocol, alone: ScenarioResult, run: RunContext) -> None:
    """Pass on a run in which no node switches, if its events also refute the spec under the spec's own assumptions."""
    if alone.trace is None or get_violated_property(alone) not in property_names(spec) or not may_reuse(run):
        return
    with suppress(KeyboardInterrupt):  # Ctrl-C must not discard the verdict.
        if (trace := replay_after_edit(write_violation(alone.trace), spec, run).violation) is not None:
            open_ledger(spec, run).add(state_run(trace, Method.REPLAY))


def _has_rollback(cluster: MixedCluster, trace: Trace) -> bool:
    """Return whether some process switches its spec more than once in a run."""
    model = trace.model
    for (kind, name), index in model.variable_index.items():
        if name == cluster.names.runs:
            histories = zip(*(state.processes[model.kind_index[kind]] for state in trace.states), strict=True)
            if any(len(list(groupby(process.values[index] for process in history))) > 2 for history in histories):
                return True
    return False


def get_violated_property(scenario: ScenarioResult) -> str:
    """Return the name of the violated property, or an empty string if there is none."""
    if scenario.answer is not Answer.VIOLATED:
        return ""
    trace = scenario.trace
    return trace.violation.property if trace is not None and trace.violation is not None else scenario.decisive.reason
