"""Model check one cluster size and summarize the result for a comparison."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import field, replace

from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED, CompilerNotFoundError
from oneleader.modelcheck.native.compilation.precompile import can_start_build
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.search.checks import Options, explore
from oneleader.modelcheck.search.lookahead import precompile_size
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.verdict import Answer, collect_needs
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol, Row

SEVERITY = (Answer.HOLDS, Answer.UNKNOWN, Answer.VIOLATED)


@immutable
class CheckSummary:
    """The result of model checking one size.

    `states` counts the explored states, after the symmetry reduction that `symmetry` describes. `is_whole` is true if
    the search covered every state within the bounds. `needs` has the conditions of the `recovers` properties, by name.
    """

    states: int
    is_whole: bool
    symmetry: str
    engine: str
    answer: Answer
    reason: str
    seconds: float
    needs: Mapping[str, tuple[Need, ...]] = field(default_factory=dict)


def _build_models(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> list[Model]:
    return build_models(protocol, Check("compare", (replace(row, sizes=(sizes,)),)), options)


def precompile_check(protocol: Protocol, row: Row, sizes: tuple[int, ...], run: RunContext) -> None:
    """Start compiling for `check_size`, which reports any problem. Most searches are too short to repay optimizing."""
    options = Options()
    with suppress(SpecError, CompilerNotFoundError, UnsupportedModelError):
        if can_start_build(run):
            precompile_size(
                _build_models(protocol, row, sizes, options)[0], options.choice, run.limit_optimization(UNOPTIMISED)
            )


def check_size(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> CheckSummary:
    """Check every model of one size and return the most severe result.

    Raises:
        SpecError: A `nat` has no bound.
        EngineUnavailableError: No engine can search the spec.
        KeyboardInterrupt: The search was interrupted.
    """
    # State counts are compared between sizes, so partial-order reduction must not merge states.
    options = replace(options, choice=replace(options.choice, reduced_after=None))
    # Each assignment of constants has its own model, as do properties that exclude some faults.
    explorations = []
    for model in _build_models(protocol, row, sizes, options):
        explorations.append(explore(model, options))
        if explorations[-1].answer is Answer.VIOLATED or explorations[-1].is_interrupted:
            break
        # A limit on states means that safety is proved. Cutting short a search for each assignment would add nothing.
        if model.given and options.limits.max_states and explorations[-1].answer is Answer.UNKNOWN:
            break
    worst = max(explorations, key=lambda exploration: (exploration.is_interrupted, SEVERITY.index(exploration.answer)))
    outcome = worst.outcome
    if worst.is_interrupted:
        raise KeyboardInterrupt  # an interrupted engine returns a partial result, which is useless here
    return CheckSummary(
        outcome.states if outcome is not None else 0,
        outcome is not None and outcome.status is Status.EXHAUSTED,
        worst.symmetry,
        worst.engine,
        worst.answer,
        worst.reason,
        outcome.seconds if outcome is not None else 0.0,
        collect_needs(explorations),
    )
