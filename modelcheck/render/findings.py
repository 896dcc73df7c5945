"""Hold everything that `check` has found about one spec, for its summary and its last line."""

from collections.abc import Collection
from functools import cached_property

from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.render.overlap import OverlapWarning, warn_of_overlap
from oneleader.modelcheck.render.verdict_table import select_main_sizes
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.search.verdict import Exploration, Verdict, list_timely_results
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable


@immutable
class Findings:
    """Everything that `check` has found about one spec.

    Attributes:
        beyond: The lines that describe what `--for` found.
        printed_remarks: The remarks that the user has already seen, which are not repeated.
        standard: A standard property that is violated too, if the counterexample is about a declared one.
        is_charted: Whether the caller has shown the runs, each with its own warning about durations.
        unrun_count: The number of planned checks that did not run, because an earlier one ended the command.
        walked: A violation that random walks have found beyond the bounds.
        walked_models: The models in which they have found none.
        is_out_of_time: Whether the time limit of the whole command has left the answer unknown.
        is_interrupted: Whether Ctrl-C has ended the checks.
        continuation: The command that does the remaining work, if there is one.
        charted: The runs that the charts show, which may be simpler than those that the searches have found.
        has_chosen_sizes: Whether the user has selected the sizes, so that none of them is secondary.
    """

    verdicts: tuple[Verdict, ...]
    table: Table
    beyond: tuple[str, ...] = ()
    printed_remarks: Collection[str] = ()
    standard: str | None = None
    unrun_count: int = 0
    walked: WalkViolation | None = None
    walked_models: tuple[Model, ...] = ()
    is_charted: bool = False
    is_out_of_time: bool = False
    is_interrupted: bool = False
    continuation: str = ""
    charted: tuple[Trace, ...] = ()
    has_chosen_sizes: bool = False

    @property
    def answer(self) -> Answer:
        return self.table.answer

    @property
    def is_cut_off(self) -> bool:
        return self.is_out_of_time or (self.is_interrupted and self.answer is Answer.UNKNOWN)

    @property
    def main_sizes(self) -> list[Size]:
        return self.table.sizes if self.has_chosen_sizes else select_main_sizes(self.table)

    @property
    def explorations(self) -> list[Exploration]:
        return [exploration for verdict in self.verdicts for exploration in verdict.explorations]

    @property
    def timely(self) -> list[TimelyResult]:
        """The results of the timely runs, unless a violation makes them irrelevant."""
        return [] if self.violated is not None else list_timely_results(self.explorations)

    @property
    def decisive(self) -> Verdict:
        return next(verdict for verdict in self.verdicts if verdict.answer is self.answer)

    @property
    def violated(self) -> Exploration | None:
        """The search that found a violation. There is none if the only fault is that something is never reached."""
        return next((search for search in self.explorations if search.answer is Answer.VIOLATED), None)

    @cached_property
    def overlap(self) -> OverlapWarning | None:
        if self.violated is not None or any(verdict.is_interrupted for verdict in self.verdicts):
            return None
        return warn_of_overlap(self.decisive.protocol, [search.model for search in self.explorations])
