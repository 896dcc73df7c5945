"""The trace data type: a behaviour of a model from its initial state or from another given state."""

from collections.abc import Container, Iterator
from dataclasses import field, replace

from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import attempt_step, take_initial_step
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Bound


@immutable
class LastingFaults:
    """The processes that stay down after the end of a trace, and the links that lose every message for a long time."""

    down: tuple[Name, ...] = ()
    cut: tuple[tuple[Name, Name], ...] = ()
    has_restart: bool = False
    """Whether a process outside the quorum of a `stays` is down for a while, once the cluster has settled."""


@immutable
class Violation:
    """A violated property: its name, its text and an explanation of why it is false.

    `clauses` are sentences such as "n = node1, m = node2: `n == m` is false", ordered from the outermost inwards.
    """

    property: str
    text: str
    clauses: tuple[str, ...]
    verdict: str = ""
    """A headline that replaces the default "... is false" when the trace is rendered."""
    lasting: LastingFaults | None = None
    """For a dead end or a stall, the faults that persist after the last state of the trace."""
    is_stall: bool = False
    """Whether the property fails only as far as timely runs are concerned. See `modelcheck.liveness.timely`."""
    excuses: frozenset[str] = frozenset()
    """The inputs that end a stall, so that it is only a condition."""
    aftermath: tuple[str, ...] = field(default=(), compare=False)
    """Sentences about what the cluster does from then on. A saved trace omits them."""
    critical_step: int | None = field(default=None, compare=False)
    """The step from which on no run that was tried has recovered, if one has from the state before it."""


@immutable
class Explanation:
    """The conclusion and explanation of a trace that is not about a property."""

    verdict: str
    text: str
    clauses: tuple[str, ...] = ()


@immutable
class Trace:
    """A sequence of steps. `steps[i]` leads from state i to state i + 1; the last step may fail and have no state.

    For a witness of a `reachable` property, `violation` is None and `witness` is the property's name. If `arbitrary`
    is true, the start state satisfies an invariant but need not be reachable. If `begins` is set, it labels a start
    state taken from the middle of a run.
    """

    model: Model
    start: State
    steps: tuple[Successor, ...]
    violation: Violation | None = None
    witness: str = ""
    arbitrary: bool = False
    begins: str = ""
    loop: int | None = None
    """For a lasso, the length of the prefix. The remaining steps repeat forever, and each iteration raises the
    numbers of which only the order matters by the same amount.
    """
    settled: int | None = None
    """For a counterexample to `stays`, the number of steps before the run reaches a steady state."""
    calm: int | None = None
    """For a counterexample to `recovers ... within`, the number of steps before faults stop and the time limit
    starts.
    """
    shows: Explanation | None = None
    labels: tuple[tuple[str, str], ...] = ()
    """Pairs of each process's name and the text that a chart shows instead."""

    @property
    def is_initial(self) -> bool:
        """Whether the trace starts in the model's initial state."""
        return not self.arbitrary and not self.begins

    @property
    def states(self) -> tuple[State, ...]:
        """The states of the trace, beginning with the start state."""
        return (self.start, *(s.state for s in self.steps if s.state is not None))

    def __len__(self) -> int:
        """Return the number of steps."""
        return len(self.steps)


def is_behaviour(trace: Trace) -> bool:
    """Return whether the trace starts in the initial state and the reference semantics allows every step."""
    state = take_initial_step(trace.model).state
    if state != trace.start:
        return False
    for step in trace.steps:
        if state is None or step.state == state or step not in attempt_step(trace.model, state, step.step):
            return False
        state = step.state
    return True


def fit_input_bounds(trace: Trace) -> tuple[Bound, ...]:
    """Return the lowest bounds on the `nat` parameters of inputs that allow every step of the trace."""
    limits = dict.fromkeys(find_nat_parameters(trace.model.protocol), 0)
    for place, value in _iter_arguments(trace, limits):
        limits[place] = max(limits[place], value)
    return tuple(Bound(*place, limit) for place, limit in limits.items())


def offer_own_arguments(trace: Trace) -> Trace:
    """Return the trace in a model that tries its arguments, even if other values stand for them."""
    values = dict(trace.model.caps.representatives)
    for place, value in _iter_arguments(trace, values):
        values[place] = tuple(sorted({*values[place], value}))
    if values == trace.model.caps.representatives:
        return trace
    return replace(trace, model=replace(trace.model, caps=replace(trace.model.caps, representatives=values)))


def _iter_arguments(trace: Trace, places: Container[tuple[str, str]]) -> Iterator[tuple[tuple[str, str], int]]:
    """Yield the numbers that a trace passes to some `nat` parameters of inputs."""
    for step in (successor.step for successor in trace.steps):
        if step.kind is StepKind.INPUT and step.process is not None:
            event = trace.model.get_input(step.process.kind, step.name)
            for parameter, value in zip(event.parameters, step.given, strict=True):
                if (place := (step.process.kind, event.qualify(parameter))) in places:
                    yield place, value or 0


def is_liveness_violation(trace: Trace) -> bool:
    name = trace.violation and trace.violation.property
    return any(claim.name == name and claim.kind in LIVENESS_KINDS for claim in trace.model.protocol.properties)
