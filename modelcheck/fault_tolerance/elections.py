"""Look for an election after a failure, with nothing but the reference semantics.

This module shares no code with the engines whose answers `replay` checks with it.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace
from enum import Enum, auto
from functools import partial
from itertools import chain, islice, product
from math import prod
from random import Random

from oneleader.modelcheck.semantics import reference
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.random_runs import walk
from oneleader.modelcheck.semantics.reference import CandidateStep
from oneleader.spec.protocol import OnInput
from oneleader.spec.types import Value

FAULTY_STEPS = (StepKind.LOSE, StepKind.DELIVER_AND_KEEP)
TURNS_PER_PROCESS = 2
MAX_CALLS = 8
"""The calls of one input among which a random step chooses. Thousands would crowd out all other steps."""


class Outcome(Enum):
    ELECTED = auto()
    IMPOSSIBLE = auto()
    NOT_WITHIN_BOUNDS = auto()
    OUT_OF_STEPS = auto()


class Survivors:
    """The processes of one side, after all others have crashed in `state`. They call none of the `withheld` inputs.

    With `may_resume`, it also counts as an election if a process resumes with the greatest token so far.

    Attributes:
        start: The state right after the failure.
        steps: The number of steps that have been evaluated.
    """

    def __init__(
        self, model: Model, state: State, side: frozenset[Name], withheld: frozenset[str], *, may_resume: bool = False
    ) -> None:
        self._model = replace(model, faults=()) if model.faults else model
        self._side, self._withheld, self._may_resume = side, withheld, may_resume
        self._greatest_token = max((token for _, token in state.led), default=-1)
        self._rng = Random(0)
        processes = tuple(
            tuple(
                process if name in side else reference.crash_process(model, kind, process, disk=False, up=False)
                for name, process in zip(names, group, strict=True)
            )
            for kind, names, group in zip(model.protocol.kinds, model.names, state.processes, strict=True)
        )
        packets = frozenset() if model.network.loss else state.packets
        self.start = self._isolate(state._replace(processes=processes, packets=packets, sides=()))
        self.steps = 0

    @property
    def has_leader(self) -> bool:
        """Whether one of them leads with the greatest token so far."""
        return self._has_latest_leader(self.start)

    def try_runs(self, max_steps: int) -> bool:
        """Return whether a random run elects a leader. The runs ignore the bounds, and become longer."""
        turns, haste = TURNS_PER_PROCESS * len(self._side) * (10 if self._model.protocol.timed else 1), 1.0
        while self.steps < max_steps:
            self.steps += 1
            for state in islice(self._iter_random_run(turns, haste), 10 * turns * len(self._side)):
                if self._has_new_leader(state):
                    return True
                if self.steps >= max_steps:
                    break
            turns, haste = min(turns + 1 + turns // 8, max_steps), self._rng.choice((1.0, 1.0, 1.0, 0.9, 0.5))
        return False

    def search(self, max_steps: int) -> Outcome:
        """Search the states within the bounds. Those in which a process has a new local state come first."""
        seen, local_states = {self.start}, set[object]()
        novel, others, outcome = [self.start], list[State](), Outcome.IMPOSSIBLE
        while novel or others:
            if self.steps >= max_steps:
                return Outcome.OUT_OF_STEPS
            state = (novel or others).pop()
            for successor, after in self._evaluate(list(reference.iter_candidate_steps(self._model, state))):
                if self._has_new_leader(after):
                    return Outcome.ELECTED
                if successor.beyond is not None:
                    outcome = Outcome.NOT_WITHIN_BOUNDS
                elif after not in seen:
                    seen.add(after)
                    own = {(name, reference.process_state(self._model, after, name)) for name in self._side}
                    (others if own <= local_states else novel).append(after)
                    local_states |= own
        return outcome

    def _iter_random_run(self, turns: int, haste: float) -> Iterator[State]:
        """Yield the states of a run with up to `turns` steps other than deliveries.

        A message goes first with the probability `haste`. Each run has its own favorite events and processes, because a
        timer that fires too often can restart every election.
        """
        rng, state, ignored = self._rng, self.start, set[Packet]()
        weights = defaultdict[object, int](lambda: rng.choice((1, 1, 100)))
        actors: dict[Name | None, int] = {rng.choice(sorted(self._side)): rng.choice((1, len(self._side)))}

        def rank(offer: CandidateStep) -> float:
            return rng.random() / weights[offer.step.name] / actors.get(offer.step.process, 1)

        while turns:
            sources = (reference.iter_deliveries, partial(_sample_steps, rng))[rng.random() > haste :]
            options = (
                item for source in sources for item in self._evaluate(sorted(source(self._model, state), key=rank))
            )
            for successor, after in options:
                packet, packets = successor.step.packet, after.packets
                if packet is None and after != state:
                    # A monotonic message set keeps every message, so those that came too early may arrive again.
                    early = {item for item in ignored if item.receiver == successor.step.process}
                    turns, packets, ignored = turns - 1, packets | early, ignored - early
                elif packet in packets and packet not in successor.sent and rng.random() <= haste:
                    packets -= {packet}
                    ignored |= set() if successor.taken else {packet}
                if (after := after._replace(packets=packets)) != state:
                    break
            else:
                return
            yield (state := after)

    def _evaluate(self, offers: list[CandidateStep]) -> Iterator[tuple[Successor, State]]:
        for step, take in offers:
            is_withheld = step.kind is StepKind.INPUT and step.name in self._withheld
            is_own = step.kind is StepKind.TICK or step.process in self._side
            if is_own and not is_withheld and step.kind not in FAULTY_STEPS:
                self.steps += 1
                if (successor := take()).state is not None:
                    yield successor, self._isolate(successor.state)

    def _has_new_leader(self, state: State) -> bool:
        is_elected = any(token > self._greatest_token for _, token in state.led)
        return is_elected or (self._may_resume and self._has_latest_leader(state))

    def _has_latest_leader(self, state: State) -> bool:
        return any(token == self._greatest_token for _, token in iter_leaders(self._model, state))

    def _isolate(self, state: State) -> State:
        side = self._side
        packets = frozenset(item for item in state.packets if item.sender in side and item.receiver in side)
        links = frozenset(item for item in state.links if item.sender in side and item.receiver in side)
        return state._replace(packets=packets, links=links)


def _sample_steps(rng: Random, model: Model, state: State) -> Iterator[CandidateStep]:
    """Yield the candidate steps, with only some random arguments for an input that has many."""

    def draw_arguments(event: OnInput) -> Iterable[tuple[Value, ...]]:
        domains = reference.list_argument_domains(model, event)
        if prod(map(len, domains)) <= MAX_CALLS:
            return product(*domains)
        return [tuple(map(rng.choice, domains)) for _ in range(MAX_CALLS)]

    yield from reference.iter_deliveries(model, state)
    yield from reference.iter_local_steps(model, state, chain(*model.names), draw_arguments)
    yield from reference.iter_environment_steps(model, state, partial(reference.list_partitions, model))


def iter_reachable_states(model: Model, start: State, walks: int) -> Iterator[State]:
    """Yield three states of each random walk within the bounds: the first with a leader, any one, and the last."""
    rng = Random(0)

    def propose(weights: dict[StepKind, int], state: State) -> Iterator[Successor]:
        offers = sorted(_sample_steps(rng, model, state), key=lambda offer: rng.random() / weights[offer.step.kind])
        return (offer.taken() for offer in offers)

    for _ in range(walks):
        weights = {kind: rng.choice((1, 4)) for kind in StepKind}
        weights[StepKind.DELIVER] = rng.choice((2, 30, 30))
        length = rng.choice((1, 4, 10)) * sum(model.sizes)
        run = [start, *islice(walk(start, partial(propose, weights)), length)]
        yield from (next((state for state in run if state.led), run[-1]), rng.choice(run), run[-1])
