"""Find the ordinary events after which a settled cluster misses a goal for much longer than a failover takes.

The random walks are short, so they rarely contain a long absence or two calls in a row. The longest recovery from their
states also hides a wait that follows one ordinary event. These runs have fixed seeds, like those of the hand-overs.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice, takewhile
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.liveness.results import SLOW_SHARE, Handover, Occasion, SlowEvent
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import MAX_STEPS, DisturbedRun
from oneleader.modelcheck.liveness.timely.experiment import (
    MAX_DOWNTIME,
    MIN_DOWNTIME,
    PATIENCE,
    QUICK_HANDOVER,
    Experiment,
    can_restart,
    prepare_experiment,
)
from oneleader.modelcheck.liveness.timely.influence import find_influential_timers
from oneleader.modelcheck.liveness.timely.observers import Condition
from oneleader.modelcheck.liveness.timely.timeline import Timeline
from oneleader.spec.protocol import Expression, Property, PropertyKind

SLOW_PERIODS = 2
"""The periods for which a goal may be false. It is also watched for that long after an event."""
MARGIN = 1.5
"""By how much a slow run must exceed the longest ordinary failover or hand-over."""
ROUNDS_FACTOR = 2
"""By how much a wait must exceed its limit if no single timer is that long."""
FAILOVERS = 6
PROBES, RUNS = 4, 12
"""The runs of each event, and their number once one of those is slow."""
MIN_SLOW_RUNS = 4
"""Fewer slow runs may be bad luck, such as a split vote."""
EVENT_SHARE = 0.04
"""The share of the steps after which an event without a slow run gets no further probes."""
CALLS_IN_A_ROW = 3
"""A rolling update of a small cluster makes this many."""
MAX_PAIRS = 6
"""The most combinations of a hand-over with an earlier input."""


class _Goal(NamedTuple):
    """A condition that may be false for `limit` milliseconds. Without a `claim`, it is that some process leads."""

    claim: Property | None
    expression: Expression
    holds: Callable[[Sequence[int]], bool]
    limit: float


class _Wait(NamedTuple):
    """A time for which a goal was false. Its length is infinite if the goal was still false at the end."""

    goal: _Goal
    began: float
    milliseconds: float


class _Watch:
    """One run, which ends with the first goal that has been false for too long. Its methods may be undecided."""

    def __init__(self, experiment: Experiment, run: DisturbedRun, leader: int, goals: Sequence[_Goal]) -> None:
        self.experiment = experiment
        self.run = run
        self.leader = leader
        self.timeline = Timeline(run)
        self.wait: _Wait | None = None
        self._goals = goals
        self._false_since: dict[int, float] = {}
        self.timeline.mark(f"the cluster has settled around {experiment.cluster.names[leader]}")

    def let_pass(self, periods: float) -> None:
        """Run on without regard to the goals."""
        self.run.run_until(lambda: False, periods * self.experiment.period, lambda: self.experiment.is_eager)

    def observe(self, periods: float) -> None:
        """Watch the goals for a while, and then for as long as one of them is false."""
        experiment, run = self.experiment, self.run
        longest = max(timer.longest for timer in experiment.cluster.timers)

        def may_act() -> bool:
            return experiment.is_eager or bool(self._false_since)

        if run.run_until(self._note, periods * experiment.period, may_act):
            return
        patience = PATIENCE * experiment.period + 2 * longest
        if not run.run_until(lambda: self._note() or not self._false_since, patience, may_act):
            number, began = min(self._false_since.items(), key=lambda item: item[1])
            if run.now - began >= patience:
                self.wait = _Wait(self._goals[number], began, math.inf)

    def call(self, name: str) -> bool:
        """Call an input at a leader, or else elsewhere, and return whether a process has accepted it."""
        leaders = set(self.experiment.find_leaders(self.run.locals))
        for group in (leaders, set(range(len(self.experiment.cluster.names))) - leaders):
            if (call := self.run.choose_call(name, group)) is not None:
                self.timeline.call(call)
                return True
        return False

    def _note(self) -> bool:
        now = self.run.now
        for number, goal in enumerate(self._goals):
            if not goal.holds(self.run.locals):
                self._false_since.setdefault(number, now)
            elif (length := now - self._false_since.pop(number, now)) > goal.limit and self.wait is None:
                self.wait = _Wait(goal, now - length, length)
        return self.wait is not None


class _Event(NamedTuple):
    """An event and its goals. `apply` takes the number of the run, and returns whether the event was possible."""

    occasion: Occasion
    apply: Callable[[_Watch, int], bool]
    goals: Sequence[_Goal]
    inputs: tuple[str, ...] = ()


def find_slow_events(
    cluster: Cluster, handovers: Sequence[Handover], steps: int, check_stop: Callable[[], None]
) -> tuple[SlowEvent, ...]:
    """Return the slow events of a model whose `handovers` are known, given about `steps` steps for its other tests."""
    limit = cluster.cost + max(steps, MAX_STEPS)
    try:
        if (experiment := prepare_experiment(cluster)) is None:
            return ()
        settled = list(takewhile(lambda _: cluster.cost <= limit, islice(_iter_settled(experiment), RUNS)))
        goals = _list_goals(experiment, settled)
    except UndecidedRunError:  # The count of the needless elections states that.
        return ()
    found: list[SlowEvent] = []
    for event in (*_iter_faults(cluster, goals), *_iter_calls(experiment, goals, handovers)):
        if cluster.cost > limit:
            break
        # A slow call also makes every sequence with that call slow.
        if not any(known.occasion is Occasion.INPUT and known.inputs[0] in event.inputs for known in found):
            found += filter(None, [_measure(experiment, settled, event, EVENT_SHARE * steps, check_stop)])
    return tuple(found)


def _iter_settled(experiment: Experiment) -> Iterator[tuple[DisturbedRun, int]]:
    """Yield copies of a few settled clusters at random moments, each with its leader."""
    for seed in range(RUNS):
        run, leader = experiment.settle(seed)
        for _ in range(PROBES):
            if experiment.loses(run, leader, run.random() / 2):
                break
            yield run.fork(Random(0)), leader


def _list_goals(experiment: Experiment, settled: Sequence[tuple[DisturbedRun, int]]) -> list[_Goal]:
    """Return that some process leads, and then the goal of each `recovers` that a settled cluster meets."""
    cluster, declared = experiment.cluster, experiment.cluster.model.protocol.leader
    if declared is None or not settled:
        raise UndecidedRunError
    limit = SLOW_PERIODS * experiment.period
    for seed, (original, leader) in enumerate(settled[:FAILOVERS]):
        run = original.fork(Random(seed))
        run.crash([cluster.names[leader]])
        if experiment.await_leader(run, experiment.find_leaders(original.locals)) is not None:
            limit = max(limit, MARGIN * (run.now - original.now))
    goals = [_Goal(None, declared.condition, lambda locals_: bool(experiment.find_leaders(locals_)), limit)]
    only = cluster.model.only
    asked = (claim for claim in cluster.model.protocol.properties if only is None or claim.name in only)
    for claim in (claim for claim in asked if claim.kind is PropertyKind.RECOVERS):
        goal = _Goal(claim, claim.expression, partial(_is_met, Condition(cluster, claim)), limit)
        if all(_is_reached(experiment, run.fork(Random(0)), goal) for run, _ in settled[::PROBES]):
            goals.append(goal)
    return goals


def _is_met(condition: Condition, locals_: Sequence[int]) -> bool:
    return condition.evaluate(locals_) == condition.everyone


def _is_reached(experiment: Experiment, run: DisturbedRun, goal: _Goal) -> bool:
    return run.run_until(lambda: goal.holds(run.locals), experiment.period, lambda: experiment.is_eager)


def _iter_faults(cluster: Cluster, goals: Sequence[_Goal]) -> Iterator[_Event]:
    """Yield the passing faults that the model allows. A property that excludes some faults is left out."""
    own = [goal for goal in goals if goal.claim is None or not goal.claim.without]
    yield _Event(Occasion.FOLLOWER_RETURN, partial(_restart, role=_list_followers), own)
    yield _Event(Occasion.LEADER_RESTART, partial(_restart, role=_list_leader, is_quick=True), own)
    yield _Event(Occasion.LEADER_RETURN, partial(_restart, role=_list_leader), own)
    yield _Event(Occasion.SERVICE_RETURN, partial(_restart, role=_list_services), own)
    if cluster.may_lose:
        yield _Event(Occasion.FOLLOWER_ISOLATION, partial(_isolate, role=_list_followers), own)
        yield _Event(Occasion.LEADER_ISOLATION, partial(_isolate, role=_list_leader), own)


def _iter_calls(experiment: Experiment, goals: Sequence[_Goal], handovers: Sequence[Handover]) -> Iterator[_Event]:
    """Yield the calls of the inputs, alone and soon after other events. A slow hand-over is already reported."""
    slow = {handover.input for handover in handovers if handover.is_slow}
    names = [name for name in experiment.cluster.inputs if name not in slow]
    # A hand-over that is quick in a settled cluster should remain better than a crash.
    prompt = {
        handover.input: goals[0]._replace(limit=max(SLOW_SHARE * experiment.period, MARGIN * max(handover.gaps)))
        for handover in handovers
        if not handover.is_slow
    }
    for name in names:
        yield _Event(Occasion.INPUT, partial(_call, name=name, times=1), goals, (name,))
    for name in names:
        own = [prompt.get(name, goals[0]), *goals[1:]]
        yield _Event(Occasion.REPEATED_INPUT, partial(_call, name=name, times=CALLS_IN_A_ROW), own, (name,))
    for name, goal in prompt.items():
        yield _Event(Occasion.HANDOVER_AFTER_RESTART, partial(_hand_over, name=name), [goal], (name,))
    pairs = ((name, earlier) for name in prompt for earlier in names if earlier not in prompt)
    for name, earlier in islice(pairs, MAX_PAIRS):
        apply = partial(_hand_over, name=name, earlier=earlier)
        yield _Event(Occasion.HANDOVER_AFTER_INPUT, apply, [prompt[name]], (name, earlier))


def _measure(
    experiment: Experiment,
    settled: Sequence[tuple[DisturbedRun, int]],
    event: _Event,
    steps: float,
    check_stop: Callable[[], None],
) -> SlowEvent | None:
    cluster = experiment.cluster
    limit = cluster.cost + steps
    runs = 0
    slow: list[tuple[_Wait, Timeline]] = []
    for number, (run, leader) in enumerate(settled):
        if not slow and (number >= PROBES or (number >= PROBES // 2 and cluster.cost > limit)):
            return None
        check_stop()
        watch = _Watch(experiment, run.fork(Random(number)), leader, event.goals)
        try:
            if not event.apply(watch, number):
                continue
        except UndecidedRunError:  # The further runs would be just as long.
            break
        runs += 1
        # An input may be meant to last until another is called, and the other tests find a real dead end.
        if watch.wait is not None and watch.wait.milliseconds < math.inf:
            slow.append((watch.wait, watch.timeline))
    if len(slow) < MIN_SLOW_RUNS:
        return None
    wait, timeline = sorted(slow, key=lambda pair: pair[0].milliseconds)[(len(slow) - 1) // 2]
    name = "" if wait.goal.claim is None else wait.goal.claim.name
    timer = timeline.keep_longest_timeout(
        wait.began, find_influential_timers(cluster.model.protocol, wait.goal.expression)
    )
    # A few more rounds of the short timers may only be the way in which the protocol works.
    is_long = any(own.single.declared.name == timer and own.longest > wait.goal.limit for own in cluster.timers)
    if not is_long and wait.milliseconds <= ROUNDS_FACTOR * wait.goal.limit:
        return None
    example = timeline.explain(f"that makes {name} true again" if name else "that gives the cluster a leader again")
    return SlowEvent(event.occasion, event.inputs, name, math.ceil(wait.milliseconds), len(slow), runs, timer, example)


type _Role = Callable[[_Watch], list[int]]
"""Returns the processes to which an event may happen."""


def _list_leader(watch: _Watch) -> list[int]:
    return [watch.leader]


def _list_followers(watch: _Watch) -> list[int]:
    names, leaders = watch.experiment.cluster.names, watch.experiment.find_leaders(watch.run.locals)
    return [own for own, name in enumerate(names) if name.kind == names[watch.leader].kind and own not in leaders]


def _list_services(watch: _Watch) -> list[int]:
    names = watch.experiment.cluster.names
    return [own for own, name in enumerate(names) if name.kind != names[watch.leader].kind]


def _draw_downtime(watch: _Watch) -> float:
    return MIN_DOWNTIME + (MAX_DOWNTIME - MIN_DOWNTIME) * watch.run.random()


def _reboot(watch: _Watch, turn: int, role: _Role, periods: float) -> bool:
    """Let a process be down for some periods, and return whether the model allows that."""
    cluster = watch.experiment.cluster
    if not (victims := [own for own in role(watch) if can_restart(cluster.model, cluster.names[own])]):
        return False
    victim = victims[turn % len(victims)]
    if periods:
        watch.timeline.mark(f"{cluster.names[victim]} crashes")
        watch.run.crash([cluster.names[victim]])
        watch.let_pass(periods)
    watch.timeline.mark(f"{cluster.names[victim]} restarts")
    watch.timeline.watch()
    watch.run.restart(victim)
    return True


def _restart(watch: _Watch, turn: int, *, role: _Role, is_quick: bool = False) -> bool:
    if not _reboot(watch, turn, role, 0 if is_quick else _draw_downtime(watch)):
        return False
    watch.observe(SLOW_PERIODS)
    return True


def _isolate(watch: _Watch, turn: int, *, role: _Role) -> bool:
    names = watch.experiment.cluster.names
    if not (victims := role(watch)):
        return False
    victim = victims[turn % len(victims)]
    peers = (peer for peer in range(len(names)) if peer != victim)
    watch.timeline.mark(f"{names[victim]} is cut off")
    watch.run.break_links({link for peer in peers for link in ((peer, victim), (victim, peer))})
    watch.let_pass(_draw_downtime(watch))
    watch.timeline.mark("its links heal")
    watch.timeline.watch()
    watch.run.break_links(())
    watch.observe(SLOW_PERIODS)
    return True


def _call(watch: _Watch, _: int, *, name: str, times: int) -> bool:
    """Call an input several times, each time soon after the cluster has met its goals again."""
    calls = 0
    for _attempt in range(2 * times):  # A process may refuse a call until it has heard of the previous one.
        if calls < times and watch.wait is None:
            calls += watch.call(name)
            watch.observe(QUICK_HANDOVER)
    if calls and watch.wait is None:
        watch.observe(SLOW_PERIODS)
    return calls >= min(times, 2)  # A single call is an event of its own.


def _hand_over(watch: _Watch, turn: int, *, name: str, earlier: str = "") -> bool:
    """Call an input just after the `earlier` one, or else just after a follower has restarted."""
    if not (watch.call(earlier) if earlier else _reboot(watch, turn, _list_followers, 0)) or not watch.call(name):
        return False
    watch.observe(SLOW_PERIODS)
    return True
