"""Define what the backward search needs from a family of candidate clauses."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from enum import IntEnum
from typing import Any

from oneleader.modelcheck.proof.invariants.common.atom import Sample
from oneleader.modelcheck.proof.invariants.common.small_state import State
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational.frames import Clause
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate

type InvariantPart = Clause | Candidate | Lemma | str
"""A part of an invariant. A property is represented by its name."""
FIRST_SIZE, SINGLE_PROCESS, LARGER_SIZE = 3, 1, 4
"""The sizes of the small worlds, in order.

A single process is special because it sends no messages. Each further process makes queries four times as slow, so most
specs get a larger world only for the clauses that fail there.
"""


class Rank(IntEnum):
    """The cost class of a hypothesis. A higher rank is used only if the lower ones do not suffice."""

    NEAR = 0
    JOINED = 1
    ORIGIN = 2
    LONG = 3
    FAR = 4
    PROPERTY = 5
    GENERALIZED = 6


class ClauseSource(ABC):
    """A family of clauses, together with the states that refute some of them.

    Attributes:
        templates: The objects that its clauses refer to.
        lemmas: The further candidates that hold in the sampled states.
        sample_count: The number of sampled states.
        ranks: The ranks of its clauses and lemmas and of the properties, in ascending order.
        sizes: The sizes of the first small worlds.
        violated: A property that it has found to be false in a sampled state, which makes the search futile.
    """

    templates: Sequence[object]
    lemmas: list[Lemma]
    sample_count: int
    ranks: Sequence[Rank]
    sizes: Sequence[int] = (FIRST_SIZE, SINGLE_PROCESS)
    violated: str | None = None

    @abstractmethod
    def list_numbers(self, size: int) -> Sequence[int]:
        """Return the sorted numbers of the small world of a size."""

    @abstractmethod
    def weigh(self, part: InvariantPart) -> tuple[Rank, int, int, int]:
        """Return a key that sorts the most promising hypotheses first."""

    @abstractmethod
    def prepare(self, state: State) -> None:
        """Encode what is needed to read a state from the models of later queries."""

    @abstractmethod
    def encode(self, clause: Any, state: State) -> int:
        """Return the literal that one of its clauses holds in a state."""

    @abstractmethod
    def find_excluding_clauses(self, state: State, model: Truths, rank: Rank) -> Sequence[InvariantPart]:
        """Return some clauses up to a rank that are false in a state and true in the known states, if there are any."""

    @abstractmethod
    def learn(self, state: State, model: Truths, *, is_deep: bool) -> None:
        """Take a state to be reachable. `is_deep` tells whether deep hypotheses also failed to exclude it."""

    def add_sample(self, sample: Sample) -> None:  # noqa: B027
        """Add a reachable state to the known states, unless the source has samples of another kind."""

    @abstractmethod
    def holds(self, clause: Any) -> bool:
        """Return whether one of its clauses is true in the known states."""

    @abstractmethod
    def save(self) -> object:
        """Return a serializable record of what was learned."""

    @abstractmethod
    def restore(self, saved: Any) -> None:
        """Continue from a record that `save` returned."""
