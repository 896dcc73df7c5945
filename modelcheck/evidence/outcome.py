"""Define the limits, progress reports and outcomes that all search engines share."""

from collections.abc import Callable, Iterable
from dataclasses import field
from enum import Enum
from typing import Any, Protocol

from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.serialization import TRANSIENT
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable


class Status(Enum):
    """How a search ended. The values match the C engine's, for the statuses that it has."""

    EXHAUSTED = 0
    VIOLATION = 1
    MEMORY = 2
    TIME = 3
    CANCELLED = 4
    DEPTH = 5
    WALKS = 6
    DISK = 7
    LOST = 8

    @property
    def is_interrupted(self) -> bool:
        return self is Status.CANCELLED

    @staticmethod
    def from_error(error: BaseException) -> Status:
        """Return the status of a search that one of the `STOP_ERRORS` has ended."""
        return Status.TIME if isinstance(error, OutOfTimeError) else Status.CANCELLED

    @staticmethod
    def from_native(code: int, run: RunContext) -> Status:
        """Return the status of a native call, which does not know whether a deadline or the user has cancelled it."""
        is_timeout = Status(code) is Status.CANCELLED and run.is_expired and not run.is_cancelled
        return Status.TIME if is_timeout else Status(code)


class Interruptible(Protocol):
    """A result that may be partial, because Ctrl-C or a cancellation has ended its search."""

    @property
    def is_interrupted(self) -> bool: ...


def raise_if_interrupted(*results: Interruptible | None) -> None:
    """Raise the KeyboardInterrupt that a search has caught, for callers that cannot use a partial result."""
    if any(result is not None and result.is_interrupted for result in results):
        raise KeyboardInterrupt


def raise_if_stopped(status: Status) -> None:
    """Raise the one of the `STOP_ERRORS` that a status stands for, if any."""
    raise_if_interrupted(status)
    if status is Status.TIME:
        raise OutOfTimeError


@immutable
class Limits:
    """The limits of a search. 0 or None means no limit.

    Once there are more than `max_states` states, the search starts no further level and ends with `Status.DEPTH`.
    A state graph ends with the same status once it has stored or expanded more than `max_graph_states` states.
    The search also ends when the `run` that it belongs to has to stop.
    """

    threads: int = 1
    memory_bytes: int = 0
    seconds: float = 0.0
    max_depth: int | None = None
    stop_at_violation: bool = True
    max_states: int = 0
    max_graph_states: int = 0
    run: RunContext = field(default=DEFAULT_RUN, compare=False, repr=False, metadata=TRANSIENT)


@immutable
class Progress:
    """The progress of a running search.

    `bytes` is the size of its state table. If the search is about a single property, `about` describes it.
    """

    states: int
    frontier: int
    depth: int
    bytes: int
    about: str = ""


@immutable
class Hit:
    """A violation or witness of a property, found after `length` steps.

    `state` is in the engine's own representation. If a step is the violation, it is the state before that step, and
    `length` includes the step. Unless `is_shortest` is true, `length` is meaningless until a trace has been built.
    """

    checked: CheckedProperty
    length: int
    state: Any
    is_shortest: bool = True


@immutable
class SamplingInfo:
    """The seed and the number of the random walks that replaced an exhaustive search."""

    seed: int
    walks: int
    is_default: bool = False
    """Whether they ran without `--sample`."""


@immutable
class Outcome:
    """The result of a search.

    `levels` holds the number of new states at each depth. `steps` counts the non-stuttering steps of the explored
    states. `reached` names the bounds that cut off a step, and `covered` holds the coverage points that were hit.
    """

    status: Status
    states: int
    steps: int
    levels: tuple[int, ...]
    hits: tuple[Hit, ...]
    covered: frozenset[int]
    reached: frozenset[str]
    seconds: float
    bytes: int
    sampled: SamplingInfo | None = None
    """Set for random walks.

    `states` then counts the distinguished states, and `levels` uses the depth of first visit.
    """
    reduced_after: int | None = None
    """If the figures are from a reduced search, the number of states that the plain search found before it."""
    omission: float | None = None
    """With hash compaction, an upper bound on the probability that a collision caused a state to be missed."""
    abstractions: tuple[str, ...] = ()
    """The abstractions of that reduced search, if it did not use partial-order reduction."""
    flooded: tuple[str, ...] = ()
    """The message types that it flooded. `hits` and `covered` then have only what some real runs have reached, and
    `reached` may name bounds that no real run reaches."""

    @property
    def depth(self) -> int:
        """The largest distance in steps from the initial state to a discovered state."""
        return len(self.levels) - 1

    @property
    def violations(self) -> tuple[Hit, ...]:
        """The violations, shortest first, with ties in the order of the properties."""
        return tuple(sorted((h for h in self.hits if h.checked.is_violation), key=lambda h: h.length))

    @property
    def witnesses(self) -> tuple[Hit, ...]:
        return tuple(h for h in self.hits if not h.checked.is_violation)


def bound_omission_probability(outcomes: Iterable[Outcome]) -> float | None:
    """Return an upper bound on the probability that any search missed a state, or None without hash compaction."""
    chances = [outcome.omission for outcome in outcomes if outcome.omission is not None]
    return min(sum(chances), 1.0) if chances else None


def describe_probability(chance: float) -> str:
    """Describe a probability as "at most 1 in N", rounding N down so that the statement stays true."""
    digits = str(int(1 / chance)) if chance else "1" + "0" * 18
    return f"the probability is at most 1 in {int(digits[:2].ljust(len(digits), '0')):,}"


type Watch = Callable[[Progress], None]


class RunningSearch(Protocol):
    """The interface of a search in any engine. It has notes for the user after it has run."""

    @property
    def resume_remarks(self) -> tuple[str, ...]:
        """The notes on whether the search started from a checkpoint. They precede the other `remarks`."""
        ...

    @property
    def remarks(self) -> tuple[str, ...]: ...

    def run(self, watch: Watch | None = None) -> Outcome:
        """Run the search. Call this only once."""
        ...

    def trace(self, hit: Hit) -> Trace | None:
        """Return the trace that leads to a hit, or None if it cannot be reconstructed within the limits."""
        ...
