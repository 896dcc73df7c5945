"""Choose the states for one declaration, so that each of its conditions is both true and false where that is possible.

Random states rarely pass a long guard. The search therefore notes what each condition has read, and changes those
values in a state that has reached the condition. Two numbers that are compared should also be equal, one apart
either way and further apart. An argument should be both inside and outside its range.

Each part of two tuples, records or lists should be the first that differs, and an ordered `none` should meet the first
and the last process. A call on another process should fail and succeed, whether or not it would for the caller. These
outcomes are rare, so they count only in a state where no other element of a quantifier *masks* them.

An outcome can still be hidden by the code around it. A second phase therefore looks for new *paths*, which are
combinations of outcomes, as a coverage-guided fuzzer does.

All limits count work and not time, so every run compares the same states.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.source_check.sampling import Sample, Sampler
from oneleader.modelcheck.source_check.subjects import Event, Subject
from oneleader.modelcheck.source_check.text.declarations import Cluster
from oneleader.modelcheck.source_check.text.expressions import Binder, Evaluator, Scope
from oneleader.modelcheck.source_check.text.values import (
    List,
    MeaninglessError,
    Process,
    Record,
    SpecRuntimeError,
    Value,
    World,
    are_equal,
    is_below,
)
from oneleader.spec import syntax

RANDOM_STATES = 6
"""The number of random states for each cluster size."""
REPEATS = 4
"""The number of states in which each outcome should occur, so that the code behind it runs with different values."""
CONDITION_TRIES = 60
COMPARISON_TRIES = 8
PARTS_TRIES = 40
"""How often the search tries for another outcome of a condition, of a number or range, and of parts or a call."""
TRY_COST = 20
"""The cost that counts as one try for a range, parts or a call, many of whose outcomes are impossible."""
SIZE_WORK = 400
STATE_WORK = 5_000
SUBJECT_WORK = 12_000
"""The most evaluations of conditions for the random states of one size, for one state, and for one declaration."""
SPEC_COST = 16_000
"""The cost up to which the second phase fills the check of a small spec. The first costs 12,000 for `raft`."""
STATE_COST = 10
"""The cost of a state apart from its reads, each of which costs 1."""
EXTRA_SHARE = 0.08
"""The least budget of the second phase, as a share of the cost of the first."""
STATES_PER_PATH = 30
"""The second phase leaves a declaration once it has tried this many states for each path that it knows."""
BEST_SIZE = 2.4
"""The search prefers the states whose number of processes is closest to this."""


class _TooMuchWorkError(Exception):
    """Nested quantifiers take too long with this many processes."""


class _Read(NamedTuple):
    """A variable or timer of a process, or a local name if `process` is None."""

    process: Process | None
    name: str
    is_after: bool = False


class _Witness(NamedTuple):
    """A state in which something had some outcome, and what it read.

    `gap` is the difference of the numbers that it compared, and `operands` holds the sets, records and lists.
    `recent_reads` includes those of the conditions that led to it. `elements` holds the processes that the quantifiers
    around it had reached.
    """

    sample: Sample
    reads: Sequence[_Read]
    gap: int = 0
    operands: Sequence[Value] = ()
    recent_reads: Sequence[_Read] = ()
    elements: Iterable[Value] = ()


@dataclass
class Decision:
    """Something in the text whose outcomes are goals of the search, with the witnesses of each that it has had.

    `masked` holds the outcomes that have so far occurred only where they could not affect the result.
    """

    line: int
    aspect: Hashable
    possible_outcomes: int
    tries_left: float
    witnesses: dict[Hashable, list[_Witness]] = field(default_factory=dict)
    masked: list[Hashable] = field(default_factory=list)

    @property
    def is_condition(self) -> bool:
        return self.aspect == "condition"

    @property
    def is_done(self) -> bool:
        is_complete = len(self.witnesses) == self.possible_outcomes and not self.masked
        if is_complete and all(len(witnesses) >= REPEATS for witnesses in self.witnesses.values()):
            return True
        return self.tries_left <= 0


type _Node = syntax.Expression | syntax.Parameter | syntax.DefinitionItem
type Key = tuple[int, Hashable]
"""The identity of a decision's syntax node, and which of that node's decisions it is."""
type Decisions = dict[Key, Decision]


class _Observer(Evaluator):
    """An evaluator for one state that records the outcome of each decision.

    `exposed` holds the outcomes of parts and calls that nothing has masked.
    """

    def __init__(self, sample: Sample, decisions: Decisions) -> None:
        super().__init__(sample.cluster)
        self._sample = sample
        self._decisions = decisions
        self.reads: list[_Read] = []
        self.path: set[object] = set()
        self.operands: list[Value] = []
        self.exposed: list[tuple[Decision, Hashable]] = []
        self._elements: Iterable[Value] = ()
        self._start = 0
        self._gap = 0
        self.work = 0

    def test(self, condition: syntax.Expression, scope: Scope) -> bool:
        self.work += 1
        if self.work > STATE_WORK and len(self._sample.world.processes) > len(self.cluster.processes):
            raise _TooMuchWorkError
        outer_start, start = self._start, len(self.reads)
        self._start, self._gap = start, 0
        result = bool(self.evaluate(condition, scope))
        self._start = outer_start
        self._record(condition, "condition", 2, result, start, CONDITION_TRIES)
        return result

    def test_each(self, binder: Binder, scopes: Iterator[Scope]) -> list[bool]:
        """An element that decides a quantifier, or has a runtime error, masks the outcomes in all the others."""
        outside, deciding_value = self.exposed, binder.quantifier == "exists"
        results, inside = [], []
        try:
            for scope in scopes:
                self.exposed, self._elements = [], scope.locals.values()
                results.append(self.test(binder.body, scope))
                inside.append(self.exposed)
            deciding = [own for own, result in zip(inside, results, strict=True) if result == deciding_value]
            self.exposed = [] if len(deciding) > 1 else list(chain(*(deciding or inside)))
        finally:
            self.exposed = outside + self.exposed
        return results

    def compare(self, comparison: syntax.Binary, left: Value, right: Value) -> bool:
        if type(left) is int and type(right) is int:
            self._gap = gap = left - right
            self._record(comparison, "numbers", 4, gap if abs(gap) <= 1 else 2, -3, COMPARISON_TRIES)
        else:
            left, right = self.decode_tokens(left, right), self.decode_tokens(right, left)
            self.operands += (left, right) if isinstance(left, frozenset | Record | List) else ()
            if all(isinstance(side, tuple) and not isinstance(side, Process) for side in (left, right)):
                self._record_parts(comparison, list(zip(self.spec.split(left), self.spec.split(right), strict=False)))
            else:
                self.path.add((id(comparison), left is None, right is None, left == right))
        return super().compare(comparison, left, right)

    def _record_parts(self, comparison: syntax.Binary, pairs: Sequence[tuple[Value, Value]]) -> None:
        """Record the first part that differs: for an equality whether it is the only one, and else which is less."""
        differing = [index for index, pair in enumerate(pairs) if not are_equal(*pair)]
        first = differing[0] if differing else len(pairs)
        ours, theirs = pairs[first] if differing else (0, 0)
        self._gap = ours - theirs if type(ours) is int and type(theirs) is int else 0
        if comparison.operator in ("==", "!="):
            self._record_maskable(comparison, "parts", 2 * len(pairs), (first, len(differing) == 1))
            return
        self._record_maskable(comparison, "parts", 2 * len(pairs) + 1, (first, is_below(ours, theirs)))
        for index, (ours, theirs) in enumerate(pairs):
            other = theirs if ours is None else ours
            if (ours is None or theirs is None) and isinstance(other, Process):
                is_last = other == self.cluster.processes[other.kind][-1]
                place = "first" if other.number == 0 else "last" if is_last else "between"
                self._record_maskable(comparison, (index, ours is None), 3, place, is_masked=index > first)

    def apply(
        self, item: syntax.DefinitionItem, values: Sequence[Value], process: Process | None, scope: Scope
    ) -> Value:
        """If a call on another process can fail, each of its results should occur whether or not the caller's would."""
        if process is None or scope.me is None or process == scope.me or process.kind != scope.me.kind:
            return super().apply(item, values, process, scope)
        try:
            result = super().apply(item, values, process, scope)
        except SpecRuntimeError:
            self._record_maskable(item, "call", 6, (None, self._fails_for_caller(item, values, scope)))
            raise
        if (id(item), "call") in self._decisions:
            self._record_maskable(item, "call", 6, (bool(result), self._fails_for_caller(item, values, scope)))
        return result

    def _fails_for_caller(self, item: syntax.DefinitionItem, values: Sequence[Value], scope: Scope) -> bool:
        observer = _Observer(self._sample, {})  # The text does not make this call, so it must not count as coverage.
        observer.reads = self.reads
        try:
            observer.apply(item, values, scope.me, scope)
        except SpecRuntimeError, MeaninglessError:
            return True
        return False

    def pass_values(self, values: Sequence[Value], parameters: Sequence[syntax.Parameter]) -> dict[str, Value]:
        for value, parameter in zip(values, parameters, strict=True):
            if isinstance(limits := parameter.type, syntax.RangeType):
                self.path.add((id(parameter), value < limits.low, value == limits.high, value > limits.high))
                self._gap = min(value - limits.low, value - limits.high, key=abs)
                self._record(parameter, "range", 2, limits.low <= value <= limits.high, -3, COMPARISON_TRIES)
        return super().pass_values(values, parameters)

    def _record(self, node: _Node, aspect: Hashable, count: int, outcome: Hashable, start: int, tries: int) -> Decision:
        key = id(node), aspect
        decision = self._decisions.get(key) or self._decisions.setdefault(
            key, Decision(node.span.line, aspect, count, tries)
        )
        witnesses = decision.witnesses.setdefault(outcome, [])
        if not witnesses or witnesses[-1].sample is not self._sample:
            self.path.add((key, outcome))
            reads, recent_reads = self.reads[start:][-20:], self.reads[-30:]
            witnesses.append(_Witness(self._sample, reads, self._gap, self.operands[-2:], recent_reads, self._elements))
        return decision

    def _record_maskable(
        self, node: _Node, aspect: Hashable, count: int, outcome: Hashable, *, is_masked: bool = False
    ) -> None:
        """Record an outcome that random states rarely expose. It counts as masked until a state has exposed it."""
        known = self._decisions.get((id(node), aspect))
        is_new = known is None or outcome not in known.witnesses
        decision = self._record(node, aspect, count, outcome, max(self._start, len(self.reads) - 8), PARTS_TRIES)
        decision.masked += [outcome] if is_new else []
        self.exposed += [] if is_masked else [(decision, outcome)]

    def look_up(self, name: str, scope: Scope) -> Value:
        if name in scope.locals:
            self.reads.append(_Read(None, name))
        return super().look_up(name, scope)

    def read(self, process: Process, name: str, scope: Scope) -> Value:
        self.reads.append(_Read(process, name, scope.world is self._sample.after))
        value = super().read(process, name, scope)
        self.path.add((name, len(value)) if isinstance(value, List) else name)
        return value

    def read_timer(self, process: Process | None, timer: str, scope: Scope) -> int:
        self.reads.append(_Read(process, timer, scope.world is self._sample.after))
        return super().read_timer(process, timer, scope)


