"""Check concrete steps against the core with the reference semantics, and search for a run with an unmatched one."""

from collections import deque
from dataclasses import field, replace

from oneleader.addons.refines.pair import Pair
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.handlers import EventEffect, on_start
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    crash_process,
    get_leader_token,
    iter_candidate_steps,
    list_successors,
    process_at_first,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.environment import may_be_down
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Protocol

OF_NO_PROCESS = (StepKind.LOSE, StepKind.PARTITION, StepKind.HEAL)


def build_unbounded_model(protocol: Protocol, sizes: tuple[int, ...], founders: frozenset[int] | None) -> Model:
    """Build a model without bounds."""
    model = Setting(protocol, sizes, protocol.network, protocol.faults).model
    return replace(model, protocol=assign_founders(protocol, sizes, founders))


def embed_process(model: Model, name: Name, process: ProcessState, packet: Packet | None = None) -> State:
    """Build a state that has the given process and optional message, with all other processes in their initial
    state.
    """
    processes = tuple(
        tuple(process if other == name else process_at_first(model, other) for other in names) for names in model.names
    )
    packets = frozenset(() if packet is None else (packet,))
    return State(processes, packets, frozenset(), (), (0,) * len(model.bounded_faults), frozenset())


def extract_effect(model: Model, name: Name, successor: Successor) -> EventEffect:
    after = None if successor.state is None else process_state(model, successor.state, name)
    return EventEffect(after, successor.sent, frozenset(), successor.failure)


def initialize_process(model: Model, name: Name, process: ProcessState) -> EventEffect:
    """Run the initialization step of a process that has the same `given` constants as `process`."""
    return on_start(model, name, crash_process(model, model.kinds[name.kind], process, disk=True, up=True))


@immutable
class ModelPair:
    """Models of the full spec and the core, with the same processes and initial members."""

    pair: Pair
    full: Model
    core: Model
    _known: dict[object, bool] = field(default_factory=dict)

    def apply_mapping(self, name: Name, process: ProcessState) -> ProcessState:
        """Apply the refinement mapping to a process of the full spec."""
        kind = self.core.kinds[name.kind]
        scope = build_property_scope(self.full, embed_process(self.full, name, process), name)
        return ProcessState(
            tuple(evaluate(self.pair.mapping[kind.name, member.name], scope) for member in kind.variables),
            tuple(process.armed[self.full.timer_index[kind.name, member.name]] for member in kind.timers),
            process.up or not may_be_down((member for member in self.core.faults if member.up_to != 0), kind.name),
        )

    def tokens(self, name: Name, process: ProcessState) -> tuple[int | None, int | None]:
        """Return the process's leader token in the full spec and in the core. None means that it does not lead."""
        seen = embed_process(self.core, name, self.apply_mapping(name, process))
        return get_leader_token(self.full, embed_process(self.full, name, process), name), get_leader_token(
            self.core, seen, name
        )

    def list_core_matches(
        self, name: Name, before: ProcessState, step: Step | None
    ) -> list[tuple[Step | None, EventEffect]]:
        """Return the core's candidate matches for a step, including stuttering. None stands for initialization."""
        seen = self.apply_mapping(name, before)
        if step is None:
            return [(None, initialize_process(self.core, name, seen))]
        packet = step.packet if step.packet is not None and self.pair.declares_message(step.packet.message) else None
        model = replace(self.core, faults=tuple(self._restrict_faults(step)))
        own = (
            offer
            for offer in iter_candidate_steps(model, embed_process(model, name, seen, packet))
            if offer.step.process == name
        )
        nothing = EventEffect(seen, (), frozenset())
        return [(None, nothing), *((offer.step, extract_effect(model, name, offer.taken())) for offer in own)]

    def _restrict_faults(self, step: Step) -> list[Fault]:
        """Return the core's faults. Those that cannot match `step` get a limit of 0, so that recovery stays enabled."""
        can_match = self.pair.may_suffer
        return [fault if can_match(fault, step.kind.value) else replace(fault, up_to=0) for fault in self.core.faults]

    def is_of_core(self, name: Name, before: ProcessState, step: Step | None, effect: EventEffect) -> bool:
        """Return whether the core can match a step, with both specs agreeing on leadership afterwards."""
        key = name, before, step, effect
        if key not in self._known:
            self._known[key] = self._is_of_core(name, before, step, effect)
        return self._known[key]

    def _is_of_core(self, name: Name, before: ProcessState, step: Step | None, effect: EventEffect) -> bool:
        options = [handled for _, handled in self.list_core_matches(name, before, step)]
        if effect.process is None:
            return any(item.process is None for item in options)
        after = self.apply_mapping(name, effect.process)
        sent = {item for item in effect.sent if self.pair.declares_message(item.message)}
        if not any(item.process == after and sent <= set(item.sent) for item in options):
            return False
        own, mapped_token = self.tokens(name, effect.process)
        return self.core.protocol.leader is None or own == mapped_token


def build_model_pair(pair: Pair, size: int, founders: frozenset[int] | None = None) -> ModelPair:
    sizes = pair.sizes(size)
    return ModelPair(
        pair, build_unbounded_model(pair.full, sizes, founders), build_unbounded_model(pair.core, sizes, founders)
    )


@immutable
class UnmatchedStep:
    """A step that the core cannot match. `step` is None for initialization, and `run` ends with the step if known."""

    models: ModelPair
    name: Name
    before: ProcessState
    step: Step | None
    effect: EventEffect
    run: Trace | None = None


def find_unmatched_step(models: ModelPair, most: int) -> UnmatchedStep | None:
    """Search up to `most` states breadth-first, and return the first step that the core cannot match, or None."""
    model = models.full
    start = take_initial_step(model).state
    for name in (name for names in model.names for name in names):
        first = process_at_first(model, name)
        if not models.is_of_core(name, first, None, effect := initialize_process(model, name, first)):
            return UnmatchedStep(models, name, first, None, effect)
    if start is None:
        return None
    paths: dict[State, tuple[Successor, ...]] = {start: ()}
    queue = deque([start])
    for _ in range(most):
        if not queue:
            break
        state = queue.popleft()
        for successor in list_successors(model, state):
            path, step = (*paths[state], successor), successor.step
            if step.process is not None and step.kind not in OF_NO_PROCESS:
                before = process_state(model, state, step.process)
                effect = extract_effect(model, step.process, successor)
                if not models.is_of_core(step.process, before, step, effect):
                    return UnmatchedStep(models, step.process, before, step, effect, Trace(model, start, path))
            if successor.state is not None and successor.state not in paths:
                paths[successor.state] = path
                queue.append(successor.state)
    return None
