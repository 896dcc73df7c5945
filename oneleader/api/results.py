"""The types that the results of the API have in common."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any

from oneleader.modelcheck.traces.trace import Trace

type Progress = Callable[[str], None]
"""A callback that receives one line of progress at a time."""

CHART_COLUMNS = 100


def ignore(_: object) -> None:
    """Do nothing. This is the default for callbacks."""


class Result(ABC):
    """The base class of results that carry a verdict.

    A result is true only if the verdict is positive, so `assert result` fails for *violated* and for *unknown*."""

    @property
    @abstractmethod
    def answer(self) -> str:
        """The verdict, as in the JSON output."""

    @property
    @abstractmethod
    def exit_status(self) -> int:
        """The command's exit status: 0 for a positive verdict, 1 for a violation, and 3 for unknown."""

    @abstractmethod
    def to_json(self) -> Any:
        """Return what the command prints with `--json`, as dictionaries and lists."""

    @abstractmethod
    def to_text(self) -> str:
        """Return the command's report as plain text. Its wording can change in any release."""

    def __bool__(self) -> bool:
        return self.exit_status == 0

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self.answer}>"


class Run:
    """A run of a spec. `len()` returns its number of steps."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace

    def to_json(self) -> dict[str, Any]:
        """Return the run in the format that `oneleader replay` and `oneleader explore` read."""
        from oneleader.modelcheck.replay.trace_writer import trace_to_json

        return trace_to_json(self.trace)

    def to_text(self) -> str:
        """Return the run as a message sequence chart."""
        from oneleader.modelcheck.render.chart import render_chart

        return render_chart(self.trace, CHART_COLUMNS, cites_lines=True)

    def __len__(self) -> int:
        return len(self.trace)

    def __bool__(self) -> bool:
        return True  # A run that ends in the initial state has no steps.

    def __repr__(self) -> str:
        return f"<Run: {len(self)} steps>"


class Counterexample(Run):
    """A run that violates a property."""

    @property
    def violated_property(self) -> str | None:
        """The name of the property that the run violates."""
        return None if self.trace.violation is None else self.trace.violation.property

    def __repr__(self) -> str:
        return f"<Counterexample: {self.violated_property}, {len(self)} steps>"
