"""Compare the model of a plain safety search with the reference semantics.

A state and its representative must have the same property values, and successors with the same representatives. That
makes them bisimilar, so it covers the generated code together with every reduction that only merges states.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import islice

from oneleader.modelcheck.compilation_check.comparison import MAX_STEPS, DifferenceError, iter_targets
from oneleader.modelcheck.compilation_check.compiled import CompiledComparison
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.bindings.probe import Observation, Probe
from oneleader.modelcheck.semantics.model import State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, process_state

COMPLETE_EVERY = 4
"""One comparison in this many takes all steps. The others skip those that a process has taken from the same state."""


class PlainComparison(CompiledComparison):
    """The comparison for a search without partial-order reduction."""

    def __init__(self, explorer: Explorer) -> None:
        super().__init__(explorer)
        self._probe: Probe
        self._comparisons = 0
        self._known_events: set[Hashable] = set()

    @contextmanager
    def open(self) -> Iterator[None]:
        with Probe(self.explorer) as self._probe:
            yield

    def reduce(self, state: State) -> Words:
        """Return the representative of a state."""
        return self.explorer.canonicalise(self.encode(state))

    def observe(self, words: Words) -> Observation | None:
        """Run the compiled code in a state, or return None if a search would give up there."""
        found = self._probe.observe(words)
        self.work += 2 + len(found.successors) // 10
        return None if self.has_overflowed() else found

    def screen(self, state: State) -> Iterable[Hashable]:
        if (found := self.observe(self.reduce(state))) is None:
            return ()
        self.require_same_hits(state, self.find_state_hits(self.model, state), found.state_hits, "here")
        self.require_same_hits(state, found.state_hits ^ found.overlooked, found.state_hits, "after a step")
        return (
            *sorted(found.covered),
            *sorted(found.state_hits | found.step_hits),
            *((name, name in found.state_hits) for name in sorted(found.changing)),
        )

    def compare(self, state: State) -> Sequence[Successor]:
        is_complete = self._comparisons % COMPLETE_EVERY == 0
        self._comparisons += 1
        if is_complete:
            self.require_storable(state)
        source = self.reduce(state)
        if (found := self.observe(source)) is None:
            return ()
        steps = self.take_steps(self.model, state) if is_complete else self._take_new_steps(state)
        expected = {self.reduce(after): step for step, after in iter_targets(steps) if after != state}
        for target in sorted(expected.keys() - found.successors):
            if not self.is_idle(source, target):
                raise self.report_lost_step(state, expected[target])
        hits = self.find_step_hits(self.model, state, steps)
        if not is_complete or len(steps) == MAX_STEPS:
            self.require_same_hits(state, hits, hits & found.step_hits, "in a step")
            return steps
        self.require_same_hits(state, hits, found.step_hits, "in a step")
        for target in found.successors:
            if target not in expected and not self.is_idle(source, target):
                raise self.report_invented_step(state, source, target)
        if not found.is_cut and (bound := next((step.beyond for step in steps if step.beyond), None)):
            raise DifferenceError(state, f"a step that exceeds the bound {bound}", "no such step")
        if invented := found.covered.difference(*(step.taken for step in steps)):
            line = self.model.protocol.points[min(invented)].span.line
            raise DifferenceError(state, "no step that runs this line", "such a step", line)
        return steps

    def _take_new_steps(self, state: State) -> list[Successor]:
        offers = list(islice(iter_candidate_steps(self.model, state), MAX_STEPS))
        inboxes = {  # A step of a process also decides which of the messages to it are dead.
            name: frozenset(packet for packet in state.packets if packet.receiver == name)
            for names in self.model.names
            for name in names
        }
        steps = []
        for step, take in offers:
            local = None if step.process is None else process_state(self.model, state, step.process)
            inbox = None if step.process is None or step.packet is not None else inboxes[step.process]
            event = step, local, inbox, state.spent, state.sides
            if step.kind is StepKind.TICK or event not in self._known_events:
                self._known_events.add(event)
                steps.append(take())
        self.work += 1 + len(steps) + len(offers) // 5
        return steps
