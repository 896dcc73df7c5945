"""Test a `stays ... with a quorum` against a process outside that quorum, which is down for a while and restarts."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from random import Random

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.timely.cluster import UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbances import MIN_RUNS
from oneleader.modelcheck.liveness.timely.disturbed_runs import DisturbedRun
from oneleader.modelcheck.liveness.timely.experiment import PATIENCE, Deposal, Experiment, can_restart
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.liveness.timely.walks import read_state, repeat_steps
from oneleader.modelcheck.semantics.model import Step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, Violation
from oneleader.spec.formatting.quote import quote
from oneleader.spec.protocol import FaultKind

RUNS = 24
BATCH = 4
"""The runs from each settled cluster."""
SHARE = 0.15
"""The work for one property, as a share of the steps."""


def covers_restarts(trials: Trials) -> bool:
    """Return whether a property covers a process that stays down for some time before it restarts."""
    claim, cluster = trials.claim, trials.cluster
    is_covered = trials.is_stays and claim.quorum_of is not None and FaultKind.CRASH not in claim.without
    return is_covered and bool(cluster.timers) and any(can_restart(cluster.model, name) for name in cluster.names)


def find_harmful_restart(trials: Trials, steps: int, check_stop: Callable[[], None]) -> tuple[Trace | None, int]:
    """Return a run after which a restart falsifies the condition, if any, and the number of runs that were given up."""
    cluster, log = trials.cluster, list[Step]()
    initial = read_state(cluster, get_initial_state(cluster.model), may_lose=False)
    run = DisturbedRun(cluster, initial, Random(0), is_quick=True)
    run.log, longest = log, max(timer.longest for timer in cluster.timers)
    try:
        if not run.run_until(lambda: bool(trials.condition.evaluate(run.locals)), PATIENCE * longest, lambda: True):
            return None, 0
    except UndecidedRunError:
        return None, 1
    trace = repeat_steps(cluster.model, log)
    start = read_state(cluster, trace.states[-1], may_lose=False)
    violation, given_up = try_restarts(trials, start, cluster.cost + SHARE * steps, check_stop)
    return None if violation is None else replace(trace, violation=violation), given_up


def try_restarts(
    trials: Trials, start: Start, max_cost: float, check_stop: Callable[[], None]
) -> tuple[Violation | None, int]:
    """Take the same runs from a state each time. Return the first violation, and the number that were given up."""
    cluster, subjects = trials.cluster, trials.condition.subjects

    def find_holders(locals_: Sequence[int]) -> list[int]:
        value = trials.condition.evaluate(locals_)
        return [cluster.numbers[name] for bit, name in enumerate(subjects) if name is not None and value >> bit & 1]

    # The delays that a user has measured may exceed the `within` time, beyond which the property claims nothing.
    try:
        experiment = Experiment(cluster, start, find_holders, is_quick=True).calibrate()
    except UndecidedRunError:
        return None, 1
    if experiment is None:
        return None, 0
    given_up = 0
    for first in range(0, RUNS, BATCH):
        try:
            settled, holder = experiment.settle(first)
            bit = 1 << subjects.index(cluster.names[holder])
            if not _stays_undisturbed(trials, settled, bit, experiment):
                continue
            others = _list_outsiders(trials, settled.locals, holder, bit)
            if others:
                for seed in range(first, first + BATCH):
                    check_stop()
                    if seed >= MIN_RUNS and cluster.cost > max_cost:
                        return None, given_up
                    run, other = settled.fork(Random(seed)), others[seed % len(others)]
                    outcome = experiment.return_follower(run, holder, other, has_quorum=True)
                    if isinstance(outcome, Deposal) and _stays_undisturbed(trials, outcome.before, bit, experiment):
                        return _describe(trials, outcome), given_up
        except UndecidedRunError:
            given_up += 1
        if cluster.cost > max_cost:
            break
    return None, given_up


def _stays_undisturbed(trials: Trials, run: DisturbedRun, bit: int, experiment: Experiment) -> bool:
    """Run on until nothing new happens, since the property is about steady states, and see if the condition lasts."""
    actions = trials.cluster.actions
    if trials.cluster.tick:  # The clocks in its state would no longer agree with the timers that are skipped.
        run = run.fork(Random(0))
    attempts = [lambda: run.request(actions)] if actions and experiment.is_eager else []
    return all(trials.condition.evaluate(run.locals) & bit for _ in trials.follow(run, 1, attempts, 0.1))


def _list_outsiders(trials: Trials, locals_: Sequence[int], holder: int, bit: int) -> list[int]:
    """Return the processes that may restart, and that some quorum of the holder can do without."""
    cluster = trials.cluster
    quorums = [links for own, links in trials.list_protected_links(locals_) if own == bit]
    quorums = [links for links in quorums if (holder, holder) in links] or quorums
    return [
        process
        for process, name in enumerate(cluster.names)
        if process != holder and can_restart(cluster.model, name)
        if any((holder, process) not in links for links in quorums)
    ]


def _describe(trials: Trials, deposal: Deposal) -> Violation:
    claim, name = trials.claim, trials.cluster.names[deposal.leader]
    text = quote(trials.cluster.model.protocol, claim.expression)
    clause = (
        f"if {trials.cluster.model.pace.describe_timers()} and messages are quick, the cluster settles, "
        "but can then lose the condition although no link breaks"
    )
    verdict = f"{claim.name} is lost if a process outside the quorum is down for a while and restarts"
    aftermath = deposal.timeline.explain(f"that makes the condition false for {name}")
    lasting = LastingFaults(has_restart=True)
    return Violation(claim.name, text, (clause,), verdict, lasting, is_stall=True, aftermath=aftermath)
