"""Define what a comparison is asked, and who receives its results before it ends."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path

from oneleader.modelcheck.base.budgets import RECOVERY_BUDGET_STATES
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.facts import Fact
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.fault_tolerance.engines import EngineSettings
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.options import Options
from oneleader.sizing.compare.result import Assumptions, Comparison
from oneleader.sizing.compare.zones import Layout
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol, Row


@immutable
class Request:
    """The validated arguments of `oneleader.api.compare`.

    `generate_node` takes a number of jobs, and returns the files of the node or the reason why there is none.
    """

    protocol: Protocol
    nodes: tuple[int, ...]
    row: Row
    assumptions: Assumptions
    layouts: tuple[Layout, ...]
    seconds: float | None
    memory_bytes: int | None
    prove: bool | None
    cluster: str | None
    checkpoints: Path | None
    generate_node: Callable[[int], Mapping[str, str] | str]
    proofs: tuple[Fact, ...] | None = None
    is_brief: bool = False
    floods: bool = True

    def build_settings(self) -> EngineSettings:
        """Return the limits of the searches. A limit of the user's replaces the one on states."""
        default = EngineSettings(self.protocol, self.row, self.assumptions.given, excuses=self.assumptions.excuses)
        if self.seconds is None and self.memory_bytes is None:
            return replace(default, memory_bytes=min(get_default_memory_limit(), default.memory_bytes))
        memory = self.memory_bytes or get_default_memory_limit()
        return replace(default, states=0, memory_bytes=memory, seconds=self.seconds or 0.0)

    def build_options(self, settings: EngineSettings, run: RunContext) -> Options:
        """Return the same limits for the model checker."""
        return Options(
            Limits(run.jobs, settings.memory_bytes, settings.seconds, max_states=settings.states, run=run),
            # Without a time limit, a resumed search would stop at the same place, so there is no point in saving it.
            checkpoint_directory=self.checkpoints if settings.seconds else None,
            recovery_prover=ScheduleProver(),
            recovery_budget=RECOVERY_BUDGET_STATES if settings.states else 0,
        )


@immutable
class Listener:
    """The receivers of the results so far.

    Attributes:
        on_tolerance: Receives the final results that need no trials.
        on_size: Receives a size and a line about it, whenever more is known.
        on_preview: Receives preliminary results, before any long proof or search.
    """

    on_tolerance: Callable[[Comparison], None]
    on_size: Callable[[int, str], None] | None = None
    on_preview: Callable[[Comparison], None] | None = None
