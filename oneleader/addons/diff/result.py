"""The result of a search for a run that only one of two protocols has."""

from typing import Literal

from oneleader.addons.diff.trace_inclusion import Event, InclusionProblem
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable


@immutable
class DivergentRun:
    """A shortest run of `two.mine` that the other protocol lacks. They diverge at its last step.

    A run of length 0 means that the initial states differ. `events` is None if the run exists but could not be
    reconstructed within the limits.
    """

    problem: InclusionProblem
    length: int
    events: tuple[Event, ...] | None

    @property
    def trace(self) -> Trace | None:
        """The run as a trace of `two.mine` alone, or None if it was not reconstructed."""
        if self.events is None:
            return None
        model = self.problem.subject
        start = state = take_initial_step(model).state
        assert start is not None
        taken: list[Successor] = []
        for event in self.events:
            taken.append(_project_step(model, state, event.subject))
            state = taken[-1].state or state
        return Trace(model, start, tuple(taken))


def _project_step(model: Model, state: State | None, wanted: Successor) -> Successor:
    """Return the step of a single protocol that corresponds to its step in the product."""
    assert state is not None
    matches = (
        successor
        for successor in list_successors(model, state)
        if successor.step == wanted.step and _is_same_state(successor.state, wanted.state)
    )
    return next(matches)


def _is_same_state(first: State | None, second: State | None) -> bool:
    """Compare two states, ignoring fault counters and the leadership history."""
    if first is None or second is None:
        return first is second
    return first._replace(spent=(), led=frozenset()) == second._replace(spent=(), led=frozenset())


@immutable
class SearchResult:
    """The outcome and statistics of a search.

    Attributes:
        run: The distinguishing run, or None. If the search `is_complete`, None means there is none within the bounds.
        states: The number of pairs of states explored.
        reached: The bounds that blocked steps.
        is_other_cut_off: Whether only the other protocol exceeded a bound somewhere, so its behaviour there is unknown.
    """

    problem: InclusionProblem
    run: DivergentRun | None
    status: Status
    states: int
    depth: int
    reached: frozenset[str]
    seconds: float
    engine: Literal["native", "python"]
    symmetric: bool
    is_other_cut_off: bool

    @property
    def is_complete(self) -> bool:
        """Whether all runs within the bounds were explored."""
        return self.status is Status.EXHAUSTED and not self.is_other_cut_off

    @property
    def why_not(self) -> str:
        """Why the search is incomplete, or an empty string if no limit or bound made it so."""
        limits = {
            Status.MEMORY: "the memory limit was reached",
            Status.TIME: "the time limit was reached",
            Status.CANCELLED: "interrupted",
            Status.DEPTH: "the depth limit was reached",
        }
        if self.status in limits:
            return f"{limits[self.status]} at depth {self.depth}"
        return "one spec exceeds the bounds where the other does not; raise the bounds" if self.is_other_cut_off else ""
