"""The phases of a run, which determine the steps that are allowed."""

from enum import IntEnum

from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.environment import (
    FAULTS,
)


class Phase(IntEnum):
    """A phase of a run. The values match `enum phase` in the C core."""

    FAULTY = 0
    """All steps are allowed, including faults."""
    CALM = 1
    """No more faults occur, and crashed or partitioned processes may come back."""
    LEFT = 2
    """No more faults occur, and crashed processes stay down. Their earlier messages may still arrive."""
    CUT_OFF = 3
    """Like `LEFT`, but no messages from crashed processes arrive."""


FAULT_STEPS = frozenset((StepKind.DELIVER_AND_KEEP, StepKind.LOSE, *(StepKind(step.name) for step in FAULTS.values())))
"""The steps that are faults. None of them occurs after faults stop."""
