"""Print the charts of `check`: one for each violated property, of the run with the fewest kinds of fault."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from oneleader.cli.output.console import (
    handle_output_errors,
    measure_width,
    print_verdict,
    show_last_state,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.modelcheck.base.words import format_section
from oneleader.modelcheck.render.durations import warn_of_durations
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.simplest_run import choose_chart, format_faults
from oneleader.modelcheck.render.stale_messages import warn_of_stale_message
from oneleader.modelcheck.search.advice.simplest_run import SimplestRun, find_simplest_run
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace


@dataclass
class Charts:
    """The charts of one spec.

    Attributes:
        is_verbose: Whether to add the last state, and how the run was chosen.
        shown: The run that was charted for each property.
        is_interrupted: Whether the user has pressed Ctrl-C, after which no simpler run is sought.
    """

    options: Options
    is_verbose: bool
    shown: dict[str, Trace] = field(default_factory=dict)
    is_interrupted: bool = False
    _originals: list[Trace] = field(default_factory=list)

    def show(self, trace: Trace, heading: Iterable[str] = (), within: str | None = None) -> None:
        """Chart a counterexample, unless its property has a chart. `within` has its bounds if it exceeds the checks."""
        assert trace.violation is not None
        if (name := trace.violation.property) not in self.shown:
            self._print(trace, self._simplify(trace, ()), heading, within)
        elif trace not in self._originals:
            pointer = f"The one above is for {name_property(name)} too. To save the verdict's run, pass --trace FILE."
            print_verdict(format_section("Chart", [pointer], measure_width()))

    def show_beyond_bounds(self, walked: WalkViolation, checked: Sequence[Model]) -> None:
        """Chart a run that the `checked` models do not contain, or a simpler one that they do."""
        if walked.property_name in self.shown:
            return
        simplest = self._simplify(walked.trace, checked)
        if simplest is not None and simplest.is_moved:
            heading = "Random walks have found a violation, and a simpler run is within the bounds of the checks."
            self._print(walked.trace, simplest, [heading, ""], None)
            print_verdict([""])
        else:
            heading = "Random walks have found a violation beyond the bounds of the checks."
            self._print(walked.trace, simplest, [heading, ""], walked.within)
            print_verdict(["This check covers the run:", f"    {walked.check_line}", ""])

    def has_other_run(self, trace: Trace) -> bool:
        """Return whether the chart of a counterexample's property shows another run."""
        return trace.violation is not None and self.shown.get(trace.violation.property, trace) != trace

    def _simplify(self, trace: Trace, smaller: Sequence[Model]) -> SimplestRun | None:
        simplest = None if self.is_interrupted else find_simplest_run(trace, self.options, smaller)
        self.is_interrupted |= simplest is not None and simplest.is_interrupted
        return simplest

    def _print(self, trace: Trace, simplest: SimplestRun | None, heading: Iterable[str], within: str | None) -> None:
        assert trace.violation is not None
        charted = self.shown[trace.violation.property] = trace if simplest is None else choose_chart(simplest, trace)
        self._originals.append(trace)
        print_verdict(heading)
        with handle_output_errors():
            show_trace(charted, CHART)
            print()
        if self.is_verbose:
            show_last_state(charted)
        if simplest is not None:
            print_verdict(format_faults(simplest, trace, within, measure_width(), is_verbose=self.is_verbose))
        warnings = (*warn_of_durations(charted), *warn_of_stale_message(charted))
        print_verdict(format_section("Warning", warnings, measure_width()))
