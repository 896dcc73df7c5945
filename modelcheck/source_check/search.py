"""Choose the states for one declaration, so that each of its conditions is both true and false where that is possible.

Random states rarely pass a long guard. The search therefore notes what each condition has read, and changes those
values in a state that has reached the condition. Two numbers that are compared should also be lower, equal and higher.
All limits count work and not time, so every run compares the same states.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.source_check.sampling import Sample, Sampler
from oneleader.modelcheck.source_check.subjects import Subject
from oneleader.modelcheck.source_check.text.declarations import Cluster
from oneleader.modelcheck.source_check.text.expressions import Evaluator, Scope
from oneleader.modelcheck.source_check.text.values import MeaninglessError, Process, Value, World
from oneleader.spec import syntax

RANDOM_STATES = 8
"""The number of random states for each cluster size."""
REPEATS = 4
"""The number of states in which each outcome should occur, so that the code behind it runs with different values."""
CONDITION_TRIES = 40
COMPARISON_TRIES = 6
"""How often the search tries to reach another outcome of a condition, or of a comparison that decides nothing new."""
SIZE_WORK = 400
STATE_WORK = 5_000
SUBJECT_WORK = 12_000
"""The most evaluations of conditions for the random states of one size, for one state, and for one declaration."""


class _TooMuchWorkError(Exception):
    """Nested quantifiers take too long with this many processes."""


class _Read(NamedTuple):
    """A variable or timer of a process, or a local name if `process` is None."""

    process: Process | None
    name: str
    is_after: bool = False


class _Witness(NamedTuple):
    """A state in which something had some outcome, what it read, and the difference of the numbers that it compared."""

    sample: Sample
    reads: Sequence[_Read]
    gap: int = 0


@dataclass
class Decision:
    """A condition or a comparison in the text, with the witnesses of each outcome that it has had."""

    line: int
    is_condition: bool
    possible_outcomes: int
    witnesses: dict[int, list[_Witness]] = field(default_factory=dict)
    tries: int = 0

    @property
    def is_done(self) -> bool:
        is_complete = len(self.witnesses) == self.possible_outcomes
        if is_complete and all(len(witnesses) >= REPEATS for witnesses in self.witnesses.values()):
            return True
        return self.tries >= (CONDITION_TRIES if self.is_condition else COMPARISON_TRIES)


Decisions = dict[tuple[int, bool], Decision]
"""Decisions by the identity of their syntax node, and by whether they are conditions."""


class _Observer(Evaluator):
    """An evaluator for one state that records the outcome of each decision."""

    def __init__(self, sample: Sample, decisions: Decisions) -> None:
        super().__init__(sample.cluster)
        self._sample = sample
        self._decisions = decisions
        self._reads: list[_Read] = []
        self.work = 0

    def test(self, condition: syntax.Expression, scope: Scope) -> bool:
        self.work += 1
        if self.work > STATE_WORK and len(self._sample.world.processes) > len(self.cluster.processes):
            raise _TooMuchWorkError
        start = len(self._reads)
        result = bool(self.evaluate(condition, scope))
        self._record(condition, True, 2, result, start)
        return result

    def compare(self, comparison: syntax.Binary, left: Value, right: Value) -> bool:
        if type(left) is int and type(right) is int:
            self._record(comparison, False, 3, (left > right) - (left < right), -4, left - right)
        return super().compare(comparison, left, right)

    def _record(
        self, node: syntax.Expression, is_condition: bool, count: int, outcome: int, start: int, gap: int = 0
    ) -> None:
        key = id(node), is_condition
        decision = self._decisions.get(key) or self._decisions.setdefault(
            key, Decision(node.span.line, is_condition, count)
        )
        witnesses = decision.witnesses.setdefault(outcome, [])
        if not witnesses or witnesses[-1].sample is not self._sample:
            witnesses.append(_Witness(self._sample, self._reads[start:][-20:], gap))

    def look_up(self, name: str, scope: Scope) -> Value:
        if name in scope.locals:
            self._reads.append(_Read(None, name))
        return super().look_up(name, scope)

    def read(self, process: Process, name: str, scope: Scope) -> Value:
        self._reads.append(_Read(process, name, scope.world is self._sample.after))
        return super().read(process, name, scope)

    def read_timer(self, process: Process | None, timer: str, scope: Scope) -> int:
        self._reads.append(_Read(process, timer, scope.world is self._sample.after))
        return super().read_timer(process, timer, scope)


Compare = Callable[[Sample, Value], None]
"""Receives a state and the meaning of the text in it, which is the exception if it has none."""


class Search:
    """The search for the states of one subject. `states` counts those that were compared."""

    def __init__(self, subject: Subject, samplers: Sequence[Sampler], compare: Compare, rng: Random) -> None:
        self._subject = subject
        self._samplers: dict[Cluster, Sampler] = {sampler.cluster: sampler for sampler in samplers}
        self._compare = compare
        self._rng = rng
        self._work = 0
        self.decisions: Decisions = {}
        self.states = 0
        self.largest_size = 0

    def run(self) -> None:
        for sampler in self._samplers.values():
            limit = self._work + SIZE_WORK
            for count in range(RANDOM_STATES):
                if not self._try(self._subject.draw(sampler)) or (count and self._work > limit):
                    break
        limit = self._work + SUBJECT_WORK
        while pending := [decision for decision in self.decisions.values() if not decision.is_done]:
            for decision in pending:
                if self._work > limit:
                    return
                if not decision.is_done:
                    decision.tries += 1
                    self._try(self._aim_at(decision))

    def _try(self, sample: Sample) -> bool:
        """Compare the subject in one state, and return False if that takes too long."""
        observer = _Observer(sample, self.decisions)
        try:
            meaning = self._subject.run_text(observer, sample)
        except MeaninglessError as problem:
            meaning = problem
        except _TooMuchWorkError:
            return False
        finally:
            self._work += observer.work + 1
        self._compare(sample, meaning)
        self.states += 1
        self.largest_size = max(self.largest_size, *map(len, sample.cluster.processes.values()))
        return True

    def _aim_at(self, decision: Decision) -> Sample:
        """Return a state in which a decision may have a new outcome, or else repeat its rarest one."""
        rng = self._rng
        witnesses = min(decision.witnesses.values(), key=len)
        # Small clusters are cheaper, but some outcomes need a larger one.
        witness = min(rng.choices(witnesses, k=2), key=lambda item: len(item.sample.world.processes))
        sample, is_repeat = witness.sample, len(decision.witnesses) == decision.possible_outcomes
        for _ in range(rng.choice((1, 2, 3) if is_repeat else (1, 1, 2))):
            is_aimed = witness.reads and not is_repeat and rng.random() < 0.8
            step = rng.choice((-1, 1)) * witness.gap + rng.choice((-1, 0, 0, 1))
            sample = self._change(sample, rng.choice(witness.reads) if is_aimed else None, step)
        return sample

    def _change(self, sample: Sample, read: _Read | None, step: int) -> Sample:
        """Change something that a decision has read, or anything if `read` is None or names a `let`."""
        rng, sampler = self._rng, self._samplers[sample.cluster]
        if read is None or read.process is None:
            named = [] if read is None else self._subject.find_arguments(read.name)
            if sample.arguments and (named or rng.random() < 0.3):
                index = rng.choice(named or range(len(sample.arguments)))
                value = sampler.change(sample.arguments[index], self._subject.arguments[index][1], step)
                return sample._replace(arguments=(*sample.arguments[:index], value, *sample.arguments[index + 1 :]))
            if len(sample.world.processes) > 1 and rng.random() < 0.4:
                other = self._subject.draw(sampler)
                return sample._replace(me=other.me, world=other.world._replace(processes=sample.world.processes))
            process = rng.choice(list(sample.world.processes))
            names = [*sample.world.processes[process].variables, *sample.cluster.spec.timers[process.kind], ""]
            read = _Read(process, rng.choice(names), sample.after is not None and rng.random() < 0.5)
        world = sample.after if read.is_after and sample.after is not None else sample.world
        if read.process is None or read.process not in world.processes:
            return sample
        state = sampler.change_state(read.process.kind, world.processes[read.process], read.name, step)
        changed = World({**world.processes, read.process: state}, world.messages, world.past_leaders)
        return sample._replace(world=changed) if world is sample.world else sample._replace(after=changed)
