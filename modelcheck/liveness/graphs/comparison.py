"""The compilation check of a model with goals: compare its graph with the reference semantics, one state at a time.

Each state is compared in a random one of the modes in which the searches of its property use a graph. The comparison
covers the goals, the state in which a fault-free phase begins, and each edge with its label.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from ctypes import POINTER, byref, c_uint8, c_uint32, c_uint64
from itertools import chain
from typing import NamedTuple

from oneleader.modelcheck.compilation_check.comparison import MAX_STEPS, DifferenceError, iter_targets
from oneleader.modelcheck.compilation_check.compiled import CompiledComparison
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    APART,
    NO_STATE,
    PROMPT,
    CompiledModel,
    Graph,
    build_process_mask,
    open_graph,
)
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, OLD_MESSAGES, Aids, list_inputs
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.reference.recovers import begin_stable_phase, drop_undeliverable
from oneleader.modelcheck.liveness.reference.transformations import begin_election, rebase, shift_epoch
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.native.states.labels import SHIFT_BITS, SORT_BITS, TICK, Action, ActionKind, action_of
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.reference import process_state

EXCEEDS, WAITS = "exceeds a bound", "waits for messages"
SPECIAL_TARGETS = {NO_STATE: EXCEEDS, NO_STATE - 1: WAITS}
TICK_ACTION = Action(ActionKind.FAULT, TICK)


class _Mode(NamedTuple):
    phase: Phase = Phase.FAULTY
    is_symmetric: bool = False
    is_rebasing: bool = False
    is_levelling: bool = False
    waiting: int = 0
    withheld: Aids = NO_AIDS


class _Edge(NamedTuple):
    """A step, with the bit mask of the epochs that it shifts. Under symmetry, its action names no process."""

    action: Action
    target: Words | str
    shifts: int = 0


class GraphComparison(CompiledComparison):
    """The comparison for a model that was compiled with `goals`."""

    def __init__(self, explorer: Explorer, goals: Goals) -> None:
        super().__init__(explorer)
        self._compiled = CompiledModel(explorer)
        self._goals, self._elects = goals, goals.elects
        self._claim = next(iter(self.model.protocol.properties), None)
        self._faulty = self.model
        self._plain: Graph

    @contextmanager
    def open(self) -> Iterator[None]:
        with self._open_graph(_Mode()) as self._plain:
            yield

    def run(self, budget: int, first: Sequence[State] = ()) -> None:
        """Compare states within the check's bounds, and then within those that apply after faults stop."""
        super().run(2 * budget // 3)
        self.model = self.explorer.model
        super().run(budget // 3, first)

    def compare_start(self) -> None:
        with self._open_graph(_Mode()) as graph:
            self._compiled.core.graph_reach(graph.handle, 0)
            self.require_start(len(graph) == 1 and graph.matcher(graph.words(0))(self.start))

    def screen(self, state: State) -> Iterable[Hashable]:
        seed = self._compare_seed(state, self._draw_mode())
        if self._elects:
            return () if seed is None else self._compare_goals(begin_election(self.model, seed, ()))
        return self._compare_goals(state)

    def compare(self, state: State) -> Sequence[Successor]:
        self.require_storable(state)
        mode = self._draw_mode()
        if (seed := self._compare_seed(state, mode)) is None:
            seed = drop_undeliverable(self.model, state._replace(sides=()))
        if mode.is_rebasing:
            self._compare_shifted(seed)
            while (lower := self._rebase(self._reduce(seed), mode)[0]) != seed:
                seed = lower
        steps = self._compare_edges(seed, mode)
        return steps if mode.phase is Phase.FAULTY else ()

    def _draw_mode(self) -> _Mode:
        rng, protocol = self.rng, self.model.protocol
        phases = [Phase.CUT_OFF if self._elects else Phase.CALM]
        if self.model is self._faulty:
            phases.append(Phase.FAULTY)
        if self.explorer.emitted.layout.has_crash and self._claim is not None and not self._elects:
            phases.append(rng.choice((Phase.LEFT, Phase.CUT_OFF)))
        phase = rng.choice(phases)
        is_rebasing = bool(self._compiled.epochs) and rng.random() < 0.5
        has_named_processes = phase is Phase.FAULTY and bool(self.model.spared)
        is_symmetric = not is_rebasing and not has_named_processes and rng.random() < 0.3
        if phase is Phase.FAULTY:
            return _Mode(phase, is_symmetric, is_rebasing)
        withheld = frozenset(aid for aid in (OLD_MESSAGES, *sorted(list_inputs(protocol))) if rng.random() < 0.2)
        waiting = 0 if is_symmetric else rng.choice((0, 0, APART, PROMPT))
        is_levelling = is_rebasing and phase is Phase.LEFT and not self.model.network.is_growing_set
        return _Mode(phase, is_symmetric, is_rebasing, is_levelling, waiting, withheld)

    @contextmanager
    def _open_graph(self, mode: _Mode, state: State | None = None) -> Iterator[Graph]:
        """Provide a graph with at most one state. The methods of `Graph` would start a thread for each call."""
        self.work += 2
        with open_graph(
            self._compiled,
            Limits(),
            symmetric=mode.is_symmetric,
            rebasing=mode.is_rebasing,
            leaving=mode.is_levelling,
            levelling=mode.is_levelling,
        ) as graph:
            if mode.withheld:
                graph.withhold(mode.withheld)
            if state is not None:
                words = self.encode(state)
                if self._compiled.core.graph_add(graph.handle, (c_uint64 * len(words))(*words), 1) and not len(graph):
                    raise MemoryError
            yield graph

    def _reduce(self, state: State) -> State:
        """Return a state without its dead variables and dead messages."""
        return self.decode(self._plain.canonicalise(self.encode(state)))

    def _rebase(self, state: State, mode: _Mode) -> tuple[State, int]:
        return rebase(self.model, state, self._compiled.epochs, ignores_crashed=mode.is_levelling)

    # Goals and seeds -------------------------------------------------------------------------------------------------

    def _evaluate_goals(self, state: State) -> dict[tuple[int, int], bool]:
        """Return the value of each goal for each process that it is about."""
        model, about = self.model, self._goals.about
        self.work += sum(model.sizes)
        if self._elects:
            greatest = max((token for _, token in state.led), default=-1)
            tokens = [token for _, token in iter_leaders(model, state)]
            return {(0, 0): any(t > greatest for t in tokens), (1, 0): any(t >= greatest for t in tokens)}
        subjects = (None,) if about is None else model.names[model.kind_index[about]]
        return {
            (which, number): bool(evaluate(goal, build_property_scope(model, state, subject)))
            for which, goal in enumerate(self._goals.expressions)
            for number, subject in enumerate(subjects)
        }

    def _compare_goals(self, state: State) -> Iterable[Hashable]:
        if self._elects and state.led and self.rng.random() < 0.5:  # The history is frozen, so a leader can be ahead.
            state = state._replace(led=frozenset((number, token - 1) for number, token in state.led if token))
        expected, value, core = self._evaluate_goals(state), c_uint8(), self._compiled.core
        with self._open_graph(_Mode(), state) as graph:
            for (which, number), is_true in expected.items():
                core.graph_all_holding(graph.handle, which, number, byref(value))
                is_true_for_all = all(each for (other, _), each in expected.items() if other == which)
                found = bool(value.value), bool(core.graph_holds(graph.handle, 0, which))
                if not self.has_overflowed() and found != (is_true, is_true_for_all):
                    raise self._report_goal(state, is_true if found[0] != is_true else is_true_for_all)
        return [(which, is_true) for (which, _), is_true in expected.items()]

    def _report_goal(self, state: State, is_true: bool) -> DifferenceError:
        subject = "the election of a leader" if self._claim is None else f"a condition of {self._claim.name}"
        expected, actual = (f"{subject} is {str(value).lower()}" for value in (is_true, not is_true))
        return DifferenceError(state, expected, actual, 0 if self._claim is None else self._claim.span.line)

    def _compare_seed(self, state: State, mode: _Mode) -> State | None:
        """Return the state in which a phase begins after random permanent crashes, or None if it does not apply."""
        if mode.phase < Phase.LEFT and OLD_MESSAGES not in mode.withheld:
            return state
        model, claim = self.model, self._claim
        names = [name for name in chain(*model.names) if claim is None or name.kind == claim.quorum_of]
        gone = self.rng.sample(names, self.rng.randrange(len(names))) if names and mode.phase >= Phase.LEFT else []
        start = self._reduce(state)
        if OLD_MESSAGES in mode.withheld:
            start = start._replace(packets=frozenset())
        if self._elects:
            seed: State | None = begin_election(model, start, gone)
        else:
            seed = start if claim is None else begin_stable_phase(model, claim, start, gone, mode.phase)
        mask = c_uint64(build_process_mask(model, gone))
        losses = _Mode(withheld=mode.withheld & {OLD_MESSAGES})
        with self._open_graph(_Mode(), state) as source, self._open_graph(losses) as graph:
            self._compiled.core.graph_seed(graph.handle, source.handle, byref(mask), 1, int(mode.phase))
            found = graph.words(0) if len(graph) else None
        if not self.has_overflowed() and found != (seed and self._plain.canonicalise(self.encode(seed))):
            expected, actual = (
                "nothing to check" if after is None else self.describe_change(start, after)
                for after in (seed, None if found is None else self.decode(found))
            )
            crashed = ", ".join(map(str, sorted(gone))) or "no process"
            raise DifferenceError(state, f"after faults stop, with {crashed} permanently down, {expected}", actual)
        return seed

    # Edges -----------------------------------------------------------------------------------------------------------

    def _compare_shifted(self, state: State) -> None:
        """Require that raising all numbers of an epoch changes nothing else about the goals and the steps."""
        model, epoch = self.model, self.rng.choice(self._compiled.epochs)
        amount = self.rng.choice((1, 2, 1_000))
        raised = shift_epoch(model, state, epoch, amount)
        for is_true, was_true in zip(*(self._evaluate_goals(each).values() for each in (raised, state)), strict=True):
            if is_true != was_true:
                raise self._report_goal(state, was_true)
        results = {step.state for step in self.take_steps(model, raised)}
        for step, after in iter_targets(self.take_steps(model, state)):
            if shift_epoch(model, after, epoch, amount) not in results:
                raise self.report_lost_step(state, step)

    def _compare_edges(self, state: State, mode: _Mode) -> Sequence[Successor]:
        steps = self.take_steps(self._faulty if mode.phase is Phase.FAULTY else self.explorer.model, state)
        with self._open_graph(mode, state) as graph:
            source, actual = graph.words(0), dict.fromkeys(self._iter_edges(graph, mode))
            if self.has_overflowed() or len(steps) == MAX_STEPS:
                return ()
            allowed = (step for step in steps if self._is_allowed(state, step, mode))
            edges = {self._convert(graph, state, step, mode): step for step in allowed}
        expected = {
            edge: step
            for edge, step in edges.items()
            if mode.is_levelling or edge.target != source or edge.shifts or edge.action == TICK_ACTION
        }
        if mode.waiting and any(edge.action.sort is ActionKind.DELIVER for edge in expected):
            late = (ActionKind.TIMEOUT, ActionKind.FAULT) if mode.waiting == PROMPT else (ActionKind.TIMEOUT,)
            expected = {_Edge(e.action, WAITS) if e.action.sort in late else e: step for e, step in expected.items()}
        for edge in (*expected, *actual):
            if edge in expected and edge in actual:
                continue
            if not isinstance(edge.target, str) and edge.target != source and self.is_idle(source, edge.target):
                continue
            if edge in expected:
                raise self.report_lost_step(state, expected[edge])
            if isinstance(edge.target, str):
                raise DifferenceError(state, "no such step", f"a step `{edge.action.name}` that {edge.target}")
            raise self.report_invented_step(state, source, edge.target)
        return steps

    def _is_allowed(self, state: State, successor: Successor, mode: _Mode) -> bool:
        step = successor.step
        if successor.failure is not None or (successor.state == state and step.kind is not StepKind.TICK):
            return False
        if step.kind in FAULT_STEPS:
            return mode.phase is Phase.FAULTY
        if step.kind is StepKind.RECOVER:
            return mode.phase < Phase.LEFT
        if step.packet is not None:
            return mode.phase is not Phase.CUT_OFF or process_state(self.model, state, step.packet.sender).up
        return step.kind is not StepKind.INPUT or step.name not in mode.withheld

    def _convert(self, graph: Graph, state: State, step: Successor, mode: _Mode) -> _Edge:
        action, after = _hide_names(action_of(self.model, step.step), mode), step.state
        if after is None or step.beyond is not None:
            return _Edge(action, EXCEEDS)
        if mode.phase >= Phase.LEFT:
            after = drop_undeliverable(self.model, after)
        if self._elects and mode.phase is not Phase.FAULTY:
            after = after._replace(led=state.led)
        words = self.encode(after)
        target = graph.canonicalise(words)
        if not mode.is_rebasing or target == self._plain.canonicalise(words):
            return _Edge(action, target)
        lower, shifts = self._rebase(self._reduce(after), mode)
        return _Edge(action, self.encode(lower), shifts)

    def _iter_edges(self, graph: Graph, mode: _Mode) -> Iterator[_Edge]:
        core = self._compiled.core
        core.graph_steps_of_all(graph.handle, int(mode.phase), mode.waiting, 0, 1)
        origins, targets, labels = (POINTER(c_uint32)() for _ in range(3))
        for index in range(core.graph_edges(graph.handle, byref(origins), byref(targets), byref(labels))):
            self.work += 1
            action = _hide_names(self._compiled.actions[labels[index] % (1 << SORT_BITS)], mode)
            if targets[index] in SPECIAL_TARGETS:
                yield _Edge(action, SPECIAL_TARGETS[targets[index]])
            else:
                yield _Edge(action, graph.words(targets[index]), labels[index] >> SHIFT_BITS)


def _hide_names(action: Action, mode: _Mode) -> Action:
    return Action(action.sort, action.name) if mode.is_symmetric else action