Compare = Callable[[Sample, Value], None]
"""Receives a state and the meaning of the text in it, which is the exception if it has none."""


class Search:
    """The search for the states of one subject. `states` counts those that were compared, `cost` their cost.

    The first sampler must have the smallest cluster.
    """

    def __init__(self, subject: Subject, samplers: Sequence[Sampler], compare: Compare, rng: Random) -> None:
        self.subject = subject
        self._samplers: dict[Cluster, Sampler] = {sampler.cluster: sampler for sampler in samplers}
        self._compare = compare
        self._rng = rng
        self._work = 0
        self._work_limit = 0
        self._paths: set[frozenset[object]] = set()
        self._corpus: list[_Witness] = []
        self._was_true = False
        self._last_reads: Sequence[_Read] = ()
        self.decisions: Decisions = {}
        self.cost = 0
        self.states = 0
        self.largest_size = 0

    def run(self, factor: int = 1) -> None:
        """Run the first phase, with `factor` times as many random states."""
        for sampler in self._samplers.values():
            limit = self._work + SIZE_WORK
            for count in range(factor * RANDOM_STATES):
                if not self._try(self.subject.draw(sampler)) or (count and self._work > limit):
                    break
        self._work_limit = self._work + SUBJECT_WORK
        self._pursue_goals()

    def list_witnesses(self) -> list[list[Sample]]:
        """Return the states of each outcome so far. A further group ensures that code without decisions has one."""
        groups = (witnesses for decision in self.decisions.values() for witnesses in decision.witnesses.values())
        return [[witness.sample for witness in group] for group in (*groups, self._corpus)]

    def walk_true_states(self, count: int) -> None:
        """Compare up to `count` states of each size, most of them next to one in which the text is true."""
        for sampler in self._samplers.values():
            limit, true_sample, true_reads = self._work + SUBJECT_WORK, None, self._last_reads
            for _ in range(count):
                if true_sample is None or self._rng.random() < 0.1:
                    sample = self.subject.draw(sampler)
                else:
                    sample = self._change(true_sample, self._pick_read(true_reads, true_sample), 0, ())
                if self._work > limit or not self._try(sample):
                    break
                if self._was_true:
                    true_sample, true_reads = sample, self._last_reads

    def _pursue_goals(self) -> None:
        """Aim at each decision that has been reached, until it has had all its outcomes or all its tries."""
        while pending := [decision for decision in self.decisions.values() if not decision.is_done]:
            # The budget may run out, so a condition that has gone only one way gets more turns.
            one_way = [decision for decision in pending if decision.is_condition and len(decision.witnesses) < 2]
            for decision in (*one_way * 4, *pending):
                if self._work > self._work_limit:
                    return
                if not decision.is_done:
                    before = self.cost
                    self._try(self._resize_sometimes(self._aim_at(decision)))
                    is_basic = decision.aspect in ("condition", "numbers")
                    decision.tries_left -= 1 if is_basic else (self.cost - before) / TRY_COST

    @property
    def is_exhausted(self) -> bool:
        return self.states >= STATES_PER_PATH * len(self._corpus)

    def explore(self) -> None:
        """Try one more state: one that may expose an outcome, a new one, or a neighbour of one that took a new path."""
        rng = self._rng
        witness = self._pick_small(self._corpus)
        sample = witness.sample
        if (masked := [decision for decision in self.decisions.values() if decision.masked]) and rng.random() < 0.5:
            sample = self._aim_at(rng.choice(masked))
        elif rng.random() < 0.3:
            sample = self.subject.draw(self._samplers[sample.cluster])
        else:
            for _ in range(rng.choice((1, 2, 3))):
                # The last reads are those that ended the path, such as the part of a guard that was false.
                reads = witness.reads[-2:] if rng.random() < 0.3 else witness.reads
                read = rng.choice(reads) if reads and rng.random() < 0.8 else None
                sample = self._change(sample, read, rng.choice((-1, 0, 1)), witness.operands)
        known = len(self.decisions)
        self._try(self._resize_sometimes(sample))
        if len(self.decisions) > known:
            self._pursue_goals()

    def _resize_sometimes(self, sample: Sample) -> Sample:
        """Occasionally move a state to another small cluster, because some outcomes need a certain size."""
        if self._rng.random() >= 0.12:
            return sample
        smallest, *others = list(self._samplers.values())[:4]
        avoids_smallest = others and (sample.cluster is smallest.cluster or self._rng.random() < 0.4)
        sampler = self._rng.choice(others) if avoids_smallest else smallest
        return sampler.adopt(sample, is_whole=sample.cluster.spec.may_read_peers or not isinstance(self.subject, Event))

    def _pick_small(self, witnesses: Sequence[_Witness]) -> _Witness:
        """Prefer small clusters, which are cheaper and hide less in a quantifier.

        A lone process is not preferred, because it cannot be confused with another one.
        """
        return min(
            self._rng.choices(witnesses, k=2), key=lambda item: abs(len(item.sample.world.processes) - BEST_SIZE)
        )

    def _try(self, sample: Sample) -> bool:
        """Compare the subject in one state, and return False if that takes too long."""
        observer = _Observer(sample, self.decisions)
        try:
            meaning = self.subject.run_text(observer, sample)
        except MeaninglessError as problem:
            meaning = problem
        except _TooMuchWorkError:
            return False
        finally:
            self._work += observer.work + 1
            self.cost += len(observer.reads) + STATE_COST
        self._compare(sample, meaning)
        self._was_true, self._last_reads = meaning is True, observer.reads
        for decision, outcome in observer.exposed:
            if outcome in decision.masked:
                decision.masked.remove(outcome)
        size = max(map(len, sample.cluster.processes.values()))
        if (path := frozenset((*observer.path, min(size, 3)))) not in self._paths:
            self._paths.add(path)
            self._corpus.append(_Witness(sample, observer.reads, 0, observer.operands))
        self.states += 1
        self.largest_size = max(self.largest_size, size)
        return True

    def _aim_at(self, decision: Decision) -> Sample:
        """Return a state in which a decision may have a new outcome, or else repeat its rarest one."""
        rng = self._rng
        if decision.masked and rng.random() < 0.6:
            return self._aim_to_expose(self._pick_small(decision.witnesses[rng.choice(decision.masked)]))
        witness = self._pick_small(min(decision.witnesses.values(), key=len))
        sample, is_repeat = witness.sample, len(decision.witnesses) == decision.possible_outcomes
        if is_repeat and isinstance(self.subject, Event) and rng.random() < 0.5:
            # The witnesses descend from few states. Fresh values elsewhere let the handler's statements show effects.
            assert sample.me is not None
            me, state = sample.me, sample.world.processes[sample.me]
            fresh = self._samplers[sample.cluster].draw_state(me.kind)
            kept = {read.name for read in witness.recent_reads}
            fresh.variables.update((name, value) for name, value in state.variables.items() if name in kept)
            return sample._replace(world=World({**sample.world.processes, me: fresh}))
        missing_gaps = [gap for gap in (-1, 0, 1) if not decision.is_condition and gap not in decision.witnesses]
        for _ in range(rng.choice((1, 2, 3) if is_repeat else (1, 1, 2))):
            is_aimed = witness.reads and (witness.operands or not is_repeat) and rng.random() < 0.8
            step = rng.choice((-1, 1)) * (witness.gap - rng.choice(missing_gaps or (-1, 0, 0, 1)))
            sample = self._change(
                sample, self._pick_read(witness.reads, sample) if is_aimed else None, step, witness.operands
            )
        return sample

    def _aim_to_expose(self, witness: _Witness) -> Sample:
        """Return a state in which the outcome of a witness may occur again, without what has masked it."""
        rng, sample = self._rng, witness.sample
        variables = sample.cluster.spec.variables
        members = ((read, variables[read.process.kind].get(read.name)) for read in witness.recent_reads if read.process)
        sets = [read for read, member in members if member and isinstance(member.type, syntax.SetOfType)]
        if sets and rng.random() < 0.6:  # A quantifier over only this element masks nothing.
            elements = frozenset(value for value in witness.elements if isinstance(value, Process))
            return self._change(sample, rng.choice(sets), 0, [elements])
        step = rng.choice((-1, 1)) * witness.gap
        return self._change(sample, self._pick_read(witness.recent_reads, sample), step, ())

    def _pick_read(self, reads: Sequence[_Read], sample: Sample) -> _Read | None:
        """Pick a read that can be changed directly, which a `let` or the parameter of a definition cannot."""
        has_history = sample.world.messages or sample.world.past_leaders
        is_argument = self.subject.find_arguments
        direct = [read for read in dict.fromkeys(reads) if read.process or has_history or is_argument(read.name)]
        return self._rng.choice(direct) if direct else None

    def _change(self, sample: Sample, read: _Read | None, step: int, operands: Sequence[Value]) -> Sample:
        """Change something that a decision has read, or anything if `read` is None or names a `let`.

        It may become equal to one of `operands`, because random values that have several parts rarely are.
        """
        rng, sampler = self._rng, self._samplers[sample.cluster]
        models = operands if operands and rng.random() < 0.7 else ()
        if read is None or read.process is None:
            named = [] if read is None else self.subject.find_arguments(read.name)
            if sample.arguments and (named or rng.random() < 0.3):
                index = rng.choice(named or range(len(sample.arguments)))
                value = sampler.change(sample.arguments[index], self.subject.arguments[index][1], step, models)
                return sample._replace(arguments=(*sample.arguments[:index], value, *sample.arguments[index + 1 :]))
            if (sample.world.messages or sample.world.past_leaders) and rng.random() < 0.6:
                return sample._replace(world=sampler.change_history(sample.world, step, models))
            if len(sample.world.processes) > 1 and rng.random() < 0.4:
                other = self.subject.draw(sampler)
                return sample._replace(me=other.me, world=other.world._replace(processes=sample.world.processes))
            process = rng.choice(list(sample.world.processes))
            names = [*sample.world.processes[process].variables, *sample.cluster.list_timers(process.kind), ""]
            read = _Read(process, rng.choice(names), sample.after is not None and rng.random() < 0.5)
        world = sample.after if read.is_after and sample.after is not None else sample.world
        if read.process is None or read.process not in world.processes:
            return sample
        state = sampler.change_state(read.process.kind, world.processes[read.process], read.name, step, models)
        changed = World({**world.processes, read.process: state}, world.messages, world.past_leaders)
        return sample._replace(world=changed) if world is sample.world else sample._replace(after=changed)


def explore_paths(searches: Sequence[Search], *, is_whole_spec: bool) -> None:
    """Run the second phase. The searches that still find new paths get equal shares of its budget."""
    spent = sum(search.cost for search in searches)
    budget = max(EXTRA_SHARE * spent, SPEC_COST - spent if is_whole_spec else 0)
    shares = dict.fromkeys(searches, 0)
    while budget > 0 and (pending := [search for search in searches if not search.is_exhausted]):
        search = min(pending, key=shares.__getitem__)
        before = search.cost
        search.explore()
        shares[search] += search.cost - before
        budget -= search.cost - before
