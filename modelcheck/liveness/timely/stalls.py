"""Look for stalls in some models, with a fixed seed and a budget of steps."""

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import islice, permutations
from random import Random

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    LargerArgumentsError,
    RefutedCounterexampleError,
)
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Aids, Need, merge_needs
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.diagnosis import UNTIMELY, Diagnosis, describe_stall, diagnose
from oneleader.modelcheck.liveness.timely.disturbances import disturb_settled_cluster
from oneleader.modelcheck.liveness.timely.last_state import confirm_briefly
from oneleader.modelcheck.liveness.timely.observers import abstract_states
from oneleader.modelcheck.liveness.timely.restarts import covers_restarts, find_harmful_restart
from oneleader.modelcheck.liveness.timely.runs import SEED, Start
from oneleader.modelcheck.liveness.timely.slow_runs import iter_missed_deadlines
from oneleader.modelcheck.liveness.timely.survey import Sample, Survey
from oneleader.modelcheck.liveness.timely.trials import BRIEF, Trials
from oneleader.modelcheck.liveness.timely.walks import Position, lose_messages, read_state, repeat_steps, take_walk
from oneleader.modelcheck.semantics.model import Model, State, Step
from oneleader.modelcheck.traces.shrink import Shrinker
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Bound, Property

WALK_SHARE = 0.5
"""The share of the work that is reserved for the walks. The properties divide the rest equally."""
SAMPLING_RATE = 0.2
"""The share of the states without a new kind of local state that are tested, as far as the budget allows."""
SURVEY_SHARE = 0.12
"""The further work for the failovers, and again for the outages from random states, as a share of the steps."""
SHRINKING_STEPS = 25_000


