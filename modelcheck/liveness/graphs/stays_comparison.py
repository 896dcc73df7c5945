"""The compilation check of the over-approximation of `stays`: its graphs must have each step of the real model.

This tests the induction steps of both lemmas in `models.stays_abstraction`. The expected states are computed from those
of the reference semantics, without the bit masks that the graphs use.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from itertools import chain

from oneleader.modelcheck.compilation_check.comparison import Comparison, DifferenceError, iter_targets
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.arrays import read_recovery_flags
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph
from oneleader.modelcheck.liveness.graphs.stays_graphs import IS_STALLED, Group, StaysGraphs
from oneleader.modelcheck.liveness.models.model_preparation import list_subjects
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.models.stays_abstraction import list_clocks
from oneleader.modelcheck.liveness.reference.stays import is_true
from oneleader.modelcheck.native.bindings.engine import Words
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.spec.lowering.clock_limits import NOT_ARMED


class StaysComparison(Comparison):
    """The comparison with a model from `build_stays_model`. Each state gets a random choice of spared processes."""

    def __init__(self, prepared: Model, graphs: StaysGraphs) -> None:
        super().__init__(prepared, graphs.compiled.explorer.reductions.armed)
        self._graphs = graphs
        (self._claim,) = prepared.protocol.properties
        self._subjects = list(filter(None, list_subjects(prepared, self._claim)))

    def run(self, budget: int, first: Sequence[State] = ()) -> None:
        core = self._graphs.compiled.core
        declare_functions(core, "probe.c")
        had_overflow = core.probe_swap_overflow(0)
        try:
            super().run(budget, first)
        finally:
            core.probe_swap_overflow(had_overflow)

    def screen(self, state: State) -> Iterable[Hashable]:
        self.work += len(self._subjects)
        messages = sorted({link.queue[0].message for link in state.links})
        return [(self._has_subject(state), bool(messages)), *messages]

    def compare(self, state: State) -> Sequence[Successor]:
        subject = self.rng.choice(self._subjects)
        others = [name for name in chain(*self.model.names) if name != subject and self.rng.random() < 0.5]
        model = replace(self.model, spared=(subject, *others) if self.rng.random() < 0.75 else ())
        steps, core = self.take_steps(model, state), self._graphs.compiled.core
        core.probe_swap_overflow(0)
        try:
            self._compare_groups(model, state, steps)
            self._compare_settling(state, [step for step in steps if step.step.kind not in FAULT_STEPS])
            self._compare_unknown_clock(state._replace(links=frozenset()))
        except DifferenceError:
            if not core.probe_swap_overflow(0):  # After an overflow, a search gives no verdict either.
                raise
        return steps

    def _compare_groups(self, model: Model, state: State, steps: Sequence[Successor]) -> None:
        excluded = {StepKind.INPUT} if model.spared else FAULT_STEPS
        with self._graphs.open_groups(self._encode(state), model.spared, Limits()) as groups:
            for group in groups:
                group.expand(1)
                if group.members == model.spared:
                    holds = is_true(model, self._claim, model.spared[0], state)
                    if holds == group.is_condition_lost:
                        raise DifferenceError(state, f"the condition is {str(holds).lower()}", "the opposite")
                for step, after in iter_targets(step for step in steps if step.step.kind not in excluded):
                    if step.step.process not in group.members and step.step.kind is not StepKind.TICK:
                        continue
                    if not self._contains(group.graph, self._project(model, group, state, after)):
                        raise self.report_lost_step(state, step)
                    if step.sent:
                        known = group.pool_size
                        group.add(self._encode(after))
                        if group.pool_size != known:
                            raise self.report_lost_step(state, step)

    def _project(self, model: Model, group: Group, start: State, state: State) -> State:
        is_timed = group.members == model.spared

        def project(name: Name) -> ProcessState:
            if name not in group.members:
                return self._replace_clocks(start, name, stops=True)
            return process_state(model, state, name) if is_timed else self._replace_clocks(state, name)

        links = frozenset(link for link in state.links if is_timed and model.is_spared(link.sender, link.receiver))
        return self._map_processes(state, project)._replace(links=links)

    def _compare_settling(self, state: State, steps: Sequence[Successor]) -> None:
        is_busy = any(step.step.kind is StepKind.DELIVER and step.state not in (None, state) for step in steps)
        waiting = (StepKind.TIMEOUT, StepKind.TICK) if is_busy else ()
        with self._graphs.open_settling(self._encode(state), Limits(), symmetric=False) as graph:
            self._graphs.expand_settling(graph, 1)
            self._graphs.call_inputs(graph, 0, 1, 1)
            if read_recovery_flags(graph)[0] & IS_STALLED:
                return
            for step, after in iter_targets(step for step in steps if step.step.kind not in waiting):
                if not self._has_subject(after):
                    is_found = self._contains(graph, self._forget(after))
                else:
                    is_found = self._contains(graph, after) or (
                        not self._has_subject(state) and self._covers(graph, after)
                    )
                if not is_found:
                    raise self.report_lost_step(state, step)

    def _compare_unknown_clock(self, state: State) -> None:
        """Require that one of the unknown clocks can take its real value."""
        if self._has_subject(state) and (unknown := self._forget(state)) != state:
            with self._graphs.open_settling(self._encode(unknown), Limits(), symmetric=False) as graph:
                self._graphs.expand_settling(graph, 1)
                if not self._covers(graph, state):
                    raise DifferenceError(state, "these clocks", "only other values")

    def _covers(self, graph: Graph, state: State) -> bool:
        """Return whether a state of the graph other than the first covers a real state."""
        decode = self._graphs.compiled.explorer.decode
        real = decode(graph.canonicalise(self._encode(state)))
        unknown = self._forget(real)
        for index in range(1, len(graph)):
            self.work += 3
            found = decode(graph.words(index))
            values = (chain(*(item.values for item in chain(*each.processes))) for each in (found, real, unknown))
            if (
                all(value in allowed for value, *allowed in zip(*values, strict=True))
                and self._forget(found) == unknown
            ):
                return True
        return False

    def _has_subject(self, state: State) -> bool:
        return any(is_true(self.model, self._claim, subject, state) for subject in self._subjects)

    def _forget(self, state: State) -> State:
        return self._map_processes(state, lambda name: self._replace_clocks(state, name))

    def _replace_clocks(self, state: State, name: Name, *, stops: bool = False) -> ProcessState:
        """Return a process whose running clocks are unknown, or are stopped."""
        process = process_state(self.model, state, name)
        values = list(process.values)
        for clock in list_clocks(self.model):
            index = self.model.variable_index[clock.kind, clock.variable]
            if clock.kind == name.kind and values[index] != NOT_ARMED:
                values[index] = NOT_ARMED if stops else clock.top + 1
        return process._replace(values=tuple(values))

    def _map_processes(self, state: State, convert: Callable[[Name], ProcessState]) -> State:
        return state._replace(processes=tuple(tuple(map(convert, names)) for names in self.model.names))

    def _contains(self, graph: Graph, state: State) -> bool:
        return graph.find(graph.canonicalise(self._encode(state))) is not None

    def _encode(self, state: State) -> Words:
        self.work += 3
        compiled = self._graphs.compiled
        return compiled.explorer.encode(state._replace(spent=(0,) * len(compiled.model.bounded_faults)))
