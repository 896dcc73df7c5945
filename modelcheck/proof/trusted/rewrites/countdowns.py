"""Recognize a variable that counts down from the number of processes, such as the votes that are still needed."""

from collections.abc import Sequence

from oneleader.modelcheck.proof.trusted.set_sizes import match_peers
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable


@immutable
class Countdown:
    """A `nat` that is reset to 0 or to `size(voters) + offset`, and otherwise decreases by `step`.

    If it `is_floored`, it stops at 0. Otherwise it is a runtime error to go below 0.
    """

    voters: str
    offset: int
    step: int
    is_floored: bool

    @property
    def counts_self(self) -> bool:
        """Whether a reset has already subtracted the process's own vote."""
        return self.offset < 0

    @property
    def base_offset(self) -> int:
        """The offset before any process is counted."""
        return self.offset + self.step * self.counts_self


def match_countdown(kind: str, assignments: Sequence[ir.Assign]) -> Countdown | None:
    """Return the countdown that these assignments make of a `nat`, if they are all that it has."""
    starts, steps = set(), set()
    for assignment in assignments:
        if start := match_start(assignment.value):
            starts.add(start)
        elif step := match_decrement(assignment):
            steps.add(step)
        elif get_number(assignment.value) != 0:
            return None
    if len(starts) != 1 or len(steps) != 1:
        return None
    countdown = Countdown(*starts.pop(), *steps.pop())
    # A reset must not underflow, and only the process itself is known to exist.
    return countdown if countdown.offset >= -(countdown.voters == kind) else None


def match_start(value: ir.Expression) -> tuple[str, int] | None:
    """Match `size(voters)` plus or minus a constant, and return the process type and the constant."""
    if isinstance(value, ir.Size) and isinstance(value.set, ir.Everyone):
        return value.set.type.of.kind, 0
    if isinstance(value, ir.Size) and (peers := match_peers(value.set)):
        return peers.of.kind, -1
    if isinstance(value, ir.Arithmetic) and value.operator in (ir.Operator.PLUS, ir.Operator.MINUS):
        start, number = match_start(value.left), get_number(value.right)
        if start is not None and number is not None:
            return start[0], start[1] + (number if value.operator is ir.Operator.PLUS else -number)
    return None


def match_decrement(assignment: ir.Assign) -> tuple[int, bool] | None:
    """Match `x := x - step` or `x := max(x - step, 0)`, and return the step and whether it has the floor."""
    value = assignment.value
    if isinstance(value, ir.Arithmetic) and value.operator is ir.Operator.MAXIMUM:
        if 0 not in (get_number(value.left), get_number(value.right)):
            return None
        value = value.right if get_number(value.left) == 0 else value.left
    if not isinstance(value, ir.Arithmetic) or value.operator is not ir.Operator.MINUS:
        return None
    old, step = value.left, get_number(value.right)
    is_own = isinstance(old, ir.Read) and isinstance(old.process, ir.Self) and old.variable == assignment.variable
    return (step, value is not assignment.value) if is_own and step is not None and step > 0 else None


def get_number(value: ir.Expression) -> int | None:
    return value.value if isinstance(value, ir.Constant) and type(value.value) is int else None


# The text of a countdown in terms of the set that it has counted -----------------------------------------------------


def format_value(countdown: Countdown, counted: str) -> str:
    value = f"{_format_size(countdown, 0)} - {_format_counted(countdown, counted)}"
    return f"max({value}, 0)" if countdown.is_floored else f"({value})"


def format_at_most(countdown: Countdown, counted: str, limit: int) -> str:
    """Return the test that a countdown is at most `limit`. The floor has no effect on it unless `limit` is negative."""
    return f"({_format_counted(countdown, counted)} >= {_format_size(countdown, -limit)})"


def format_range_check(countdown: Countdown, counted: str) -> str | None:
    """Return the test that a countdown has not gone below 0, or None if it cannot."""
    if countdown.is_floored or (countdown.step == 1 and countdown.base_offset >= 0):
        return None
    return f"{_format_counted(countdown, counted)} <= {_format_size(countdown, 0)}"


def read_limit(test: ir.Compare) -> tuple[int, bool] | None:
    """Express a comparison of a `nat` variable with a constant as `x <= limit`, and return whether it is negated."""
    is_mirrored = isinstance(test.right, ir.Read)
    variable, constant = (test.right, test.left) if is_mirrored else (test.left, test.right)
    if not isinstance(variable, ir.Read) or (number := get_number(constant)) is None:
        return None
    if test.comparison in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT):
        return (0, test.comparison is ir.Comparison.DIFFERENT) if number == 0 else None
    is_above = (test.comparison in (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL)) != is_mirrored
    is_strict = test.comparison in (ir.Comparison.LESS, ir.Comparison.GREATER)
    limit = number - (is_strict != is_above)
    return (limit, is_above) if limit >= 0 else None


def _format_counted(countdown: Countdown, counted: str) -> str:
    return f"{countdown.step} * " * (countdown.step > 1) + f"size({counted})"


def _format_size(countdown: Countdown, added: int) -> str:
    offset = countdown.base_offset + added
    return f"size({countdown.voters})" + f" {'+' if offset > 0 else '-'} {abs(offset)}" * (offset != 0)