def find_stalls(
    model: Model,
    claims: Sequence[Property],
    steps: int,
    check_stop: Callable[[], None],
    seed: int = SEED,
    *,
    excused: Container[str] = (),
) -> list[TimelyResult]:
    """Test some properties of a model whose initial state is valid. A dead end ends the test of all of them.

    The test takes at least `steps` steps, and more as long as its walks find new kinds of local state. The outages
    of each `recovers` without a stall follow, and then the disturbances. The `excused` properties already have a run
    to a stall that an input ends. A further result is for a deadline that one of those outages has missed.
    """
    cluster, rng, initial = Cluster(model), Random(seed), get_initial_state(model)
    tests = [_Test(Trials(cluster, claim), check_stop) for claim in claims]
    abstract, seen = abstract_states(cluster), set[int]()
    origin = Position([], lambda: read_state(cluster, initial))
    for test in tests:
        for group in test.trials.groups:
            test.examine(origin, origin.get_start(), LastingFaults(tuple(group)))
    limit = steps
    while cluster.cost < limit and (open_tests := [test for test in tests if test.trace is None]):
        check_stop()
        cluster.cost += 1
        for position in take_walk(cluster, initial, rng):
            start, known = position.get_start(), len(seen)
            seen.update(map(abstract, start.locals))
            if is_new := len(seen) > known:
                limit = max(limit, min(cluster.cost + steps // 8, steps * budgets.TIMELY_GROWTH))
            elif rng.random() >= SAMPLING_RATE:
                continue
            walk_cost = cluster.cost - sum(test.cost for test in tests)
            allowance = (walk_cost * (1 - WALK_SHARE) / WALK_SHARE + is_new * steps) / len(open_tests)
            for test in (test for test in open_tests if test.trace is None and test.cost <= allowance):
                if (faults := test.choose_faults(start, rng)) is not None:
                    test.examine(position, start, faults)
        if any(test.is_dead_end for test in tests):
            break
    results = [test.conclude() for test in tests]
    if any(test.is_dead_end for test in tests):
        return results
    share = steps * SURVEY_SHARE / max(sum(bool(test.samples) for test in tests), 1)
    for number, test in enumerate(tests):
        if test.trace is None and not test.trials.is_stays:
            survey = Survey(test.trials, results[number], rng, check_stop, test.trials.claim.name not in excused)
            survey.measure_failovers(share)
            for sample in test.needy:
                survey.seek_stall(sample)
            survey.measure_samples(test.samples, share)
            survey.break_links()
            results[number] = survey.conclude()
    for number, test in enumerate(tests):
        if test.trace is None and covers_restarts(test.trials):
            trace, given_up = find_harmful_restart(test.trials, steps, check_stop)
            results[number] = replace(results[number], trace=trace, given_up=test.given_up + given_up)
    results += islice((late for result in tuple(results) for late in iter_missed_deadlines(result, check_stop)), 1)
    if results and not any(result.fails_strictly for result in results):
        results[0] = disturb_settled_cluster(results[0], cluster, steps, check_stop, seed)
    return [replace(result, has_runtime_error=cluster.failed_step is not None) for result in results]


@dataclass
class _Test:
    """The test of one property. `helpful` has the aids that have already let the cluster recover.

    `samples` has the tested states of a `recovers` in which the goal is false, and `needy` those that showed a need.
    """

    trials: Trials
    check_stop: Callable[[], None]
    cost: int = 0
    trace: Trace | None = None
    diagnosis: Diagnosis = field(default_factory=Diagnosis)
    needs: list[Need] = field(default_factory=list)
    helpful: list[Aids] = field(default_factory=list)
    examined: set[object] = field(default_factory=set)
    samples: list[Sample] = field(default_factory=list)
    needy: list[Sample] = field(default_factory=list)
    decided_count: int = 0
    given_up: int = 0

    @property
    def is_dead_end(self) -> bool:
        return self.trace is not None and self.trace.violation is not None and not self.trace.violation.is_stall

    def conclude(self) -> TimelyResult:
        trials = self.trials
        needs = self.needs
        if self.trace is not None and not self.is_dead_end and not trials.is_stays:
            needs = [*needs, Need(UNTIMELY, self.diagnosis.is_certain)]
        result = TimelyResult(trials.cluster.model, trials.claim, self.decided_count, merge_needs(needs), self.trace)
        return replace(
            result,
            given_up=self.given_up,
            is_certain=self.diagnosis.is_certain,
            has_untimely_escape=self.diagnosis.has_untimely_escape,
        )

    def choose_faults(self, start: Start, rng: Random) -> LastingFaults | None:
        """Crash a random group, or break links that a `stays` does not depend on. Return None to skip the state."""
        trials, names = self.trials, self.trials.cluster.names
        if not trials.is_stays:
            groups = trials.groups
            first = int(rng.random() * len(groups))
            cost = trials.cluster.cost
            choices = (LastingFaults(tuple(group)) for group in (*groups[first:], *groups[:first]))
            faults = next((item for item in choices if trials.is_covered(start, item)), LastingFaults(tuple(groups[0])))
            self.cost += trials.cluster.cost - cost
            return faults
        protected = [links for _, links in trials.list_protected_links(start.locals) if trials.covers_cuts]
        if not protected or rng.random() < 0.2:
            # Most states have no leader to depose, so they would use up the budget.
            return LastingFaults() if trials.claim.quorum_of is None or rng.random() < 0.3 else None
        spared = protected[int(rng.random() * len(protected))]
        links = [link for link in permutations(range(len(names)), 2) if link not in spared]
        if links and rng.random() < 0.6:  # More broken links often hide the effect of one.
            chosen = links[int(rng.random() * len(links))]
            links = [link for link in links if link in (chosen, chosen[::-1])]
        else:
            share = 0.2 + 0.6 * rng.random()
            links = [link for link in links if rng.random() < share]
        return LastingFaults(cut=tuple((names[sender], names[receiver]) for sender, receiver in links))

    def examine(self, position: Position, start: Start, faults: LastingFaults) -> None:
        """Test one state, and keep its run if it stalls."""
        trials, cost = self.trials, self.trials.cluster.cost
        crashed = trials.crash(start._replace(old=()), faults)
        if self.trace is None and (key := (crashed, faults)) not in self.examined and trials.is_covered(start, faults):
            self.examined.add(key)
            undecided, aid_count, need_count = trials.undecided_count, len(self.helpful), len(self.needs)
            has_failed = trials.fails(crashed, faults, BRIEF)
            if not trials.is_stays and trials.condition.evaluate(crashed.locals) != trials.condition.everyone:
                self.samples.append(Sample(tuple(position.steps), start, faults, trials.latest_time))
            if has_failed:
                crashed = trials.crash(start, faults)
                if self._is_unaided(crashed, faults) and self._note(diagnose(trials, crashed, faults)).is_stall:
                    self._keep_run(position.steps, faults)
                if len(self.needs) > need_count:
                    self.needy.append(self.samples[-1])
            self.decided_count += trials.undecided_count == undecided
            self.given_up += trials.undecided_count > undecided
            if len(self.helpful) > aid_count:  # This happens once for each aid, but could use up a small budget.
                trials.cluster.cost = cost
        self.cost += trials.cluster.cost - cost

    def _is_unaided(self, start: Start, faults: LastingFaults) -> bool:
        """Return whether no aid helps that has helped before. If untimely timeouts suffice, that may be a stall."""
        fails = partial(self.trials.fails, start, faults, BRIEF)
        return all(fails(aids) or (aids > UNTIMELY and not fails(UNTIMELY)) for aids in self.helpful)

    def _note(self, diagnosis: Diagnosis) -> Diagnosis:
        self.check_stop()
        self.needs += diagnosis.needs
        if diagnosis.helpful and diagnosis.helpful not in self.helpful:
            self.helpful.append(diagnosis.helpful)
        return diagnosis

    def _keep_run(self, steps: Sequence[Step], faults: LastingFaults) -> None:
        """Repeat the steps in the reference semantics, shorten the run, and diagnose its last state again."""
        trials, whole = self.trials, repeat_steps(self.trials.cluster.model, steps)
        for trace, own in self._iter_simpler_runs(whole, faults):
            start = read_state(trials.cluster, trace.states[-1])
            diagnosis = (
                diagnose(trials, trials.crash(start, own), own) if trials.is_covered(start, own) else Diagnosis()
            )
            if not diagnosis.is_stall:
                continue
            assert is_behaviour(trace), "the step cache has produced no real run"
            if not trials.is_stays and not diagnosis.has_untimely_escape:
                lossy = lose_messages(trace, own) if trials.cluster.may_lose else trace
                try:
                    dead_end = confirm_briefly(lossy, trials.cluster, trials.claim, own)
                    if own.down in trials.searched_groups:  # Otherwise, `replay` can confirm it only as a stall.
                        self.trace = replace(lossy, violation=dead_end)
                        return
                except RefutedCounterexampleError:
                    if trials.inputs and not diagnosis.is_certain:  # The way to the goal may consist of inputs.
                        return
                except LargerArgumentsError:
                    if _recovers_with_inferred_arguments(lossy, trials.claim, own):
                        return
                except InvalidCounterexampleError:
                    pass
            self.trace = replace(trace, violation=describe_stall(trials, own, diagnosis, len(trace)))
            self.diagnosis = diagnosis
            return

    def _iter_simpler_runs(self, whole: Trace, faults: LastingFaults) -> Iterator[tuple[Trace, LastingFaults]]:
        """Yield a short run that fails brief tests, and then the whole one."""
        trials = self.trials
        aids = (NO_AIDS, *(frozenset({name}) for name in sorted(trials.inputs)))

        @cache
        def fails(start: Start, own: LastingFaults) -> bool:
            self.check_stop()
            crashed = trials.crash(start, own)
            is_stuck = trials.is_covered(start, own) and all(trials.fails(crashed, own, BRIEF, some) for some in aids)
            return is_stuck and self._is_unaided(crashed, own)

        def read(state: State) -> Start:
            start = read_state(trials.cluster, state)
            return start if self.helpful else start._replace(old=())

        simplest = faults
        for link in faults.cut:
            fewer = replace(simplest, cut=tuple(other for other in simplest.cut if other != link))
            simplest = fewer if fails(read(whole.states[-1]), fewer) else simplest
        shrinker = Shrinker(whole, lambda state: fails(read(state), simplest), SHRINKING_STEPS)
        shrinker.shrink()
        yield shrinker.get_trace(), simplest
        yield whole, faults


def _recovers_with_inferred_arguments(trace: Trace, claim: Property, faults: LastingFaults) -> bool:
    """Return whether timely runs reach the goal without the bounds that a check puts on the arguments of inputs.

    The random runs try only the literals that an argument meets, and so miss a threshold that is computed.
    """
    caps = trace.model.caps
    bounds = tuple(Bound(*place, limit) for place, limit in caps.stated.items() if place not in caps.inputs)
    try:
        model = replace(trace.model, caps=compute_caps(trace.model.protocol, trace.model.sizes, bounds))
    except SpecError:
        return False
    moved = repeat_steps(model, [item.step for item in trace.steps])
    if len(moved) < len(trace):
        return False
    trials = Trials(Cluster(model), claim)
    return not diagnose(trials, trials.crash(read_state(trials.cluster, moved.states[-1]), faults), faults).is_stall


def move_run(trace: Trace, model: Model) -> Trace | None:
    """Return a stall or a dead end in a model with other bounds, or None if that model does not contain it."""
    violation, own = trace.violation, trace.model
    assert violation is not None
    if model == own:
        return trace
    claim = next((claim for claim in model.protocol.properties if claim.name == violation.property), None)
    if claim is None or violation.lasting is None or (model.only is not None and claim.name not in model.only):
        return None
    if get_initial_state(model).processes != trace.start.processes:
        return None
    moved = repeat_steps(model, [item.step for item in trace.steps])
    if len(moved) < len(trace) or moved.states[-1].processes != trace.states[-1].processes:
        return None
    if violation.is_stall:
        return replace(moved, violation=violation)
    try:
        return replace(moved, violation=confirm_briefly(moved, Cluster(model), claim, violation.lasting))
    except InvalidCounterexampleError:
        return None
